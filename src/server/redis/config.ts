import { createHash } from 'node:crypto'
import { lstatSync } from 'node:fs'
import { dirname } from 'node:path'
import { type ClusterSecrets, deriveSecrets } from '../../config/secrets.ts'
import { readFileIfExists, readIfRegularFile } from '../../platform/files.ts'
import { readUsableMemoryBytes } from '../../platform/memory.ts'
import type { Paths } from '../../platform/paths.ts'
import { resolvePaths } from '../../platform/paths.ts'
import {
  REDIS_PORT,
  REPLICA_USER,
  SENTINEL_MASTER_NAME,
  SENTINEL_PORT,
  SENTINEL_USER,
  toTlsPort,
} from '../../store/client/constants.ts'
import { MAX_REPLICA_LAG_S } from '../../store/client/replication.ts'
import { buildRedisAcl, buildSentinelAcl } from './acl.ts'
import { listBindAddresses } from './sockets.ts'

/** Where the units of an installed machine are. */
const UNIT_DIRECTORY = '/usr/lib/systemd/system'
/**
 * The line of a configuration that says of which settings it is. Redis keeps it when it rewrites the file.
 */
const HASH_LINE = /^# settings [0-9a-f]+$/m

/**
 * What tells the settings of two versions of this software from each other.
 * @param template what this version writes for no server in particular
 * @param unit the systemd unit with which it runs on an installed machine; what is said in comments does not
 * count
 */
export function formatConfigHash(template: string, unit: string): string {
  const commands = readFileIfExists(`${UNIT_DIRECTORY}/${unit}`)?.replace(/^#.*\n/gm, '') ?? ''
  const digest = createHash('sha256').update(`${template}\n${commands}`).digest('hex')
  return `# settings ${digest.slice(0, 16)}`
}

/**
 * Whether a configuration was written by another version with other settings; one that is gone says nothing,
 * and one that is no file is to be rewritten.
 */
export function hasConfigDrift(path: string, hashLine: string): boolean {
  if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory()) return true
  const text = readIfRegularFile(path)
  return text !== undefined && HASH_LINE.exec(text)?.[0] !== hashLine
}

/**
 * How Redis and Sentinel listen on the network. They show the certificate that this server's identity vouches
 * for (server/pki/service-certificates.ts), and ask for none, as agents have none.
 * @param port the page's
 * @param onlyTls nothing else is listened for, on the page's port; what they connect to themselves is over
 * TLS then, too, and has to show a certificate that a member vouches for
 */
export function formatPortSettings(port: number, onlyTls: boolean, paths: Paths): string[] {
  const { storeKey, storeCertificate, peerCaBundle } = paths
  return [
    `port ${onlyTls ? 0 : port}`,
    `tls-port ${onlyTls ? port : toTlsPort(port)}`,
    `tls-cert-file ${storeCertificate}`,
    `tls-key-file ${storeKey}`,
    'tls-auth-clients no',
    ...(onlyTls ? [`tls-ca-cert-file ${peerCaBundle}`, 'tls-replication yes'] : []),
  ]
}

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

/**
 * How long a master must not answer until a Sentinel holds it for lost, in milliseconds: longer than a
 * process may stand still on a machine that is busy. A master that is really gone is found out by the
 * servers, and sooner (master-probe.ts).
 */
const DOWN_AFTER_MS = 3000
/**
 * After an attempt or a vote the next failover comes after twice this time, in milliseconds: a second loss
 * waits.
 */
const FAILOVER_TIMEOUT_MS = 4000

/** What the connections of a Sentinel may take together, in bytes: 10,000 that are idle take 150 MiB. */
const SENTINEL_CLIENT_MEMORY_BYTES = 256 * 2 ** 20
/** The longest argument of a command, in bytes: the least that Redis takes for it. */
const SENTINEL_MAX_ARGUMENT_BYTES = 2 ** 20
/** A connection on which nothing is said for so many seconds is ended; who belongs here asks every second. */
const SENTINEL_IDLE_SECONDS = 60

export interface SentinelOptions {
  readonly address: string
  readonly order: readonly string[]
  readonly clusterId: string
  readonly master: string
  /** The epoch in which this master was chosen. */
  readonly epoch: number
  /** The last epoch in which the Sentinel here gave its vote: it must not vote twice in one. */
  readonly votedEpoch: number
  /** Clear text is refused. */
  readonly onlyTls: boolean
}

/**
 * The whole of snt1.conf, rewritten before every start: the membership comes from the operator's list, not
 * from what the Sentinel once heard, so that none that is gone stays known and a damaged file does no harm.
 */
export function formatSentinelConfig(
  paths: Paths,
  secrets: ClusterSecrets,
  admin: string,
  options: SentinelOptions,
): string {
  return `# Written by cts-auth at every start of the Sentinel, and by the Sentinel while it runs.\n${SENTINEL_CONFIG_HASH}\n${formatSentinelSettings(paths, secrets, admin, options)}`
}

function formatSentinelSettings(
  paths: Paths,
  secrets: ClusterSecrets,
  admin: string,
  options: SentinelOptions,
): string {
  const { address, order, master, epoch } = options
  const peers = order.filter((ip) => ip !== address)
  const replicas = order.filter((ip) => ip !== master)
  const name = SENTINEL_MASTER_NAME
  return `${[
    ...formatPortSettings(SENTINEL_PORT, options.onlyTls, paths),
    `bind ${address}`,
    `bind-source-addr ${address}`,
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
    `sentinel myid ${sentinelId(options.clusterId, address)}`,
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
    ...peers.map(
      (ip) => `sentinel known-sentinel ${name} ${ip} ${SENTINEL_PORT} ${sentinelId(options.clusterId, ip)}`,
    ),
    `sentinel current-epoch ${Math.max(epoch, options.votedEpoch)}`,
  ].join('\n')}\n`
}

/** The settings of this version, whatever the server and its cluster; see isOfOthers. */
export const SENTINEL_CONFIG_HASH = formatConfigHash(
  formatSentinelSettings(resolvePaths('/'), deriveSecrets(''), '', {
    address: '0.0.0.0',
    order: [],
    clusterId: '',
    master: '0.0.0.0',
    epoch: 0,
    votedEpoch: 0,
    onlyTls: false,
  }),
  'netq-sentinel.service',
)

/**
 * An epoch of the Sentinel that wrote this file: in which its master was chosen (config), or in which it gave
 * its last vote (leader); 0 if the file does not say.
 */
export function parseSentinelEpoch(
  config: string | undefined,
  directive: 'config-epoch' | 'leader-epoch',
): number {
  return Number(new RegExp(`^sentinel ${directive} \\S+ (\\d+)`, 'm').exec(config ?? '')?.[1] ?? 0)
}

/** A Sentinel's identity, the same on every start and known to the others without asking. 40 hex digits. */
function sentinelId(clusterId: string, address: string): string {
  return createHash('sha1').update(`${clusterId} ${address}`).digest('hex')
}

/** What runs here may have been started by another version of this software, with other settings. */
export function findOutdatedServices({ redisConfig, sentinelConfig }: Paths): ('redis' | 'sentinel')[] {
  return [
    ...(hasConfigDrift(redisConfig, REDIS_CONFIG_HASH) ? (['redis'] as const) : []),
    ...(hasConfigDrift(sentinelConfig, SENTINEL_CONFIG_HASH) ? (['sentinel'] as const) : []),
  ]
}
