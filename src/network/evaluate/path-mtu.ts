/**
 * Finds the black holes of path MTU discovery (RFC 2923).
 *
 * Example: 192.168.1.10 and 192.168.2.10 have an MTU of 1500, and r1 routes between them into a tunnel of
 * 1420. Their TCP works if a router clamps the MSS, or if r1's ICMP error "fragmentation needed" gets to the
 * sender. With neither, pings and handshakes pass, and each transfer stalls.
 */
import type { Nexthop } from '../../tables/l3/route.ts'
import { isManagementPort } from '../../text/net/management-port.ts'
import type { TraceInterface } from '../cabling/ports.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { getIpVersion, type Packet } from '../forwarding/packet.ts'
import { getLastHop, type TraceHop, type TracePath } from '../forwarding/path.ts'
import { listSourceAddresses } from '../forwarding/source-address.ts'
import { findUnverifiedWarning, isFilterDrop } from '../forwarding/stop-traits.ts'
import type { FlowStop } from '../graph/elements.ts'
import type { FlowEndpoint, HostEndpoint } from '../graph/endpoints.ts'
import { toPacketKind } from '../graph/flow-solver.ts'
import { SourceSet } from '../graph/source-set.ts'
import type { EvaluationContext } from './context.ts'
import { classifyAddresses, judgePaths } from './one-way.ts'
import { traceSteps } from './trace-steps.ts'

/** The IP and TCP headers, which the MSS does not count. */
const HEADER_BYTES = { 4: 40, 6: 60 }
/** The error quotes as much of the packet as fits into these. */
const ERROR_BYTES = { 4: 576, 6: 1280 }
/** Of the paths that ECMP gives a pair. */
const MAX_COMPARED_PATHS = 16

export interface BlackHole {
  readonly sender: HostEndpoint
  readonly receiver: HostEndpoint
  /** The hop that cannot carry the sender's full segments. */
  readonly hop: TraceHop
  /** Where the ICMP error of that hop is dropped. */
  readonly errorEnd: FlowStop
  /** The senders that this one stands for, and itself. */
  readonly alike: readonly HostEndpoint[]
}

/** A router with an interface that is too small for some host. */
interface NarrowRouter extends FlowEndpoint {
  /** One host of each subnet and MTU that the router sends to through such an interface. */
  readonly receivers: readonly HostEndpoint[]
}

export function listBlackHoles(
  context: EvaluationContext,
  allHosts: readonly HostEndpoint[],
  version: 4 | 6,
): BlackHole[] {
  const { network } = context
  const hosts = allHosts.filter(({ subnet }) => subnet.version === version)
  const samples = groupHosts(network, hosts).map(([first]) => first!)
  const largestMtu = samples.reduce((largest, host) => Math.max(largest, getMtu(network, host)), 0)
  const narrow = context.hostnames
    .filter((hostname) => mayBeNarrow(network, hostname, largestMtu) && context.hasTime())
    .flatMap((hostname) => listNarrowRouters(network, hostname, samples, version))
  return listUnwarnedHosts(context, narrow, hosts, version).flatMap(([router, unwarned]) =>
    groupHosts(network, unwarned).flatMap((alike) => {
      const found = router.receivers
        .values()
        .map((receiver) =>
          context.hasTime() ? findBlackHole(context, router, alike[0]!, receiver) : undefined,
        )
        .find(Boolean)
      return found ? { ...found, alike } : []
    }),
  )
}

const getMtu = (network: ForwardingView, host: HostEndpoint): number => network.findInterface(host)?.mtu ?? 0

/** Groups the hosts whose segments take the same way, and have the same size. */
function groupHosts(network: ForwardingView, hosts: readonly HostEndpoint[]): HostEndpoint[][] {
  return [...Map.groupBy(hosts, (host) => `${host.vrf} ${host.subnetText} ${getMtu(network, host)}`).values()]
}

/** True if a node sends to a gateway or into a tunnel with less than the MTU of some host. */
function mayBeNarrow(network: ForwardingView, hostname: string, hostMtu: number): boolean {
  const links = network.links(hostname)
  const tunnels = links.values().filter(({ macAddress }) => !macAddress)
  const gateways = (network.getRoutes(hostname)?.listGatewayActions() ?? []).flatMap(
    ({ nextHops }) => nextHops,
  )
  const mtus = [...tunnels.map(({ mtu }) => mtu), ...gateways.map((hop) => getNextHopMtu(links, hop))]
  return mtus.some((mtu) => mtu !== null && mtu < hostMtu)
}

function getNextHopMtu(links: ReadonlyMap<string, TraceInterface>, hop: Nexthop | undefined): number {
  if (!hop || isManagementPort(hop.interface)) return Infinity
  return hop.mtu ?? links.get(hop.interface)?.mtu ?? Infinity
}

/** Returns one for each VRF of a node that has such an interface. */
function listNarrowRouters(
  network: ForwardingView,
  hostname: string,
  hosts: readonly HostEndpoint[],
  version: 4 | 6,
): NarrowRouter[] {
  const links = network.links(hostname)
  const routes = network.getRoutes(hostname)
  const vrfs = new Set(links.values().flatMap(({ vrf }) => (vrf ? [vrf] : [])))
  return [...vrfs].flatMap((vrf) => {
    const receivers = hosts.filter((host) =>
      routes
        ?.lookUp(vrf, host.ip)
        ?.action.nextHops.some((hop) => getNextHopMtu(links, hop) < getMtu(network, host)),
    )
    const [ip] =
      receivers.length > 0 ? listSourceAddresses(network, { hostname, vrf }, version, undefined) : []
    return ip === undefined ? [] : { hostname, vrf, ip, receivers }
  })
}

