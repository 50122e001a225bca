import { rulesetTable } from '../../tables/l3/ruleset.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { IpTunnels } from '../forwarding/ip-tunnel.ts'
import { L3Forwarder } from '../forwarding/l3-forwarding.ts'
import type { Packet, RoutingPoint } from '../forwarding/packet.ts'
import { type PathStream, startPath, type TracePath, updateLastHop } from '../forwarding/path.ts'
import { toUnknown } from '../forwarding/path-outcomes.ts'
import { checkTtl } from '../forwarding/ttl.ts'
import type { FlowStop } from '../graph/elements.ts'
import type { FlowEndpoint } from '../graph/endpoints.ts'

/** Bounds the paths of a ping and its replies, which ECMP multiplies. */
export const MAX_TRACE_STEPS = 20_000

/** Follows a packet path by path, whatever its TTL. A step that has not ended a path is undefined. */
export function followPaths(
  network: ForwardingView,
  { hostname, vrf, ingress }: RoutingPoint,
  packet: Packet,
): PathStream {
  const start = updateLastHop(startPath(hostname), { inRouterIf: ingress ?? null })
  return new L3Forwarder(network).route(vrf, packet, start, ingress)
}

/** Like `followPaths`, with the sender's TTL. It has one step more than the limit if it is cut short. */
export function traceSteps(
  network: ForwardingView,
  from: RoutingPoint,
  packet: Packet,
): IteratorObject<TracePath | undefined> {
  return followPaths(network, from, packet)
    .take(MAX_TRACE_STEPS + 1)
    .map((path) => path && checkTtl(network, path))
}

/** Returns the tunnels of a network, whose outer packets are followed path by path. */
export function createTracedTunnels(network: ForwardingView): IpTunnels {
  const forwarder = new L3Forwarder(network)
  return new IpTunnels(network, (vrf, packet, path) => forwarder.route(vrf, packet, path))
}

/** Returns an unknown end at a node whose rules cannot be read now. */
export function findUnreadRules(network: ForwardingView, hostname: string): FlowStop | undefined {
  const blocker = network.provides(rulesetTable, hostname) && network.findBlocker(hostname, rulesetTable)
  return blocker ? { hostname, stop: toUnknown(blocker) } : undefined
}

/** Returns a router on the way of a ping whose rules cannot be read now, so that it may translate it. */
export function findUnreadRouter(
  network: ForwardingView,
  source: FlowEndpoint,
  destination: string,
): FlowStop | undefined {
  return traceSteps(network, source, { source: source.ip, destination })
    .flatMap((path) => path?.hops ?? [])
    .map(({ hostname, outRouterIf }) =>
      outRouterIf === null ? undefined : findUnreadRules(network, hostname),
    )
    .find(Boolean)
}
