import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Redis } from 'ioredis'
import { errorMessage } from '../../base/platform/log.ts'
import type { DataVersion } from '../../protocol/cluster/data-version.ts'
import type { ReplicationPosition } from '../../protocol/cluster/peer.ts'
import { RedisInfo } from '../client/redis-info.ts'
import { AofFlushError } from './flush-error.ts'
import { AOF_DIRECTORY } from './format.ts'
import { LiveAof } from './live-aof.ts'
import { NO_DATA_VERSION } from './synced-position.ts'

/**
 * After a full sync, a replica appends to this file, which it does not load until it has rewritten its base.
 */
const UNLISTED_INCREMENT = 'temp-appendonly.aof.incr'
const FIRST_POLL_MS = 2
const MAX_POLL_MS = 100

const readInfo = async (redis: Redis) =>
  new RedisInfo(await redis.info('server', 'replication', 'persistence'))

/** Returns a position that includes every write that this Redis has applied. */
export async function readReplicationPosition(redis: Redis): Promise<ReplicationPosition> {
  const info = await readInfo(redis)
  return { replid: info.text('master_replid') ?? '', offset: info.requireNumber('master_repl_offset') }
}

/**
 * Resolves once this Redis would load everything up to `position` after a power loss. Redis 7.0 does not
 * report what it has synced, so this waits until Redis has written the data, and then syncs the files itself.
 * @param dataDirectory Redis' `dir` setting
 * @param timeoutMs rejects if Redis has not written the data by then; the sync itself has no deadline
 * @param readVersion returns the version of the data in Redis, which is recorded with the synced position
 * @param files remembers the files between flushes, to notice more kinds of change
 */
export async function flushAof(
  redis: Redis,
  dataDirectory: string,
  position: ReplicationPosition,
  timeoutMs: number,
  readVersion: () => Promise<DataVersion> = async () => NO_DATA_VERSION,
  files = new LiveAof(join(dataDirectory, AOF_DIRECTORY)),
): Promise<void> {
  const deadline = performance.now() + timeoutMs
  let pollMs = FIRST_POLL_MS
  const waitOrThrow = async (problem: AofFlushError) => {
    if (performance.now() > deadline) throw problem
    await delay(pollMs)
    pollMs = Math.min(MAX_POLL_MS, 2 * pollMs)
  }
  for (;;) {
    const manifest = files.readManifest()
    // The version follows the INFO, so that it is at least that of `position`.
    const [first, version] = await Promise.all([readInfo(redis), readVersion().catch(() => undefined)])
    const problem = hasApplied(first, position) ? findObstacle(first, files) : createBehindError()
    if (problem !== undefined || !version) {
      await waitOrThrow(problem ?? new AofFlushError('behind', 'Redis is loading its data'))
      continue
    }
    // Redis postpones writes for up to 2 s while a sync is running. A busy Redis rarely has an empty buffer,
    // so wait for the bytes that were buffered at this point.
    const neededBytes = first.requireNumber('aof_current_size') + first.requireNumber('aof_buffer_length')
    for (;;) {
      const info = await readInfo(redis)
      // A rewrite has started or ended, so the sizes are not comparable. Redis has replied since the
      // directory was examined, so it cannot be halfway through replacing the files.
      if (files.readManifest() !== manifest) break
      if (info.requireNumber('aof_current_size') >= neededBytes) {
        if (await checkFiles(redis, files, manifest, info, version)) return
        break
      }
      await waitOrThrow(
        new AofFlushError('stalled', 'Redis has not written its buffer to the append-only file'),
      )
    }
    await waitOrThrow(new AofFlushError('stalled', 'Redis is replacing its append-only file'))
  }
}

/** Rejects if the files no longer hold what Redis has written. It confirms nothing. */
export async function verifyAof(redis: Redis, files: LiveAof): Promise<void> {
  const manifest = files.readManifest()
  const info = await readInfo(redis)
  const obstacle = findObstacle(info, files)
  if (obstacle) throw obstacle
  if (!(await checkFiles(redis, files, manifest, info))) throw createBehindError()
}

/**
 * Verifies the files, and with a version also syncs and records them.
 * @param manifest read before `info`
 * @returns false if Redis itself has changed the files in the meantime
 */
async function checkFiles(
  redis: Redis,
  files: LiveAof,
  manifest: string,
  info: RedisInfo,
  version?: DataVersion,
): Promise<boolean> {
  const runId = info.text('run_id') ?? ''
  try {
    await files.check({ runId, manifest, writtenBytes: info.requireNumber('aof_current_size') }, version)
    return true
  } catch (error) {
    // Once Redis has replied, it has finished any replacement that was under way.
    const obstacle = findObstacle(await readInfo(redis), files)
    if (obstacle || files.readManifest() !== manifest) return false
    throw error instanceof AofFlushError ? error : new AofFlushError('failed', errorMessage(error))
  }
}

const createBehindError = () => new AofFlushError('behind', 'Redis has not received the data')

/** Returns the reason why the files in the manifest cannot hold the data in memory yet, if there is one. */
function findObstacle(info: RedisInfo, { directory }: LiveAof): AofFlushError | undefined {
  if (info.number('loading') === 1) return createBehindError()
  if (info.requireNumber('aof_enabled') === 0 || info.text('aof_last_write_status') === 'err')
    return new AofFlushError('stalled', 'Redis cannot write its append-only file')
  return isRewritingAfterSync(info, directory)
    ? new AofFlushError('rewriting', 'Redis is rewriting its append-only file after a full sync')
    : undefined
}

/** True while the manifest in `directory` still lists the files from before a full sync. */
export function isRewritingAfterSync(info: RedisInfo, directory: string): boolean {
  return (
    info.number('aof_rewrite_scheduled') === 1 ||
    (info.number('aof_rewrite_in_progress') === 1 && existsSync(join(directory, UNLISTED_INCREMENT)))
  )
}

/** A promotion starts a new replication ID, which shares the previous one's writes up to an offset. */
function hasApplied(info: RedisInfo, { replid, offset }: ReplicationPosition): boolean {
  if (info.text('master_replid') === replid) return info.requireNumber('master_repl_offset') >= offset
  return info.text('master_replid2') === replid && info.requireNumber('second_repl_offset') > offset
}
