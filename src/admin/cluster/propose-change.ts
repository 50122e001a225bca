import { randomUUID } from 'node:crypto'
import {
  findMasterReport,
  getUnreachableReason,
  lacksQuorum,
} from '../../cluster/control/decide/cluster-facts.ts'
import { listSaferMasters, toEngineConflict } from '../../cluster/control/decide/engine-preference.ts'
import { findJoinRefusal } from '../../cluster/control/decide/server-in-use.ts'
import type { Invitations } from '../../cluster/peers/cluster-state.ts'
import type {
  ClusterChangeProposal,
  PeerPollResult,
  ServerReport,
} from '../../protocol/cluster/server-report.ts'
import { type ChangeBlocker, changeBlockers } from '../../protocol/messages/change-blockers.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../protocol/messages/progress.ts'
import { type ClusterPollResult, pollCluster, pollClusterFor } from '../core/cluster-poll.ts'
import type { AdminCommandDeps, ClientConnectedCheck } from '../core/deps.ts'
import { formatProposalCommand, listPendingChanges } from '../core/pending-changes.ts'

/** Reports anything that would block a new server list. Returns true if the change could start now. */
export async function dryRunServerList(
  deps: AdminCommandDeps,
  order: readonly string[],
  emit: EmitProgress,
): Promise<boolean> {
  const poll = await pollCluster(deps)
  const { desired } = deps.state
  const blocker = desired?.formed
    ? (findConflictingChange(order, poll.reports) ??
      findEngineBlocker(order, poll.reports) ??
      findChangeBlocker(order, poll))
    : undefined
  if (blocker !== undefined) emit(progressSteps.create('obstacle', { why: blocker }))
  const members = desired?.formed ? desired.order : [deps.self]
  const others = order.filter((ip) => ip !== deps.self)
  const probes = await Promise.all(
    others.map(async (ip) => (members.includes(ip) ? poll.peers.get(ip) : deps.peers?.probe(ip))),
  )
  const refusals = probes.flatMap((probe) => findServerInUse(probe, poll.reports) ?? [])
  for (const why of refusals) emit(progressSteps.create('obstacle', { why }))
  const results = others.map((ip, i) => checkServerReadiness(ip, probes[i], order, members.includes(ip)))
  for (const { step } of results) emit(step)
  return blocker === undefined && refusals.length === 0 && results.every(({ ready }) => ready)
}

/** True if the server has the identity of a member, so that it cannot join. */
export const isMemberIdentity = (probe: PeerPollResult | undefined): boolean =>
  probe !== undefined && 'unreachable' in probe && probe.unreachable.code === 'member-identity'

/** Finds out whether the server would have to give up a store that is in use, to join the members. */
function findServerInUse(
  probe: PeerPollResult | undefined,
  reports: readonly ServerReport[],
): ChangeBlocker | undefined {
  const members = reports.filter(({ desired }) => desired?.formed)
  const reason = probe && 'report' in probe && members.length > 0 && findJoinRefusal(probe.report, members)
  return reason ? changeBlockers.create('in-use', { reason }) : undefined
}

/** Checks that a server is reachable and, if it is new, already configured with the list. */
function checkServerReadiness(
  server: string,
  probe: PeerPollResult | undefined,
  order: readonly string[],
  member: boolean,
): { step: ProgressStep; ready: boolean } {
  if (!probe) return { step: progressSteps.create('not-askable', { server }), ready: false }
  if ('unreachable' in probe) {
    if (isMemberIdentity(probe))
      return { step: progressSteps.create('not-believed', { server, why: probe.unreachable }), ready: false }
    if (probe.stranger === true && !member)
      return { step: progressSteps.create('reachable-stranger', { server, order }), ready: false }
    // Among current members, only the next master has to be reachable.
    const isRequired = !member || server === order[0]
    const code = isRequired ? 'unreachable' : 'member-away'
    return { step: progressSteps.create(code, { server, why: probe.unreachable }), ready: !isRequired }
  }
  const { version, desired } = probe.report
  if (member) return { step: progressSteps.create('reachable', { server, version }), ready: true }
  if (desired?.order.join() === order.join())
    return { step: progressSteps.create('reachable-told', { server, version }), ready: true }
  return { step: progressSteps.create('reachable-untold', { server, version, order }), ready: false }
}

/** How long to retry a blocked change before rejecting it, because a server may be starting. */
const BLOCKER_TIMEOUT_MS = 5000

