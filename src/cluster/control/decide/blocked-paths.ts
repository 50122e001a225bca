import { PEER_PORT } from '../../../protocol/cluster/peer.ts'
import type { ServerReport } from '../../../protocol/cluster/server-report.ts'
import type { BlockedPath } from '../../../protocol/values/blocked-paths.ts'
import { REDIS_PORT } from '../../../store/client/constants.ts'
import { filterResponsiveReplicas } from '../../../store/client/replication.ts'
import { type ReportsByAddress, toDecision } from './cluster-facts.ts'
import type { ControlDecision, ControlDecisionInput } from './types.ts'

/*
 * The rules that follow from the servers' path tests (cluster/control/path-tester.ts). The server with the
 * newest data always wins an election, even if no server can connect to it. It then switches over, once its
 * successor has that data.
 */

const isPortBlocked = (from: ServerReport, to: string, port: number): boolean =>
  from.blockedPaths.some((path) => path.server === to && path.port === port)

/** True if `from` cannot connect to the Redis of `to`, as a replica or an agent must. */
export const isRedisBlocked = (from: ServerReport, to: string): boolean => isPortBlocked(from, to, REDIS_PORT)

export const isPeerPortBlocked = (from: ServerReport, to: string): boolean =>
  isPortBlocked(from, to, PEER_PORT)

/** Returns a server that cannot connect to the Redis of `ip`, if there is one. */
export const findBlockedSource = (ip: string, reports: Iterable<ServerReport>): string | undefined =>
  [...reports].find((from) => isRedisBlocked(from, ip))?.ip

/** Lists the blocked paths that end at `ip`. In each, `server` is the source. */
export function listPathsTo(ip: string, reports: ReportsByAddress): BlockedPath[] {
  return [...reports.values()]
    .toSorted((a, b) => (a.ip < b.ip ? -1 : 1))
    .flatMap(({ ip: source, blockedPaths }) =>
      blockedPaths.filter(({ server }) => server === ip).map((path) => ({ ...path, server: source })),
    )
}

/**
 * True if the two replicas choose the master's successor without Sentinel, because a path between them is
 * blocked. Sentinel ignores a replica that it cannot reach, so it could promote the one that lacks
 * acknowledged writes. Both then take priority 0.
 */
export function isSentinelBypassed(members: ReportsByAddress, master: string | undefined): boolean {
  const [a, b, third] = [...members.values()].filter(({ ip }) => ip !== master)
  if (!a?.redis?.everLinked || !b?.redis?.everLinked || third) return false
  const isEitherBlocked = (port: number) => isPortBlocked(a, b.ip, port) || isPortBlocked(b, a.ip, port)
  return isEitherBlocked(REDIS_PORT) && !isEitherBlocked(PEER_PORT)
}

/**
 * True for a running replica that could not copy what only the other one has, not even through the relay.
 * Sentinel may promote it all the same, so a setting is safe only once this replica has it.
 */
export function isCutOffReplica(ip: string, reports: ReportsByAddress): boolean {
  const replica = reports.get(ip)
  if (!replica?.redis) return false
  return (replica.desired?.order ?? []).some(
    (other) =>
      other !== replica.redis!.follows &&
      isPortBlocked(replica, other, REDIS_PORT) &&
      isPeerPortBlocked(replica, other),
  )
}

/**
 * Returns the replica that must replace a master to which no other server can connect. The role only moves to
 * a server that all can reach, so it cannot move back.
 */
export function findReachableSuccessor(
  members: ReportsByAddress,
  order: readonly string[],
): ServerReport | undefined {
  const reports = order.flatMap((ip) => members.get(ip) ?? []).filter(({ redis }) => redis)
  const [master, rival] = reports.filter(({ redis }) => redis!.role === 'master')
  if (!master || rival) return undefined
  const replicas = reports.filter((report) => report !== master)
  // A replica whose cts-auth is restarting cannot report whether its path works.
  const hasUnknownReplica = filterResponsiveReplicas(master.redis!.replicas).some(
    ({ ip }) => !members.has(ip),
  )
  if (hasUnknownReplica || !replicas.every((replica) => isRedisBlocked(replica, master.ip))) return undefined
  return replicas.find(
    ({ ip, redis }) => !redis!.loading && redis!.diskOk && findBlockedSource(ip, reports) === undefined,
  )
}

/**
 * True if this replica should follow the master through port 9001: to replace it, or so that writes go on.
 */
function needsRelay(
  replica: ServerReport,
  master: ServerReport,
  members: ReportsByAddress,
  order: readonly string[],
): boolean {
  if (master.redis?.role !== 'master') return false
  const hasDirectReplica = filterResponsiveReplicas(master.redis.replicas).some(
    ({ ip }) => !members.get(ip)?.redis?.isRelayed,
  )
  const successor = findReachableSuccessor(members, order) ?? replica
  return isPortBlocked(replica, master.ip, REDIS_PORT) && !hasDirectReplica && successor.ip === replica.ip
}

/** Connects a replica through the relay, or directly again. */
export function decideRelay(
  { mine }: ControlDecisionInput,
  members: ReportsByAddress,
  order: readonly string[],
  master: string,
): ControlDecision | undefined {
  const { follows, isRelayed = false } = mine.redis!
  const isWanted = members.has(master) && needsRelay(mine, members.get(master)!, members, order)
  if (follows !== master || isWanted === isRelayed) return undefined
  return isWanted
    ? toDecision({ do: 'follow', master, isRelayed: true }, 'relaying', { server: master })
    : toDecision({ do: 'follow', master }, 'following', { server: master })
}

/**
 * True while the relay must outlast the 4 s after which the master's Sentinel would end it: during a full
 * sync, or because no replica can take over.
 */
export function isRelayLasting(members: ReportsByAddress, order: readonly string[]): boolean {
  return [...members.values()].some(
    ({ redis }) =>
      redis?.isRelayed && (redis.syncing !== undefined || !findReachableSuccessor(members, order)),
  )
}
