import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import {
  findNewestChanges,
  type HistoryRange,
  type NewestChangesRequest,
  type RowTransition,
} from '../../history/read/change-scan.ts'
import type { AvailableHistoryRange, HistoryAccess } from '../../history/read/history-access.ts'
import { type ParsedChange, parseTransition } from '../../history/read/parsed-change.ts'
import { readPrunedHistory } from '../../history/read/point-in-time-reader.ts'
import type { RowKeyFilter } from '../../history/storage/chunk.ts'
import type { HistoryDb } from '../../history/storage/history-db.ts'
import { listUnreadableTables } from '../../network/state/unreadable-tables.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import {
  buildLossWarnings,
  buildStalenessWarnings,
  selectLosses,
} from '../../store/read/replica-staleness.ts'
import type { Table } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import {
  buildCollectionWarnings,
  buildNotProvidedWarnings,
  buildPrunedHistoryWarnings,
  MissingRowTracker,
} from '../core/collection-warnings.ts'
import {
  buildUnknownHostWarnings,
  createHostFilter,
  type QueryDataSources,
  type QueryParams,
} from '../core/handler.ts'
import { listPolledHosts } from '../core/result-table.ts'
import { parseTimeRange } from '../core/time-range.ts'

const DEFAULT_RANGE_MS = 3_600_000
/** Bounds netqd's memory. */
export const MAX_CHANGES_PER_RESULT = 2000
/** Leaves time to respond before the query worker is stopped. */
export const CHANGE_SCAN_TIMEOUT_MS = 20_000

/** The items selected from a range of history, newest first. */
export interface HistoryScanResult<T> {
  readonly items: readonly T[]
  readonly count: number
  readonly isTruncated: boolean
  readonly range: AvailableHistoryRange
  readonly warnings: readonly QueryWarning[]
}

export interface ChangeScanResult extends HistoryScanResult<ParsedChange> {
  /** Their changes have the time of the poll that found them. */
  readonly polledHosts: ReadonlySet<string>
}

/**
 * Reads the changes to the given tables in the query's time range, newest first.
 * @param filter returns the change, possibly narrowed, or undefined to skip it
 */
export async function readChanges(
  tables: readonly Table[],
  params: QueryParams,
  sources: QueryDataSources,
  now: number,
  filter: (change: ParsedChange, file: HistoryDb) => ParsedChange | undefined = (change) => change,
  options: ScanOptions = {},
): Promise<ChangeScanResult> {
  const missing = new MissingRowTracker()
  const select = (transition: RowTransition, file: HistoryDb) => {
    const change = parseTransition(transition)
    if (!change) missing.record(transition.hostname, 'no-row')
    return change && filter(change, file)
  }
  const scan = await scanHistory(tables, params, sources, now, select, options)
  const matchesHost = createHostFilter(params)
  const changedHosts = new Set(scan.items.map(({ hostname }) => hostname))
  // Reading the agents of 1,000 nodes takes as long as scanning a quiet hour.
  const isNeeded = (hostname: string) =>
    matchesHost(hostname) && (tables.length === 1 || changedHosts.has(hostname))
  const agents = await scan.range.store.agents(isNeeded)
  const notProvided = tables.length === 1 ? buildNotProvidedWarnings(agents, tables) : []
  const warnings = [...scan.warnings, ...notProvided, ...missing.warnings]
  return { ...scan, warnings, polledHosts: listPolledHosts(agents) }
}

interface ScanOptions {
  /** Additional tables that servers write, rather than agents. */
  readonly serverTables?: readonly string[]
  readonly isKeyWanted?: RowKeyFilter
  /** Skips each host's changes for this long after it was first seen. */
  readonly skipFirstMs?: number
}

/**
 * Scans the changes in the query's time range and collects the items that `select` returns.
 */
export async function scanHistory<T>(
  tables: readonly Table[],
  params: QueryParams,
  { history }: QueryDataSources,
  now: number,
  select: (transition: RowTransition, file: HistoryDb) => T | undefined,
  { serverTables = [], isKeyWanted, skipFirstMs }: ScanOptions = {},
): Promise<HistoryScanResult<T>> {
  const { range, warnings: rangeWarnings } = resolveChangeRange(params, tables, history, now)
  const matchesHost = createHostFilter(params)
  const servers = serverTables.length > 0 ? range.file.listServerNames() : []
  // Deduplicate, because a host can have the same name as a server.
  const hosts = [...new Set([...range.hosts, ...servers])].filter(matchesHost).sort(naturalCompare)
  const names = [...tables.map(({ name }) => name), ...serverTables]
  const getHostStart = (host: string) =>
    skipFirstMs === undefined ? range.from : (range.file.agents.readFirstSeen(host) ?? 0) + skipFirstMs
  const selection = { ...range, isKeyWanted, getHostStart }
  const scan = await scanHistoryRange(selection, hosts, names, params, (change) => select(change, range.file))
  if (scan.since === range.to && range.from < range.to) throw new ApiError(apiErrors.create('many-changes'))
  const warnings = [
    ...rangeWarnings,
    ...scan.warnings,
    ...(hosts.length > 0 ? [] : buildUnknownHostWarnings([], params.hostname, await range.store.health())),
    ...(await readStaleAgentWarnings(range, tables, matchesHost)),
  ]
  return { ...scan, range, warnings }
}

