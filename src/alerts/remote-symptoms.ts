import type { AlertCondition } from '../protocol/alerts/condition.ts'
import type { RouteGap } from '../protocol/alerts/diagnosis.ts'
import type { CutFinder } from './cuts.ts'
import { getDiagnosis } from './tracked-condition.ts'

/** The node of the edit that the search for a cause has ranked first. */
export interface SuspectedChange {
  readonly hostname: string
  /** Set if undoing the edit repairs the failure in the model. */
  readonly isProven?: true
}

/**
 * Returns true if a change on another node explains the faults of an alert so well that a silence of that
 * node may apply to them. The search for a cause can be wrong, so a loss needs a second sign.
 * @param faults the views of each of the alert's own faults
 */
export function areSymptomsOf(
  { hostname, isProven }: SuspectedChange,
  faults: readonly (readonly AlertCondition[])[],
  { graph, edges }: CutFinder,
): boolean {
  const dependents = graph.findDependents(hostname)
  // The graph lacks the cables that are down, and a node may depend on this one only because of those.
  const hasLostDetour = edges.some(
    ({ ends, isOpen, isExemptFromPaging }) =>
      isOpen && !isExemptFromPaging && ends.some((node) => dependents.has(node)) && !ends.includes(hostname),
  )
  const areBehind = (nodes: readonly string[]) =>
    !hasLostDetour && nodes.length > 0 && nodes.every((node) => dependents.has(node))
  // Without LLDP, only the paths that were last used show where a host is attached.
  const wasReachedThrough = ({ origins, edges: hops = [] }: RouteGap) =>
    origins.every((node) => !graph.routers.has(node) && graph.listNeighbors(node).length === 0) &&
    hops.length > 0 &&
    hops.every((hop) => hop.includes(hostname))
  const isSymptom = (view: AlertCondition) => {
    const { kind, gap } = getDiagnosis(view)
    // No loss is known, so a wrong guess only delays a warning.
    if (kind === 'unverified' || kind === 'single-path') return true
    // If the cables leave a detour, another fault has broken it, which the operator needs to know.
    if (gap) return areBehind(gap.origins) || areBehind(gap.nodes) || wasReachedThrough(gap)
    // The proof is for one of the faults.
    return (isProven && faults.length === 1) || (view.scope === 'path' && areBehind([view.hostname]))
  }
  return faults.every((views) => views.some(isSymptom))
}
