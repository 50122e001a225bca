import { closeSync, createWriteStream } from 'node:fs'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { pipeline } from 'node:stream/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { createGzip } from 'node:zlib'
import type { Redis } from 'ioredis'
import { commitTempFile, openUntrustedFile } from '../../base/platform/files.ts'
import { isRewritingAfterSync } from '../../store/aof/flush.ts'
import { AOF_DIRECTORY, parseAofManifest, readAofManifest } from '../../store/aof/format.ts'
import { stripAofHoles } from '../../store/aof/repair.ts'
import { RedisInfo } from '../../store/client/redis-info.ts'
import { formatEncryptionMark } from '../../store/migrate-store.ts'
import { addFormatLabel } from './format-label.ts'

/** Redis may replace the files while they are being opened. */
const MAX_OPEN_ATTEMPTS = 20
const CHUNK_BYTES = 1 << 20
/** Redis delays AOF writes by up to 2 s on a slow disk. */
const FLUSH_TIMEOUT_MS = 5000
/** Rewriting a gigabyte takes about 10 s. */
const REWRITE_TIMEOUT_MS = 600_000
const REWRITE_POLL_INTERVAL_MS = 200

interface OpenFile {
  readonly handle: FileHandle
  readonly bytes: number
}

/**
 * A point-in-time view of a running Redis's append-only file: the immutable RDB base and the append-only
 * increments. Concatenated up to their sizes at that time, they form the single `appendonly.aof` of Redis
 * before version 7, which Redis still loads. Redis neither forks nor writes for it.
 */
export class AofSnapshot {
  private readonly files: readonly OpenFile[]

  private constructor(files: readonly OpenFile[]) {
    this.files = files
  }

  /**
   * Opens a snapshot that contains every write applied so far. Redis writes the AOF before it replies, unless
   * its disk is slow. Rejects if Redis cannot or does not flush.
   * @param dataDirectory Redis's `dir` setting
   */
  static async openWhenFlushed(redis: Redis, dataDirectory: string): Promise<AofSnapshot> {
    const rewriteDeadline = performance.now() + REWRITE_TIMEOUT_MS
    for (let deadline = performance.now() + FLUSH_TIMEOUT_MS; ; ) {
      const info = new RedisInfo(await redis.info('persistence'))
      if (info.text('aof_last_write_status') === 'err')
        throw new Error('Redis cannot write to disk, so its data cannot be copied: see cts-redis.log')
      // Until that rewrite ends, the files hold the data from before the sync.
      if (isRewritingAfterSync(info, join(dataDirectory, AOF_DIRECTORY))) {
        if (performance.now() > rewriteDeadline)
          throw new Error('Redis has not rewritten its append-only file after a full sync: see cts-redis.log')
        await delay(REWRITE_POLL_INTERVAL_MS)
        deadline = performance.now() + FLUSH_TIMEOUT_MS
        continue
      }
      let problem = `Redis has not flushed its writes to disk for ${FLUSH_TIMEOUT_MS / 1000} s`
      if (info.requireNumber('aof_buffer_length') === 0) {
        const expectedBytes = info.requireNumber('aof_current_size')
        const copy = await AofSnapshot.open(dataDirectory)
        // Fewer bytes mean a missing or truncated file, unless Redis has just rewritten the AOF.
        if (copy.bytes >= expectedBytes) return copy
        await copy.close()
        problem = `the append-only file has ${copy.bytes} bytes on disk, but Redis wrote ${expectedBytes}`
      }
      if (performance.now() > deadline) throw new Error(`${problem}: see cts-redis.log`)
      await delay(10)
    }
  }

  /** Rejects if the directory has no append-only file. */
  private static async open(dataDirectory: string): Promise<AofSnapshot> {
    const directory = join(dataDirectory, AOF_DIRECTORY)
    for (let attempt = 0; attempt < MAX_OPEN_ATTEMPTS; attempt++) {
      const handles: FileHandle[] = []
      try {
        const manifest = readAofManifest(directory)
        for (const name of parseAofManifest(manifest)) handles.push(await openUntrusted(directory, name))
        const files = await Promise.all(
          handles.map(async (handle) => ({ handle, bytes: (await handle.stat()).size })),
        )
        // Open files stay readable, and an unchanged manifest proves that they belong together.
        if (handles.length > 0 && readAofManifest(directory) === manifest) return new AofSnapshot(files)
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOENT') {
          await closeAll(handles)
          throw error
        }
      }
      await closeAll(handles)
    }
    throw new Error(
      `${directory} contains no Redis append-only file: check that Redis is running on this server`,
    )
  }

  get bytes(): number {
    return this.files.reduce((sum, { bytes }) => sum + bytes, 0)
  }

  /** The offset in the copy at which the increments start. */
  get baseBytes(): number {
    return this.files[0]?.bytes ?? 0
  }

  /** True if Redis has not rewritten the file since the migration that encrypted the secrets. */
  async hasClearTextSecrets(prefix: string): Promise<boolean> {
    const mark = Buffer.from(formatEncryptionMark(prefix))
    for (const file of this.files.slice(1)) {
      let tail: Buffer = Buffer.alloc(0)
      for await (const chunk of stripAofHoles(readChunks(file))) {
        const bytes = Buffer.concat([tail, chunk])
        if (bytes.includes(mark)) return true
        tail = bytes.subarray(-mark.length)
      }
    }
    return false
  }

  /** Writes the snapshot compressed and atomically, readable only by its owner and group. */
  async writeTo(path: string, storeFormat: string): Promise<void> {
    const tempPath = `${path}.new`
    try {
      // The fastest gzip level turns 98 MB into 40 MB. Compressing and loading dominate a run (7 s in total).
      await rm(tempPath, { force: true })
      const target = createWriteStream(tempPath, { flags: 'wx', mode: 0o640, flush: true })
      const label = (gzip: AsyncIterable<Buffer>) => addFormatLabel(gzip, storeFormat)
      await pipeline(() => this.chunks(), createGzip({ level: 1 }), label, target)
      commitTempFile(tempPath, path)
    } catch (error) {
      await rm(tempPath, { force: true })
      throw error
    }
  }

  async close(): Promise<void> {
    await closeAll(this.files.map(({ handle }) => handle))
  }

  private async *chunks(): AsyncGenerator<Buffer> {
    const [base, ...increments] = this.files
    if (base) yield* readChunks(base)
    for (const file of increments) yield* stripAofHoles(readChunks(file))
  }
}

async function* readChunks({ handle, bytes }: OpenFile): AsyncGenerator<Buffer> {
  for (let offset = 0; offset < bytes; ) {
    const chunk = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, bytes - offset))
    const { bytesRead } = await handle.read(chunk, 0, chunk.length, offset)
    if (bytesRead === 0) throw new Error('the append-only file was truncated while it was being read')
    yield chunk.subarray(0, bytesRead)
    offset += bytesRead
  }
}

/** The service user controls this directory, and during a restore the reader is root. */
async function openUntrusted(directory: string, name: string): Promise<FileHandle> {
  const file = openUntrustedFile(join(directory, name), true)
  try {
    return await open(`/proc/self/fd/${file}`)
  } finally {
    closeSync(file)
  }
}

async function closeAll(handles: readonly FileHandle[]): Promise<void> {
  await Promise.all(handles.map((handle) => handle.close()))
}
