import type { ClusterChangeProposal } from '../../../protocol/cluster/server-report.ts'
import { type ControllerReason, controllerReasons } from '../../../protocol/messages/controller-reasons.ts'
import { isSyncIncompatible } from '../../../protocol/values/engine.ts'
import { filterResponsiveReplicas } from '../../../store/client/replication.ts'
import { findBlockedSource, findReachableSuccessor, isPeerPortBlocked } from './blocked-paths.ts'
import {
  findSentinelMaster,
  getUnreachableReason,
  isFailoverInProgress,
  noAction,
  type ReportsByAddress,
  toDecision,
} from './cluster-facts.ts'
import { hasAllDataOf } from './election.ts'
import { listSaferMasters, toEngineConflict } from './engine-preference.ts'
import { listOutdatedServers } from './migration.ts'
import {
  createProposalRejecter,
  type DeferredDecision,
  decideDropStagedBackup,
  decidePreRestoreCopy,
  decideRestore,
} from './restore.ts'
import { findJoinObstacle } from './server-in-use.ts'
import type { ControlDecision, ControlDecisionInput } from './types.ts'

const toReason = controllerReasons.create

/** Highest replication lag of a switchover candidate. The switchover itself waits for the remainder. */
export const MAX_SWITCHOVER_LAG_SECONDS = 2
/** Each attempt pauses writes, so a switchover that no operator waits for is retried only after this time. */
const HAND_BACK_RETRY_MS = 30_000
/** Outlasts the path tests that still fail just after a partition has healed. Also the delay of a retry. */
const HAND_OVER_DELAY_MS = 3000

/**
 * Decides the master's next step for an operator's proposal. Only the master applies changes, by writing them
 * to the store, so two operators or two sides of a partition cannot apply conflicting ones.
 *
 * First the server at the head of the new list becomes master, then the list is committed. Servers join and
 * leave according to the committed list. After a crash between steps, the next master resumes from the
 * proposal and the current state.
 */
export function decideProposalStep(
  view: ControlDecisionInput,
  members: ReportsByAddress,
  order: readonly string[],
): ControlDecision | DeferredDecision | undefined {
  const restore = decidePreRestoreCopy(view) ?? decideDropStagedBackup(view, members)
  if (restore) return restore
  const { stepsDown } = view.mine
  if (stepsDown?.to !== undefined) return decideSwitchover(view, members, stepsDown.to)
  const proposal = findNextProposal(view, members)
  if (!proposal) return undefined
  const refuse = createProposalRejecter(proposal)
  if (proposal.cancelled !== undefined) return refuse(toReason('taken-back', { server: proposal.cancelled }))
  const { generation } = view.mine.desired!
  if (proposal.base !== generation) return refuse(toReason('changed-before', { order }))
  if (proposal.restore !== undefined) return decideRestore(view, members, proposal, proposal.restore, refuse)
  const added = proposal.order.filter((ip) => !order.includes(ip))
  if (added.length > 1) return refuse(toReason('several-new'))
  if (added[0] !== undefined && added[0] === proposal.order[0])
    return refuse(toReason('new-first', { server: added[0] }))
  const wait = findJoinBlocker(view, members, proposal)
  // A new server can take an hour to appear.
  if (wait !== undefined) return decideHandBack(view, members, order) ?? { wait }
  const first = proposal.order[0]!
  if (first !== view.self) return decideSwitchover(view, members, first)
  if (view.mine.redis!.replicas.every(({ lag }) => lag > MAX_SWITCHOVER_LAG_SECONDS))
    return { wait: toReason('waiting-for-confirmation') }
  // Until the Sentinels recognize this master they may elect another, and committing would end the proposal.
  if ((findSentinelMaster(members)?.ip ?? first) !== first) return { wait: toReason('waiting-for-calm') }
  const commit = { do: 'commit', order: proposal.order, generation: generation + 1 } as const
  return toDecision(commit, 'committing', { order: proposal.order })
}

/**
 * Hands the master role to an older engine if no replica could load a full sync from this one. That happens
 * when this server alone had the newest data, or when Sentinel chose it. The replicas resumed without a full
 * sync, and the switchover waits for the candidate to catch up, so nothing is lost.
 */
