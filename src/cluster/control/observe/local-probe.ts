import { realpath, statfs } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { Redis } from 'ioredis'
import type { ServiceSupervisor } from '../../../base/platform/daemon/supervisor.ts'
import { readIfRegularFile } from '../../../base/platform/files.ts'
import { errorMessage } from '../../../base/platform/log.ts'
import type { RedisProcess } from '../../../protocol/cluster/connection-stats.ts'
import type { RedisReport, SentinelReport, UnsavedData } from '../../../protocol/cluster/server-report.ts'
import { REDIS_PORT, SENTINEL_MASTER_NAME } from '../../../store/client/constants.ts'
import { buildStoreKeys, isUnmigrated, requireSupportedStoreFormat } from '../../../store/client/keys.ts'
import { RedisInfo } from '../../../store/client/redis-info.ts'
import type { ReplicationRelay } from '../../peers/replication-relay.ts'
import { type AdminConnections, parseFieldPairs } from '../../redis/admin-connections.ts'
import { FENCED_MASTER_ADDRESS, PAUSED_REPLICA_USER } from '../../redis/config.ts'
import { isDefaultUserDisabled } from '../../redis/default-user.ts'
import { readStoreEngine } from '../../redis/engine.ts'
import { SENTINEL_INFO_PERIOD_MS } from '../../redis/sentinel-failover.ts'
import { listChannelIds } from '../../redis/store-use.ts'

/** Less than one batch fits. */
const FULL_DISK_FREE_BYTES = 2 ** 20

type RelayLookup = Pick<ReplicationRelay, 'findMaster'>

/** The part of a server's report that comes from its Redis and Sentinel. */
export interface LocalProbeResult {
  readonly redis?: RedisReport
  /** Set if the process is running but unresponsive, in which case it must not be started again. */
  readonly redisProblem?: string
  readonly isDiskFull?: boolean
  readonly diskProblem?: string
  readonly unsaved?: UnsavedData
  readonly sentinel?: Omit<SentinelReport, 'noQuorumMs'>
  readonly sentinelProblem?: string
}

/** Gets each reply to INFO, or undefined if a running program has given none. */
export type InfoListener = (program: RedisProcess, info: RedisInfo | undefined, responseMs: number) => void

export async function probeLocalServices(
  services: ServiceSupervisor,
  local: AdminConnections,
  prefix: string,
  relay?: RelayLookup,
  onInfo: InfoListener = () => {},
): Promise<LocalProbeResult> {
  const [redis, sentinel, disk] = await Promise.all([
    probeService(services, 'redis', onInfo, async (onReply) =>
      readRedisReport(await local.redis(), prefix, local.paths.redisData, onReply, relay),
    ),
    probeService(services, 'sentinel', onInfo, async (onReply) =>
      readSentinelReport(await local.sentinel(), local, onReply),
    ),
    // The directory does not exist before the first start.
    statfs(local.paths.redisData).catch(() => undefined),
  ])
  return {
    ...(redis.report ? { redis: redis.report } : {}),
    ...(redis.problem ? { redisProblem: redis.problem } : {}),
    ...(disk && disk.blocks > 0 && disk.bavail * disk.bsize < FULL_DISK_FREE_BYTES
      ? { isDiskFull: true }
      : {}),
    ...(sentinel.report ? { sentinel: sentinel.report } : {}),
    ...(sentinel.problem ? { sentinelProblem: sentinel.problem } : {}),
  }
}

async function probeService<T>(
  services: ServiceSupervisor,
  name: RedisProcess,
  onInfo: InfoListener,
  read: (onReply: (info: RedisInfo) => void) => Promise<T>,
): Promise<{ report?: T; problem?: string }> {
  if (!(await services.running(name))) return {}
  const startedAt = performance.now()
  try {
    return { report: await read((info) => onInfo(name, info, performance.now() - startedAt)) }
  } catch (error) {
    onInfo(name, undefined, performance.now() - startedAt)
    return { problem: `${name} is running, but the status check failed: ${errorMessage(error)}` }
  }
}

const CLUSTER_FIELDS = [
  ...['format', 'marker-epoch', 'marker-n', 'marker-time', 'id', 'generation'],
  ...['servers', 'alone', 'certificates'],
]
const RESTORE_FIELDS = ['staged', 'staged-at', 'ready', 'fence', 'restored', 'drill']
/** In a rolling upgrade, a server of 0.5.0 would switch to clear text if its master did not report these. */
const FIXED_MODES = { tls: true, clearText: 'refused', storeAccess: 'enrolled' } as const

