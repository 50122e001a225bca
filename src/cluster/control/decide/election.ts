import type { ServerReport } from '../../../protocol/cluster/server-report.ts'
import { findBlockedSource, isSentinelBypassed } from './blocked-paths.ts'
import {
  findHighestEpoch,
  listMasters,
  listUnsupportedPeers,
  noAction,
  quorumSize,
  type ReportsByAddress,
  toDecision,
} from './cluster-facts.ts'
import { findUnpaidServer } from './damaged-data.ts'
import { sortByCompatibility } from './engine-preference.ts'
import type { ControlDecision, ControlDecisionInput } from './types.ts'

/** Time that an election with two servers present waits for the third. */
const WAIT_FOR_THIRD_MS = 8000
/** Time without a master before the Sentinels are stopped for an election. */
const ELECTION_DELAY_MS = 4000

/**
 * Time that the Sentinels get to replace a lost master. They never succeed after a 30 s TILT, which leaves
 * every replica's link down for longer than they allow (10 x down-after), or after a RESET, which forgets the
 * replicas.
 */
const SENTINEL_FAILOVER_GRACE_MS = 20_000

type DataCounter = 'epoch' | 'marker' | 'offset' | 'applied'
/** The counters that survive a restart, most significant first. */
const STORED_COUNTERS: readonly DataCounter[] = ['epoch', 'marker', 'applied']

/**
 * A failover on a Sentinel in TILT does not count: that Sentinel is passive for 30 s after a clock jump or a
 * stall. Waiting for it left the cluster without a master for 25 to 35 s (measured).
 */
const isActivelyFailingOver = ({ sentinel }: ServerReport) => sentinel?.failover === true && !sentinel.tilt

/**
 * Returns true if the servers should hold an election, because the Sentinels have failed to replace their
 * master in time or are all in TILT. An unreachable cts-auth is not enough: no replica may be linked, and
 * every Sentinel (or its server, during TILT) must consider the master lost.
 */
export function hasSentinelFailoverStalled(
  view: ControlDecisionInput,
  reports: ReportsByAddress,
  sentinelMaster: string,
): boolean {
  const present = [...reports.values()]
  const timedOut = view.leaderlessMs > SENTINEL_FAILOVER_GRACE_MS && !present.some(isActivelyFailingOver)
  const allInTilt = present.every((r) => !r.sentinel || r.sentinel.tilt)
  const isLost = ({ sentinel, redis }: ServerReport) =>
    !sentinel || sentinel.masterDown || (sentinel.tilt && redis?.lost !== undefined)
  const gone = reports.get(sentinelMaster)?.redis?.role === 'replica' || present.every(isLost)
  return (
    (timedOut || allInTilt) &&
    gone &&
    !present.some((r) => r.redis?.linkUp) &&
    reports.get(sentinelMaster)?.redis?.role !== 'master'
  )
}

/** Decides for a running replica that sees no master. */
export function decideElection(
  view: ControlDecisionInput,
  reports: ReportsByAddress,
  order: readonly string[],
  sentinelMaster: string | undefined,
): ControlDecision {
  const { mine, self } = view
  const present = [...reports.values()].filter((r) => r.redis && !r.redis.loading && !r.damage)
  // Sentinel handles replicas that have just lost their master, and promotes the best one. It cannot if the
  // Sentinels disagree on which master was lost.
  const canSentinelsFailOver =
    sentinelMaster !== undefined &&
    !hasSentinelFailoverStalled(view, reports, sentinelMaster) &&
    present.some((r) => r.redis!.everLinked && r.ip !== sentinelMaster)
  if (canSentinelsFailOver) {
    // A master that restarts before its loss is noticed answers pings again, and Sentinel would not replace
    // it for 20 s.
    const request =
      sentinelMaster === self && mine.redis!.follows === undefined
        ? decideFailoverRequest(self, reports)
        : undefined
    return request ?? noAction('sentinels-choosing')
  }
  const [previousMaster] = listMasters(reports)
  if (previousMaster !== undefined) return noAction('former-master', { server: previousMaster })
  // It is alive, and may be the master or have the newest data.
  const [unsupported] = listUnsupportedPeers(view.peers)
  if (unsupported) return noAction('waiting-for-server', unsupported)
  if (view.leaderlessMs < ELECTION_DELAY_MS) return noAction('leaderless')
  if (present.length < quorumSize(order.length))
    return noAction('waiting-for-majority', { present: present.length, servers: order.length })
  if (mine.sentinel) return toDecision({ do: 'stop-sentinel' }, 'electing')
  // A failed sync empties the memory but not the disk, which may hold the newest data. A restart loads it.
  if (mine.redis!.syncFailed) return toDecision({ do: 'stop-redis' }, 'reloading', { server: self })
  const emptied = present.find((r) => r.redis!.syncFailed)
  if (emptied) return noAction('reloading', { server: emptied.ip })
  if (present.some((r) => r.sentinel)) return noAction('waiting-for-sentinels')
  if (present.length < order.length && view.leaderlessMs < WAIT_FOR_THIRD_MS)
    return noAction('waiting-for-third')
  const newest = chooseMaster(present, STORED_COUNTERS, order)
  const unpaid = findUnpaidServer(newest, present)
  if (unpaid) return noAction('confirmed-data-missing', { server: unpaid.ip })
  // Servers that joined but have not synced must not elect without the third, which may hold all the data.
  if (newest.redis!.clusterId !== mine.desired!.clusterId && present.length < order.length)
    return noAction('no-copy')
  if (newest.ip !== self) return noAction('newest-elsewhere', { server: newest.ip })
  return toDecision({ do: 'promote', epoch: findHighestEpoch(reports) + 1 }, 'newest-here')
}

