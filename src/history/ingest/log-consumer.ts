import { CLOCK_TOLERANCE_MS } from '../../base/platform/clock.ts'
import type { Logger } from '../../base/platform/log.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import {
  type ChangeLogEntry,
  getEntryTime,
  parseLogEntry,
  type RawStreamEntry,
} from '../../protocol/core/batch.ts'
import { isEntryBefore, parseEntryTime } from '../../protocol/core/entry-id.ts'
import type { HistoryGap } from '../../protocol/read-model.ts'
import { computeStoreIdDigest, requireSupportedStoreFormat } from '../../store/client/keys.ts'
import type { LocalRedisConnection, StoreHandle } from '../../store/client/local-connection.ts'
import { readOldestRetainedId, readReplicationId } from '../../store/client/stream.ts'
import type { CheckedLogPage } from '../../store/read/log-reader.ts'
import { ChangeLog, LogReader } from '../../store/read/log-reader.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { readSettledTime } from '../../store/read/store-clock.ts'
import { type CorruptRange, type HistoryCheckpoint, OPEN_RANGE_END } from '../storage/coverage-metadata.ts'
import { placeEntry, toLoggedEntry } from '../storage/entry-position.ts'
import { ClusterMismatchError, type HistoryDb, type StoredLogEntry } from '../storage/history-db.ts'
import { isStatusEntry, recordAgentStatuses, recordHostMembership } from './agent-status-recorder.ts'
import { readBaselineRows } from './baseline-reader.ts'
import { HistoryClock } from './clock-step.ts'
import { COMPACTION_DELAY_MS, compactHostLog, compactLogBatch, RECORDED_TABLE_LIST } from './compactor.ts'

/** Batch size when searching for the last common entry after a failover, which is never far back. */
const REWIND_BATCH_ENTRIES = 50
/** The history follows the master's heartbeat even without a change. From 5 s on, a query calls it behind. */
const IDLE_WAIT_MS = 2000
const HEARTBEAT_WAIT_MS = 500
const COMPACTION_INTERVAL_MS = 10_000
/** A host's entries are compacted once the oldest reaches this age. */
const COMPACTION_AGE_MS = 2 * COMPACTION_DELAY_MS
/**
 * A host with more uncompacted bytes is compacted after NOISY_HOST_AGE_MS, because queries scan all
 * uncompacted entries. If a failover discards more than that, the history gets a gap.
 */
const NOISY_HOST_BYTES = 8 * 2 ** 20
const NOISY_HOST_AGE_MS = 20_000

/**
 * Copies the change log from the local Redis into the history database. Each step resumes from the stored
 * checkpoint, so a crash neither loses nor duplicates entries.
 */
export class ChangeLogConsumer {
  private readonly connection: Pick<LocalRedisConnection, 'get'>
  private readonly db: HistoryDb
  private readonly log: Logger
  private nextAgentPollMs = Number.NEGATIVE_INFINITY
  private lastCompactionScanMs = Number.NEGATIVE_INFINITY
  private compactionQueue: { readonly host: string; readonly until: number }[] = []
  private readonly reader = new LogReader()
  /** The master's last heartbeat that the history has reached. */
  private lastHeartbeat: number | undefined
  /** True if that heartbeat was read after entries that are well ahead of it. */
  private wasHeartbeatBehind = false
  /** After a rewind or a baseline, entries precede the end of the history although no clock was set back. */
  private isReplaying = false

  constructor(connection: Pick<LocalRedisConnection, 'get'>, db: HistoryDb, log: Logger) {
    this.connection = connection
    this.db = db
    this.log = log
  }

