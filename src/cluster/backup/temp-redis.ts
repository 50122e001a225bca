import { type ChildProcess, spawn } from 'node:child_process'
import {
  chownSync,
  closeSync,
  createReadStream,
  createWriteStream,
  mkdirSync,
  openSync,
  readFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { Transform } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createGunzip } from 'node:zlib'
import type { Redis } from 'ioredis'
import {
  readServiceAccount,
  removeAsServiceUser,
  serviceUserCommandPrefix,
} from '../../base/platform/accounts.ts'
import { hasSystemd } from '../../base/platform/daemon/systemd.ts'
import { type FileOwner, listDirectory, openUntrustedFile } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { readLiveProcess } from '../../base/platform/process-identity.ts'
import { findEngineProgram } from '../../base/platform/store-engine.ts'
import { type AofEncoding, checkAofFile, readAofEncoding } from '../../store/aof/format.ts'
import { connectRedis } from '../../store/client/connection.ts'
import { RedisInfo } from '../../store/client/redis-info.ts'
import { findEmbeddedKey } from './embedded-key.ts'
import { openBackup } from './encryption.ts'
import type { BackupReader } from './reader.ts'
import { readSpareDiskBytes } from './retention.ts'

/** Free disk space is checked at this interval while unpacking. */
const SPACE_CHECK_INTERVAL_BYTES = 16 << 20
const LOAD_POLL_INTERVAL_MS = 50
/** While loading, Redis responds only between chunks of data. */
const COMMAND_TIMEOUT_MS = 30_000
const SOCKET_NAME = 's'
/** The size of `sun_path`, less the terminating NUL. */
const MAX_SOCKET_PATH_BYTES = 107
/** PrivateTmp and ProtectHome in cts-auth.service hide these. */
const HIDDEN_DIRECTORIES = ['/tmp/', '/var/tmp/', '/home/', '/root/']

/**
 * A private Redis for inspecting a backup. It runs in its own directory, on a Unix socket, and dies with its
 * parent process. Its files are never adopted by the store.
 */
export class TempRedis {
  readonly directory: string
  /** The secrets key that the unpacked backup includes. */
  embeddedKey: string | undefined
  private readonly file: string
  private readonly logPath: string
  private readonly paths: InstallPaths
  private readonly account: FileOwner | undefined
  /** Command prefix that drops root privileges for programs that read the backup. */
  private readonly runAsPrefix: readonly string[]
  private child: ChildProcess | undefined
  private redis: Redis | undefined
  private directoryFd: number | undefined
  private ended = false
  private encoding: AofEncoding | undefined

  private constructor(directory: string, paths: InstallPaths) {
    this.directory = directory
    this.file = join(directory, 'appendonly.aof')
    this.logPath = join(directory, 'log')
    this.paths = paths
    this.account = readServiceAccount(paths)
    this.runAsPrefix = serviceUserCommandPrefix(paths)
  }

  static create(paths: InstallPaths): TempRedis {
    const self = readLiveProcess(process.pid)!
    const parent = getTempParent(paths)
    mkdirSync(parent, { recursive: true, mode: 0o750 })
    removeOrphanedTempFiles(paths)
    const directory = join(parent, `${self.pid}-${self.started}-${Date.now().toString(36)}`)
    mkdirSync(directory, { mode: 0o700 })
    return new TempRedis(directory, paths)
  }