/**
 * Once a majority of servers has detected the master's loss, the one with the newest data takes over without
 * waiting for Sentinel's timeout. If it cannot, the first eligible server makes its Sentinel fail over. Only
 * one does, because a split vote between Sentinels costs 5 s (2 of 5 failovers on a busy machine).
 */
export function decideFastFailover(
  view: ControlDecisionInput,
  members: ReportsByAddress,
  order: readonly string[],
  sentinelMaster: string | undefined,
): ControlDecision | undefined {
  const { mine, self } = view
  if (sentinelMaster === undefined || listMasters(members).some((ip) => ip !== sentinelMaster))
    return undefined
  const isBypassed = isSentinelBypassed(members, sentinelMaster)
  const hasLostMaster = ({ redis, sentinel }: ServerReport) =>
    redis?.follows === sentinelMaster &&
    // The master's own report outweighs the peers' failed probes.
    ((redis.lost !== undefined && !members.get(sentinelMaster)?.redis) ||
      (isBypassed && sentinel?.master === sentinelMaster && sentinel.masterDown && !sentinel.tilt))
  if (!hasLostMaster(mine) || hasSentinelFailoverStalled(view, members, sentinelMaster)) return undefined
  // A bypassed Sentinel has no replica to promote.
  if ([...members.values()].some((r) => isActivelyFailingOver(r) && r.redis?.priority !== 0)) return undefined
  const agreed = order.filter((ip) => members.has(ip) && hasLostMaster(members.get(ip)!))
  if (agreed.length < quorumSize(order.length)) return undefined
  const replicas = agreed.map((ip) => members.get(ip)!)
  if (!hasConfirmedData(replicas, members)) return undefined
  const facts = { server: sentinelMaster, seenBy: agreed }
  const successor = findSuccessor(replicas, order)
  if (successor === self)
    return toDecision({ do: 'take-over', epoch: findHighestEpoch(members) + 1 }, 'replacing-here', facts)
  if (successor !== undefined) return noAction('replacing-there', { server: sentinelMaster, by: successor })
  const eligible = agreed.filter((ip) => {
    const { sentinel, redis } = members.get(ip)!
    // After SENTINEL RESET, a Sentinel knows no replica to promote.
    return sentinel?.master === sentinelMaster && sentinel.replicas > 0 && !sentinel.tilt && redis!.everLinked
  })
  if (eligible[0] === undefined) return undefined
  if (eligible[0] !== self) return noAction('replacing-there', { server: sentinelMaster, by: eligible[0] })
  return toDecision({ do: 'fail-over', from: sentinelMaster }, 'replacing-here', facts)
}

/** True if one of the replicas has all that any member confirmed before it gave up damaged data. */
const hasConfirmedData = (replicas: readonly ServerReport[], members: ReportsByAddress): boolean =>
  replicas.some((replica) => !findUnpaidServer(replica, [...members.values()]))

/** True if these replicas elect a successor themselves when they lose their master. */
export const canElectSuccessor = (replicas: readonly ServerReport[]): boolean =>
  replicas.length > 1 && replicas.every(({ redis }) => redis?.everLinked)

/**
 * Returns the replica that takes over, or undefined to leave the choice to Sentinel. The other replica
 * resumes without a full sync only if it is not ahead, so the offset breaks ties.
 */
