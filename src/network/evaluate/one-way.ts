/**
 * Follows packets in one direction, for classes of addresses.
 *
 * Example: of the 30 hosts in 10.1.2.0/24, only 10.1.2.7 has a firewall that drops pings. The other 29 are
 * one class, with one list of verdicts for all sources. 10.1.2.7 is a class of its own.
 */

import { runToEnd, type Steps } from '../../base/steps.ts'
import { isHandedOver } from '../forwarding/gaps.ts'
import { hasDefaultTtl } from '../forwarding/ttl.ts'
import type { FlowEnd, FlowStop } from '../graph/elements.ts'
import type { Flow } from '../graph/flow.ts'
import type { FlowOutcome } from '../graph/flow-outcome.ts'
import type { ForwardingGraph } from '../graph/forwarding-graph.ts'
import type { PacketKind } from '../graph/packet-kinds.ts'
import type { SourceList } from '../graph/source-list.ts'
import { SourceSet } from '../graph/source-set.ts'
import type { EvaluationContext } from './context.ts'
import type { Transmission } from './expectation.ts'
import { isAtHost, type PathVerdict, type TargetAddress } from './expectation.ts'
import { crossGap } from './gap-crossing.ts'
import { listExpiredSources, traceExpiredSources } from './hop-count.ts'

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

export const classifyAddresses = <D extends TargetAddress>(
  context: EvaluationContext,
  transmission: Transmission,
  destinations: readonly D[],
): AddressClass<D>[] => runToEnd(classifyInSteps(context, transmission, destinations))

/** Like `classifyAddresses`, with a step for each address. */
export function* classifyInSteps<D extends TargetAddress>(
  context: EvaluationContext,
  transmission: Transmission,
  destinations: readonly D[],
): Steps<AddressClass<D>[]> {
  const solve = createSolver(context, transmission)
  const findGraph = ({ ip, isPrefix }: D) => context.getGraph(ip, isPrefix)
  const outcomes: (FlowOutcome | undefined)[] = []
  for (const one of destinations) {
    outcomes.push(context.hasTime() ? solve(findGraph(one), one) : undefined)
    yield
  }
  const { list } = transmission.senders
  return [...Map.groupBy(destinations, (_, i) => outcomes[i])].flatMap(([outcome, alike]) => {
    const classes = outcome && alike.length > 1 ? separate(context, list, outcome, alike) : [alike]
    return classes.map((members) => ({ members, graph: findGraph(members[0]!), outcome }))
  })
}

/** Returns the class of one address. Its outcome stays the same object until a change touches it. */
export const findAddressClass = <D extends TargetAddress>(
  context: EvaluationContext,
  transmission: Transmission,
  destination: D,
): AddressClass<D> => classifyAddresses(context, transmission, [destination])[0]!

/** Returns the verdicts for the packets to one address, which expect no reply. */
export const evaluateOneWay = (
  context: EvaluationContext,
  transmission: Transmission,
  destination: TargetAddress,
): PathVerdict[] => evaluatePaths(context, transmission, findAddressClass(context, transmission, destination))

/** Returns the transmission in which each source of a list sends a packet. */
export function sendFromAll(list: SourceList, kind: PacketKind): Transmission {
  return { senders: { list, endpoints: list.items }, sources: list.all, kind }
}

/**
 * Leaves out the sources in other VRFs than that of an address, if their own router drops the packets at
 * once. Each would be a verdict of its own, for every address.
 */
export function selectRoutedSources(
  { graphs }: EvaluationContext,
  list: SourceList,
  { ip, isPrefix }: TargetAddress,
  vrf: string,
): SourceSet {
  return graphs.findSolver(list).selectRouted(graphs.getGraph(ip, isPrefix), vrf) ?? list.all
}

/** Returns where rules may stop each source on its way to a class, and the edges that it gets across. */
export function findCrossings(
  { graphs }: EvaluationContext,
  { senders, kind }: Transmission,
  { graph, outcome }: AddressClass<TargetAddress>,
): Flow['crossings'] {
  if (!outcome?.hasJunctions) return new Map()
  return graphs.findSolver(senders.list).explore(graph, undefined, kind).flow.crossings
}

