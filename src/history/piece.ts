import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib'
import type { Stored } from '../model/batch.ts'

/** The rows of one table of one host, by their keys. */
export type State = Map<string, Stored>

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

/** With a checksum, which zstd looks at: a damaged piece is an error, and no wrong row. */
const WHOLE = { params: { [constants.ZSTD_c_checksumFlag]: 1 } }

/**
 * Each row once, however often it came, as what flaps has few; and sorted, as texts that are alike take the
 * least next to each other: a third less than all of them in the order of the log. The rows of the base are
 * what came first.
 */
export function packed({ base, turns }: Piece): Buffer {
  const rows = [...base].map(([key, { taken: at, changed, row }]) => ({ at, changed, key, row }))
  const all: readonly Turn[] = [...rows, ...turns]
  const lines = all.map(({ key, row }) => (row === undefined ? key : `${key}\t${row}`))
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

/** Throws a DamagedPiece if it is one. */
export function unpacked(bytes: Uint8Array): Piece {
  const lines = textIn(bytes).split('\n')
  const [rows, more] = numbersIn(lines[0]!)
  const count = rows + more
  const distinct = lines.slice(1 + 2 * count).map((line) => {
    const end = line.indexOf('\t')
    return end < 0 ? { key: line } : { key: line.slice(0, end), row: line.slice(end + 1) }
  })
  const all: Turn[] = []
  let at = 0
  for (let i = 1; i <= count; i++) {
    const [step, before] = numbersIn(lines[i]!)
    at += step
    const { key, row } = distinct[Number(lines[count + i])]!
    const changed = at - before
    // Not by `...`, which takes as long as all else here.
    all.push(row === undefined ? { at, changed, key } : { at, changed, key, row })
  }
  const base: State = new Map()
  for (const one of all.slice(0, rows)) turn(base, one)
  return { base, turns: all.slice(rows) }
}

/** Two numbers with a space between them. */
function numbersIn(text: string): [number, number] {
  const space = text.indexOf(' ')
  return [Number(text.slice(0, space)), Number(text.slice(space + 1))]
}

function textIn(bytes: Uint8Array): string {
  try {
    return zstdDecompressSync(bytes, { maxOutputLength: LONGEST }).toString('utf8')
  } catch {
    throw new DamagedPiece('a part of the past is damaged on this server; the other servers have their own')
  }
}

export class DamagedPiece extends Error {}

/** Carries out on the state what became of a row. */
export function turn(state: State, { at, changed, key, row }: Turn): void {
  if (row !== undefined) state.set(key, { taken: at, changed, row })
  else if (key === '') state.clear()
  else state.delete(key)
}
