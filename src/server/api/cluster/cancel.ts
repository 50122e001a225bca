import type { Proposal, ServerReport } from '../../../model/cluster/report.ts'
import { EXIT } from '../../../model/messages/exit.ts'
import { type EmitProgress, progressSteps } from '../../../model/messages/progress.ts'
import { errorMessage } from '../../../platform/log.ts'
import { findMasterReport } from '../../control/decide/cluster-facts.ts'
import { isRestored } from '../../control/decide/restore.ts'
import type { CommandDeps } from '../core/deps.ts'
import { formatProposalCommand, listPendingChanges, type PendingChange } from '../core/pending.ts'
import { createDeadlineCheck, pollCluster, pollClusterWhile } from '../core/poll.ts'
import { ProgressReporter } from '../core/progress.ts'

/** How long the command stays for the master to agree; it goes on without it. Milliseconds. */
const FOLLOW_MS = 20_000

/**
 * `netq config ts cancel`: takes back every change that is not made yet, wherever it was asked for. The
 * master decides between the two, as it alone makes changes: one that is taken back it refuses, unless it has
 * written it down already.
 * @returns the exit status of the command
 */
export async function cancelPendingChanges(parts: CommandDeps, tell: EmitProgress): Promise<number> {
  const telling = new ProgressReporter(tell)
  const { emit } = telling
  const { mine, peers, reports } = await pollCluster(parts)
  // A server of no list may still be asked for a moment: nothing waits on it.
  const silent = (mine.desired?.order ?? []).filter((ip) => {
    const seen = peers.get(ip)
    return seen && 'unreachable' in seen
  })
  const pending = listPendingChanges(reports)
  if (pending.length === 0) {
    const { desired } = mine
    if (desired && !desired.formed) emit(progressSteps.create('waiting-for-others'))
    else emit(progressSteps.create('nothing-waits'))
    if (silent.length > 0) emit(progressSteps.create('asked-there-unknown', { servers: silent }))
    return silent.length > 0 ? EXIT.indeterminate : EXIT.success
  }
  const results: number[] = []
  for (const one of pending) results.push(await cancel(parts, one, telling))
  return Math.max(...results)
}

async function cancel(
  parts: CommandDeps,
  { proposal, origin }: PendingChange,
  telling: ProgressReporter,
): Promise<number> {
  const { self, controller, peers } = parts
  const { emit } = telling
  try {
    if (origin === self) controller.cancel(proposal.id, self)
    else await peers!.cancel(origin, proposal.id)
  } catch (error) {
    const problem = errorMessage(error)
    if (origin === self) {
      emit(progressSteps.create('not-taken-back', { problem }))
      return EXIT.negative
    }
    // An answer that is lost, or late, is none that says no.
    emit(progressSteps.create('taking-back-unconfirmed', { server: origin, problem }))
    return EXIT.indeterminate
  }
  for await (const { mine, reports } of pollClusterWhile(parts, createDeadlineCheck(FOLLOW_MS))) {
    const there = reports.find((r) => r.ip === origin)
    const list = (findMasterReport(reports) ?? mine).desired?.order.join()
    if (there && there.proposal?.id !== proposal.id) {
      const made = proposal.restore
        ? isRestored(proposal.id, reports, there.desired?.formed === true)
        : list === proposal.order.join() || (proposal.order.length === 1 && !there.desired?.formed)
      if (made) {
        emit(progressSteps.create('made-already', { change: formatProposalCommand(proposal) }))
        return EXIT.negative
      }
      emit(progressSteps.create('taken-back', { change: formatProposalCommand(proposal) }))
      const master = findMasterReport(reports)
      if (master && handedOver(master, proposal))
        emit(progressSteps.create('master-changed', { server: master.ip }))
      return EXIT.success
    }
    telling.remindIfQuiet((so) =>
      there
        ? progressSteps.create('waiting-for-refusal', so)
        : progressSteps.create('waiting-for-origin', { server: origin, ...so }),
    )
  }
  emit(progressSteps.create('taken-back-unconfirmed'))
  return EXIT.indeterminate
}

/** Whether the master was changed for it, which is the first half of a change, and undone by nobody. */
const handedOver = ({ ip, desired }: ServerReport, { order, restore }: Proposal) =>
  restore === undefined && order.length > 1 && order[0] === ip && desired?.order[0] !== ip
