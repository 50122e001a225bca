import { describeError, type Logger } from '../../base/platform/log.ts'
import type { ChangeAges } from '../../collect/linux/core/linux-table.ts'
import { BatchPayloadBuilder } from '../../protocol/core/batch.ts'
import type { GivenUpNotice } from '../../protocol/given-up-tables.ts'
import type { AgentReportedInfo, CollectionFailure } from '../../protocol/read-model.ts'
import { formatRowKey, type Row, type Table } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { truncateToFitHeartbeat } from '../collect/collection-health.ts'
import { NtpSyncState } from '../identity/clock-tracking.ts'
import type {
  BatchQueue,
  DeliveryListener,
  PipelineObserver,
  RowSink,
  RowSource,
} from '../pipeline-interfaces.ts'
import { ThrottledLog } from '../throttled-log.ts'
import { RowDiffer } from './differ.ts'
import { GivenUpTables, type TableSize } from './given-up-tables.ts'
import { PacedUpdateBacklog } from './paced-update-backlog.ts'

/** Samples are skipped once the spool is fuller than this, because state changes matter more. */
const MAX_SPOOL_FRACTION_FOR_SAMPLES = 0.5

/** The diff stage: turns collected rows into batches and appends them to the outbox. */
export class BatchWriter implements RowSink, DeliveryListener {
  private readonly outbox: BatchQueue
  private readonly log: ThrottledLog
  private readonly observer: PipelineObserver
  private readonly ntp = new NtpSyncState()
  private readonly differ = new RowDiffer()
  private readonly backlog = new PacedUpdateBacklog((payload, ageMs) => this.append(payload, ageMs))
  /** Tables whose next snapshot is sent in full. */
  private readonly fullSyncTables = new Set<string>()
  /**
   * Recovered tables whose rows the store does not have yet. They are still reported as unreadable, or their
   * stale rows would look current. `lastSeq` is the batch that completes the table, once it is spooled.
   */
  private readonly recovering = new Map<string, { readonly failure: CollectionFailure; lastSeq?: number }>()
  private readonly givenUp = new GivenUpTables()
  /** The recovering tables that the store lists as given up until their full sync has arrived. */
  private readonly resending = new Set<string>()
  /** The malformed entries that the next snapshot of a table lacks. */
  private readonly skippedByTable = new Map<string, ReadonlySet<string>>()
  /** The tables with rows that the differ rejects. */
  private readonly incompleteTables = new Set<string>()
  private isFullSyncDeferred = false
  private acknowledgedSeq = 0
  private source: RowSource | undefined

  constructor(outbox: BatchQueue, log: Logger, observer: PipelineObserver = {}) {
    this.outbox = outbox
    this.log = new ThrottledLog(log)
    this.observer = observer
  }

  /** Sets the source whose health is reported and that serves full syncs. */
  attach(source: RowSource): void {
    this.source = source
  }

  readonly onRows = (table: Table, rows: readonly Row[]): void => {
    this.ntp.update(table, rows)
    const snapshot = this.beginSnapshot(table)
    snapshot.add(rows)
    snapshot.end()
    this.observer.collected?.()
  }

  /** Writes each of the rows in a batch with its own time, oldest first. */
  backdate(table: Table, rows: readonly Row[], ages: ChangeAges): void {
    const byAge = Map.groupBy(rows, (row) => ages.get(formatRowKey(table, row)) ?? 0)
    byAge.delete(0)
    for (const [ageMs, changed] of [...byAge].sort(([a], [b]) => b - a))
      this.write(table, this.differ.diffRows(table, [], changed), ageMs)
  }

  onSkipped(table: Table, entries: ReadonlySet<string>): void {
    this.skippedByTable.set(table.name, entries)
  }

  beginSnapshot(table: Table): ReturnType<RowSink['beginSnapshot']> {
    const { add, full, changes } = this.differ.beginSnapshot(table, this.skippedByTable.get(table.name))
    return { add, end: () => this.write(table, this.fullSyncTables.delete(table.name) ? full() : changes()) }
  }

  update(table: Table, before: readonly Row[], after: readonly Row[]): void {
    this.write(table, this.differ.diffRows(table, before, after))
  }

  onHealthChange(): void {
    this.outbox.requestHeartbeat()
  }

  writeSample(sampler: { lines(): string[] }): void {
    const { spool } = this.outbox
    if (spool.problem !== undefined || spool.bytes > MAX_SPOOL_FRACTION_FOR_SAMPLES * spool.capBytes) {
      this.log.warn(
        'skipping interface statistics while the spool is low on space, to leave room for state changes',
      )
      return
    }
    const payloads = new BatchPayloadBuilder()
    try {
      for (const line of sampler.lines()) payloads.add(line)
    } catch (error) {
      this.log.warn(`cannot read the interface counters: ${describeError(error)}`)
      return
    }
    for (const payload of payloads.finish()) this.append(payload)
  }

  /** Moves everything that is queued in memory to the spool. */
  flush(): void {
    this.backlog.flush()
  }

  onAcknowledged(seq: number, ip: string): void {
    this.acknowledgedSeq = seq
    this.observer.acknowledged?.(seq, ip)
    if (this.backlog.count > 0) this.backlog.onAcknowledged(this.outbox.spool.countAfter(seq))
    this.completeRecoveries(seq)
  }

  onCaughtUp(): void {
    // The full sync waits until now, because it would evict more data from a full spool that cannot drain.
    if (this.outbox.hasLostBatches) this.requestFullSync()
    this.outbox.hasLostBatches = false
    this.completeRecoveries(this.outbox.spool.last)
  }

