import { rulesetTable } from '../../tables/l3/ruleset.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { L3Forwarder } from '../forwarding/l3-forwarding.ts'
import type { Packet, RoutingPoint } from '../forwarding/packet.ts'
import { startPath, type TracePath, updateLastHop } from '../forwarding/path.ts'
import { toUnknown } from '../forwarding/path-outcomes.ts'
import { checkTtl } from '../forwarding/ttl.ts'
import type { FlowStop } from '../graph/elements.ts'
import type { FlowEndpoint } from '../graph/endpoints.ts'

/** Bounds the paths of a ping and its replies, which ECMP multiplies. */
export const MAX_TRACE_STEPS = 20_000

/** Traces a packet path by path. A step that has not ended a path is undefined. */
export function traceSteps(
  network: ForwardingView,
  { hostname, vrf, ingress }: RoutingPoint,
  packet: Packet,
): IteratorObject<TracePath | undefined> {
  const start = updateLastHop(startPath(hostname), { inRouterIf: ingress ?? null })
  return new L3Forwarder(network)
    .route(vrf, packet, start, ingress)
    .take(MAX_TRACE_STEPS + 1)
    .map((path) => path && checkTtl(network, path))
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
