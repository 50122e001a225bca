/**
 * Finds the black holes of path MTU discovery (RFC 2923).
 *
 * Example: 192.168.1.10 and 192.168.2.10 have an MTU of 1500, and r1 routes between them into a tunnel of
 * 1420. Their TCP works if a router clamps the MSS, or if r1's ICMP error "fragmentation needed" gets to the
 * sender. With neither, pings and handshakes pass, and each transfer stalls.
 */

import { isManagementPort } from '../../base/text/net/management-port.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import type { PortRef, TraceInterface } from '../cabling/ports.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { getIpVersion, type RoutingPoint } from '../forwarding/packet.ts'
import { getLastHop, type TraceHop, type TracePath } from '../forwarding/path.ts'
import { listSourceAddresses } from '../forwarding/source-address.ts'
import { isFilterDrop } from '../forwarding/stop-traits.ts'
import type { FlowStop } from '../graph/elements.ts'
import { type FlowEndpoint, getEndpointName, type HostEndpoint } from '../graph/endpoints.ts'
import { toPacketKind } from '../graph/packet-kinds.ts'
import type { EvaluationContext } from './context.ts'
import { classifyAddresses, evaluatePaths, sendFromAll } from './one-way.ts'
import {
  getEndpointMtu,
  isAgentless,
  isCertain,
  isDelivered,
  SegmentTracer,
  type SizeGap,
} from './tcp-segments.ts'

/** The error quotes as much of the packet as fits into these. */
const ERROR_BYTES = { 4: 576, 6: 1280 }

export interface BlackHole {
  readonly receiver: HostEndpoint
  /** The hop that cannot carry the sender's full segments. */
  readonly hop: TraceHop
  /** Where the ICMP error of that hop is dropped. */
  readonly errorEnd: FlowStop
  /** The senders that the traced one stands for, and itself. */
  readonly alike: readonly HostEndpoint[]
  /**
   * All sampled hosts behind the hop. The search has ended with `receiver`, so it has not cleared the others.
   */
  readonly behind: readonly HostEndpoint[]
}

type TracedHole = Omit<BlackHole, 'alike' | 'behind'>

/** A router with an interface that is too small for some host. */
interface NarrowRouter extends FlowEndpoint {
  /** The smallest MTU with which it sends to a host that has a larger one, or else Infinity. */
  readonly mtu: number
  /** Those hosts, by subnet, smallest MTU first. */
  readonly receivers: readonly (readonly HostEndpoint[])[]
  /** One outside network for each interface that is too small for it. */
  readonly outside: readonly HostEndpoint[]
}

/** A narrow port on a path across a device without an agent, which may lower the MSS unseen. */
export interface NarrowCrossing extends PortRef {
  /** True if the monitored nodes alone make the segments fit. */
  readonly isFitting: boolean
}

export interface PathMtuResult {
  readonly blackHoles: BlackHole[]
  readonly crossings: NarrowCrossing[]
  /** Those of the routers whose errors are dropped. */
  readonly gaps: SizeGap[]
}

/** @param allOutside a host that is assumed in each outside network */
export function evaluatePathMtus(
  context: EvaluationContext,
  allHosts: readonly HostEndpoint[],
  allOutside: readonly HostEndpoint[],
  version: 4 | 6,
): PathMtuResult {
  const { network } = context
  const { nodes } = context.graphs
  const hosts = allHosts.filter(({ subnet }) => subnet.version === version)
  const outside = allOutside.filter(({ subnet }) => subnet.version === version)
  const groups = groupHosts(network, hosts)
  const largestMtu = groups.reduce((largest, [host]) => Math.max(largest, getEndpointMtu(network, host!)), 0)
  const narrow = context.hostnames
    // `Forwarding Paths` is unknown for the paths through a node without current data.
    .filter((hostname) => !nodes.getFacts(nodes.getNode(hostname)).blocker)
    .filter((hostname) => mayBeNarrow(network, hostname, largestMtu) && context.hasTime())
    .flatMap((hostname) => listNarrowRouters(network, hostname, groups, outside, version))
  const result: PathMtuResult = { blackHoles: [], crossings: [], gaps: [] }
  for (const [router, unwarned] of listUnwarnedHosts(context, narrow, hosts, version)) {
    // A host with an agent comes first, since its MTU is known.
    const receivers = router.receivers
      .flatMap((group) => sampleHosts(network, group))
      .sort((a, b) => Number(isAgentless(a)) - Number(isAgentless(b)))
    for (const alike of groupHosts(network, unwarned)) {
      // Large packets only get to the router over a link that is larger itself.
      const inboundMtu = Math.max(...listRouteMtus(network, router, alike[0]!))
      const isNarrower = (host: HostEndpoint) =>
        Math.min(...listRouteMtus(network, router, host)) < inboundMtu
      const search = new BlackHoleSearch(context, router)
      const senders = sampleHosts(network, alike)
      const found = router.mtu < inboundMtu ? search.find(senders, receivers) : undefined
      if (!found) search.recordOutsideCrossings(senders, router.outside.filter(isNarrower))
      result.crossings.push(...search.crossings)
      if (found) result.blackHoles.push({ ...found, alike, behind: receivers })
      else if (search.gap) result.gaps.push({ hostname: router.hostname, why: search.gap })
    }
  }
  return result
}

