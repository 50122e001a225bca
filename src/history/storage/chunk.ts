import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import type { StoredRowText } from '../../protocol/core/batch.ts'

/** The rows of one table of one host, by key. */
export type TableRowsByKey = Map<string, StoredRowText>

/** A change of one row. */
export interface RowChange {
  /** When the master applied the change, in ms since the epoch. */
  readonly at: number
  /** When the agent saw the change, on the master's clock. */
  readonly changed: number
  /** '' addresses all rows of the table. */
  readonly key: string
  /** The row as JSON; absent for a deletion. */
  readonly row?: string
}

/**
 * A time slice of one table of one host: the rows at its start, and the changes since. A chunk is
 * self-contained, so the oldest can be deleted.
 */
export interface HistoryChunk {
  readonly base: TableRowsByKey
  readonly changes: readonly RowChange[]
}

/** V8's maximum string length, which exceeds the quota for a host's rows. */
const MAX_TEXT_BYTES = 2 ** 29 - 24
const MAX_NUMBER_BYTES_PER_ROW = 48
/** Most chunks are smaller, and so decompress in one call. */
const TYPICAL_TEXT_BYTES = 2 ** 17
/** Few chunks compress better. Allocating the typical size for a small one costs more than decoding it. */
const HIGH_COMPRESSION_RATIO = 32

/** With the checksum, a corrupt chunk causes an error instead of wrong rows. */
const COMPRESS_OPTIONS = { params: { [constants.ZSTD_c_checksumFlag]: 1 } }

/**
 * Stores each distinct row once, since a flapping object has few, and sorts the rows so that similar ones
 * compress together. That is a third smaller than log order. The base rows are encoded as the first changes.
 */
export function encodeChunk({ base, changes }: HistoryChunk, maxBytes = MAX_TEXT_BYTES): Buffer {
  const rows = [...base].map(([key, { taken: at, changed, row }]) => ({ at, changed, key, row }))
  const records: readonly RowChange[] = [...rows, ...changes]
  const lines = formatLines(records, maxBytes - MAX_NUMBER_BYTES_PER_ROW * records.length)
  const distinct = [...new Set(lines)].sort()
  const lineIndexes = new Map(distinct.map((line, index) => [line, index]))
  let last = 0
  const times = records.map(({ at, changed }) => {
    const text = `${at - last} ${at - changed}`
    last = at
    return text
  })
  const indexes = lines.map((line) => lineIndexes.get(line))
  const text = [`${rows.length} ${changes.length}`, ...times, ...indexes, ...distinct].join('\n')
  return zstdCompressSync(text, COMPRESS_OPTIONS)
}

/**
 * Formats the rows within `maxBytes`. A larger text could not be decoded and would count as corruption. A
 * host can exceed the limit with invalid UTF-8, where each byte becomes three. Its long rows are then
 * replaced by `?`, which `show` reports as invalid rows.
 */
function formatLines(records: readonly RowChange[], maxBytes: number): string[] {
  const lines = records.map(({ key, row }) => (row === undefined ? key : `${key}\t${row}`))
  const sum = (measure: (line: string) => number) => lines.reduce((bytes, line) => bytes + measure(line), 0)
  if (sum(({ length }) => 3 * length) <= maxBytes || sum(Buffer.byteLength) <= maxBytes) return lines
  const maxLineChars = maxBytes / lines.length / 3
  return lines.map((line, i) =>
    line.length <= maxLineChars ? line : `${records[i]!.key.slice(0, maxLineChars)}\t?`,
  )
}

/**
 * @param id the chunk's row ID, for the error
 * @throws CorruptChunkError
 */
export function decodeChunk(bytes: Uint8Array, id?: number): HistoryChunk {
  return new ChunkDecoder(bytes, id).decode()
}

export function isChunkIntact(bytes: Uint8Array): boolean {
  try {
    return new ChunkDecoder(bytes) !== undefined
  } catch (error) {
    if (error instanceof CorruptChunkError) return false
    throw error
  }
}

