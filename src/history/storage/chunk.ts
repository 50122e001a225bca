import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import type { StoredRowText } from '../../model/protocol/batch.ts'

/** The rows of one table of one host, by their keys. */
export type TableState = Map<string, StoredRowText>

/** What became of one row. Times are in milliseconds since the epoch. */
export interface RowChange {
  /** When the master took it. */
  readonly at: number
  /** When the agent saw it, by the master's clock. */
  readonly changed: number
  /** '' for all rows of the table. */
  readonly key: string
  /** As JSON; undefined: the row is gone. */
  readonly row?: string
}

/**
 * The past of one table of one host for a while: how its rows were when it begins, and what changed since. So
 * one piece answers for any moment in it, and the oldest can be thrown away.
 */
export interface Chunk {
  readonly base: TableState
  readonly changes: readonly RowChange[]
}

/** More than the rows of a host may have, and the longest text that there can be, in bytes. */
const MAX_TEXT_BYTES = 2 ** 29 - 24
/** What the numbers of a row take at most, in bytes. */
const MAX_NUMBER_BYTES_PER_ROW = 48
/** Most pieces have fewer bytes, and are then decompressed in one call. */
const TYPICAL_TEXT_BYTES = 2 ** 17
const DECOMPRESS_OPTIONS = { maxOutputLength: MAX_TEXT_BYTES, chunkSize: TYPICAL_TEXT_BYTES }

/** With a checksum, which zstd looks at: a damaged piece is an error, and no wrong row. */
const COMPRESS_OPTIONS = { params: { [constants.ZSTD_c_checksumFlag]: 1 } }

/**
 * Each row once, however often it came, as what flaps has few; and sorted, as texts that are alike take the
 * least next to each other: a third less than all of them in the order of the log. The rows of the base are
 * what came first.
 * @param maxBytes bytes of its text
 */
export function encodeChunk({ base, changes }: Chunk, maxBytes = MAX_TEXT_BYTES): Buffer {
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
  const text = [
    `${rows.length} ${changes.length}`,
    ...times,
    ...lines.map((line) => lineIndexes.get(line)),
    ...distinct,
  ]
  return zstdCompressSync(text.join('\n'), COMPRESS_OPTIONS)
}

/**
 * In so many bytes. What is longer could not be unpacked, and would cost the past of all as damage does; a
 * host gets there with bytes that are no UTF-8, of which each becomes three. Its long rows are then kept as
 * texts that are no rows, which `show` tells of.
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
 * Throws a DamagedPiece if it is one. A question about all hosts unpacks millions of changes, so no text is
 * made of their numbers, and lines of one key share its text: a Map then finds it without reading it.
 * @param id its number in the file
 */
export function decodeChunk(bytes: Uint8Array, id?: number): Chunk {
  try {
    return parseChunk(new ChunkTextReader(zstdDecompressSync(bytes, DECOMPRESS_OPTIONS)))
  } catch (error) {
    throw isDataError(error) ? new CorruptChunkError(id) : error
  }
}

/** Whether it can be unpacked. */
export function isChunkIntact(bytes: Uint8Array): boolean {
  try {
    return decodeChunk(bytes) !== undefined
  } catch (error) {
    if (error instanceof CorruptChunkError) return false
    throw error
  }
}

/** Where there is no memory for a piece, it may be whole: it must not be thrown away for that. */
export const isDataError = (error: unknown) =>
  !['ERR_MEMORY_ALLOCATION_FAILED', 'ZSTD_error_memory_allocation'].includes(
    (error as { code?: string }).code ?? '',
  ) && !(error instanceof RangeError && !('code' in error))

function parseChunk(reader: ChunkTextReader): Chunk {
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
  const base: TableState = new Map()
  const changes: RowChange[] = []
  for (let i = 0, at = 0; i < lineIndexes.length; i++) {
    at += times[2 * i]!
    const changed = at - times[2 * i + 1]!
    const { key, row } = distinct[lineIndexes[i]!]!
    // Not by `...`, which takes as long as all else here.
    const change = row === undefined ? { at, changed, key } : { at, changed, key, row }
    if (i < rowCount) applyChange(base, change)
    else changes.push(change)
  }
  return { base, changes }
}

const [SPACE, ZERO, NINE] = [0x20, 0x30, 0x39]

/** The text of a piece, from its beginning on. */
class ChunkTextReader {
  private readonly bytes: Buffer
  private offset = 0

  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  /** After each is a space, or the end of a line. */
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

  /** All that is left. */
  readLines(): string[] {
    return this.bytes.toString('utf8', this.offset).split('\n')
  }
}

export class CorruptChunkError extends Error {
  /** Its number in the file; undefined: it is in none. */
  readonly id: number | undefined

  constructor(id: number | undefined) {
    super('part of the history is corrupt on this server; query another server, which has its own copy')
    this.id = id
  }
}

/** Carries out on the state what became of a row. */
export function applyChange(state: TableState, { at, changed, key, row }: RowChange): void {
  if (row !== undefined) state.set(key, { taken: at, changed, row })
  else if (key === '') state.clear()
  else state.delete(key)
}
