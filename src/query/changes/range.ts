import { newestOf, type Span, type Transition } from '../../history/read/change-scan.ts'
import { forgottenAt } from '../../history/read/snapshot-reader.ts'
import { Declined, refusals } from '../../model/messages/errors.ts'
import { type Note, notes } from '../../model/messages/warnings.ts'
import { buildStalenessWarnings } from '../../store/read/staleness.ts'
import { parseStoredRow } from '../../store/read/stored-row.ts'
import type { StoredRow, Table } from '../../tables/core/table.ts'
import { shownAs, tableNamed } from '../../tables/index.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { agentNotes } from '../core/agent-warnings.ts'
import {
  forgottenNotes,
  leftOutNotes,
  Missing,
  unreadableNotes,
  unreadableOf,
} from '../core/collection-warnings.ts'
import {
  type Asked,
  fitting,
  hostNotes,
  type KnownSpan,
  type PastKept,
  type Sources,
} from '../core/handler.ts'
import { rangeAsked } from '../core/time-range.ts'

/** The range where none is given, in milliseconds. */
const LATELY_MS = 3_600_000
/** Changes in one answer: netqd has to hold them, and to give an answer within the time that netq waits. */
export const MOST = 2000
export const WITHIN_MS = 3000

/** What became of a row that was asked for. */
export interface Changed {
  readonly hostname: string
  readonly table: Table
  readonly before?: StoredRow | undefined
  readonly after?: StoredRow | undefined
  /** When the agent saw it, by the master's clock; ms since the epoch. */
  readonly changed: number
}

/** Of some of the past, the newest first. */
export interface Found<T> {
  readonly found: readonly T[]
  readonly count: number
  readonly isCut: boolean
  /** The past of which they are, as far as it is known. */
  readonly known: KnownSpan
  readonly notes: readonly Note[]
}

/**
 * The changes of these tables in the range that is asked for, the newest first, and what is to be known of
 * them.
 * @param asks what of a change is asked for; undefined: nothing
 */
export async function changesBetween(
  tables: readonly Table[],
  asked: Asked,
  from: Sources,
  now: number,
  asks: (change: Changed) => Changed | undefined = (change) => change,
): Promise<Found<Changed>> {
  const missing = new Missing()
  const all = await foundBetween(tables, asked, from, now, (transition) => {
    const change = changedIn(transition)
    if (!change) missing.tell(transition.hostname, 'no-row')
    return change && asks(change)
  })
  return { ...all, notes: [...all.notes, ...missing.notes] }
}

/**
 * What is made of the changes in the range that is asked for.
 * @param take undefined: nothing is made of this one
 * @param observed tables in which the servers write, besides those of the agents
 */
export async function foundBetween<T>(
  tables: readonly Table[],
  asked: Asked,
  { past }: Sources,
  now: number,
  take: (transition: Transition) => T | undefined,
  observed: readonly string[] = [],
): Promise<Found<T>> {
  const { known, notes: ofWhile } = knownLately(asked, tables, past, now)
  const fits = fitting(asked.hostname)
  const servers = observed.length > 0 ? known.file.namesOfServers() : []
  // Anybody can call a host like a server.
  const hosts = [...new Set([...known.hosts, ...servers])].filter(fits).sort(naturalCompare)
  const names = [...tables.map(({ name }) => name), ...observed]
  const { found, count, since } = await newestOf(
    known.file,
    { hosts, tables: names, from: known.from, to: known.to },
    { most: MOST, withinMs: WITHIN_MS, counts: asked.args.count === true },
    take,
  )
  if (since === known.to && known.from < known.to) throw new Declined(refusals.of('many-changes'))
  const isCut = since > known.from
  const about = [
    ...ofWhile,
    ...(isCut ? [notes.of('changes-cut', { time: new Date(since).toISOString() })] : []),
    ...(hosts.length > 0 ? [] : hostNotes([], asked.hostname, await known.store.health())),
    ...(await agentsNotes(known, tables, fits)),
  ]
  return { found, count, isCut, known, notes: about }
}

/** The last day, where no while is given: of what changes rarely, or by the hour. */
export function sinceYesterday(asked: Asked): Asked {
  const day = { 'text-time': '1d', 'text-endtime': 'now' }
  return { ...asked, args: { ...day, ...asked.args } }
}

/** The while of which changes are asked for, as far as it is known, and what is to be known of it. */
export function knownLately(
  asked: Asked,
  tables: readonly Table[],
  past: PastKept,
  now: number,
): { readonly known: KnownSpan; readonly notes: readonly Note[] } {
  const range = rangeAsked(asked, now)
  const { from, to } = range ?? { from: now - LATELY_MS, to: now }
  const known = past.between({ from, to: Math.min(to, now) }, now)
  // The last hour of a moment that is past is none of now.
  const isLately = !range && asked.args.around !== true
  const about = isLately
    ? notes.of('changes-lately', { server: known.server })
    : notes.of('changes', timesOf(known))
  return { known, notes: [about, ...known.notes, ...notKept(known, tables, fitting(asked.hostname))] }
}

/** Of which while an answer is, and by whose past. */
export const timesOf = ({ from, to, server }: Span & Pick<KnownSpan, 'server'>) => ({
  from: formatIsoSeconds(from),
  until: formatIsoSeconds(to),
  server,
})

/**
 * Undefined where what was sent as a row is none.
 * @param read reads a row as `storedRow` does
 */
export function changedIn(
  { hostname, table, at, changed, before, after }: Transition,
  read = parseStoredRow,
): Changed | undefined {
  const rowOf = (row: string | undefined) =>
    row === undefined ? undefined : read(hostname, { taken: at, changed, row })
  const rows = { before: rowOf(before), after: rowOf(after) }
  if ((before !== undefined && !rows.before) || (after !== undefined && !rows.after)) return undefined
  return { hostname, table: tableNamed(table)!, changed, before: rows.before, after: rows.after }
}

/** What is not known of the beginning of a range, as less is kept of it than of the rest. */
export function notKept(
  { file, from }: Pick<KnownSpan, 'file' | 'from'>,
  tables: readonly Table[],
  fits: (hostname: string) => boolean,
): Note[] {
  const forgotten = forgottenAt(file, from)
  const names = new Set(tables.map(({ name }) => shownAs(name)))
  const of = (all: ReadonlyMap<string, string>, isAsked: (name: string) => boolean) =>
    [...all].flatMap(([name, why]) => (isAsked(name) ? why : []))
  return forgottenNotes([...of(forgotten.tables, (name) => names.has(name)), ...of(forgotten.hosts, fits)])
}

/** Of whom the newest changes are not known: as of the end of the range. */
export async function agentsNotes(
  { store, to }: Pick<KnownSpan, 'store' | 'to'>,
  tables: readonly Table[],
  fits: (hostname: string) => boolean,
): Promise<Note[]> {
  const [agents, health] = await Promise.all([store.agents(fits), store.health()])
  const names = new Set(tables.map(({ name }) => shownAs(name)))
  const unreadable = unreadableOf(agents).filter(({ table, forgotten }) => names.has(table) && !forgotten)
  return [
    ...buildStalenessWarnings(health, to),
    ...agentNotes(agents, health, to, ['Rotten', 'Waiting']),
    ...unreadableNotes(unreadable, to),
    ...[...names].flatMap((name) => leftOutNotes(agents, name)),
  ]
}
