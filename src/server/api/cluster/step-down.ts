import type { ServerReport } from '../../../model/cluster/report.ts'
import { EXIT } from '../../../model/messages/exit.ts'
import { type EmitProgress, progressSteps } from '../../../model/messages/progress.ts'
import { lacksQuorum } from '../../control/decide/cluster-facts.ts'
import { MAX_SWITCHOVER_LAG_SECONDS } from '../../control/decide/reconfigure.ts'
import { findConvergenceGap, listAbsentServers } from '../core/convergence.ts'
import type { CommandDeps } from '../core/deps.ts'
import { pollCluster, pollClusterWhile } from '../core/poll.ts'

/**
 * The Sentinels need 1.5-3 s of this, and systemd waits 20 s for the server to stop. 8 s proved too short on
 * two cores shared by four clusters.
 */
const SWITCHOVER_TIMEOUT_MS = 12_000
/** How long other servers are preferred as master after a step-down, since this one is about to stop. */
const AVOID_AS_MASTER_MS = 30_000

/**
 * Switches the master role over to the next in-sync server without changing the server list, so that this
 * server can be stopped without a failover. Gives up after SWITCHOVER_TIMEOUT_MS.
 * @returns the exit status of the command: `EXIT.success` if this server is not, or no longer, the master
 */
export async function stepDown(deps: CommandDeps, emit: EmitProgress): Promise<number> {
  const { self, controller, state, peers } = deps
  if (!state.desired?.formed) {
    emit(progressSteps.create('nobody-to-hand-over-to'))
    return EXIT.negative
  }
  const { order } = state.desired
  controller.stepsDown = { until: performance.now() + AVOID_AS_MASTER_MS }
  const { mine: localReport, reports } = await pollCluster(deps)
  if (localReport.redis?.role !== 'master') {
    emit(progressSteps.create('not-the-master', { server: self }))
    return EXIT.success
  }
  const candidates = order.filter((ip) => ip !== self && isInSync(ip, localReport, reports))
  // If several servers are stopping at once, prefer one that is not, but accept any.
  const to = candidates.find((ip) => !reports.some((r) => r.ip === ip && r.stepsDown)) ?? candidates[0]
  if (to === undefined) {
    emit(progressSteps.create('none-in-step'))
    return EXIT.negative
  }
  if (!localReport.sentinel || lacksQuorum(localReport.sentinel)) {
    emit(progressSteps.create('no-quorum'))
    return EXIT.negative
  }
  emit(progressSteps.create('hands-over', { server: self, to }))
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
  deps: CommandDeps,
  to: string,
  deadlineMs: number,
  emit: EmitProgress,
): Promise<number> {
  const { self, controller, state } = deps
  let isDemoted = false
  for await (const { mine: localReport, reports } of pollClusterWhile(
    deps,
    () => performance.now() <= deadlineMs,
  )) {
    const order = state.desired?.order ?? []
    const isPromoted = reports.find((r) => r.ip === to)?.redis?.role === 'master'
    isDemoted = isPromoted && localReport.redis?.role !== 'master'
    const absent = listAbsentServers(order, reports)
    if (isDemoted && !findConvergenceGap(reports, order, absent)) {
      emit(progressSteps.create('handed-over', { server: self, to }))
      return EXIT.success
    }
    controller.wakeUp()
  }
  const timeout = { to, seconds: SWITCHOVER_TIMEOUT_MS / 1000 }
  if (isDemoted) emit(progressSteps.create('not-all-agree', timeout))
  else emit(progressSteps.create('not-taken-over', { ...timeout, reason: controller.activity }))
  return isDemoted ? EXIT.success : EXIT.indeterminate
}

/** Checks whether a replica could be promoted immediately. */
function isInSync(ip: string, localReport: ServerReport, reports: readonly ServerReport[]): boolean {
  const report = reports.find((r) => r.ip === ip)
  const online = localReport.redis?.replicas.some(
    (replica) => replica.ip === ip && replica.lag <= MAX_SWITCHOVER_LAG_SECONDS,
  )
  const redis = report?.redis
  return (
    online === true && redis?.linkUp === true && redis.syncing === undefined && report?.sentinel !== undefined
  )
}
