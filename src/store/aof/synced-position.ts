/**
 * The record of how much of the append-only file (AOF) is on disk. It separates what a power loss may have
 * torn from what must be intact, and is stored with the files so that it goes wherever they go.
 */
import { closeSync, constants, fdatasync, fstatSync, openSync, readSync, statSync, write } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { crc32 } from 'node:zlib'
import { z } from 'zod'
import { type DataVersion, dataVersionSchema, isOlderData } from '../../contracts/cluster/data-version.ts'
import { openUntrustedFile, replaceFile, useAndClose } from '../../platform/files.ts'
import { parseJsonObject } from '../../text/parse/json.ts'
import { isIncrement, parseAofManifest, parseSequence, readAofManifest, readChunks } from './format.ts'

export const SYNCED_POSITION_FILE = 'synced-position'
/** The file has two slots, written in turn and in place: one sync each, and a torn write spares the other. */
const SLOT_BYTES = 4096
const { O_DIRECTORY, O_NOFOLLOW, O_NONBLOCK, O_WRONLY } = constants

const [syncFile, writeAt] = [promisify(fdatasync), promisify(write)]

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
})
export type SyncedPosition = z.infer<typeof positionSchema>
type Extent = Pick<SyncedPosition, 'bytes' | 'checksum' | 'offset'>

const EMPTY_EXTENT: Extent = { bytes: 0, checksum: 0, offset: 0 }
export const NO_DATA_VERSION: DataVersion = { epoch: 0, marker: 0 }

/** Returns undefined if there is no readable record, as with the files of release 0.3.0. */
export function readSyncedPosition(directory: string): SyncedPosition | undefined {
  const buffer = Buffer.alloc(2 * SLOT_BYTES)
  try {
    useAndClose(openUntrustedFile(join(directory, SYNCED_POSITION_FILE), true), (fd) => readSync(fd, buffer))
  } catch {
    return undefined
  }
  return [0, SLOT_BYTES]
    .flatMap((start) => parseSlot(buffer.toString('latin1', start, start + SLOT_BYTES)) ?? [])
    .sort((a, b) => b.serial - a.serial)[0]
}

function parseSlot(slot: string): SyncedPosition | undefined {
  const [, checksum, json = ''] = /^(\d+) (\S+)/.exec(slot) ?? []
  return Number(checksum) === crc32(json) ? positionSchema.safeParse(parseJsonObject(json)).data : undefined
}

function formatSlot(position: SyncedPosition): string {
  const json = JSON.stringify(position)
  return `${`${crc32(json)} ${json}`.padEnd(SLOT_BYTES - 1)}\n`
}

/** Records that nothing is confirmed yet, in a directory that Redis has not used. */
export function createSyncedPosition(directory: string): void {
  const files = { base: '', first: 0, last: 0, inode: 0 }
  replaceRecord(directory, { serial: 0, ...files, ...EMPTY_EXTENT, version: NO_DATA_VERSION })
}

/** Two concurrent recordings could overwrite both slots. */
let lastRecording: Promise<unknown> = Promise.resolve()

/**
 * Syncs the increments, and then durably records how much of them that covered. Redis syncs a base and the
 * manifest before it uses them.
 * @param isRepaired the files were cut, so the previous record no longer applies
 * @returns false if a rewrite has replaced the manifest
 */
export async function syncAndRecord(
  directory: string,
  manifest: string,
  version: DataVersion,
  isRepaired = false,
): Promise<boolean> {
  const names = parseAofManifest(manifest)
  const increments = names.filter(isIncrement)
  const files: number[] = []
  try {
    for (const name of increments) files.push(openUntrustedFile(join(directory, name), true))
    const file = files.at(-1)
    if (file === undefined) return false
    const { size, ino: inode } = fstatSync(file)
    for (const each of files) await syncFile(each)
    const listing = {
      base: names.find((name) => !isIncrement(name)) ?? '',
      first: parseSequence(increments[0]!),
      last: parseSequence(increments.at(-1)!),
    }
    const recording = lastRecording.then(async () => {
      if (readAofManifest(directory) !== manifest) return false
      const previous = isRepaired ? undefined : readSyncedPosition(directory)
      const start = previous?.last === listing.last && previous.inode === inode ? previous : EMPTY_EXTENT
      await saveRecord(directory, previous, {
        serial: (previous?.serial ?? 0) + 1,
        ...listing,
        ...(await measureExtent(file, { endOffset: size }, start)),
        inode,
        version: previous && isOlderData(version, previous.version) ? previous.version : version,
      })
      return true
    })
    lastRecording = recording.catch(() => {})
    return await recording
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false
    throw error
  } finally {
    for (const file of files) closeSync(file)
  }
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

async function saveRecord(
  directory: string,
  previous: SyncedPosition | undefined,
  position: SyncedPosition,
): Promise<void> {
  if (!previous) return replaceRecord(directory, position)
  const file = useRecordPath(directory, (path) => openSync(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK))
  try {
    // Root must not write through a hard link that the directory's owner has planted.
    if (fstatSync(file).nlink !== 1) return replaceRecord(directory, position)
    const isChanged = formatSlot({ ...position, serial: previous.serial }) !== formatSlot(previous)
    if (isChanged) await writeAt(file, formatSlot(position), (position.serial % 2) * SLOT_BYTES)
    await syncFile(file)
  } finally {
    closeSync(file)
  }
}

function replaceRecord(directory: string, position: SyncedPosition): void {
  const text = formatSlot(position).repeat(2)
  useRecordPath(directory, (path) => replaceFile(path, text, 0o640, statSync(directory)))
}

/** Keeps the directory open, so that replacing it with a symlink has no effect. */
function useRecordPath<T>(directory: string, use: (path: string) => T): T {
  return useAndClose(openSync(directory, O_DIRECTORY | O_NOFOLLOW), (fd) =>
    use(`/proc/self/fd/${fd}/${SYNCED_POSITION_FILE}`),
  )
}