export function decideHandBack(
  view: ControlDecisionInput,
  members: ReportsByAddress,
  order: readonly string[],
): ControlDecision | DeferredDecision | undefined {
  const { mine, self, sinceFailedSwitchoverMs = HAND_BACK_RETRY_MS } = view
  if (sinceFailedSwitchoverMs < HAND_BACK_RETRY_MS || mine.redis!.staged) return undefined
  const reports = order.flatMap((ip) => members.get(ip) ?? [])
  // The change that made this server master must be complete, including its record in the store.
  const isSettled = reports.every(
    ({ sentinel }) => !sentinel || (sentinel.master === self && sentinel.epoch <= mine.redis!.epoch),
  )
  // A connected replica whose cts-auth is restarting may well run this server's engine.
  const isEngineUnknown = filterResponsiveReplicas(mine.redis!.replicas).some(({ ip }) => !members.has(ip))
  if (!isSettled || isEngineUnknown) return undefined
  const candidate = listSaferMasters(mine, reports).find(
    ({ redis, sentinel, stepsDown }) => redis!.linkUp && redis!.follows === self && sentinel && !stepsDown,
  )
  if (!candidate) return undefined
  const step = decideSwitchover(view, members, candidate.ip)
  // This reason makes the candidate raise its priority, which it may have only for a moment.
  const reason = toReason('handing-back', { server: candidate.ip })
  if ('action' in step) return { action: step.action, reason }
  return step.wait.code === 'preparing' ? { wait: reason } : undefined
}

/**
 * Hands the master role to a reachable replica, if no other server can connect to this one. The replica
 * catches up through the relay. If it cannot reach this cts-auth either, it takes over only if it already has
 * every acknowledged write.
 */
export function decideHandOver(
  view: ControlDecisionInput,
  members: ReportsByAddress,
  order: readonly string[],
): ControlDecision | DeferredDecision | undefined {
  const { mine, self, masterUnreachableMs = 0, sinceFailedSwitchoverMs = HAND_OVER_DELAY_MS } = view
  const successor = findReachableSuccessor(members, order)
  if (!successor || Math.min(masterUnreachableMs, sinceFailedSwitchoverMs) < HAND_OVER_DELAY_MS)
    return undefined
  const facts = { server: successor.ip }
  const reason = toReason('master-unreachable', facts)
  if (filterResponsiveReplicas(mine.redis!.replicas).length > 0) {
    // The heartbeat records the change that made this server master, and needs the replica.
    const isSettled = (mine.sentinel?.epoch ?? 0) <= mine.redis!.epoch
    const step = isSettled ? decideSwitchover(view, members, successor.ip) : undefined
    return step && 'action' in step ? { action: step.action, reason } : { wait: reason }
  }
  if (!isPeerPortBlocked(successor, self)) return noAction('master-unreachable', facts)
  if (!hasAllDataOf(successor, mine)) return noAction('successor-behind', facts)
  const isReady = mine.sentinel?.master === self && !mine.sentinel.tilt && !isFailoverInProgress(members)
  // With a second replica, Sentinel could choose one that lacks the data.
  return {
    action: isReady && mine.sentinel.replicas === 1 ? { do: 'fail-over', from: self } : { do: 'nothing' },
    reason,
  }
}

/**
 * Returns true if the master that the Sentinels report has switched over to this server. If its cts-auth is
 * unreachable, the local Redis provides the evidence; left uninformed, the Sentinels would elect their own
 * master after 4 s. A partitioned old master also lists its successor as a replica, but it lacks priority 1,
 * has an older epoch, and has had no recent acknowledgment.
 * @param masters the masters whose epoch is not older than the Sentinels'
 */
export function hasSwitchedOverToSelf(
  sentinelMaster: string,
  { mine, self }: ControlDecisionInput,
  members: ReportsByAddress,
  masters: readonly string[],
): boolean {
  const namedReport = members.get(sentinelMaster)
  if (namedReport) return namedReport.redis?.follows === self
  const { priority, replicas } = mine.redis!
  return (
    priority === 1 &&
    masters.includes(self) &&
    replicas.some(({ ip, lag }) => ip === sentinelMaster && lag <= 1)
  )
}

/** Returns the server that a pending change will make master, so that it can prepare itself. */
export function findSwitchoverCandidate(
  view: ControlDecisionInput,
  members: ReportsByAddress,
): string | undefined {
  const reachable = findReachableSuccessor(members, view.mine.desired!.order)
  // Sentinel ranks the priority above the offset, so a replica raises it only while it keeps up.
  const { linkUp, follows = '', silentSeconds = 0 } = reachable?.redis ?? {}
  if (linkUp && members.get(follows)?.redis?.role === 'master' && silentSeconds <= MAX_SWITCHOVER_LAG_SECONDS)
    return reachable?.ip
  const candidate = findRequestedCandidate(view, members)
  return candidate !== undefined && findBlockedSource(candidate, members.values()) ? undefined : candidate
}

