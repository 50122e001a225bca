/** Where a packet comes back after a router without an agent. The trace and the graph share these rules. */

import { isLinkLocal, isPrivate } from '../../base/text/net/ip.ts'
import { isManagementPort } from '../../base/text/net/management-port.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { formatPort, type PortRef } from '../cabling/ports.ts'
import type { AgentlessGateway } from '../state/edge-memory.ts'
import { isGateway } from './agentless-source.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { getIpVersion } from './packet.ts'
import type { NetworkExit, PathStop, PathStream, TracePath } from './path.ts'
import { toDrop } from './path-outcomes.ts'
import type { ResolvedRoute } from './route-lookup.ts'

/** With more gateways, as when servers each use a router without an agent, no gap is crossed. */
export const MAX_REENTRIES = 128

/** Lists the interfaces on which the router behind an exit may hand back a packet for an address. */
export function listReentries(
  network: ForwardingView,
  exit: NetworkExit,
  ip: string,
  takers = listTakers(network, ip),
): PortRef[] {
  if (isManagementPort(exit.interface) || takers.length === 0) return []
  const findRouter = (port: PortRef) =>
    network.cabling.listPeersBelow(port).find(({ hostname }) => !network.resolveHost(hostname))?.hostname
  const usable = takers.filter((port) => formatPort(port) !== formatPort(exit))
  if (usable.length === 0) return []
  const router = findRouter(exit)
  const same = usable.filter((port) => router !== undefined && findRouter(port) === router)
  const others = same.length > 0 ? usable.filter((port) => findRouter(port) === undefined) : usable
  if (others.length === 0) return same
  // Without LLDP, the routes show who else is on that network: those that lead back to the exit's node.
  const isDefault = findExitRoute(network, exit, ip)?.prefix.length === 0
  const isUplink = isDefault && !isPrivate(exit.ip) && !isLinkLocal(exit.ip)
  const addresses = listNodeAddresses(network, exit.hostname, ip)
  const leadsBack = (port: AgentlessGateway, address: string) => {
    const length = findExitRoute(network, port, address)?.prefix.length
    return length !== undefined && (length === 0 ? isDefault || isPrivate(port.ip) : !isUplink)
  }
  const all = [...same, ...others.filter((port) => addresses.some((address) => leadsBack(port, address)))]
  // A packet between private networks does not come back from a provider if it has another way in.
  const isInternal = (gateway: { readonly ip: string }) => isPrivate(gateway.ip) || isLinkLocal(gateway.ip)
  const isProviderPort = (port: AgentlessGateway) =>
    !isInternal(port) &&
    !same.includes(port) &&
    addresses.every((address) => !findExitRoute(network, port, address)?.prefix.length)
  return isPrivate(ip) && isInternal(exit) && all.some(isInternal)
    ? all.filter((port) => !isProviderPort(port))
    : all
}

/** @param ip selects the IP version */
function listNodeAddresses(network: ForwardingView, hostname: string, ip: string): string[] {
  return network
    .rowsIfKnown(addressTable, hostname)
    .filter((row) => !isManagementPort(String(row.interface)) && !isLinkLocal(String(row.address)))
    .map((row) => String(row.address).split('/')[0]!)
    .filter((address) => getIpVersion(address) === getIpVersion(ip))
}

/** True if the router behind an exit also connects monitored nodes, so that it is the network's own. */
export function isTransit(network: ForwardingView, exit: NetworkExit, ip: string): boolean {
  const others = new Set(network.recall().gateways.map(({ hostname }) => hostname))
  others.delete(exit.hostname)
  return [...others]
    .flatMap((hostname) => listNodeAddresses(network, hostname, ip))
    .some((address) => findExitRoute(network, exit, address)?.prefix.length)
}

/**
 * Returns a drop if a default route hands a packet for a private address in the network to a provider, and no
 * other gateway could bring it back.
 */
export function findLeak(
  network: ForwardingView,
  exit: NetworkExit,
  ip: string,
  gateways = network.recall().gateways,
): PathStop | undefined {
  if (!isPrivate(ip) || isPrivate(exit.ip) || isLinkLocal(exit.ip) || gateways.length > MAX_REENTRIES)
    return undefined
  const isExit = (port: PortRef) => formatPort(port) === formatPort(exit)
  if (!gateways.some(isExit) || findExitRoute(network, exit, ip)?.prefix.length !== 0) return undefined
  if (listTakers(network, ip, gateways).some((one) => !isExit(one))) return undefined
  // The uplink of another site, as behind IPsec, may have the name of a management port.
  const hasOwnExit = (port: PortRef) => {
    if (network.findRoutingBlocker(exit.ip, port.hostname)) return true
    const route = network.findRoute(port, exit.ip)
    return route?.action.nextHops.some(
      (hop) => hop?.gateway && isManagementPort(hop.interface) && !network.mayOwnAddress(hop.gateway),
    )
  }
  if (network.listSubnetPorts(ip)?.filter(hasOwnExit).length !== 0) return undefined
  return findBounce(network, exit, ip)
}

