import { CollectionHealth } from '../agent/collect/collection-health.ts'
import type { RowSink } from '../agent/pipeline-interfaces.ts'
import type { PollScope, TableReading } from '../collect/driver.ts'
import { AWAITING_FIRST_POLL } from '../protocol/poller/poll-status.ts'
import type { AgentReportedInfo } from '../protocol/read-model.ts'
import type { Row, Table } from '../tables/core/table.ts'
import { getTableTitle, tables } from '../tables/index.ts'
import { connectionLimitTable, kernelLimitTable } from '../tables/l3/limit.ts'
import { flowProbeTable, probeTable } from '../tables/l3/probe.ts'
import { retransmissionTable } from '../tables/l3/retransmission.ts'
import { cableBalanceTable } from '../tables/link/cable-balance.ts'
import { carrierTable } from '../tables/link/carrier.ts'
import { linkTable } from '../tables/link/link.ts'

const WITHDRAWN_REASON = 'the device no longer provides it. If that is intended, add the device again'

/** Only an agent measures these. No poll is awaited for them, because a heartbeat lists at most 40 tables. */
const MEASURED_TABLES: readonly Table[] = [
  probeTable,
  flowProbeTable,
  retransmissionTable,
  cableBalanceTable,
  carrierTable,
  kernelLimitTable,
  connectionLimitTable,
]
const POLLED_TABLES = tables.filter((table) => !MEASURED_TABLES.includes(table))

export type TableSink = Pick<RowSink, 'onRows' | 'onHealthChange'>

/** Allows for two `tables` polls, each of which reads the fields again. */
const MAX_FIELD_KEPT_MS = 150_000

/** Passes a device's tables to the diff stage, and tracks which are current, unreadable or not provided. */
export class DeviceTables {
  readonly health: CollectionHealth
  private readonly sink: TableSink
  private readonly absent = new Set<Table>()
  /** The tables for which the store may have rows. */
  private readonly stored = new Set<Table>()
  /** Those of them that must not turn into "not provided", which would hide the loss of their rows. */
  private readonly expected = new Set<Table>()
  private readonly tablesByScope = new Map<PollScope, readonly Table[]>()

  private readonly links: LinkKeeper

  constructor(sink: TableSink, storedLinks: readonly Row[]) {
    this.links = new LinkKeeper(storedLinks)
    this.sink = sink
    this.health = new CollectionHealth(POLLED_TABLES, () => sink.onHealthChange(), AWAITING_FIRST_POLL)
  }

  /** Empty until a poll has shown what the device lacks. */
  get notProvided(): string[] {
    if (this.absent.size === 0) return []
    const isAbsent = (table: Table) => this.absent.has(table) || MEASURED_TABLES.includes(table)
    return tables.filter(isAbsent).map(({ name }) => name)
  }

  /** Takes over the stored rows of a device that was added again, and expects none of them. */
  replace({ notProvided = [] }: AgentReportedInfo): void {
    for (const table of POLLED_TABLES) if (!notProvided.includes(table.name)) this.stored.add(table)
  }

  /**
   * Continues from the previous poller's last heartbeat, so that a move changes no table's state.
   * @param isStale true if the rows are too old to count as current
   */
  inherit(previous: AgentReportedInfo, answered: number, isStale: boolean): void {
    this.replace(previous)
    const { notProvided = [], unreadable = {}, leftOut = {} } = previous
    // The previous poller never completed both scopes.
    if (notProvided.length === 0) return
    const toLocalTime = (time: number) => time - Date.now() + performance.now()
    for (const table of POLLED_TABLES) {
      if (notProvided.includes(table.name)) {
        this.markAbsent(table)
        continue
      }
      const failure = unreadable[getTableTitle(table.name)]
      const read = failure ? failure.read : answered
      if (read !== undefined) {
        this.expected.add(table)
        this.health.recordSuccess(table, toLocalTime(read), leftOut[getTableTitle(table.name)])
      }
      if (failure) this.health.recordFailure(table, toLocalTime(failure.since), failure.why)
      else if (isStale) this.health.recordFailure(table, performance.now(), AWAITING_FIRST_POLL)
    }
  }

