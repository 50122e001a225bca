import { isDeepStrictEqual } from 'node:util'
import { formatIsoMillis } from '../../base/text/parse/time.ts'
import { forEachTransition } from '../../history/read/change-scan.ts'
import { parseTransition } from '../../history/read/parsed-change.ts'
import { evaluateLiveness, getLastContact, isPolled } from '../../network/state/agent-liveness.ts'
import { listUnreadableTables, type UnreadableTable } from '../../network/state/unreadable-tables.ts'
import { type Alert, involvesHost } from '../../protocol/alerts/alert.ts'
import type { QueryWarning } from '../../protocol/messages/query-warnings.ts'
import type { AgentRecord, RowGroup, StoreHealth } from '../../protocol/read-model.ts'
import { listAgentLabels } from '../../settings/labels/node-labels.ts'
import { buildStalenessWarnings } from '../../store/read/replica-staleness.ts'
import { createCachedRowParser } from '../../store/read/stored-row.ts'
import type { Row, StoredRow } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { buildAlertingWarnings } from '../alerts/warnings.ts'
import { resolveChangeRange } from '../changes/history-range-scan.ts'
import { toDbStateLabel } from '../changes/table-changes.ts'
import {
  buildCollectionWarnings,
  buildNotProvidedWarnings,
  MissingRowTracker,
} from '../core/collection-warnings.ts'
import {
  createHostFilter,
  type QueryDataSources,
  type QueryParams,
  readSelectedHosts,
} from '../core/handler.ts'
import { parseStatsRange, readLossWarnings, readStatistics } from '../core/interface-usage.ts'
import type { ViewRowSender } from './engine-client.ts'
import { findPushableConditions } from './pushdown.ts'
import {
  AFTER_SUFFIX,
  AGENTS_VIEW,
  ALERTS_VIEW,
  BEFORE_SUFFIX,
  INTERFACE_STATS_VIEW,
  LABELS_VIEW,
  type SqlView,
  sqlViews,
} from './views.ts'

/** Describes the data that was loaded for a SQL query. */
export interface SqlLoadSummary {
  readonly warnings: readonly QueryWarning[]
  readonly health: StoreHealth
  readonly unreadable: readonly UnreadableTable[]
  /** The hosts whose rows or changes were read. */
  readonly hosts: readonly string[]
}

/** Loads only the views, fields and rows that a SQL query reads. */
export class SqlViewLoader {
  private readonly params: QueryParams
  private readonly sources: QueryDataSources
  private readonly at: number
  private readonly missing = new MissingRowTracker()
  private readonly rangeWarnings: QueryWarning[] = []
  private changeHosts: readonly string[] = []

  /** @param at the point in time to query, in ms since the epoch */
  constructor(params: QueryParams, sources: QueryDataSources, at: number) {
    this.params = params
    this.sources = sources
    this.at = at
  }

  /** @param reads the fields that the statement reads, by view */
  async load(
    sql: string,
    reads: Readonly<Record<string, readonly string[]>>,
    sendRows: ViewRowSender,
  ): Promise<SqlLoadSummary> {
    const { store } = this.sources
    const { agents, health, hostWarnings } = await readSelectedHosts(store, this.params, this.at)
    const needed = sqlViews.filter(({ name }) => Object.hasOwn(reads, name))
    const stateViews = needed.filter(({ table, isChangeLog }) => table && !isChangeLog)
    const hostnames = agents.map(({ hostname }) => hostname)
    const selectRows = (view: SqlView) => createRowSelector(sql, view)
    for (const view of stateViews)
      await this.loadState(view, reads[view.name]!, hostnames, selectRows(view), sendRows)
    const changeViews = needed.filter((view) => view.isChangeLog)
    if (changeViews.length > 0) await this.loadChanges(changeViews, reads, selectRows, sendRows)
    const sendRecords = ({ name }: SqlView, records: readonly Record<string, unknown>[]) =>
      sendRows(name, projectRecords(records, reads[name]!))
    const toRow = (agent: AgentRecord) => toAgentRow(agent, health, this.at)
    if (needed.includes(AGENTS_VIEW)) await sendRecords(AGENTS_VIEW, agents.map(toRow))
    if (needed.includes(LABELS_VIEW)) await sendRecords(LABELS_VIEW, agents.flatMap(listAgentLabels))
    if (needed.includes(INTERFACE_STATS_VIEW))
      await sendRecords(INTERFACE_STATS_VIEW, await this.loadStatistics(sql, hostnames))
    const alertingWarnings: QueryWarning[] = []
    if (needed.includes(ALERTS_VIEW)) {
      const overview = await store.alerts()
      const matchesHost = createHostFilter(this.params)
      const alerts = overview.alerts.filter((alert) => involvesHost(alert, matchesHost))
      await sendRecords(ALERTS_VIEW, alerts.map(toAlertRow))
      alertingWarnings.push(...buildAlertingWarnings(overview, this.at))
    }
    const tables = new Set(needed.flatMap(({ table }) => (table ? [getTableTitle(table.name)] : [])))
    const unreadable = listUnreadableTables(agents).filter(({ table }) => tables.has(table))
    const collectionWarnings = buildCollectionWarnings(agents, health, this.at, tables, unreadable)
    const warnings = [
      ...hostWarnings,
      ...collectionWarnings,
      ...buildNotProvidedWarnings(
        agents,
        needed.flatMap(({ table }) => table ?? []),
      ),
      ...alertingWarnings,
      ...this.rangeWarnings,
      ...this.missing.warnings,
    ]
    const hosts = [...hostnames, ...this.changeHosts]
    return { warnings, health, unreadable, hosts }
  }

