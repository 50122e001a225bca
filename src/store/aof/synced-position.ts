/**
 * The record of how much of the append-only file (AOF) is on disk. It separates what a power loss may have
 * torn from what must be intact, and is stored with the files so that it goes wherever they go.
 */
import {
  closeSync,
  constants,
  fdatasync,
  fstatSync,
  lstatSync,
  openSync,
  readSync,
  statSync,
  write,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { crc32 } from 'node:zlib'
import { z } from 'zod'
import { openUntrustedFile, replaceFile, syncDirectory, useAndClose } from '../../base/platform/files.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import { type DataVersion, dataVersionSchema, isOlderData } from '../../protocol/cluster/data-version.ts'
import { isIncrement, parseSequence, readChunks, readUnlessDamaged } from './format.ts'

export const SYNCED_POSITION_FILE = 'synced-position'
/** The file has two slots, written in turn and in place: one sync each, and a torn write spares the other. */
const SLOT_BYTES = 4096
/** More would not fit into a slot. */
const MAX_EARLIER_GROUPS = 40
const END_BYTES = 4096
const { O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK, O_WRONLY } = constants

const syncFile = promisify(fdatasync)
const writeAt = promisify(write)

/** Increments that Redis no longer appends to, with the sums of their counts and checksums. */
const groupSchema = z.object({ first: z.int(), last: z.int(), bytes: z.int(), checksum: z.int() })
export type IncrementGroup = z.infer<typeof groupSchema>
/** A length, and the checksum of the bytes just before it. */
const endSchema = z.object({ offset: z.int(), checksum: z.int() })
export type FileEnd = z.infer<typeof endSchema>

const positionSchema = z.object({
  /** Counts the writes of the record. */
  serial: z.int(),
  /** The files of the manifest: the base, and the sequence numbers of the first and the last increment. */
  base: z.string().regex(/^[\w.-]*$/),
  first: z.int(),
  last: z.int(),
  /** The synced part of the last increment. Zeros do not count, so removing holes changes nothing. */
  bytes: z.int(),
  checksum: z.int(),
  /** Where that part ends in the file with this inode, for the next checksum to continue from. */
  offset: z.int(),
  inode: z.number(),
  /** No write that this server has confirmed is newer. */
  version: dataVersionSchema,
  /** Identifies the base, which ends with the checksum that Redis verifies. Absent in release 0.4.0. */
  baseEnd: endSchema.optional(),
  /** The increments before the last, one per group unless there are too many. Absent in release 0.4.0. */
  earlier: z.array(groupSchema).optional(),
})
export type SyncedPosition = z.infer<typeof positionSchema>
export type Extent = Pick<SyncedPosition, 'bytes' | 'checksum' | 'offset'>

export const EMPTY_EXTENT: Extent = { bytes: 0, checksum: 0, offset: 0 }
export const NO_DATA_VERSION: DataVersion = { epoch: 0, marker: 0 }

/** Returns undefined if there is no readable record, as with the files of release 0.3.0. */
export function readSyncedPosition(directory: string): SyncedPosition | undefined {
  const buffer = Buffer.alloc(2 * SLOT_BYTES)
  const bytes = readUnlessDamaged(() =>
    useAndClose(openUntrustedFile(join(directory, SYNCED_POSITION_FILE), true), (fd) => readSync(fd, buffer)),
  )
  // A crash cannot shorten the file, and the missing slot may be the newer one.
  if (bytes !== buffer.length) return undefined
  return [0, SLOT_BYTES]
    .flatMap((start) => parseSlot(buffer.toString('latin1', start, start + SLOT_BYTES)) ?? [])
    .sort((a, b) => b.serial - a.serial)[0]
}

/** True even if the record is unreadable, which no crash causes: the file is created atomically. */
export const hasPositionFile = (directory: string): boolean =>
  readUnlessDamaged(() => lstatSync(join(directory, SYNCED_POSITION_FILE))) !== undefined

function parseSlot(slot: string): SyncedPosition | undefined {
  const [, checksum, json = ''] = /^(\d+) (\S+)/.exec(slot) ?? []
  return Number(checksum) === crc32(json) ? positionSchema.safeParse(parseJsonObject(json)).data : undefined
}

function formatSlot(position: SyncedPosition): string {
  // The schema fixes the order of the keys, so that equal positions have equal slots.
  const json = JSON.stringify(positionSchema.parse(position))
  return `${`${crc32(json)} ${json}`.padEnd(SLOT_BYTES - 1)}\n`
}

/** Records that nothing is confirmed yet, in a directory that Redis has not used. */
export function createSyncedPosition(directory: string): void {
  const files = { base: '', first: 0, last: 0, inode: 0 }
  replaceRecord(directory, { serial: 0, ...files, ...EMPTY_EXTENT, version: NO_DATA_VERSION })
}

/** A file of the manifest, and its size when it was opened. */
export interface OpenAofFile {
  readonly name: string
  readonly fd: number
  readonly size: number
  readonly inode: number
}

/**
 * Durably records that the files are on disk. Calls must not overlap, or they could overwrite both slots.
 * @param files the files of the manifest, which were synced after they were opened
 * @param previous what the record holds; its checksums are continued, not computed again
 */
export async function recordPosition(
  directory: string,
  files: readonly OpenAofFile[],
  version: DataVersion,
  previous: SyncedPosition | undefined,
): Promise<SyncedPosition> {
  const base = files.find(({ name }) => !isIncrement(name))
  const increments = files.filter(({ name }) => isIncrement(name))
  const last = increments.at(-1)!
  const position: SyncedPosition = {
    serial: previous?.serial ?? 0,
    base: base?.name ?? '',
    first: parseSequence(increments[0]!.name),
    last: parseSequence(last.name),
    ...(await measureIncrement(last, previous)),
    inode: last.inode,
    version: previous && isOlderData(version, previous.version) ? previous.version : version,
    ...(base && { baseEnd: readFileEnd(base.fd, base.size) }),
    earlier: await measureEarlier(increments.slice(0, -1), previous),
  }
  const isChanged = !previous || formatSlot(position) !== formatSlot(previous)
  const next = isChanged ? { ...position, serial: position.serial + 1 } : position
  if (previous) await updateRecord(directory, next, isChanged)
  else replaceRecord(directory, next)
  return next
}

function measureIncrement(file: OpenAofFile, previous: SyncedPosition | undefined): Promise<Extent> {
  const isContinued = previous?.last === parseSequence(file.name) && previous.inode === file.inode
  return measureExtent(file.fd, { endOffset: file.size }, isContinued ? previous : EMPTY_EXTENT)
}

async function measureEarlier(
  files: readonly OpenAofFile[],
  previous: SyncedPosition | undefined,
): Promise<IncrementGroup[]> {
  const sequences = files.map(({ name }) => parseSequence(name))
  const groups = (previous?.earlier ?? []).filter(
    ({ first, last }) => sequences.includes(first) && sequences.includes(last),
  )
  for (const file of files) {
    const sequence = parseSequence(file.name)
    if (findGroup(groups, sequence)) continue
    const { bytes, checksum } = await measureIncrement(file, previous)
    groups.push({ first: sequence, last: sequence, bytes, checksum })
  }
  // Each failed rewrite adds an increment. Damage in a group is found, but not located.
  while (groups.length > MAX_EARLIER_GROUPS) {
    const newer = groups.pop()!
    const older = groups.pop()!
    groups.push({ first: older.first, last: newer.last, ...sumExtents([older, newer]) })
  }
  return groups
}

export const findGroup = (groups: readonly IncrementGroup[], sequence: number): IncrementGroup | undefined =>
  groups.find(({ first, last }) => first <= sequence && sequence <= last)

type Digest = Pick<Extent, 'bytes' | 'checksum'>

export const sumExtents = (extents: readonly Digest[]): Digest => ({
  bytes: extents.reduce((sum, { bytes }) => sum + bytes, 0),
  checksum: extents.reduce((sum, { checksum }) => sum + checksum, 0),
})

export const isSameDigest = (a: Digest, b: Digest): boolean =>
  a.bytes === b.bytes && a.checksum === b.checksum

export function readFileEnd(fd: number, offset: number): FileEnd {
  const buffer = Buffer.alloc(Math.min(offset, END_BYTES))
  readSync(fd, buffer, 0, buffer.length, offset - buffer.length)
  return { offset, checksum: crc32(buffer) }
}

/** False if the open file is not the base that the record describes. */
export function isRecordedBase(name: string, fd: number, position: SyncedPosition | undefined): boolean {
  if (position?.base !== name || !position.baseEnd) return true
  const { offset, checksum } = position.baseEnd
  return fstatSync(fd).size === offset && readFileEnd(fd, offset).checksum === checksum
}

/** Writes the record again if it was deleted, damaged or replaced. */
export function restoreSyncedPosition(directory: string, position: SyncedPosition): void {
  const found = readSyncedPosition(directory)
  if (!found || formatSlot(found) !== formatSlot(position)) replaceRecord(directory, position)
}

/** Extends the count and the checksum of a file's nonzero bytes, up to an offset or a count. */
export async function measureExtent(
  file: number,
  { endOffset = Number.POSITIVE_INFINITY, maxBytes = Number.POSITIVE_INFINITY },
  { bytes, checksum, offset }: Extent = EMPTY_EXTENT,
): Promise<Extent> {
  for await (const chunk of readChunks(file, offset, endOffset)) {
    let at = 0
    while (at < chunk.length && bytes < maxBytes) {
      while (chunk[at] === 0) at++
      const zero = chunk.indexOf(0, at)
      const run = chunk.subarray(at, Math.min(zero < 0 ? chunk.length : zero, at + maxBytes - bytes))
      if (run.length > 0) checksum = crc32(run, checksum)
      bytes += run.length
      at += run.length
    }
    offset += at
    if (bytes === maxBytes) break
  }
  return { bytes, checksum, offset }
}

async function updateRecord(directory: string, position: SyncedPosition, isChanged: boolean): Promise<void> {
  const file = useRecordPath(directory, (path) => openSync(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK))
  try {
    // Root must not write through a hard link that the directory's owner has planted.
    if (fstatSync(file).nlink !== 1) return replaceRecord(directory, position)
    if (isChanged) await writeAt(file, formatSlot(position), (position.serial % 2) * SLOT_BYTES)
    await syncFile(file)
  } finally {
    closeSync(file)
  }
}

function replaceRecord(directory: string, position: SyncedPosition): void {
  const text = formatSlot(position).repeat(2)
  useRecordPath(directory, (path) => replaceFile(path, text, 0o640, statSync(directory)))
  // Redis does not sync the entry of a directory that it has created again.
  syncDirectory(dirname(directory))
}

/** Keeps the directory open, so that replacing it with a symlink has no effect. */
function useRecordPath<T>(directory: string, use: (path: string) => T): T {
  return useAndClose(openSync(directory, O_DIRECTORY | O_NOFOLLOW), (fd) =>
    use(`/proc/self/fd/${fd}/${SYNCED_POSITION_FILE}`),
  )
}
