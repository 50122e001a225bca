import { createHash } from 'node:crypto'
import { dirname } from 'node:path'
import { type ClusterSecrets, deriveSecrets } from '../../config/secrets.ts'
import { type Paths, resolvePaths } from '../../platform/paths.ts'
import {
  REDIS_PORT,
  SENTINEL_MASTER_NAME,
  SENTINEL_PORT,
  SENTINEL_USER,
} from '../../store/client/constants.ts'
import { buildSentinelAcl } from './acl.ts'
import { formatConfigHash } from './config-hash.ts'
import { MAX_REDIS_CONNECTIONS } from './redis-conf.ts'
import { formatPortSettings } from './tls-conf.ts'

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
const MAX_CLIENT_MEMORY_BYTES = 256 * 2 ** 20
/** The longest argument of a command, in bytes: the least that Redis takes for it. */
const MAX_ARGUMENT_BYTES = 2 ** 20
/** A connection on which nothing is said for so many seconds is ended; who belongs here asks every second. */
const IDLE_TIMEOUT_SECONDS = 60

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
  return `# Written by cts-auth at every start of the Sentinel, and by the Sentinel while it runs.\n${SENTINEL_CONFIG_HASH}\n${formatSettings(paths, secrets, admin, options)}`
}

function formatSettings(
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
    `maxmemory-clients ${MAX_CLIENT_MEMORY_BYTES}`,
    `proto-max-bulk-len ${MAX_ARGUMENT_BYTES}`,
    `client-query-buffer-limit ${MAX_ARGUMENT_BYTES}`,
    'client-output-buffer-limit normal 8mb 1mb 10',
    `timeout ${IDLE_TIMEOUT_SECONDS}`,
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
  formatSettings(resolvePaths('/'), deriveSecrets(''), '', {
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
