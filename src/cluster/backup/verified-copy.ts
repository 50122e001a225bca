import { rmSync } from 'node:fs'
import { freemem } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Redis } from 'ioredis'
import { requireSecretsKey } from '../../base/config/secrets-key.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { buildStoreKeys, STORE_FORMAT_VERSION } from '../../store/client/keys.ts'
import { RedisInfo } from '../../store/client/redis-info.ts'
import { AofSnapshot } from './aof-snapshot.ts'
import { encryptFile, readBackupRecipients } from './encryption.ts'
import { findCopyMismatch, readBackupSummary, readStoreSummary, type StoreSummary } from './store-summary.ts'
import { TempRedis } from './temp-redis.ts'

/** Memory that loading a copy needs, relative to the store's own. */
const COPY_MEMORY_FACTOR = 1.2
/** Rewriting a gigabyte takes about 10 s. */
const REWRITE_TIMEOUT_MS = 60_000
const REWRITE_POLL_INTERVAL_MS = 1000

interface CopyRequest {
  readonly paths: InstallPaths
  readonly store: Redis
  /** The cluster's key prefix. */
  readonly prefix: string
  /** Where the copy is written. The caller gives it its final name. */
  readonly target: string
  /** Called before anything is written; rejects if the disks cannot hold the copy. */
  reserveSpace(needs: readonly { directory: string; bytes: number }[]): Promise<void>
}

interface VerifiedCopy {
  readonly uncompressedBytes: number
  readonly agents: number
  /** The verification method, for the log. */
  readonly method: string
  readonly isEncrypted: boolean
}

/**
 * Copies the running store to a compressed file, verifies that file, and encrypts it if the cluster has
 * backup recipients. Both scheduled backups and the safety copy before a restore are made here. On any
 * failure the file is removed.
 */
export async function writeVerifiedCopy(request: CopyRequest): Promise<VerifiedCopy> {
  const { paths, store, prefix, target } = request
  const before = await readStoreSummary(store, prefix)
  // Read before the snapshot, so that a migration meanwhile cannot give old data the new label.
  const format = await store.hget(buildStoreKeys(prefix).cluster, 'format')
  const tempRedis = TempRedis.create(paths)
  let aof: AofSnapshot | undefined
  try {
    aof = await openSnapshot(request)
    const { bytes } = aof
    // Read after the snapshot, so that a replica's first sync cannot bring the data without the setting.
    const recipients = await readBackupRecipients(store, prefix)
    const isEncrypted = recipients.length > 0
    // Plaintext never enters the backup directories, which operators copy off the server at any time.
    const plainPath = isEncrypted ? join(tempRedis.directory, 'backup.gz') : target
    const directories = [tempRedis.directory, dirname(target), ...(isEncrypted ? [tempRedis.directory] : [])]
    await request.reserveSpace(directories.map((directory) => ({ directory, bytes })))
    await aof.writeTo(plainPath, format ?? STORE_FORMAT_VERSION)
    const method = await verify(store, plainPath, tempRedis, before, aof.baseBytes)
    if (isEncrypted) await encryptFile(plainPath, target, recipients, requireSecretsKey(paths))
    return { uncompressedBytes: bytes, agents: before.appliedByHost.size, method, isEncrypted }
  } catch (error) {
    rmSync(target, { force: true })
    throw error
  } finally {
    await aof?.close()
    await tempRedis.close()
  }
}

/** After the migration, it waits for the rewrite that cts-auth starts (clear-text-rewrite.ts). */
async function openSnapshot({ paths, store, prefix }: CopyRequest): Promise<AofSnapshot> {
  const deadline = performance.now() + REWRITE_TIMEOUT_MS
  do {
    const aof = await AofSnapshot.openWhenFlushed(store, paths.redisData)
    let isUsable = false
    try {
      isUsable = !(await aof.hasClearTextSecrets(prefix))
      if (isUsable) return aof
    } finally {
      if (!isUsable) await aof.close()
    }
    await delay(REWRITE_POLL_INTERVAL_MS)
  } while (performance.now() < deadline)
  throw new Error(
    'Redis has not rewritten its append-only file, which still has secrets in clear text: check that cts-auth is running, and see cts-redis.log',
  )
}

/**
 * Loads the copy and compares it with the store. Without the memory for a second store, the engine's checker
 * reads it instead; AofSnapshot has already compared its size with the size that Redis reports.
 */
async function verify(
  store: Redis,
  target: string,
  tempRedis: TempRedis,
  before: StoreSummary,
  baseBytes: number,
): Promise<string> {
  await tempRedis.unpack(target)
  const usedBytes = new RedisInfo(await store.info('memory')).requireNumber('used_memory')
  if (freemem() < COPY_MEMORY_FACTOR * usedBytes) {
    await tempRedis.checkWithoutLoading(target, baseBytes)
    return 'verified with redis-check-aof (not enough memory to load it)'
  }
  const copy = await readBackupSummary(await tempRedis.load(target), target)
  const difference = findCopyMismatch(copy, before, await readStoreSummary(store, before.prefix))
  if (difference !== undefined)
    throw new Error(`the backup does not match the store and was deleted: ${difference}`)
  return 'verified by loading it and comparing it with the store'
}
