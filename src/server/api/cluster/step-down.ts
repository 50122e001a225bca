import type { ServerReport } from '../../../model/cluster/report.ts'
import { EXIT } from '../../../model/messages/exit.ts'
import { type EmitProgress, progressSteps } from '../../../model/messages/progress.ts'
import { lacksQuorum } from '../../control/decide/cluster-facts.ts'
import { MAX_SWITCHOVER_LAG_SECONDS } from '../../control/decide/reconfigure.ts'
import { findConvergenceGap, listAbsentServers } from '../core/convergence.ts'
import type { CommandDeps } from '../core/deps.ts'
import { pollCluster, pollClusterWhile } from '../core/poll.ts'

/**
 * How long handing over may take, in milliseconds: 1.5-3 s of it are the Sentinels', and whoever stops this
 * server waits (systemd for 20 s). On two cores with four clusters under test 8 s were once not enough until
 * all agreed.
 */
const HAND_OVER_MS = 12_000
/**
 * For how long after it was asked others are preferred to this server, in milliseconds: it is about to be
 * stopped.
 */
const AVOIDED_MS = 30_000

/**
 * Hands the master's role over to the next server of the list that is in step, as a change of master does,
 * but for the list, which stays: after it this server may be stopped, and costs no failover. Ends within
 * HAND_OVER_MS, whatever the others do.
 * @returns the exit status of the command: `EXIT.done` if this server is not the master (any more)
 */
export async function stepDown(parts: CommandDeps, say: EmitProgress): Promise<number> {
  const { self, controller, state, peers } = parts
  if (!state.desired?.formed) {
    say(progressSteps.create('nobody-to-hand-over-to'))
    return EXIT.negative
  }
  const { order } = state.desired
  controller.stepsDown = { until: performance.now() + AVOIDED_MS }
  const { mine, reports } = await pollCluster(parts)
  if (mine.redis?.role !== 'master') {
    say(progressSteps.create('not-the-master', { server: self }))
    return EXIT.success
  }
  const able = order.filter((ip) => ip !== self && isInStep(ip, mine, reports))
  // Where several servers are stopped at once, rather one that stays; but better any than none.
  const to = able.find((ip) => !reports.some((r) => r.ip === ip && r.stepsDown)) ?? able[0]
  if (to === undefined) {
    say(progressSteps.create('none-in-step'))
    return EXIT.negative
  }
  if (!mine.sentinel || lacksQuorum(mine.sentinel)) {
    say(progressSteps.create('no-quorum'))
    return EXIT.negative
  }
  say(progressSteps.create('hands-over', { server: self, to }))
  const end = performance.now() + HAND_OVER_MS
  controller.stepsDown = { to, until: end }
  controller.wakeUp()
  await peers?.wakeUp(to).catch(() => {})
  try {
    return await followHandOver(parts, to, end, say)
  } finally {
    controller.stepsDown = { until: performance.now() + AVOIDED_MS }
  }
}

async function followHandOver(
  parts: CommandDeps,
  to: string,
  end: number,
  say: EmitProgress,
): Promise<number> {
  const { self, controller, state } = parts
  let gave = false
  for await (const { mine, reports } of pollClusterWhile(parts, () => performance.now() <= end)) {
    const order = state.desired?.order ?? []
    const successor = reports.find((r) => r.ip === to)?.redis?.role === 'master'
    gave = successor && mine.redis?.role !== 'master'
    const absent = listAbsentServers(order, reports)
    if (gave && !findConvergenceGap(reports, order, absent)) {
      say(progressSteps.create('handed-over', { server: self, to }))
      return EXIT.success
    }
    controller.wakeUp()
  }
  const late = { to, seconds: HAND_OVER_MS / 1000 }
  if (gave) say(progressSteps.create('not-all-agree', late))
  else say(progressSteps.create('not-taken-over', { ...late, reason: controller.activity }))
  return gave ? EXIT.success : EXIT.indeterminate
}

/** Whether a server could take over at once. */
function isInStep(ip: string, mine: ServerReport, reports: readonly ServerReport[]): boolean {
  const report = reports.find((r) => r.ip === ip)
  const online = mine.redis?.replicas.some(
    (replica) => replica.ip === ip && replica.lag <= MAX_SWITCHOVER_LAG_SECONDS,
  )
  const redis = report?.redis
  return (
    online === true && redis?.linkUp === true && redis.syncing === undefined && report?.sentinel !== undefined
  )
}
