import { findBlockedSource } from '../../cluster/control/decide/blocked-paths.ts'
import { lacksQuorum } from '../../cluster/control/decide/cluster-facts.ts'
import {
  listIncompatibleReplicas,
  sortByCompatibility,
  toEngineConflict,
} from '../../cluster/control/decide/engine-preference.ts'
import { MAX_SWITCHOVER_LAG_SECONDS } from '../../cluster/control/decide/reconfigure.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type EmitProgress, progressSteps } from '../../protocol/messages/progress.ts'
import { pollCluster, pollClusterWhile } from '../core/cluster-poll.ts'
import { findNonConvergenceReason, listAbsentServers } from '../core/convergence.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { emitFinalSteps } from '../core/progress.ts'

/**
 * The Sentinels need 1.5-3 s of this, and systemd waits 20 s for the server to stop. 8 s proved too short on
 * two cores shared by four clusters.
 */
const SWITCHOVER_TIMEOUT_MS = 12_000
/** How long other servers are preferred as master after a step-down, since this one is about to stop. */
const AVOID_AS_MASTER_MS = 30_000

/**
 * Switches the master role over to the next in-sync server without changing the server list, so that this
 * server can be stopped without a failover. Prefers a server from which the others can load a full sync.
 * Gives up after SWITCHOVER_TIMEOUT_MS.
 * @returns the exit status of the command: `EXIT_STATUS.success` if this server is not, or no longer, the
 *   master
 */
export async function stepDownAsMaster(deps: AdminCommandDeps, emit: EmitProgress): Promise<number> {
  const { self, controller, state, peers } = deps
  if (!state.desired?.formed)
    return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('nobody-to-hand-over-to'))
  const { order } = state.desired
  controller.stepsDown = { until: performance.now() + AVOID_AS_MASTER_MS }
  const { mine: localReport, reports } = await pollCluster(deps)
  if (localReport.redis?.role !== 'master')
    return emitFinalSteps(emit, EXIT_STATUS.success, progressSteps.create('not-the-master', { server: self }))
  const members = order.flatMap((ip) => reports.filter((report) => report.ip === ip))
  const inSync = members.filter(
    (report) => report.ip !== self && isInSync(report, localReport) && !findBlockedSource(report.ip, members),
  )
  const candidates = sortByCompatibility(inSync, members)
  // If several servers are stopping at once, prefer one that is not, but accept any.
  const successor = candidates.find(({ stepsDown }) => !stepsDown) ?? candidates[0]
  if (successor === undefined)
    return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('none-in-step'))
  if (!localReport.sentinel || lacksQuorum(localReport.sentinel))
    return emitFinalSteps(emit, EXIT_STATUS.negative, progressSteps.create('no-quorum'))
  const to = successor.ip
  emit(progressSteps.create('hands-over', { server: self, to }))
  for (const replica of listIncompatibleReplicas(successor, members))
    emit(progressSteps.create('successor-incompatible', toEngineConflict(replica, successor)))
  const deadlineMs = performance.now() + SWITCHOVER_TIMEOUT_MS
  controller.stepsDown = { to, until: deadlineMs }
  controller.wakeUp()
  await peers?.wakeUp(to).catch(() => {})
  try {
    return await trackSwitchover(deps, to, deadlineMs, emit)
  } finally {
    controller.stepsDown = { until: performance.now() + AVOID_AS_MASTER_MS }
  }
}

async function trackSwitchover(
  deps: AdminCommandDeps,
  to: string,
  deadlineMs: number,
  emit: EmitProgress,
): Promise<number> {
  const { self, controller, state } = deps
  let isDemoted = false
  for await (const poll of pollClusterWhile(deps, () => performance.now() <= deadlineMs)) {
    const { reports } = poll
    const order = state.desired?.order ?? []
    const isPromoted = reports.find((r) => r.ip === to)?.redis?.role === 'master'
    isDemoted = isPromoted && poll.mine.redis?.role !== 'master'
    const absent = listAbsentServers(order, reports)
    if (isDemoted && !findNonConvergenceReason(reports, order, absent))
      return emitFinalSteps(
        emit,
        EXIT_STATUS.success,
        progressSteps.create('handed-over', { server: self, to }),
      )
    controller.wakeUp()
  }
  const timeout = { to, seconds: SWITCHOVER_TIMEOUT_MS / 1000 }
  if (isDemoted)
    return emitFinalSteps(emit, EXIT_STATUS.success, progressSteps.create('not-all-agree', timeout))
  emit(progressSteps.create('not-taken-over', { ...timeout, reason: controller.activity }))
  return EXIT_STATUS.indeterminate
}

/** Checks whether a replica could be promoted immediately. */
function isInSync({ ip, redis, sentinel }: ServerReport, localReport: ServerReport): boolean {
  const online = localReport.redis?.replicas.some(
    (replica) => replica.ip === ip && replica.lag <= MAX_SWITCHOVER_LAG_SECONDS,
  )
  return online === true && redis?.linkUp === true && redis.syncing === undefined && sentinel !== undefined
}
