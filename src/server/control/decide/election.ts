import type { ServerReport } from '../../../model/cluster/report.ts'
import { controllerReasons } from '../../../model/messages/controller-reasons.ts'
import {
  findHighestEpoch,
  listMasters,
  noAction,
  quorumSize,
  type ReportsByAddress,
} from './cluster-facts.ts'
import type { ControlDecision, ControlView } from './types.ts'

/** How long an election waits for the third server when only two are there, in milliseconds. */
const WAIT_FOR_THIRD_MS = 8000
/** How long nobody must have been the master before Sentinels are set aside for an election. */
const ELECTION_DELAY_MS = 4000

/**
 * For how long the Sentinels may try to replace a lost master, in milliseconds. They never do it after a TILT
 * of 30 s, in which every replica's link has been down for longer than they allow (10 x down-after), nor
 * after a RESET, which forgets the replicas.
 */
const SENTINEL_FAILOVER_GRACE_MS = 20_000

/**
 * Whether the Sentinel there is replacing the master. One whose clock was set, or that was held up in its own
 * failover, stands still for 30 s (TILT), and another one begins again (25 and 35 s without a master,
 * measured).
 */
const isActivelyFailingOver = ({ sentinel }: ServerReport) => sentinel?.failover === true && !sentinel.tilt

/**
 * Whether the Sentinels have not replaced the lost master `named` for so long that the servers choose
 * another, or cannot, as all of them stand still. That its cts-auth cannot be asked is not enough: no replica
 * has a link to it, and every Sentinel holds it for lost (or its server does, where it stands still).
 */
export function hasSentinelFailoverStalled(
  view: ControlView,
  reports: ReportsByAddress,
  named: string,
): boolean {
  const seen = [...reports.values()]
  const timedOut = view.leaderlessMs > SENTINEL_FAILOVER_GRACE_MS && !seen.some(isActivelyFailingOver)
  const allInTilt = seen.every((r) => !r.sentinel || r.sentinel.tilt)
  const isLost = ({ sentinel, redis }: ServerReport) =>
    !sentinel || sentinel.masterDown || (sentinel.tilt && redis?.lost !== undefined)
  const gone = reports.get(named)?.redis?.role === 'replica' || seen.every(isLost)
  return (
    (timedOut || allInTilt) &&
    gone &&
    !seen.some((r) => r.redis?.linkUp) &&
    reports.get(named)?.redis?.role !== 'master'
  )
}

/** This server is up as a replica, and nobody that it sees is the master. */
export function decideElection(
  view: ControlView,
  reports: ReportsByAddress,
  order: readonly string[],
  named: string | undefined,
): ControlDecision {
  const { mine, self } = view
  const present = [...reports.values()].filter((r) => r.redis && !r.redis.loading)
  // Replicas that lost their master a moment ago are the Sentinels' business: they promote the best of them.
  // Those that do not agree on whom they lost never will.
  const canSentinelsFailOver =
    named !== undefined &&
    !hasSentinelFailoverStalled(view, reports, named) &&
    present.some((r) => r.redis!.everLinked && r.ip !== named)
  if (canSentinelsFailOver) {
    // A master that comes back faster than its loss is noticed answers their pings, and would not be replaced
    // for 20 s.
    const request =
      named === self && mine.redis!.follows === undefined ? decideFailoverRequest(self, reports) : undefined
    return request ?? noAction(controllerReasons.create('sentinels-choosing'))
  }
  const [previousMaster] = listMasters(reports)
  if (previousMaster !== undefined)
    return noAction(controllerReasons.create('former-master', { server: previousMaster }))
  if (view.leaderlessMs < ELECTION_DELAY_MS) return noAction(controllerReasons.create('leaderless'))
  if (present.length < quorumSize(order.length)) {
    return noAction(
      controllerReasons.create('waiting-for-majority', { present: present.length, servers: order.length }),
    )
  }
  if (mine.sentinel) {
    return {
      action: { do: 'stop-sentinel' },
      reason: controllerReasons.create('electing'),
    }
  }
  if (present.some((r) => r.sentinel)) return noAction(controllerReasons.create('waiting-for-sentinels'))
  if (present.length < order.length && view.leaderlessMs < WAIT_FOR_THIRD_MS) {
    return noAction(controllerReasons.create('waiting-for-third'))
  }
  const newest = present.reduce((best, r) => (hasNewerData(r, best, order) ? r : best))
  // Servers that have joined and copied nothing yet must not go on alone: all there is may be on the first
  // one.
  if (newest.redis!.clusterId !== mine.desired!.clusterId && present.length < order.length) {
    return noAction(controllerReasons.create('no-copy'))
  }
  if (newest.ip !== self) return noAction(controllerReasons.create('newest-elsewhere', { server: newest.ip }))
  return {
    action: { do: 'promote', epoch: findHighestEpoch(reports) + 1 },
    reason: controllerReasons.create('newest-here'),
  }
}

