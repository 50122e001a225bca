import { createHash } from 'node:crypto'
import { lstatSync } from 'node:fs'
import { dirname } from 'node:path'
import { type ClusterSecrets, deriveSecrets } from '../../base/config/secrets.ts'
import { readFileIfExists, readIfRegularFile } from '../../base/platform/files.ts'
import {
  ALL_ADDRESSES,
  getBoundAddress,
  getListenAddress,
  type ServerAddresses,
} from '../../base/platform/net/server-addresses.ts'
import { type InstallPaths, resolvePaths } from '../../base/platform/paths.ts'
import { readUsableMemoryBytes } from '../../base/platform/usable-memory.ts'
import {
  REDIS_PORT,
  REPLICA_USER,
  SENTINEL_MASTER_NAME,
  SENTINEL_PORT,
  SENTINEL_USER,
} from '../../store/client/constants.ts'
import { MAX_REPLICA_LAG_S } from '../../store/client/replication.ts'
import { buildRedisAcl, buildSentinelAcl } from './acl.ts'
import { listBindAddresses } from './ports-and-sockets.ts'

const UNIT_DIRECTORY = '/usr/lib/systemd/system'
/** The comment line that holds the hash. CONFIG REWRITE preserves it. */
const HASH_LINE = /^# settings [0-9a-f]+$/m

/**
 * Returns a comment line with a hash that identifies this release's settings. A changed hash causes a rolling
 * restart.
 * @param template the settings with placeholder values for everything server-specific
 * @param unit the service's systemd unit, which is hashed without its comments
 */
function formatConfigHash(template: string, unit: string): string {
  const commands = readFileIfExists(`${UNIT_DIRECTORY}/${unit}`)?.replace(/^#.*\n/gm, '') ?? ''
  const digest = createHash('sha256').update(`${template}\n${commands}`).digest('hex')
  return `# settings ${digest.slice(0, 16)}`
}

/** Returns true if the file has a different hash or is a directory. A missing file is not drift. */
function hasConfigDrift(path: string, hashLine: string): boolean {
  if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory()) return true
  const text = readIfRegularFile(path)
  return text !== undefined && HASH_LINE.exec(text)?.[0] !== hashLine
}

/**
 * Returns the port and TLS settings of Redis or Sentinel. They present a certificate signed by the server's
 * identity, and request no client certificate because agents have none. Their own connections require a
 * certificate signed by a member.
 */
function formatPortSettings(port: number, paths: InstallPaths): string[] {
  return [
    'port 0',
    `tls-port ${port}`,
    `tls-cert-file ${paths.storeCertificate}`,
    `tls-key-file ${paths.storeKey}`,
    'tls-auth-clients no',
    `tls-ca-cert-file ${paths.peerCaBundle}`,
    'tls-replication yes',
  ]
}

/** Master address of a fenced Redis. Nothing listens on port 1, so it stays a replica without a master. */
export const FENCED_MASTER_ADDRESS = { ip: '127.0.0.1', port: 1 } as const

/**
 * A `masteruser` that no master knows. It pauses replication before the master forks for a full sync, and
 * unlike a change of the master's address, Sentinel does not undo it.
 */
export const PAUSED_REPLICA_USER = 'netq-sync-paused'

/** Connection limit of Redis and of Sentinel. ConnectionLimiter starts closing connections at half. */
export const MAX_REDIS_CONNECTIONS = 10_000
/**
 * Memory for all client buffers, above which Redis evicts the largest clients. It is added to the data
 * budget, so that connections cannot displace data.
 */
const clientMemoryBytes = (memory: number) => Math.min(2 ** 31, Math.floor(memory / 8))
/**
 * Replication backlog, which spares a briefly disconnected replica a full sync. It counts as used memory, so
 * it scales down on a small machine.
 */
const backlogBytes = (memory: number) => Math.max(2 ** 20, Math.min(256 * 2 ** 20, Math.floor(memory / 8)))
/**
 * A batch is at most 1 MiB, and a restored log entry also holds the previous rows. Redis allocates an
 * argument's buffer as soon as its length is announced.
 */
const REDIS_MAX_ARGUMENT_BYTES = 4 * 2 ** 20
const MAX_QUERY_BUFFER_BYTES = 4 * REDIS_MAX_ARGUMENT_BYTES
/** The kernel's default limit. When a whole fabric connects at once, each dropped SYN costs a second. */
const ACCEPT_QUEUE_LENGTH = 4096
/** Twice the longest agent heartbeat interval. */
const REDIS_IDLE_SECONDS = 600

