import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Logger } from '../../base/platform/log.ts'
import type { LostBatchRanges } from './lost-batch-ranges.ts'
import { findLastDamagedSeq, SEGMENT_HEADER_BYTES, Segment, type SegmentHeader } from './segment.ts'

const SEGMENT_FILE_NAME = /^(\d{10})\.seg$/

/** The segment files of a spool directory, oldest first. The last one may be open for writing (`active`). */
export class SegmentSet {
  private readonly directory: string
  private segments: Segment[] = []
  private nextFileNumber: number
  active: Segment | undefined

  /**
   * Loads all segments, truncates corrupt tails, and adds the recorded losses to `losses`. Throws
   * NewerFormatError or a file system error.
   */
  constructor(directory: string, losses: LostBatchRanges, log: Logger) {
    this.directory = directory
    const names = readdirSync(directory)
      .filter((name) => SEGMENT_FILE_NAME.test(name))
      .sort()
    // Loading truncates and removes files, so all of them are checked first.
    for (const name of names) Segment.requireSupportedFormat(join(directory, name))
    for (const name of names) {
      const path = join(directory, name)
      const newestBytes = name === names.at(-1) ? readFileSync(path) : undefined
      const loaded = Segment.load(path)
      if (!loaded) {
        // A file shorter than its header was being created when the agent was killed, and holds no data.
        if (statSync(path).size >= SEGMENT_HEADER_BYTES)
          log.warning(`${path} is corrupt and was removed; its batches are reported to the store as lost`)
        if (newestBytes) this.addDamagedEnd(losses, findLastDamagedSeq(newestBytes, SEGMENT_HEADER_BYTES, 0))
        rmSync(path)
        continue
      }
      const { segment, lost, truncatedBytes } = loaded
      if (truncatedBytes > 0)
        log.warning(
          `${path} was truncated by ${truncatedBytes} bytes: incomplete or corrupt data after batch ${segment.last}`,
        )
      inheritFinalization(this.segments.at(-1), segment)
      this.segments.push(segment)
      const { base, shift } = segment.header
      if (newestBytes && truncatedBytes > 0)
        this.addDamagedEnd(
          losses,
          findLastDamagedSeq(newestBytes, segment.bytes, segment.last + 1 - shift) + shift,
        )
      for (const range of lost) {
        if (shift === 0) losses.add(range)
        else if (range.to > base)
          losses.add({ ...range, from: Math.max(range.from, base + 1) + shift, to: range.to + shift })
      }
    }
    this.nextFileNumber = 1 + Number(SEGMENT_FILE_NAME.exec(names.at(-1) ?? '')?.[1] ?? 0)
  }

  /** Without a later segment to show that batches are missing, their numbers would be reused unnoticed. */
  private addDamagedEnd(losses: LostBatchRanges, lastSeq: number): void {
    const from = 1 + Math.max(0, ...this.segments.map(({ last }) => last))
    if (lastSeq >= from) losses.add({ from, to: lastSeq, time: Date.now(), reason: 'the spool was damaged' })
  }

  get all(): readonly Segment[] {
    return this.segments
  }

  sum(measure: (segment: Segment) => number): number {
    return this.segments.reduce((total, segment) => total + measure(segment), 0)
  }

  findSegment(seq: number): Segment | undefined {
    return this.segments.find((segment) => segment.first <= seq && seq <= segment.last)
  }

  /** Returns the first sequence number of the next nonempty segment that starts after `seq`. */
  nextAfter(seq: number): number | undefined {
    return this.segments.find((segment) => segment.first > seq && segment.last >= segment.first)?.first
  }

  /** Creates a new active segment. Throws on file system errors. */
  roll(header: SegmentHeader): Segment {
    const path = join(this.directory, `${String(this.nextFileNumber).padStart(10, '0')}.seg`)
    const segment = Segment.create(path, header)
    this.nextFileNumber++
    this.closeActive()
    this.segments.push(segment)
    this.active = segment
    return segment
  }

  closeActive(): void {
    this.active?.close()
    this.active = undefined
  }

  /** Deletes and returns the oldest segment. On a file system error, throws and keeps the segment. */
  removeOldest(): Segment | undefined {
    const [oldest, next] = this.segments
    if (!oldest) return undefined
    // The oldest segment of a generation is authoritative for its numbering, so pass that on first.
    const { generation, finalized, shift } = oldest.header
    if (next?.header.generation === generation && finalized && !next.isFinalizedOnDisk) next.finalize(shift)
    oldest.remove()
    if (this.active === oldest) this.active = undefined
    this.segments = this.segments.slice(1)
    return oldest
  }

  /** Deletes segments with nothing above `seq`. The newest is kept, because it determines the next number. */
  trim(seq: number): void {
    for (let oldest = this.segments[0]; oldest && oldest.last <= seq; oldest = this.segments[0]) {
      if (this.segments.length === 1 || oldest === this.active) return
      this.removeOldest()
    }
  }
}

/** If the agent was killed while finalizing a generation, the older segment's header is authoritative. */
function inheritFinalization(older: Segment | undefined, newer: Segment): void {
  if (older?.header.generation !== newer.header.generation || !older.header.finalized) return
  newer.header = { ...newer.header, finalized: true, shift: older.header.shift }
}
