import { errorMessage } from '../base/platform/log.ts'
import type { ClusterView } from '../protocol/cluster/local-api.ts'
import { MASTER_HEARTBEAT_STALE_MS } from '../protocol/core/heartbeat-timing.ts'
import {
  isRedisUnresponsive,
  isWriteOutage,
  type ServerStatus,
  serverStatuses,
} from '../protocol/messages/server-status.ts'
import type { StoreHandle } from '../store/client/local-connection.ts'
import { RedisInfo } from '../store/client/redis-info.ts'
import { filterResponsiveReplicas } from '../store/client/replication.ts'

/** What the local Redis shows about the cluster's writes. */
export interface LocalWriteState {
  readonly isMaster: boolean
  /** True if a heartbeat of the master has arrived since the previous poll. */
  readonly hasNewHeartbeat: boolean
  /** Why this master refuses writes. Read only if there is no view. */
  readonly refusal?: string | undefined
}

/** Why writes fail. Without `isCertain`, another server reports it first, or the evidence is incomplete. */
export interface WriteProblem {
  readonly reason: string
  readonly isCertain: boolean
}

/**
 * Evaluates the cluster's writes by whichever sources respond. Returns undefined only on evidence that
 * writes succeed: this may be the last notifier that runs.
 * @param view undefined if cts-auth does not respond
 * @param local undefined if the local Redis does not respond
 */
export function findWriteProblem(
  view: ClusterView | undefined,
  local: LocalWriteState | undefined,
): WriteProblem | undefined {
  const hasMaster = view !== undefined && listLiveMasters(view).length > 0
  // Only a master that accepts writes has heartbeats, even if its status is out of reach.
  if (!hasMaster && local?.hasNewHeartbeat && !local.isMaster) return undefined
  if (view) {
    const reason = getWriteOutageReason(view)
    return reason === undefined ? undefined : { reason, isCertain: !hasMaster || local?.isMaster === true }
  }
  if (local?.isMaster)
    return local.refusal === undefined ? undefined : { reason: local.refusal, isCertain: true }
  const evidence = local ? 'its Redis receives nothing from a master' : 'neither does its Redis'
  const reason = `no master can be found from this server: its cts-auth does not respond, and ${evidence}`
  return { reason, isCertain: false }
}

/**
 * These statuses also result from a cts-auth that is stuck or starved beside a working Redis: it writes no
 * heartbeats, or times out. Only that Redis can tell.
 */
const isInconclusive = ({ code }: ServerStatus) => code === 'no-writes' || code === 'redis-silent'

/** True if the view has another server as the master, whose status then decides whether writes succeed. */
export const trustsOtherMaster = (view: ClusterView | undefined): boolean =>
  view !== undefined &&
  listLiveMasters(view).some(({ server, status }) => server !== view.self && !isInconclusive(status))

/** True if the view leaves open whether this server's Redis accepts the cluster's writes. */
export const mayWriteLocally = (view: ClusterView | undefined): boolean =>
  view === undefined ||
  view.servers.some(({ server, status }) => server === view.self && isInconclusive(status))

function listLiveMasters({ servers, formed, self }: ClusterView): ClusterView['servers'] {
  // Before the cluster is formed, or with HA off, agents write to this server. A reinstalled member is the
  // master of a store that is not the cluster's.
  const members = servers.filter(({ server, status }) =>
    formed ? status.code !== 'not-configured' && status.code !== 'waiting' : server === self,
  )
  return members.filter(({ role, status }) => role === 'master' && !isRedisUnresponsive(status))
}

/** Returns undefined if the view has a master that accepts writes. */
export function getWriteOutageReason(view: ClusterView): string | undefined {
  const masters = listLiveMasters(view)
  if (masters.some(({ status }) => !isWriteOutage(status))) return undefined
  if (masters[0]) return `${masters[0].server}: ${serverStatuses.format(masters[0].status)}`
  const describeCause = (code: ServerStatus['code'], text: string) => {
    const servers = view.servers.filter(({ status }) => status.code === code).map(({ server }) => server)
    return servers.length === 0 ? '' : `; ${text} on ${servers.join(', ')}`
  }
  const damage = describeCause('data-damaged', 'the Redis data is damaged')
  const denial = describeCause('data-denied', 'Redis has no permission for its data')
  return `the cluster has no master, or the master is not responding${damage}${denial}`
}

/** Both times are in epoch milliseconds, by the master's clock, which may have been set back. */
export const isHeartbeatFresh = (heartbeatMs: number, now: number): boolean =>
  Math.abs(now - heartbeatMs) < MASTER_HEARTBEAT_STALE_MS

/** Returns why a master refuses writes, if it does. */
export async function readWriteRefusal({ redis, keys }: StoreHandle): Promise<string | undefined> {
  const [reply, [servers, fence, heartbeat], [seconds]] = await Promise.all([
    redis.info('replication', 'persistence', 'memory'),
    redis.hmget(keys.cluster, 'servers', 'fence', 'marker-time'),
    redis.time(),
  ])
  const info = new RedisInfo(reply)
  const hasReplica = filterResponsiveReplicas(info.listOnlineReplicas()).length > 0
  const code =
    (info.text('aof_last_write_status') === 'err' && 'no-writes-disk') ||
    (servers?.includes(' ') && !hasReplica && 'no-writes-replica') ||
    (info.isMemoryFull() && 'no-writes-memory')
  if (code) return serverStatuses.format(serverStatuses.create(code))
  // The test write passes the fence, which only the master's cts-auth lifts. While that runs, it is brief.
  if (fence && !isHeartbeatFresh(Number(heartbeat), 1000 * Number(seconds)))
    return "a restore is rejecting the agents' writes, and the master's cts-auth is not completing it"
  // Without arguments this changes nothing, but Redis refuses or suspends it like any write.
  return redis.call('FCALL', 'netq_observe', 0).then(
    () => undefined,
    (error: unknown) => `a test write failed: ${errorMessage(error)}`,
  )
}
