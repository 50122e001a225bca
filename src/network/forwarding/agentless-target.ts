import { neighborTable } from '../../tables/l3/neighbor.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import { wireguardTable } from '../../tables/l3/wireguard.ts'
import type { PortRef } from '../cabling/ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import type { L2DeliveredPath, L2Stream } from './l2-forwarding.ts'
import { getIpVersion, type Packet, type RoutingPoint } from './packet.ts'
import { appendHop, getLastHop, type TracePath } from './path.ts'
import { addPathWarning, markDelivered, pathWarnings } from './path-outcomes.ts'

/** The frame left by a port that is up, to a device without an agent. */
const LEAVING_CODES: readonly string[] = ['no-agent', 'no-cable']

/**
 * Continues the frames of one next hop that leave the monitored nodes, where there is evidence of what
 * becomes of them. All others stay incomplete.
 */
export function* followBeyondAgents(
  network: ForwardingView,
  at: RoutingPoint,
  nextHop: Nexthop | undefined,
  packet: Packet,
  frames: L2Stream,
): L2Stream {
  for (const result of frames) {
    const isLeaving =
      result &&
      'end' in result &&
      result.end.verdict === 'unknown' &&
      LEAVING_CODES.includes(result.end.reason.code)
    if (!isLeaving || !nextHop) yield result
    else if ((nextHop.gateway ?? packet.destination) === packet.destination)
      yield deliverToNeighbor(network, at, nextHop.interface, packet, result) ?? result
    else yield crossProvider(network, at, nextHop.gateway!, packet, result) ?? result
  }
}

/**
 * A neighbor entry outlives its host, so it counts in two cases only. A veth has a carrier only while its
 * container runs, and the entry of a default gateway is in constant use.
 */
function deliverToNeighbor(
  network: ForwardingView,
  { hostname, vrf }: RoutingPoint,
  name: string,
  { source, destination: ip }: Packet,
  path: TracePath,
): TracePath | undefined {
  const entry = network
    .findRows(neighborTable, hostname, 'ipAddress', ip)
    .find((row) => row.interface === name)
  if (!entry || network.mayOwnMac(String(entry.macAddress))) return undefined
  if (path.warnings.some(({ code }) => code === 'flooded')) return undefined
  const last = getLastHop(path)
  const port = { hostname: last.hostname, interface: last.outPort ?? '' }
  const fallback = network.getRoutes(hostname)?.lookUp(vrf, getIpVersion(ip) === 4 ? '0.0.0.0' : '::', 0)
  // A router answers its own subnet. Whether it accepts other sources, or has a route back, is not known.
  const isOwnGateway =
    fallback?.action.nextHops.some((hop) => hop?.gateway === ip && hop.interface === name) &&
    network.findPortsByIp(source ?? '').some((own) => own.hostname === hostname && own.interface === name)
  if (!isOwnGateway && network.findInterface(port)?.type !== 'veth') return undefined
  const noted = addPathWarning(path, pathWarnings.create('target-without-agent', { ip, ...port }))
  return markDelivered(appendHop(noted, { hostname: ip, inPort: null, inVlan: null }), '')
}

/** WireGuard's handshakes show that a provider carries packets between the two endpoints, and no others. */
function crossProvider(
  network: ForwardingView,
  { hostname }: RoutingPoint,
  gateway: string,
  { source, destination }: Packet,
  { end: _, ...path }: TracePath,
): L2DeliveredPath | undefined {
  const near = network
    .findRows(wireguardTable, hostname, 'endpoint', destination)
    .find((row) => row.state === 'up')
  if (!near) return undefined
  const isFarEnd = (owner: PortRef) =>
    network.findInterface(owner)?.isUp &&
    network
      .findRows(wireguardTable, owner.hostname, 'endpoint', source ?? '')
      .some((row) => row.state === 'up' && row.keyId === near.peer && row.peer === near.keyId)
  const owner = network.findPortsByIp(destination).find(isFarEnd)
  if (!owner) return undefined
  const facts = { hostname, peerHostname: owner.hostname }
  const noted = addPathWarning(path, pathWarnings.create('provider-crossed', facts))
  const entered = appendHop(noted, { hostname: gateway, inPort: null, inVlan: null })
  const arrived = appendHop(entered, { hostname: owner.hostname, inPort: owner.interface, inVlan: null })
  return { ...arrived, interface: owner.interface }
}