  /** Reports every table as unreadable until it is resent, because the store may have missed any change. */
  onFullSyncDeferred(): void {
    if (this.isFullSyncDeferred) return
    this.isFullSyncDeferred = true
    const now = Date.now()
    const failure = { since: now, read: now, why: 'the servers rejected an update' }
    for (const name of this.differ.tables())
      if (!this.recovering.has(name)) this.recovering.set(name, { failure })
    this.onHealthChange()
  }

  onGivenUp(notice: GivenUpNotice | undefined): void {
    const listed = notice?.tables ?? []
    for (const name of listed) {
      if (this.givenUp.has(name) || this.resending.has(name)) continue
      this.log.warn(`table ${name} is not sent, because this host has reached a limit (netq show limits)`)
      this.givenUp.add(name)
      this.backlog.drop(name)
      // The store reports the table as unknown, with the limit.
      this.recovering.delete(name)
    }
    for (const name of this.givenUp.takeUnlisted(listed)) this.resend(name)
    // The room does not yet allow for a table that is on its way.
    if (!notice || this.resending.size > 0) return
    for (const name of this.givenUp.takeFitting(notice, (table) => this.measure(table))) this.resend(name)
  }

  requestFullSync(): void {
    this.isFullSyncDeferred = false
    for (const name of this.differ.tables()) this.fullSyncTables.add(name)
    this.source?.readAll()
  }

  /** The heartbeat fields that describe the collected and queued data. */
  getHealth(): Pick<
    AgentReportedInfo,
    | 'spooledBatches'
    | 'spooledBytes'
    | 'unacknowledgedBatches'
    | 'unreadable'
    | 'unseen'
    | 'leftOut'
    | 'ntpSync'
  > {
    const { spool } = this.outbox
    const { isSynchronized } = this.ntp
    const { unreadable, unseen = {} } = this.source ?? {}
    const leftOut = { ...this.source?.leftOut }
    for (const name of this.incompleteTables) {
      const title = getTableTitle(name)
      leftOut[title] = (leftOut[title] ?? 0) + this.differ.listRejected(name).length
    }
    const recovering: Record<string, CollectionFailure> = {}
    for (const [name, { failure }] of this.recovering) recovering[getTableTitle(name)] = failure
    return {
      spooledBatches: spool.count + this.backlog.count,
      spooledBytes: spool.bytes + this.backlog.size,
      unacknowledgedBatches: spool.countAfter(this.acknowledgedSeq) + this.backlog.count,
      ...(unreadable && { unreadable: truncateToFitHeartbeat({ ...recovering, ...unreadable }, unseen) }),
      ...(Object.keys(unseen).length === 0 ? {} : { unseen }),
      ...(Object.keys(leftOut).length === 0 ? {} : { leftOut }),
      ...(isSynchronized === undefined ? {} : { ntpSync: isSynchronized }),
    }
  }

  private write({ name, isLarge }: Table, payloads: readonly string[], ageMs = 0): void {
    this.reportRejectedRows(name)
    if (payloads.length === 0 || this.givenUp.has(name)) return
    const failure = this.source?.unreadable?.[getTableTitle(name)]
    if (failure) this.recovering.set(name, { failure })
    // Changes must not overtake the full sync of a table that was given up.
    if (isLarge || this.resending.has(name)) this.backlog.add(name, payloads)
    else for (const payload of payloads) this.append(payload, ageMs)
  }

  /** Returns undefined while the table cannot be read, because its latest rows would pass for current. */
  private measure(name: string): TableSize | undefined {
    return this.source?.unreadable?.[getTableTitle(name)] ? undefined : this.differ.measure(name)
  }

  /** Sends a given-up table in full. One that was never collected follows with its first snapshot. */
  private resend(name: string): void {
    if (!this.differ.tables().includes(name) && !this.measure(name)) return
    const now = Date.now()
    this.recovering.set(name, { failure: { since: now, read: now, why: 'it is being sent again' } })
    this.resending.add(name)
    this.backlog.add(name, this.differ.resend(name))
  }

  private reportRejectedRows(name: string): void {
    const [reason] = this.differ.listRejected(name)
    if (reason !== undefined) this.log.warn(`table ${name} is incomplete; ${reason}`)
    if (this.incompleteTables.has(name) === (reason !== undefined)) return
    if (!this.incompleteTables.delete(name)) this.incompleteTables.add(name)
    this.onHealthChange()
  }

  private append(payload: string, ageMs = 0): void {
    const batch = this.outbox.append(payload, ageMs)
    this.observer.spooled?.(batch)
  }

  /** Reports as readable the recovering tables whose rows are all in batches up to `deliveredSeq`. */
  private completeRecoveries(deliveredSeq: number): void {
    const { outbox, fullSyncTables, backlog } = this
    for (const [name, recovery] of this.recovering) {
      const hasUnspooledRows =
        this.isFullSyncDeferred ||
        outbox.hasLostBatches ||
        fullSyncTables.has(name) ||
        backlog.tables.includes(name)
      if (hasUnspooledRows) delete recovery.lastSeq
      else recovery.lastSeq = Math.min(recovery.lastSeq ?? Infinity, outbox.spool.last)
      if (deliveredSeq < (recovery.lastSeq ?? Infinity)) continue
      this.recovering.delete(name)
      this.resending.delete(name)
      outbox.requestHeartbeat()
    }
  }
}