/** False for out-of-memory errors: the chunk may be intact and must not be deleted. */
export const isCorruptDataError = (error: unknown) =>
  !['ERR_MEMORY_ALLOCATION_FAILED', 'ZSTD_error_memory_allocation'].includes(
    (error as { code?: string }).code ?? '',
  ) && !(error instanceof RangeError && !('code' in error))

function decompress(bytes: Uint8Array): Buffer {
  const expectedBytes = Math.min(HIGH_COMPRESSION_RATIO * bytes.length, TYPICAL_TEXT_BYTES)
  const chunkSize = Math.max(expectedBytes, constants.Z_MIN_CHUNK)
  return zstdDecompressSync(bytes, { maxOutputLength: MAX_TEXT_BYTES, chunkSize })
}

/** Selects rows by their key. */
export type RowKeyFilter = (key: string) => boolean

/**
 * Verifies a chunk, and decodes only the parts that are asked for. Most queries need a few changes or keys,
 * while the base of a routing table has 10,000 rows.
 */
export class ChunkDecoder {
  private readonly rowCount: number
  /** Per record: the time since the previous one, and how long before it the agent saw the change. */
  private readonly times: number[]
  private readonly lineIndexes: number[]
  private readonly text: Buffer
  /** The offset of each line in the text, and of the line that would follow the last. */
  private readonly lineStarts: readonly number[]

  /**
   * @param id the chunk's row ID, for the error
   * @throws CorruptChunkError
   */
  constructor(bytes: Uint8Array, id?: number) {
    try {
      this.text = decompress(bytes)
      const reader = new ChunkTextReader(this.text)
      const [rowCount = 0, changeCount = 0] = reader.readNumbers(2)
      this.rowCount = rowCount
      this.times = reader.readNumbers(2 * (rowCount + changeCount))
      this.lineIndexes = reader.readNumbers(rowCount + changeCount)
      this.lineStarts = reader.readLineStarts()
      for (let i = 0; i < this.lineIndexes.length; i++) {
        if (!(this.lineStarts[this.lineIndexes[i]! + 1]! > this.lineStarts[this.lineIndexes[i]!]!))
          throw new Error('a record has no line')
      }
    } catch (error) {
      throw isCorruptDataError(error) ? new CorruptChunkError(id, error) : error
    }
  }

  decode(isWanted?: RowKeyFilter): HistoryChunk {
    return { base: this.decodeBase(isWanted), changes: selectChanges(this.decodeChanges(), isWanted) }
  }

  decodeBase(isWanted?: RowKeyFilter): TableRowsByKey {
    const base: TableRowsByKey = new Map()
    for (let i = 0, taken = 0; i < this.rowCount; i++) {
      taken += this.times[2 * i]!
      const line = this.readLine(this.lineIndexes[i]!)
      const end = line.indexOf('\t')
      const key = line.slice(0, end)
      if (end < 0 || isWanted?.(key) === false) continue
      base.set(key, { taken, changed: taken - this.times[2 * i + 1]!, row: line.slice(end + 1) })
    }
    return base
  }

  /** Returns the time of the latest change in ms since the epoch, or 0 if there is none. */
  findLastChangeTime(): number {
    let latest = 0
    for (let i = 0, at = 0; i < this.lineIndexes.length; i++) {
      at += this.times[2 * i]!
      if (i >= this.rowCount) latest = Math.max(latest, at)
    }
    return latest
  }

  /** A query over all hosts decodes millions of changes. Equal lines share strings, for fast Map lookups. */
  decodeChanges(): RowChange[] {
    const parsed = new Array<{ key: string; row: string | undefined }>(this.lineStarts.length)
    const changes: RowChange[] = []
    for (let i = 0, at = 0; i < this.lineIndexes.length; i++) {
      at += this.times[2 * i]!
      if (i < this.rowCount) continue
      const index = this.lineIndexes[i]!
      parsed[index] ??= splitLine(this.readLine(index))
      const { key, row } = parsed[index]
      const changed = at - this.times[2 * i + 1]!
      // Object spread would double the decoding time.
      changes.push(row === undefined ? { at, changed, key } : { at, changed, key, row })
    }
    return changes
  }