  /** Streams rows page by page. If they exceed the engine's memory, the query fails rather than omit any. */
  private async loadState(
    { name, table }: SqlView,
    fields: readonly string[],
    hostnames: readonly string[],
    { isHostWanted, isKeyWanted, isRowWanted }: RowSelector,
    sendRows: ViewRowSender,
  ): Promise<void> {
    const project = createRowProjector(fields)
    const groups: (readonly [hostname: string, group: RowGroup])[] = []
    const sendGroups = async () => {
      for (const [hostname, { sample: row, count }] of groups.splice(0))
        if (isRowWanted(row))
          await sendRows(name, [project({ hostname, row, agentTime: 0, serverTime: 0 })], count)
    }
    // The rows of a group of the index differ in nothing that such a query reads.
    const isGrouped = (field: string) =>
      field === 'hostname' || (table!.keys.includes(field) && field !== table!.index?.field)
    const pages = this.sources.store.scan([table!.name], hostnames.filter(isHostWanted), {
      ...{ isWanted: isKeyWanted, onMissing: this.missing.record, ignoresKeys: true },
      ...(fields.every(isGrouped) && { onGroup: (...group) => void groups.push(group) }),
    })
    for await (const { rows } of pages) {
      await sendGroups()
      await sendRows(name, rows.filter(({ row }) => isRowWanted(row)).map(project))
    }
    await sendGroups()
  }

  /** Streams changes one host and table at a time, because there can be very many. */
  private async loadChanges(
    views: readonly SqlView[],
    reads: Readonly<Record<string, readonly string[]>>,
    selectRows: (view: SqlView) => RowSelector,
    sendRows: ViewRowSender,
  ): Promise<void> {
    const tables = views.map(({ table }) => table!)
    const { range, warnings } = resolveChangeRange(this.params, tables, this.sources.history, this.at)
    // The history can lag even when the live rows are fresh.
    const health = await range.store.health()
    this.rangeWarnings.push(...warnings)
    if (this.params.args.around !== true) this.rangeWarnings.push(...buildStalenessWarnings(health, range.to))
    this.changeHosts = range.hosts.filter(createHostFilter(this.params))
    for (const view of views) {
      const { name, table } = view
      const { isHostWanted, isKeyWanted } = selectRows(view)
      const values = createChangeProjector(reads[name]!)
      for (const host of this.changeHosts.filter(isHostWanted)) {
        const rows: unknown[][] = []
        const parseRow = createCachedRowParser()
        forEachTransition(range.file, host, [table!.name], { ...range, isKeyWanted }, (transition) => {
          const change = parseTransition(transition, parseRow)
          if (change) rows.push(values(change))
          else this.missing.record(host, 'no-row')
        })
        await sendRows(name, rows)
      }
    }
  }