  /** @returns the milliseconds until the next step */
  async step(): Promise<number> {
    const handle = await this.connection.get()
    const { redis, keys } = handle
    // Read the master's time first: the log read afterwards then includes every entry up to that time.
    const [time, restoreId, format] = await redis.hmget(keys.cluster, 'marker-time', 'restored', 'format')
    requireSupportedStoreFormat(format)
    const { metadata } = this.db
    const checkpoint = metadata.readCheckpoint()
    const now = Number(time ?? 0)
    const restored = restoreId ?? ''
    const rebaseline = (gapReason?: string) => this.rebaseline(handle, restored, gapReason)
    // A new server has no master heartbeat yet, and so no time to record anything at.
    if (now === 0) return HEARTBEAT_WAIT_MS
    if (!checkpoint) return rebaseline()
    const store = computeStoreIdDigest(keys)
    if (checkpoint.store !== undefined && checkpoint.store !== store)
      throw new ClusterMismatchError("it belongs to this server's previous cluster")
    if (checkpoint.restored !== restored) return rebaseline('a backup was restored')
    if (checkpoint.tables !== RECORDED_TABLE_LIST) return rebaseline('netq was upgraded')
    // The entries belong to this replication ID, or to a later one.
    const [replid, page] = await Promise.all([
      readReplicationId(handle),
      this.reader.readChecked(new ChangeLog(handle), checkpoint.cursor),
    ])
    const { isLastPage } = page
    const newEntries = await this.findNewEntries(handle, page, checkpoint.cursor)
    if (newEntries === 'gap') return rebaseline('the change log was trimmed before it could be read')
    if (newEntries === 'fork') return this.rewind(handle, checkpoint)
    const hasStepped = this.storeEntries(newEntries, { ...checkpoint, store, replid }, now, isLastPage)
    if (hasStepped || newEntries.some(isStatusEntry)) this.nextAgentPollMs = Number.NEGATIVE_INFINITY
    if (!isLastPage) return 0
    // Rebaseline only after catching up, or the intact tables would lose the rest of the log.
    if (metadata.readCorruptRanges().some((range) => range.until === OPEN_RANGE_END))
      return rebaseline('part of the history was corrupt')
    if (performance.now() > this.nextAgentPollMs) {
      // Keep the records in order even if the master's clock is set back.
      const { until } = metadata.readCheckpoint()!
      const delayMs = await recordAgentStatuses(new LocalStoreReader(this.connection), this.db, until)
      this.nextAgentPollMs = performance.now() + delayMs
    }
    if (await this.compactNext(handle)) return 0
    return Math.min(IDLE_WAIT_MS, Math.max(1, this.nextAgentPollMs - performance.now()))
  }

  /** Returns what follows the newest stored entry; 'gap' if that was trimmed, 'fork' if never logged. */
  private async findNewEntries(
    handle: StoreHandle,
    { atCursor, entries }: CheckedLogPage,
    cursor: string,
  ): Promise<readonly ChangeLogEntry[] | 'gap' | 'fork'> {
    const [newest] = this.db.readNewestEntries(1)
    if (!newest) return atCursor ? [atCursor, ...entries] : entries
    if (isSameEntry(newest, atCursor)) return entries
    const oldestRetainedId = await readOldestRetainedId(handle, handle.keys.log)
    if (oldestRetainedId === undefined || isEntryBefore(oldestRetainedId, cursor)) return 'fork'
    return atCursor || entries.length > 0 || oldestRetainedId !== cursor ? 'gap' : []
  }

  /**
   * @param now the time of the master's heartbeat
   * @param isLastPage the entries include all up to that time
   * @returns true if the master's clock has stepped
   */
  private storeEntries(
    entries: readonly ChangeLogEntry[],
    checkpoint: HistoryCheckpoint,
    now: number,
    isLastPage: boolean,
  ): boolean {
    const { db } = this
    let clock!: HistoryClock
    db.sql.writeTransaction(() => {
      clock = this.openClock(checkpoint.until, now)
      const placed: StoredLogEntry[] = []
      let position = entries.length > 0 ? db.readNewestEntries(1)[0]?.id : undefined
      for (const entry of entries) {
        const time = getEntryTime(entry)
        const isReplayed = this.isReplaying && !clock.isHolding && time < clock.until
        const at = isReplayed ? time : clock.observeEntry(entry)
        // A step moves the stored entries.
        if (clock.hasStepped) position = db.readNewestEntries(1)[0]?.id
        const stored = placeEntry({ ...entry, changed: Math.min(entry.changed, at) }, at, position)
        db.appendEntry(stored)
        placed.push(stored)
        position = stored.id
      }
      recordHostMembership(db, clock.hasStepped ? db.readNewestEntries(placed.length).reverse() : placed)
      // A heartbeat from before a step is outdated.
      if (isLastPage && !clock.hasStepped && this.isClockReading(now, clock.until)) clock.observe(now)
      const cursor = entries.at(-1)?.id ?? checkpoint.cursor
      db.metadata.setCheckpoint({ ...checkpoint, cursor, until: clock.until })
    })
    if (isLastPage) {
      this.lastHeartbeat = now
      this.wasHeartbeatBehind = now < checkpoint.until - CLOCK_TOLERANCE_MS
      this.isReplaying = false
    }
    return clock.hasStepped
  }

