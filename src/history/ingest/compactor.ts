import { SERVER_WRITTEN_TABLES } from '../../model/events/system-events.ts'
import { tables } from '../../tables/index.ts'
import { type Piece, packed, type State, type Turn, turn } from '../storage/chunk.ts'
import type { HistoryFile, HotEntry, PackedPiece } from '../storage/history-db.ts'
import { isOf, turnsOf } from '../storage/row-changes.ts'

/**
 * What is younger stays as it came: a change of master can take back what the lost one had given out last.
 * Milliseconds.
 */
export const SETTLED_MS = 15 * 60_000
/** A piece takes so many changes at least, and as many as its base has rows: then reading it costs twice. */
const TURNS = 500
/** The same in letters, or half of its base, as a row may have a million of them: it has to fit in memory. */
const LETTERS = 2 ** 20
/** So many bytes of entries are packed at once. Anybody can send more than there is memory. */
const AT_ONCE = 8 * 2 ** 20

/** What is kept is of these; where there are others now, the past starts over (log-consumer.ts). */
export const TABLES = [...tables.map(({ name }) => name), ...SERVER_WRITTEN_TABLES].join(' ')
export const KNOWN: ReadonlySet<string> = new Set(TABLES.split(' '))

/** Brings the entries of a host up to a moment into its pieces, a table each. */
export function seal(file: HistoryFile, host: string, until: number): void {
  while (sealSome(file, host, until));
}

/** Does a part of that. @returns whether there is more */
export function sealSome(file: HistoryFile, host: string, until: number): boolean {
  const entries = file.firstEntriesOf(host, until, AT_ONCE)
  const last = entries.at(-1)
  if (!last) return false
  file.atomically(() => {
    for (const [table, turns] of byTable(file, host, entries)) {
      const before = file.pieceAt(host, table, Number.MAX_SAFE_INTEGER)
      addTurns(file, { host, table }, before, turns)
    }
    file.dropEntries(host, last.id)
  })
  return true
}

function byTable(file: HistoryFile, host: string, entries: readonly HotEntry[]): Map<string, Turn[]> {
  const found = new Map<string, Turn[]>()
  const of = (table: string) => {
    const turns = found.get(table) ?? []
    found.set(table, turns)
    return turns
  }
  for (const turn of entries.flatMap(turnsOf)) {
    const { table, ...one } = turn
    // Anybody can make up tables; nobody can ask for one that this version does not know.
    if (table !== undefined && !KNOWN.has(table)) continue
    const names = table === undefined ? new Set([...file.tablesOf(host), ...found.keys()]) : [table]
    for (const name of names) if (isOf(turn, name)) of(name).push(one)
  }
  return found
}

function addTurns(
  file: HistoryFile,
  of: Pick<PackedPiece, 'host' | 'table'>,
  before: Piece | undefined,
  turns: readonly Turn[],
): void {
  let piece = before ?? { base: new Map(), turns: [] }
  let isNew = !before
  let rest = turns
  while (rest.length > 0) {
    const taken = rest.slice(0, fitting(piece, rest))
    if (taken.length > 0) {
      piece = { base: piece.base, turns: [...piece.turns, ...taken] }
      const bytes = packed(piece)
      if (isNew) file.addPiece({ ...of, ms: taken[0]!.at, bytes })
      else file.replacePiece({ ...of, ms: Number.MAX_SAFE_INTEGER, bytes })
      isNew = false
      rest = rest.slice(taken.length)
    } else {
      piece = { base: endOf(piece), turns: [] }
      isNew = true
    }
  }
}

/** How many of these still go into a piece; one at least into one that has none. */
function fitting({ base, turns }: Piece, more: readonly Turn[]): number {
  const most = Math.max(0, Math.max(TURNS, base.size) - turns.length)
  let letters = Math.max(LETTERS, lettersOf(base.values()) / 2) - lettersOf(turns)
  const end = more.slice(0, most).findIndex(({ row = '' }) => {
    letters -= row.length
    return letters < 0
  })
  return end === -1 ? Math.min(most, more.length) : Math.max(end, turns.length === 0 ? 1 : 0)
}

function lettersOf(rows: Iterable<{ readonly row?: string }>): number {
  let letters = 0
  for (const { row = '' } of rows) letters += row.length
  return letters
}

/** The rows at the end of a piece. */
function endOf({ base, turns }: Piece): State {
  const state = new Map(base)
  for (const one of turns) turn(state, one)
  return state
}
