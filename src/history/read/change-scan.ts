import { setImmediate as turnOfLoop } from 'node:timers/promises'
import { type Piece, type State, type Turn, turn } from '../storage/chunk.ts'
import type { HistoryFile } from '../storage/history-db.ts'
import { turnsByTable } from '../storage/row-changes.ts'
import { Shelf } from './newest-buffer.ts'
import { AT_ONCE_MS, damagedAt, stateIn } from './snapshot-reader.ts'

/** What became of a row: one that is new or gone lacks one of its texts. Times in ms since the epoch. */
export interface Transition {
  readonly hostname: string
  readonly table: string
  readonly key: string
  /** When the master took it. */
  readonly at: number
  /** When the agent saw it, by the master's clock. */
  readonly changed: number
  readonly before?: string | undefined
  readonly after?: string | undefined
  /** The host was decommissioned, and the row went with it. */
  readonly withHost?: true
}

/** After `from`, up to `to`; ms since the epoch. */
export interface Span {
  readonly from: number
  readonly to: number
}

type Of = Pick<Transition, 'hostname' | 'table'>
type Tell = (transition: Transition) => void

/**
 * Tells what changed in these tables of a host, table by table, each in the order of the log: as far back as
 * each is kept.
 */
export function eachTransition(
  file: HistoryFile,
  hostname: string,
  tables: readonly string[],
  span: Span,
  tell: (transition: Transition) => void,
): void {
  file.atOnce(() => {
    const keptSince = file.keptSince(hostname)
    const recent = turnsByTable(file.firstEntriesOf(hostname, span.to))
    for (const table of withRows(file, hostname, tables, recent)) {
      const kept = { from: Math.max(span.from, keptSince(table)), to: span.to }
      if (kept.from > kept.to) continue
      const turns = recentAt(file, { hostname, table }, span.to, recent(table))
      tellTurns(file, { hostname, table }, kept, turns, tell)
    }
  })
}

/**
 * Tells which rows of these tables of a host differ between the two moments, whatever was meanwhile. Of a
 * table that is not kept since the first of them, or is damaged at one, nothing is said.
 */
export function eachDifference(
  file: HistoryFile,
  hostname: string,
  tables: readonly string[],
  { from, to }: Span,
  tell: (difference: Transition) => void,
): void {
  file.atOnce(() => {
    const keptSince = file.keptSince(hostname)
    const damaged = [from, to].flatMap((at) => damagedAt(file, at)).filter(({ host }) => host === hostname)
    const recent = turnsByTable(file.firstEntriesOf(hostname, to))
    for (const table of withRows(file, hostname, tables, recent)) {
      if (keptSince(table) > from || damaged.some((one) => one.table === table)) continue
      const turns = recentAt(file, { hostname, table }, to, recent(table))
      const first = file.pieceAt(hostname, table, from)
      const isOne = !file.hasPieceAfter(hostname, table, from, to)
      const later = [...(first?.turns ?? []), ...turns].filter(({ at }) => at > from && at <= to)
      if (isOne && later.length === 0) continue
      const before = stateIn(first, recentAt(file, { hostname, table }, from, turns), from)
      const after = isOne ? new Map(before) : stateIn(file.pieceAt(hostname, table, to), turns, to)
      if (isOne) for (const one of later) turn(after, one)
      tellDifferences({ hostname, table }, before, after, to, tell)
    }
  })
}

/** Of the tables that there are a host has a few: to look for the others is most of the work. */
function withRows(
  file: HistoryFile,
  hostname: string,
  tables: readonly string[],
  recent: (table: string) => readonly Turn[],
): string[] {
  const known = new Set(file.tablesOf(hostname))
  return tables.filter((table) => known.has(table) || recent(table).length > 0)
}

/** What is not packed yet came after the newest piece: of before it there is nothing to add. */
function recentAt(file: HistoryFile, { hostname, table }: Of, at: number, recent: readonly Turn[]) {
  return recent.length === 0 || file.hasPieceAfter(hostname, table, at) ? [] : recent
}

