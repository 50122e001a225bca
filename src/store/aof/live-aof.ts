import { closeSync, existsSync, fdatasync, fstatSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { openUntrustedFile } from '../../base/platform/files.ts'
import { errorMessage } from '../../base/platform/log.ts'
import type { DataVersion } from '../../protocol/cluster/data-version.ts'
import { AofFlushError } from './flush-error.ts'
import {
  AOF_MANIFEST,
  formatIncrementName,
  isIncrement,
  parseAofManifest,
  readAofManifest,
  readUnlessDamaged,
} from './format.ts'
import {
  EMPTY_EXTENT,
  type Extent,
  type FileEnd,
  hasPositionFile,
  isRecordedBase,
  isSameDigest,
  measureExtent,
  type OpenAofFile,
  readFileEnd,
  readSyncedPosition,
  recordPosition,
  restoreSyncedPosition,
  SYNCED_POSITION_FILE,
  type SyncedPosition,
} from './synced-position.ts'

/** Each check reads a part of the last increment again: this much, or enough to finish in so many checks. */
const MIN_SCRUB_BYTES = 2 ** 20
const MAX_CHECKS_PER_SCRUB = 300

const syncFile = promisify(fdatasync)

/** What a running Redis says about its files. */
interface WrittenFiles {
  /** Changes when Redis restarts. */
  readonly runId: string
  readonly manifest: string
  /** The total size of the files in the manifest. */
  readonly writtenBytes: number
}

/** What is known about the files since Redis started. */
interface RunState {
  readonly runId: string
  /** What the record must hold. */
  position: SyncedPosition | undefined
  /** The end of the confirmed part of the last increment. */
  end?: FileEnd
  /** The position that is being verified, and how far that has come. */
  scrub?: { readonly target: SyncedPosition; readonly done: Extent } | undefined
  /** By file: its inode, and for one that Redis no longer writes to, also its size and time. */
  readonly stamps: Map<string, string>
  /** By file: why it cannot be trusted. That lasts until a rewrite drops it from the manifest. */
  readonly losses: Map<string, string>
}

/**
 * The append-only files of a running Redis. Redis never reads them, and keeps writing to one that was deleted
 * or overwritten. So each flush first verifies that a restart would load what Redis has written.
 */
export class LiveAof {
  readonly directory: string
  private state: RunState | undefined
  private lastTurn: Promise<unknown> = Promise.resolve()

  constructor(directory: string) {
    this.directory = directory
  }

  /** Returns '' if there is none. */
  readManifest(): string {
    return readUnlessDamaged(() => readAofManifest(this.directory)) ?? ''
  }

  /**
   * Rejects if the files lack anything, or if a rewrite has replaced them.
   * @param version if given, the increments are also synced and recorded. Redis syncs the other files.
   */
  async check(written: WrittenFiles, version?: DataVersion): Promise<void> {
    const state = await this.takeTurn(async () => this.restoreRecord(written))
    const files: OpenAofFile[] = []
    try {
      for (const name of listFiles(written.manifest)) files.push(this.open(name))
      if (version) await syncIncrements(files, state)
      await this.takeTurn(async () => {
        if (this.readManifest() !== written.manifest) throw createLossError(`${AOF_MANIFEST} was replaced`)
        await verifyFiles(files, written.writtenBytes, state)
        if (!version) return
        state.position = await recordPosition(this.directory, files, version, state.position)
        state.end = readFileEnd(files.at(-1)!.fd, state.position.offset)
      })
    } finally {
      for (const { fd } of files) closeSync(fd)
    }
  }

  private takeTurn<T>(run: () => Promise<T>): Promise<T> {
    const turn = this.lastTurn.then(run)
    this.lastTurn = turn.catch(() => {})
    return turn
  }

  /** Keeps the record even while the files are lost, so that a restart knows what they lack. */
  private restoreRecord({ runId, manifest }: WrittenFiles): RunState {
    if (this.state?.runId !== runId) {
      const position = readSyncedPosition(this.directory)
      const unverifiable = !position && hasPositionFile(this.directory) ? listFiles(manifest) : []
      const losses = new Map(unverifiable.map((name) => [name, `${SYNCED_POSITION_FILE} is unreadable`]))
      this.state = { runId, position, stamps: new Map(), losses }
    }
    const { position } = this.state
    if (position && existsSync(this.directory)) restoreSyncedPosition(this.directory, position)
    return this.state
  }

  private open(name: string): OpenAofFile {
    const fd = readUnlessDamaged(() => openUntrustedFile(join(this.directory, name), true))
    if (fd === undefined) throw createLossError(`${name} is missing`)
    const { size, ino: inode } = fstatSync(fd)
    return { name, fd, size, inode }
  }
}

/** Syncs the files of a stopped Redis after a repair, and records them as they are. */
export async function recordRepairedAof(directory: string, version: DataVersion): Promise<void> {
  const files: OpenAofFile[] = []
  try {
    for (const name of listFiles(readAofManifest(directory))) {
      const fd = openUntrustedFile(join(directory, name), true)
      const { size, ino: inode } = fstatSync(fd)
      files.push({ name, fd, size, inode })
      await syncFile(fd)
    }
    await recordPosition(directory, files, version, undefined)
  } finally {
    for (const { fd } of files) closeSync(fd)
  }
}

const createLossError = (problem: string) => new AofFlushError('lost', problem)

function listFiles(manifest: string): string[] {
  const names = readUnlessDamaged(() => parseAofManifest(manifest)) ?? []
  if (!names.some(isIncrement)) throw createLossError(`${AOF_MANIFEST} is missing or damaged`)
  return names
}

/** Linux drops the pages that a sync failed to write, so the next sync would succeed without them. */
async function syncIncrements(files: readonly OpenAofFile[], { losses }: RunState): Promise<void> {
  for (const { name, fd } of files.filter((file) => isIncrement(file.name)))
    await syncFile(fd).catch((error: unknown) => {
      losses.set(name, `${name} could not be synced: ${errorMessage(error)}`)
    })
}

async function verifyFiles(
  files: readonly OpenAofFile[],
  writtenBytes: number,
  state: RunState,
): Promise<void> {
  const { losses, stamps } = state
  for (const known of [losses, stamps])
    for (const name of known.keys()) if (!files.some((file) => file.name === name)) known.delete(name)
  for (const file of files) {
    if (!losses.has(file.name) && !(await isUnchanged(file, file === files.at(-1), state)))
      losses.set(file.name, `${file.name} was truncated, overwritten or replaced`)
  }
  const [loss] = losses.values()
  if (loss !== undefined) throw createLossError(loss)
  if (files.reduce((sum, { size }) => sum + size, 0) < writtenBytes)
    throw createLossError('the append-only files are shorter than what Redis wrote')
}

async function isUnchanged(file: OpenAofFile, isLast: boolean, state: RunState): Promise<boolean> {
  const { name, fd, inode } = file
  const { position, end, stamps } = state
  const { size, mtimeMs } = fstatSync(fd)
  // The stamp of the last increment is a prefix of the one that it gets when Redis has finished it.
  const stamp = isLast ? `${inode};` : `${inode};${size};${mtimeMs};`
  if (!stamp.startsWith(stamps.get(name) ?? '')) return false
  stamps.set(name, stamp)
  if (!isIncrement(name)) return size > 0 && isRecordedBase(name, fd, position)
  if (!position || name !== formatIncrementName(position.last)) return true
  if (end && readFileEnd(fd, end.offset).checksum !== end.checksum) return false
  return scrubIncrement(fd, position, state)
}

/** Reads the next part of the increment that `position` describes. @returns false if it has changed */
async function scrubIncrement(fd: number, position: SyncedPosition, state: RunState): Promise<boolean> {
  const isUnderWay = state.scrub?.target.last === position.last
  const { target, done } = isUnderWay ? state.scrub! : { target: position, done: EMPTY_EXTENT }
  const endOffset = done.offset + Math.max(MIN_SCRUB_BYTES, Math.ceil(target.bytes / MAX_CHECKS_PER_SCRUB))
  const found = await measureExtent(fd, { endOffset, maxBytes: target.bytes }, done)
  const isFinished = found.bytes === target.bytes || found.offset < endOffset
  state.scrub = isFinished ? undefined : { target, done: found }
  return !isFinished || isSameDigest(found, target)
}