  /**
   * Unpacks a backup. Rejects if it is not a complete gzip file of Redis data, or if disk space runs out.
   * @param identities the private keys for an encrypted backup
   * @param reader see `openBackup`
   * @returns the uncompressed size in bytes
   */
  async unpack(path: string, identities: readonly string[] = [], reader?: BackupReader): Promise<number> {
    const { directory } = this
    let bytes = 0
    let checkedAt = -SPACE_CHECK_INTERVAL_BYTES
    const spaceGuard = new Transform({
      async transform(chunk: Buffer, _, done) {
        bytes += chunk.length
        if (bytes - checkedAt >= SPACE_CHECK_INTERVAL_BYTES) {
          checkedAt = bytes
          const spareBytes = await readSpareDiskBytes(directory).catch(() => 0)
          const problem = `not enough disk space to unpack ${path} in ${directory}: free up space on that disk`
          if (spareBytes < SPACE_CHECK_INTERVAL_BYTES) return done(new Error(problem))
        }
        done(null, chunk)
      },
    })
    try {
      await pipeline(
        await openBackup(path, identities, reader),
        (chunks: AsyncIterable<Uint8Array>) => this.noteEmbeddedKey(chunks),
        createGunzip(),
        spaceGuard,
        createWriteStream(this.file, { flags: 'wx', mode: 0o600 }),
      )
    } catch (error) {
      const isSandboxed = this.paths.root === '/' && hasSystemd()
      throw new Error(explainUnpackError(path, error as NodeJS.ErrnoException, isSandboxed), { cause: error })
    }
    this.encoding = readAofEncoding(this.file)
    if (this.encoding === undefined)
      throw new Error(`${path} is not a backup: it does not contain Redis data`)
    return bytes
  }

  /** Starts Redis on the unpacked data. Rejects if Redis cannot load all of it. */
  async load(path: string): Promise<Redis> {
    const socket = this.resolveSocketPath()
    const settings = {
      port: '0',
      // Relative to `dir`.
      unixsocket: SOCKET_NAME,
      unixsocketperm: '700',
      dir: this.directory,
      logfile: this.logPath,
      appendonly: 'yes',
      appendfsync: 'no',
      save: '',
      'aof-load-truncated': 'no',
      'auto-aof-rewrite-percentage': '0',
    }
    const argv = Object.entries(settings).flatMap(([name, value]) => [`--${name}`, value])
    this.chownToService([this.file])
    // Redis dies with this process, even after a SIGKILL.
    const server = ['setpriv', '--pdeathsig', 'KILL', findEngineProgram('server'), ...argv]
    const [command = '', ...rest] = [...this.runAsPrefix, ...server]
    this.child = spawn(command, rest, { stdio: 'ignore' })
    this.child.once('error', () => this.end())
    this.child.once('exit', () => this.end())
    for (;;) {
      if (this.ended) throw new Error(`${path} cannot be loaded: ${this.explainLoadFailure()}`)
      try {
        this.redis ??= await connectRedis({ path: socket, commandMs: COMMAND_TIMEOUT_MS })
        if (new RedisInfo(await this.redis.info('persistence')).text('loading') === '0') return this.redis
      } catch {
        this.redis?.disconnect()
        this.redis = undefined
      }
      await new Promise((resolve) => setTimeout(resolve, LOAD_POLL_INTERVAL_MS))
    }
  }

  /**
   * Checks the unpacked data without the memory needed to load it. Rejects if it is corrupt.
   * @param baseBytes the offset at which the increments start
   */
  async checkWithoutLoading(path: string, baseBytes: number): Promise<void> {
    const files = [this.file]
    if (this.encoding === 'valkey-rdb') {
      // The checker stops at the end of Valkey's RDB, so the increments need a file of their own.
      const increments = join(this.directory, 'increments.aof')
      await pipeline(
        createReadStream(this.file, { start: baseBytes }),
        createWriteStream(increments, { flags: 'wx', mode: 0o600 }),
      )
      files.push(increments)
    }
    this.chownToService(files)
    for (const file of files) {
      const result = await checkAofFile(file, this.runAsPrefix)
      if (result === 'corrupt')
        throw new Error(`${path} is corrupt: redis-check-aof could not read the entire file`)
      if (result === 'newer-format')
        throw new Error(
          `${path} was not verified: it was created by a newer Redis or Valkey than the installed one`,
        )
      if (result === 'unknown') throw new Error(`${path} was not verified: redis-check-aof did not finish`)
    }
  }

  async close(): Promise<void> {
    this.redis?.disconnect()
    if (this.directoryFd !== undefined) closeSync(this.directoryFd)
    this.directoryFd = undefined
    if (this.child && !this.ended) {
      const gone = new Promise((resolve) => this.child!.once('exit', resolve))
      this.child.kill('SIGKILL')
      await gone
    }
    removeAsServiceUser(this.paths, this.directory)
  }

