/** What a decommissioned node leaves behind: the ports and sessions of its neighbors, which stay down. */

import { CONVERGENCE_MS, STABLE_MS } from '../protocol/alerts/timing.ts'
import { listObjects } from './relations.ts'
import { getDiagnosis, isOpen, type TrackedCondition } from './tracked-condition.ts'

/** Lists the conditions about these nodes, or about a link or session to one of them, and their effects. */
export function listAboutNodes(
  members: readonly TrackedCondition[],
  nodes: ReadonlySet<string>,
): TrackedCondition[] {
  const isAbout = ({ condition: { hostname, peer = hostname } }: TrackedCondition) =>
    nodes.has(hostname) || nodes.has(peer)
  const objects = new Set(members.filter(isAbout).flatMap(({ condition }) => listObjects(condition)))
  return members.filter(
    (member) =>
      isAbout(member) || (member.causes ?? listObjects(member.condition)).some((name) => objects.has(name)),
  )
}

/** True while the checks may still report the paths of a node that has just been removed. */
export const isAwaitingRemoval = (members: readonly TrackedCondition[], now: number): boolean =>
  members.some(({ removedAt = -Infinity }) => now - removedAt < CONVERGENCE_MS)

/** True if an alert shows only the absence of removed nodes, and no other node suffers from it. */
export function hasOnlyRemains(members: readonly TrackedCondition[], now: number): boolean {
  const open = members.filter(isOpen)
  const marked = open.filter(({ removedAt }) => removedAt !== undefined)
  const objects = new Set(marked.flatMap(({ condition }) => listObjects(condition)))
  const isRemainder = ({ condition, removedAt }: TrackedCondition) => {
    const { loss, doubt } = getDiagnosis(condition)
    if (loss || doubt || condition.scope === 'node') return false
    // A check may add its view of a port later.
    if (removedAt === undefined) return listObjects(condition).some((name) => objects.has(name))
    return now - removedAt >= STABLE_MS
  }
  return marked.length > 0 && open.every(isRemainder)
}
