import { type JsonObject, parseJsonObjects } from './json.ts'

const QUOTE = 0x22
const BACKSLASH = 0x5c
const OPENING = new Set([0x5b, 0x7b])
const CLOSING = new Set([0x5d, 0x7d])
/** More than any object is long, in bytes: what has no end is no list of objects. */
const MAX_OBJECT_BYTES = 16 << 20

/**
 * Reads a program's JSON list of objects as it comes, so that never more than a piece of it is in memory.
 * What `itemsOf` bears and refuses is borne and refused here, too.
 */
export class JsonArrayStream {
  private readonly argv: readonly string[]
  private readonly requiredFields: readonly string[]
  private pending: Buffer = Buffer.alloc(0)
  /** How far the rest was looked at, and what is open there. */
  private offset = 0
  private depth = 0
  private inString = false
  private hasObjects = false

  constructor(argv: readonly string[], requiredFields: readonly string[]) {
    this.argv = argv
    this.requiredFields = requiredFields
  }

  /** The objects that end in this piece. Throws an Error with one sentence if it is something else. */
  push(chunk: Buffer): JsonObject[] {
    const bytes = this.pending.length === 0 ? chunk : Buffer.concat([this.pending, chunk])
    const end = this.findLastObjectEnd(bytes)
    if (end === 0) {
      if (bytes.length > MAX_OBJECT_BYTES)
        parseJsonObjects(bytes.toString('utf8', 0, 1000), this.argv, this.requiredFields)
      this.pending = Buffer.from(bytes)
      return []
    }
    // Before the first object is the list's bracket, before a later one a comma.
    const text = bytes.toString('utf8', 0, end).replace(/^[\s\0-\x1f]*[[,]/, '')
    this.pending = Buffer.from(bytes.subarray(end))
    this.offset -= end
    this.hasObjects = true
    return parseJsonObjects(`[${text}]`, this.argv, this.requiredFields)
  }

  /** The output has ended. Throws an Error with one sentence if it ended too early or was no list. */
  end(): void {
    const rest = this.pending.toString()
    // Nothing at all, an empty list, or something else.
    if (!this.hasObjects) parseJsonObjects(rest, this.argv, this.requiredFields)
    else if (rest.trim() !== ']') parseJsonObjects(`[${rest}`, this.argv, this.requiredFields)
  }

  /** Where the last object ends that is whole, 0 if none is. */
  private findLastObjectEnd(bytes: Buffer): number {
    let { offset, depth, inString } = this
    let end = 0
    for (; offset < bytes.length; offset++) {
      const byte = bytes[offset]!
      if (inString) {
        if (byte === BACKSLASH) offset++
        else if (byte === QUOTE) inString = false
      } else if (byte === QUOTE) inString = true
      else if (byte > 0x5a) {
        if (OPENING.has(byte)) depth++
        else if (CLOSING.has(byte) && --depth === 1) end = offset + 1
      }
    }
    this.offset = offset
    this.depth = depth
    this.inString = inString
    return end
  }
}
