import type { PeerObservation } from '../../../model/cluster/report.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../../model/messages/progress.ts'
import type { CommandDeps } from '../core/deps.ts'
import { pollCluster } from '../core/poll.ts'
import { findChangeBlocker, findConflictingChange } from './propose.ts'

/**
 * Reports anything that would block a new server list.
 * @returns true if the change could start immediately
 */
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

/** Checks that a server is reachable and, if it is new, already configured with the list. */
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
    // Among current members, only the next master has to be reachable.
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
