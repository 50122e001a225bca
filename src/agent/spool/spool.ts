import { mkdirSync } from 'node:fs'
import { lockDirectory } from '../../base/platform/lock.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { type Batch, createGapBatch } from '../../protocol/core/batch.ts'
import { type LostBatchRange, LostBatchRanges } from './lost-batch-ranges.ts'
import { RecentBatchCache } from './recent-batch-cache.ts'
import { CorruptSegmentError, encodeBatchRecord, SEGMENT_HEADER_BYTES } from './segment.ts'
import { SegmentSet } from './segment-set.ts'

export interface SpoolOptions {
  /** Disk space limit. Beyond it, the oldest batches become a gap. */
  readonly capBytes: number
  /** Segment rollover size, which is also the amount dropped at a time when the limit is reached. */
  readonly segmentBytes?: number | undefined
  /**
   * Reports lost batches (size limit, full disk, unreadable disk). Must not call back into the spool.
   * Schedule the full sync for after the store has accepted the gap: while nothing can be sent, it would only
   * evict more data from a full spool.
   */
  readonly onLoss?: (lost: LostBatchRange) => void
}

export interface SpoolReconcileResult {
  /** True if batches may be sent. If false (the numbering could not be persisted), retry later. */
  readonly ready: boolean
  /** True if the store's state of this node is unreliable until a full sync. */
  readonly needsFullSync: boolean
  /** Describes the outcome, for the log. */
  readonly message: string
}

const DEFAULT_SEGMENT_BYTES = 1 << 20
const MAX_CACHE_BYTES = 4 << 20
const MEMORY_ONLY = 'changes are kept in memory only, up to 4 MB'

/**
 * Ordered on-disk queue of numbered batches, held until the store has them.
 *
 * Invariant: a sequence number that may have been sent is never reused for other data, and every number up to
 * `last` is either a batch or part of an explicit gap. A gap may cover a batch that was already sent. That is
 * harmless: the store applies only one of the two, and if it applied the batch, nothing was lost.
 *
 * OPENED. After open(), the store may have batches that are missing from this disk (power loss, an older
 * disk, batches pushed from memory while the disk was full). New numbers are therefore provisional: they
 * belong to an unfinalized generation above `base`, the last final number. after() returns nothing, so
 * provisional numbers are never sent. If the process exits in this state, the next one continues the same
 * generation.
 *
 * OPENED -> FINALIZED, only through reconcile(appliedSeq). If appliedSeq <= base, the numbers are kept.
 * Otherwise everything up to base was applied, and the provisional numbers shift to start at appliedSeq + 1.
 * The shift and the finalized flag are written to each segment header of the generation and fsynced, oldest
 * first. The oldest remaining segment is authoritative, so the transition is one atomic sector write. Without
 * the fsync, a power loss could make sent numbers provisional again, and they would be renumbered. If the
 * write fails, the state stays OPENED. Later batches start a new generation.
 *
 * FINALIZED, until the process exits. If appliedSeq <= last, sending resumes after appliedSeq. Otherwise
 * another writer has numbered batches for this host (a second agent, a restored store): held batches are
 * dropped, appliedSeq + 1 becomes a gap that reports this, and a full sync is requested.
 *
 * The caller must obtain appliedSeq in a way that fences this agent's earlier connections. A batch that is
 * still in flight and is applied afterwards would go unnoticed.
 *
 * WRITING. append() writes the record before it returns, without fsync, which would wear a switch's flash for
 * little gain: write() survives kill -9, and after a power loss appliedSeq shows which numbers are used, and
 * the full sync at startup restores the state. If the write fails (ENOSPC, EIO, EROFS), numbered batches stay
 * in memory and can be sent from there; above 4 MB the oldest become a gap. Each append retries from the
 * oldest unwritten batch, so the disk never holds n + 1 without n, unless n is acknowledged or part of a gap.
 *
 * LOSS. Batches lost to the size limit, the disk or replaceWithGap() are recorded as ranges with a reason.
 * after(seq) builds gap batches on demand, so a gap always starts at the store's position, however much the
 * range has grown. Numbers missing without a recorded reason (a corrupt file, a store that lost data) become
 * gaps the same way.
 */
