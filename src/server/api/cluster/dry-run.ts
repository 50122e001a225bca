import type { PeerObservation } from '../../../model/cluster/report.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../../model/messages/progress.ts'
import type { CommandDeps } from '../core/deps.ts'
import { pollCluster } from '../core/poll.ts'
import { findChangeBlocker, findConflictingChange } from './propose.ts'

/** Says what would keep a list from coming true now. @returns whether it could begin at once */
export async function dryRunServerList(
  deps: CommandDeps,
  order: readonly string[],
  emit: EmitProgress,
): Promise<boolean> {
  const poll = await pollCluster(deps)
  const { desired } = deps.state
  const blocker = desired?.formed
    ? (findConflictingChange(order, poll.reports) ?? findChangeBlocker(order, poll))
    : undefined
  if (blocker !== undefined) emit(progressSteps.create('obstacle', { why: blocker }))
  const members = desired?.formed ? desired.order : [deps.self]
  const others = order.filter((ip) => ip !== deps.self)
  const probes = await Promise.all(
    others.map(async (ip) => (members.includes(ip) ? poll.peers.get(ip) : deps.peers?.probe(ip))),
  )
  let notReadyCount = 0
  for (const [i, ip] of others.entries()) {
    const { step, ready } = checkServerReadiness(ip, probes[i], { order, member: members.includes(ip) })
    emit(step)
    if (!ready) notReadyCount++
  }
  return blocker === undefined && notReadyCount === 0
}

/** Whether a server is there, and was told of the list where that is needed. */
function checkServerReadiness(
  server: string,
  probe: PeerObservation | undefined,
  { order, member }: { order: readonly string[]; member: boolean },
): { step: ProgressStep; ready: boolean } {
  if (!probe) return { step: progressSteps.create('not-askable', { server }), ready: false }
  if ('unreachable' in probe) {
    const isUnconfigured = probe.stranger === true && !member
    if (isUnconfigured)
      return { step: progressSteps.create('reachable-stranger', { server, order }), ready: false }
    // Of the members only the next master is needed.
    const isRequired = !member || server === order[0]
    const step = progressSteps.create(isRequired ? 'unreachable' : 'member-away', {
      server,
      why: probe.unreachable,
    })
    return { step, ready: !isRequired }
  }
  const { version, desired } = probe.report
  if (member) return { step: progressSteps.create('reachable', { server, version }), ready: true }
  if (desired?.order.join() === order.join())
    return { step: progressSteps.create('reachable-told', { server, version }), ready: true }
  return { step: progressSteps.create('reachable-untold', { server, version, order }), ready: false }
}