/** A new server list for a formed cluster, and the generation that it is based on. */
export type ProposalRequest = Pick<ClusterChangeProposal, 'order' | 'base'>

/** A recorded proposal, and the servers' reports at the time of the request. */
interface AcceptedProposal {
  readonly proposal: ClusterChangeProposal
  readonly reports: ClusterPollResult['reports']
}

/**
 * Proposes a change to this server's cluster once nothing blocks it. The proposal survives crashes, and is
 * pursued until it is applied, superseded or canceled.
 * @param invited the new server, if it must join by a join line
 * @returns the proposal, or the blocker, in which case nothing was changed
 */
export async function proposeChange(
  deps: AdminCommandDeps,
  request: ProposalRequest,
  isClientConnected: ClientConnectedCheck,
  invited: Invitations = {},
): Promise<AcceptedProposal | { readonly blocker: ChangeBlocker }> {
  const { self, controller, state } = deps
  const added = request.order.find((ip) => !state.desired?.order.includes(ip))
  const probe = added === undefined ? undefined : await deps.peers?.probe(added)
  if (isMemberIdentity(probe))
    return { blocker: changeBlockers.create('cannot-join', { why: getUnreachableReason(probe) }) }
  let reports: ClusterPollResult['reports'] = []
  let blocker: ChangeBlocker | undefined
  for await (const poll of pollClusterFor(deps, BLOCKER_TIMEOUT_MS)) {
    reports = poll.reports
    const conflict =
      findConflictingChange(request.order, reports) ??
      findEngineBlocker(request.order, reports) ??
      findServerInUse(probe, reports)
    if (conflict !== undefined) return { blocker: conflict }
    blocker = findChangeBlocker(request.order, poll)
    if (blocker === undefined) break
  }
  if (blocker !== undefined) return { blocker }
  if (!isClientConnected()) return { blocker: changeBlockers.create('asker-left') }
  const previous = state.proposal
  // The command was repeated: track the original proposal.
  if (
    previous?.base === request.base &&
    previous.order.join() === request.order.join() &&
    !previous.cancelled
  )
    return { proposal: previous, reports }
  const proposal = { id: `${self}-${randomUUID()}`, ...request, at: Date.now() }
  state.propose(proposal, invited)
  controller.wakeUp()
  return { proposal, reports }
}

/** Finds a different pending change, which must complete first. */
function findConflictingChange(
  order: readonly string[],
  reports: readonly ServerReport[],
): ChangeBlocker | undefined {
  const other = listPendingChanges(reports).find(({ proposal }) => proposal.order.join() !== order.join())
  if (!other) return undefined
  const { proposal, origin, waitsFor } = other
  const change = formatProposalCommand(proposal)
  return changeBlockers.create('change-before', { change, server: origin, waitsFor })
}

/** Finds out whether the first server would hand the master role back, because no replica could sync. */
function findEngineBlocker(
  order: readonly string[],
  reports: readonly ServerReport[],
): ChangeBlocker | undefined {
  const listed = order.flatMap((ip) => reports.filter((report) => report.ip === ip))
  const first = listed.find(({ ip }) => ip === order[0])
  if (!first || first.redis?.role === 'master') return undefined
  const [safer] = listSaferMasters(first, listed)
  return safer && changeBlockers.create('engine-incompatible', toEngineConflict(safer, first))
}

/** Finds what prevents a change from starting. A change in progress waits on the same conditions. */
function findChangeBlocker(
  order: readonly string[],
  { reports, peers }: ClusterPollResult,
): ChangeBlocker | undefined {
  const master = findMasterReport(reports)
  const [first = ''] = order
  if (master?.redis?.role !== 'master') return changeBlockers.create('no-master')
  if (master.ip === first || order.length === 1) return undefined
  if (!reports.some((r) => r.ip === first)) return explainMissingReport(first, peers.get(first))
  if (!master.redis.replicas.some(({ ip }) => ip === first))
    return changeBlockers.create('not-online', { server: first })
  if (reports.filter((r) => r.sentinel && !lacksQuorum(r.sentinel)).length < 2)
    return changeBlockers.create('no-quorum')
  return undefined
}

const explainMissingReport = (server: string, probe: PeerPollResult | undefined) =>
  probe && 'unreachable' in probe
    ? changeBlockers.create('no-report', { server, why: probe.unreachable })
    : changeBlockers.create('never-asked', { server })
