/**
 * The rules for nodes whose watermarks trail the present. One fault shows on them later, and
 * until their next poll the checks compare old rows with new ones, and find losses that do not exist.
 */

import type { AlertCondition } from '../protocol/alerts/condition.ts'
import { type FaultKind, isMeasuredLoss } from '../protocol/alerts/diagnosis.ts'
import type { CutFinder } from './cuts.ts'
import type { NetworkGraph } from './network-graph.ts'
import { getDiagnosis, type TrackedCondition } from './tracked-condition.ts'
import { getMaxLagMs, type Watermarks } from './watermarks.ts'

const TOPOLOGY_KINDS: readonly FaultKind[] = ['node-down', 'link-down', 'session-down']

export interface LagContext {
  readonly now: number
  readonly graph: NetworkGraph
  readonly watermarks: Watermarks
}

/** True for a node, link or session that is down, as opposed to the traffic that it loses. */
function isTopologyFault(condition: AlertCondition): boolean {
  const { kind, loss } = getDiagnosis(condition)
  return TOPOLOGY_KINDS.includes(kind) && !loss
}

/** Returns the last time that a node, link or session among these failed or recovered. */
export function findLastTopologyChange(members: readonly TrackedCondition[]): number {
  return members.reduce(
    (last, { condition, detectedAt, clearedAt = detectedAt }) =>
      isTopologyFault(condition) ? Math.max(last, clearedAt) : last,
    Number.NEGATIVE_INFINITY,
  )
}

/** True if a finding rests on a polled device's routes, neighbors or other slow tables. */
export function restsOnLaggingTables(condition: AlertCondition, { graph, watermarks }: LagContext): boolean {
  if (condition.source !== 'check' || condition.scope === 'local' || condition.scope === 'node') return false
  const { kind, loss, gap } = getDiagnosis(condition)
  if (isMeasuredLoss(kind) || isTopologyFault(condition)) return false
  if (!loss) return [condition.hostname, condition.peer ?? ''].some(watermarks.lags)
  if ((gap?.nodes ?? [condition.hostname]).every(watermarks.lags)) return true
  const isUser = (node: string) => !graph.transitRouters.has(node)
  return loss.from.every((node) => watermarks.lags(node) || !isUser(node)) && loss.from.some(isUser)
}

/**
 * Leaves out the effects that polls have yet to confirm. Agents can report a repair, such as a route that
 * returns, before the polled link that it crosses is known to be up.
 */
export function listConfirmed(members: readonly TrackedCondition[], context: LagContext): TrackedCondition[] {
  const settledAt = findLastTopologyChange(members) + getMaxLagMs('tables')
  return members.filter(({ condition, isOriginal, detectedAt, revisedAt = 0, clearedAt = context.now }) => {
    if (!restsOnLaggingTables(condition, context)) return true
    if (isOriginal && settledAt === Number.NEGATIVE_INFINITY) return true
    return clearedAt >= Math.max(settledAt, Math.max(detectedAt, revisedAt) + getMaxLagMs('state'))
  })
}

/** True for a failed node, link or session that only a poll has revealed. */
export function isSeenByPoll(views: readonly AlertCondition[], { watermarks }: LagContext): boolean {
  const dead = views.find((view) => getDiagnosis(view).kind === 'node-down')
  if (dead) return getDiagnosis(dead).hasPolledWitness === true
  const events = views.filter((view) => view.source === 'event' && isTopologyFault(view))
  return events.length > 0 && events.every(({ hostname }) => watermarks.lags(hostname))
}

/**
 * True if an earlier condition is another sign of a fault that a poll has revealed: a route that it took
 * away, or another link or session of the same node.
 * @param breaks the objects and edges that the fault takes down
 */
export function isEarlierSign(
  earlier: AlertCondition,
  views: readonly AlertCondition[],
  breaks: readonly string[],
  cuts: CutFinder,
): boolean {
  const { gap, isSeenByPeer } = getDiagnosis(earlier)
  if (gap) {
    const cut = cuts.findToOrigins(gap.nodes[0]!, gap) ?? cuts.followLastPaths(gap)(gap.nodes[0]!)
    return cut?.edges.some(({ id }) => breaks.includes(id)) === true
  }
  const { peer } = earlier
  if (peer === undefined || !isTopologyFault(earlier) || isSeenByPeer) return false
  return views.some((view) =>
    getDiagnosis(view).kind === 'node-down'
      ? view.hostname === peer
      : view.source === 'event' && view.peer === peer,
  )
}
