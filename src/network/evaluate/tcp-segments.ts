/**
 * Traces the segments of a TCP connection, and tells how large they get.
 *
 * Example: 10.1.0.10 and 10.2.0.10 have an MTU of 1500, and a router sets the MSS in the SYN of 10.2.0.10 to
 * 1360. The packets of 10.1.0.10 then have at most 1400 bytes.
 */
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { getIpVersion, type Packet } from '../forwarding/packet.ts'
import { getPathMtu, type TracePath } from '../forwarding/path.ts'
import { findUnverifiedWarning } from '../forwarding/stop-traits.ts'
import type { FlowEndpoint, HostEndpoint } from '../graph/endpoints.ts'
import type { EvaluationContext } from './context.ts'
import { traceSteps } from './trace-steps.ts'

/** The IP and TCP headers, which the MSS does not count. */
const HEADER_BYTES = { 4: 40, 6: 60 }

/** Returns the packet of a connection that these nodes have seen from its start. */
export const toTracked = (packet: Packet, hostnames: readonly string[]): Packet => ({
  ...packet,
  request: { translations: [], alwaysTrackedBy: hostnames, everTrackedBy: hostnames },
})

export function listPaths(network: ForwardingView, from: FlowEndpoint, packet: Packet): TracePath[] {
  return traceSteps(network, from, packet)
    .filter((path) => path !== undefined)
    .toArray()
}

/**
 * Lists the paths that are certain to deliver a segment, by default a small one. A device without an agent
 * may clamp.
 */
export function traceData(
  { network, hostnames }: EvaluationContext,
  from: FlowEndpoint,
  to: FlowEndpoint,
  size?: number,
): TracePath[] {
  const transport = { protocol: 'tcp', message: 'data', size } as const
  const packet = toTracked({ source: from.ip, destination: to.ip, transport }, hostnames)
  return listPaths(network, from, packet).filter(
    (path) => path.end.verdict === 'delivered' && !findUnverifiedWarning(path),
  )
}

/**
 * False if no port is open from one host to another, if NAT hides one from the other, or if the client would
 * send from the address of another interface.
 */
export function mayConnect(network: ForwardingView, from: HostEndpoint, to: FlowEndpoint): boolean {
  const transport = { protocol: 'tcp', sourcePort: 'ephemeral' } as const
  return listPaths(network, from, { source: from.ip, destination: to.ip, transport }).some(
    ({ end, packet, hops }) =>
      end.verdict === 'delivered' && hops[0]!.outRouterIf === from.interface && !packet?.translations?.length,
  )
}

/**
 * Returns the largest packet that TCP sends on a path before any ICMP error: what the sender's route takes,
 * and what the receiver's SYN asks for. It is undefined if the way of that SYN is not known.
 */
export function findSegmentSize(
  context: EvaluationContext,
  { hops }: TracePath,
  sender: FlowEndpoint,
  receiver: FlowEndpoint,
): number | undefined {
  const announced = traceData(context, receiver, sender).map((path) =>
    getAnnouncedSize(context.network, path, receiver, sender),
  )
  // A clamp that only some handshakes meet leaves the other connections without one.
  return announced.length > 0 ? Math.min(hops[0]!.mtu ?? 0, Math.max(...announced)) : undefined
}

/** True if the largest segments that TCP comes to send between two ends are certain to arrive. */
export function carriesFullSegments(
  context: EvaluationContext,
  sender: FlowEndpoint,
  receiver: FlowEndpoint,
): boolean {
  const paths = traceData(context, sender, receiver)
  const size = paths[0] && findSegmentSize(context, paths[0], sender, receiver)
  if (!size) return false
  const fitting = Math.min(size, Math.max(...paths.map((path) => getPathMtu(path) ?? size)))
  return traceData(context, sender, receiver, fitting).length === paths.length
}

/** Returns the largest packet that a host's SYN asks for, once it has crossed a path. */
function getAnnouncedSize(
  network: ForwardingView,
  { hops }: TracePath,
  from: FlowEndpoint,
  to: FlowEndpoint,
): number {
  const syn: Packet = { source: from.ip, destination: to.ip, transport: { protocol: 'tcp' } }
  const limits = hops.flatMap(({ hostname, inRouterIf, inVrf, outRouterIf, mtu }) => {
    if (inRouterIf === null && outRouterIf === null) return []
    const at = { hostname, vrf: inVrf ?? 'default', ingress: inRouterIf ?? undefined }
    const clamps = network
      .getFilter(hostname)
      ?.listClamps({ at, egress: { interface: outRouterIf ?? '' } }, syn)
    // The kernel takes the smaller MTU of the routes to both ends.
    return (clamps ?? []).map(({ mss }) =>
      mss === undefined ? (mtu ?? 0) : mss + HEADER_BYTES[getIpVersion(to.ip)],
    )
  })
  return Math.min(hops[0]!.mtu ?? 0, ...limits)
}
