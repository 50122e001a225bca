import { mkdirSync } from 'node:fs'
import { type Batch, createGapBatch } from '../../model/protocol/batch.ts'
import { lockDirectory } from '../../platform/lock.ts'
import type { Log } from '../../platform/log.ts'
import { errorMessage } from '../../platform/log.ts'
import { pluralize } from '../../text/format/plural.ts'
import type { LostRange, LostRanges } from './lost-ranges.ts'
import { LostRanges as LossList } from './lost-ranges.ts'
import { encodeRecord, SEGMENT_HEADER_BYTES } from './record.ts'
import { CorruptSegmentError } from './segment.ts'
import { SegmentSet } from './segment-set.ts'
import { TailCache } from './tail-cache.ts'

export interface SpoolOptions {
  /** How much disk the spool may take, in bytes; beyond it, the oldest batches become a gap. */
  readonly capBytes: number
  /** Size at which a segment file is ended, in bytes: what is dropped at once when the cap is reached. */
  readonly segmentBytes?: number
  /**
   * Batches from..to were lost (cap, full disk, unreadable disk). Called from within the spool's methods, so
   * it must not call them: it notes that a full reading is due. Do that reading when the gap was taken by the
   * store, not at once: while nothing can be sent, a full reading would only push more out of a full spool.
   */
  readonly onLoss?: (lost: LostRange) => void
}

/** What a comparison with the store's mark came to. */
export interface ReconcileResult {
  /** Whether batches may be sent. False only if the disk refuses to record the numbering; try again later. */
  readonly ready: boolean
  /** Whether the store's state of this node cannot be believed until it had a full reading. */
  readonly needsFullSync: boolean
  /** What was found and done, for the log. */
  readonly message: string
}

const DEFAULT_SEGMENT_BYTES = 1 << 20
const MAX_CACHE_BYTES = 4 << 20

/**
 * The agent's batches from when they are made until the store has them: numbered, on disk, in order.
 *
 * The promise: no number that may have been sent is ever used for other data, and every number up to `last`
 * is either a batch or part of an explicit gap. A gap may stand for a number whose data was sent before: that
 * is harmless, the store takes one of the two, and if it took the data, nothing was lost.
 *
 * OPENED. After open() the store may have batches that are no longer on this disk (power loss, an older disk,
 * batches that were pushed from memory while the disk was full). So numbers given out by append() are
 * provisional: they are in files of an unsettled chapter, above `base`, the last number of the settled ones.
 * after() gives nothing, so nothing provisional is ever sent. A life that ends here leaves the chapter
 * unsettled; the next goes on with it.
 *
 * OPENED -> SETTLED, by reconcile(mark) only. mark <= base: the numbers stay. mark > base: everything up to
 * base was applied, and the provisional numbers are shifted to mark+1... Either way each file of the chapter
 * gets the shift and the word "settled" into its header, the oldest first, each synced: the oldest remaining
 * file of a chapter decides for all of it, so one sector decides, and a crash before leaves OPENED, after it
 * SETTLED. The sync is needed: without it, a power loss could bring back "unsettled" for numbers that were
 * sent, which would be numbered again. If the disk refuses, the state stays OPENED and nothing is sent. New
 * batches go to a new chapter.
 *
 * SETTLED. Numbers are final. mark <= last: go on sending after(mark). mark > last: someone else numbers
 * batches of this host (a second agent, a restored store); what is held is dropped, number mark+1 is spent as
 * the gap that says so, and a full reading is asked for. SETTLED ends with the process: close(), kill or
 * power loss.
 *
 * The mark must be read in a way that keeps out whatever an earlier connection of this agent still has in
 * flight: a batch of an earlier life that is applied after the mark was read is not seen here.
 *
 * WRITING. append() writes the record before it returns. There is no fsync per batch: write() survives kill
 * -9, and after a power loss the mark tells which numbers are spent, while the full reading at start brings
 * the state; syncing each batch would cost a switch's flash more than it saves. If the disk refuses (ENOSPC,
 * EIO, EROFS), batches stay in memory, numbered, and may be sent from there; each append tries again from the
 * oldest unwritten one, so the disk never holds n+1 without n, unless n became part of a gap or was
 * acknowledged. Above 4 MB the oldest become a gap.
 *
 * LOSS. What the cap, the disk or replaceWithGap() took is a range of lost numbers with a reason. Gaps are
 * not stored as batches: after(seq) makes them, so a gap always begins where the mark is, however far it has
 * widened since. Numbers that are missing without a recorded reason (a corrupt file, a store that forgot)
 * become gaps the same way.
 */