/** Groups the hosts whose segments take the same way, and have the same size. */
function groupHosts(network: ForwardingView, hosts: readonly HostEndpoint[]): HostEndpoint[][] {
  return [
    ...Map.groupBy(
      hosts,
      (host) => `${host.vrf} ${host.subnetText} ${getEndpointMtu(network, host)}`,
    ).values(),
  ]
}

/** Returns one host for each firewall, since one that admits no connection cannot stand for the others. */
function sampleHosts(network: ForwardingView, alike: readonly HostEndpoint[]): HostEndpoint[] {
  const byRules = Map.groupBy(alike, ({ hostname }) => network.getFilter(hostname)?.ruleset.digest)
  return [...byRules.values()].map(([first]) => first!)
}

/** True if a node sends to a gateway or into a tunnel with less than it takes, and than a host sends. */
function mayBeNarrow(network: ForwardingView, hostname: string, hostMtu: number): boolean {
  const links = network.links(hostname)
  const tunnels = links.values().filter(({ macAddress }) => !macAddress)
  const gateways = (network.getRoutes(hostname)?.listGatewayActions() ?? []).flatMap(
    ({ nextHops }) => nextHops,
  )
  const mtus = [...tunnels.map(({ mtu }) => mtu), ...gateways.map((hop) => getNextHopMtu(links, hop))]
  const largestMtu = links
    .values()
    .filter(({ type, name }) => type !== 'loopback' && !isManagementPort(name))
    .reduce((largest, { mtu }) => Math.max(largest, mtu ?? 0), 0)
  return mtus.some((mtu) => mtu !== null && mtu < Math.min(largestMtu, hostMtu))
}

function getNextHopMtu(links: ReadonlyMap<string, TraceInterface>, hop: Nexthop | undefined): number {
  if (!hop || isManagementPort(hop.interface)) return Infinity
  return hop.mtu ?? links.get(hop.interface)?.mtu ?? Infinity
}

/** Lists the MTU of each next hop of a node's route to a host. */
function listRouteMtus(
  network: ForwardingView,
  { hostname, vrf }: RoutingPoint,
  { ip }: HostEndpoint,
): number[] {
  const nextHops = network.getRoutes(hostname)?.lookUp(vrf, ip)?.action.nextHops ?? []
  return nextHops.map((hop) => getNextHopMtu(network.links(hostname), hop))
}

