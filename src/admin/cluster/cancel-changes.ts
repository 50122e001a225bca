import { errorMessage } from '../../base/platform/log.ts'
import { findMasterReport } from '../../cluster/control/decide/cluster-facts.ts'
import { isRestoreDurable } from '../../cluster/control/decide/restore.ts'
import type { ClusterChangeProposal, ServerReport } from '../../protocol/cluster/server-report.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../protocol/messages/progress.ts'
import { pollCluster, pollClusterFor } from '../core/cluster-poll.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { formatProposalCommand, listPendingChanges, type PendingChange } from '../core/pending-changes.ts'
import { emitFinalSteps, ProgressReporter } from '../core/progress.ts'

/** How long to wait for the master to confirm. The cancellation continues in the background. */
const CONFIRM_TIMEOUT_MS = 20_000

/**
 * Runs `netq config ts cancel`: cancels every pending change, on whichever server it was requested. Only the
 * master applies changes, so it resolves the race: it rejects a canceled change unless it has already
 * committed it.
 */
export async function cancelPendingChanges(deps: AdminCommandDeps, output: EmitProgress): Promise<number> {
  const progress = new ProgressReporter(output)
  const { emit } = progress
  const { mine: localReport, peers, reports } = await pollCluster(deps)
  // A removed server may still be probed briefly, but it cannot hold a pending change.
  const unreachable = (localReport.desired?.order ?? []).filter((ip) => {
    const probe = peers.get(ip)
    return probe && 'unreachable' in probe
  })
  const pending = listPendingChanges(reports)
  if (pending.length === 0) {
    const { desired } = localReport
    emit(progressSteps.create(desired && !desired.formed ? 'waiting-for-others' : 'nothing-waits'))
    if (unreachable.length > 0) emit(progressSteps.create('asked-there-unknown', { servers: unreachable }))
    return unreachable.length > 0 ? EXIT_STATUS.indeterminate : EXIT_STATUS.success
  }
  const results: number[] = []
  for (const change of pending) results.push(await cancelChange(deps, change, progress))
  return Math.max(...results)
}

async function cancelChange(
  deps: AdminCommandDeps,
  { proposal, origin }: PendingChange,
  progress: ProgressReporter,
): Promise<number> {
  const { self, controller, peers } = deps
  const { emit } = progress
  const change = formatProposalCommand(proposal)
  try {
    if (origin === self) controller.cancel(proposal.id, self)
    else await peers!.cancel(origin, proposal.id)
  } catch (error) {
    const problem = errorMessage(error)
    if (origin === self)
      return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('not-taken-back', { problem }))
    // A lost or late response does not mean that the cancellation failed.
    emit(progressSteps.create('taking-back-unconfirmed', { server: origin, problem }))
    return EXIT_STATUS.indeterminate
  }
  for await (const { mine: localReport, reports } of pollClusterFor(deps, CONFIRM_TIMEOUT_MS)) {
    const originReport = reports.find((r) => r.ip === origin)
    const currentList = (findMasterReport(reports) ?? localReport).desired?.order.join()
    if (originReport && originReport.proposal?.id !== proposal.id) {
      const isApplied = proposal.restore
        ? isRestoreDurable(proposal.id, reports, originReport.desired?.formed === true)
        : currentList === proposal.order.join() ||
          (proposal.order.length === 1 && !originReport.desired?.formed)
      if (isApplied)
        return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('made-already', { change }))
      emit(progressSteps.create('taken-back', { change }))
      const master = findMasterReport(reports)
      if (master && hasSwitchedOver(master, proposal))
        emit(progressSteps.create('master-changed', { server: master.ip }))
      return EXIT_STATUS.success
    }
    progress.remindIfQuiet((elapsed) =>
      originReport
        ? progressSteps.create('waiting-for-refusal', elapsed)
        : progressSteps.create('waiting-for-origin', { server: origin, ...elapsed }),
    )
  }
  emit(progressSteps.create('taken-back-unconfirmed'))
  return EXIT_STATUS.indeterminate
}

/** Checks whether the change already caused a switchover. That is its first half, and is not rolled back. */
const hasSwitchedOver = ({ ip, desired }: ServerReport, { order, restore }: ClusterChangeProposal) =>
  restore === undefined && order.length > 1 && order[0] === ip && desired?.order[0] !== ip