export class Spool {
  private readonly segments: SegmentSet
  private readonly losses = new LostBatchRanges()
  private readonly options: Required<SpoolOptions> & { readonly segmentBytes: number }
  private readonly log: Logger
  private readonly unlock: () => void
  private readonly cache = new RecentBatchCache()
  /** Losses that still have to be written to disk, so that their reason survives a restart. */
  private readonly unsavedLosses = new LostBatchRanges()
  private finalized = false
  private generation: number
  /** The last sequence number before this generation. */
  private base: number
  private lastSeq: number
  /** Batches above this number are in memory only. */
  private writtenSeq: number
  private trimmedSeq = 0
  private isDiskFailing = false
  /** The last logged gap without a recorded reason. Such a gap is built for each attempt to send it. */
  private loggedGap = ''

  private constructor(directory: string, options: SpoolOptions, log: Logger, unlock: () => void) {
    const { capBytes, segmentBytes = DEFAULT_SEGMENT_BYTES, onLoss = () => {} } = options
    this.options = { capBytes, segmentBytes: Math.min(segmentBytes, Math.floor(capBytes / 4)), onLoss }
    this.segments = new SegmentSet(directory, this.losses, log)
    const { segments, losses } = this
    const newest = segments.all.at(-1)
    const last = Math.max(0, ...segments.all.map((segment) => segment.last), losses.all.at(-1)?.to ?? 0)
    this.log = log
    this.unlock = unlock
    this.lastSeq = last
    this.writtenSeq = last
    const continuesGeneration = newest !== undefined && !newest.header.finalized
    this.generation = continuesGeneration ? newest.header.generation : (newest?.header.generation ?? 0) + 1
    this.base = continuesGeneration ? newest.header.base : last
  }

  /** Creates the directory if needed and locks it until close(). Throws if it is locked or unusable. */
  static open(directory: string, options: SpoolOptions, log: Logger): Spool {
    const unlock = lockSpoolDirectory(directory, log)
    try {
      return new Spool(directory, options, log, unlock)
    } catch (error) {
      unlock()
      throw error
    }
  }

  /** The last assigned sequence number, or 0. Provisional until the first reconcile(). */
  get last(): number {
    return this.lastSeq
  }
  /** Sequence number of the oldest retained batch; last + 1 if there is none. */
  get first(): number {
    const { trimmedSeq, lastSeq } = this
    const onDisk = this.segments.all.find(({ first, last }) => last > trimmedSeq && last >= first)
    const firstOnDisk = onDisk ? Math.max(onDisk.first, trimmedSeq + 1) : lastSeq + 1
    return Math.min(firstOnDisk, this.cache.after(trimmedSeq)?.seq ?? lastSeq + 1)
  }
  /** Number of retained batches. */
  get count(): number {
    return this.countAfter(this.trimmedSeq)
  }
  /** Number of retained batches above `seq`. */
  countAfter(seq: number): number {
    const threshold = Math.max(seq, this.trimmedSeq)
    const onDisk = this.segments.sum(({ first, last }) => Math.max(0, last - Math.max(first - 1, threshold)))
    return onDisk + this.cache.countAfter(Math.max(this.writtenSeq, threshold))
  }
  /** Size of the retained batches on disk (including framing) and of those in memory only. */
  get bytes(): number {
    const onDisk = this.segments.sum((segment) => segment.bytesFrom(this.trimmedSeq + 1))
    return onDisk + this.cache.bytesAfter(Math.max(this.writtenSeq, this.trimmedSeq))
  }

  get capBytes(): number {
    return this.options.capBytes
  }

  /** Explains why batches are held in memory only. Undefined while the disk is writable. */
  get problem(): string | undefined {
    return this.isDiskFailing ? `the disk is not writable; ${MEMORY_ONLY}` : undefined
  }

