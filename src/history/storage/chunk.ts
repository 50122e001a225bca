import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import type { StoredRowText } from '../../model/protocol/batch.ts'

/** The rows of one table of one host, by their keys. */
export type State = Map<string, StoredRowText>

/** What became of one row. Times are in milliseconds since the epoch. */
export interface Turn {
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
export interface Piece {
  readonly base: State
  readonly turns: readonly Turn[]
}

/** More than the rows of a host may have, and the longest text that there can be, in bytes. */
const LONGEST = 2 ** 29 - 24
/** What the numbers of a row take at most, in bytes. */
const NUMBERS = 48
/** Most pieces have fewer bytes, and are then decompressed in one call. */
const USUAL = 2 ** 17
const UNPACKING = { maxOutputLength: LONGEST, chunkSize: USUAL }

/** With a checksum, which zstd looks at: a damaged piece is an error, and no wrong row. */
const WHOLE = { params: { [constants.ZSTD_c_checksumFlag]: 1 } }

/**
 * Each row once, however often it came, as what flaps has few; and sorted, as texts that are alike take the
 * least next to each other: a third less than all of them in the order of the log. The rows of the base are
 * what came first.
 * @param most bytes of its text
 */
export function packed({ base, turns }: Piece, most = LONGEST): Buffer {
  const rows = [...base].map(([key, { taken: at, changed, row }]) => ({ at, changed, key, row }))
  const all: readonly Turn[] = [...rows, ...turns]
  const lines = linesOf(all, most - NUMBERS * all.length)
  const distinct = [...new Set(lines)].sort()
  const places = new Map(distinct.map((line, place) => [line, place]))
  let last = 0
  const times = all.map(({ at, changed }) => {
    const text = `${at - last} ${at - changed}`
    last = at
    return text
  })
  const text = [
    `${rows.length} ${turns.length}`,
    ...times,
    ...lines.map((line) => places.get(line)),
    ...distinct,
  ]
  return zstdCompressSync(text.join('\n'), WHOLE)
}

/**
 * In so many bytes. What is longer could not be unpacked, and would cost the past of all as damage does; a
 * host gets there with bytes that are no UTF-8, of which each becomes three. Its long rows are then kept as
 * texts that are no rows, which `show` tells of.
 */
function linesOf(all: readonly Turn[], most: number): string[] {
  const lines = all.map(({ key, row }) => (row === undefined ? key : `${key}\t${row}`))
  const sum = (of: (line: string) => number) => lines.reduce((bytes, line) => bytes + of(line), 0)
  if (sum(({ length }) => 3 * length) <= most || sum(Buffer.byteLength) <= most) return lines
  const letters = most / lines.length / 3
  return lines.map((line, i) => (line.length <= letters ? line : `${all[i]!.key.slice(0, letters)}\t?`))
}

/**
 * Throws a DamagedPiece if it is one. A question about all hosts unpacks millions of changes, so no text is
 * made of their numbers, and lines of one key share its text: a Map then finds it without reading it.
 * @param id its number in the file
 */
export function unpacked(bytes: Uint8Array, id?: number): Piece {
  try {
    return pieceIn(new Reading(zstdDecompressSync(bytes, UNPACKING)))
  } catch (error) {
    throw isFromBytes(error) ? new DamagedPiece(id) : error
  }
}

/** Whether it can be unpacked. */
export function isWhole(bytes: Uint8Array): boolean {
  try {
    return unpacked(bytes) !== undefined
  } catch (error) {
    if (error instanceof DamagedPiece) return false
    throw error
  }
}

/** Where there is no memory for a piece, it may be whole: it must not be thrown away for that. */
export const isFromBytes = (error: unknown) =>
  !['ERR_MEMORY_ALLOCATION_FAILED', 'ZSTD_error_memory_allocation'].includes(
    (error as { code?: string }).code ?? '',
  ) && !(error instanceof RangeError && !('code' in error))

function pieceIn(plain: Reading): Piece {
  const [rows = 0, more = 0] = plain.numbers(2)
  const times = plain.numbers(2 * (rows + more))
  const places = plain.numbers(rows + more)
  let key = ''
  const distinct = plain.lines().map((line) => {
    const end = line.indexOf('\t')
    const own = end < 0 ? line : line.slice(0, end)
    if (own !== key) key = own
    return { key, row: end < 0 ? undefined : line.slice(end + 1) }
  })
  const base: State = new Map()
  const turns: Turn[] = []
  for (let i = 0, at = 0; i < places.length; i++) {
    at += times[2 * i]!
    const changed = at - times[2 * i + 1]!
    const { key, row } = distinct[places[i]!]!
    // Not by `...`, which takes as long as all else here.
    const one = row === undefined ? { at, changed, key } : { at, changed, key, row }
    if (i < rows) turn(base, one)
    else turns.push(one)
  }
  return { base, turns }
}

const [SPACE, ZERO, NINE] = [0x20, 0x30, 0x39]

/** The text of a piece, from its beginning on. */
class Reading {
  private readonly bytes: Buffer
  private at = 0

  constructor(bytes: Buffer) {
    this.bytes = bytes
  }

  /** After each is a space, or the end of a line. */
  numbers(count: number): number[] {
    const { bytes } = this
    const { length } = bytes
    const found: number[] = []
    let { at } = this
    while (found.length < count) {
      if (at >= length) throw new Error('it ends within its numbers')
      const begin = at
      let value = 0
      for (let byte = bytes[at]!; byte > SPACE; byte = ++at < length ? bytes[at]! : 0)
        value = byte >= ZERO && byte <= NINE ? 10 * value + (byte - ZERO) : Number.NaN
      found.push(value <= Number.MAX_SAFE_INTEGER ? value : Number(bytes.toString('latin1', begin, at)))
      at++
    }
    this.at = at
    return found
  }

  /** All that is left. */
  lines(): string[] {
    return this.bytes.toString('utf8', this.at).split('\n')
  }
}

export class DamagedPiece extends Error {
  /** Its number in the file; undefined: it is in none. */
  readonly id: number | undefined

  constructor(id: number | undefined) {
    super('a part of the past is damaged on this server; the other servers have their own')
    this.id = id
  }
}

/** Carries out on the state what became of a row. */
export function turn(state: State, { at, changed, key, row }: Turn): void {
  if (row !== undefined) state.set(key, { taken: at, changed, row })
  else if (key === '') state.clear()
  else state.delete(key)
}