/**
 * Returns the drop of a packet that a router would only hand in again by the same port, if a default route
 * sends it there. For example, the reply from the Internet to a server for which the exit has lost its route.
 */
export function findBounce(network: ForwardingView, exit: NetworkExit, ip: string): PathStop | undefined {
  if (findExitRoute(network, exit, ip)?.prefix.length !== 0) return undefined
  const { vrf } = network.findInterface(exit)!
  return toDrop('sent-outside', { hostname: exit.hostname, vrf, ip, gateway: exit.ip })
}

/** True if a node, or a subnet that one routes for, has the address. Undefined until the data is loaded. */
export function isInside(network: ForwardingView, ip: string): boolean | undefined {
  const members = network.listSubnetPorts(ip)
  return members && (network.mayOwnAddress(ip) || members.some((port) => isGateway(network, port, ip)))
}

/** Returns a node's route for an address, if it leaves by this interface. */
export function findExitRoute(network: ForwardingView, exit: PortRef, ip: string): ResolvedRoute | undefined {
  const route = network.findRoute(exit, ip)
  return route?.action.nextHops.some((hop) => hop?.gateway && hop.interface === exit.interface)
    ? route
    : undefined
}

/** Lists the candidates for an address, which are the same for every exit. */
export function listTakers(
  network: ForwardingView,
  ip: string,
  gateways = network.recall().gateways,
): AgentlessGateway[] {
  const ports = new Map(gateways.length > MAX_REENTRIES ? [] : gateways.map((one) => [formatPort(one), one]))
  return [...ports.values()].filter((port) => mayTake(network, port, ip, gateways))
}

/** False for a neighbor that does not forward, or whose own route leads straight out again. */
export function mayTake(
  network: ForwardingView,
  port: PortRef,
  ip: string,
  gateways: readonly AgentlessGateway[],
): boolean {
  const { hostname } = port
  if (network.findRoutingBlocker(ip, hostname)) return true
  const link = network.findInterface(port)
  if (!link?.isUp) return false
  const route = network.getRoutes(hostname)!.lookUp(link.vrf, ip)
  if (network.findPortsByIp(ip).some((owner) => owner.hostname === hostname)) return true
  const isLeaving = route?.action.nextHops.some(
    (hop) =>
      hop?.interface === port.interface ||
      gateways.some(
        (one) => one.hostname === hostname && one.interface === hop?.interface && one.ip === hop.gateway,
      ),
  )
  return (
    !isLeaving &&
    network
      .getRouter(hostname)
      .isForwarding({ hostname, vrf: link.vrf, ingress: link.name }, getIpVersion(ip))
  )
}

/** Lists the gateways by which the routes lead to an address. Its own packets come in from those. */
export function listExitsTo(
  network: ForwardingView,
  ip: string,
  gateways: readonly AgentlessGateway[] = network.recall().gateways,
): AgentlessGateway[] {
  return gateways.filter((gateway) =>
    findExitRoute(network, gateway, ip)?.action.nextHops.some((hop) => hop?.gateway === gateway.ip),
  )
}

/** True if a packet has left for a router without an agent. */
export const isHandedOver = (stop: PathStop | undefined): boolean => stop?.exit?.isHost === false

/**
 * Selects among the outcomes of the candidates. A router does not hand a packet to a neighbor that would
 * leave the network with it again. Of the others, one that delivers is enough, and a drop needs them all.
 */
export function selectOutcomes<T>(
  outcomes: readonly T[],
  isLeaving: (outcome: T) => boolean,
  isDelivered: (outcome: T) => boolean,
): readonly T[] {
  const staying = outcomes.filter((outcome) => !isLeaving(outcome))
  const delivering = staying.find(isDelivered)
  return delivering ? [delivering] : staying
}

/** Returns the paths of the selected candidates; undefined if there is none. */
export function* selectBranches(
  branches: readonly PathStream[],
): Generator<undefined, TracePath[] | undefined> {
  const outcomes: TracePath[][] = []
  for (const branch of branches) {
    outcomes.push([])
    for (const path of branch)
      if (path) outcomes.at(-1)!.push(path)
      else yield undefined
  }
  const selected = selectOutcomes(
    outcomes,
    (paths) => paths.some(({ end }) => end.verdict !== 'delivered' && isHandedOver(end)),
    (paths) => paths.every(({ end }) => end.verdict === 'delivered'),
  )
  return selected.length > 0 ? selected.flat() : undefined
}
