import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import type { ValidationStatus } from '../../protocol/alerts/validation-result.ts'
import { BASELINE_SERIES, type BaselineRows } from '../../protocol/checks/baseline.ts'
import { parseVerdictRows, toRecordedStatus, VERDICT_SERIES } from '../../protocol/checks/verdict-record.ts'
import { parseValidationRow, VALIDATION_KEY_PREFIX } from '../../protocol/events/system-events.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { addUncollectedTables } from '../../protocol/query/uncollected-tables.ts'
import type {
  AgentRecord,
  AlertOverview,
  MissingRowsCallback,
  RowPage,
  ScanOptions,
  StoreHealth,
  StoreReader,
} from '../../protocol/read-model.ts'
import { parseAlertRows } from '../../store/read/alerts.ts'
import { createLookupFilter } from '../../store/read/lookup-filter.ts'
import { BoundedRowBuffer } from '../../store/read/row-buffer.ts'
import { toRowPages } from '../../store/read/row-pages.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { getTableTitle, queryableTableTitles } from '../../tables/index.ts'
import {
  CLUSTER_STATUS_PSEUDO_HOST,
  type RecordedAgentStatus,
  type RecordedClusterStatus,
} from '../ingest/agent-status-recorder.ts'
import {
  applyChanges,
  CorruptChunkError,
  createEmptyChunk,
  type RowKeyFilter,
  selectChanges,
  type TableRowsByKey,
} from '../storage/chunk.ts'
import type { CorruptRange } from '../storage/coverage-metadata.ts'
import type { HistoryDb } from '../storage/history-db.ts'
import { readLosses } from '../storage/lost-changes.ts'
import { parseTableChanges } from '../storage/row-changes.ts'
import { forEachHost } from './change-scan.ts'

/** A StoreReader that shows the store as it was at one point in time, from the local history. */
export class PointInTimeReader implements StoreReader {
  private readonly db: HistoryDb
  private readonly at: number
  private readonly server: string

  /** `at` is in ms since the epoch. `server` names this server in responses. */
  constructor(db: HistoryDb, at: number, server = 'this server') {
    this.server = server
    this.db = db
    this.at = at
  }

  async agents(matches: (hostname: string) => boolean = () => true): Promise<AgentRecord[]> {
    const agents: AgentRecord[] = []
    const pruned = readPrunedHistory(this.db, this.at)
    const corruptByHost = Map.groupBy(this.db.metadata.readCorruptRangesAt(this.at), ({ host }) => host)
    const lossesByHost = Map.groupBy(readLosses(this.db, this.at, this.at), ({ hostname }) => hostname)
    const isRequested = (hostname: string) => hostname !== CLUSTER_STATUS_PSEUDO_HOST && matches(hostname)
    for (const [hostname, record] of this.db.agents.readAllAt(this.at, isRequested)) {
      const { info, ...agent } = JSON.parse(record) as RecordedAgentStatus
      const corrupt = (corruptByHost.get(hostname) ?? []).map((range) => toUnreadableEntry(range, agent.skew))
      const prunedTables = toUnreadableTables(pruned, hostname, this.at)
      // The status is recorded later than a table is given up.
      const givenUp = (lossesByHost.get(hostname) ?? []).flatMap(({ table, from, reason }) =>
        table ? [[table, { since: from - agent.skew, read: from - agent.skew, why: reason }] as const] : [],
      )
      const unreadable = {
        ...info.unreadable,
        ...Object.fromEntries([...givenUp, ...corrupt]),
        ...prunedTables,
      }
      const extra = Object.keys(unreadable).length > 0 ? { unreadable } : {}
      agents.push({
        hostname,
        mark: 0,
        seen: this.at,
        ...agent,
        info: { ...addUncollectedTables(info), ...extra },
      })
    }
    return agents
  }

  /** Pending enrollments are not recorded. */
  async asking(): Promise<[]> {
    return []
  }

  async rows(
    tables: readonly string[],
    hostnames: readonly string[],
    onMissing?: MissingRowsCallback,
    isWanted?: RowKeyFilter,
  ): Promise<StoredRow[][]> {
    const buffer = new BoundedRowBuffer(tables.length, onMissing)
    await forEachHost(hostnames, Number.POSITIVE_INFINITY, (host) => {
      for (const [table, name] of tables.entries())
        for (const stored of readStateAt(this.db, host, name, this.at, isWanted).values())
          buffer.add(host, table, stored)
    })
    return buffer.collect(hostnames)
  }

  async *scan(
    tables: readonly string[],
    hostnames: readonly string[],
    options: ScanOptions = {},
  ): AsyncGenerator<RowPage> {
    const { lookup, countsKeys } = options
    const isWanted = countsKeys ? undefined : options.isWanted
    const others = countsKeys ? options : { ...options, isWanted: undefined }
    const mayHaveValue = lookup && tables.length === 1 ? createLookupFilter(tables[0]!, lookup) : undefined
    for (const host of hostnames) {
      for (const table of tables) {
        const isKeyWanted = (key: string) =>
          mayHaveValue?.(key) !== false && isWanted?.(key, table, host) !== false
        const state = readStateAt(this.db, host, table, this.at, (mayHaveValue ?? isWanted) && isKeyWanted)
        yield* toRowPages(host, table, state, others)
      }
      await yieldToEventLoop()
    }
  }

