import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { formatTable, toPrintable } from '../../base/text/format/table.ts'
import { formatIsoSeconds, isSnapshotName } from '../../base/text/parse/time.ts'
import { forEachDifference, forEachHost, type HistoryRange } from '../../history/read/change-scan.ts'
import type { HistoryAccess } from '../../history/read/history-access.ts'
import { NewestChangesBuffer } from '../../history/read/newest-changes-buffer.ts'
import { type ParsedChange, parseTransition } from '../../history/read/parsed-change.ts'
import type { HistoryDb } from '../../history/storage/history-db.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type QueryWarning, queryWarnings, warningsToJson } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { buildLossWarnings, buildReplicaWarnings, selectLosses } from '../../store/read/replica-staleness.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments, Table } from '../../tables/core/table.ts'
import { getTableTitle, queryableTableTitles, selectTables } from '../../tables/index.ts'
import { MissingRowTracker } from '../core/collection-warnings.ts'
import {
  buildUnknownHostWarnings,
  createHostFilter,
  defineQuery,
  type QueryDataSources,
  type QueryHandler,
  type QueryParams,
} from '../core/handler.ts'
import {
  booleanSchema,
  createArraySchema,
  nullableTimestampSchema,
  numberSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { createListSchema, defineColumns, toHeaders } from '../core/result-columns.ts'
import { parseTimeRange } from '../core/time-range.ts'
import { isAging } from './causes/layers.ts'
import { formatRowId } from './change-summary.ts'
import {
  buildRetentionWarnings,
  CHANGE_SCAN_TIMEOUT_MS,
  MAX_CHANGES_PER_RESULT,
  readStaleAgentWarnings,
  toRangeMessageDetails,
} from './history-range-scan.ts'
import { FIRST_REPORT_MS } from './key-changes.ts'
import { changeSummaryFields, groupSimilarChanges, toChangeSummaryJson } from './show-changes.ts'
import { toDbStateLabel } from './table-changes.ts'

interface TableDiffCounts {
  readonly table: string
  added: number
  removed: number
  changed: number
}

const countsSchema = {
  table: stringSchema,
  added: numberSchema,
  removed: numberSchema,
  changed: numberSchema,
}
const COUNT_COLUMNS = defineColumns({
  table: 'Table',
  added: 'Added',
  removed: 'Removed',
  changed: 'Changed',
})
const DIFF_SCHEMA = {
  name: 'differences',
  columns: defineColumns({ table: 'Table', hostname: 'Hostname', what: 'What', change: 'Change' }),
  fields: {
    ...changeSummaryFields,
    lastChanged: nullableTimestampSchema,
    measurement: {
      ...booleanSchema,
      description: 'true if only a counter or a measurement moved, which does not affect the exit status',
    },
  },
  extraFields: {
    from: timestampSchema,
    to: timestampSchema,
    complete: { ...booleanSchema, description: 'false if some data could not be compared; see `notes`' },
    tables: createListSchema(countsSchema, COUNT_COLUMNS),
    newNodes: {
      ...createArraySchema(stringSchema),
      description:
        'with `skip-first-reports`: the nodes that are compared from a minute after they first reported',
    },
  },
}

/** Handles `netq diff`: the differences in network state between two points in time. */
export const stateDiffHandler: QueryHandler = {
  ...defineQuery(builtinQueries.diff, DIFF_SCHEMA, executeDiff),
  hasVerdict: true,
}

async function executeDiff(typed: QueryParams, { history }: QueryDataSources, now: number) {
  const params = withDefaultEnd(typed, history, now)
  const range = parseTimeRange(params, now)!
  const before = history.openAt(range.from, now)
  const available = history.openRange(range, now)
  const matchesHost = createHostFilter(params)
  const hosts = available.hosts.filter(matchesHost).sort(naturalCompare)
  const tables = selectDiffTables(params.args)
  const counts = new Map<string, TableDiffCounts>()
  const missing = new MissingRowTracker()
  const buffer = new NewestChangesBuffer<ParsedChange>(MAX_CHANGES_PER_RESULT)
  const foldsAging =
    params.args.json !== true && params.args.aging !== true && !params.args.neighbor && !params.args.mac
  let foldedCount = 0
  let measurementCount = 0
  const names = tables.map(({ name }) => name)
  const starts =
    params.args['skip-first-reports'] === true ? findLateStarts(available.file, hosts, range) : undefined
  const toRange = (host: string) => ({ ...range, from: starts?.get(host) ?? range.from })
  const isComplete = await forEachHost(hosts, performance.now() + CHANGE_SCAN_TIMEOUT_MS, (host) =>
    forEachDifference(available.file, host, names, toRange(host), (transition) => {
      const change = parseTransition(transition)
      if (!change) missing.record(host, 'no-row')
      if (!change) return
      countChange(counts, change)
      if (isMeasurement(change)) measurementCount++
      if (foldsAging && isAging(change)) foldedCount++
      // The buffer retains the newest entries, so descending fake times make it keep the first ones.
      else buffer.add({ before: transition.before, after: transition.after, at: -buffer.count }, change)
    }),
  )
  if (!isComplete) throw new ApiError(apiErrors.create('many-changes'))
  const { found: changes } = buffer.listAfter(Number.NEGATIVE_INFINITY)
  const getTableOrder = (table: string) => queryableTableTitles.indexOf(table)
  changes.sort(
    (a, b) =>
      getTableOrder(getTableTitle(a.table.name)) - getTableOrder(getTableTitle(b.table.name)) ||
      compareConfigLines(a, b),
  )
  const tableCounts = [...counts.values()].sort((a, b) => getTableOrder(a.table) - getTableOrder(b.table))
  const isTruncated = changes.length < buffer.count
  const gaps = await Promise.all(
    [before, available.store].map(async (store) =>
      buildReplicaWarnings({ ...(await store.health()), markerTime: now }, now),
    ),
  )
  const earlierWarnings = await readStaleAgentWarnings({ store: before, to: range.from }, tables, matchesHost)
  const time = formatIsoSeconds(range.from)
  const losses = selectLosses(available.losses, tables)
  const warnings = [
    queryWarnings.create('differences', toRangeMessageDetails({ ...range, server: available.server })),
    ...buildHostNameWarnings(params, available.hosts),
    ...gaps.flat().filter(({ code }) => code === 'past-unknown'),
    ...buildLossWarnings(losses, matchesHost),
    ...buildRetentionWarnings(available, tables, matchesHost),
    ...(hosts.length > 0
      ? []
      : buildUnknownHostWarnings([], params.hostname, await available.store.health())),
    ...earlierWarnings
      .filter(({ code }) => !BENIGN_WARNING_CODES.includes(code))
      .map((warning) => queryWarnings.create('of-earlier', { time, note: queryWarnings.format(warning) })),
    ...(await readStaleAgentWarnings(available, tables, matchesHost)),
    ...missing.warnings,
  ]
  const hasHosts = hosts.length > 0 || params.hostname === undefined
  // A loss between the two times leaves both states intact.
  const isEndLost = losses.some(
    ({ hostname, from, until }) => matchesHost(hostname) && (from <= range.from || until > range.to),
  )
  const isCertain = warnings.every(({ code }) =>
    code === 'changes-lost' ? !isEndLost : BENIGN_WARNING_CODES.includes(code),
  )
  const json = {
    ...warningsToJson(warnings),
    from: range.from / 1000,
    to: range.to / 1000,
    complete: isCertain,
    tables: tableCounts,
    newNodes: [...(starts?.keys() ?? [])],
    differences: changes.map(toDifferenceJson),
    truncatedResult: isTruncated,
  }
  const total = tableCounts.reduce((sum, { added, removed, changed }) => sum + added + removed + changed, 0)
  const isDifferent = total > measurementCount
  const exitIfEqual = isCertain ? EXIT_STATUS.success : EXIT_STATUS.indeterminate
  const exit = !hasHosts ? EXIT_STATUS.failed : isDifferent ? EXIT_STATUS.negative : exitIfEqual
  if (params.args.json === true) return { json, warnings, exit }
  if (total > 0)
    return {
      text: renderDiffText(tableCounts, changes, isTruncated, foldedCount, measurementCount),
      warnings,
      exit,
    }
  if (hosts.length === 0) return { text: 'Nothing was compared.\n', warnings, exit }
  return { text: `No differences${isCertain ? '' : ' in the available data'}.\n`, warnings, exit }
}

/** Returns when each node that is new to netq had reported all its rows, which would all count as added. */
function findLateStarts({ agents }: HistoryDb, hosts: readonly string[], { from, to }: HistoryRange) {
  const starts = new Map<string, number>()
  for (const host of hosts) {
    const firstSeen = agents.readFirstSeen(host)
    if (firstSeen !== undefined && firstSeen + FIRST_REPORT_MS > from && firstSeen <= to)
      starts.set(host, Math.min(firstSeen + FIRST_REPORT_MS, to))
  }
  return starts
}

/** Ends the range now if it has no end, or if the word in its place is a hostname, as in `diff 5m leaf01`. */
function withDefaultEnd(params: QueryParams, history: HistoryAccess, now: number): QueryParams {
  const end = getStringArgument(params.args, 'text-endtime')
  const untilNow = { ...params, args: { ...params.args, 'text-endtime': 'now' } }
  if (end === undefined) return untilNow
  // The names of existing snapshots have been replaced with their times.
  if (!isSnapshotName(end) || params.hostname !== undefined) return params
  const { hosts } = history.openRange({ from: 0, to: now }, now)
  return hosts.some(createHostFilter({ hostname: end })) ? { ...untilNow, hostname: end } : params
}

/** The keyword of a table hides a host of that name, which releases without the table selected. */
function buildHostNameWarnings({ args, hostname }: QueryParams, hosts: readonly string[]): QueryWarning[] {
  const name = queryableTableTitles.find((title) => args[title] === true && hosts.includes(title))
  return name === undefined || hostname !== undefined ? [] : [queryWarnings.create('table-is-host', { name })]
}

function selectDiffTables(args: QueryArguments): Table[] {
  const excluded = getStringArgument(args, 'tables')?.split(',') ?? []
  const unknown = excluded.find((title) => !queryableTableTitles.includes(title))
  if (unknown !== undefined)
    throw new ApiError(
      apiErrors.create('no-diff-table', { table: toPrintable(unknown), known: [...queryableTableTitles] }),
    )
  return selectTables(args).filter(({ name }) => !excluded.includes(getTableTitle(name)))
}

/** Keeps the lines of one section together, the removed ones first. */
export function compareConfigLines(a: ParsedChange, b: ParsedChange): number {
  if (a.table.name !== 'config') return 0
  const toSortKey = (change: ParsedChange) =>
    `${change.hostname}\t${formatRowId(change)}\t${change.after ? 1 : 0}`
  return naturalCompare(toSortKey(a), toSortKey(b))
}

/** Warnings that do not imply missing data, and so leave a comparison complete. */
const BENIGN_WARNING_CODES: readonly QueryWarning['code'][] = [
  'differences',
  'table-is-host',
  'clocks-wrong',
  'clock-behind',
  // A healthy node may have such a gap for good.
  'unseen',
]

export const isMeasurement = ({ table, hostname, before, after }: ParsedChange): boolean =>
  table.isMeasurementChange?.({
    hostname,
    ...(before && { before: before.row }),
    ...(after && { after: after.row }),
  }) === true

function countChange(counts: Map<string, TableDiffCounts>, change: ParsedChange): void {
  const table = getTableTitle(change.table.name)
  const tableCounts = counts.get(table) ?? { table, added: 0, removed: 0, changed: 0 }
  counts.set(table, tableCounts)
  tableCounts[({ Add: 'added', Del: 'removed', Update: 'changed' } as const)[toDbStateLabel(change)]]++
}

/** A comparison of two points in time does not reveal when a row was removed. */
function toDifferenceJson(change: ParsedChange): Record<string, unknown> {
  const record = { ...toChangeSummaryJson(change), measurement: isMeasurement(change) }
  return change.after ? record : { ...record, lastChanged: null }
}

function renderDiffText(
  counts: readonly TableDiffCounts[],
  changes: readonly ParsedChange[],
  isTruncated: boolean,
  foldedCount: number,
  measurementCount: number,
): string {
  const countRows = counts.map(({ table, added, removed, changed }) => [
    table,
    ...[added, removed, changed].map(String),
  ])
  const rows = groupSimilarChanges(changes, () => '').map(({ first, subject, summary }) => [
    getTableTitle(first.table.name),
    first.hostname,
    subject,
    summary,
  ])
  const heading = isTruncated ? `First ${changes.length} differences:\n` : ''
  const folded = pluralize(foldedCount, 'ARP, NDP or MAC entry', 'ARP, NDP or MAC entries')
  return [
    formatTable(toHeaders(COUNT_COLUMNS), countRows),
    ...(rows.length > 0 ? [heading + formatTable(toHeaders(DIFF_SCHEMA.columns), rows)] : []),
    ...(foldedCount > 0 ? [`Not shown: ${folded} learned or aged out. To list them, add: aging\n`] : []),
    ...(measurementCount > 0
      ? [
          `Not counted in the exit status: ${pluralize(measurementCount, 'change')} of counters or measurements.\n`,
        ]
      : []),
  ].join('\n')
}
