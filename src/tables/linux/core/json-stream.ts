import type { JsonObject, NetlinkSource } from '../../core/source-definitions.ts'
import { parseJsonObjects } from './json.ts'

const QUOTE = 0x22
const BACKSLASH = 0x5c
const OPENING = new Set([0x5b, 0x7b])
const CLOSING = new Set([0x5d, 0x7d])
/** Far larger than any real object. Input that runs on for longer is not an array of objects. */
const MAX_OBJECT_BYTES = 16 << 20

/** A streaming `parseJsonObjects`, which never holds the whole output in memory. */
export class JsonArrayStream {
  private readonly source: NetlinkSource
  private pending: Buffer = Buffer.alloc(0)
  /** Scanner state: the position reached in `pending`, and the nesting at that position. */
  private offset = 0
  private depth = 0
  private inString = false
  private hasObjects = false

  constructor(source: NetlinkSource) {
    this.source = source
  }

  /** Returns the objects completed by this chunk. Throws on invalid input. */
  push(chunk: Buffer): JsonObject[] {
    const bytes = this.pending.length === 0 ? chunk : Buffer.concat([this.pending, chunk])
    const end = this.findLastObjectEnd(bytes)
    if (end === 0) {
      if (bytes.length > MAX_OBJECT_BYTES) this.parse(bytes.toString('utf8', 0, 1000))
      this.pending = Buffer.from(bytes)
      return []
    }
    // The first object follows the opening bracket; later ones follow a comma.
    const text = bytes.toString('utf8', 0, end).replace(/^[\s\0-\x1f]*[[,]/, '')
    this.pending = Buffer.from(bytes.subarray(end))
    this.offset -= end
    this.hasObjects = true
    return this.parse(`[${text}]`)
  }

  /** Signals the end of the output. Throws if it was truncated or was not an array. */
  end(): void {
    const rest = this.pending.toString()
    // No object was seen: the output is empty, an empty array, or invalid.
    if (!this.hasObjects) this.parse(rest)
    else if (rest.trim() !== ']') this.parse(`[${rest}`)
  }

  private parse(text: string): JsonObject[] {
    return parseJsonObjects(text, this.source, this.source.requiredFields)
  }

  /** Returns the offset after the last complete object, or 0 if there is none. */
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
