import { findMasterReport } from '../../cluster/control/decide/cluster-facts.ts'
import { EXIT_NEEDS_CONFIRMATION } from '../../protocol/cluster/local-api.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../protocol/messages/progress.ts'
import { pollClusterFor } from '../core/cluster-poll.ts'
import { listAbsentServers } from '../core/convergence.ts'
import type { AdminCommandDeps, ClientConnectedCheck } from '../core/deps.ts'
import { awaitChangeOutcome, emitFinalSteps, ProgressReporter } from '../core/progress.ts'
import { proposeChange } from './propose-change.ts'

/** A poll that falls into a switchover finds no master, although the cluster is healthy. */
const MASTER_WAIT_MS = 3000

/**
 * Runs `netq config ts del server`. The master becomes a standalone server with all the data, and the others
 * become empty standalone servers.
 */
export async function disableHa(
  deps: AdminCommandDeps,
  confirmed: boolean,
  output: EmitProgress,
  isClientConnected: ClientConnectedCheck,
): Promise<number> {
  const { controller, state } = deps
  const progress = new ProgressReporter(output)
  const { emit } = progress
  const { desired } = state
  if (!desired?.formed) {
    const waited = desired !== undefined && confirmed
    if (waited) state.leave()
    emit(progressSteps.create('ha-off-before', { waited }))
    return EXIT_STATUS.success
  }
  const reports = await pollUntilMaster(deps)
  const master = findMasterReport(reports)?.ip
  if (master === undefined)
    return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('none-to-go-on'))
  const plan = [
    progressSteps.create('goes-on-alone', { server: master }),
    progressSteps.create('become-single', { servers: desired.order.filter((ip) => ip !== master) }),
    ...listAbsentServers(desired.order, reports).map((server) =>
      progressSteps.create('learns-later', { server }),
    ),
  ]
  if (!confirmed) return emitFinalSteps(emit, EXIT_NEEDS_CONFIRMATION, ...plan)
  const proposed = await proposeChange(deps, { order: [master], base: desired.generation }, isClientConnected)
  if ('blocker' in proposed)
    return emitFinalSteps(
      emit,
      EXIT_STATUS.negative,
      progressSteps.create('refused', { why: proposed.blocker }),
    )
  for (const step of plan) emit(step)
  const exitStatus = await awaitChangeOutcome(controller, proposed.proposal.id, progress, (poll) => {
    if (!state.desired?.formed)
      return emitFinalSteps(emit, EXIT_STATUS.success, progressSteps.create('ha-off'))
    progress.reportMasterActivity(poll.reports)
    return undefined
  })
  if (exitStatus !== undefined) return exitStatus
  emit(progressSteps.create('not-done-yet', { reason: controller.activity }))
  emit(progressSteps.create('goes-on-or-back'))
  return EXIT_STATUS.indeterminate
}

async function pollUntilMaster(deps: AdminCommandDeps): Promise<readonly ServerReport[]> {
  for await (const { reports } of pollClusterFor(deps, MASTER_WAIT_MS))
    if (findMasterReport(reports)) return reports
  return []
}