  /** Each line is a separate string. A slice of one string would keep the whole text in memory. */
  private readLine(index: number): string {
    return this.text.toString(undefined, this.lineStarts[index]!, this.lineStarts[index + 1]! - 1)
  }
}

function splitLine(line: string) {
  const end = line.indexOf('\t')
  return end < 0 ? { key: line, row: undefined } : { key: line.slice(0, end), row: line.slice(end + 1) }
}

/** True if the change deletes all rows of its table. */
export const isTableCleared = ({ key, row }: RowChange) => key === '' && row === undefined

/** Returns the changes that affect the wanted rows. */
export const selectChanges = (changes: readonly RowChange[], isWanted?: RowKeyFilter) =>
  isWanted ? changes.filter((change) => isTableCleared(change) || isWanted(change.key)) : changes

const NEWLINE = 0x0a
const SPACE = 0x20
const MINUS = 0x2d
const ZERO = 0x30
const NINE = 0x39

/** Reads a decompressed chunk sequentially. */
class ChunkTextReader {
  private readonly bytes: Buffer
  private offset = 0

  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  /** Each number is followed by a space or a newline. They are parsed straight from the bytes, for speed. */
  readNumbers(count: number): number[] {
    const { bytes } = this
    const { length } = bytes
    const numbers: number[] = []
    let { offset } = this
    for (let i = 0; i < count; i++) {
      if (offset >= length) throw new Error('the chunk is truncated')
      const begin = offset
      const sign = bytes[offset] === MINUS ? -1 : 1
      if (sign < 0) offset++
      let value = 0
      for (let byte = bytes[offset]!; byte > SPACE; byte = ++offset < length ? bytes[offset]! : 0)
        value = byte >= ZERO && byte <= NINE ? 10 * value + (byte - ZERO) : Number.NaN
      numbers.push(
        value <= Number.MAX_SAFE_INTEGER ? sign * value : Number(bytes.toString('latin1', begin, offset)),
      )
      offset++
    }
    this.offset = offset
    return numbers
  }

  /** Locates the remaining lines. The last has no newline. */
  readLineStarts(): number[] {
    const { bytes } = this
    const starts = [this.offset]
    for (let end = bytes.indexOf(NEWLINE, this.offset); end >= 0; end = bytes.indexOf(NEWLINE, end + 1))
      starts.push(end + 1)
    starts.push(bytes.length + 1)
    return starts
  }
}

export class CorruptChunkError extends Error {
  /** The chunk's row ID; undefined if it is not stored in the local database. */
  readonly id: number | undefined

  constructor(id?: number, cause?: unknown) {
    super('part of the history is corrupt on this server; the other servers have their own copies', { cause })
    this.id = id
  }
}

export function applyChange(state: TableRowsByKey, { at, changed, key, row }: RowChange): void {
  if (row !== undefined) state.set(key, { taken: at, changed, row })
  else if (key === '') state.clear()
  else state.delete(key)
}

export const createEmptyChunk = (): HistoryChunk => ({ base: new Map(), changes: [] })

/** Returns the state at `at`, from a chunk and the changes that are not compacted yet. */
export function replayChunk(
  chunk: HistoryChunk | undefined,
  tail: readonly RowChange[],
  at: number,
): TableRowsByKey {
  return applyChanges(applyChanges(new Map(chunk?.base), chunk?.changes ?? [], at), tail, at)
}

/** Applies the changes up to `at` in place, and returns the state. */
export function applyChanges(
  state: TableRowsByKey,
  changes: readonly RowChange[],
  at: number,
): TableRowsByKey {
  for (const change of changes) if (change.at <= at) applyChange(state, change)
  return state
}

/** Returns a chunk that starts at `ms`, with the earlier changes folded into its base. */
export function trimChunkStart(chunk: HistoryChunk | undefined, ms: number): HistoryChunk {
  return { base: replayChunk(chunk, [], ms), changes: chunk?.changes.filter(({ at }) => at > ms) ?? [] }
}
