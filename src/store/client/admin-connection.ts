import type { Redis } from 'ioredis'
import { readAdminPassword } from '../../base/config/secrets.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { connectRedis, type RedisConnectOptions } from './connection.ts'
import { ADMIN_USER } from './constants.ts'

/**
 * Connects to the local Redis or Sentinel as the administrator, over the unix socket. The caller must
 * disconnect.
 */
export async function connectAsAdmin(
  paths: InstallPaths,
  service: 'redis' | 'sentinel',
  timeouts: Pick<RedisConnectOptions, 'connectMs' | 'commandMs'> = {},
): Promise<Redis> {
  const redis = await connectRedis({
    path: service === 'redis' ? paths.redisSocket : paths.sentinelSocket,
    login: { username: ADMIN_USER, password: readAdminPassword(paths) ?? '' },
    ...timeouts,
  })
  // Exempt this connection from eviction when clients together use too much memory.
  await redis.call('CLIENT', 'NO-EVICT', 'ON').catch(() => {})
  return redis
}