export class Spool {
  private readonly segments: SegmentSet
  private readonly losses: LostRanges
  private readonly options: Required<SpoolOptions>
  private readonly log: Log
  private readonly unlock: () => void
  private readonly cache = new TailCache()
  /** Losses that are not on the disk yet, so that the reason survives a restart. */
  private readonly unsavedLosses = new LossList()
  private finalized = false
  private generation: number
  /** The last number before the chapter. */
  private base: number
  private lastSeq: number
  /** Numbers above it are in memory only. */
  private writtenSeq: number
  private trimmedSeq = 0
  private isDiskFailing = false

  private constructor(
    segments: SegmentSet,
    losses: LostRanges,
    options: Required<SpoolOptions>,
    log: Log,
    unlock: () => void,
  ) {
    const newest = segments.all.at(-1)
    const last = Math.max(0, ...segments.all.map((segment) => segment.last), losses.all.at(-1)?.to ?? 0)
    this.segments = segments
    this.losses = losses
    this.options = options
    this.log = log
    this.unlock = unlock
    this.lastSeq = last
    this.writtenSeq = last
    const continuesGeneration = newest !== undefined && !newest.header.finalized
    this.generation = continuesGeneration ? newest.header.generation : (newest?.header.generation ?? 0) + 1
    this.base = continuesGeneration ? newest.header.base : last
  }

  /**
   * Opens the spool in this folder, which is made if need be, and keeps others out until close().
   * Throws one sentence if another agent has it, or if the folder cannot be used at all.
   */
  static open(directory: string, options: SpoolOptions, log: Log): Spool {
    const unlock = lockSpoolDirectory(directory, log)
    try {
      const { segments, losses } = SegmentSet.load(directory, log)
      const segmentBytes = Math.min(
        options.segmentBytes ?? DEFAULT_SEGMENT_BYTES,
        Math.floor(options.capBytes / 4),
      )
      return new Spool(segments, losses, { onLoss: () => {}, ...options, segmentBytes }, log, unlock)
    } catch (error) {
      unlock()
      throw error
    }
  }

  /** The last number given out; 0 if there never was one. Provisional until the first reconcile(). */
  get last(): number {
    return this.lastSeq
  }
  /** Number of the oldest batch that is still needed; last + 1 if there is none. */
  get first(): number {
    const threshold = this.trimmedSeq
    const onDisk = this.segments.all.find(
      (segment) => segment.last > threshold && segment.last >= segment.first,
    )
    return Math.min(
      onDisk ? Math.max(onDisk.first, threshold + 1) : this.lastSeq + 1,
      this.cache.after(threshold)?.seq ?? this.lastSeq + 1,
    )
  }
  /** How many batches are still needed. */
  get count(): number {
    return this.countAfter(this.trimmedSeq)
  }
  /** How many of the batches that are still needed have a greater number. */
  countAfter(seq: number): number {
    const threshold = Math.max(seq, this.trimmedSeq)
    const onDisk = this.segments.all.map((segment) =>
      Math.max(0, segment.last - Math.max(segment.first - 1, threshold)),
    )
    return onDisk.reduce((sum, n) => sum + n, 0) + this.cache.countAfter(Math.max(this.writtenSeq, threshold))
  }
  /** Bytes of the batches that are still needed, framing included, on disk and in memory only. */
  get bytes(): number {
    const threshold = this.trimmedSeq + 1
    const onDisk = this.segments.all.map((segment) => segment.bytesFrom(threshold))
    return (
      onDisk.reduce((sum, n) => sum + n, 0) +
      this.cache.bytesAfter(Math.max(this.writtenSeq, this.trimmedSeq))
    )
  }
  /** When the oldest batch that is still needed was made (ms since the epoch); undefined if there is none. */
  get oldestTime(): number | undefined {
    return this.readBatches(this.first, 1, 0)[0]?.time
  }

  /** How much disk it may take, in bytes. */
  get capBytes(): number {
    return this.options.capBytes
  }

  /** Why batches are kept in memory only; undefined while the disk takes them. */
  get problem(): string | undefined {
    return this.isDiskFailing
      ? 'the disk is not writable; changes are kept in memory only, up to 4 MB'
      : undefined
  }

  /** Takes a batch; `time` in ms since the epoch. Never throws for the disk's sake: see WRITING above. */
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

