import { setImmediate as turnOfLoop } from 'node:timers/promises'
import type { HistoryFile } from './file.ts'
import { AT_ONCE_MS, stateIn } from './past.ts'
import { type Piece, type State, type Turn, turn } from './piece.ts'
import { Shelf } from './shelf.ts'
import { turnsByTable } from './turns.ts'

/** What became of a row: one that is new or gone lacks one of its texts. Times in ms since the epoch. */
export interface Transition {
  readonly hostname: string
  readonly table: string
  readonly key: string
  /** When the master took it. */
  readonly at: number
  /** When the agent saw it, by the master's clock. */
  readonly changed: number
  readonly before?: string
  readonly after?: string
  /** The host was decommissioned, and the row went with it. */
  readonly withHost?: true
}

/** After `from`, up to `to`; ms since the epoch. */
export interface Span {
  readonly from: number
  readonly to: number
}

type Of = Pick<Transition, 'hostname' | 'table'>
type Effect = Omit<Transition, 'hostname' | 'table'>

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
      for (const one of effects(file, { hostname, table }, kept, turns)) tell({ hostname, table, ...one })
    }
  })
}

/**
 * Tells which rows of these tables of a host differ between the two moments, whatever was meanwhile. Of a
 * table that is not kept since the first of them nothing is said.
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
    const recent = turnsByTable(file.firstEntriesOf(hostname, to))
    for (const table of withRows(file, hostname, tables, recent)) {
      if (keptSince(table) > from) continue
      const turns = recentAt(file, { hostname, table }, to, recent(table))
      const first = file.pieceAt(hostname, table, from)
      const isOne = !file.hasPieceAfter(hostname, table, from, to)
      const later = [...(first?.turns ?? []), ...turns].filter(({ at }) => at > from && at <= to)
      if (isOne && later.length === 0) continue
      const before = stateIn(first, recentAt(file, { hostname, table }, from, turns), from)
      const after = isOne ? new Map(before) : stateIn(file.pieceAt(hostname, table, to), turns, to)
      if (isOne) for (const one of later) turn(after, one)
      for (const one of differences(before, after, to)) tell({ hostname, table, ...one })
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

/** @param recent what is not packed yet */
function* effects(
  file: HistoryFile,
  { hostname, table }: Of,
  { from, to }: Span,
  recent: readonly Turn[],
): Generator<Effect> {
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
    if (state) yield* differences(state, start, ms)
    state = start
    for (const one of within) {
      yield* effectsOf(state, one)
      turn(state, one)
    }
    if (next.done) return
    ;({ ms, piece } = next.value)
  }
}

function* effectsOf(state: State, { at, changed, key, row }: Turn): Generator<Effect> {
  if (key !== '' || row !== undefined) yield* effect({ key, at, changed }, state.get(key)?.row, row)
  else for (const [one, { row: before }] of state) yield { key: one, at, changed, before, withHost: true }
}

function* differences(before: State, after: State, at: number): Generator<Effect> {
  for (const [key, { row }] of before)
    if (!after.has(key)) yield* effect({ key, at, changed: at }, row, undefined)
  for (const [key, { row, changed }] of after) yield* effect({ key, at, changed }, before.get(key)?.row, row)
}

function* effect(
  of: Pick<Effect, 'key' | 'at' | 'changed'>,
  before: string | undefined,
  after: string | undefined,
): Generator<Effect> {
  if (before === after) return
  yield { ...of, ...(before === undefined ? {} : { before }), ...(after === undefined ? {} : { after }) }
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