async function readRedisReport(
  redis: Redis,
  prefix: string,
  dataDirectory: string,
  onReply: (info: RedisInfo) => void,
  relay?: RelayLookup,
): Promise<RedisReport> {
  const keys = buildStoreKeys(prefix)
  const pipeline = redis.pipeline()
  pipeline.info('replication', 'persistence', 'memory', 'clients', 'stats')
  pipeline.config('GET', 'min-replicas-to-write', 'replica-priority', 'dir', 'port', 'masteruser')
  pipeline.hmget(keys.cluster, ...CLUSTER_FIELDS, ...RESTORE_FIELDS)
  pipeline.get(keys.applied)
  pipeline.hget(keys.settings, 'text')
  const [results, engine] = await Promise.all([pipeline.exec(), readStoreEngine(redis)])
  const replies = (results ?? []).map(([error, value]) => {
    // While loading its data, Redis responds to INFO and rejects other commands.
    if (error && !error.message.startsWith('LOADING')) throw error
    return error ? undefined : value
  })
  const [info, config, cluster, applied, notifierSettings] = replies
  const channels = listChannelIds(notifierSettings as string | null | undefined)
  const fields = new RedisInfo(info)
  onReply(fields)
  const master = fields.text('role') === 'master'
  const settings = parseFieldPairs((config as string[] | undefined) ?? [])
  const stored = (cluster as (string | null)[] | undefined) ?? []
  const [format, epoch, marker, markerTime, clusterId, generation, servers, alone, certificates] = stored
  // Without a report the control loop leaves this Redis alone, and logs the error.
  requireSupportedStoreFormat(format)
  const linkUp = fields.text('master_link_status') === 'up'
  const loading = fields.text('loading') === '1'
  // Redis stops its append-only file to load a full sync, and starts it again only if that succeeds.
  const syncFailed = !master && !linkUp && !loading && fields.text('aof_enabled') === '0'
  // Redis reports its working directory, or '' if that was deleted.
  const directory = settings.get('dir') ?? dataDirectory
  const isDirectoryGone =
    directory !== dataDirectory && directory !== (await realpath(dataDirectory).catch(() => undefined))
  const [disk, isClosed] = await Promise.all([
    statfs(directory).catch(() => statfs(dirname(dataDirectory))),
    isDefaultUserDisabled(redis),
  ])
  return {
    role: master ? 'master' : 'replica',
    ...(engine ? { engine } : {}),
    ...(fields.isMemoryFull() ? { memoryFull: true } : {}),
    diskOk: fields.text('aof_last_write_status') !== 'err' && fields.text('rdb_last_bgsave_status') !== 'err',
    ...(fields.text('aof_last_bgrewrite_status') === 'err' ? { rewriteFailed: true } : {}),
    ...(isDirectoryGone ? { isDirectoryGone } : {}),
    ...(master ? {} : { ...parseFollowedMaster(fields, relay), ...parseSyncProgress(fields) }),
    ...(settings.get('masteruser') === PAUSED_REPLICA_USER ? { isSyncPaused: true } : {}),
    load: {
      memoryUsed: fields.number('used_memory'),
      memoryMax: fields.number('maxmemory'),
      aofBytes: fields.number('aof_current_size'),
      diskFree: disk.bavail * disk.bsize,
      diskTotal: disk.blocks * disk.bsize,
      connections: fields.number('connected_clients'),
    },
    linkUp,
    ...(linkUp ? { silentSeconds: fields.number('master_last_io_seconds_ago') } : {}),
    everLinked: !master && !syncFailed && fields.number('master_link_down_since_seconds') !== -1,
    loading,
    ...(syncFailed ? { syncFailed } : {}),
    ...(isClosed ? { closed: true } : {}),
    offset: fields.number(master ? 'master_repl_offset' : 'slave_repl_offset'),
    replicas: fields.listOnlineReplicas(),
    minReplicas: Number(settings.get('min-replicas-to-write') ?? 0),
    priority: Number(settings.get('replica-priority') ?? 100),
    epoch: Number(epoch ?? 0),
    marker: Number(marker ?? 0),
    markerTime: Number(markerTime ?? 0),
    applied: Number(applied ?? 0),
    clusterId: clusterId ?? '',
    generation: Number(generation ?? 0),
    servers: alone ? [alone] : servers ? servers.split(' ') : [],
    ...(settings.get('port') === '0' ? { onlyTls: true } : {}),
    ...(isUnmigrated(format) ? { isUnmigrated: true } : {}),
    ...(certificates ? { certificates } : {}),
    ...(channels.length > 0 ? { channels } : {}),
    ...FIXED_MODES,
    ...parseRestoreFields(stored.slice(CLUSTER_FIELDS.length)),
  }
}

