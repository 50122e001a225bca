import type { JsonObject, NetlinkSource } from '../../../tables/core/source-definitions.ts'
import { listJsonEntries, toValidObject, unexpectedOutputError } from './json.ts'
import { reportSkippedEntry } from './skipped-entries.ts'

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
  private hasValidObjects = false
  private firstError: Error | undefined

  constructor(source: NetlinkSource) {
    this.source = source
  }

  /** Returns the objects completed by this chunk. Throws on invalid input. */
  push(chunk: Buffer): JsonObject[] {
    const bytes = this.pending.length === 0 ? chunk : Buffer.concat([this.pending, chunk])
    const end = this.findLastObjectEnd(bytes)
    if (end === 0) {
      if (bytes.length > MAX_OBJECT_BYTES) throw unexpectedOutputError(this.source, 'an object never ends')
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

  /**
   * Signals the end of the output, and returns the objects that a stray quote hid from the scanner. Throws if
   * the output was truncated, was not an array, or had only bad objects.
   */
  end(): JsonObject[] {
    const rest = this.pending.toString()
    const items = this.parse(this.hasObjects ? `[${rest.replace(/^\s*,/, '')}` : rest)
    if (this.firstError && !this.hasValidObjects) throw this.firstError
    return items
  }

  private parse(text: string): JsonObject[] {
    const items: JsonObject[] = []
    for (const entry of listJsonEntries(text, this.source)) {
      try {
        items.push(toValidObject(entry, this.source, this.source.requiredFields))
        this.hasValidObjects = true
      } catch (error) {
        this.firstError ??= error as Error
        reportSkippedEntry(error as Error)
      }
    }
    return items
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