/**
 * The master is lost, and a majority of the servers has found that out: the Sentinel of the first of them
 * replaces it, without waiting until every Sentinel holds it for lost. One asks, so that no two Sentinels
 * vote for themselves, which costs 5 s (measured on a busy machine: 2 of 5 failovers).
 */
export function decideFastFailover(
  view: ControlView,
  members: ReportsByAddress,
  order: readonly string[],
  named: string | undefined,
): ControlDecision | undefined {
  const { mine, self } = view
  if (named === undefined || mine.redis?.follows !== named || !mine.redis.lost) return undefined
  if (hasSentinelFailoverStalled(view, members, named)) return undefined
  // What its own server sees counts more than what others do not.
  if (members.get(named)?.redis || listMasters(members).length > 0) return undefined
  if ([...members.values()].some(isActivelyFailingOver)) return undefined
  const agreed = order.filter((ip) => {
    const redis = members.get(ip)?.redis
    return redis?.follows === named && redis.lost !== undefined
  })
  if (agreed.length < quorumSize(order.length)) return undefined
  const eligible = agreed.filter((ip) => {
    const { sentinel, redis } = members.get(ip)!
    // One that was told to forget its replicas (RESET) has none to promote.
    return sentinel?.master === named && sentinel.replicas > 0 && !sentinel.tilt && redis!.everLinked
  })
  if (eligible[0] === undefined) return undefined
  if (eligible[0] !== self)
    return noAction(controllerReasons.create('replacing-there', { server: named, by: eligible[0] }))
  return {
    action: { do: 'fail-over', from: named },
    reason: controllerReasons.create('replacing-here', { server: named, seenBy: agreed }),
  }
}

/**
 * In a failover the Sentinels read the roles once a second, and only then move the other replica, without
 * which the new master takes no writes. Which one was promoted can be seen at once, and so it is followed at
 * once.
 */
export function decideFollowPromoted(
  { mine, self }: ControlView,
  members: ReportsByAddress,
  masters: readonly string[],
): ControlDecision | undefined {
  const redis = mine.redis!
  const [promoted] = masters
  if (redis.follows === undefined || redis.linkUp || promoted === undefined || promoted === self)
    return undefined
  if (masters.includes(redis.follows) || masters.length > 1) return undefined
  const isBySentinels = [...members.values()].some(
    ({ sentinel }) => sentinel?.failover || sentinel?.master === promoted,
  )
  if (!isBySentinels || promoted === redis.follows) return undefined
  return {
    action: { do: 'follow', master: promoted },
    reason: controllerReasons.create('promoted', { server: promoted }),
  }
}

/** Whether a's copy is newer than b's; equal copies are ordered by the operator's list. */
export function hasNewerData(a: ServerReport, b: ServerReport, order: readonly string[]): boolean {
  const rank = (r: ServerReport) => [r.redis!.epoch, r.redis!.marker, r.redis!.applied, -order.indexOf(r.ip)]
  const [x, y] = [rank(a), rank(b)]
  const i = x.findIndex((value, index) => value !== y[index])
  return i >= 0 && x[i]! > y[i]!
}

/**
 * The master of this server is certainly gone: the first other server's Sentinel is asked to promote without
 * waiting.
 */
export function decideFailoverRequest(self: string, members: ReportsByAddress): ControlDecision | undefined {
  const peers = [...members.values()].filter((r) => r.ip !== self)
  if (peers.some(isActivelyFailingOver)) return undefined
  const replicas = peers.filter((r) => r.redis?.role === 'replica')
  if (!replicas.some((r) => r.redis!.everLinked)) return undefined
  const eligible = replicas.filter((r) => r.sentinel && !r.sentinel.tilt && r.sentinel.replicas > 0)
  const helper = eligible.find((r) => r.redis!.everLinked) ?? eligible[0]
  if (!helper) return undefined
  return {
    action: { do: 'ask-failover', of: helper.ip },
    reason: controllerReasons.create('asking-failover'),
  }
}