function findRequestedCandidate(view: ControlDecisionInput, members: ReportsByAddress): string | undefined {
  const steppingDown = [...members.values()].find(
    (r) => r.stepsDown?.to !== undefined && r.redis?.role === 'master',
  )
  if (steppingDown) return steppingDown.stepsDown?.to
  for (const { doing, redis } of members.values())
    if (doing.code === 'handing-back' && redis?.role === 'master') return doing.facts.server
  const proposal = findNextProposal(view, members)
  if (!proposal || proposal.restore !== undefined || proposal.cancelled !== undefined) return undefined
  if (proposal.base !== view.mine.desired!.generation) return undefined
  return findJoinBlocker(view, members, proposal) === undefined ? proposal.order[0] : undefined
}

/**
 * Returns why this replica cannot take over for a proposal, if the new server's engine is too old for it. A
 * master that is being replaced has no contact with the new server, and so cannot tell.
 */
export function findOutdatedJoinerReason(
  view: ControlDecisionInput,
  members: ReportsByAddress,
): ControllerReason | undefined {
  const proposal = findNextProposal(view, members)
  const blocker = proposal?.order[0] === view.self ? findJoinBlocker(view, members, proposal) : undefined
  return blocker?.code === 'engine-too-old' ? blocker : undefined
}

/** Returns the oldest proposal that would change something and has not been rejected. */
function findNextProposal(
  view: ControlDecisionInput,
  members: ReportsByAddress,
): ClusterChangeProposal | undefined {
  const order = view.mine.desired!.order.join(' ')
  const restored = view.mine.redis?.restored?.id
  const refused = new Set([...members.values()].flatMap((r) => (r.refusal ? [r.refusal.id] : [])))
  return [...members.values()]
    .flatMap((r) => (r.proposal ? [r.proposal] : []))
    .filter((p) => !refused.has(p.id))
    .filter((p) => (p.restore === undefined ? p.order.join(' ') !== order : p.id !== restored))
    .sort((a, b) => a.at - b.at || (a.id < b.id ? -1 : 1))[0]
}

/** Returns why a replacement cannot start yet: the operator must also run `add server` on the new server. */
function findJoinBlocker(
  { mine, peers }: ControlDecisionInput,
  members: ReportsByAddress,
  proposal: ClusterChangeProposal,
): ControllerReason | undefined {
  const joining = proposal.order.find((ip) => !mine.desired!.order.includes(ip))
  if (joining === undefined) return undefined
  const observation = peers.get(joining)
  if (observation && 'report' in observation && listOutdatedServers([observation.report]).length > 0)
    return toReason('release-too-old', { server: joining })
  const first = members.get(proposal.order[0]!)
  if (observation && 'report' in observation && isSyncIncompatible(observation.report, first))
    return toReason('engine-too-old', toEngineConflict(observation.report, first!))
  const joiner = observation && 'report' in observation ? observation.report : undefined
  const obstacle = joiner?.desired?.formed === false && findJoinObstacle(joiner, [...members.values()])
  if (obstacle) return obstacle
  if ([...members.values()].some((r) => r.greets.includes(joining))) return undefined
  if (!observation || 'unreachable' in observation)
    return toReason('waiting-for-server', { server: joining, why: getUnreachableReason(observation) })
  return toReason('waiting-for-operator', { server: joining, order: proposal.order })
}

function decideSwitchover(
  view: ControlDecisionInput,
  members: ReportsByAddress,
  server: string,
): ControlDecision | DeferredDecision {
  const report = members.get(server)
  const replica = view.mine.redis!.replicas.find(({ ip }) => ip === server)
  if (!report?.redis) return { wait: toReason('waiting-for-cts-auth', { server }) }
  const from = findBlockedSource(server, members.values())
  if (from !== undefined) return { wait: toReason('successor-blocked', { server, from }) }
  if (!replica) return { wait: toReason('waiting-for-replica', { server }) }
  if (report.redis.syncing !== undefined || replica.lag > MAX_SWITCHOVER_LAG_SECONDS)
    return { wait: toReason('waiting-for-lag', { server }) }
  const sentinels = [...members.values()].flatMap((r) => (r.sentinel ? [r.sentinel] : []))
  if (sentinels.some((s) => s.tilt || s.failover)) return { wait: toReason('waiting-for-calm') }
  const localSentinel = view.mine.sentinel
  if (!localSentinel?.quorum || sentinels.length < 2) return { wait: toReason('waiting-for-quorum') }
  if (report.redis.priority !== 1 || report.sentinel?.ownPriority !== 1)
    return { wait: toReason('preparing', { server }) }
  return toDecision({ do: 'switch-over', to: server }, 'switching-over', { server })
}
