import type { BlockedPath } from '../../../model/cluster/blocked-paths.ts'
import type { ServerReport } from '../../../model/cluster/server-report.ts'
import { PEER_PORT } from '../../../model/protocol/peer.ts'
import { REDIS_PORT, toTlsPort } from '../../../store/client/constants.ts'
import { filterResponsiveReplicas } from '../../../store/client/replication.ts'
import { type ReportsByAddress, toDecision } from './cluster-facts.ts'
import type { ControlDecision, ControlDecisionInput } from './types.ts'

/*
 * The rules that follow from the servers' path tests (observe/path-tester.ts). The server with the newest data
 * always wins an election, even if nobody can connect to it. It then hands the role over, once its successor
 * has that data.
 */

const isPortBlocked = (from: ServerReport, to: string, ...ports: readonly number[]): boolean =>
  from.blockedPaths?.some(({ server, port }) => server === to && ports.includes(port)) === true

/** True if `from` cannot connect to the Redis of `to`, as a replica or an agent must. */
export const isRedisBlocked = (from: ServerReport, to: string): boolean =>
  isPortBlocked(from, to, REDIS_PORT, toTlsPort(REDIS_PORT))

export const isPeerPortBlocked = (from: ServerReport, to: string): boolean =>
  isPortBlocked(from, to, PEER_PORT)

/** Returns a server that cannot connect to the Redis of `ip`, if there is one. */
export const findBlockedSource = (ip: string, reports: Iterable<ServerReport>): string | undefined =>
  [...reports].find((from) => isRedisBlocked(from, ip))?.ip

/** Lists the blocked paths that end at `ip`. In each, `server` is the source. */
export function listPathsTo(ip: string, reports: ReportsByAddress): BlockedPath[] {
  return [...reports.values()]
    .toSorted((a, b) => (a.ip < b.ip ? -1 : 1))
    .flatMap(({ ip: source, blockedPaths = [] }) =>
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
  if (!a?.redis?.everLinked || !b?.redis?.everLinked || third || !a.blockedPaths || !b.blockedPaths)
    return false
  const ports = [
    ...a.blockedPaths.filter(({ server }) => server === b.ip),
    ...b.blockedPaths.filter(({ server }) => server === a.ip),
  ].map(({ port }) => port)
  return ports.length > 0 && !ports.includes(PEER_PORT)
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
  if (!master?.blockedPaths || rival) return undefined
  const replicas = reports.filter((report) => report !== master)
  // A replica whose cts-auth is restarting cannot say whether its path works.
  const hasUnknownReplica = filterResponsiveReplicas(master.redis!.replicas).some(
    ({ ip }) => !members.has(ip),
  )
  if (hasUnknownReplica || !replicas.every((replica) => isRedisBlocked(replica, master.ip))) return undefined
  return replicas.find(
    ({ ip, redis }) => !redis!.loading && redis!.diskOk && findBlockedSource(ip, reports) === undefined,
  )
}

/** True if this replica should copy the master's data through port 9001, in order to replace it. */
function needsRelay(replica: ServerReport, master: ServerReport): boolean {
  const isOnline = filterResponsiveReplicas(master.redis!.replicas).some(({ ip }) => ip === replica.ip)
  return isPortBlocked(replica, master.ip, REDIS_PORT) && (replica.redis!.isRelayed === true || !isOnline)
}

/** Connects the successor of an unreachable master through the relay, and disconnects any other replica. */
export function decideRelay(
  { mine, self }: ControlDecisionInput,
  members: ReportsByAddress,
  order: readonly string[],
  master: string,
): ControlDecision | undefined {
  const { follows, isRelayed = false } = mine.redis!
  const report = members.get(master)
  const isWanted =
    report?.redis?.role === 'master' &&
    findReachableSuccessor(members, order)?.ip === self &&
    needsRelay(mine, report)
  if (follows !== master || isWanted === isRelayed) return undefined
  return isWanted
    ? toDecision({ do: 'follow', master, isRelayed: true }, 'relaying', { server: master })
    : toDecision({ do: 'follow', master }, 'following', { server: master })
}

/** True while a full sync runs through the relay. The master's Sentinel would end it after 4 s. */
export const isSyncingThroughRelay = (members: ReportsByAddress): boolean =>
  [...members.values()].some(({ redis }) => redis?.isRelayed && redis.syncing !== undefined)
