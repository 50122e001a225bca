/**
 * Follows packets in one direction, for classes of addresses.
 *
 * Example: of the 30 hosts in 10.1.2.0/24, only 10.1.2.7 has a firewall that drops pings. The other 29 are
 * one class, with one list of verdicts for all sources. 10.1.2.7 is a class of its own.
 */

import { isHandedOver } from '../forwarding/gaps.ts'
import type { FlowEnd, FlowStop } from '../graph/elements.ts'
import type { FlowOutcome } from '../graph/flow-outcome.ts'
import type { FlowSolver } from '../graph/flow-solver.ts'
import type { ForwardingGraph } from '../graph/forwarding-graph.ts'
import type { SourceSet } from '../graph/source-set.ts'
import type { EvaluationContext } from './context.ts'
import type { Transmission } from './expectation.ts'
import { isAtHost, type PathVerdict, type TargetAddress } from './expectation.ts'
import { crossGap } from './gap-crossing.ts'
import { listExpiredSources } from './hop-count.ts'

/** Up to this number of the senders of a sparse list are followed one by one. */
const FEW_SENDERS = 8

/** Addresses to which each source's packets fare alike. */
export interface AddressClass<D extends TargetAddress> {
  readonly members: readonly D[]
  /** That of the first member. */
  readonly graph: ForwardingGraph
  /** Undefined if there was no time left. */
  readonly outcome: FlowOutcome | undefined
}

export function classifyAddresses<D extends TargetAddress>(
  context: EvaluationContext,
  transmission: Transmission,
  destinations: readonly D[],
): AddressClass<D>[] {
  const { solver } = transmission.senders
  const solve = createSolver(context, transmission)
  const findGraph = ({ ip, isPrefix }: D) => context.graphs.getGraph(ip, isPrefix)
  const byOutcome = Map.groupBy(destinations, (one) =>
    context.hasTime() ? solve(findGraph(one), one) : undefined,
  )
  return [...byOutcome].flatMap(([outcome, alike]) => {
    const classes = outcome && alike.length > 1 ? separate(context, solver, outcome, alike) : [alike]
    return classes.map((members) => ({ members, graph: findGraph(members[0]!), outcome }))
  })
}

function createSolver(context: EvaluationContext, { senders, sources, kind }: Transmission) {
  const { solver, isSparse } = senders
  const { size } = sources
  const only = size === solver.sources.length ? undefined : sources
  return (graph: ForwardingGraph, { ip, owners, isOutside }: TargetAddress): FlowOutcome => {
    if (isSparse && size <= FEW_SENDERS) return solver.solveFew(graph, sources, kind)
    // A class does not say on which node a packet arrives, so that must be the expected one.
    const [node] = context.graphs.nodes.listOwners(ip)
    const mayShare = !isOutside && owners.length === 1 && (!node || node.hostname === owners[0])
    return mayShare ? solver.solveClass(graph, only, kind) : solver.solve(graph, only, kind)
  }
}

/** Takes the addresses out of a class for which its verdicts do not hold. */
function separate<D extends TargetAddress>(
  context: EvaluationContext,
  solver: FlowSolver,
  { ends }: FlowOutcome,
  alike: readonly D[],
): (readonly D[])[] {
  // Where a packet comes back from a gap depends on its address.
  if (context.crossesGaps && ends.keys().some(({ stop }) => isHandedOver(stop)))
    return alike.map((one) => [one])
  const stopped = solver.createSet()
  for (const [{ stop }, sources] of ends) if (stop) stopped.addAll(sources)
  // The packets of a node to its own address never take the way on which they would stop.
  const isStoppedSource = ({ owners }: D) =>
    owners.some((name) => solver.listOwnIndexes(name).some((i) => stopped.has(i)))
  const { own = [], others } = Object.groupBy(alike, (one) => (isStoppedSource(one) ? 'own' : 'others'))
  return [...(others ? [others] : []), ...own.map((one) => [one])]
}

/**
 * Returns the verdicts for a class, with what happens past gaps and to the TTL.
 * @param wanted the sources to evaluate
 */
export function evaluatePaths(
  context: EvaluationContext,
  transmission: Transmission,
  { members, graph, outcome }: AddressClass<TargetAddress>,
  wanted?: SourceSet,
): PathVerdict[] {
  const { solver } = transmission.senders
  const destination = members[0]!
  if (!outcome) return [{ verdict: 'not-evaluated', end: { hostname: '' }, sources: transmission.sources }]
  const owners = members.length === 1 ? destination.owners : []
  const paths: PathVerdict[] = []
  for (const [end, all] of outcome.ends) {
    if (wanted && all.findFirst(wanted) === undefined) continue
    const sources = solver.withoutOwn(wanted ? all.restrictTo(wanted) : all, owners)
    if (sources.isEmpty) continue
    const verdict = evaluateEnd(end, destination)
    if (verdict === 'delivered' || !isHandedOver(end.stop)) paths.push({ verdict, end, sources })
    else
      for (const [far, some] of crossGap(context, transmission, graph, [end, sources]))
        paths.push({ verdict: evaluateEnd(far, destination), end: far, sources: some, gap: end as FlowStop })
  }
  return context.graphs.nodes.lowTtlNodes.size > 0 ? expireTtls(context, solver, graph, paths) : paths
}

function evaluateEnd({ stop }: FlowEnd, { ip, isOutside }: TargetAddress): PathVerdict['verdict'] {
  if (!stop || isAtHost(stop, ip) || (isOutside && stop.exit)) return 'delivered'
  return stop.verdict
}

function expireTtls(
  { graphs }: EvaluationContext,
  solver: FlowSolver,
  graph: ForwardingGraph,
  paths: PathVerdict[],
): PathVerdict[] {
  const arriving = uniteSources(solver, paths, 'delivered')
  const expired = listExpiredSources(graphs.nodes, solver, graph, arriving)
  const lost = expired.flatMap(({ index, isTotal }) => (isTotal ? index : []))
  const remaining = paths
    .map((path) => (path.verdict === 'delivered' ? { ...path, sources: path.sources.without(lost) } : path))
    .filter(({ sources }) => !sources.isEmpty)
  const drops = expired.map(
    ({ index, end }): PathVerdict => ({ verdict: 'dropped', end, sources: solver.createSet().add(index) }),
  )
  return [...remaining, ...drops]
}

/** Returns the sources that have a path with one of these verdicts. */
export function uniteSources(
  solver: FlowSolver,
  paths: readonly PathVerdict[],
  ...verdicts: readonly PathVerdict['verdict'][]
): SourceSet {
  const united = solver.createSet()
  for (const { verdict, sources } of paths) if (verdicts.includes(verdict)) united.addAll(sources)
  return united
}