/**
 * Without generators and `...`, as a query may ask for millions of changes.
 * @param recent what is not packed yet
 */
function tellTurns(
  file: HistoryFile,
  { hostname, table }: Of,
  { from, to }: Span,
  recent: readonly Turn[],
  tell: Tell,
): void {
  const later = file.piecesBetween(hostname, table, from, to)
  let piece: Piece = file.pieceAt(hostname, table, from) ?? { base: new Map(), turns: [] }
  let state: State | undefined
  for (let ms = from + 1; ; ) {
    const next = later.next()
    const turns = next.done ? [...piece.turns, ...recent] : piece.turns
    const within = turns.filter(({ at }) => at >= ms && at <= to)
    if (!state && next.done && within.length === 0) return
    const start = new Map(piece.base)
    for (const one of turns) if (one.at < ms) turn(start, one)
    // They differ only where the past has a gap: when in it that came to be, nobody knows.
    if (state) tellDifferences({ hostname, table }, state, start, ms, tell)
    state = start
    for (const one of within) {
      const { at, changed, key, row: after } = one
      const before = state.get(key)?.row
      if (key === '' && after === undefined)
        for (const [gone, { row }] of state)
          tell({ hostname, table, key: gone, at, changed, before: row, withHost: true })
      else if (before !== after) tell({ hostname, table, key, at, changed, before, after })
      turn(state, one)
    }
    if (next.done) return
    ;({ ms, piece } = next.value)
  }
}

function tellDifferences({ hostname, table }: Of, was: State, is: State, at: number, tell: Tell): void {
  for (const [key, { row: before }] of was)
    if (!is.has(key)) tell({ hostname, table, key, at, changed: at, before })
  for (const [key, { row: after, changed }] of is) {
    const before = was.get(key)?.row
    if (before !== after) tell({ hostname, table, key, at, changed, before, after })
  }
}

/**
 * Does something for each host, and lets others be answered in between. @returns false if time was up before
 * the end
 * @param end as performance.now() has it
 */
export async function eachHost(
  hosts: readonly string[],
  end: number,
  look: (host: string) => void,
): Promise<boolean> {
  let turned = performance.now()
  for (const host of hosts) {
    look(host)
    if (performance.now() - turned < AT_ONCE_MS) continue
    if (performance.now() > end) return false
    await turnOfLoop()
    turned = performance.now()
  }
  return true
}

/** The newest of many changes. */
export interface Newest<T> {
  /** The last first. */
  readonly found: readonly T[]
  readonly count: number
  /** After this moment none is missing; ms since the epoch. */
  readonly since: number
}

/** The while that is looked through first; each one before that is four times as long. */
const FIRST_MS = 15 * 60_000

/**
 * Looks for changes from the newest on, a while after the other, until there are so many, or time is up: then
 * the whiles that are complete are the answer.
 * @param counts whether all of them are to be counted, however few are kept
 * @param take what to keep of a change; undefined: it is not asked for
 */
export async function newestOf<T>(
  file: HistoryFile,
  asked: Span & { readonly hosts: readonly string[]; readonly tables: readonly string[] },
  { most, withinMs, counts }: { readonly most: number; readonly withinMs: number; readonly counts: boolean },
  take: (change: Transition) => T | undefined,
): Promise<Newest<T>> {
  const end = performance.now() + withinMs
  const shelf = new Shelf<T>(most)
  let [since, count] = [asked.to, 0]
  for (let ms = FIRST_MS; since > asked.from && (counts || !shelf.isFull); ms *= 4) {
    const span = { from: Math.max(asked.from, since - ms), to: since }
    const isWhole = await eachHost(asked.hosts, end, (host) =>
      eachTransition(file, host, asked.tables, span, (change) => {
        const value = take(change)
        if (value !== undefined) shelf.put(change, value)
      }),
    )
    if (!isWhole) return { found: shelf.after(since).found, count, since }
    since = span.from
    count = shelf.count
  }
  const { found, oldest } = shelf.after(since)
  return { found, count, since: counts || oldest === undefined ? since : oldest }
}
