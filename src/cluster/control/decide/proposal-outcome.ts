import type {
  ClusterChangeProposal,
  DesiredClusterConfig,
  ServerReport,
} from '../../../protocol/cluster/server-report.ts'
import { type ControllerReason, controllerReasons } from '../../../protocol/messages/controller-reasons.ts'
import { isRestoreDurable } from './restore.ts'
import { findJoinObstacle } from './server-in-use.ts'

/** Long, because a proposal may wait for an operator to configure the new server. */
const PROPOSAL_TIMEOUT_MS = 3600 * 1000

/** Either 'made' or the reason why the proposal was not applied. */
export type ProposalOutcome = 'made' | ControllerReason

/** Returns the servers in the members' proposals, which are contacted before they are members. */
export function listProposedServers(reports: readonly ServerReport[]): string[] {
  return reports.flatMap(({ desired, proposal }) => (desired?.formed ? (proposal?.order ?? []) : []))
}

/** Returns the servers outside the local list that have a list that a member proposes, and may join. */
export function listJoiningServers(
  reports: readonly ServerReport[],
  localOrder: readonly string[] | undefined,
): string[] {
  const proposedLists = reports.flatMap(({ desired, proposal }) =>
    desired?.formed && proposal ? [proposal.order.join()] : [],
  )
  const members = reports.filter(({ ip, desired }) => desired?.formed && localOrder?.includes(ip))
  return reports
    .filter(
      ({ ip, desired }) => !localOrder?.includes(ip) && proposedLists.includes(desired?.order.join() ?? ''),
    )
    .filter((joiner) => joiner.desired?.formed || !findJoinObstacle(joiner, members))
    .map(({ ip }) => ip)
}

/**
 * Returns how a local proposal ended (applied, rejected, superseded or timed out), or undefined while it is
 * pending.
 * @param desired this server's cluster configuration
 * @param now Unix milliseconds by this server's clock
 */
export function findProposalOutcome(
  proposal: ClusterChangeProposal,
  desired: DesiredClusterConfig | undefined,
  reports: readonly ServerReport[],
  now: number,
): ProposalOutcome | undefined {
  const isApplied = proposal.restore
    ? isRestoreDurable(proposal.id, reports, desired?.formed === true)
    : desired?.order.join() === proposal.order.join()
  if (isApplied) return 'made'
  const refusal = reports.find((report) => report.refusal?.id === proposal.id)?.refusal
  if (refusal) return refusal.reason
  if ((desired?.generation ?? 0) !== proposal.base)
    return controllerReasons.create('overtaken', { order: desired?.order ?? [] })
  return now - proposal.at > PROPOSAL_TIMEOUT_MS ? controllerReasons.create('given-up') : undefined
}
