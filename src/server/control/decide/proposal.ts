import type { DesiredConfig, Proposal, ServerReport } from '../../../model/cluster/report.ts'
import { type ControllerReason, controllerReasons } from '../../../model/messages/controller-reasons.ts'
import { isRestored } from './restore.ts'

/** How long a change may wait, e.g. for a new server's own operator, in milliseconds. */
const PROPOSAL_TIMEOUT_MS = 3600 * 1000

/** How a change ended: it is made, or why it is not. */
export type ProposalOutcome = 'made' | ControllerReason

/** The servers of changes that members were asked for: they are spoken with before they belong. */
export function listProposedServers(reports: readonly ServerReport[]): string[] {
  return reports.flatMap(({ desired, proposal }) => (desired?.formed ? (proposal?.order ?? []) : []))
}

/** The servers that are not in this one's list, and were told of a list that a member was asked for. */
export function listJoiningServers(
  reports: readonly ServerReport[],
  localOrder: readonly string[] | undefined,
): string[] {
  const proposedLists = reports.flatMap(({ desired, proposal }) =>
    desired?.formed && proposal ? [proposal.order.join()] : [],
  )
  return reports
    .filter(
      ({ ip, desired }) => !localOrder?.includes(ip) && proposedLists.includes(desired?.order.join() ?? ''),
    )
    .map(({ ip }) => ip)
}

/**
 * How a change ended that was asked for on this server: carried out, refused by the master, overtaken by
 * another one, or given up; undefined while it goes on.
 * @param desired the list of this server
 * @param now ms since the epoch, by the clock of this server
 */
export function findProposalOutcome(
  proposal: Proposal,
  desired: DesiredConfig | undefined,
  reports: readonly ServerReport[],
  now: number,
): ProposalOutcome | undefined {
  const isApplied = proposal.restore
    ? isRestored(proposal.id, reports, desired?.formed === true)
    : desired?.order.join() === proposal.order.join()
  if (isApplied) return 'made'
  const refusal = reports.find((report) => report.refusal?.id === proposal.id)?.refusal
  if (refusal) return refusal.reason
  if ((desired?.generation ?? 0) !== proposal.base)
    return controllerReasons.create('overtaken', { order: desired?.order ?? [] })
  return now - proposal.at > PROPOSAL_TIMEOUT_MS ? controllerReasons.create('given-up') : undefined
}