  /** `time` is in milliseconds since the Unix epoch. Never throws on disk errors (see WRITING above). */
  append(time: number, payload: string): Batch {
    const batch: Batch = { prev: this.lastSeq, seq: this.lastSeq + 1, time, payload }
    this.lastSeq = batch.seq
    this.cache.push(batch)
    this.flush()
    while (this.cache.bytes > MAX_CACHE_BYTES) {
      const oldest = this.cache.shift()
      if (!oldest || oldest.seq <= this.writtenSeq) continue
      this.reportLoss(oldest.seq, oldest.seq, 'the disk was not writable and the memory buffer was full')
      this.writtenSeq = oldest.seq
    }
    return batch
  }

  /** Aligns the spool with the store's last applied batch. Call it on each connection before sending. */
  reconcile(appliedSeq: number): SpoolReconcileResult {
    if (!Number.isSafeInteger(appliedSeq) || appliedSeq < 0) {
      const message = `the store reported an invalid sequence number: ${appliedSeq}`
      return { ready: false, needsFullSync: false, message }
    }
    if (!this.finalized) return this.finalize(appliedSeq)
    if (appliedSeq > this.lastSeq) {
      const message =
        `the store has batch ${appliedSeq} from this host, but the spool ends at ${this.lastSeq}: ` +
        'another agent uses the same hostname, or the store was restored'
      this.log.warning(`${message}; numbering continues after ${appliedSeq}`)
      const droppedCount = this.count
      this.restartAfter(appliedSeq)
      if (droppedCount > 0) {
        this.lastSeq = this.writtenSeq = appliedSeq + 1
        const dropped = pluralize(droppedCount, 'batch', 'batches')
        const reason = `dropped ${dropped} that may not have been delivered: ${message}`
        this.reportLoss(appliedSeq + 1, appliedSeq + 1, reason)
      }
      return { ready: true, needsFullSync: true, message }
    }
    if (appliedSeq < this.trimmedSeq) {
      const message = `the store lost batches ${appliedSeq + 1} to ${this.trimmedSeq}, which it had acknowledged`
      return { ready: true, needsFullSync: true, message }
    }
    const lost = this.losses.all.some((range) => range.to > appliedSeq)
    return { ready: true, needsFullSync: lost, message: `resuming after batch ${appliedSeq}` }
  }

  /**
   * Returns a contiguous chain of batches and gaps whose first `prev` is `seq`: at most `maxBatches` and
   * about `maxBytes` of payload, but at least one if available. Returns nothing before reconcile().
   */
  after(seq: number, maxBatches: number, maxBytes: number): Batch[] {
    return this.finalized ? this.readBatches(seq + 1, maxBatches, maxBytes) : []
  }

  /** Discards batches up to and including `seq`. */
  trim(seq: number): void {
    const upTo = Math.min(seq, this.finalized ? this.lastSeq : this.base)
    if (upTo <= this.trimmedSeq) return
    this.trimmedSeq = upTo
    this.writtenSeq = Math.max(this.writtenSeq, upTo)
    this.cache.dropThrough(upTo)
    this.losses.dropThrough(upTo)
    this.unsavedLosses.dropThrough(upTo)
    try {
      this.segments.trim(upTo)
    } catch (error) {
      // A later trim retries. The batches are never resent, because the store is past them.
      this.log.debug(`cannot delete a spool segment: ${errorMessage(error)}`)
    }
  }

  /** Drops everything and continues with the final number seq + 1. The caller must then send a full sync. */
  restartAfter(seq: number): void {
    if (seq < this.lastSeq)
      throw new Error(
        `sequence numbers up to ${this.lastSeq} are already used; cannot resume numbering after ${seq}`,
      )
    this.cache.dropThrough(this.lastSeq)
    this.losses.dropThrough(Number.POSITIVE_INFINITY)
    this.unsavedLosses.dropThrough(Number.POSITIVE_INFINITY)
    this.lastSeq = this.writtenSeq = this.base = seq
    this.finalized = true
    this.generation++
    this.segments.closeActive()
    try {
      this.roll(seq + 1)
    } catch (error) {
      this.handleWriteError(error)
    }
    this.trim(seq)
  }