/** Returns the `bind` and `bind-source-addr` settings. `-` makes IPv6 optional. */
function formatBindSettings(
  addresses: ServerAddresses,
  listAddresses: (address: string) => readonly string[] = (address) => [address],
): string[] {
  const bound = getBoundAddress(addresses)
  if (bound !== undefined) return [`bind ${listAddresses(bound).join(' ')}`, `bind-source-addr ${bound}`]
  return [getListenAddress(addresses) === ALL_ADDRESSES ? 'bind * -::*' : 'bind *']
}

export interface RedisConfigParams extends ServerAddresses {
  /** Redis always starts as a replica; a master is promoted once it is up. */
  readonly follow: 'none' | { readonly ip: string }
  readonly member: boolean
}

/**
 * Returns redis_6379.conf, which is rewritten before every start; changes by CONFIG REWRITE last until then.
 * The values are explained in this directory's README.
 * @param limit the Redis service's memory limit in bytes, if known
 */
export function formatRedisConfig(
  paths: InstallPaths,
  secrets: ClusterSecrets,
  admin: string,
  options: RedisConfigParams,
  limit = Number.POSITIVE_INFINITY,
): string {
  const memory = Math.min(readUsableMemoryBytes(), limit)
  return `# Written by cts-auth at every start of Redis; a change made here does not last.\n${REDIS_CONFIG_HASH}\n${formatRedisSettings(paths, secrets, admin, options, memory)}`
}