function createSolver({ graphs, alteration }: EvaluationContext, { senders, sources, kind }: Transmission) {
  const { list, isSparse } = senders
  const solver = graphs.findSolver(list)
  const { size } = sources
  const only = size === list.items.length ? undefined : sources
  return (graph: ForwardingGraph, { ip, owners, isOutside }: TargetAddress): FlowOutcome => {
    if (isSparse && size <= FEW_SENDERS) return solver.solveFew(graph, sources, kind)
    // A class does not say on which node a packet arrives, so that must be the expected one.
    const [node] = graphs.nodes.listOwners(ip)
    const mayShare =
      !isOutside && !alteration && owners.length === 1 && (!node || node.hostname === owners[0])
    return mayShare ? solver.solveClass(graph, only, kind) : solver.solve(graph, only, kind)
  }
}

/** Takes the addresses out of a class for which its verdicts do not hold. */
function separate<D extends TargetAddress>(
  context: EvaluationContext,
  list: SourceList,
  { ends }: FlowOutcome,
  alike: readonly D[],
): (readonly D[])[] {
  // Where a packet comes back from a gap depends on its address.
  if (context.crossesGaps && ends.keys().some(({ stop }) => isHandedOver(stop)))
    return alike.map((one) => [one])
  const stopped = new SourceSet()
  for (const [{ stop }, sources] of ends) if (stop) stopped.addAll(sources)
  // The packets of a node to its own address never take the way on which they would stop.
  const isStoppedSource = ({ owners }: D) =>
    owners.some((name) => list.listOwnIndexes(name).some((i) => stopped.has(i)))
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
  const { list } = transmission.senders
  const destination = members[0]!
  if (!outcome) return [{ verdict: 'not-evaluated', end: { hostname: '' }, sources: transmission.sources }]
  const owners = members.length === 1 ? destination.owners : []
  const paths: PathVerdict[] = []
  for (const [end, all] of outcome.ends) {
    if (wanted && all.findFirst(wanted) === undefined) continue
    const sources = list.withoutOwn(wanted ? all.restrictTo(wanted) : all, owners)
    if (sources.isEmpty) continue
    const verdict = evaluateEnd(end, destination)
    if (verdict === 'delivered' || !isHandedOver(end.stop)) paths.push({ verdict, end, sources })
    else
      for (const [far, some] of crossGap(context, transmission, graph, [end, sources]))
        paths.push({ verdict: evaluateEnd(far, destination), end: far, sources: some, gap: end as FlowStop })
  }
  const mayExpire = context.graphs.nodes.listLowTtlNodes().size > 0 && hasDefaultTtl(transmission.kind)
  return mayExpire ? expireTtls(context, list, graph, paths) : paths
}

function evaluateEnd(
  { stop, mark, isDetour }: FlowEnd,
  { ip, isOutside }: TargetAddress,
): PathVerdict['verdict'] {
  // What becomes of these packets depends on how the network reacts to an alteration.
  if (mark !== undefined && !isDetour) return 'unknown'
  if (!stop || isAtHost(stop, ip) || (isOutside && stop.exit)) return 'delivered'
  return stop.verdict
}

function expireTtls(
  context: EvaluationContext,
  list: SourceList,
  graph: ForwardingGraph,
  paths: PathVerdict[],
): PathVerdict[] {
  const arriving = uniteSources(paths, 'delivered')
  const counted = listExpiredSources(context.graphs.nodes, list, graph, arriving)
  const crossing = uniteSources(
    paths.filter(({ gap }) => gap),
    'delivered',
  ).without(counted.map(({ index }) => index))
  const expired = [...counted, ...traceExpiredSources(context, list, graph.destination.ip, crossing)]
  const lost = expired.flatMap(({ index, isTotal }) => (isTotal ? index : []))
  const remaining = paths
    .map((path) => (path.verdict === 'delivered' ? { ...path, sources: path.sources.without(lost) } : path))
    .filter(({ sources }) => !sources.isEmpty)
  const drops = expired.map(
    ({ index, end }): PathVerdict => ({ verdict: 'dropped', end, sources: new SourceSet().add(index) }),
  )
  return [...remaining, ...drops]
}

/** Returns the sources that have a path with one of these verdicts. */
export function uniteSources(
  paths: readonly PathVerdict[],
  ...verdicts: readonly PathVerdict['verdict'][]
): SourceSet {
  const united = new SourceSet()
  for (const { verdict, sources } of paths) if (verdicts.includes(verdict)) united.addAll(sources)
  return united
}
