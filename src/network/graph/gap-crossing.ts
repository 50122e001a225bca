import { isPrivate } from '../../text/net/ip.ts'
import { formatPort, type PortRef } from '../cabling/ports.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import {
  findExitRoute,
  findLeak,
  isHandedOver,
  isTransit,
  listReentries,
  listTakers,
  MAX_REENTRIES,
  selectOutcomes,
} from '../forwarding/gaps.ts'
import { getIpVersion, type RoutingPoint } from '../forwarding/packet.ts'
import type { NetworkExit } from '../forwarding/path.ts'
import { isFilterDrop } from '../forwarding/stop-traits.ts'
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
  const outcomes = reentries.map((port) =>
    [...solver.resume(graph, toArrival(network, port), kind)].map(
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

const transitExits = new WeakMap<GapContext, Map<string, boolean>>()

/**
 * Returns the filters that drop packets for the outside, if a router of the network's own hands them back for
 * a monitored exit. They are unknown ends, because that router may have an exit too.
 */
export function listDropsBeforeExit(
  context: GapContext,
  solver: FlowSolver,
  graph: ForwardingGraph,
  [end, sources]: EndedSources,
  kind: PacketKind,
): EndedSources[] {
  const [{ network, agentless }, { ip }] = [context, graph.destination]
  const known = transitExits.get(context) ?? transitExits.set(context, new Map()).get(context)!
  const isOwn = (exit: NetworkExit) => {
    const key = `${formatPort(exit)} ${getIpVersion(ip)}`
    return known.get(key) ?? known.set(key, isTransit(network, exit, ip)).get(key)!
  }
  if (
    end.isTranslated ||
    agentless.gateways.length > MAX_REENTRIES ||
    !(isPrivate(end.stop!.exit!.ip) || isOwn(end.stop!.exit!))
  )
    return []
  const ends = agentless.gateways
    .filter((port) => isOwn({ ...port, isHost: false }) && !findExitRoute(network, port, ip))
    .flatMap((port) => [...solver.resume(graph, toArrival(network, port), kind)])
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
