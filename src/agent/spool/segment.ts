import {
  closeSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readFileSync,
  readSync,
  truncateSync,
  unlinkSync,
  writeSync,
} from 'node:fs'
import type { Batch } from '../../model/protocol/batch.ts'
import { requireSupportedVersion } from '../../platform/storage-format.ts'
import type { LostRange } from './lost-ranges.ts'
import type { SegmentHeader, SpoolRecord } from './record.ts'
import {
  decodeFormatVersion,
  decodeRecord,
  decodeSegmentHeader,
  encodeRecord,
  encodeSegmentHeader,
  SEGMENT_HEADER_BYTES,
} from './record.ts'

/**
 * One file of the spool. Its batches follow each other without a hole, so the position of batch `seq` is
 * `starts[seq - first]`. Only the process that created a segment appends to it; a later life writes a new
 * one.
 */
export class Segment {
  readonly path: string
  header: SegmentHeader
  /**
   * Whether the file's own header says that the chapter is settled; until then it inherits from an older one.
   */
  isFinalizedOnDisk: boolean
  private readonly offsets: number[]
  private end: number
  private fd: number | undefined

  private constructor(path: string, header: SegmentHeader, offsets: number[], end: number, fd?: number) {
    this.path = path
    this.header = header
    this.isFinalizedOnDisk = header.finalized
    this.offsets = offsets
    this.end = end
    this.fd = fd
  }

  /** Makes a new file. Throws what the file system throws, and then leaves no file. */
  static create(path: string, header: SegmentHeader): Segment {
    const fd = openSync(path, 'wx', 0o600)
    try {
      writeFully(fd, encodeSegmentHeader(header), 0)
    } catch (error) {
      closeSync(fd)
      unlinkSync(path)
      throw error
    }
    return new Segment(path, header, [], SEGMENT_HEADER_BYTES, fd)
  }

  /** Throws NewerFormatError if a later release wrote the file. */
  static requireSupportedFormat(path: string): void {
    const header = Buffer.alloc(SEGMENT_HEADER_BYTES)
    const fd = openSync(path, 'r')
    try {
      readSync(fd, header)
    } finally {
      closeSync(fd)
    }
    requireSupportedVersion('spool', path, decodeFormatVersion(header) ?? 1)
  }

  /**
   * Reads a file of an earlier life up to its first bad record, and cuts it there. `lost` are the ranges that
   * it tells of, as written; `cutBytes` is what was cut. Undefined if not even the header can be believed.
   */
  static load(path: string): { segment: Segment; lost: LostRange[]; truncatedBytes: number } | undefined {
    const bytes = readFileSync(path)
    const header = decodeSegmentHeader(bytes)
    if (!header) return undefined
    const offsets: number[] = []
    const lost: LostRange[] = []
    let end = SEGMENT_HEADER_BYTES
    for (let next = decodeRecord(bytes, end); next; next = decodeRecord(bytes, end)) {
      const { record } = next
      if (record.kind === 'lost')
        lost.push({ from: record.from, to: record.to, time: record.time, reason: record.text })
      else if (record.seq === header.first + offsets.length) offsets.push(end)
      else break
      end = next.end
    }
    const truncatedBytes = bytes.length - end
    if (truncatedBytes > 0) {
      try {
        truncateSync(path, end)
      } catch {
        // a file system that is read-only: the bad tail is passed over again at the next open
      }
    }
    return { segment: new Segment(path, header, offsets, end), lost, truncatedBytes }
  }

  /** Number of the first batch, and of the last (first - 1 if there is none). */
  get first(): number {
    return this.header.first + this.header.shift
  }
  get last(): number {
    return this.first + this.offsets.length - 1
  }
  get bytes(): number {
    return this.end
  }

  /** Bytes from batch `seq` (or the first after it) to the end of the file. */
  bytesFrom(seq: number): number {
    const start = this.offsets[Math.max(0, seq - this.first)]
    return start === undefined ? 0 : this.end - start
  }

  /**
   * Writes one record at the end. Throws what the file system throws; the end is then where it was, so that
   * the next record overwrites what may have been written in part.
   */
  append(record: SpoolRecord): void {
    if (this.fd === undefined) throw new Error(`${this.path} is not open for writing`)
    const frame = encodeRecord(record)
    try {
      writeFully(this.fd, frame, this.end)
    } catch (error) {
      try {
        ftruncateSync(this.fd, this.end)
      } catch {
        // the torn record stays behind the end, where load() would cut it
      }
      throw error
    }
    if (record.kind === 'batch') this.offsets.push(this.end)
    this.end += frame.length
  }

  /** Batches from `seq` on, within both bounds but at least one. Throws if batch `seq` cannot be read. */
  read(seq: number, maxBatches: number, maxBytes: number): Batch[] {
    const from = seq - this.first
    const start = this.offsets[from] ?? this.end
    let to = from + 1
    const offsetAt = (i: number) => this.offsets[i] ?? this.end
    while (to < this.offsets.length && to - from < maxBatches && offsetAt(to + 1) - start <= maxBytes) to++
    const bytes = Buffer.allocUnsafe(offsetAt(to) - start)
    const fd = openSync(this.path, 'r')
    let bytesRead = 0
    try {
      for (let n = -1; n !== 0 && bytesRead < bytes.length; bytesRead += n) {
        n = readSync(fd, bytes, bytesRead, bytes.length - bytesRead, start + bytesRead)
      }
    } finally {
      closeSync(fd)
    }
    const batches: Batch[] = []
    for (let i = from; i < to; i++) {
      const record = decodeRecord(bytes.subarray(0, bytesRead), offsetAt(i) - start)?.record
      if (record?.kind !== 'batch' || record.seq + this.header.shift !== this.first + i) break
      const batchSeq = this.first + i
      batches.push({ prev: batchSeq - 1, seq: batchSeq, time: record.time, payload: record.text })
    }
    if (batches.length === 0) throw new CorruptSegmentError(`batch ${seq} in ${this.path} is corrupt`)
    return batches
  }

  /**
   * Makes the numbering of this segment final, shifted by `shift`, on the disk and synced. The header lies
   * within one sector and is overwritten in place: it needs no room on a full disk and is not torn by a power
   * loss. Throws what the file system throws.
   */
  finalize(shift: number): void {
    const header = { ...this.header, shift, settled: true }
    const fd = openSync(this.path, 'r+')
    try {
      writeFully(fd, encodeSegmentHeader(header), 0)
      fsyncSync(fd)
    } finally {
      closeSync(fd)
    }
    this.header = header
    this.isFinalizedOnDisk = true
  }

  /** No more is appended to this segment. */
  close(): void {
    if (this.fd !== undefined) closeSync(this.fd)
    this.fd = undefined
  }

  /** Deletes the file. Throws what the file system throws, unless it is gone already. */
  remove(): void {
    try {
      unlinkSync(this.path)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
    this.close()
  }
}

/** The bytes on the disk are not the batch that was written there. */
export class CorruptSegmentError extends Error {}

function writeFully(fd: number, bytes: Buffer, position: number): void {
  for (let written = 0; written < bytes.length; ) {
    written += writeSync(fd, bytes, written, bytes.length - written, position + written)
  }
}
