import { neighborStateTable, neighborTable } from '../../tables/l3/neighbor.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import { vrrpTable } from '../../tables/routing/vrrp.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { isInSubnet, isLinkLocal, parsePrefix } from '../../text/net/ip.ts'
import { formatPort, isManagementPort, type PortRef } from '../cabling/ports.ts'
import { findIngressPoints } from '../forwarding/agentless-source.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import { findSubnetOwners, listInterfaceSubnets } from '../graph/endpoints.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { AgentlessGateway } from '../state/edge-memory.ts'
import type { NetworkState } from '../state/network-state.ts'
import {
  type AgentlessKey,
  type AgentlessNetwork,
  type Place,
  recallAgentless,
} from './agentless-endpoints.ts'
import type { Baseline } from './baseline.ts'
import { toAgentlessKey, toGatewayKey, toOutsideKey } from './baseline-keys.ts'
import type { Observations } from './baseline-learner.ts'
import { HostCensus } from './host-census.ts'
import { SortedPrefixes } from './intent/prefix-samples.ts'
import { getFirstAddress, RouteHoldings } from './route-holdings.ts'

/** The shortest ones become endpoints. `Expected Routes` watches the routes of all. */
const MAX_OUTSIDE_ENDPOINTS = 100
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
        earlier && place.attachment.gateways.some((port) => getEntryState(network, port, ip) === 'permanent')
      const isVague = earlier?.mac === place.attachment.mac && place.isVague
      places.set(key, isPinned || isVague ? { ...places.get(key)!, isAbsent: false } : place)
    }
  const used = new Set(
    network.routes.registry.actions.flatMap((action) => action?.nextHops.map((hop) => hop?.gateway)),
  )
  const routes = snapshot.hostnames.flatMap((hostname) => listExitRoutes(snapshot, paths, hostname, used))
  const gateways = [...new Set(routes.map(({ gateway }) => gateway))]
  for (const { hostname, interface: name, ip, mac } of gateways)
    observations.set(toGatewayKey(hostname, name, ip), {
      working: new Set([hostname]),
      findOrigins: () => [hostname],
      attachment: { mac, ports: [], gateways: [] },
    })
  // The paths past a router matter, and not those to its address on the link.
  const routers = new Set(gateways.map(({ ip }) => ip))
  for (const key of places.keys()) if (key.kind === 'endpoint' && routers.has(key.ip)) places.delete(key)
  const outside = [...Map.groupBy(selectOutside(snapshot, network, routes), ({ prefix }) => prefix)]
  for (const [prefix, exits] of outside
    .sort(([a], [b]) => a.length - b.length || naturalCompare(a.text, b.text))
    .slice(0, MAX_OUTSIDE_ENDPOINTS))
    places.set(toOutsideKey(prefix.text), {
      attachment: { ports: [], gateways: [], isLearned: exits.some(({ isLearned }) => isLearned) },
      origins: [...new Set(exits.map(({ gateway }) => gateway.hostname))].sort(),
    })
  return { places, gateways }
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
    const isVague =
      !edge && ports.some((port) => ['bridge', 'vlan', 'macvlan'].includes(network.findInterface(port)!.type))
    return [
      [toAgentlessKey(vrf, ip), { attachment: { mac, subnet, ports, gateways }, origins, isVague }] as const,
    ]
  })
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
    if (earlier && (!entry || (state === 'permanent' && !isLinkLocal(gateway.ip))))
      return network.mayOwnAddress(gateway.ip)
        ? undefined
        : { ...gateway, mac: state === 'failed' ? undefined : earlier.mac }
    const isExit =
      entry &&
      !isManagementPort(hop.interface) &&
      !network.mayOwnMac(String(entry.macAddress)) &&
      hops
        .listEdges(graphs.nodes.getNode(hostname), hop, gateway.ip)
        .some(({ to }) => 'stop' in to && to.stop?.exit)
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

/** Leaves out what overlaps a monitored subnet: the rest of an aggregate is probably unused. */
function selectOutside(
  snapshot: NetworkState,
  network: ForwardingView,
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
  return routes.filter(
    ({ vrf, prefix }) => prefix.length === 0 || !(isInside(prefix) || holdings.isPodBlock(vrf, prefix)),
  )
}