/** A replica of a loopback port is fenced, unless the relay listens there. */
function parseFollowedMaster(
  info: RedisInfo,
  relay?: RelayLookup,
): Pick<RedisReport, 'follows' | 'isRelayed'> {
  const host = info.text('master_host')
  const port = info.number('master_port')
  if (host === undefined) return {}
  if (host !== FENCED_MASTER_ADDRESS.ip || port === REDIS_PORT) return { follows: host }
  const follows = relay?.findMaster(port)
  return follows === undefined ? {} : { follows, isRelayed: true }
}

function parseSyncProgress(info: RedisInfo): Pick<RedisReport, 'syncing' | 'syncedBytes' | 'receivedBytes'> {
  const receivedBytes = info.number('total_net_repl_input_bytes')
  if (info.text('master_sync_in_progress') !== '1') return { receivedBytes }
  const syncedBytes = info.number('master_sync_read_bytes')
  const totalBytes = info.number('master_sync_total_bytes')
  return {
    syncing: totalBytes > 0 ? Math.floor((100 * syncedBytes) / totalBytes) : 0,
    syncedBytes,
    receivedBytes,
  }
}

/** Parses the fields that netq_restore writes. */
function parseRestoreFields(
  fields: readonly (string | null)[],
): Pick<RedisReport, 'staged' | 'restored' | 'isDrill'> {
  const [id, at, ready, fence, restored, drill] = fields
  const [, restoredId = '', time, name = ''] = /^(\S+) (\d+) (.*)$/.exec(restored ?? '') ?? []
  return {
    ...(id ? { staged: { id, ready: ready === id, fenced: fence === id, at: Number(at) } } : {}),
    ...(restored ? { restored: { id: restoredId, time: Number(time), name } } : {}),
    ...(drill ? { isDrill: true } : {}),
  }
}

async function readSentinelReport(
  sentinel: Redis,
  { address: self, paths }: AdminConnections,
  onReply: (info: RedisInfo) => void,
): Promise<Omit<SentinelReport, 'noQuorumMs'> | undefined> {
  const pipeline = sentinel.pipeline()
  pipeline.call('SENTINEL', 'MASTER', SENTINEL_MASTER_NAME)
  pipeline.call('SENTINEL', 'CKQUORUM', SENTINEL_MASTER_NAME)
  pipeline.info('sentinel', 'clients', 'stats')
  pipeline.call('SENTINEL', 'REPLICAS', SENTINEL_MASTER_NAME)
  pipeline.call('SENTINEL', 'SENTINELS', SENTINEL_MASTER_NAME)
  pipeline.call('SENTINEL', 'DEBUG')
  const [master, quorum, info, replicas, sentinels, periods] = (await pipeline.exec()) ?? []
  // After SENTINEL REMOVE it monitors nothing. Report it as absent, so that it is restarted.
  if (/No such master/.test(master?.[0]?.message ?? '')) return undefined
  if (master?.[0]) throw master[0]
  const fields = new RedisInfo(info?.[1])
  onReply(fields)
  const masterFields = parseFieldPairs(master![1] as string[])
  const flags = (masterFields.get('flags') ?? '').split(',')
  const members = (reply: typeof replicas) =>
    ((reply?.[1] as string[][] | undefined) ?? []).map(parseFieldPairs)
  const replicaList = members(replicas)
  const usable = replicaList.filter((replica) => !/s_down|disconnected/.test(replica.get('flags') ?? ''))
  const localPriority = replicaList.find((replica) => replica.get('ip') === self)?.get('slave-priority')
  const infoPeriod = parseFieldPairs((periods?.[1] as string[] | undefined) ?? []).get('INFO-PERIOD')
  // Sentinel has no command that reports this setting. A lost file must not count as clear text.
  const onlyTls = !/^port [1-9]/m.test(readIfRegularFile(paths.sentinelConfig) ?? '')
  const known = [...replicaList, ...members(sentinels)]
  const down = known
    .filter((member) => member.get('flags')?.includes('s_down'))
    .map((member) => ({ server: member.get('ip') ?? '', port: Number(member.get('port')) }))
  return {
    master: masterFields.get('ip') ?? '',
    epoch: Number(masterFields.get('config-epoch') ?? 0),
    replicas: usable.length,
    others: Number(masterFields.get('num-other-sentinels') ?? 0),
    knows: [...new Set(known.map((member) => member.get('ip') ?? ''))],
    ...(down.length > 0 ? { down } : {}),
    quorum: !quorum?.[0],
    ...(localPriority === undefined ? {} : { ownPriority: Number(localPriority) }),
    ...(Number(infoPeriod) > SENTINEL_INFO_PERIOD_MS ? { slow: true } : {}),
    tilt: fields.text('sentinel_tilt') === '1',
    failover: flags.includes('failover_in_progress'),
    masterDown: flags.includes('s_down') || flags.includes('o_down'),
    ...(onlyTls ? { onlyTls } : {}),
  }
}
