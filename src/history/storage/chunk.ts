import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import type { StoredRowText } from '../../model/protocol/batch.ts'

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
const DECOMPRESS_OPTIONS = { maxOutputLength: MAX_TEXT_BYTES, chunkSize: TYPICAL_TEXT_BYTES }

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
 * A query over all hosts decodes millions of changes. So numbers are parsed straight from the bytes, and
 * lines with the same key share one string, which speeds up Map lookups.
 * @param id the chunk's row ID, for the error
 * @throws CorruptChunkError
 */
export function decodeChunk(bytes: Uint8Array, id?: number): HistoryChunk {
  try {
    return parseChunk(new ChunkTextReader(zstdDecompressSync(bytes, DECOMPRESS_OPTIONS)))
  } catch (error) {
    throw isCorruptDataError(error) ? new CorruptChunkError(id, error) : error
  }
}

export function isChunkIntact(bytes: Uint8Array): boolean {
  try {
    return decodeChunk(bytes) !== undefined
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

function parseChunk(reader: ChunkTextReader): HistoryChunk {
  const [rowCount = 0, changeCount = 0] = reader.readNumbers(2)
  const times = reader.readNumbers(2 * (rowCount + changeCount))
  const lineIndexes = reader.readNumbers(rowCount + changeCount)
  let key = ''
  const distinct = reader.readLines().map((line) => {
    const end = line.indexOf('\t')
    const lineKey = end < 0 ? line : line.slice(0, end)
    if (lineKey !== key) key = lineKey
    return { key, row: end < 0 ? undefined : line.slice(end + 1) }
  })
  const base: TableRowsByKey = new Map()
  const changes: RowChange[] = []
  for (let i = 0, at = 0; i < lineIndexes.length; i++) {
    at += times[2 * i]!
    const changed = at - times[2 * i + 1]!
    const { key, row } = distinct[lineIndexes[i]!]!
    // Object spread would double the decoding time.
    const change = row === undefined ? { at, changed, key } : { at, changed, key, row }
    if (i < rowCount) applyChange(base, change)
    else changes.push(change)
  }
  return { base, changes }
}

const [SPACE, ZERO, NINE] = [0x20, 0x30, 0x39]

/** Reads a decompressed chunk sequentially. */
class ChunkTextReader {
  private readonly bytes: Buffer
  private offset = 0

  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  /** Each number is followed by a space or a newline. */
  readNumbers(count: number): number[] {
    const { bytes } = this
    const { length } = bytes
    const numbers: number[] = []
    let { offset } = this
    while (numbers.length < count) {
      if (offset >= length) throw new Error('the chunk is truncated')
      const begin = offset
      let value = 0
      for (let byte = bytes[offset]!; byte > SPACE; byte = ++offset < length ? bytes[offset]! : 0)
        value = byte >= ZERO && byte <= NINE ? 10 * value + (byte - ZERO) : Number.NaN
      numbers.push(value <= Number.MAX_SAFE_INTEGER ? value : Number(bytes.toString('latin1', begin, offset)))
      offset++
    }
    this.offset = offset
    return numbers
  }

  /** Reads the rest of the text. */
  readLines(): string[] {
    return this.bytes.toString('utf8', this.offset).split('\n')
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
  const state: TableRowsByKey = new Map(chunk?.base)
  for (const changes of [chunk?.changes ?? [], tail])
    for (const change of changes) if (change.at <= at) applyChange(state, change)
  return state
}

/** Returns a chunk that starts at `ms`, with the earlier changes folded into its base. */
export function trimChunkStart(chunk: HistoryChunk | undefined, ms: number): HistoryChunk {
  return { base: replayChunk(chunk, [], ms), changes: chunk?.changes.filter(({ at }) => at > ms) ?? [] }
}
