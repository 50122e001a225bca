import type { Redis } from 'ioredis'
import type {
  RestoreMode,
  RestoreStagingStep,
  RestoreStagingTarget,
  StagedRedisWrite,
} from '../../protocol/cluster/restore-staging.ts'
import { listRestoreItems } from '../../settings/restore-rules.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'
import { isScalarChosen, readScalarSetting } from '../../store/settings/scalar.ts'
import { scanKeys } from './store-summary.ts'

/** Entries per read and write: few enough not to block either Redis. */
const PAGE_SIZE = 500
/** Most keys are small, so round trips dominate unless keys are copied concurrently. */
const MAX_CONCURRENT_KEYS = 32
/** Interval for waiting for a replica, whose output buffer must not overflow. */
const PROGRESS_INTERVAL_MS = 500
/** Time for a replica to acknowledge the staged data. */
export const STAGING_REPLICA_TIMEOUT_MS = 10_000

/** The staging area in the local Redis, which must be the master. */
export class LocalRestoreStaging implements RestoreStagingTarget {
  private readonly master: Redis
  private readonly prefix: string
  private readonly hasReplicas: boolean

  /**
   * @param master an admin connection
   * @param clusterPrefix this cluster's key prefix
   * @param hasReplicas if true, at least one replica must acknowledge each step
   */
  constructor(master: Redis, clusterPrefix: string, hasReplicas: boolean) {
    this.master = master
    this.prefix = buildStoreKeys(clusterPrefix).staged
    this.hasReplicas = hasReplicas
  }

  async step(step: RestoreStagingStep, id: string): Promise<void> {
    await this.master.call('FCALL', 'netq_restore', 0, step, id)
    if (this.hasReplicas && Number(await this.master.call('WAIT', 1, STAGING_REPLICA_TIMEOUT_MS)) < 1)
      throw new Error(
        `no replica acknowledged the staged backup within ${STAGING_REPLICA_TIMEOUT_MS / 1000} s`,
      )
  }

  async write(commands: readonly StagedRedisWrite[], id: string): Promise<void> {
    const pipeline = this.master.pipeline()
    for (const [name, key, ...args] of commands) pipeline.call(name, this.prefix + key, ...args)
    // This step removes the writes again if their restore was dropped while it stalled.
    pipeline.call('FCALL', 'netq_restore', 0, 'stage', id)
    for (const [error] of (await pipeline.exec()) ?? []) if (error) throw error
  }
}

export interface RestoreStagingRequest {
  /** The Redis that has the backup loaded; `prefix` is its key prefix. */
  readonly from: Redis
  readonly prefix: string
  readonly to: RestoreStagingTarget
  readonly id: string
  /** The default is `data`. */
  readonly mode?: RestoreMode
  /** Called before each write. Throws to abandon the staging. */
  readonly requireWanted?: () => void
}

/**
 * Copies a backup into the store under staging keys (store/lua/restore.lua). It uses commands instead of DUMP
 * and RESTORE, because a log of gigabytes would block Redis and exceed its 512 MB limit. Rejects on any
 * failure; the master's cts-auth then drops the staged data.
 * @returns the number of keys
 */
export async function stageBackupForRestore(staging: RestoreStagingRequest): Promise<number> {
  const { from, prefix } = staging
  const stager = new Stager(staging)
  const backupKeys = buildStoreKeys(prefix)
  // The cluster's identity, its roles and any restore in progress at backup time are not restored.
  const done = new Set([backupKeys.cluster, backupKeys.roles])
  const excludedCount = done.size
  await stager.step('begin')
  for await (const keys of scanKeys(from, `${prefix}[dc]:*`)) {
    const newKeys = [...new Set(keys)].filter((key) => !done.has(key))
    for (const key of newKeys) done.add(key)
    for (let i = 0; i < newKeys.length; i += MAX_CONCURRENT_KEYS)
      await Promise.all(newKeys.slice(i, i + MAX_CONCURRENT_KEYS).map((key) => stager.copy(key)))
  }
  const backup = { redis: from, keys: backupKeys }
  const writes: StagedRedisWrite[] = [['HSET', 'c:cluster', 'mode', staging.mode ?? 'data']]
  for (const { rule, key, scalar } of listRestoreItems()) {
    if (!scalar || rule !== 'adopt') continue
    writes.push(['HSET', key, scalar.name, await readScalarSetting(backup, scalar)])
    if (await isScalarChosen(backup, scalar)) writes.push(['HSET', key, `${scalar.name}-chosen`, '1'])
  }
  await staging.to.write(writes, staging.id)
  await stager.step('ready')
  return done.size - excludedCount
}

