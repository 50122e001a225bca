import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { findLeak, isHandedOver, listReentries, listTakers, selectOutcomes } from '../forwarding/gaps.ts'
import type { AgentlessGateway } from '../state/edge-memory.ts'
import type { FlowEnd } from './elements.ts'
import type { PacketKind } from './filter-guards.ts'
import type { FlowSolver } from './flow-solver.ts'
import type { ForwardingGraph } from './forwarding-graph.ts'
import { partition, type SourceSet } from './source-set.ts'

export type EndedSources = readonly [end: FlowEnd, sources: SourceSet]

interface GapContext {
  readonly network: ForwardingView
  readonly agentless: { readonly gateways: readonly AgentlessGateway[] }
}

const takers = new WeakMap<GapContext, Map<string, AgentlessGateway[]>>()

/** Follows the packets that a router without an agent has taken from where they come back. */
export function crossGap(
  context: GapContext,
  solver: FlowSolver,
  graph: ForwardingGraph,
  [end, sources]: EndedSources,
  kind: PacketKind,
): EndedSources[] {
  const [{ network, agentless }, { ip }] = [context, graph.destination]
  const leak = findLeak(network, end.stop!.exit!, ip, agentless.gateways)
  if (leak) return [[{ hostname: end.stop!.exit!.hostname, stop: leak }, sources]]
  const byIp = takers.get(context) ?? takers.set(context, new Map()).get(context)!
  if (!byIp.has(ip)) byIp.set(ip, listTakers(network, ip, agentless.gateways))
  // The graph does not keep the addresses that NAT has given them.
  const reentries = end.isTranslated ? [] : listReentries(network, end.stop!.exit!, ip, byIp.get(ip))
  const outcomes = reentries.map(({ hostname, interface: ingress }) => {
    const vrf = network.findInterface({ hostname, interface: ingress })?.vrf ?? 'default'
    return [...solver.resume(graph, { hostname, vrf, ingress }, kind)].map(
      ([one, all]) => [one, all.intersect(sources)] as const,
    )
  })
  if (outcomes.length === 0) return [[end, sources]]
  return partition([sources, ...outcomes.flat().map(([, some]) => some)]).flatMap((alike) => {
    const first = alike.findFirst()!
    const selected = selectOutcomes(
      outcomes.map((ends) => ends.flatMap(([one, some]) => (some.has(first) ? one : []))),
      (ends) => ends.some(({ stop }) => isHandedOver(stop)),
      (ends) => ends.every(({ stop }) => !stop || stop.exit || stop.isLinkGap),
    )
    return (selected.length > 0 ? selected.flat() : [end]).map((one) => [one, alike] as const)
  })
}
