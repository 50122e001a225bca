import {
  findMasterReport,
  getPendingServerList,
  getUnreachableReason,
} from '../../cluster/control/decide/cluster-facts.ts'
import { findListRefusal } from '../../cluster/control/decide/server-in-use.ts'
import type {
  ClusterChangeProposal,
  PeerPollResult,
  ServerReport,
} from '../../protocol/cluster/server-report.ts'
import type { ControllerReason } from '../../protocol/messages/controller-reasons.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../protocol/messages/progress.ts'
import {
  type ClusterPollResult,
  createDeadlineCheck,
  pollCluster,
  pollClusterFor,
} from '../core/cluster-poll.ts'
import {
  buildConvergedProgressStep,
  findNonConvergenceReason,
  isAwaitingServerList,
  listAbsentServers,
} from '../core/convergence.ts'
import type { AdminCommandDeps, ClientConnectedCheck } from '../core/deps.ts'
import { awaitChangeOutcome, emitFinalSteps, ProgressReporter } from '../core/progress.ts'
import { dryRunServerList, isMemberIdentity, type ProposalRequest, proposeChange } from './propose-change.ts'
import { followAutomaticRotation } from './rotate-key.ts'

/** Leaving includes stopping the local Redis and Sentinel. */
const LEAVE_TIMEOUT_MS = 10_000

/**
 * Waits until this server has left a cluster that, according to a peer, was dissolved or has removed it. A
 * server list submitted before then would be mistaken for the existing list and discarded with it. Throws
 * ApiError on timeout.
 */
export async function waitForPendingLeave(deps: AdminCommandDeps): Promise<void> {
  const { self, controller, state } = deps
  if (!state.desired?.formed) return
  for await (const { peers } of pollClusterFor(deps, LEAVE_TIMEOUT_MS)) {
    const isRemoved = [...peers.values()].some(
      ({ newer }) => newer !== undefined && (newer.order.length === 1 || !newer.order.includes(self)),
    )
    if (!isRemoved || !state.desired?.formed) return
    controller.wakeUp()
  }
  throw new ApiError(apiErrors.create('still-leaving'))
}

/** How long to wait for an unreachable server. */
const ABSENT_GRACE_MS = 5000
/**
 * How long a new server must appear unconfigured before that is reported: the master's last probe may predate
 * its configuration.
 */
const UNCONFIGURED_GRACE_MS = 1500

/** The effect of a server list that an operator submitted. */
export type ServerListChange =
  /** `self` is this server's address in the list. */
  | { readonly kind: 'formation'; readonly order: readonly string[]; readonly self: string }
  /** The list was not saved. */
  | { readonly kind: 'refusal'; readonly reason: ControllerReason }
  | { readonly kind: 'same'; readonly order: readonly string[] }
  | { readonly kind: 'plan'; readonly order: readonly string[] }
  | { readonly kind: 'change'; readonly request: ProposalRequest; readonly from: readonly string[] }

/**
 * Runs `netq config ts add server`, and reports each step once until nothing is left to do on this server.
 */
export async function applyServerList(
  deps: AdminCommandDeps,
  change: ServerListChange,
  output: EmitProgress,
  isClientConnected: ClientConnectedCheck,
): Promise<number> {
  const progress = new ProgressReporter(output)
  const { emit } = progress
  if (change.kind === 'refusal')
    return emitFinalSteps(
      emit,
      EXIT_STATUS.negative,
      progressSteps.create('unformable', { reason: change.reason }),
    )
  if (change.kind === 'formation') return trackFormation(deps, change.order, progress)
  const { reports, peers } = await pollCluster(deps)
  const master = findMasterReport(reports)?.ip
  if (change.kind === 'same') {
    emit(
      progressSteps.create('list-kept', { order: change.order, ...(master === undefined ? {} : { master }) }),
    )
    return reportUntrustedPeers(peers, emit) ? EXIT_STATUS.negative : EXIT_STATUS.success
  }
  if (change.kind === 'plan') {
    for (const step of buildPlan(deps.state.desired?.order, change.order, reports)) emit(step)
    const canStart = await dryRunServerList(deps, change.order, emit)
    emit(progressSteps.create('dry-run'))
    return canStart ? EXIT_STATUS.success : EXIT_STATUS.negative
  }
  const proposed = await proposeChange(deps, change.request, isClientConnected)
  if ('blocker' in proposed)
    return emitFinalSteps(
      emit,
      EXIT_STATUS.negative,
      progressSteps.create('refused', { why: proposed.blocker }),
    )
  for (const step of buildPlan(change.from, change.request.order, proposed.reports)) emit(step)
  return trackChange(deps, proposed.proposal, progress)
}

