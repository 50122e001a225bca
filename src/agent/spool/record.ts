import { crc32 } from 'node:zlib'
import { FORMAT_VERSIONS } from '../../platform/storage-format.ts'

/**
 * A record in a segment file: `length u32 | crc32 u32 | kind u8 | a f64 | b f64 | c f64 | text utf8`, little
 * endian. The length and CRC cover everything after them. Numbers are doubles, exact up to 2^53.
 */
export type SpoolRecord = { readonly time: number; readonly text: string } & (
  | { readonly kind: 'batch'; readonly seq: number }
  | { readonly kind: 'lost'; readonly from: number; readonly to: number }
)

const PREFIX_BYTES = 8
const FIXED_BYTES = 25
const KIND_BATCH = 1
const KIND_LOST = 2

export function encodeRecord(record: SpoolRecord): Buffer {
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
export function decodeRecord(
  bytes: Buffer,
  offset: number,
): { record: SpoolRecord; end: number } | undefined {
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

export function encodeSegmentHeader(header: SegmentHeader): Buffer {
  const bytes = Buffer.alloc(SEGMENT_HEADER_BYTES)
  MAGIC.copy(bytes)
  const numbers = [header.generation, header.base, header.first, header.shift, header.finalized ? 1 : 0]
  for (const [i, value] of numbers.entries()) bytes.writeDoubleLE(value, 8 + 8 * i)
  bytes.writeUInt32LE(crc32(bytes.subarray(0, SEGMENT_HEADER_BYTES - 4)), SEGMENT_HEADER_BYTES - 4)
  return bytes
}

/** Returns the format version that a segment file declares, or undefined if its header is corrupt. */
export function decodeFormatVersion(bytes: Buffer): number | undefined {
  const [, digit] = /^NETQSPL(\d)/.exec(bytes.toString('latin1', 0, MAGIC.length)) ?? []
  if (digit === undefined) return undefined
  // The checksum covers the digit. If it matches the current version instead, that byte is corrupt.
  const asCurrent = Buffer.concat([MAGIC, bytes.subarray(MAGIC.length, SEGMENT_HEADER_BYTES)])
  return Number(digit) !== FORMAT_VERSIONS.spool && decodeSegmentHeader(asCurrent) ? undefined : Number(digit)
}

/** Returns undefined if the bytes do not start with a valid header. */
export function decodeSegmentHeader(bytes: Buffer): SegmentHeader | undefined {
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
