/** Where eBPF programs, IPVS or an ASIC may do something else with a packet than the kernel's tables say. */

import type { Row } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import { NO_MARK } from '../filtering/marks.ts'
import type { FilterPacket } from '../filtering/rule.ts'
import { isVirtualService, listVirtualServices, type ServiceEnd } from '../filtering/virtual-services.ts'
import type { NetworkTables } from './network-tables.ts'
import { getTransport, type Packet, type RoutingPoint } from './packet.ts'
import { getLastHop, isOwnPacket, type PathStop, type TraceHop, type TracePath } from './path.ts'
import {
  addPathWarning,
  markUntraceable,
  type PathWarning,
  pathWarnings,
  untraceableReasons,
} from './path-outcomes.ts'
import { getFact } from './stop-traits.ts'

/** The default range of Kubernetes. */
const NODE_PORTS = { first: 30_000, last: 32_767 }
/** The drops that the kernel decides on after an ingress program has seen the packet. */
const ROUTING_DROPS: readonly string[] = [
  'no-route',
  'route-to-nowhere',
  'rule-discards',
  'forwarding-off',
  'rp-filter',
]

const toServiceProtocol = (protocol: string): ServiceEnd['protocol'] =>
  protocol === 'tcp' || protocol === 'udp' ? protocol : undefined

/** Names what may take a packet past the hook that drops it. */
export function findBypass(
  network: NetworkTables,
  services: readonly string[],
  at: RoutingPoint,
  packet: Packet,
  seen: FilterPacket,
): string | undefined {
  if (packet.resolution) return undefined
  const { protocol } = getTransport(packet)
  if (at.ingress !== undefined) {
    const hasProgram = network.settings.hasIngressProgram(at.hostname, at.ingress)
    return hasProgram && mayAvoid(seen) ? `an eBPF program on ${at.ingress}` : undefined
  }
  // IPVS translates a node's own request before most rules see it, and its replies are not the node's.
  const side = packet.request ? 'source' : 'destination'
  const ip = seen[side]
  if (protocol === 'icmp' || ip === undefined) return undefined
  const end: ServiceEnd = {
    protocol: toServiceProtocol(protocol),
    ip,
    port: seen[`${side}Port`],
    mark: seen.mark,
  }
  return isVirtualService(services, end) ? 'IPVS' : undefined
}

/** The input hook is the only way to a node's sockets. A node port leads to a pod instead. */
function mayAvoid({ hook, isReply, protocol, destinationPort: port }: FilterPacket): boolean {
  if (hook !== 'input' && hook !== 'bridge-input') return true
  if (isReply) return false
  return typeof port === 'number'
    ? port >= NODE_PORTS.first && port <= NODE_PORTS.last
    : protocol === undefined
}

/** Adds the warnings of what a path meets, and what was not evaluated on its way. */
export function warnOfUnread(network: NetworkTables, path: TracePath, hops = path.hops): TracePath {
  const filters = hops.flatMap((hop) => network.settings.findFilterWarning(hop, !path.packet) ?? [])
  return { ...path, ...[...listIpvsWarnings(network, path), ...filters].reduce(addPathWarning, path) }
}

/** Warns if IPVS takes a packet on the node that sends it, or on the one that has its address. */
function listIpvsWarnings(network: NetworkTables, path: TracePath): PathWarning[] {
  const { packet, hops, end } = path
  if (!packet || packet.request || end.verdict === 'dropped') return []
  const { destination: ip, nodeMark } = packet
  const { protocol, destinationPort: port } = getTransport(packet)
  const sender = isOwnPacket(path) ? [hops[0]!] : []
  const receiver = end.verdict === 'delivered' && end.interface !== '' ? [getLastHop(path)] : []
  return [...sender, ...receiver].flatMap(({ hostname }) => {
    // IPVS leaves pings alone, but a ping to an address that is only a service's says nothing about that.
    const isHostAddress = ({ address }: Row) => address === `${ip}/32` || address === `${ip}/128`
    if (protocol === 'icmp' && !network.rowsIfKnown(addressTable, hostname).some(isHostAddress)) return []
    const services = listVirtualServices(network.rowsIfKnown(rulesetTable, hostname))
    const mark = nodeMark?.hostname === hostname ? nodeMark.mark : NO_MARK
    return isVirtualService(services, { protocol: toServiceProtocol(protocol), ip, port, mark })
      ? pathWarnings.create('ipvs-service', { hostname, ip })
      : []
  })
}

export const isRoutingDrop = ({ reason }: PathStop): boolean =>
  reason.code === 'routing-loop' || ROUTING_DROPS.includes(reason.code)

/** For a trace, any program that sees the packet before the route lookup puts a routing drop in doubt. */
export const doubtRoutingDrop = (network: NetworkTables, path: TracePath): TracePath =>
  doubtDrop(network, path, () => true)

/**
 * For a check, only a load balancer does, so that another program hides no outage. A node that balances
 * services in eBPF has no route for their addresses, or only the one back. No interface has such an address.
 */
export const doubtBalancedDrop = (network: NetworkTables, path: TracePath): TracePath =>
  doubtDrop(
    network,
    path,
    (hostname) =>
      network.settings.hasEbpfDataPlane(hostname) &&
      network.findPortsByIp(path.packet?.destination ?? '').length === 0,
  )

function doubtDrop(
  network: NetworkTables,
  path: TracePath,
  mayTake: (hostname: string) => boolean,
): TracePath {
  const { hops, end } = path
  if (end.verdict !== 'dropped' || !isRoutingDrop(end)) return path
  const { code, sentence: drop } = end.reason
  if (isSentToIpvs(network, path))
    return markUntraceable(
      path,
      untraceableReasons.create('ipvs-unknown', { hostname: hops[0]!.hostname, drop }),
    )
  const hostname = getFact(end, 'hostname')
  const loop = hops.slice(hops.findIndex((hop) => hop.hostname === hostname))
  const last = hops.slice(-1).filter((hop) => hop.hostname === hostname)
  const hasProgram = (hop: TraceHop) =>
    hop.inRouterIf !== null &&
    network.settings.hasIngressProgram(hop.hostname, hop.inRouterIf) &&
    mayTake(hop.hostname)
  const hop = (code === 'routing-loop' ? loop : last).find(hasProgram)
  if (!hop) return path
  const facts = { hostname: hop.hostname, interface: hop.inRouterIf!, drop }
  return markUntraceable(path, untraceableReasons.create('program-unknown', facts))
}

/**
 * IPVS runs in the input and output hooks, which follow the route lookup, so it bypasses no routing drop on
 * its own node. But a request that its node sends to a service never gets to the routers beyond.
 */
function isSentToIpvs(network: NetworkTables, path: TracePath): boolean {
  const { packet, hops } = path
  if (!packet || packet.request || hops.length < 2 || !isOwnPacket(path)) return false
  const { protocol, destinationPort: port } = getTransport(packet)
  // A prefix that stands for many services may also cover other addresses.
  const services = listVirtualServices(network.rowsIfKnown(rulesetTable, hops[0]!.hostname)).filter(
    (service) => service.includes(` ${packet.destination} `),
  )
  const end = { protocol: toServiceProtocol(protocol), ip: packet.destination, port, mark: NO_MARK }
  return protocol !== 'icmp' && isVirtualService(services, end)
}
