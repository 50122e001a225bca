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
import { crc32 } from 'node:zlib'
import { useAndClose } from '../../base/platform/files.ts'
import { FORMAT_VERSIONS, requireSupportedVersion } from '../../base/platform/storage-format.ts'
import type { Batch } from '../../protocol/core/batch.ts'
import type { LostBatchRange } from './lost-batch-ranges.ts'

/**
 * A record in a segment file: `length u32 | crc32 u32 | kind u8 | a f64 | b f64 | c f64 | text utf8`, little
 * endian. The length and CRC cover everything after them. Numbers are doubles, exact up to 2^53.
 */
type SpoolRecord = { readonly time: number; readonly text: string } & (
  | { readonly kind: 'batch'; readonly seq: number }
  | { readonly kind: 'lost'; readonly from: number; readonly to: number }
)

const PREFIX_BYTES = 8
const FIXED_BYTES = 25
const KIND_BATCH = 1
const KIND_LOST = 2

export function encodeBatchRecord(record: SpoolRecord): Buffer {
  const textBytes = Buffer.byteLength(record.text)
  const frame = Buffer.allocUnsafe(PREFIX_BYTES + FIXED_BYTES + textBytes)
  const isBatch = record.kind === 'batch'
  frame.writeUInt32LE(FIXED_BYTES + textBytes, 0)
  frame.writeUInt8(isBatch ? KIND_BATCH : KIND_LOST, 8)
  frame.writeDoubleLE(isBatch ? record.seq : record.from, 9)
  frame.writeDoubleLE(isBatch ? record.seq : record.to, 17)
  frame.writeDoubleLE(record.time, 25)
  frame.write(record.text, PREFIX_BYTES + FIXED_BYTES)
  frame.writeUInt32LE(crc32(frame.subarray(PREFIX_BYTES)), 4)
  return frame
}

/**
 * Decodes the record at `offset`; `end` is the start of the next one. Returns undefined if the record is
 * torn, corrupt or missing. A zero-filled tail, which a power loss can leave, fails the length check.
 */
function decodeRecord(bytes: Buffer, offset: number): { record: SpoolRecord; end: number } | undefined {
  if (offset + PREFIX_BYTES + FIXED_BYTES > bytes.length) return undefined
  const length = bytes.readUInt32LE(offset)
  const end = offset + PREFIX_BYTES + length
  if (length < FIXED_BYTES || end > bytes.length) return undefined
  const body = bytes.subarray(offset + PREFIX_BYTES, end)
  if (crc32(body) !== bytes.readUInt32LE(offset + 4)) return undefined
  const from = body.readDoubleLE(1)
  const to = body.readDoubleLE(9)
  const time = body.readDoubleLE(17)
  const text = body.toString('utf8', FIXED_BYTES)
  const kind = body.readUInt8(0)
  if (kind === KIND_BATCH) return { record: { kind: 'batch', seq: from, time, text }, end }
  if (kind === KIND_LOST) return { record: { kind: 'lost', from, to, time, text }, end }
  return undefined
}

/**
 * Returns the highest batch number, before any shift, of which damaged data has a trace; 0 if none.
 * @param nextSeq the number of the batch that belongs at `offset`
 */
export function findLastDamagedSeq(bytes: Buffer, offset: number, nextSeq: number): number {
  const seqOffset = offset + PREFIX_BYTES + 1
  let last = seqOffset + 8 <= bytes.length && bytes.readDoubleLE(seqOffset) === nextSeq ? nextSeq : 0
  for (let at = offset; at < bytes.length; ) {
    const next = decodeRecord(bytes, at)
    if (next?.record.kind === 'batch') last = Math.max(last, next.record.seq)
    at = next?.end ?? at + 1
  }
  return last
}

/** See the state machine in spool.ts. */
export interface SegmentHeader {
  /** Increasing counter, shared by the segments written between two finalizations of the numbering. */
  readonly generation: number
  /** The last sequence number before this generation. */
  readonly base: number
  /** Sequence number of the segment's first batch, before `shift`. */
  readonly first: number
  /** Added to every sequence number stored in the segment. */
  readonly shift: number
  readonly finalized: boolean
}

export const SEGMENT_HEADER_BYTES = 52
/** The last character is the format version. */
const MAGIC = Buffer.from(`NETQSPL${FORMAT_VERSIONS.spool}`)

function encodeSegmentHeader(header: SegmentHeader): Buffer {
  const bytes = Buffer.alloc(SEGMENT_HEADER_BYTES)
  MAGIC.copy(bytes)
  const numbers = [header.generation, header.base, header.first, header.shift, header.finalized ? 1 : 0]
  for (const [i, value] of numbers.entries()) bytes.writeDoubleLE(value, 8 + 8 * i)
  bytes.writeUInt32LE(crc32(bytes.subarray(0, SEGMENT_HEADER_BYTES - 4)), SEGMENT_HEADER_BYTES - 4)
  return bytes
}

/** Returns the format version that a segment file declares, or undefined if its header is corrupt. */
function decodeFormatVersion(bytes: Buffer): number | undefined {
  const [, digit] = /^NETQSPL(\d)/.exec(bytes.toString('latin1', 0, MAGIC.length)) ?? []
  if (digit === undefined) return undefined
  // The checksum covers the digit. If it matches the current version instead, that byte is corrupt.
  const asCurrent = Buffer.concat([MAGIC, bytes.subarray(MAGIC.length, SEGMENT_HEADER_BYTES)])
  return Number(digit) !== FORMAT_VERSIONS.spool && decodeSegmentHeader(asCurrent) ? undefined : Number(digit)
}

/** Returns undefined if the bytes do not start with a valid header. */
function decodeSegmentHeader(bytes: Buffer): SegmentHeader | undefined {
  if (bytes.length < SEGMENT_HEADER_BYTES || !bytes.subarray(0, 8).equals(MAGIC)) return undefined
  if (crc32(bytes.subarray(0, SEGMENT_HEADER_BYTES - 4)) !== bytes.readUInt32LE(SEGMENT_HEADER_BYTES - 4))
    return undefined
  const readNumber = (i: number) => bytes.readDoubleLE(8 + 8 * i)
  return {
    generation: readNumber(0),
    base: readNumber(1),
    first: readNumber(2),
    shift: readNumber(3),
    finalized: readNumber(4) === 1,
  }
}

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
  static load(
    path: string,
  ): { segment: Segment; lost: LostBatchRange[]; truncatedBytes: number } | undefined {
    const bytes = readFileSync(path)
    const header = decodeSegmentHeader(bytes)
    if (!header) return undefined
    const offsets: number[] = []
    const lost: LostBatchRange[] = []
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
  append(record: SpoolRecord, frame = encodeBatchRecord(record)): void {
    if (this.fd === undefined) throw new Error(`${this.path} is not open for writing`)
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
