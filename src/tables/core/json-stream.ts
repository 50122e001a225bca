import { type JsonObject, parseJsonObjects } from './json.ts'

const QUOTE = 0x22
const BACKSLASH = 0x5c
const OPENING = new Set([0x5b, 0x7b])
const CLOSING = new Set([0x5d, 0x7d])
/** More than any object is long, in bytes: what has no end is no list of objects. */
const LONGEST = 16 << 20

/**
 * Reads a program's JSON list of objects as it comes, so that never more than a piece of it is in memory.
 * What `itemsOf` bears and refuses is borne and refused here, too.
 */
export class JsonArrayStream {
  private readonly argv: readonly string[]
  private readonly needed: readonly string[]
  private rest: Buffer = Buffer.alloc(0)
  /** How far the rest was looked at, and what is open there. */
  private at = 0
  private depth = 0
  private inText = false
  private any = false

  constructor(argv: readonly string[], needed: readonly string[]) {
    this.argv = argv
    this.needed = needed
  }

  /** The objects that end in this piece. Throws an Error with one sentence if it is something else. */
  push(piece: Buffer): JsonObject[] {
    const bytes = this.rest.length === 0 ? piece : Buffer.concat([this.rest, piece])
    const end = this.lastEnd(bytes)
    if (end === 0) {
      if (bytes.length > LONGEST) parseJsonObjects(bytes.toString('utf8', 0, 1000), this.argv, this.needed)
      this.rest = Buffer.from(bytes)
      return []
    }
    // Before the first object is the list's bracket, before a later one a comma.
    const text = bytes.toString('utf8', 0, end).replace(/^[\s\0-\x1f]*[[,]/, '')
    this.rest = Buffer.from(bytes.subarray(end))
    this.at -= end
    this.any = true
    return parseJsonObjects(`[${text}]`, this.argv, this.needed)
  }

  /** The output has ended. Throws an Error with one sentence if it ended too early or was no list. */
  end(): void {
    const rest = this.rest.toString()
    // Nothing at all, an empty list, or something else.
    if (!this.any) parseJsonObjects(rest, this.argv, this.needed)
    else if (rest.trim() !== ']') parseJsonObjects(`[${rest}`, this.argv, this.needed)
  }

  /** Where the last object ends that is whole, 0 if none is. */
  private lastEnd(bytes: Buffer): number {
    let { at, depth, inText } = this
    let end = 0
    for (; at < bytes.length; at++) {
      const byte = bytes[at]!
      if (inText) {
        if (byte === BACKSLASH) at++
        else if (byte === QUOTE) inText = false
      } else if (byte === QUOTE) inText = true
      else if (byte > 0x5a) {
        if (OPENING.has(byte)) depth++
        else if (CLOSING.has(byte) && --depth === 1) end = at + 1
      }
    }
    this.at = at
    this.depth = depth
    this.inText = inText
    return end
  }
}
