import { isPrivate } from '../../base/text/net/ip.ts'
import type { PortRef } from '../cabling/ports.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import {
  findBounce,
  findExitRoute,
  findLeak,
  isHandedOver,
  listReentries,
  MAX_REENTRIES,
  selectOutcomes,
} from '../forwarding/gaps.ts'
import type { RoutingPoint } from '../forwarding/packet.ts'
import type { NetworkExit } from '../forwarding/path.ts'
import { isFilterDrop } from '../forwarding/stop-traits.ts'
import type { FlowEnd } from '../graph/elements.ts'
import type { ForwardingGraph } from '../graph/forwarding-graph.ts'
import type { PacketKind } from '../graph/packet-kinds.ts'
import type { SourceList } from '../graph/source-list.ts'
import { partition, SourceSet } from '../graph/source-set.ts'
import type { EvaluationContext } from './context.ts'
import type { SenderList, Transmission } from './expectation.ts'

export type EndedSources = readonly [end: FlowEnd, sources: SourceSet]

/**
 * Follows the packets that a router without an agent has taken from where they come back.
 *
 * Example: leaf01 hands a packet for 10.2.0.5 to 192.168.9.1, which has no agent. Of the other nodes that use
 * such a router, only leaf07 would take the packet on, so it is resumed on that port of leaf07.
 */
export function crossGap(
  context: EvaluationContext,
  { senders, kind }: Transmission,
  graph: ForwardingGraph,
  ended: EndedSources,
): EndedSources[] {
  if (!context.crossesGaps) return [ended]
  const { network } = context
  const { ip } = graph.destination
  const [end, sources] = ended
  const exit = end.stop!.exit!
  const leak = findLeak(network, exit, ip, context.gateways)
  if (leak) return [[{ hostname: exit.hostname, stop: leak }, sources]]
  // The graph does not keep the addresses that NAT has given them.
  if (end.isTranslated) return [ended]
  return resumeBeyond(context, senders.list, graph, ended, kind).flatMap((far) =>
    far[0] === end ? dropBounced(context, senders, ip, far) : [far],
  )
}

/** Separates the sources outside whose packets leave by the exit that they came from, for good. */
function dropBounced(
  { network }: EvaluationContext,
  { endpoints }: SenderList,
  ip: string,
  [end, sources]: EndedSources,
): EndedSources[] {
  const exit = end.stop!.exit!
  const bounced = sources.list().filter((i) => {
    const sender = endpoints[i]
    return sender?.isOutside && sender.hostname === exit.hostname && sender.ingress === exit.interface
  })
  const stop = bounced.length > 0 ? findBounce(network, exit, ip) : undefined
  if (!stop) return [[end, sources]]
  const others = sources.without(bounced)
  const dropped = SourceSet.from(bounced)
  return [[{ hostname: exit.hostname, stop }, dropped], ...(others.isEmpty ? [] : [[end, others] as const])]
}

function resumeBeyond(
  context: EvaluationContext,
  list: SourceList,
  graph: ForwardingGraph,
  [end, sources]: EndedSources,
  kind: PacketKind,
): EndedSources[] {
  const { network } = context
  const { ip } = graph.destination
  const reentries = listReentries(network, end.stop!.exit!, ip, context.listTakers(ip))
  const outcomes = reentries.map((port) =>
    [...context.graphs.findSolver(list).resume(graph, toArrival(network, port), kind)].map(
      ([one, all]) => [one, all.intersect(sources)] as const,
    ),
  )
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

/**
 * Returns the filters that drop packets for the outside, if a router of the network's own hands them back for
 * a monitored exit. They are unknown ends, because that router may have an exit too.
 */
export function listDropsBeforeExit(
  context: EvaluationContext,
  list: SourceList,
  graph: ForwardingGraph,
  [end, sources]: EndedSources,
  kind: PacketKind,
): EndedSources[] {
  const { network, gateways } = context
  const { ip } = graph.destination
  const isOwn = (exit: NetworkExit) => context.isTransit(exit, ip)
  if (
    end.isTranslated ||
    gateways.length > MAX_REENTRIES ||
    !(isPrivate(end.stop!.exit!.ip) || isOwn(end.stop!.exit!))
  )
    return []
  const ends = gateways
    .filter((port) => isOwn({ ...port, isHost: false }) && !findExitRoute(network, port, ip))
    .flatMap((port) => [...context.graphs.findSolver(list).resume(graph, toArrival(network, port), kind)])
  const stuck = ends.reduce(
    (set, [{ stop }, some]) => (stop?.exit && !isOwn(stop.exit) ? set.subtract(some) : set),
    sources,
  )
  return ends.flatMap(([{ hostname, stop }, some]): EndedSources[] =>
    stop && isFilterDrop(stop)
      ? [[{ hostname, stop: { ...stop, verdict: 'unknown' } }, some.intersect(stuck)]]
      : [],
  )
}

function toArrival(network: ForwardingView, port: PortRef): RoutingPoint {
  return {
    hostname: port.hostname,
    vrf: network.findInterface(port)?.vrf ?? 'default',
    ingress: port.interface,
  }
}
