/**
 * The TTL of a packet, or in IPv6 its hop limit.
 *
 * Example: server01 sends a ping with a TTL of 64. The `forward` chain of leaf01 sees 63, and that of a spine
 * 62. With a TTL of 2, the spine drops it.
 */
import type { Row } from '../../tables/core/table.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { getIpVersion, getTransport, type Packet } from './packet.ts'
import { isOwnPacket, type PartialPath, type TraceHop, type TracePath } from './path.ts'
import { markDropped } from './path-outcomes.ts'

/** BGP, MSDP, LDP and BFD may send with a TTL of 255 (RFC 5082), whatever the node's setting is. */
const GTSM_PORTS: readonly unknown[] = [179, 639, 646, 3784, 4784]

/** Returns the TTL that an interface gives the node's own packets, from its row in the `forwarding` table. */
export function readTtl(settings: Row, version: 4 | 6): number | undefined {
  const ttl = version === 4 ? settings.ipv4Ttl : settings.ipv6HopLimit
  return typeof ttl === 'number' ? ttl : undefined
}

/** Returns the TTL with which a node sends its own packets to a next hop. */
export function findSentTtl(
  network: ForwardingView,
  hostname: string,
  nextHop: Pick<Nexthop, 'interface'> & { readonly hopLimit?: number | undefined },
  version: 4 | 6,
): number | undefined {
  return nextHop.hopLimit ?? readTtl(network.settings.get(hostname, nextHop.interface), version)
}

/** False if a program or a tunnel may choose the TTL. */
export function hasDefaultTtl(packet: Pick<Packet, 'transport' | 'udpPort' | 'hasAnyTtl'>): boolean {
  if (packet.hasAnyTtl || packet.udpPort !== undefined) return false
  const { protocol, sourcePort, destinationPort } = getTransport(packet)
  return protocol !== 'any' && !GTSM_PORTS.includes(sourcePort) && !GTSM_PORTS.includes(destinationPort)
}

/** Returns the TTL that a packet has at the end of a path; undefined if it is not known. */
export function findRemainingTtl(
  network: ForwardingView,
  path: PartialPath,
  packet: Packet,
): number | undefined {
  const ttl = findFirstTtl(network, path, packet)
  // The routers behind one without an agent cannot be counted.
  if (ttl === undefined || countWarnings(path, 'gap-crossed') > 0) return undefined
  return ttl - countRouters(path)
}

/** Drops a delivered path that has too many routers for the TTL that the sender has given. */
export function checkTtl(network: ForwardingView, path: TracePath): TracePath {
  const { packet, exit, hops } = path
  const ttl = packet && path.end.verdict === 'delivered' ? findFirstTtl(network, path, packet) : undefined
  // A router without an agent is no routed hop. If the path ends at one of our own, it may be the target.
  const unmonitored = countWarnings(path, exit ? 'target-outside' : 'gap-crossed')
  if (ttl === undefined || ttl > unmonitored + countRouters(path)) return path
  const { hostname, outRouterIf } = hops[0]!
  return markDropped(path, 'ttl-expired', { hostname, interface: outRouterIf!, ttl })
}

/** Returns undefined if the sender has no agent, or if a rule on the path may replace the TTL. */
function findFirstTtl(network: ForwardingView, path: PartialPath, packet: Packet): number | undefined {
  const { hostname, outRouterIf } = path.hops[0]!
  if (!isOwnPacket(path) || outRouterIf === null || !hasDefaultTtl(packet)) return undefined
  // The rules before NAT have seen other addresses.
  const isTranslated = Boolean(packet.translations?.length)
  const setsTtl = ({ hostname, outRouterIf }: TraceHop) => {
    const filter = outRouterIf === null ? undefined : network.getFilter(hostname)
    if (isTranslated) return filter !== undefined && filter.ruleset.ttlSetters.length > 0
    return filter?.maySetTtl(packet.source, packet.destination)
  }
  if (path.hops.some(setsTtl)) return undefined
  const nextHop = { interface: outRouterIf, hopLimit: path.hopLimit }
  return findSentTtl(network, hostname, nextHop, getIpVersion(packet.destination))
}

const countWarnings = ({ warnings }: PartialPath, wanted: string): number =>
  warnings.filter(({ code }) => code === wanted).length

/** Counts the monitored nodes that have routed a packet on. A tunnel is one link. */
function countRouters({ hops }: PartialPath): number {
  let routers = 0
  let isInTunnel = hops[0]!.outTunnel !== null
  for (const hop of hops.slice(1)) {
    isInTunnel &&= hop.inTunnel === null
    if (hop.outRouterIf !== null && !isInTunnel) routers++
    isInTunnel ||= hop.outTunnel !== null
  }
  return routers
}