  /** Returns true if a heartbeat shows the master's clock at present. */
  private isClockReading(heartbeat: number, until: number): boolean {
    const { lastHeartbeat } = this
    if (lastHeartbeat === undefined) return heartbeat > until
    if (heartbeat === lastHeartbeat) return false
    if (heartbeat < lastHeartbeat || heartbeat >= until - CLOCK_TOLERANCE_MS) return true
    // A new master takes writes before its first heartbeat, so a replica that catches up can get the old
    // master's last one together with much later entries.
    return this.wasHeartbeatBehind
  }

  private openClock(until: number, masterNow: number): HistoryClock {
    return new HistoryClock(this.db, this.log, { until, masterNow, localNow: Date.now() })
  }

  /**
   * Discards the entries that the previous master wrote but the new one never received. Agents resend them,
   * and they reappear under new IDs.
   */
  private async rewind({ redis, keys }: StoreHandle, checkpoint: HistoryCheckpoint): Promise<number> {
    for (let offset = 0; ; offset += REWIND_BATCH_ENTRIES) {
      const stored = this.db.readNewestEntries(REWIND_BATCH_ENTRIES, offset)
      if (stored.length === 0) break
      const range = [toLoggedEntry(stored.at(-1)!).id, toLoggedEntry(stored[0]!).id] as const
      const logged = (await redis.xrange(keys.log, ...range)) as RawStreamEntry[]
      // The log of a backup that was restored during this step lacks entries too, but those did happen.
      if (((await redis.hget(keys.cluster, 'restored')) ?? '') !== checkpoint.restored) return 0
      const byId = new Map(logged.map((raw) => [raw[0], parseLogEntry(raw)]))
      const commonIndex = stored.findIndex((entry) => isSameEntry(entry, byId.get(toLoggedEntry(entry).id)))
      if (commonIndex === -1) continue
      const { id } = stored[commonIndex]!
      if (parseEntryTime(id) < this.db.metadata.readCompactedUntil()) {
        this.db.metadata.setCheckpoint({ ...checkpoint, until: parseEntryTime(id) })
        break
      }
      this.db.sql.writeTransaction(() => {
        this.db.deleteEntriesAfter(id)
        this.db.metadata.setCheckpoint({ ...checkpoint, cursor: toLoggedEntry(stored[commonIndex]!).id })
      })
      this.isReplaying = true
      this.log.info(
        `the change log diverged after a failover; discarded the last ${offset + commonIndex} entries`,
      )
      return 0
    }
    const gapReason = 'the change log diverged from the recorded history'
    return this.rebaseline(await this.connection.get(), checkpoint.restored, gapReason)
  }