const toErrorTransport = (version: 4 | 6) =>
  ({ protocol: 'icmp', message: 'too-big', size: ERROR_BYTES[version] }) as const

/** Returns the hosts that a filter keeps the errors of a router from. Only those are worth a trace. */
function listUnwarnedHosts(
  context: EvaluationContext,
  routers: readonly NarrowRouter[],
  hosts: readonly HostEndpoint[],
  version: 4 | 6,
): (readonly [NarrowRouter, HostEndpoint[]])[] {
  if (routers.length === 0) return []
  const errors = {
    senders: { solver: context.graphs.getSolver(routers, version), endpoints: routers },
    sources: SourceSet.of(routers, () => true),
    kind: toPacketKind(toErrorTransport(version), true),
  }
  const addresses = hosts.map((host) => ({ host, ip: host.ip, owners: [host.hostname] }))
  return classifyAddresses(context, errors, addresses).flatMap((alike) =>
    judgePaths(context, errors, alike)
      .filter(({ end }) => end.stop && isFilterDrop(end.stop) && !end.needsRequest)
      .flatMap(({ sources }) => sources.list())
      .map((index) => [routers[index]!, alike.members.map(({ host }) => host)] as const),
  )
}

function findBlackHole(
  context: EvaluationContext,
  router: NarrowRouter,
  sender: HostEndpoint,
  receiver: HostEndpoint,
): Omit<BlackHole, 'alike'> | undefined {
  const { network } = context
  const path = traceData(context, sender, receiver).find(({ hops }) =>
    hops.some(
      ({ hostname, outRouterIf }, i) => i > 0 && hostname === router.hostname && outRouterIf !== null,
    ),
  )
  if (!path || !(mayConnect(network, sender, receiver) || mayConnect(network, receiver, sender)))
    return undefined
  const returnPaths = traceData(context, receiver, sender)
  // A clamp that only some handshakes meet leaves the other connections without one.
  const announced = Math.max(...returnPaths.map((one) => getAnnouncedSize(network, one, receiver, sender)))
  const size = Math.min(path.hops[0]!.mtu ?? 0, announced)
  const hop = path.hops.find(({ outRouterIf, mtu }) => outRouterIf !== null && mtu !== null && mtu < size)
  if (hop?.hostname !== router.hostname) return undefined
  const errorEnd = findErrorDrop(network, hop, sender, path)
  return errorEnd && { sender, receiver, hop, errorEnd }
}

/** Returns the packet of a connection that these nodes have seen from its start. */
const toTracked = (packet: Packet, hostnames: readonly string[]): Packet => ({
  ...packet,
  request: { translations: [], alwaysTrackedBy: hostnames, everTrackedBy: hostnames },
})

function listPaths(network: ForwardingView, from: FlowEndpoint, packet: Packet): TracePath[] {
  return traceSteps(network, from, packet)
    .filter((path) => path !== undefined)
    .take(MAX_COMPARED_PATHS)
    .toArray()
}

/** Lists the paths that are certain to deliver a small segment. A device without an agent may clamp. */
function traceData(
  { network, hostnames }: EvaluationContext,
  from: FlowEndpoint,
  to: FlowEndpoint,
): TracePath[] {
  const transport = { protocol: 'tcp', message: 'data' } as const
  const packet = toTracked({ source: from.ip, destination: to.ip, transport }, hostnames)
  return listPaths(network, from, packet).filter(
    (path) => path.end.verdict === 'delivered' && !findUnverifiedWarning(path),
  )
}

/** False if no port is open from one host to another, or if NAT hides one from the other. */
function mayConnect(network: ForwardingView, from: FlowEndpoint, to: FlowEndpoint): boolean {
  const transport = { protocol: 'tcp', sourcePort: 'ephemeral' } as const
  return listPaths(network, from, { source: from.ip, destination: to.ip, transport }).some(
    ({ end, packet }) => end.verdict === 'delivered' && !packet?.translations?.length,
  )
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

function findErrorDrop(
  network: ForwardingView,
  { hostname, inVrf, inRouterIf }: TraceHop,
  sender: FlowEndpoint,
  { hops }: TracePath,
): FlowStop | undefined {
  const version = getIpVersion(sender.ip)
  const at = { hostname, vrf: inVrf ?? 'default' }
  const [source] = listSourceAddresses(network, at, version, inRouterIf)
  if (source === undefined) return undefined
  const error = toTracked(
    { source, destination: sender.ip, transport: toErrorTransport(version) },
    hops.map((hop) => hop.hostname),
  )
  const paths = listPaths(network, { ...at, ip: source }, error)
  const [first] = paths
  if (first?.end.verdict !== 'dropped' || paths.some(({ end }) => end.verdict !== 'dropped')) return undefined
  return { hostname: getLastHop(first).hostname, stop: first.end }
}