function formatRedisSettings(
  paths: InstallPaths,
  secrets: ClusterSecrets,
  admin: string,
  options: RedisConfigParams,
  memory: number,
): string {
  const { address, follow } = options
  const lines = [
    ...formatPortSettings(REDIS_PORT, paths),
    ...formatBindSettings(options, listBindAddresses),
    ...(address ? [`replica-announce-ip ${address}`] : []),
    `replica-announce-port ${REDIS_PORT}`,
    // The default user is restricted by its ACL, not by its source address.
    'protected-mode no',
    `unixsocket ${paths.redisSocket}`,
    // The other services connect through the group.
    'unixsocketperm 770',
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
    // Large enough for netqd, which reads whole tables in one go.
    'client-output-buffer-limit normal 1gb 256mb 60',
    `proto-max-bulk-len ${REDIS_MAX_ARGUMENT_BYTES}`,
    `client-query-buffer-limit ${MAX_QUERY_BUFFER_BYTES}`,
    `timeout ${REDIS_IDLE_SECONDS}`,
    `tcp-backlog ${ACCEPT_QUEUE_LENGTH}`,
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
  if (follow === 'none') lines.push(`replicaof ${FENCED_MASTER_ADDRESS.ip} ${FENCED_MASTER_ADDRESS.port}`)
  else lines.push(`replicaof ${follow.ip} ${REDIS_PORT}`)
  return `${lines.join('\n')}\n`
}

/** Hash of this release's Redis settings, independent of server and role. */
const REDIS_CONFIG_HASH = formatConfigHash(
  formatRedisSettings(
    resolvePaths('/'),
    deriveSecrets(''),
    '',
    { address: undefined, follow: 'none', member: false },
    0,
  ),
  'netq-redis.service',
)

/**
 * Longer than a process may stall on a busy machine. A master that is really gone is detected sooner by the
 * servers (cluster/control/observe/master-loss-detector.ts).
 */
const DOWN_AFTER_MS = 3000
/** After a failover attempt or a vote, Sentinel waits twice this time before the next failover. */
const FAILOVER_TIMEOUT_MS = 4000

/** 10,000 idle connections use 150 MiB. */
const SENTINEL_CLIENT_MEMORY_BYTES = 256 * 2 ** 20
/** The lowest value that Redis accepts. */
const SENTINEL_MAX_ARGUMENT_BYTES = 2 ** 20
/** Legitimate clients send a command every second. */
const SENTINEL_IDLE_SECONDS = 60

export interface SentinelConfigParams extends ServerAddresses {
  readonly address: string
  readonly order: readonly string[]
  readonly clusterId: string
  readonly master: string
  /** The epoch in which this master was elected. */
  readonly epoch: number
  /** The last epoch in which the local Sentinel voted. It must not vote twice in one epoch. */
  readonly votedEpoch: number
}

/**
 * Returns snt1.conf, which is rewritten before every start. Membership comes from the server list instead of
 * Sentinel's discovery, so removed servers are forgotten and a corrupt file is harmless.
 */
export function formatSentinelConfig(
  paths: InstallPaths,
  secrets: ClusterSecrets,
  admin: string,
  options: SentinelConfigParams,
): string {
  return `# Written by cts-auth at every start of the Sentinel, and by the Sentinel while it runs.\n${SENTINEL_CONFIG_HASH}\n${formatSentinelSettings(paths, secrets, admin, options)}`
}

function formatSentinelSettings(
  paths: InstallPaths,
  secrets: ClusterSecrets,
  admin: string,
  options: SentinelConfigParams,
): string {
  const { address, order, master, epoch } = options
  const toId = (ip: string) => computeSentinelId(options.clusterId, ip)
  const peers = order.filter((ip) => ip !== address)
  const replicas = order.filter((ip) => ip !== master)
  const name = SENTINEL_MASTER_NAME
  return `${[
    ...formatPortSettings(SENTINEL_PORT, paths),
    ...formatBindSettings(options),
    'protected-mode no',
    `unixsocket ${paths.sentinelSocket}`,
    'unixsocketperm 700',
    `maxclients ${MAX_REDIS_CONNECTIONS}`,
    `maxmemory-clients ${SENTINEL_CLIENT_MEMORY_BYTES}`,
    `proto-max-bulk-len ${SENTINEL_MAX_ARGUMENT_BYTES}`,
    `client-query-buffer-limit ${SENTINEL_MAX_ARGUMENT_BYTES}`,
    'client-output-buffer-limit normal 8mb 1mb 10',
    `timeout ${SENTINEL_IDLE_SECONDS}`,
    'tcp-keepalive 30',
    'daemonize no',
    `dir ${dirname(paths.sentinelConfig)}`,
    `logfile ${paths.logs.sentinel}`,
    ...buildSentinelAcl(secrets, admin).map((user) => `user ${user}`),
    `sentinel sentinel-user ${SENTINEL_USER}`,
    `sentinel sentinel-pass ${secrets.sentinel}`,
    `sentinel myid ${toId(address)}`,
    `sentinel announce-ip ${address}`,
    `sentinel announce-port ${SENTINEL_PORT}`,
    'sentinel resolve-hostnames no',
    'sentinel deny-scripts-reconfig yes',
    `sentinel monitor ${name} ${master} ${REDIS_PORT} 2`,
    `sentinel down-after-milliseconds ${name} ${DOWN_AFTER_MS}`,
    `sentinel failover-timeout ${name} ${FAILOVER_TIMEOUT_MS}`,
    `sentinel parallel-syncs ${name} 1`,
    `sentinel auth-user ${name} ${SENTINEL_USER}`,
    `sentinel auth-pass ${name} ${secrets.sentinel}`,
    `sentinel config-epoch ${name} ${epoch}`,
    `sentinel leader-epoch ${name} ${Math.max(epoch, options.votedEpoch)}`,
    ...replicas.map((ip) => `sentinel known-replica ${name} ${ip} ${REDIS_PORT}`),
    ...peers.map((ip) => `sentinel known-sentinel ${name} ${ip} ${SENTINEL_PORT} ${toId(ip)}`),
    `sentinel current-epoch ${Math.max(epoch, options.votedEpoch)}`,
  ].join('\n')}\n`
}

/** Hash of this release's Sentinel settings, independent of server and cluster. */
const SENTINEL_CONFIG_HASH = formatConfigHash(
  formatSentinelSettings(resolvePaths('/'), deriveSecrets(''), '', {
    address: '0.0.0.0',
    order: [],
    clusterId: '',
    master: '0.0.0.0',
    epoch: 0,
    votedEpoch: 0,
  }),
  'netq-sentinel.service',
)

/**
 * Reads an epoch from a Sentinel configuration: that of the master's election (`config-epoch`) or of the last
 * vote (`leader-epoch`). Returns 0 if it is absent.
 */
export function parseSentinelEpoch(
  config: string | undefined,
  directive: 'config-epoch' | 'leader-epoch',
): number {
  return Number(new RegExp(`^sentinel ${directive} \\S+ (\\d+)`, 'm').exec(config ?? '')?.[1] ?? 0)
}

/** A Sentinel ID (40 hex digits) that is stable across restarts and that peers can compute. */
function computeSentinelId(clusterId: string, address: string): string {
  return createHash('sha1').update(`${clusterId} ${address}`).digest('hex')
}

/** Returns the services whose configuration was written by a release with different settings. */
export function findOutdatedServices({
  redisConfig,
  sentinelConfig,
}: InstallPaths): ('redis' | 'sentinel')[] {
  return [
    ...(hasConfigDrift(redisConfig, REDIS_CONFIG_HASH) ? (['redis'] as const) : []),
    ...(hasConfigDrift(sentinelConfig, SENTINEL_CONFIG_HASH) ? (['sentinel'] as const) : []),
  ]
}