  /**
   * Compares with the number of the last batch that the store applied; before anything is sent on a
   * connection.
   */
  reconcile(appliedSeq: number): ReconcileResult {
    if (!Number.isSafeInteger(appliedSeq) || appliedSeq < 0)
      return {
        ready: false,
        needsFullSync: false,
        message: `the store reported an invalid sequence number: ${appliedSeq}`,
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
        this.reportLoss(
          appliedSeq + 1,
          appliedSeq + 1,
          `${pluralize(droppedCount, 'batch', 'batches')} that the store may not have ${droppedCount === 1 ? 'was' : 'were'} dropped: ${message}`,
        )
      }
      return { ready: true, needsFullSync: true, message: message }
    }
    if (appliedSeq < this.trimmedSeq) {
      const message = `the store lost batches ${appliedSeq + 1} to ${this.trimmedSeq}, which it had acknowledged`
      return { ready: true, needsFullSync: true, message: message }
    }
    const lost = this.losses.all.some((range) => range.to > appliedSeq)
    return { ready: true, needsFullSync: lost, message: `resuming after batch ${appliedSeq}` }
  }

  /**
   * The batches that follow number `seq`, oldest first: a chain whose first `prev` is `seq`, gaps included.
   * At most `maxBatches`, and about `maxBytes` of payload, but at least one if there is one. Nothing before
   * reconcile().
   */
  after(seq: number, maxBatches: number, maxBytes: number): Batch[] {
    return this.finalized ? this.readBatches(seq + 1, maxBatches, maxBytes) : []
  }

  /** Numbers up to `seq` are no longer needed. */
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
      // What could not be deleted is deleted by a later trim; it is never sent again, the mark is beyond it.
      this.log.debug(`cannot delete a spool segment: ${errorMessage(error)}`)
    }
  }

  /** Drops everything and goes on with number seq + 1, final. The caller owes the store a full reading. */
  restartAfter(seq: number): void {
    if (seq < this.lastSeq)
      throw new Error(
        `sequence numbers up to ${this.lastSeq} are already used; the spool cannot restart after ${seq}`,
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

  /** A batch that the store refuses becomes a gap of its own number. */
  replaceWithGap(seq: number, reason: string): void {
    if (seq <= this.trimmedSeq || seq > this.lastSeq) return
    this.recordLoss({ from: seq, to: seq, time: Date.now(), reason })
    this.saveLosses()
  }

  /** Tries once more to write what is in memory only, and gives the folder free. */
  close(): void {
    this.flush()
    this.segments.closeActive()
    this.unlock()
  }

  private finalize(appliedSeq: number): ReconcileResult {
    const shift = Math.max(0, appliedSeq - this.base)
    const files = this.segments.all.filter((segment) => segment.header.generation === this.generation)
    for (const [i, segment] of files.entries()) {
      try {
        segment.finalize(shift)
      } catch (error) {
        if (i === 0) {
          const message = `cannot send batches because ${segment.path} is not writable: ${errorMessage(error)}`
          return { ready: false, needsFullSync: false, message: message }
        }
        segment.header = { ...segment.header, finalized: true, shift: shift }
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
    return { ready: true, needsFullSync: false, message: message }
  }

  /** Writes what is in memory only, oldest first, until the disk refuses. */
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
    const bytes = encodeRecord(record).length
    if (bytes + SEGMENT_HEADER_BYTES > this.options.capBytes) {
      this.reportLoss(batch.seq, batch.seq, 'the batch exceeds the spool size limit')
      return
    }
    this.enforceSizeLimit(bytes + SEGMENT_HEADER_BYTES)
    let segment = this.segments.active
    const isFull =
      segment && segment.last >= segment.first && segment.bytes + bytes > this.options.segmentBytes
    if (!segment || isFull || segment.last + 1 !== batch.seq) segment = this.roll(batch.seq)
    segment.append(record)
    this.saveLosses()
  }

  private roll(first: number) {
    const { generation, base, finalized } = this
    return this.segments.roll({ generation: generation, base, first, shift: 0, finalized: finalized })
  }

  private enforceSizeLimit(bytes: number): void {
    while (this.segments.bytes + bytes > this.options.capBytes) {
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

  private recordLoss(lost: LostRange): LostRange {
    this.unsavedLosses.add(lost)
    return this.losses.add(lost)
  }

  private saveLosses(): void {
    const segment = this.segments.active
    if (!segment) return
    try {
      for (const { reason, ...range } of this.unsavedLosses.all)
        segment.append({ kind: 'lost', ...range, text: reason })
      this.unsavedLosses.dropThrough(Number.POSITIVE_INFINITY)
    } catch {
      // Tried again with the next batch; a restart before that would still find the gap, but not the reason.
    }
  }

  private handleWriteError(error: unknown): void {
    if (!this.isDiskFailing)
      this.log.error(
        `cannot write to the spool (${errorMessage(error)}): changes are kept in memory only, up to 4 MB; free up disk space`,
      )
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

  /** Some batches from number `next` on: one gap, or what memory or one segment has up to the next gap. */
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
    const reason =
      to <= this.trimmedSeq
        ? 'acknowledged earlier, but the store no longer has them'
        : 'missing from the spool'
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

function lockSpoolDirectory(directory: string, log: Log): () => void {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 })
  } catch (error) {
    throw new Error(
      `cannot create the spool directory ${directory}: ${errorMessage(error)}; the agent needs it to start`,
    )
  }
  return lockDirectory(directory, log, {
    label: 'the spool directory',
    advice: 'stop that agent first, or give this agent its own directory',
  })
}