  /** Replaces a batch that the store rejects with a gap of the same number. */
  replaceWithGap(seq: number, reason: string): void {
    if (seq <= this.trimmedSeq || seq > this.lastSeq) return
    this.recordLoss({ from: seq, to: seq, time: Date.now(), reason })
    this.saveLosses()
  }

  /** Retries writing the batches that are in memory only, and releases the lock. */
  close(): void {
    this.flush()
    this.segments.closeActive()
    this.unlock()
  }

  private finalize(appliedSeq: number): SpoolReconcileResult {
    const shift = Math.max(0, appliedSeq - this.base)
    const files = this.segments.all.filter((segment) => segment.header.generation === this.generation)
    for (const [i, segment] of files.entries()) {
      try {
        segment.finalize(shift)
      } catch (error) {
        if (i === 0) {
          const message = `cannot send batches because ${segment.path} is not writable: ${errorMessage(error)}`
          return { ready: false, needsFullSync: false, message }
        }
        segment.header = { ...segment.header, finalized: true, shift }
      }
    }
    const base = this.base
    this.finalized = true
    this.generation++
    this.segments.closeActive()
    if (shift > 0) {
      this.cache.renumber(base, shift)
      this.losses.renumber(base, shift)
      this.unsavedLosses.renumber(base, shift)
      this.writtenSeq += shift
      this.lastSeq += shift
    }
    this.base = this.lastSeq
    if (shift === 0)
      return { ready: true, needsFullSync: false, message: `resuming after batch ${appliedSeq}` }
    this.trim(appliedSeq)
    const message = `the store has batches up to ${appliedSeq}, but the spool ended at ${base}; numbering continues after ${appliedSeq}`
    this.log.info(message)
    return { ready: true, needsFullSync: false, message }
  }

  /** Writes the batches that are in memory only, oldest first, until a write fails. */
  private flush(): void {
    try {
      for (let batch = this.cache.after(this.writtenSeq); batch; batch = this.cache.after(this.writtenSeq)) {
        this.write(batch)
        this.writtenSeq = Math.max(this.writtenSeq, batch.seq)
      }
      if (this.isDiskFailing) this.log.info('the spool is writable again')
      this.isDiskFailing = false
    } catch (error) {
      this.handleWriteError(error)
    }
  }

  private write(batch: Batch): void {
    const record = { kind: 'batch', seq: batch.seq, time: batch.time, text: batch.payload } as const
    const frame = encodeBatchRecord(record)
    const bytes = frame.length
    if (bytes + SEGMENT_HEADER_BYTES > this.options.capBytes) {
      this.reportLoss(batch.seq, batch.seq, 'the batch exceeds the spool size limit')
      return
    }
    this.enforceSizeLimit(bytes + SEGMENT_HEADER_BYTES)
    let segment = this.segments.active
    const isFull =
      segment && segment.last >= segment.first && segment.bytes + bytes > this.options.segmentBytes
    if (!segment || isFull || segment.last + 1 !== batch.seq) segment = this.roll(batch.seq)
    segment.append(record, frame)
    this.saveLosses()
  }

  private roll(first: number) {
    const { generation, base, finalized } = this
    return this.segments.roll({ generation, base, first, shift: 0, finalized })
  }

  private enforceSizeLimit(bytes: number): void {
    while (this.segments.sum((segment) => segment.bytes) + bytes > this.options.capBytes) {
      const dropped = this.segments.removeOldest()
      if (!dropped) return
      const from = Math.max(dropped.first, this.trimmedSeq + 1)
      this.cache.dropThrough(dropped.last)
      if (dropped.last >= from)
        this.reportLoss(from, dropped.last, `the spool was full (limit ${this.options.capBytes} bytes)`)
    }
  }

  private reportLoss(from: number, to: number, reason: string): void {
    const merged = this.recordLoss({ from, to, time: Date.now(), reason })
    if (merged.from === from)
      this.log.warning(
        `lost batches starting at ${from}: ${reason}; the gap will be reported to the store, followed by a full sync`,
      )
    this.options.onLoss(merged)
  }