function findSuccessor(replicas: readonly ServerReport[], order: readonly string[]): string | undefined {
  if (!canElectSuccessor(replicas)) return undefined
  const { ip, redis, sentinel } = chooseMaster(replicas, ['epoch', 'marker', 'offset', 'applied'], order)
  return sentinel && !redis!.loading ? ip : undefined
}

/**
 * Returns the server with the newest data. Among equals it prefers one that the others can connect to, then
 * the one that the most can sync from, and then the server list order.
 */
function chooseMaster(
  candidates: readonly ServerReport[],
  counters: readonly DataCounter[],
  order: readonly string[],
): ServerReport {
  const [first, ...others] = candidates.toSorted((a, b) => (isRankedHigher(a, b, counters, order) ? -1 : 1))
  const equals = others.filter(
    ({ redis, sentinel }) =>
      !redis!.loading &&
      (sentinel || !first!.sentinel) &&
      counters.every((name) => redis![name] === first!.redis![name]),
  )
  const ranked = sortByCompatibility([first!, ...equals], candidates)
  return ranked.find(({ ip }) => findBlockedSource(ip, candidates) === undefined) ?? ranked[0]!
}

/** True if this replica has voted, or its Sentinel knows `promoted`, in a later epoch than its master's. */
const isSuperseded = ({ voted, redis, sentinel }: ServerReport, promoted: string | undefined): boolean =>
  voted > redis!.epoch ||
  (sentinel !== undefined && sentinel.master === promoted && sentinel.epoch > redis!.epoch)

/**
 * Follows a newly promoted master at once, because it rejects writes until then. During a failover Sentinel
 * reads roles only once a second before it repoints the other replica.
 */
export function decideFollowPromoted(
  { mine, self }: ControlDecisionInput,
  members: ReportsByAddress,
  masters: readonly string[],
): ControlDecision | undefined {
  const redis = mine.redis!
  const [promoted] = masters
  // Redis reports the link to a silent master as up for 20 s.
  // One that only stalled could resume, and acknowledge writes with this replica that its successor lacks.
  const isLinked = redis.linkUp && !redis.lost && !isSuperseded(mine, promoted)
  if (redis.follows === undefined || isLinked || promoted === undefined || promoted === self) return undefined
  if (masters.includes(redis.follows) || masters.length > 1) return undefined
  const isBySentinels = [...members.values()].some(
    ({ sentinel }) => sentinel?.failover || sentinel?.master === promoted,
  )
  if (!isBySentinels || promoted === redis.follows) return undefined
  return toDecision({ do: 'follow', master: promoted }, 'promoted', { server: promoted })
}

/** Returns true if `a` has newer data than `b`. The server list order breaks ties. */
export function hasNewerData(a: ServerReport, b: ServerReport, order: readonly string[]): boolean {
  return isRankedHigher(a, b, STORED_COUNTERS, order)
}

/** True if `a` has every acknowledged batch and setting that `b` has. */
export const hasAllDataOf = (a: ServerReport, b: ServerReport): boolean =>
  !a.redis!.syncFailed && STORED_COUNTERS.every((name) => a.redis![name] >= b.redis![name])

/** Compares two servers by each counter in turn, and then by the server list order. */
function isRankedHigher(
  a: ServerReport,
  b: ServerReport,
  counters: readonly DataCounter[],
  order: readonly string[],
): boolean {
  const rank = (r: ServerReport) => [...counters.map((name) => r.redis![name]), -order.indexOf(r.ip)]
  const x = rank(a)
  const y = rank(b)
  const i = x.findIndex((value, index) => value !== y[index])
  return i >= 0 && x[i]! > y[i]!
}

/** The local master is known to be dead: asks the first eligible peer's Sentinel to fail over immediately. */
export function decideFailoverRequest(self: string, members: ReportsByAddress): ControlDecision | undefined {
  const peers = [...members.values()].filter((r) => r.ip !== self)
  if (peers.some(isActivelyFailingOver)) return undefined
  const replicas = peers.filter((r) => r.redis?.role === 'replica')
  if (!replicas.some((r) => r.redis!.everLinked) || !hasConfirmedData(replicas, members)) return undefined
  const eligible = replicas.filter((r) => r.sentinel && !r.sentinel.tilt && r.sentinel.replicas > 0)
  const helper = eligible.find((r) => r.redis!.everLinked) ?? eligible[0]
  if (!helper) return undefined
  return toDecision({ do: 'request-failover', of: helper.ip }, 'asking-failover')
}
