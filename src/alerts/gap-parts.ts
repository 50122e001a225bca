import { formatNames } from '../base/text/format/names.ts'
import { naturalCompare } from '../base/text/format/natural-sort.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import type { Diagnosis, RouteGap } from '../protocol/alerts/diagnosis.ts'
import { ONSET_MS } from '../protocol/alerts/timing.ts'
import type { Cut, CutFinder } from './cuts.ts'
import type { Watermarks } from './watermarks.ts'

interface GapContext {
  readonly watermarks: Watermarks
  isNodeSilenced(hostname: string): boolean
  /** Returns when a part was detected, if it has paged. */
  findPagedSince(part: AlertCondition): number | undefined
}

/**
 * Splits a missing route by the link or session that cut each node off from it. The nodes for which none did
 * are a part of their own, so that a failed link hides no other loss of the same route.
 * @param previous the open parts with this target. A node stays with its edge after that is no longer fresh.
 */
export function splitGap(
  whole: AlertCondition,
  previous: readonly AlertCondition[],
  cuts: CutFinder,
  context: GapContext,
): AlertCondition[] {
  const { gap, loss, kind } = whole.diagnosis as Required<Diagnosis>
  const earlier = new Map(
    previous.flatMap((part) => part.diagnosis!.gap!.nodes.map((node) => [node, { ...part.diagnosis, part }])),
  )
  const isLostAtOrigin = kind === 'prefix-gap' && gap.origins.some((origin) => gap.nodes.includes(origin))
  const atOrigins = isLostAtOrigin ? cuts.findAtOrigins(gap) : undefined
  const isExplainedBy = (node: string, { edges, explainsNewLoss }: Cut) =>
    explainsNewLoss ||
    earlier.get(node)?.cutBy !== undefined ||
    (context.watermarks.lags(node) && edges.some((edge) => edge.isFreshForPolls))
  const findByCables = (node: string) => {
    for (const cut of [cuts.findToOrigins(node, gap), atOrigins]) {
      if (!cut) continue
      const kept = cut.edges.find(({ id }) => id === earlier.get(node)?.cutBy)
      // A silence does not apply to a loss that also takes a fault outside it.
      const lasting = kept?.isExemptFromPaging ? cuts.withoutRepaired().findToOrigins(node, gap) : undefined
      if (kept) return (lasting?.edges.find((edge) => !edge.isExemptFromPaging) ?? kept).id
      if (isExplainedBy(node, cut)) return cut.edges[0]!.id
    }
    return undefined
  }
  const followLastPaths = cuts.followLastPaths(gap)
  const otherSources = [...new Set(loss.from).difference(new Set(gap.nodes))]
  const findByPaths = (node: string) => {
    const { cutBy, isCutByCables } = earlier.get(node) ?? {}
    // A netqd that has restarted no longer knows the paths.
    if (!isCutByCables && cuts.edges.some(({ id }) => id === cutBy)) return cutBy
    const cut = followLastPaths(node)
    if (!cut || !isExplainedBy(node, cut)) return undefined
    // The cables leave a detour, which another fault may have broken. A silence must not hide that.
    const mayBeSilenced = () =>
      cuts.graph.isIncidental({ ...loss, from: [node, ...otherSources] }) ||
      [[node], gap.origins].some((nodes) => nodes.length > 0 && nodes.every(context.isNodeSilenced))
    return !cut.edges[0]!.isExemptFromPaging || mayBeSilenced() ? cut.edges[0]!.id : undefined
  }
  const byCables = new Map(gap.nodes.map((node) => [node, findByCables(node)]))
  // An edge that fails after a loss has paged did not cause it, and would page for it again.
  const keepPaged = (node: string, cutBy: string | undefined) => {
    const { part, cutBy: former } = earlier.get(node) ?? {}
    if (!part || cutBy === undefined || cutBy === former) return cutBy
    const { failedAt, ends } = cuts.edges.find(({ id }) => id === cutBy)!
    const isLater = failedAt - (context.findPagedSince(part) ?? Infinity) > ONSET_MS
    const isStanding = former === undefined || cuts.edges.some(({ id, isOpen }) => id === former && isOpen)
    return isLater && isStanding && !ends.some(context.watermarks.lags) ? former : cutBy
  }
  const byEdge = Map.groupBy(gap.nodes, (node) => keepPaged(node, byCables.get(node) ?? findByPaths(node)))
  // If the route is also missing for another reason, a repair under a silence will not bring it back.
  if (byEdge.has(undefined) && cuts.edges.some((edge) => !edge.isOpen && edge.isExemptFromPaging))
    return splitGap(whole, previous, cuts.withoutRepaired(), context)
  return [...byEdge].map(([cutBy, nodes]) => {
    const others = new Set(gap.nodes).difference(new Set(nodes))
    const from = loss.from.filter((source) => !others.has(source))
    const { edges: _, edgeUsers: __, ...explained } = gap
    const part = { ...(cutBy === undefined ? gap : explained), nodes }
    const title = describeGap(kind === 'host-gap' && from.length > 0 ? { ...gap, nodes: from } : part, kind)
    const single = nodes.length === 1 ? nodes[0] : undefined
    return {
      ...whole,
      key: `${whole.key}\t${cutBy ?? single ?? ''}`,
      hostname: single ?? (gap.origins.length === 1 ? gap.origins[0]! : whole.hostname),
      ...(others.size > 0 && { message: title }),
      diagnosis: {
        title,
        ...whole.diagnosis!,
        gap: part,
        loss: { ...loss, from: from.length > 0 ? from : nodes },
        partOf: whole.key,
        ...(cutBy !== undefined && { cutBy }),
        ...(cutBy !== undefined && nodes.every((node) => byCables.get(node)) && { isCutByCables: true }),
      },
    }
  })
}

function describeGap({ target, nodes, origins }: RouteGap, kind: Diagnosis['kind']): string {
  const where = formatNames(nodes.toSorted(naturalCompare), 2)
  const owner = origins.length > 0 ? ` (${formatNames(origins, 2)})` : ''
  const isDefault = /^(0\.0\.0\.0|::)\/0/.test(target)
  if (kind === 'host-gap')
    return `${isDefault ? 'the Internet' : target + owner} is unreachable from ${where}`
  const name = isDefault ? `the default route ${target}` : `the route to ${target}`
  return `${name}${owner} is missing on ${where}`
}
