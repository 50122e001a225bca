import type { Redis } from 'ioredis'
import { type ClusterSecrets, readAdminPassword } from '../../base/config/secrets.ts'
import { readIfRegularFile } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { connectRedis, type RedisConnectOptions } from './connection.ts'
import { ADMIN_USER, LEGACY_ADMIN_USER, REDIS_PORT, SENTINEL_PORT } from './constants.ts'

/** The paths, address and secrets needed to administer the local Redis and Sentinel. */
interface AdminConnectionContext {
  readonly paths: InstallPaths
  readonly address: string | undefined
  readonly secrets: Pick<ClusterSecrets, 'legacyAdmin'> | undefined
}

/**
 * Connects to the local Redis or Sentinel as the administrator, over the unix socket. The caller must
 * disconnect. A process still running from the first build of 0.1.0 has no socket, and is reached at this
 * server's address.
 */
export async function connectAsAdmin(
  { paths, address, secrets }: AdminConnectionContext,
  service: 'redis' | 'sentinel',
  timeouts: Pick<RedisConnectOptions, 'connectMs' | 'commandMs'> = {},
): Promise<Redis> {
  const isRedis = service === 'redis'
  const target = hasAdminSocket(paths, service)
    ? {
        path: isRedis ? paths.redisSocket : paths.sentinelSocket,
        login: { username: ADMIN_USER, password: readAdminPassword(paths) ?? '' },
      }
    : {
        host: address ?? '127.0.0.1',
        port: isRedis ? REDIS_PORT : SENTINEL_PORT,
        login: { username: LEGACY_ADMIN_USER, password: secrets?.legacyAdmin ?? '' },
      }
  const redis = await connectRedis({ ...target, ...timeouts })
  // Exempt this connection from eviction when clients together use too much memory.
  await redis.call('CLIENT', 'NO-EVICT', 'ON').catch(() => {})
  return redis
}

/**
 * Checks whether the process was last started with a unix socket, as it is from protocol 2 on. Only a
 * complete config file without `unixsocket` indicates that build: if the file is missing or corrupt, the
 * running process still has its socket.
 */
export function hasAdminSocket(paths: InstallPaths, service: 'redis' | 'sentinel'): boolean {
  const config = readIfRegularFile(service === 'redis' ? paths.redisConfig : paths.sentinelConfig) ?? ''
  return /^unixsocket /m.test(config) || !/^port \d+$/m.test(config)
}

/** Checks the config file, which Redis rewrites at runtime, for whether the local Redis accepts only TLS. */
export function isRedisTlsOnly({ redisConfig }: Pick<InstallPaths, 'redisConfig'>): boolean {
  return /^port 0$/m.test(readIfRegularFile(redisConfig) ?? '')
}
