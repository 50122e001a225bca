import { findNewestChanges, type HistoryRange, type Transition } from '../../history/read/change-scan.ts'
import { readPrunedAt } from '../../history/read/snapshot-reader.ts'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import { buildStalenessWarnings } from '../../store/read/staleness.ts'
import { parseStoredRow } from '../../store/read/stored-row.ts'
import type { StoredRow, Table } from '../../tables/core/table.ts'
import { findTable, getTableTitle } from '../../tables/index.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { buildAgentWarnings } from '../core/agent-warnings.ts'
import {
  buildExcludedRowWarnings,
  buildPrunedWarnings,
  buildUnreadableWarnings,
  listUnreadableTables,
  MissingRowTracker,
} from '../core/collection-warnings.ts'
import {
  type AvailableRange,
  buildHostWarnings,
  createHostFilter,
  type HistoryAccess,
  type QueryParams,
  type QuerySources,
} from '../core/handler.ts'
import { parseTimeRange } from '../core/time-range.ts'

/** The range where none is given, in milliseconds. */
const LATELY_MS = 3_600_000
/** Changes in one answer: netqd has to hold them, and to give an answer within the time that netq waits. */
export const MAX_CHANGES_PER_RESULT = 2000
export const CHANGE_SCAN_TIMEOUT_MS = 3000

/** What became of a row that was asked for. */
export interface ParsedChange {
  readonly hostname: string
  readonly table: Table
  readonly before?: StoredRow | undefined
  readonly after?: StoredRow | undefined
  /** When the agent saw it, by the master's clock; ms since the epoch. */
  readonly changed: number
}

/** Of some of the past, the newest first. */
export interface HistoryScan<T> {
  readonly items: readonly T[]
  readonly count: number
  readonly isTruncated: boolean
  /** The past of which they are, as far as it is known. */
  readonly range: AvailableRange
  readonly warnings: readonly Warning[]
}

/**
 * The changes of these tables in the range that is asked for, the newest first, and what is to be known of
 * them.
 * @param asks what of a change is asked for; undefined: nothing
 */
export async function readChanges(
  tables: readonly Table[],
  asked: QueryParams,
  from: QuerySources,
  now: number,
  asks: (change: ParsedChange) => ParsedChange | undefined = (change) => change,
): Promise<HistoryScan<ParsedChange>> {
  const missing = new MissingRowTracker()
  const all = await scanHistory(tables, asked, from, now, (transition) => {
    const change = parseTransition(transition)
    if (!change) missing.record(transition.hostname, 'no-row')
    return change && asks(change)
  })
  return { ...all, warnings: [...all.warnings, ...missing.warnings] }
}

/**
 * What is made of the changes in the range that is asked for.
 * @param take undefined: nothing is made of this one
 * @param observed tables in which the servers write, besides those of the agents
 */
export async function scanHistory<T>(
  tables: readonly Table[],
  asked: QueryParams,
  { history }: QuerySources,
  now: number,
  take: (transition: Transition) => T | undefined,
  observed: readonly string[] = [],
): Promise<HistoryScan<T>> {
  const { range, warnings: ofWhile } = resolveChangeRange(asked, tables, history, now)
  const fits = createHostFilter(asked.hostname)
  const servers = observed.length > 0 ? range.file.listServerNames() : []
  // Anybody can call a host like a server.
  const hosts = [...new Set([...range.hosts, ...servers])].filter(fits).sort(naturalCompare)
  const names = [...tables.map(({ name }) => name), ...observed]
  const { found, count, since } = await findNewestChanges(
    range.file,
    { hosts, tables: names, from: range.from, to: range.to },
    { limit: MAX_CHANGES_PER_RESULT, timeoutMs: CHANGE_SCAN_TIMEOUT_MS, countAll: asked.args.count === true },
    take,
  )
  if (since === range.to && range.from < range.to) throw new ApiError(apiErrors.create('many-changes'))
  const isTruncated = since > range.from
  const about = [
    ...ofWhile,
    ...(isTruncated ? [queryWarnings.create('changes-cut', { time: new Date(since).toISOString() })] : []),
    ...(hosts.length > 0 ? [] : buildHostWarnings([], asked.hostname, await range.store.health())),
    ...(await readAgentWarnings(range, tables, fits)),
  ]
  return { items: found, count, isTruncated: isTruncated, range, warnings: about }
}

