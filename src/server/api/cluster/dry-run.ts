import type { PeerObservation } from '../../../model/cluster/report.ts'
import { type EmitProgress, type ProgressStep, progressSteps } from '../../../model/messages/progress.ts'
import type { CommandDeps } from '../core/deps.ts'
import { pollCluster } from '../core/poll.ts'
import { findChangeBlocker, findConflictingChange } from './propose.ts'

/** Says what would keep a list from coming true now. @returns whether it could begin at once */
export async function dryRunServerList(
  parts: CommandDeps,
  order: readonly string[],
  say: EmitProgress,
): Promise<boolean> {
  const looked = await pollCluster(parts)
  const { desired } = parts.state
  const obstacle = desired?.formed
    ? (findConflictingChange(order, looked.reports) ?? findChangeBlocker(order, looked))
    : undefined
  if (obstacle !== undefined) say(progressSteps.create('obstacle', { why: obstacle }))
  const members = desired?.formed ? desired.order : [parts.self]
  const others = order.filter((ip) => ip !== parts.self)
  const seen = await Promise.all(
    others.map(async (ip) => (members.includes(ip) ? looked.peers.get(ip) : parts.peers?.probe(ip))),
  )
  let missing = 0
  for (const [i, ip] of others.entries()) {
    const { step, ready } = isReady(ip, seen[i], { order, member: members.includes(ip) })
    say(step)
    if (!ready) missing++
  }
  return obstacle === undefined && missing === 0
}

/** Whether a server is there, and was told of the list where that is needed. */
function isReady(
  server: string,
  seen: PeerObservation | undefined,
  { order, member }: { order: readonly string[]; member: boolean },
): { step: ProgressStep; ready: boolean } {
  if (!seen) return { step: progressSteps.create('not-askable', { server }), ready: false }
  if ('unreachable' in seen) {
    const untold = seen.stranger === true && !member
    if (untold) return { step: progressSteps.create('reachable-stranger', { server, order }), ready: false }
    // Of the members only the next master is needed.
    const needed = !member || server === order[0]
    const step = progressSteps.create(needed ? 'unreachable' : 'member-away', {
      server,
      why: seen.unreachable,
    })
    return { step, ready: !needed }
  }
  const { version, desired } = seen.report
  if (member) return { step: progressSteps.create('reachable', { server, version }), ready: true }
  if (desired?.order.join() === order.join())
    return { step: progressSteps.create('reachable-told', { server, version }), ready: true }
  return { step: progressSteps.create('reachable-untold', { server, version, order }), ready: false }
}
