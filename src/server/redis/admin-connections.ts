import type { Redis } from 'ioredis'
import type { ClusterSecrets } from '../../config/secrets.ts'
import type { Paths } from '../../platform/paths.ts'
import { connectAsAdmin } from '../../store/client/admin-connection.ts'
import { LocalRedisConnection } from '../../store/client/local-connection.ts'

/** Calls a function of the library. Rejects with a sentence where Redis refuses because it has no replica. */
export async function callStoreFunction(redis: Redis, name: string, ...args: string[]): Promise<unknown> {
  try {
    return await redis.call('FCALL', name, 0, ...args)
  } catch (error) {
    if (/^NOREPLICAS/.test((error as Error).message)) {
      throw new Error('no replica is connected: the master rejects writes to prevent split brain')
    }
    throw error
  }
}

/** The fields of a reply that has names and values in turns. */
export function parseFieldPairs(flat: readonly string[]): Map<string, string> {
  const map = new Map<string, string>()
  for (let i = 0; i + 1 < flat.length; i += 2) map.set(flat[i]!, flat[i + 1]!)
  return map
}

/** Shorter than the others wait for this server's report: a frozen Sentinel is then seen as just that. */
const TIMEOUTS = { connectMs: 300, commandMs: 500 }
/** For a backup that is brought into the store: 50,000 keys take half a second. */
const LONG_TIMEOUTS = { commandMs: 30_000 }

/** cts-auth's connections to the Redis and the Sentinel of its own server, as their administrator. */
export class AdminConnections {
  readonly address: string
  readonly paths: Paths
  private readonly toRedis: LocalRedisConnection<ClusterSecrets>
  private readonly toRedisSlow: LocalRedisConnection<ClusterSecrets>
  private readonly toSentinel: LocalRedisConnection<ClusterSecrets>

  /**
   * @param secrets those of now: with others, as of a cluster that this server joins, the connections are
   * made again
   * @param onRedisLost told when the connection to Redis ends: it may have died
   */
  constructor(
    paths: Paths,
    address: string | undefined,
    secrets: () => ClusterSecrets,
    onRedisLost: () => void = () => {},
  ) {
    this.address = address ?? '127.0.0.1'
    this.paths = paths
    const createConnection = (
      service: 'redis' | 'sentinel',
      timeouts: { connectMs?: number; commandMs: number },
    ) =>
      new LocalRedisConnection(secrets, (secrets) =>
        connectAsAdmin({ paths, address, secrets }, service, timeouts),
      )
    this.toRedis = new LocalRedisConnection(secrets, async (secrets) => {
      const redis = await connectAsAdmin({ paths, address, secrets }, 'redis', TIMEOUTS)
      redis.once('end', onRedisLost)
      return redis
    })
    this.toRedisSlow = createConnection('redis', LONG_TIMEOUTS)
    this.toSentinel = createConnection('sentinel', TIMEOUTS)
  }

  async redis(): Promise<Redis> {
    return (await this.toRedis.get()).redis
  }

  async sentinel(): Promise<Redis> {
    return (await this.toSentinel.get()).redis
  }

  /** For commands that may take long, up to half a minute. */
  async redisWithLongTimeout(): Promise<Redis> {
    return (await this.toRedisSlow.get()).redis
  }

  close(): void {
    this.toRedis.close()
    this.toRedisSlow.close()
    this.toSentinel.close()
  }
}
