import type { Redis } from 'ioredis'
import type { ClusterSecrets } from '../../base/config/secrets.ts'
import { getBoundAddress } from '../../base/platform/net/server-addresses.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { connectAsAdmin } from '../../store/client/admin-connection.ts'
import { LocalRedisConnection } from '../../store/client/local-connection.ts'

/** Calls a function of the Lua library, and turns a NOREPLICAS error into a readable one. */
export async function callStoreFunction(redis: Redis, name: string, ...args: string[]): Promise<unknown> {
  try {
    return await redis.call('FCALL', name, 0, ...args)
  } catch (error) {
    if (!/^NOREPLICAS/.test((error as Error).message)) throw error
    throw new Error('no replica is connected: the master rejects writes to prevent split brain', {
      cause: error,
    })
  }
}

/** Parses a flat reply of alternating field names and values. */
export function parseFieldPairs(flat: readonly string[]): Map<string, string> {
  const map = new Map<string, string>()
  for (let i = 0; i + 1 < flat.length; i += 2) map.set(flat[i]!, flat[i + 1]!)
  return map
}

/** Below the peers' report timeout, so that a frozen Sentinel does not make the server look unreachable. */
const TIMEOUTS = { connectMs: 300, commandMs: 500 }
/** For restores: swapping 50,000 keys takes half a second. */
const LONG_TIMEOUTS = { commandMs: 30_000 }

/** What the control loop needs of the admin connections. */
export type LocalAdminConnections = Pick<
  AdminConnections,
  'address' | 'redis' | 'sentinel' | 'redisWithLongTimeout'
>

/** cts-auth's admin connections to the local Redis and Sentinel. */
export class AdminConnections {
  /** The announced address. */
  readonly address: string
  /** The address that Redis and Sentinel are bound to; undefined for all. */
  readonly boundAddress: string | undefined
  readonly paths: InstallPaths
  private readonly connectWithLongTimeout: () => Promise<Redis>
  private readonly toRedis: LocalRedisConnection<ClusterSecrets>
  private readonly toRedisSlow: LocalRedisConnection<ClusterSecrets>
  private readonly toSentinel: LocalRedisConnection<ClusterSecrets>

  /**
   * @param secrets returns the current secrets; the connections reopen when they change, as after a join
   * @param onLost called when the connection to Redis or Sentinel closes, which may mean that it died
   */
  constructor(
    paths: InstallPaths,
    address: string | undefined,
    secrets: () => ClusterSecrets,
    onLost: () => void = () => {},
    bindAddress?: string,
  ) {
    this.address = address ?? '127.0.0.1'
    this.boundAddress = getBoundAddress({ address, bindAddress })
    this.paths = paths
    const createWatchedConnection = (service: 'redis' | 'sentinel') =>
      new LocalRedisConnection(secrets, async () => {
        const redis = await connectAsAdmin(paths, service, TIMEOUTS)
        return redis.once('end', onLost)
      })
    this.toRedis = createWatchedConnection('redis')
    this.toSentinel = createWatchedConnection('sentinel')
    this.connectWithLongTimeout = () => connectAsAdmin(paths, 'redis', LONG_TIMEOUTS)
    this.toRedisSlow = new LocalRedisConnection(secrets, this.connectWithLongTimeout)
  }

  async redis(): Promise<Redis> {
    return (await this.toRedis.get()).redis
  }

  async sentinel(): Promise<Redis> {
    return (await this.toSentinel.get()).redis
  }

  /** For commands that may take up to 30 seconds. */
  async redisWithLongTimeout(): Promise<Redis> {
    return (await this.toRedisSlow.get()).redis
  }

  /** For commands that must not share their connection, such as WATCH. */
  async useOwnConnection(run: (redis: Redis) => Promise<void>): Promise<void> {
    const redis = await this.connectWithLongTimeout()
    await run(redis).finally(() => redis.disconnect())
  }

  close(): void {
    this.toRedis.close()
    this.toRedisSlow.close()
    this.toSentinel.close()
  }
}
