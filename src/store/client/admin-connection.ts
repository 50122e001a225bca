import type { Redis } from 'ioredis'
import { type ClusterSecrets, readAdminPassword } from '../../config/secrets.ts'
import { readIfRegularFile } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import { connectRedis, type RedisConnectOptions } from './connection.ts'
import { ADMIN_USER, LEGACY_ADMIN_USER, REDIS_PORT, SENTINEL_PORT } from './constants.ts'

/** A server whose Redis and Sentinel are administered on its own machine. */
export interface AdminConnectionContext {
  readonly paths: Paths
  readonly address: string | undefined
  readonly secrets: Pick<ClusterSecrets, 'legacyAdmin'> | undefined
}

/**
 * A connection to the Redis or the Sentinel of this server as its administrator, over the unix socket; the
 * caller disconnects it. What build f0105f5 started, and has not been started since, has no such socket: it
 * is asked over this machine's own address. Rejects with one sentence.
 */
export async function connectAsAdmin(
  context: AdminConnectionContext,
  service: 'redis' | 'sentinel',
  timeouts: Pick<RedisConnectOptions, 'connectMs' | 'commandMs'> = {},
): Promise<Redis> {
  const redis = await connectRedis(buildAdminOptions(context, service, timeouts))
  // It is not among those that are ended when all connections together take too much memory.
  await redis.call('CLIENT', 'NO-EVICT', 'ON').catch(() => {})
  return redis
}

function buildAdminOptions(
  { paths, address, secrets }: AdminConnectionContext,
  service: 'redis' | 'sentinel',
  timeouts: Pick<RedisConnectOptions, 'connectMs' | 'commandMs'>,
): RedisConnectOptions {
  const isRedis = service === 'redis'
  if (hasAdminSocket(paths, service)) {
    const login = { username: ADMIN_USER, password: readAdminPassword(paths) ?? '' }
    return { path: isRedis ? paths.redisSocket : paths.sentinelSocket, login, ...timeouts }
  }
  return {
    host: address ?? '127.0.0.1',
    port: isRedis ? REDIS_PORT : SENTINEL_PORT,
    login: { username: LEGACY_ADMIN_USER, password: secrets?.legacyAdmin ?? '' },
    ...timeouts,
  }
}

/**
 * Whether what runs (or ran last) was started with a unix socket, as every build after f0105f5 does. Only a
 * whole file without one is that version's: one that is gone or damaged says nothing, and what runs still has
 * its socket.
 */
export function hasAdminSocket(paths: Paths, service: 'redis' | 'sentinel'): boolean {
  const config = readIfRegularFile(service === 'redis' ? paths.redisConfig : paths.sentinelConfig) ?? ''
  return /^unixsocket /m.test(config) || !/^port \d+$/m.test(config)
}

/** Whether the Redis of this server listens for TLS only: what it was started with, or has written since. */
export function isRedisTlsOnly({ redisConfig }: Pick<Paths, 'redisConfig'>): boolean {
  return /^port 0$/m.test(readIfRegularFile(redisConfig) ?? '')
}
