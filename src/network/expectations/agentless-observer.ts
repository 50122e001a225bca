import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { isInSubnet, isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import { isManagementPort } from '../../base/text/net/management-port.ts'
import { neighborStateTable, neighborTable } from '../../tables/l3/neighbor.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import { GUEST_PORT_TYPES, listHostOnlyBridges } from '../../tables/link/host-bridges.ts'
import { linkTable } from '../../tables/link/link.ts'
import { vrrpTable } from '../../tables/routing/vrrp.ts'
import { formatPort, type PortRef } from '../cabling/ports.ts'
import { findIngressPoints } from '../forwarding/agentless-source.ts'
import { BRIDGE_TYPES } from '../forwarding/bridge-ports.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { MAX_REENTRIES } from '../forwarding/gaps.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import type { PathStop } from '../forwarding/path.ts'
import { findRenumberedGateway, listGatewayIps } from '../forwarding/renumbered-gateway.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import { findSubnetOwners, listInterfaceSubnets } from '../graph/endpoints.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { AgentlessGateway, Attachment } from '../state/edge-memory.ts'
import type { NetworkState } from '../state/network-state.ts'
import {
  type AgentlessKey,
  type AgentlessNetwork,
  type Place,
  recallAgentless,
} from './agentless-endpoints.ts'
import type { Baseline } from './baseline.ts'
import { toAgentlessKey, toGatewayKey, toOutsideKey, toPlainSource, toTableKey } from './baseline-keys.ts'
import type { Observations } from './baseline-learner.ts'
import { HostCensus } from './host-census.ts'
import { SortedPrefixes } from './intent/prefix-samples.ts'
import { getFirstAddress, RouteHoldings } from './route-holdings.ts'
import { observeTables } from './table-sizes.ts'

/** Each source may lose each outside prefix in a way of its own, so a larger network has fewer. */
const MAX_OUTSIDE_PAIRS = 100_000
const MIN_OUTSIDE_SLOTS = 100
/** An MLAG pair has two. */
const MAX_PORTS_PER_HOST = 4

/** Returns what is seen now and what is remembered, and adds the gateways to the observations. */
export function observeAgentless(
  snapshot: NetworkState,
  paths: NetworkPaths,
  baseline: Baseline,
  observations: Observations,
): AgentlessNetwork {
  const remembered = recallAgentless(paths, baseline)
  const places = new Map<AgentlessKey, Place>(
    [...remembered.places].map(([key, place]) => [key, { ...place, isAbsent: key.kind === 'endpoint' }]),
  )
  const { network } = paths
  for (const ip of new Set([
    ...network.recall().hosts.map((host) => host.ip),
    ...snapshot.keep(HostCensus).addresses,
  ]))
    for (const [key, place] of locateHost(snapshot, paths, ip)) {
      // An entry in the FDB ages out before the neighbor entry does.
      const earlier = places.get(key)?.attachment
      const isPinned =
        earlier &&
        (place.isSticky ||
          place.attachment.gateways.some((port) => getEntryState(network, port, ip) === 'permanent')) &&
        !isAccepted(baseline, key, earlier)
      const isStranded =
        earlier && findRenumberedGateway(network, earlier) && hasRoutedSources(baseline, key, earlier)
      const isVague = earlier?.mac === place.attachment.mac && place.isVague
      // An authenticator pins the hosts that it lets in.
      const attachment = { ...earlier!, isLocked: place.attachment.isLocked ?? earlier?.isLocked }
      places.set(
        key,
        isPinned || isStranded || isVague ? { ...places.get(key)!, attachment, isAbsent: false } : place,
      )
    }
  const used = new Set(
    network.routes.registry.actions.flatMap((action) => action?.nextHops.map((hop) => hop?.gateway)),
  )
  const routes = snapshot.hostnames.flatMap((hostname) => listExitRoutes(snapshot, paths, hostname, used))
  const gateways = [...new Set(routes.map(({ gateway }) => gateway))]
  // The paths past a router matter, and not those to its addresses on the link.
  const routers = new Set(gateways.flatMap(({ ip, mac }) => (mac && isLinkLocal(ip) ? mac : ip)))
  for (const [key, { attachment }] of places)
    if (key.kind === 'endpoint' && (routers.has(key.ip) || routers.has(attachment.mac!))) places.delete(key)
  const outside = [...Map.groupBy(selectOutside(snapshot, network, baseline, routes), ({ prefix }) => prefix)]
  outside.sort(([a], [b]) => a.length - b.length || naturalCompare(a.text, b.text))
  const slots = Math.max(MIN_OUTSIDE_SLOTS, MAX_OUTSIDE_PAIRS / snapshot.hostCount)
  const bounded = new Set<AgentlessGateway>()
  for (const [i, [prefix, exits]] of outside.entries())
    if (i >= slots && !places.has(toOutsideKey(prefix.text))) bounded.add(exits[0]!.gateway)
    else
      places.set(toOutsideKey(prefix.text), {
        attachment: toOutsideAttachment(exits),
        origins: [...new Set(exits.map(({ gateway }) => gateway.hostname))].sort(),
      })
  for (const [gateway, own] of Map.groupBy(routes, (route) => route.gateway)) {
    const { hostname, interface: name, ip, mac } = gateway
    const subnet = findSharedSubnet(snapshot, baseline, own)
    observations.set(toGatewayKey(hostname, name, ip), {
      working: new Set([hostname]),
      findOrigins: () => [hostname],
      attachment: {
        mac,
        ...(subnet && { subnet }),
        ports: [],
        gateways: [],
        ...(bounded.has(gateway) && { isBounded: true }),
      },
    })
  }
  return { places, gateways }
}

/**
 * Returns the subnet of an interface that has its IPv6 gateway. One that the interface has left is kept until
 * an operator accepts the loss of the paths through that gateway.
 * @param routes those of one gateway
 */
function findSharedSubnet(
  snapshot: NetworkState,
  baseline: Baseline,
  routes: readonly ExitRoute[],
): string | undefined {
  const { gateway } = routes[0]!
  const { hostname, interface: name, ip } = gateway
  if (getIpVersion(ip) === 4 || isLinkLocal(ip)) return undefined
  const current = listInterfaceSubnets(snapshot, hostname, name).find((text) => isInSubnet(text, ip))
  if (current) return current
  const earlier = baseline.edges.findGateway(gateway)?.subnet
  const isExpected = ({ prefix }: ExitRoute) => baseline.getSources(toOutsideKey(prefix.text)).size > 0
  return earlier && routes.some(isExpected) ? earlier : undefined
}

function toOutsideAttachment(routes: readonly ExitRoute[]): Attachment {
  const isListed = routes[0]!.prefix.length === 0 && routes.length <= MAX_REENTRIES
  const exits = routes
    .map(({ gateway }) => ({ hostname: gateway.hostname, interface: gateway.interface }))
    .sort((a, b) => naturalCompare(formatPort(a), formatPort(b)))
  return {
    ports: [],
    gateways: [],
    ...(isListed && { exits }),
    isLearned: routes.some(({ isLearned }) => isLearned),
  }
}

/** True if the only sources left are its neighbors without an agent, whose packets are not followed. */
const isAccepted = (baseline: Baseline, key: AgentlessKey, { subnet = '' }: Attachment): boolean =>
  baseline
    .getSources(key)
    .values()
    .every((one) => typeof one !== 'string' && one.kind === 'endpoint' && isInSubnet(subnet, one.ip))

/** False once an operator has accepted the loss of all its paths through its gateway. */
function hasRoutedSources(baseline: Baseline, key: AgentlessKey, { subnet = '' }: Attachment): boolean {
  return baseline
    .getSources(key)
    .values()
    .map(toPlainSource)
    .some((one) => {
      if (typeof one === 'string') return true
      if (one.kind === 'endpoint') return !isInSubnet(subnet, one.ip)
      return one.kind !== 'host' || one.subnet !== subnet
    })
}

const getEntryState = (network: ForwardingView, { hostname, interface: name }: PortRef, ip: string) =>
  network.findRows(neighborStateTable, hostname, 'ipAddress', ip).find((row) => row.interface === name)?.state

const listPorts = (ports: readonly PortRef[]): PortRef[] =>
  [...new Map(ports.map((port) => [formatPort(port), port])).values()]
    .slice(0, MAX_PORTS_PER_HOST)
    .map(({ hostname, interface: name }) => ({ hostname, interface: name }))

/** Leaves out an address that several hosts of one VRF have, as the containers of Docker hosts do. */
function locateHost(snapshot: NetworkState, { network, endpoints }: NetworkPaths, ip: string) {
  const seen = network.mayOwnAddress(ip)
    ? []
    : findIngressPoints(network, ip).filter(({ mac }) => mac && !network.mayOwnMac(mac))
  const rank = (port: PortRef) => {
    const isBackup = snapshot
      .findRows(vrrpTable, port.hostname, 'interface', port.interface)
      .some(({ row }) => row.state !== 'master')
    return `${Number(isBackup)} ${Number(!endpoints.routerNames.has(port.hostname))} ${formatPort(port)}`
  }
  const sort = (ports: readonly PortRef[]) =>
    listPorts(ports.toSorted((a, b) => naturalCompare(rank(a), rank(b))))
  return [...Map.groupBy(seen, ({ vrf }) => vrf)].flatMap(([vrf, points]) => {
    const { mac, edge } = points[0]!
    if (points.some((point) => point.mac !== mac)) return []
    const ports = sort(
      points.map((point) => ({ ...point, interface: point.edge?.port.name ?? point.interface })),
    )
    const gateways = sort(
      points.flatMap((point): readonly PortRef[] => point.gateways ?? (point.isGateway ? [point] : [])),
    )
    const subnet = [...gateways, ...points]
      .flatMap((port) => listInterfaceSubnets(snapshot, port.hostname, port.interface))
      .find((text) => isInSubnet(text, ip))
    const origins = [...new Set(ports.map(({ hostname }) => hostname))]
    const isVague = !edge && ports.some((port) => BRIDGE_TYPES.includes(network.findInterface(port)!.type))
    const locks = ports.map((port) => network.settings.get(port.hostname, port.interface).locked)
    const isLocked = locks.every((lock) => typeof lock === 'boolean') ? locks.includes(true) : undefined
    const isCabled = !ports.some((port) => isGuestPort(snapshot, port)) || undefined
    const gatewayIps = listGatewayIps(network, { gateways, subnet })
    const attachment = { mac, subnet, ports, gateways, isLocked, isCabled, gatewayIps }
    return [[toAgentlessKey(vrf, ip), { attachment, origins, isVague, isSticky: edge?.isSticky }] as const]
  })
}

/** True for the port of a container or a VM, and for a bridge that has only such ports. */
function isGuestPort(snapshot: NetworkState, { hostname, interface: name }: PortRef): boolean {
  const link = snapshot.findLink(hostname, name)
  if (link?.type !== 'bridge') return GUEST_PORT_TYPES.includes(link?.type)
  const ports = snapshot.findRows(linkTable, hostname, 'master', name).map(({ row }) => row)
  return listHostOnlyBridges([link, ...ports]).has(name)
}

interface ExitRoute {
  readonly gateway: AgentlessGateway
  readonly vrf: string
  readonly prefix: RoutePrefix
  readonly isLearned: boolean
}

/**
 * Lists a node's routes to gateways that have no agent, and answer or have answered.
 * @param used the gateways of all nodes
 */
function listExitRoutes(
  snapshot: NetworkState,
  { network, hops, graphs }: NetworkPaths,
  hostname: string,
  used: ReadonlySet<unknown>,
): ExitRoute[] {
  const known = network.recall().gateways.filter((one) => one.hostname === hostname)
  const tables = network.getRoutes(hostname)
  const hasStranger = snapshot
    .rows(neighborTable, hostname)
    ?.some(
      ({ row }) =>
        used.has(row.ipAddress) &&
        !isManagementPort(String(row.interface)) &&
        !network.mayOwnMac(String(row.macAddress)),
    )
  if (!tables || (!hasStranger && known.length === 0)) return []
  const gateways = new Map<string, AgentlessGateway | undefined>()
  const identify = (hop: Nexthop): AgentlessGateway | undefined => {
    const gateway = { hostname, interface: hop.interface, ip: hop.gateway! }
    const earlier = known.find((one) => one.interface === hop.interface && one.ip === gateway.ip)
    const entry = network
      .findRows(neighborTable, hostname, 'ipAddress', gateway.ip)
      .find((row) => row.interface === hop.interface)
    const state = getEntryState(network, gateway, gateway.ip)
    // FRR keeps the permanent entry of an unnumbered peer current.
    if (
      earlier &&
      (!entry || (state === 'permanent' && !(isLinkLocal(gateway.ip) && getIpVersion(gateway.ip) === 4)))
    )
      return network.mayOwnAddress(gateway.ip)
        ? undefined
        : { ...gateway, mac: state === 'failed' ? undefined : earlier.mac }
    // A gateway that its interface has left is remembered, or that loss would be forgotten with it.
    const leadsOut = (stop?: PathStop) => stop?.exit || (earlier && stop?.reason.code === 'no-return-address')
    const isExit =
      entry &&
      !isManagementPort(hop.interface) &&
      !network.mayOwnMac(String(entry.macAddress)) &&
      hops
        .listEdges(graphs.nodes.getNode(hostname), hop, gateway.ip)
        .some(({ to }) => 'stop' in to && leadsOut(to.stop))
    return isExit ? { ...gateway, mac: String(entry.macAddress) } : undefined
  }
  const routes: ExitRoute[] = []
  tables.forEachDifference(undefined, (vrf, prefix, action) => {
    for (const hop of action?.nextHops ?? []) {
      if (hop?.gateway === undefined) continue
      const key = `${hop.gateway} ${hop.interface}`
      if (!gateways.has(key)) gateways.set(key, identify(hop))
      const gateway = gateways.get(key)
      if (gateway) routes.push({ gateway, vrf, prefix, isLearned: action!.isLearned })
    }
  })
  return routes
}

/**
 * Leaves out what overlaps a monitored subnet, since the rest of an aggregate is probably unused, and the
 * learned prefixes of which the baseline has only the number.
 */
function selectOutside(
  snapshot: NetworkState,
  network: ForwardingView,
  baseline: Baseline,
  routes: readonly ExitRoute[],
): ExitRoute[] {
  if (routes.length === 0) return []
  const owners = findSubnetOwners(snapshot)
  const subnets = new SortedPrefixes([...owners.keys()].map((text) => parsePrefix(text)!))
  const holdings = RouteHoldings.of(snapshot, network)
  const isInside = (prefix: RoutePrefix) =>
    !subnets.listWithin(prefix).next().done ||
    network.routes.registry
      .listCovering(getFirstAddress(prefix))
      .some((outer) => outer.length < prefix.length && owners.has(outer.text))
  const counted = observeTables(snapshot, network, baseline, new Map())
  return routes.filter(({ gateway, vrf, prefix, isLearned }) => {
    if (prefix.length === 0) return true
    const isCounted = isLearned && counted.has(toTableKey(gateway.hostname, vrf, prefix.version))
    return !(isCounted || isInside(prefix) || holdings.isPodBlock(vrf, prefix))
  })
}