  async health(): Promise<StoreHealth> {
    const cluster = this.db.agents.readAt(CLUSTER_STATUS_PSEUDO_HOST, this.at)
    const { writableSince } = cluster ? (JSON.parse(cluster) as RecordedClusterStatus) : { writableSince: 0 }
    const gap = this.db.metadata.readGaps().find(({ from, until }) => from < this.at && this.at < until)
    const losses = readLosses(this.db, this.at, this.at).filter(({ table }) => table === undefined)
    return {
      markerTime: Math.min(this.at, this.db.metadata.readCheckpoint()?.until ?? 0),
      writableSince,
      past: {
        at: this.at,
        server: this.server,
        ...(gap ? { gap } : {}),
        ...(losses.length > 0 && { losses }),
      },
    }
  }

  /** The notification log is not recorded. */
  async silences(): Promise<[]> {
    return []
  }

  async notifications(): Promise<[]> {
    return []
  }

  /** Whether a record still held at this time shows only later: see `readVerdictGaps`. */
  async validations(): Promise<ValidationStatus[]> {
    const { records } = parseVerdictRows(this.readClusterRows(VERDICT_SERIES.table, VERDICT_SERIES.host))
    const recorded = [...records].map(([subject, record]) => toRecordedStatus(subject, record))
    const runs = this.readClusterRows()
      .filter(([key]) => key.startsWith(VALIDATION_KEY_PREFIX))
      .map(([key, row]) => parseValidationRow(key, row))
    return [...recorded, ...runs.filter((run) => recorded.every(({ name }) => name !== run.name))]
  }

  async alerts(): Promise<AlertOverview> {
    return { alerts: parseAlertRows(this.readClusterRows()) }
  }

  /** Rejects if the history has lost it, because an empty baseline would hide every loss. */
  async baseline(): Promise<BaselineRows> {
    const { db, at } = this
    const { host, table } = BASELINE_SERIES
    const rows = new Map(this.readClusterRows(table))
    const since = db.metadata.readRetentionStart(host)(table)
    if (rows.size === 0 && since > at && db.hasChunkAfter(host, table, at, since))
      throw new ApiError(apiErrors.create('baseline-pruned', { since: formatIsoSeconds(since) }))
    return rows
  }

  private readClusterRows(name = 'cluster', host = 'cluster'): [key: string, row: string][] {
    // These rows belong to no agent, so the corruption cannot be reported as an unreadable table.
    if (this.db.metadata.readCorruptRangesAt(this.at).some(({ table }) => table === name))
      throw new CorruptChunkError()
    return [...readStateAt(this.db, host, name, this.at)].map(([key, { row }]) => [key, row])
  }

  async statsEnd(): Promise<undefined> {
    return undefined
  }
}

/** Tables and hosts whose history was pruned, each with the reason. */
interface PrunedHistory {
  /** Keyed by display name. */
  readonly tables: ReadonlyMap<string, string>
  readonly hosts: ReadonlyMap<string, string>
}

/** Returns what retention has pruned at a time that the history otherwise covers. */
export function readPrunedHistory(db: HistoryDb, at: number): PrunedHistory {
  const describe = (subject: string, since: number, why: string) =>
    `history of ${subject} before ${formatIsoSeconds(since)} was pruned (${why})`
  const tables = new Map<string, string>()
  const hosts = new Map<string, string>()
  for (const { table, since } of db.metadata.readTableCutoffs()) {
    const title = getTableTitle(table)
    if (since > at) tables.set(title, describe(`table ${title}`, since, 'table retention limit'))
  }
  for (const { host, since } of db.metadata.readHostCutoffs())
    if (since > at)
      hosts.set(host, describe(host, since, 'size limit reached; the host was among the largest'))
  return { tables, hosts }
}

/** Reports a host's pruned tables as unreadable, so that they do not look empty. */
function toUnreadableTables({ tables, hosts }: PrunedHistory, host: string, at: number) {
  const hostReason = hosts.get(host)
  const reasons =
    hostReason === undefined ? tables : new Map(queryableTableTitles.map((table) => [table, hostReason]))
  return Object.fromEntries(
    [...reasons].map(([table, why]) => [table, { since: at, why, forgotten: true } as const]),
  )
}

/** Reports a corrupt table as unreadable, because its rows are stale. Times are on the agent's clock. */
function toUnreadableEntry({ table, from }: CorruptRange, skew: number) {
  const why = 'its history is corrupt on this server'
  return [getTableTitle(table), { since: from - skew, read: from - skew, why }] as const
}

/** Returns the rows of one table of one host at a point in time. */
export function readStateAt(
  db: HistoryDb,
  host: string,
  table: string,
  at: number,
  isWanted?: RowKeyFilter,
): TableRowsByKey {
  const [decoder, entries] = db.sql.readTransaction(() => [
    db.openChunkAt(host, table, at),
    db.hasChunkAfter(host, table, at) ? [] : db.readTableEntries(host, [table], at),
  ])
  const { base, changes } = decoder?.decode(isWanted) ?? createEmptyChunk()
  const tail = selectChanges(parseTableChanges(entries, table), isWanted)
  return applyChanges(applyChanges(base, changes, at), tail, at)
}