  /** Takes a new baseline. `gapReason` explains the gap since the last checkpoint, if there is one. */
  private async rebaseline(handle: StoreHandle, restored: string, gapReason = ''): Promise<number> {
    const { metadata } = this.db
    const previous = metadata.readCheckpoint()
    if (previous && (await this.isHeartbeatOutdated(handle, previous.until))) return HEARTBEAT_WAIT_MS
    const { chunks, startMs: readMs, newest, replid } = await readBaselineRows(handle, this.db)
    let startMs = readMs
    if (previous)
      this.db.sql.writeTransaction(() => {
        startMs = this.openClock(previous.until, readMs).observe(readMs)
        metadata.setCheckpoint({ ...previous, until: Math.min(previous.until, startMs) })
      })
    const gap = previous && { from: Math.min(previous.until, startMs), until: startMs, why: gapReason }
    await recordAgentStatuses(new LocalStoreReader(this.connection), this.db, startMs)
    // Compact first, so that older entries are not replayed on top of the baseline.
    for (const { host } of this.db.listUncompactedHosts(Number.MAX_SAFE_INTEGER))
      compactHostLog(this.db, host, Number.MAX_SAFE_INTEGER)
    this.db.sql.writeTransaction(() => {
      for (const chunk of chunks) this.db.addChunk({ ...chunk, ms: startMs })
      if (newest) this.db.appendEntry(placeEntry(newest, Math.min(getEntryTime(newest), startMs)))
      if (gap) metadata.addGap(gap)
      else metadata.setStartTime(startMs)
      const close = (range: CorruptRange) =>
        range.until === OPEN_RANGE_END ? { ...range, until: startMs } : range
      metadata.setCorruptRanges(metadata.readCorruptRanges().map(close))
      const cursor = newest?.id ?? '0-0'
      const store = computeStoreIdDigest(handle.keys)
      metadata.setCheckpoint({ cursor, replid, restored, tables: RECORDED_TABLE_LIST, until: startMs, store })
    })
    this.isReplaying = true
    if (gap) this.logGap(gap)
    else this.log.info('started recording history')
    return 0
  }

  /** A heartbeat from before the end of the history means a step of the clock only while they advance. */
  private async isHeartbeatOutdated({ redis, keys }: StoreHandle, until: number): Promise<boolean> {
    const now = Number(await redis.hget(keys.cluster, 'marker-time'))
    const advanceMs = now - (this.lastHeartbeat ?? now)
    this.lastHeartbeat = now
    return now < until - CLOCK_TOLERANCE_MS && (advanceMs <= 0 || advanceMs > CLOCK_TOLERANCE_MS)
  }

  private logGap({ from, until, why }: HistoryGap): void {
    this.log.warning(`history has a gap of ${formatAge(until - from)} on this server: ${why}`)
  }

  /** Compacts one batch. Returns true if more work is queued. */
  private async compactNext(handle: StoreHandle): Promise<boolean> {
    if (this.compactionQueue.length === 0) {
      if (performance.now() - this.lastCompactionScanMs < COMPACTION_INTERVAL_MS) return false
      this.compactionQueue = this.findHostsToCompact(await readSettledTime(handle, Infinity))
      this.lastCompactionScanMs = performance.now()
    }
    const [first] = this.compactionQueue
    if (first && !compactLogBatch(this.db, first.host, first.until)) this.compactionQueue.shift()
    return this.compactionQueue.length > 0
  }

  private findHostsToCompact(settled: number) {
    const now = this.db.metadata.readCheckpoint()?.until ?? 0
    // The newest entry stays uncompacted: the next step compares it with the log to detect a fork.
    const newest = parseEntryTime(this.db.readNewestEntries(1)[0]?.id ?? '0-0') - 1
    const noisyUntil = Math.min(now - NOISY_HOST_AGE_MS, newest)
    return this.db.listUncompactedHosts(noisyUntil).flatMap(({ host, bytes, first }) => {
      if (bytes > NOISY_HOST_BYTES) return { host, until: noisyUntil }
      return first < settled - COMPACTION_AGE_MS
        ? { host, until: Math.min(settled - COMPACTION_DELAY_MS, newest) }
        : []
    })
  }
}

/** Compares contents too: two masters can assign the same ID within one millisecond. */
function isSameEntry(stored: StoredLogEntry, logged: ChangeLogEntry | undefined): boolean {
  const original = toLoggedEntry(stored)
  return (['id', 'host', 'seq', 'text'] as const).every((field) => logged?.[field] === original[field])
}