/** Collects the newest selected items within the scan limits, and warns if those cut the range short. */
export async function scanHistoryRange<T>(
  {
    file,
    from,
    to,
    isKeyWanted,
    getHostStart,
  }: AvailableHistoryRange & Omit<NewestChangesRequest, 'hosts' | 'tables'>,
  hosts: readonly string[],
  tables: readonly string[],
  { args }: QueryParams,
  select: (transition: RowTransition) => T | undefined,
) {
  const countAll = args.count === true
  const request = { hosts, tables, from, to, isKeyWanted, getHostStart }
  const limits = { limit: MAX_CHANGES_PER_RESULT, timeoutMs: CHANGE_SCAN_TIMEOUT_MS, countAll }
  const { found, count, since } = await findNewestChanges(file, request, limits, select)
  const isTruncated = since > from
  // Part of a count would be mistaken for the whole.
  if (isTruncated && countAll) throw new ApiError(apiErrors.create('many-changes'))
  const warnings = isTruncated
    ? [queryWarnings.create('changes-cut', { time: new Date(since).toISOString() })]
    : []
  return { items: found, count, isTruncated, since, warnings }
}

/** Defaults the time range to the last day, for data that changes rarely or hourly. */
export function defaultToLastDay(params: QueryParams): QueryParams {
  const day = { 'text-time': '1d', 'text-endtime': 'now' }
  return { ...params, args: { ...day, ...params.args } }
}

/** Returns the available part of the query's time range (default: the last hour), with warnings about it. */
export function resolveChangeRange(
  params: QueryParams,
  tables: readonly Table[],
  history: HistoryAccess,
  now: number,
): { readonly range: AvailableHistoryRange; readonly warnings: readonly QueryWarning[] } {
  const range = parseTimeRange(params, now)
  const { from, to } = range ?? { from: now - DEFAULT_RANGE_MS, to: now }
  const available = history.openRange({ from, to: Math.min(to, now) }, now)
  // With `around`, the default range is not the last hour, so its times are spelled out.
  const isDefaultRange = !range && params.args.around !== true
  const heading = isDefaultRange
    ? queryWarnings.create('changes-lately', { server: available.server })
    : queryWarnings.create('changes', toRangeMessageDetails(available))
  const pruned = buildRetentionWarnings(available, tables, createHostFilter(params))
  const gaps = available.warnings.filter(({ code }) => code !== 'changes-lost')
  const lost = buildLossWarnings(selectLosses(available.losses, tables), createHostFilter(params))
  return { range: available, warnings: [heading, ...gaps, ...lost, ...pruned] }
}

/** Returns the message details that name a range and the server that it was read from. */
export const toRangeMessageDetails = ({
  from,
  to,
  server,
}: HistoryRange & Pick<AvailableHistoryRange, 'server'>) => ({
  from: formatIsoSeconds(from),
  until: formatIsoSeconds(to),
  server,
})

/** Warns about selected tables and hosts whose history was pruned beyond the start of the range. */
export function buildRetentionWarnings(
  { file, from }: Pick<AvailableHistoryRange, 'file' | 'from'>,
  tables: readonly Table[],
  matchesHost: (hostname: string) => boolean,
): QueryWarning[] {
  const pruned = readPrunedHistory(file, from)
  const names = new Set(tables.map(({ name }) => getTableTitle(name)))
  const selectReasons = (reasonsByName: ReadonlyMap<string, string>, isSelected: (name: string) => boolean) =>
    [...reasonsByName].flatMap(([name, reason]) => (isSelected(name) ? reason : []))
  return buildPrunedHistoryWarnings([
    ...selectReasons(pruned.tables, (name) => names.has(name)),
    ...selectReasons(pruned.hosts, matchesHost),
  ])
}

/** Warns about hosts whose latest changes may be missing, as of the end of the range. */
export async function readStaleAgentWarnings(
  { store, to }: Pick<AvailableHistoryRange, 'store' | 'to'>,
  tables: readonly Table[],
  matchesHost: (hostname: string) => boolean,
): Promise<QueryWarning[]> {
  const [agents, health] = await Promise.all([store.agents(matchesHost), store.health()])
  const names = new Set(tables.map(({ name }) => getTableTitle(name)))
  const unreadable = listUnreadableTables(agents).filter((entry) => names.has(entry.table) && !entry.isPruned)
  const collectionWarnings = buildCollectionWarnings(agents, health, to, names, unreadable)
  return [...buildStalenessWarnings(health, to), ...collectionWarnings]
}