/** Returns one for each VRF of a node that has such an interface. */
function listNarrowRouters(
  network: ForwardingView,
  hostname: string,
  groups: readonly (readonly HostEndpoint[])[],
  allOutside: readonly HostEndpoint[],
  version: 4 | 6,
): NarrowRouter[] {
  const vrfs = new Set(
    network
      .links(hostname)
      .values()
      .map(({ vrf }) => vrf),
  )
  return [...vrfs].flatMap((vrf) => {
    const at = { hostname, vrf }
    const findMtu = (host: HostEndpoint) => Math.min(...listRouteMtus(network, at, host))
    const behind = groups
      .map((group) => ({ group, mtu: findMtu(group[0]!) }))
      .filter(({ group, mtu }) => mtu < getEndpointMtu(network, group[0]!))
      .sort((a, b) => a.mtu - b.mtu)
    const outsideByPort = Map.groupBy(
      allOutside.filter((host) => findMtu(host) < getEndpointMtu(network, host)),
      ({ ip }) => network.getRoutes(hostname)?.lookUp(vrf, ip)?.action.nextHops[0]?.interface,
    )
    const outside = [...outsideByPort.values()].map(([first]) => first!)
    const isNarrow = behind.length + outside.length > 0
    const [ip] = isNarrow ? listSourceAddresses(network, at, version, undefined) : []
    if (ip === undefined) return []
    return {
      ...at,
      ip,
      mtu: behind[0]?.mtu ?? Infinity,
      receivers: behind.map(({ group }) => group),
      outside,
    }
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
  const kind = toPacketKind(toErrorTransport(version), true)
  const errors = sendFromAll(context.graphs.getSourceList(routers, version), kind)
  const addresses = hosts.map((host) => ({ host, ip: host.ip, owners: [getEndpointName(host)] }))
  return classifyAddresses(context, errors, addresses).flatMap((alike) =>
    evaluatePaths(context, errors, alike)
      .filter(({ end }) => end.stop && isFilterDrop(end.stop) && !end.needsRequest)
      .flatMap(({ sources }) => sources.list())
      .map((index) => [routers[index]!, alike.members.map(({ host }) => host)] as const),
  )
}

/** Traces pairs of hosts across a router whose errors do not get to the senders. */
class BlackHoleSearch {
  /** Set if a black hole may have been missed. */
  gap: SizeGap['why'] | undefined
  readonly crossings: NarrowCrossing[] = []
  private readonly context: EvaluationContext
  private readonly router: NarrowRouter
  private readonly tracer: SegmentTracer

  constructor(context: EvaluationContext, router: NarrowRouter) {
    this.context = context
    this.router = router
    this.tracer = new SegmentTracer(context)
  }

  find(senders: readonly HostEndpoint[], receivers: readonly HostEndpoint[]): TracedHole | undefined {
    for (const [sender, receiver] of this.tracer.listPairs(senders, receivers)) {
      const found = this.tracePair(sender, receiver)
      if (found) return found
    }
    this.gap = this.tracer.limit ?? this.gap
    return undefined
  }

  /** No host is known in an outside network, so it only stands in where no pair of hosts crosses a port. */
  recordOutsideCrossings(senders: readonly HostEndpoint[], outside: readonly HostEndpoint[]): void {
    if (outside.length === 0) return
    const crossed = new Set(this.crossings.map((port) => port.interface))
    for (const [sender, receiver] of this.tracer.listPairs(senders, outside)) {
      const path = this.listRoutedPaths(sender, receiver).find(isDelivered)
      if (path && !crossed.has(this.findOwnHop(path)!.outRouterIf!))
        this.recordCrossing(path, sender, receiver)
    }
    this.gap = this.tracer.limit ?? this.gap
  }

  private listRoutedPaths(sender: HostEndpoint, receiver: HostEndpoint): TracePath[] {
    // The path of a host without an agent starts at its gateway.
    const firstRouter = isAgentless(sender) ? 0 : 1
    return this.tracer
      .traceData(sender, receiver)
      .filter(({ hops }) => hops.slice(firstRouter).some((hop) => this.isOwnHop(hop)))
  }

  private isOwnHop({ hostname, outRouterIf }: TraceHop): boolean {
    return hostname === this.router.hostname && outRouterIf !== null
  }

  private findOwnHop({ hops }: TracePath): TraceHop | undefined {
    return hops.find((hop) => this.isOwnHop(hop))
  }

  /** The router sends its error before it, or a later node, translates the sender's address. */
  private mayTransfer(path: TracePath, sender: HostEndpoint, receiver: HostEndpoint): boolean {
    const onward = path.hops.slice(path.hops.indexOf(this.findOwnHop(path)!)).map(({ hostname }) => hostname)
    return this.tracer.mayConnect(sender, receiver, onward) || this.tracer.mayConnect(receiver, sender)
  }

  private tracePair(sender: HostEndpoint, receiver: HostEndpoint): TracedHole | undefined {
    const { router, tracer } = this
    const paths = this.listRoutedPaths(sender, receiver)
    if (paths.length === 0) return undefined
    const path = paths.find(isCertain)
    // A router may forward to a management address, which a host without an agent is not assumed to use.
    const isOtherPort = !isAgentless(sender) && paths[0]!.hops[0]!.outRouterIf !== sender.interface
    if (isOtherPort && isAgentless(receiver)) return undefined
    if (path && !this.mayTransfer(path, sender, receiver)) return undefined
    const size = path && tracer.findSegmentSize(path, sender, receiver)
    if (!path || size === undefined) {
      if (tracer.traceData(receiver, sender).length > 0) this.gap = 'unverified'
      this.recordCrossing(paths.find(isDelivered), sender, receiver)
      return undefined
    }
    const hop = path.hops.find(({ outRouterIf, mtu }) => outRouterIf !== null && mtu !== null && mtu < size)
    if (hop?.hostname !== router.hostname) return undefined
    const errorEnd = this.findErrorDrop(hop, sender, path)
    return errorEnd && { receiver, hop, errorEnd }
  }

  private recordCrossing(path: TracePath | undefined, sender: HostEndpoint, receiver: HostEndpoint): void {
    const hop = path && this.findOwnHop(path)
    if (!path || !hop?.mtu || hop.mtu >= getEndpointMtu(this.context.network, sender)) return
    if (!this.mayTransfer(path, sender, receiver)) return
    const size = this.tracer.findSegmentSize(path, sender, receiver, isDelivered)
    if (size !== undefined)
      this.crossings.push({ hostname: hop.hostname, interface: hop.outRouterIf!, isFitting: size <= hop.mtu })
  }

  private findErrorDrop(
    { hostname, inVrf, inRouterIf }: TraceHop,
    sender: FlowEndpoint,
    { hops }: TracePath,
  ): FlowStop | undefined {
    const version = getIpVersion(sender.ip)
    const at = { hostname, vrf: inVrf ?? 'default' }
    const [ip] = listSourceAddresses(this.context.network, at, version, inRouterIf)
    if (ip === undefined) return undefined
    const seenBy = hops.map((hop) => hop.hostname)
    const paths = this.tracer.traceTracked({ ...at, ip }, sender.ip, toErrorTransport(version), seenBy)
    const [first] = paths
    if (first?.end.verdict !== 'dropped' || paths.some(({ end }) => end.verdict !== 'dropped'))
      return undefined
    return { hostname: getLastHop(first).hostname, stop: first.end }
  }
}