  private async loadStatistics(
    sql: string,
    hostnames: readonly string[],
  ): Promise<Record<string, unknown>[]> {
    const { statistics, history } = this.sources
    const conditions = findPushableConditions(sql, INTERFACE_STATS_VIEW.name, INTERFACE_STATS_VIEW.fields)
    const createMatcher = (wanted: string) => (value: string) =>
      conditions.every(({ field, mayMatch }) => field !== wanted || mayMatch(value))
    const filter = {
      hostnames: hostnames.filter(createMatcher('hostname')),
      matchesInterface: createMatcher('interface'),
    }
    const range = parseStatsRange(this.params.args, this.at)
    const { items } = await readStatistics(statistics, () => statistics.readUsage(range, filter))
    const lost = readLossWarnings(history, range, filter.hostnames, this.at)
    // A view of changes may have reported the same losses.
    if (!this.rangeWarnings.some((warning) => isDeepStrictEqual(warning, lost[0])))
      this.rangeWarnings.push(...lost)
    return items.map(({ totals, from, to, ...usage }) => ({
      ...usage,
      ...totals,
      firstSample: toSqlTime(from),
      lastSample: toSqlTime(to),
    }))
  }
}

/** Skips rows that cannot affect the result of a query. */
interface RowSelector {
  isHostWanted(hostname: string): boolean
  /** Undefined if the query has no condition on a key field. */
  readonly isKeyWanted: ((key: string) => boolean) | undefined
  isRowWanted(row: Row): boolean
}

function createRowSelector(sql: string, { name, fields, table }: SqlView): RowSelector {
  const conditions = findPushableConditions(sql, name, fields)
  const onHost = conditions.filter(({ field }) => field === 'hostname')
  const onRow = conditions.filter(({ field }) => field !== 'hostname')
  const keyParts = onRow.flatMap(({ field, substrings }) =>
    substrings && table!.keys.includes(field) ? [substrings] : [],
  )
  const isKeyWanted = (key: string) => keyParts.every((parts) => parts.some((part) => key.includes(part)))
  return {
    isHostWanted: (hostname) => onHost.every(({ mayMatch }) => mayMatch(hostname)),
    isKeyWanted: keyParts.length > 0 ? isKeyWanted : undefined,
    isRowWanted: (row) => onRow.every(({ field, mayMatch }) => mayMatch(row[field] ?? null)),
  }
}

/** Formats a timestamp for SQLite's date functions. Returns null if it is unset or out of range. */
function toSqlTime(ms: number): string | null {
  return ms > 0 && ms < 8.64e15 ? formatIsoMillis(ms) : null
}

function createRowProjector(fields: readonly string[]): (stored: StoredRow) => unknown[] {
  const values = fields.map((field) => {
    if (field === 'hostname') return ({ hostname }: StoredRow) => hostname
    if (field === 'lastChanged') return ({ agentTime }: StoredRow) => toSqlTime(agentTime)
    return ({ row }: StoredRow) => row[field] ?? null
  })
  return (stored) => values.map((value) => value(stored))
}

type Change = NonNullable<ReturnType<typeof parseTransition>>

function createChangeProjector(fields: readonly string[]): (change: Change) => unknown[] {
  const values = fields.map((field): ((change: Change) => unknown) => {
    if (field === 'hostname') return ({ hostname }) => hostname
    if (field === 'lastChanged') return ({ changed }) => toSqlTime(changed)
    if (field === 'dbState') return toDbStateLabel
    const beforeField = field.slice(0, -BEFORE_SUFFIX.length)
    const afterField = field.slice(0, -AFTER_SUFFIX.length)
    if (field.endsWith(BEFORE_SUFFIX)) return ({ before }) => before?.row[beforeField] ?? null
    if (field.endsWith(AFTER_SUFFIX)) return ({ after }) => after?.row[afterField] ?? null
    return ({ before, after }) => (after ?? before)!.row[field] ?? null
  })
  return (change) => values.map((value) => value(change))
}

const projectRecords = (records: readonly Readonly<Record<string, unknown>>[], fields: readonly string[]) =>
  records.map((record) => fields.map((field) => record[field] ?? null))

function toAgentRow(agent: AgentRecord, health: StoreHealth, at: number): Record<string, unknown> {
  const { hostname, info } = agent
  const { status } = evaluateLiveness(agent, health, at)
  const version = isPolled(agent) ? 'polled' : info.version
  return { hostname, status, version, lastHeard: toSqlTime(getLastContact(agent)) }
}

function toAlertRow(alert: Alert): Record<string, unknown> {
  const { id, hostname, state, severity, summary, cause, since, firedAt = 0, resolvedAt = 0 } = alert
  return {
    id: Number(id),
    hostname,
    state,
    severity,
    summary,
    cause: cause && `${cause.hostname}: ${cause.text}`,
    conditions: alert.conditions.length + (alert.omitted ?? 0),
    since: toSqlTime(since),
    firedAt: toSqlTime(firedAt),
    resolvedAt: toSqlTime(resolvedAt),
    acknowledgedBy: alert.acknowledgment?.user,
  }
}
