import { type ClusterSecrets, deriveSecrets } from '../../config/secrets.ts'
import { readUsableMemoryBytes } from '../../platform/memory.ts'
import { type Paths, resolvePaths } from '../../platform/paths.ts'
import { REDIS_PORT, REPLICA_USER } from '../../store/client/constants.ts'
import { MAX_REPLICA_LAG_S } from '../../store/client/replication.ts'
import { buildRedisAcl } from './acl.ts'
import { formatConfigHash } from './config-hash.ts'
import { listBindAddresses } from './sockets.ts'
import { formatPortSettings } from './tls-conf.ts'

/** Where a fenced Redis looks for its master: nobody listens on port 1, so it stays a replica of nobody. */
export const FENCE_ADDRESS = { ip: '127.0.0.1', port: 1 } as const

/**
 * How many connections Redis and Sentinel have each. While more than half are taken, the addresses that hold
 * the most lose some (server/ratelimit/connection-limiter.ts).
 */
export const MAX_REDIS_CONNECTIONS = 10_000
/**
 * What everybody's connections may take together, in bytes: past it Redis ends those that take the most. It
 * comes on top of what the data may take, so that who connects takes nothing from them.
 */
const clientMemoryBytes = (memory: number) => Math.min(2 ** 31, Math.floor(memory / 8))
/**
 * What the stream of replication is kept of, in bytes, so that a replica that was away a moment needs no
 * whole copy. It counts as memory that is used: on a small machine it must not take what the data need.
 */
const backlogBytes = (memory: number) => Math.max(2 ** 20, Math.min(256 * 2 ** 20, Math.floor(memory / 8)))
/**
 * The longest argument of a command, in bytes: a batch has 1 MiB, and an entry of the log that a backup
 * brings back the rows before it, too. The room for one is taken as soon as it is announced.
 */
const REDIS_MAX_ARGUMENT_BYTES = 4 * 2 ** 20
/** The most that is kept of a connection before it is carried out. */
const MAX_QUERY_BUFFER_BYTES = 4 * REDIS_MAX_ARGUMENT_BYTES
/** A connection on which nothing is said for so many seconds is ended: twice the longest heartbeat. */
const REDIS_IDLE_SECONDS = 600

export interface RedisStartOptions {
  /** The server's own address; undefined before it has one (a single server listens on all). */
  readonly address: string | undefined
  /** A Redis is never started as a master: the one that is to be it is promoted once it is up. */
  readonly follow: 'nobody' | { readonly ip: string }
  readonly member: boolean
  /** Clear text is refused. */
  readonly onlyTls: boolean
}

/**
 * The whole of redis_6379.conf, rewritten before every start; what CONFIG REWRITE adds while it runs lives
 * until then. The values are those measured in docs/decisions/05-redis-settings.md.
 * @param limit how many bytes of memory the service of Redis may use, if that is known
 */
export function formatRedisConfig(
  paths: Paths,
  secrets: ClusterSecrets,
  admin: string,
  options: RedisStartOptions,
  limit = Number.POSITIVE_INFINITY,
): string {
  const memory = Math.min(readUsableMemoryBytes(), limit)
  return `# Written by cts-auth at every start of Redis; a change made here does not last.\n${REDIS_CONFIG_HASH}\n${formatRedisSettings(paths, secrets, admin, options, memory)}`
}

function formatRedisSettings(
  paths: Paths,
  secrets: ClusterSecrets,
  admin: string,
  options: RedisStartOptions,
  memory: number,
): string {
  const { address, follow } = options
  const lines = [
    ...formatPortSettings(REDIS_PORT, options.onlyTls, paths),
    address ? `bind ${listBindAddresses(address).join(' ')}` : 'bind * -::*',
    ...(address ? [`bind-source-addr ${address}`, `replica-announce-ip ${address}`] : []),
    `replica-announce-port ${REDIS_PORT}`,
    // The network's user is limited by its rights, not by where it comes from.
    'protected-mode no',
    `unixsocket ${paths.redisSocket}`,
    'unixsocketperm 700',
    'daemonize no',
    `dir ${paths.redisData}`,
    `logfile ${paths.logs.redis}`,
    'save ""',
    'appendonly yes',
    'appendfsync everysec',
    `min-replicas-to-write ${options.member ? 1 : 0}`,
    `min-replicas-max-lag ${MAX_REPLICA_LAG_S}`,
    'replica-priority 100',
    'replica-serve-stale-data yes',
    `repl-backlog-size ${backlogBytes(memory)}`,
    'repl-diskless-sync yes',
    'repl-diskless-sync-delay 0',
    'repl-diskless-load disabled',
    'repl-timeout 20',
    'repl-ping-replica-period 1',
    'client-output-buffer-limit replica 1gb 512mb 120',
    // Whoever is no replica and no subscriber: netqd reads large tables, and reads them at once.
    'client-output-buffer-limit normal 1gb 256mb 60',
    `proto-max-bulk-len ${REDIS_MAX_ARGUMENT_BYTES}`,
    `client-query-buffer-limit ${MAX_QUERY_BUFFER_BYTES}`,
    `timeout ${REDIS_IDLE_SECONDS}`,
    'tcp-keepalive 30',
    `maxmemory ${Math.floor(memory / 2) + clientMemoryBytes(memory)}`,
    `maxmemory-clients ${clientMemoryBytes(memory)}`,
    'maxmemory-policy noeviction',
    `maxclients ${MAX_REDIS_CONNECTIONS}`,
    'shutdown-timeout 10',
    `masteruser ${REPLICA_USER}`,
    `masterauth ${secrets.replica}`,
    ...buildRedisAcl(secrets, admin).map((user) => `user ${user}`),
  ]
  if (follow === 'nobody') lines.push(`replicaof ${FENCE_ADDRESS.ip} ${FENCE_ADDRESS.port}`)
  else lines.push(`replicaof ${follow.ip} ${REDIS_PORT}`)
  return `${lines.join('\n')}\n`
}

/** The settings of this version, whatever the server and its role; see isOfOthers. */
export const REDIS_CONFIG_HASH = formatConfigHash(
  formatRedisSettings(
    resolvePaths('/'),
    deriveSecrets(''),
    '',
    { address: undefined, follow: 'nobody', member: false, onlyTls: false },
    0,
  ),
  'netq-redis.service',
)