/** Describes what a new server list would change. */
export function buildPlan(
  from: readonly string[] | undefined,
  to: readonly string[],
  reports: readonly ServerReport[],
): ProgressStep[] {
  const [first = '', ...others] = to
  if (!from) return [progressSteps.create('ha-to-be-on', { master: first, replicas: others })]
  const plan: ProgressStep[] = []
  const master = findMasterReport(reports)?.ip
  const added = to.find((ip) => !from.includes(ip))
  const removed = from.find((ip) => !to.includes(ip))
  if (master !== first) {
    const lag = reports.find((r) => r.ip === master)?.redis?.replicas.find((r) => r.ip === first)?.lag
    plan.push(
      progressSteps.create('master-to-be', {
        ...(master === undefined ? {} : { from: master }),
        to: first,
        ...(lag === undefined || lag < 2 ? {} : { lagSeconds: lag }),
      }),
    )
  }
  if (added !== undefined && removed !== undefined)
    plan.push(progressSteps.create('takes-place', { server: added, of: removed }))
  const appliedBatches = reports.find((r) => r.ip === added)?.redis?.applied ?? 0
  if (added !== undefined && appliedBatches > 0)
    plan.push(progressSteps.create('keeps-data', { server: added }))
  return plan.length > 0 ? plan : [progressSteps.create('order-only', { master: first })]
}

async function trackChange(
  deps: AdminCommandDeps,
  proposal: ClusterChangeProposal,
  progress: ProgressReporter,
): Promise<number> {
  const { self, controller, state } = deps
  const { order } = proposal
  const { emit } = progress
  const joining = order.find((ip) => !state.desired?.order.includes(ip))
  let absentSince = new Map<string, number>()
  let gap: ControllerReason | undefined
  let unconfiguredSince: number | undefined
  const isRotationOver = followAutomaticRotation(emit)
  const exitStatus = await awaitChangeOutcome(controller, proposal.id, progress, (poll, isApplied) => {
    const { reports } = poll
    const now = performance.now()
    if (!state.desired?.formed)
      return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('change-lost'))
    const probe = poll.peers.get(joining ?? '')
    if (!isApplied && isMemberIdentity(probe)) {
      emit(progressSteps.create('not-believed', { server: joining!, why: getUnreachableReason(probe) }))
      return emitFinalSteps(emit, EXIT_STATUS.indeterminate, progressSteps.create('goes-on-or-back'))
    }
    if (isApplied) {
      const absent = listAbsentServers(order, reports)
      // Absence is timed per server, so a single late report never marks a server as absent.
      absentSince = new Map(absent.map((ip) => [ip, absentSince.get(ip) ?? now]))
      gap = findNonConvergenceReason(reports, order, absent)
      const isConverged = [...absentSince.values()].every((since) => now - since > ABSENT_GRACE_MS) && !gap
      if (isConverged && isRotationOver(poll)) {
        emit(buildConvergedProgressStep(reports, order, absent))
        return EXIT_STATUS.success
      }
    }
    const reason = gap
    if (reason)
      progress.remindIfQuiet((elapsed) => progressSteps.create('doing', { server: self, reason, ...elapsed }))
    const isWaitingForList = !isApplied && joining !== undefined && isAwaitingServerList(joining, order, poll)
    unconfiguredSince = isWaitingForList ? (unconfiguredSince ?? now) : undefined
    if (isWaitingForList && now - unconfiguredSince! > UNCONFIGURED_GRACE_MS) {
      emit(progressSteps.create('run-there', { server: joining, order }))
      emit(progressSteps.create('made-later'))
      return EXIT_STATUS.success
    }
    if (!isApplied && !isWaitingForList) progress.reportMasterActivity(reports)
    return undefined
  })
  if (exitStatus !== undefined) return exitStatus
  emit(progressSteps.create('incomplete', { reason: gap ?? controller.activity }))
  emit(progressSteps.create('goes-on-or-back'))
  return EXIT_STATUS.indeterminate
}

async function trackFormation(
  deps: AdminCommandDeps,
  order: readonly string[],
  progress: ProgressReporter,
): Promise<number> {
  const { self, controller } = deps
  const { emit } = progress
  let isInGracePeriod = createDeadlineCheck(ABSENT_GRACE_MS)
  const isRotationOver = followAutomaticRotation(emit)
  const exitStatus = await awaitChangeOutcome(controller, undefined, progress, (poll) => {
    // A slow server may already have the list, so send the operator there only if it stays slow.
    const isSlow = hasSlowPeer(poll)
    if (!isSlow) isInGracePeriod = createDeadlineCheck(ABSENT_GRACE_MS)
    const finalStatus =
      isSlow && isInGracePeriod() ? undefined : reportFormation(deps, order, poll, emit, isRotationOver)
    if (finalStatus === undefined)
      progress.remindIfQuiet((elapsed) =>
        progressSteps.create('doing', { server: self, reason: controller.activity, ...elapsed }),
      )
    return finalStatus
  })
  if (exitStatus !== undefined) return exitStatus
  const { reports } = await pollCluster(deps)
  const gap = deps.state.desired?.formed ? findNonConvergenceReason(reports, order) : undefined
  emit(progressSteps.create('cluster-incomplete', { reason: gap ?? controller.activity }))
  emit(progressSteps.create('goes-on'))
  return EXIT_STATUS.indeterminate
}