  /** @param startedAt the start of the poll, in performance.now() time */
  record(scope: PollScope, readings: ReadonlyMap<Table, TableReading>, startedAt: number): void {
    this.tablesByScope.set(scope, [...readings.keys()])
    for (const [table, reading] of readings) this.recordTable(table, reading, startedAt)
    if (this.tablesByScope.size < 2) return
    const polled = new Set([...this.tablesByScope.values()].flat())
    for (const table of POLLED_TABLES)
      if (!polled.has(table)) this.recordTable(table, { state: 'not-provided' }, startedAt)
  }

  /** Makes all tables of a scope unreadable. Until its first result, that is all but the other scope's. */
  recordFailure(scope: PollScope, reason: string, startedAt: number): void {
    const others = this.tablesByScope.get(scope === 'state' ? 'tables' : 'state') ?? []
    for (const table of this.tablesByScope.get(scope) ?? POLLED_TABLES.filter((one) => !others.includes(one)))
      if (!this.absent.has(table)) this.health.recordFailure(table, startedAt, reason)
  }

  /** Makes all tables unreadable until their next poll, which raises no alert. */
  recordDelay(startedAt: number): void {
    for (const table of POLLED_TABLES) if (!this.absent.has(table)) this.health.recordDelay(table, startedAt)
  }

  private recordTable(table: Table, reading: TableReading, startedAt: number): void {
    if (reading.state === 'read') {
      this.sink.onRows(table, table === linkTable ? this.links.complete(reading) : reading.rows)
      if (this.absent.delete(table)) this.sink.onHealthChange()
      for (const set of [this.stored, this.expected])
        if (reading.rows.length > 0) set.add(table)
        else set.delete(table)
      this.health.recordSuccess(table, startedAt, reading.leftOut)
    } else if (reading.state === 'unreadable') {
      // A failed search for a table is no evidence that the device has gained it.
      if (!this.absent.has(table)) this.health.recordFailure(table, startedAt, reading.reason)
    } else if (this.expected.has(table)) this.health.recordFailure(table, startedAt, WITHDRAWN_REASON)
    else if (!this.absent.has(table)) {
      if (this.stored.has(table)) this.sink.onRows(table, [])
      this.markAbsent(table)
    }
  }

  private markAbsent(table: Table): void {
    this.absent.add(table)
    this.stored.delete(table)
    this.health.recordSuccess(table, performance.now())
    this.sink.onHealthChange()
  }
}

/**
 * Fills the fields of links that a poll could not read with their last values, so that a brief fault is not
 * logged as two changes. After a longer one, the fields are empty, because the values may be wrong by then.
 */
class LinkKeeper {
  private rows: readonly Row[]
  /** By field, in performance.now() time. */
  private unreadSince: ReadonlyMap<string, number> = new Map()

  /** @param stored the links that the previous poller left in the store */
  constructor(stored: readonly Row[]) {
    this.rows = stored
  }

  complete({ rows, unreadFields = [] }: Extract<TableReading, { state: 'read' }>): readonly Row[] {
    const now = performance.now()
    this.unreadSince = new Map(unreadFields.map((field) => [field, this.unreadSince.get(field) ?? now]))
    const kept = unreadFields.filter((field) => now - this.unreadSince.get(field)! < MAX_FIELD_KEPT_MS)
    const former = new Map(kept.length > 0 ? this.rows.map((row) => [row.interface, row]) : [])
    this.rows = rows.map((row) => {
      const last = former.get(row.interface)
      return last ? { ...row, ...Object.fromEntries(kept.map((field) => [field, last[field] ?? null])) } : row
    })
    return this.rows
  }
}
