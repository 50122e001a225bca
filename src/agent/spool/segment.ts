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
import { useAndClose } from '../../platform/files.ts'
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
 * One spool file. Its batches are consecutive, so batch `seq` is at `offsets[seq - first]`. Only the process
 * that created a segment appends to it; after a restart, the agent starts a new one.
 */
export class Segment {
  readonly path: string
  header: SegmentHeader
  /** Describes the file's own header, whereas `header` may inherit `finalized` from an older segment. */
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

  /** On a file system error, throws and leaves no file behind. */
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
    useAndClose(openSync(path, 'r'), (fd) => readSync(fd, header))
    requireSupportedVersion('spool', path, decodeFormatVersion(header) ?? 1)
  }

  /**
   * Loads a segment from an earlier run and truncates it at the first bad record. `lost` has the recorded
   * lost ranges, before `shift`. Returns undefined if the header is invalid.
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
    try {
      if (truncatedBytes > 0) truncateSync(path, end)
    } catch {
      // Read-only file system: the bad tail is skipped again on the next load.
    }
    return { segment: new Segment(path, header, offsets, end), lost, truncatedBytes }
  }

  /** Sequence number of the first batch. In an empty segment, `last` is `first - 1`. */
  get first(): number {
    return this.header.first + this.header.shift
  }
  get last(): number {
    return this.first + this.offsets.length - 1
  }
  get bytes(): number {
    return this.end
  }

  /** Returns the size of the records from batch `seq`, or the first later one, to the end of the file. */
  bytesFrom(seq: number): number {
    const start = this.offsets[Math.max(0, seq - this.first)]
    return start === undefined ? 0 : this.end - start
  }

  /** If the write fails, throws and keeps the end position, so the next record overwrites the torn one. */
  append(record: SpoolRecord): void {
    if (this.fd === undefined) throw new Error(`${this.path} is not open for writing`)
    const frame = encodeRecord(record)
    try {
      writeFully(this.fd, frame, this.end)
    } catch (error) {
      try {
        ftruncateSync(this.fd, this.end)
      } catch {
        // The torn record stays past the end, where load() would truncate it.
      }
      throw error
    }
    if (record.kind === 'batch') this.offsets.push(this.end)
    this.end += frame.length
  }

  /** Reads batches from `seq` on, within both limits but at least one. Throws if `seq` is unreadable. */
  read(seq: number, maxBatches: number, maxBytes: number): Batch[] {
    const from = seq - this.first
    const start = this.offsets[from] ?? this.end
    let to = from + 1
    const offsetAt = (i: number) => this.offsets[i] ?? this.end
    while (to < this.offsets.length && to - from < maxBatches && offsetAt(to + 1) - start <= maxBytes) to++
    const bytes = Buffer.allocUnsafe(offsetAt(to) - start)
    let bytesRead = 0
    useAndClose(openSync(this.path, 'r'), (fd) => {
      for (let n = -1; n !== 0 && bytesRead < bytes.length; bytesRead += n)
        n = readSync(fd, bytes, bytesRead, bytes.length - bytesRead, start + bytesRead)
    })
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
   * Durably makes this segment's numbering final, shifted by `shift`. The header fits in one sector and is
   * overwritten in place, so this works on a full disk and cannot be torn by a power loss. Throws on file
   * system errors.
   */
  finalize(shift: number): void {
    const header: SegmentHeader = { ...this.header, shift, finalized: true }
    useAndClose(openSync(this.path, 'r+'), (fd) => {
      writeFully(fd, encodeSegmentHeader(header), 0)
      fsyncSync(fd)
    })
    this.header = header
    this.isFinalizedOnDisk = true
  }

  close(): void {
    if (this.fd !== undefined) closeSync(this.fd)
    this.fd = undefined
  }

  /** Deletes the file. A file that is already missing is not an error. */
  remove(): void {
    try {
      unlinkSync(this.path)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    }
    this.close()
  }
}

/** The bytes on disk do not match the batch that was written. */
export class CorruptSegmentError extends Error {}

function writeFully(fd: number, bytes: Buffer, position: number): void {
  for (let written = 0; written < bytes.length; ) {
    written += writeSync(fd, bytes, written, bytes.length - written, position + written)
  }
}
