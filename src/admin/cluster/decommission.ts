import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { bindNodeMatcher, selectsSeveral } from '../../base/text/net/node-selector.ts'
import type { decommissionRoute } from '../../protocol/access/routes.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../protocol/cluster/local-api.ts'
import {
  type DecommissionPeerRequest,
  type DecommissionPeerResponse,
  MAX_HOSTS_PER_REQUEST,
} from '../../protocol/cluster/peer.ts'
import { computeHeartbeatTimeoutMs } from '../../protocol/core/heartbeat-timing.ts'
import { isRecent } from '../../protocol/core/recency.ts'
import type { RequestFlags, RouteInput } from '../../protocol/core/route.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../protocol/messages/progress.ts'
import type { AgentRecord, AgentReportedInfo } from '../../protocol/read-model.ts'
import { removeHosts } from '../../store/settings/remove-hosts.ts'
import { findWritableServer, pollForMaster } from '../core/cluster-poll.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import {
  fetchClusterSize,
  type LocalStoreDeps,
  type MasterWriteDeps,
  openLocalStore,
} from '../core/forward-to-master.ts'
import { readAgents } from '../core/host-patterns.ts'
import { emitFinalSteps } from '../core/progress.ts'

const MAX_LISTED_HOSTS = 20

type KnownHost = Pick<AgentRecord, 'hostname' | 'seen'> & {
  readonly info: Pick<AgentReportedInfo, 'heartbeatMs'>
}

/**
 * Runs `netq decommission`: removes hosts from the current state. Only silent hosts are removed, because a
 * live agent would reappear with its next batch. The exception is a full store: the host that filled it may
 * never go silent, so a host given by its exact name is removed anyway, and is held to its quota when it
 * returns.
 */
export async function decommissionHosts(
  deps: AdminCommandDeps,
  { hostname, yes }: RouteInput<typeof decommissionRoute> & RequestFlags,
  emit: EmitProgress,
): Promise<number> {
  const { ip: master, redis } = findWritableServer(await pollForMaster(deps)) ?? {}
  if (master === undefined)
    return emitFinalSteps(emit, EXIT_STATUS.indeterminate, progressSteps.create('none-to-remove-at'))
  const matching = await findKnownHosts(deps, hostname)
  const devices = await readDeviceNames(deps)
  const known = matching.filter((host) => !devices.has(host.hostname))
  const polled = matching.map((host) => host.hostname).filter((name) => devices.has(name))
  if (polled.length > 0) emit(progressSteps.create('hosts-polled', truncateHostList(polled)))
  if (matching.length === 0)
    return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('no-such-host', { hostname }))
  const now = Date.now()
  const isAlive = ({ seen, info }: KnownHost) =>
    isRecent(seen, now, computeHeartbeatTimeoutMs(info.heartbeatMs))
  const force = redis?.memoryFull === true && !selectsSeveral(hostname) && known.some(isAlive)
  if (force) emit(progressSteps.create('heard-and-full', { hostname }))
  const silent = known.filter((host) => force || !isAlive(host))
  const alive = known.filter((host) => !silent.includes(host)).map((host) => host.hostname)
  if (alive.length > 0) emit(progressSteps.create('hosts-heard', truncateHostList(alive)))
  if (silent.length === 0) return EXIT_STATUS.negative
  const hosts = silent.map((host) => host.hostname)
  if (!yes) {
    emit(progressSteps.create('hosts-to-go', truncateHostList(hosts)))
    return EXIT_NEEDS_CONFIRMATION
  }
  const removedHosts: string[] = []
  const revived: string[] = []
  for (let i = 0; i < hosts.length; i += MAX_HOSTS_PER_REQUEST) {
    const removal = { hosts: hosts.slice(i, i + MAX_HOSTS_PER_REQUEST), ...(force && { thoughHeard: force }) }
    const peers = master === deps.self ? undefined : deps.peers
    const result = await (peers ? peers.decommission(master, removal) : removeHostsLocally(deps, removal))
    removedHosts.push(...result.gone)
    revived.push(...result.heard)
  }
  if (revived.length > 0) emit(progressSteps.create('hosts-heard', truncateHostList(revived)))
  if (removedHosts.length > 0) emit(progressSteps.create('hosts-gone', truncateHostList(removedHosts)))
  return revived.length > 0 || alive.length > 0 || polled.length > 0
    ? EXIT_STATUS.negative
    : EXIT_STATUS.success
}

/** Removes hosts on this server, which must be the master. */
export async function removeHostsLocally(
  { local, controller, flusher }: MasterWriteDeps,
  { hosts, thoughHeard: force = false }: DecommissionPeerRequest,
): Promise<DecommissionPeerResponse> {
  const clusterSize = await fetchClusterSize({ controller })
  const redis = await local.redisWithLongTimeout()
  const result = await removeHosts(redis, controller.secrets.prefix, clusterSize, hosts, { force })
  if (result.gone.length > 0) await flusher.commit()
  return result
}

/** Finds matching hosts in the local replica, including approved ones that never connected. */
async function findKnownHosts(deps: LocalStoreDeps, hostname: string): Promise<KnownHost[]> {
  const store = await openLocalStore(deps)
  const all = await readAgents(deps)
  const matches = bindNodeMatcher(hostname, all)
  const agents = all.filter((agent) => matches(agent.hostname))
  const registered = new Set(agents.map((host) => host.hostname))
  const owners = await store.redis.hkeys(store.keys.owners)
  const expected = owners
    .filter((host) => matches(host) && !registered.has(host))
    .map((host) => ({ hostname: host, seen: 0, info: { heartbeatMs: 0 } }))
  return [...agents, ...expected].sort((a, b) => naturalCompare(a.hostname, b.hostname))
}

export async function readDeviceNames(deps: LocalStoreDeps): Promise<Set<string>> {
  const { redis, keys } = await openLocalStore(deps)
  return new Set(await redis.hkeys(keys.devices))
}

/** Returns the first few hosts and the number omitted. */
export const truncateHostList = (hosts: readonly string[]) => ({
  hosts: hosts.slice(0, MAX_LISTED_HOSTS),
  more: Math.max(0, hosts.length - MAX_LISTED_HOSTS),
})
