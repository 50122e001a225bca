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
const DEFAULT_RANGE_MS = 3_600_000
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
 * @param filter what of a change is asked for; undefined: nothing
 */
export async function readChanges(
  tables: readonly Table[],
  params: QueryParams,
  sources: QuerySources,
  now: number,
  filter: (change: ParsedChange) => ParsedChange | undefined = (change) => change,
): Promise<HistoryScan<ParsedChange>> {
  const missing = new MissingRowTracker()
  const scan = await scanHistory(tables, params, sources, now, (transition) => {
    const change = parseTransition(transition)
    if (!change) missing.record(transition.hostname, 'no-row')
    return change && filter(change)
  })
  return { ...scan, warnings: [...scan.warnings, ...missing.warnings] }
}

/**
 * What is made of the changes in the range that is asked for.
 * @param select undefined: nothing is made of this one
 * @param serverTables tables in which the servers write, besides those of the agents
 */
export async function scanHistory<T>(
  tables: readonly Table[],
  params: QueryParams,
  { history }: QuerySources,
  now: number,
  select: (transition: Transition) => T | undefined,
  serverTables: readonly string[] = [],
): Promise<HistoryScan<T>> {
  const { range, warnings: rangeWarnings } = resolveChangeRange(params, tables, history, now)
  const matchesHost = createHostFilter(params.hostname)
  const servers = serverTables.length > 0 ? range.file.listServerNames() : []
  // Anybody can call a host like a server.
  const hosts = [...new Set([...range.hosts, ...servers])].filter(matchesHost).sort(naturalCompare)
  const names = [...tables.map(({ name }) => name), ...serverTables]
  const { found, count, since } = await findNewestChanges(
    range.file,
    { hosts, tables: names, from: range.from, to: range.to },
    {
      limit: MAX_CHANGES_PER_RESULT,
      timeoutMs: CHANGE_SCAN_TIMEOUT_MS,
      countAll: params.args.count === true,
    },
    select,
  )
  if (since === range.to && range.from < range.to) throw new ApiError(apiErrors.create('many-changes'))
  const isTruncated = since > range.from
  const allWarnings = [
    ...rangeWarnings,
    ...(isTruncated ? [queryWarnings.create('changes-cut', { time: new Date(since).toISOString() })] : []),
    ...(hosts.length > 0 ? [] : buildHostWarnings([], params.hostname, await range.store.health())),
    ...(await readAgentWarnings(range, tables, matchesHost)),
  ]
  return { items: found, count, isTruncated: isTruncated, range, warnings: allWarnings }
}

/** The last day, where no while is given: of what changes rarely, or by the hour. */
export function defaultToLastDay(params: QueryParams): QueryParams {
  const day = { 'text-time': '1d', 'text-endtime': 'now' }
  return { ...params, args: { ...day, ...params.args } }
}

/** The while of which changes are asked for, as far as it is known, and what is to be known of it. */
export function resolveChangeRange(
  params: QueryParams,
  tables: readonly Table[],
  history: HistoryAccess,
  now: number,
): { readonly range: AvailableRange; readonly warnings: readonly Warning[] } {
  const range = parseTimeRange(params, now)
  const { from, to } = range ?? { from: now - DEFAULT_RANGE_MS, to: now }
  const available = history.openRange({ from, to: Math.min(to, now) }, now)
  // The last hour of a moment that is past is none of now.
  const isDefaultRange = !range && params.args.around !== true
  const heading = isDefaultRange
    ? queryWarnings.create('changes-lately', { server: available.server })
    : queryWarnings.create('changes', toRangeDetails(available))
  return {
    range: available,
    warnings: [
      heading,
      ...available.warnings,
      ...buildRetentionWarnings(available, tables, createHostFilter(params.hostname)),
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
 * @param parseRow reads a row as `storedRow` does
 */
export function parseTransition(
  { hostname, table, at, changed, before, after }: Transition,
  parseRow = parseStoredRow,
): ParsedChange | undefined {
  const toRow = (row: string | undefined) =>
    row === undefined ? undefined : parseRow(hostname, { taken: at, changed, row })
  const rows = { before: toRow(before), after: toRow(after) }
  if ((before !== undefined && !rows.before) || (after !== undefined && !rows.after)) return undefined
  return { hostname, table: findTable(table)!, changed, before: rows.before, after: rows.after }
}

/** What is not known of the beginning of a range, as less is kept of it than of the rest. */
export function buildRetentionWarnings(
  { file, from }: Pick<AvailableRange, 'file' | 'from'>,
  tables: readonly Table[],
  matchesHost: (hostname: string) => boolean,
): Warning[] {
  const pruned = readPrunedAt(file, from)
  const names = new Set(tables.map(({ name }) => getTableTitle(name)))
  const selectReasons = (reasonsByName: ReadonlyMap<string, string>, isSelected: (name: string) => boolean) =>
    [...reasonsByName].flatMap(([name, reason]) => (isSelected(name) ? reason : []))
  return buildPrunedWarnings([
    ...selectReasons(pruned.tables, (name) => names.has(name)),
    ...selectReasons(pruned.hosts, matchesHost),
  ])
}

/** Of whom the newest changes are not known: as of the end of the range. */
export async function readAgentWarnings(
  { store, to }: Pick<AvailableRange, 'store' | 'to'>,
  tables: readonly Table[],
  matchesHost: (hostname: string) => boolean,
): Promise<Warning[]> {
  const [agents, health] = await Promise.all([store.agents(matchesHost), store.health()])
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