/** The last day, where no while is given: of what changes rarely, or by the hour. */
export function defaultToLastDay(asked: QueryParams): QueryParams {
  const day = { 'text-time': '1d', 'text-endtime': 'now' }
  return { ...asked, args: { ...day, ...asked.args } }
}

/** The while of which changes are asked for, as far as it is known, and what is to be known of it. */
export function resolveChangeRange(
  asked: QueryParams,
  tables: readonly Table[],
  past: HistoryAccess,
  now: number,
): { readonly range: AvailableRange; readonly warnings: readonly Warning[] } {
  const range = parseTimeRange(asked, now)
  const { from, to } = range ?? { from: now - LATELY_MS, to: now }
  const known = past.openRange({ from, to: Math.min(to, now) }, now)
  // The last hour of a moment that is past is none of now.
  const isLately = !range && asked.args.around !== true
  const about = isLately
    ? queryWarnings.create('changes-lately', { server: known.server })
    : queryWarnings.create('changes', toRangeDetails(known))
  return {
    range: known,
    warnings: [
      about,
      ...known.warnings,
      ...buildRetentionWarnings(known, tables, createHostFilter(asked.hostname)),
    ],
  }
}

/** Of which while an answer is, and by whose past. */
export const toRangeDetails = ({ from, to, server }: HistoryRange & Pick<AvailableRange, 'server'>) => ({
  from: formatIsoSeconds(from),
  until: formatIsoSeconds(to),
  server,
})

/**
 * Undefined where what was sent as a row is none.
 * @param read reads a row as `storedRow` does
 */
export function parseTransition(
  { hostname, table, at, changed, before, after }: Transition,
  read = parseStoredRow,
): ParsedChange | undefined {
  const rowOf = (row: string | undefined) =>
    row === undefined ? undefined : read(hostname, { taken: at, changed, row })
  const rows = { before: rowOf(before), after: rowOf(after) }
  if ((before !== undefined && !rows.before) || (after !== undefined && !rows.after)) return undefined
  return { hostname, table: findTable(table)!, changed, before: rows.before, after: rows.after }
}

/** What is not known of the beginning of a range, as less is kept of it than of the rest. */
export function buildRetentionWarnings(
  { file, from }: Pick<AvailableRange, 'file' | 'from'>,
  tables: readonly Table[],
  fits: (hostname: string) => boolean,
): Warning[] {
  const forgotten = readPrunedAt(file, from)
  const names = new Set(tables.map(({ name }) => getTableTitle(name)))
  const of = (all: ReadonlyMap<string, string>, isAsked: (name: string) => boolean) =>
    [...all].flatMap(([name, why]) => (isAsked(name) ? why : []))
  return buildPrunedWarnings([
    ...of(forgotten.tables, (name) => names.has(name)),
    ...of(forgotten.hosts, fits),
  ])
}

/** Of whom the newest changes are not known: as of the end of the range. */
export async function readAgentWarnings(
  { store, to }: Pick<AvailableRange, 'store' | 'to'>,
  tables: readonly Table[],
  fits: (hostname: string) => boolean,
): Promise<Warning[]> {
  const [agents, health] = await Promise.all([store.agents(fits), store.health()])
  const names = new Set(tables.map(({ name }) => getTableTitle(name)))
  const unreadable = listUnreadableTables(agents).filter(
    ({ table, isPruned }) => names.has(table) && !isPruned,
  )
  return [
    ...buildStalenessWarnings(health, to),
    ...buildAgentWarnings(agents, health, to, ['Rotten', 'Waiting']),
    ...buildUnreadableWarnings(unreadable, to),
    ...[...names].flatMap((name) => buildExcludedRowWarnings(agents, name)),
  ]
}