  private recordLoss(lost: LostBatchRange): LostBatchRange {
    this.unsavedLosses.add(lost)
    return this.losses.add(lost)
  }

  private saveLosses(): void {
    const segment = this.segments.active
    if (!segment || this.unsavedLosses.all.length === 0) return
    try {
      for (const { reason, ...range } of this.unsavedLosses.all)
        segment.append({ kind: 'lost', ...range, text: reason })
      this.unsavedLosses.dropThrough(Number.POSITIVE_INFINITY)
    } catch {
      // Retried with the next batch. A restart before then would still detect the gap, but lose its reason.
    }
  }

  private handleWriteError(error: unknown): void {
    if (!this.isDiskFailing)
      this.log.error(`cannot write to the spool (${errorMessage(error)}): ${MEMORY_ONLY}; free up disk space`)
    this.isDiskFailing = true
  }

  private readBatches(from: number, maxBatches: number, maxBytes: number): Batch[] {
    const batches: Batch[] = []
    let remainingBytes = maxBytes
    for (let next = from; next <= this.lastSeq && batches.length < maxBatches; ) {
      const run = this.readRun(next, maxBatches - batches.length, remainingBytes)
      for (const batch of run) {
        remainingBytes -= batch.payload.length
        if (batches.length > 0 && remainingBytes < 0) return batches
        batches.push(batch)
        next = batch.seq + 1
      }
      if (run.length === 0) break
    }
    return batches
  }

  /** Returns one gap, or consecutive batches from the cache or from one segment, up to the next gap. */
  private readRun(next: number, maxBatches: number, maxBytes: number): Batch[] {
    const lost = this.losses.at(next)
    if (lost) return [createGapBatch(next, lost.to, lost.time, lost.reason)]
    const untilLoss = Math.min(maxBatches, (this.losses.nextAfter(next) ?? Number.POSITIVE_INFINITY) - next)
    const cached = this.cache.after(next - 1)
    if (cached?.seq === next) return this.readFromCache(next, untilLoss, maxBytes)
    const segment = this.segments.findSegment(next)
    if (segment) {
      try {
        return segment.read(next, untilLoss, maxBytes)
      } catch (error) {
        const code = (error as NodeJS.ErrnoException).code
        const isLost = error instanceof CorruptSegmentError || code === 'EIO' || code === 'ENOENT'
        this.log.error(`cannot read the spool: ${errorMessage(error)}`)
        if (!isLost) return []
        this.reportLoss(next, segment.last, 'the spool could not be read back from disk')
        return this.readRun(next, maxBatches, maxBytes)
      }
    }
    const ends = [this.segments.nextAfter(next), this.losses.nextAfter(next), cached?.seq, this.lastSeq + 1]
    const to = Math.min(...ends.filter((end) => end !== undefined)) - 1
    let reason = 'missing from the spool'
    if (to <= this.trimmedSeq) reason = 'acknowledged earlier, but the store no longer has them'
    const message = `lost batches ${next} to ${to}: ${reason}; reporting the gap to the store`
    if (message !== this.loggedGap) this.log.warning(message)
    this.loggedGap = message
    return [createGapBatch(next, to, Date.now(), reason)]
  }

  private readFromCache(next: number, maxBatches: number, maxBytes: number): Batch[] {
    const run: Batch[] = []
    let bytes = 0
    for (let batch = this.cache.after(next - 1); batch?.seq === next; batch = this.cache.after(next - 1)) {
      bytes += batch.payload.length
      if (run.length >= maxBatches || (run.length > 0 && bytes > maxBytes)) break
      run.push(batch)
      next++
    }
    return run
  }
}

function lockSpoolDirectory(directory: string, log: Logger): () => void {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
  } catch (error) {
    const problem = `cannot create the spool directory ${directory}: ${errorMessage(error)}`
    throw new Error(`${problem}; the agent cannot start without it`, { cause: error })
  }
  return lockDirectory(directory, log, {
    label: 'the spool directory',
    advice: 'stop that agent first, or configure a separate directory for this agent',
  })
}
