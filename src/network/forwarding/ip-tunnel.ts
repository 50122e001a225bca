import { containsSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import type { Row } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import { tunnelTable } from '../../tables/l3/tunnel.ts'
import { listAllowedPrefixes, wireguardTable } from '../../tables/l3/wireguard.ts'
import type { TraceInterface } from '../cabling/ports.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import type { ForwardingView } from './forwarding-view.ts'
import type { L2DeliveredPath, L2Stream } from './l2-forwarding.ts'
import type { Packet } from './packet.ts'
import {
  appendHop,
  getLastHop,
  isTunnelVisit,
  lowerLastHopMtu,
  type PartialPath,
  type PathStop,
  type TracePath,
  toTunnelVisit,
  updateLastHop,
} from './path.ts'
import {
  addPathWarning,
  markDropped,
  markUntraceable,
  pathWarnings,
  toDrop,
  toUnknown,
  untraceableReasons,
} from './path-outcomes.ts'
import { UNBOUND_SOURCE } from './policy-rules.ts'
import { isFilterDrop, isMissingData } from './stop-traits.ts'
import { findIpTunnelEnd, findWireguardEnd, type TunnelEnd, toPortFacts, toTunnelEnd } from './tunnel-ends.ts'
import type { Underlay } from './vxlan-tunnel.ts'

export type SourceCheck = NonNullable<L2DeliveredPath['checkSource']>

/** How a tunnel's outer packet is sent, and who receives it. */
interface Encapsulation {
  readonly near: TunnelEnd
  readonly vrf: string
  readonly packet: Packet
  readonly ttl?: number | undefined
  findFarEnd(arrival: string | undefined): TunnelEnd | PathStop
}

const IP_PROTOCOLS = new Map<unknown, number>(Object.entries({ gre: 47, ipip: 4, sit: 41 }))

/**
 * Follows a packet through WireGuard, GRE and IP-in-IP. As in traceroute, a tunnel is one hop. The underlay's
 * hops are kept only if the packet is dropped there.
 */
export class IpTunnels {
  private readonly network: ForwardingView
  private readonly underlay: Underlay
  private readonly sourceChecks = new IdentityCache<Row, SourceCheck>()

  constructor(network: ForwardingView, underlay: Underlay) {
    this.network = network
    this.underlay = underlay
  }

  /** Sends a packet for `ip` from an interface of the last hop that has no MAC address. */
  *send(out: TraceInterface, nextHop: Nexthop, ip: string, start: PartialPath): L2Stream {
    const { network } = this
    const { hostname } = getLastHop(start)
    const path = lowerLastHopMtu(start, nextHop.mtu ?? out.mtu)
    const peers = network.findRows(wireguardTable, hostname, 'interface', out.name)
    if (peers.length > 0) {
      const peer = selectPeer(peers, ip)
      if (peer) yield* this.sendToPeer(peer, path)
      else yield markDropped(path, 'wireguard-no-peer', { hostname, interface: out.name, ip })
      return
    }
    const [row] = network.findRows(tunnelTable, hostname, 'interface', out.name)
    // Calico's tunl0 sends to the route's gateway. Multipoint GRE resolves it with NHRP.
    const remote = row?.remote ?? (row?.type === 'ipip' ? nextHop.gateway : undefined)
    if (row && typeof remote === 'string') return yield* this.sendToRemote(row, remote, path)
    const blocker = network.findBlocker(hostname, wireguardTable, tunnelTable)
    yield markUntraceable(
      start,
      blocker ?? untraceableReasons.create('not-followed', { hostname, way: out.name }),
    )
  }

  /** Sends a packet from the last hop to a peer of the `wireguard` table. */
  *sendToPeer(row: Row, path: PartialPath): L2Stream {
    const near = toTunnelEnd(getLastHop(path).hostname, row)
    const findFarEnd = (arrival: string | undefined) => findWireguardEnd(this.network, near, arrival)
    if (typeof row.endpoint === 'string') {
      const outer = { source: UNBOUND_SOURCE, destination: row.endpoint, udpPort: Number(row.endpointPort) }
      const packet = typeof row.fwmark === 'number' ? { ...outer, mark: row.fwmark } : outer
      return yield* this.traverse({ near, vrf: 'default', packet, findFarEnd }, path)
    }
    // The address is learned when the peer first sends something.
    const far = findFarEnd(undefined)
    if ('row' in far && far.row.endpoint !== null) yield this.arrive(near, far, path, false)
    else yield markDropped(path, 'wireguard-no-endpoint', { ...toPortFacts(near), peer: String(row.peer) })
  }

  /** Sends a packet from the last hop through an interface of the `tunnel` table. */
  *sendToRemote(row: Row, remote: string, path: PartialPath): L2Stream {
    const { network } = this
    const { hostname } = getLastHop(path)
    const near = toTunnelEnd(hostname, row)
    const local = typeof row.local === 'string' ? row.local : undefined
    const blocker = network.findBlocker(hostname, addressTable)
    if (blocker) return yield markUntraceable(path, blocker)
    const isLocal = ({ address }: Row) => String(address).startsWith(`${local}/`)
    if (local !== undefined && !network.rows(addressTable, hostname).some(isLocal))
      return yield markDropped(path, 'tunnel-address-missing', { ...toPortFacts(near), ip: local })
    const vrf = network.links(hostname).get(String(row.underlay))?.vrf ?? 'default'
    const transport = { protocol: 'any', isLongLived: true, ipProtocol: IP_PROTOCOLS.get(row.type) } as const
    const packet = { source: local ?? UNBOUND_SOURCE, destination: remote, transport }
    const findFarEnd = (arrival: string | undefined) => findIpTunnelEnd(network, near, remote, arrival)
    yield* this.traverse({ near, vrf, packet, ttl: Number(row.ttl) || undefined, findFarEnd }, path)
  }

  private *traverse(tunnel: Encapsulation, path: PartialPath): L2Stream {
    const { near, vrf, packet, ttl } = tunnel
    const visit = toTunnelVisit(near)
    if (path.visited.has(visit))
      return yield markDropped(path, 'tunnel-loop', { ...toPortFacts(near), ip: packet.destination })
    // The outer packet may pass the nodes that the inner one has passed.
    const visited = new Set([visit, ...path.visited.values().filter(isTunnelVisit)])
    const followed = new Set<string>()
    for (const outer of this.underlay(vrf, packet, { ...path, visited }, ttl)) {
      const result = outer && this.decapsulate(tunnel, path, outer)
      // The equal-cost paths of the underlay are one path of the inner packet.
      const key = result && !('end' in result) && `${getLastHop(result).hostname} ${result.warnings.length}`
      yield key && followed.has(key) ? undefined : result
      if (key) followed.add(key)
    }
  }

  /** @param path ends at the node that encapsulates */
  private decapsulate(
    tunnel: Encapsulation,
    path: PartialPath,
    outer: TracePath,
  ): TracePath | L2DeliveredPath {
    const { near, packet, ttl } = tunnel
    const { end } = outer
    const facts = { ...toPortFacts(near), ip: packet.destination }
    const last = getLastHop(outer).hostname
    if (
      (end.verdict === 'dropped' && !this.mayPassAsReply(tunnel, end, last)) ||
      (end.verdict === 'unknown' && isMissingData(end))
    )
      return { ...addPathWarning(outer, pathWarnings.create('in-underlay', facts)), end }
    const routers = outer.hops.slice(path.hops.length, -1).filter(({ inRouterIf }) => inRouterIf !== null)
    if (ttl !== undefined && routers.length >= ttl)
      return markDropped(path, 'tunnel-expires', { ...facts, ttl })
    const arrival = end.verdict === 'delivered' && this.network.resolveHost(last) ? last : undefined
    // NAT gives GRE and IP-in-IP other addresses than those that are compared.
    const isTranslated = outer.warnings.slice(path.warnings.length).some(({ code }) => code === 'translated')
    const far = tunnel.findFarEnd(isTranslated && !('peer' in near.row) ? undefined : arrival)
    if (isTranslated && !('row' in far) && !('peer' in near.row))
      return markUntraceable(
        path,
        untraceableReasons.create('not-followed', { hostname: near.hostname, way: near.interface }),
      )
    const sent = updateLastHop(path, { outPort: near.interface })
    if (!('row' in far) && far.verdict === 'dropped') return { ...sent, end: far }
    // WireGuard clears the mark of the outer packet.
    const mark = 'peer' in near.row ? undefined : outer.tunnelMark?.mark
    const tunnelMark = mark && { mark, hopIndex: path.hops.length }
    const result =
      'row' in far
        ? this.arrive(
            near,
            far,
            far.hostname === arrival ? { ...path, warnings: outer.warnings, tunnelMark } : path,
            far.hostname === arrival,
          )
        : { ...sent, end: far }
    if ('end' in result && result.end.verdict === 'dropped') return result
    if (near.row.state === 'down' && 'peer' in near.row) return markDropped(sent, 'wireguard-down', facts)
    return result
  }

  /** A NAT router passes the packets to a peer behind it as replies, whatever it does with new ones. */
  private mayPassAsReply(
    { near, packet, findFarEnd }: Encapsulation,
    stop: PathStop,
    hostname: string,
  ): boolean {
    if (!isFilterDrop(stop) || !('peer' in near.row)) return false
    if (!this.network.findPortsByIp(packet.destination).some((port) => port.hostname === hostname))
      return false
    const far = findFarEnd(undefined)
    return !('row' in far) || far.hostname !== hostname
  }

  /** @param isFollowed true if the outer packet was followed all the way */
  private arrive(
    near: TunnelEnd,
    far: TunnelEnd,
    path: PartialPath,
    isFollowed: boolean,
  ): TracePath | L2DeliveredPath {
    const { network } = this
    const sent = updateLastHop(path, { outPort: near.interface })
    const port = network.findInterface(far)
    if (!port) return markUntraceable(sent, untraceableReasons.create('no-interface', toPortFacts(far)))
    if (!port.isUp) return markDropped(sent, 'interface-down', toPortFacts(far))
    const isWireguard = 'peer' in far.row
    const target = String(near.row.endpoint ?? near.row.remote)
    const owners = network.findPortsByIp(target).filter(({ hostname }) => hostname === far.hostname)
    if (!isFollowed && owners.length === 1 && network.findInterface(owners[0]!)?.isUp === false)
      return markDropped(sent, 'interface-down', toPortFacts(owners[0]!))
    const code = isWireguard && near.row.state === 'up' ? 'tunnel-handshake' : 'tunnel-unproven'
    const noted = isFollowed ? sent : addPathWarning(sent, pathWarnings.create(code, toPortFacts(near)))
    const arrived = appendHop(noted, { hostname: far.hostname, inPort: far.interface, inVlan: null })
    return {
      ...lowerLastHopMtu(arrived, port.mtu),
      interface: far.interface,
      ...(isWireguard && { checkSource: this.getSourceCheck(far, near.hostname) }),
    }
  }

  /** WireGuard accepts a packet only from the peer that it would send the reply to. */
  private getSourceCheck(far: TunnelEnd, peerHostname: string): SourceCheck {
    const peers = this.network.findRows(wireguardTable, far.hostname, 'interface', far.interface)
    const facts = { ...toPortFacts(far), peerHostname }
    const check: SourceCheck = (source) => {
      if (source !== undefined && source !== UNBOUND_SOURCE)
        return selectPeer(peers, source)?.peer === far.row.peer
          ? undefined
          : toDrop('wireguard-source', { ...facts, ip: source })
      const allowsAll = peers.length === 1 && listAllowedPrefixes(far.row).some(({ length }) => length === 0)
      return allowsAll ? undefined : toUnknown(untraceableReasons.create('source-ambiguous', facts))
    }
    return this.sourceChecks.get(far.row, () => check)
  }
}

/** Returns the peer with the longest allowed prefix that has the address. */
function selectPeer(peers: readonly Row[], ip: string): Row | undefined {
  const address = parsePrefix(ip)
  let best: { readonly row: Row; readonly length: number } | undefined
  for (const row of address ? peers : [])
    for (const prefix of listAllowedPrefixes(row))
      if (prefix.length > (best?.length ?? -1) && containsSubnet(prefix, address!))
        best = { row, length: prefix.length }
  return best?.row
}

/**
 * A tunnel with no known fault passes the checks, but a trace through it is delivered only on evidence that
 * its packets arrive.
 */
export function doubtUnprovenTunnel(path: TracePath): TracePath {
  const warning = path.warnings.find(({ code }) => code === 'tunnel-unproven')
  if (!warning || path.end.verdict !== 'delivered') return path
  const { hostname = '', interface: name = '' } = warning.facts as Record<string, string>
  return markUntraceable(
    { ...path, warnings: path.warnings.filter((other) => other !== warning) },
    untraceableReasons.create('tunnel-unconfirmed', { hostname, interface: name }),
  )
}