/** True if the peer refuses this server for want of its token. */
const wantsToken = (probe: PeerPollResult) =>
  'unreachable' in probe && probe.stranger === true && probe.unreachable.code === 'needs-join-line'

/** True if a peer gave no response to this poll, or may not have learned yet that a token was presented. */
const hasSlowPeer = ({ peers }: ClusterPollResult) =>
  [...peers.values()].some(
    (probe) =>
      'unreachable' in probe &&
      (probe.isStale || wantsToken(probe) || ['no-answer', 'hung-up'].includes(probe.unreachable.code)),
  )

/** Reports the state of a forming cluster. Returns the exit status if the command is finished. */
function reportFormation(
  { self, state }: AdminCommandDeps,
  order: readonly string[],
  poll: ClusterPollResult,
  emit: EmitProgress,
  isRotationOver: (poll: ClusterPollResult) => boolean,
): number | undefined {
  const { reports } = poll
  const refusal = state.desired?.formed ? undefined : findListRefusal(order, poll.mine, reports)
  if (refusal) {
    state.leave()
    return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('unformable', { reason: refusal }))
  }
  const missing = order.filter(
    (ip) =>
      ip !== self &&
      !reports.some((r) => r.ip === ip && getPendingServerList(r, state.left)?.join() === order.join()),
  )
  const replacing = reports.some((r) => r.desired?.formed && r.proposal?.order.join() === order.join())
  if (replacing && !state.desired?.formed) emit(progressSteps.create('cluster-told'))
  else if (missing.length > 0 && !state.desired?.formed)
    return reportUnconfiguredServers(order, missing, poll, emit)
  if (!findNonConvergenceReason(reports, order) && poll.mine.desired?.formed) {
    if (!isRotationOver(poll)) return undefined
    const master = findMasterReport(reports)?.ip ?? ''
    emit(progressSteps.create('ha-on', { master, replicas: order.filter((ip) => ip !== master) }))
    return EXIT_STATUS.success
  }
  const first = reports.find((r) => r.ip === order[0])?.doing
  if (first?.code === 'engine-incompatible')
    return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('unformable', { reason: first }))
  if (first?.code === 'engine-too-old') {
    emit(progressSteps.create('cluster-incomplete', { reason: first }))
    return emitFinalSteps(emit, EXIT_STATUS.indeterminate, progressSteps.create('goes-on'))
  }
  if (!replacing) emit(progressSteps.create('forming', { servers: order.length }))
  for (const { ip, redis, desired } of reports) {
    if (desired?.formed && redis?.linkUp && redis.follows !== undefined)
      emit(progressSteps.create('follows', { server: ip, master: redis.follows }))
    if (redis?.syncing !== undefined) emit(progressSteps.create('copies', { server: ip }))
  }
  return undefined
}

/** Tells the operator which servers still need the list, and returns the exit status. */
function reportUnconfiguredServers(
  order: readonly string[],
  missing: readonly string[],
  { peers, reports }: ClusterPollResult,
  emit: EmitProgress,
): number {
  emit(progressSteps.create('configured', { told: order.length - missing.length, servers: order.length }))
  const other = reports.find((r) => r.desired && r.desired.order.join() !== order.join())
  if (other) {
    const { formed, order: otherOrder } = other.desired!
    const code = formed ? 'in-another-cluster' : 'other-list'
    emit(progressSteps.create(code, { server: other.ip, order: otherOrder }))
    return formed ? EXIT_STATUS.success : EXIT_STATUS.negative
  }
  if (reportUntrustedPeers(peers, emit)) return EXIT_STATUS.negative
  emit(progressSteps.create('run-on-others', { servers: missing }))
  return EXIT_STATUS.success
}

/** Reports the peers with a certificate mismatch in either direction. Returns true if there are any. */
function reportUntrustedPeers(peers: ClusterPollResult['peers'], emit: EmitProgress): boolean {
  let found = false
  for (const [server, probe] of peers) {
    if (
      !('unreachable' in probe) ||
      (probe.unreachable.code !== 'other-certificate' && !isMemberIdentity(probe) && !wantsToken(probe))
    )
      continue
    emit(progressSteps.create('not-believed', { server, why: probe.unreachable }))
    found = true
  }
  return found
}