  private async *noteEmbeddedKey(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    let isFirst = true
    for await (const chunk of chunks) {
      if (isFirst) this.embeddedKey = findEmbeddedKey(Buffer.from(chunk))
      isFirst = false
      yield chunk
    }
  }

  /** Goes through a file descriptor if the path is too long for a socket, as in a demo in a deep checkout. */
  private resolveSocketPath(): string {
    const path = join(this.directory, SOCKET_NAME)
    if (Buffer.byteLength(path) <= MAX_SOCKET_PATH_BYTES) return path
    this.directoryFd ??= openSync(this.directory, 'r')
    return `/proc/self/fd/${this.directoryFd}/${SOCKET_NAME}`
  }

  /** Gives the files to the service user, because untrusted data is about to be parsed under that account. */
  private chownToService(files: readonly string[]): void {
    const { account } = this
    if (!account) return
    for (const path of [...files, this.directory]) chownSync(path, account.uid, account.gid)
  }

  private end(): void {
    this.ended = true
  }

  /** Follows no symlink: the service user owns the directory, and root may see the output. */
  private readLog(): string {
    try {
      const file = openUntrustedFile(this.logPath)
      try {
        return readFileSync(file, 'utf8')
      } finally {
        closeSync(file)
      }
    } catch {
      return ''
    }
  }

  /** Translates known errors in the Redis log, or else returns its last line. */
  private explainLoadFailure(): string {
    const text = this.readLog()
    if (/Can't handle RDB format version/.test(text))
      return 'it was created by a newer version of Redis than this server runs. Restore it on a server that has that version'
    if (this.encoding === 'valkey-rdb' && !/Valkey/.test(text))
      return 'it was created by Valkey 9 or later, whose format Redis cannot read. Install Valkey to restore it'
    if (/Unexpected end of file|Short read|truncated/i.test(text)) return 'it is truncated'
    if (/Bad file format/.test(text)) return 'it is corrupt'
    const [last = 'Redis did not start'] = text.trim().split('\n').slice(-1)
    return last.replace(/^.*? [*#.-] /, '')
  }
}

function explainUnpackError(path: string, error: NodeJS.ErrnoException, isSandboxed: boolean): string {
  const isHidden = isSandboxed && HIDDEN_DIRECTORIES.some((directory) => path.startsWith(directory))
  if (isHidden && (error.code === 'ENOENT' || error.code === 'EACCES'))
    return `${path} is in a directory that the netq services cannot access. Copy the backup elsewhere, such as /srv`
  if (error.code === 'ENOENT') return `${path} does not exist`
  if (error.code === 'ELOOP') return `${path} is a symbolic link: specify its target instead`
  if (error.code === 'EACCES') return `${path} cannot be read: permission denied`
  if (error.code === 'ENOSPC') return `not enough disk space to unpack ${path}: free up space on this server`
  if (error.code === 'Z_BUF_ERROR') return `${path} is truncated`
  if (error.message === 'incorrect header check') return `${path} is not a backup: it is not a gzip file`
  if (error.code?.startsWith('Z_')) return `${path} is corrupt: it cannot be unpacked (${error.message})`
  return error.message
}

/** Root works under a root-owned directory, where no other user can plant a symlink. */
const getTempParent = (paths: InstallPaths) =>
  readServiceAccount(paths) ? paths.restoreTempDir : paths.backupTempDir

/** Removes the unpacked, and therefore unencrypted, backups that killed processes of this user left. */
export function removeOrphanedTempFiles(paths: InstallPaths): void {
  const parent = getTempParent(paths)
  for (const name of listDirectory(parent))
    if (isOrphaned(name)) removeAsServiceUser(paths, join(parent, name))
}

/** Returns true if the directory, named `<pid>-<started>-<time>`, belongs to a process that has exited. */
function isOrphaned(name: string): boolean {
  const [pid, started] = name.split('-')
  return readLiveProcess(Number(pid))?.started !== started
}
