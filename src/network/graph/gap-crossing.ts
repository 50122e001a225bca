import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { isHandedOver, listReentries, selectOutcomes } from '../forwarding/gaps.ts'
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

/** Follows the packets that a router without an agent has taken from where they come back. */
export function crossGap(
  { network, agentless: { gateways } }: GapContext,
  solver: FlowSolver,
  graph: ForwardingGraph,
  [end, sources]: EndedSources,
  kind: PacketKind,
): EndedSources[] {
  // The graph does not keep the addresses that NAT has given them.
  const reentries = end.isTranslated
    ? []
    : listReentries(network, end.stop!.exit!, graph.destination.ip, gateways)
  const outcomes = reentries.map(({ hostname, interface: ingress }) => {
    const vrf = network.findInterface({ hostname, interface: ingress })?.vrf ?? 'default'
    return [...solver.resume(graph, { hostname, vrf, ingress }, sources, kind)]
  })
  return partition([sources, ...outcomes.flat().map(([, some]) => some)]).flatMap((alike) => {
    const first = alike.findFirst()!
    const selected = selectOutcomes(
      outcomes.map((ends) => ends.flatMap(([one, some]) => (some.has(first) ? one : []))),
      (ends) => ends.some(({ stop }) => isHandedOver(stop)),
      (ends) => ends.every(({ stop }) => !stop || stop.exit || stop.isTunnelGap),
    )
    return (selected.length > 0 ? selected.flat() : [end]).map((one) => [one, alike] as const)
  })
}
