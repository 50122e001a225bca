import { pluralize } from '../base/text/format/plurals-and-periods.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import type { LagContext } from './lagging-views.ts'
import { getDiagnosis, isOpen, type TrackedCondition } from './tracked-condition.ts'

/** One cable that only one end reports may be a slow agent. */
const MIN_LOST_CABLES = 2

/**
 * Infers the nodes that are down, before their agents count as silent: most of their cables have lost the
 * carrier at the far end, and they have not reported that themselves.
 * @param repaired ended conditions that still count as a node's own report
 */
export function inferDeadNodes(
  open: readonly AlertCondition[],
  repaired: readonly AlertCondition[],
  { graph, watermarks }: LagContext,
  hasAgent: (hostname: string) => boolean,
): AlertCondition[] {
  const isLink = (condition: AlertCondition) => getDiagnosis(condition).kind === 'link-down' && condition.peer
  const links = open.filter(isLink)
  // A check also compares the ends from the side of a dead node's stale rows, and finds the far end down.
  const claims = new Set(
    [...links, ...repaired.filter(isLink)].map(
      ({ hostname, peer, source }) => source === 'event' && `${hostname} ${peer}`,
    ),
  )
  const isUnreported = (condition: AlertCondition) => {
    const { isSeenByPeer, carriers, shutPort } = getDiagnosis(condition)
    return !isSeenByPeer && !carriers && !shutPort && !claims.has(`${condition.peer} ${condition.hostname}`)
  }
  return [...Map.groupBy(links, ({ peer }) => peer!)].flatMap(([hostname, toward]): AlertCondition | [] => {
    const cables = Map.groupBy(toward, (condition) => `${condition.hostname} ${condition.interface}`)
    const lost = [...cables.values()].flatMap((views) => (views.every(isUnreported) ? views[0]! : []))
    const live = [...graph.getPorts(hostname).values()].filter(
      (end) => !cables.has(`${end.peer} ${end.peerInterface}`),
    )
    if (!hasAgent(hostname) || lost.length < Math.max(MIN_LOST_CABLES, live.length)) return []
    const neighbors = new Set(lost.map((condition) => condition.hostname)).size
    return {
      key: `Node ${hostname}`,
      source: 'check',
      name: 'interfaces',
      scope: 'node',
      severity: 'ERROR',
      hostname,
      message: `${hostname} appears to be down: ${pluralize(neighbors, 'neighbor')} lost it`,
      since: Math.max(...lost.map(({ since }) => since)),
      diagnosis: {
        kind: 'node-down',
        ...(lost.some((view) => watermarks.lags(view.hostname)) && { hasPolledWitness: true }),
      },
    }
  })
}

/** True if a node has a neighbor that reports without lag, and no link or session to it is down. */
export function isSeenByNeighbors(
  hostname: string,
  members: readonly TrackedCondition[],
  { graph, hasAgent, watermarks }: LagContext & { hasAgent(hostname: string): boolean },
): boolean {
  const open = members.filter(isOpen).map(({ condition }) => condition)
  const isReporting = (node: string) =>
    hasAgent(node) &&
    !watermarks.lags(node) &&
    !open.some((one) => one.hostname === node && one.scope === 'node')
  return !open.some(({ peer }) => peer === hostname) && graph.listNeighbors(hostname).some(isReporting)
}
