import type { Redis } from 'ioredis'
import { buildStoreKeys } from '../../store/client/keys.ts'
import { RedisInfo } from '../../store/client/redis-info.ts'
import { readOldFormat } from '../../store/migrations/read.ts'
import { AofSnapshot } from './aof-snapshot.ts'

const POLL_INTERVAL_MS = 1000
/** A rewrite forks Redis, and would fail again on a full disk. */
const RETRY_INTERVAL_MS = 60_000

/** Connects as the administrator. */
type StoreOpener = () => Promise<{ readonly redis: Redis; readonly prefix: string }>

/**
 * Has the local Redis rewrite its append-only file after the migration, because the file still has the
 * secrets in clear text. Each server has its own file, and makes no backup until then.
 */
export class ClearTextRewriter {
  private readonly openStore: StoreOpener
  private readonly dataDirectory: string
  private isClean = false

  constructor(openStore: StoreOpener, dataDirectory: string) {
    this.openStore = openStore
    this.dataDirectory = dataDirectory
  }

  /** @returns the delay until the next call, in milliseconds */
  async poll(): Promise<number> {
    // The control loop reports a Redis that is down or cannot write.
    const delayMs = await this.step().catch(() => POLL_INTERVAL_MS)
    return this.isClean ? Infinity : delayMs
  }

  private async step(): Promise<number> {
    const { redis, prefix } = await this.openStore()
    const store = { redis, keys: buildStoreKeys(prefix) }
    if ((await readOldFormat(store)) !== undefined) {
      this.isClean = false
      return POLL_INTERVAL_MS
    }
    // An empty replica has yet to get its store.
    if (this.isClean || !(await redis.hexists(store.keys.cluster, 'format'))) return POLL_INTERVAL_MS
    const info = new RedisInfo(await redis.info('persistence'))
    if (info.text('aof_rewrite_in_progress') === '1') return POLL_INTERVAL_MS
    const aof = await AofSnapshot.openWhenFlushed(redis, this.dataDirectory)
    this.isClean = !(await aof.hasClearTextSecrets(prefix).finally(() => aof.close()))
    if (!this.isClean) await redis.bgrewriteaof()
    return info.text('aof_last_bgrewrite_status') === 'err' ? RETRY_INTERVAL_MS : POLL_INTERVAL_MS
  }
}