/** Stages the end of a drill, which is the restore of an empty store. */
export async function stageDrillEnd(to: RestoreStagingTarget, id: string): Promise<void> {
  await to.step('begin', id)
  await to.write([['HSET', 'c:cluster', 'mode', 'end-drill']], id)
  await to.step('ready', id)
}

class Stager {
  private readonly staging: RestoreStagingRequest
  private lastProgressAt = 0

  constructor(staging: RestoreStagingRequest) {
    this.staging = staging
  }

  async step(step: RestoreStagingStep): Promise<void> {
    await this.staging.to.step(step, this.staging.id)
    this.lastProgressAt = Date.now()
  }

  async copy(key: string): Promise<void> {
    const { from, prefix } = this.staging
    const target = key.slice(prefix.length)
    const type = await from.type(key)
    if (type === 'string') await this.write([['SET', target, (await from.getBuffer(key))!]])
    else if (type === 'hash') await this.copyCollection('HSCAN', key, 'HSET', target)
    else if (type === 'set') await this.copyCollection('SSCAN', key, 'SADD', target)
    else if (type === 'stream') await this.copyStream(key, target)
    else if (type !== 'none') throw new Error(`key ${target} in the backup has the unsupported type ${type}`)
  }

  private async copyCollection(
    read: string,
    key: string,
    add: StagedRedisWrite[0],
    target: string,
  ): Promise<void> {
    let cursor = '0'
    do {
      const reply = await this.staging.from.callBuffer(read, key, cursor, 'COUNT', PAGE_SIZE)
      const [next, items] = reply as [Buffer, Buffer[]]
      cursor = next.toString()
      // HSCAN returns a small hash whole, despite COUNT. Split at even offsets to keep fields with values.
      for (let i = 0; i < items.length; i += 2 * PAGE_SIZE)
        await this.write([[add, target, ...items.slice(i, i + 2 * PAGE_SIZE)]])
    } while (cursor !== '0')
  }

  /** Preserves the entry IDs and the last generated ID, so that new entries also sort after trimmed ones. */
  private async copyStream(key: string, target: string): Promise<void> {
    const { from } = this.staging
    let after = '-'
    let writing: Promise<void> | undefined
    for (;;) {
      const reading = from.callBuffer('XRANGE', key, after, '+', 'COUNT', PAGE_SIZE)
      const [reply] = await Promise.all([reading, writing])
      const entries = reply as [Buffer, Buffer[]][]
      if (entries.length === 0) break
      writing = this.write(entries.map(([id, fields]): StagedRedisWrite => ['XADD', target, id, ...fields]))
      after = `(${entries.at(-1)![0]}`
    }
    if (after === '-') return
    const info = (await from.xinfo('STREAM', key)) as unknown[]
    await this.write([['XSETID', target, String(info[info.indexOf('last-generated-id') + 1])]])
  }

  private async write(commands: readonly StagedRedisWrite[]): Promise<void> {
    this.staging.requireWanted?.()
    await this.staging.to.write(commands, this.staging.id)
    if (Date.now() - this.lastProgressAt < PROGRESS_INTERVAL_MS) return
    this.lastProgressAt = Date.now()
    await this.step('stage')
  }
}
