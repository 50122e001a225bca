/** Where a packet comes back after a router without an agent. The trace and the graph share these rules. */

import { formatPort, isManagementPort, type PortRef } from '../cabling/ports.ts'
import type { AgentlessGateway } from '../state/edge-memory.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { getIpVersion } from './packet.ts'
import type { NetworkExit, PathStop, PathStream, TracePath } from './path.ts'

/** With more gateways, as when servers each use a router without an agent, no gap is crossed. */
export const MAX_REENTRIES = 256

/** Lists the interfaces on which the router behind an exit may hand back a packet for an address. */
export function listReentries(
  network: ForwardingView,
  exit: NetworkExit,
  ip: string,
  gateways: readonly AgentlessGateway[] = network.recall().gateways,
): PortRef[] {
  if (isManagementPort(exit.interface) || gateways.length > MAX_REENTRIES) return []
  const others = gateways.filter(
    (one) => getIpVersion(one.ip) === getIpVersion(exit.ip) && formatPort(one) !== formatPort(exit),
  )
  const ports = [...new Map(others.map((one) => [formatPort(one), one])).values()]
  const findRouter = (port: PortRef) =>
    network.cabling.listPeersBelow(port).find(({ hostname }) => !network.resolveHost(hostname))?.hostname
  const router = findRouter(exit)
  const usable = ports.filter((port) => mayTake(network, port, ip, gateways))
  // By LLDP, a router's own neighbors are the likeliest. An uplink without LLDP leads to another network.
  const same = usable.filter((port) => findRouter(port) === router)
  return same.length > 0 || router === undefined ? same : usable.filter(findRouter)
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
      gateways.some((one) => one.hostname === hostname && one.ip === hop?.gateway),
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
  return gateways.filter((gateway) => {
    const { hostname, interface: name } = gateway
    const link = network.findRoutingBlocker(ip, hostname) ? undefined : network.findInterface(gateway)
    const route = link && network.getRoutes(hostname)!.lookUp(link.vrf, ip)
    return route?.action.nextHops.some((hop) => hop?.gateway === gateway.ip && hop.interface === name)
  })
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
