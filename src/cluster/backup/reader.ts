import { type ChildProcess, spawn } from 'node:child_process'
import { dirname, join } from 'node:path'
import { Readable } from 'node:stream'
import { setTimeout as delay } from 'node:timers/promises'
import { ChannelError } from '../../base/platform/channel/channel.ts'
import { ChildChannel } from '../../base/platform/channel/child-channel.ts'
import { BUNDLE_DIR } from '../../base/platform/install-location.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { DIRECTORY_TIMEOUT_MS, describeDirectoryFault } from '../../protocol/values/backup-directory.ts'
import type { ReaderOperations, ReaderRequest, ReaderResponse } from './reader-operations.ts'

/** Separate, so that a busy machine is not taken for a file server that hangs. */
const START_TIMEOUT_MS = 30_000
const MAX_PROCESSES = 8
/** Most backups are done before the first probe. */
const WATCH_INTERVAL_MS = 10_000
/** A file server that is busy with the backup may be slow. */
const WATCH_TIMEOUT_MS = 30_000

/** The readers that have not exited, each with the directory in which it hung, if it did. */
const processes = new Map<ChildProcess, string | undefined>()

/** The file system of a directory hangs, or else fails with the error code `failure`. */
export class BackupDirectoryError extends Error {
  readonly directory: string
  readonly failure: string | undefined

  constructor(directory: string, failure?: string) {
    super(describeDirectoryFault({ directory, failure }))
    this.directory = directory
    this.failure = failure
  }
}

/**
 * Reads backups through a child process, because they may be on a file server. A call that hangs there would
 * block the event loop, or occupy one of libuv's four threads and keep the process from exiting. After a
 * timeout the child is killed, and all further calls reject.
 */
export class BackupReader implements Disposable {
  private child: ChildProcess | undefined
  private channel: ChildChannel<ReaderRequest, ReaderResponse> | undefined
  private ready: Promise<unknown> | undefined

  /**
   * Rejects with BackupDirectoryError after the timeout, and otherwise with the error of the operation.
   * @param directory the one that the operation reads
   */
  async call<Name extends keyof ReaderOperations>(
    directory: string,
    name: Name,
    args: Parameters<ReaderOperations[Name]>,
    timeoutMs = DIRECTORY_TIMEOUT_MS,
  ): Promise<Awaited<ReturnType<ReaderOperations[Name]>>> {
    // Some file systems let no signal end a wait. One process per directory waits for those.
    if (processes.values().some((hungIn) => hungIn === directory)) throw new BackupDirectoryError(directory)
    const channel = this.channel ?? this.start()
    await this.ready
    channel.send({ name, args })
    const { value, error } = await channel.receive(timeoutMs).catch((cause: unknown) => {
      if (!(cause instanceof ChannelError) || cause.failure !== 'timeout') throw cause
      processes.set(this.child!, directory)
      throw new BackupDirectoryError(directory)
    })
    if (error) throw Object.assign(new Error(error.message), error)
    return value as Awaited<ReturnType<ReaderOperations[Name]>>
  }

  /** Rejects with BackupDirectoryError unless the directory's file system works. */
  async probe(directory: string, timeoutMs?: number): Promise<void> {
    await this.call(directory, 'probe', [directory], timeoutMs).catch((error: NodeJS.ErrnoException) => {
      throw error.syscall === 'statfs' ? new BackupDirectoryError(directory, error.code) : error
    })
  }

  /** Streams a file. The arguments are those of `openUntrustedFile`. */
  open(path: string, isDirectoryUntrusted = false): Readable {
    return Readable.from(this.readChunks(path, isDirectoryUntrusted))
  }

  [Symbol.dispose](): void {
    void this.channel?.close()
  }

  private async *readChunks(path: string, isDirectoryUntrusted: boolean): AsyncGenerator<Buffer> {
    const directory = dirname(path)
    const fd = await this.call(directory, 'open', [path, isDirectoryUntrusted])
    const read = () => this.call(directory, 'read', [fd])
    try {
      for (let chunk = await read(); chunk !== ''; chunk = await read()) yield Buffer.from(chunk, 'base64')
    } finally {
      // This fails only after the process has ended, which closes its files.
      await this.call(directory, 'close', [fd]).catch(() => {})
    }
  }

  private start(): ChildChannel<ReaderRequest, ReaderResponse> {
    if (processes.size >= MAX_PROCESSES)
      throw new Error(`${MAX_PROCESSES} processes are already reading backups. Try again later`)
    const program = [process.execPath, join(BUNDLE_DIR, 'cts-backup-reader.js')]
    const child = spawn('setpriv', ['--pdeathsig', 'KILL', ...program], {
      stdio: ['pipe', 'pipe', 'inherit'],
    })
    this.child = child
    this.channel = new ChildChannel(child)
    this.ready = this.channel.receive(START_TIMEOUT_MS)
    processes.set(child, undefined)
    child.once('close', () => processes.delete(child))
    return this.channel
  }
}

/** Resolves if a backup directory starts to hang, and to undefined after the signal has aborted. */
export async function waitForHungDirectory(
  { backup, olderBackups, historyBackups }: InstallPaths,
  signal: AbortSignal,
): Promise<BackupDirectoryError | undefined> {
  using reader = new BackupReader()
  signal.addEventListener('abort', () => reader[Symbol.dispose](), { once: true })
  while (await delay(WATCH_INTERVAL_MS, true, { signal }).catch(() => false)) {
    for (const directory of [backup, olderBackups, historyBackups]) {
      const error = await reader.probe(directory, WATCH_TIMEOUT_MS).catch((error: unknown) => error)
      // A backup reports other errors itself.
      if (error instanceof BackupDirectoryError && error.failure === undefined) return error
    }
  }
  return undefined
}
