import { ipRuleTable, isDefaultRule } from '../../tables/l3/ip-rule.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { type Nexthop, routeTable } from '../../tables/l3/route.ts'
import { parsePrefix } from '../../text/net/ip.ts'
import { type L2DeliveredPath, L2Forwarder } from './l2-forwarding.ts'
import { getLastHop, markVisited, type PartialPath, type PathStream, updateLastHop } from './path.ts'
import {
  addPathWarning,
  markDelivered,
  markDropped,
  markUntraceable,
  pathWarnings,
  untraceableReasons,
} from './path-outcomes.ts'
import { lookUpRoute, type ResolvedRoute } from './route-lookup.ts'
import type { NetworkSnapshot, PortRef, TraceInterface } from './snapshot.ts'

/** An IP address that is reached directly through a port. */
type Neighbor = PortRef & { readonly ip: string }

/**
 * Follows a packet hop by hop: route lookup, next-hop MAC resolution, L2 delivery, and again on the next
 * node. It uses only state reported by agents and sends no probes. Loop detection ends every path.
 */
export class L3Forwarder {
  private readonly network: NetworkSnapshot
  private readonly l2: L2Forwarder
  /** Keyed by node, VRF and address. Many paths repeat the same lookups. */
  private readonly routeCache = new Map<string, ResolvedRoute | undefined>()

  constructor(network: NetworkSnapshot) {
    this.network = network
    this.l2 = new L2Forwarder(network, (vtep, path) => this.route('default', vtep, path))
  }

  /** Routes from the last hop of a path to an IP address in canonical form. */
  *route(vrf: string, ip: string, path: PartialPath): PathStream {
    yield undefined
    const { hostname } = getLastHop(path)
    const next = markVisited(path, `${hostname} ${vrf} ${ip}`)
    const blocker = this.network.findRoutingBlocker(ip, hostname)
    const best = next && !blocker ? this.findRoute(hostname, vrf, ip) : undefined
    if (!next) yield markDropped(path, 'routing-loop', { hostname, vrf })
    else if (blocker) yield markUntraceable(next, blocker)
    else if (!best) yield markDropped(next, 'no-route', { hostname, vrf, ip })
    else if (best.type === 'local') yield markDelivered(next, best.nextHops[0]?.interface ?? 'lo')
    else if (best.type !== 'unicast')
      yield markDropped(next, 'route-to-nowhere', { hostname, vrf, prefix: best.prefix, type: best.type })
    else {
      const annotated = this.hasPolicyRules(hostname)
        ? addPathWarning(next, pathWarnings.create('rules-not-followed', { hostname }))
        : next
      for (const nextHop of best.nextHops) yield* this.forward(best.prefix, nextHop, ip, annotated)
    }
  }

  /** Switches from the last hop of a path to a MAC address. `tag` is null for an untagged frame. */
  *bridge(out: TraceInterface, tag: number | null, address: string, path: PartialPath): PathStream {
    for (const result of this.l2.transmit(out.name, tag, { mac: address }, path))
      yield !result || 'end' in result ? result : markDelivered(result, result.interface)
  }

  private *forward(prefix: string, nextHop: Nexthop | undefined, ip: string, path: PartialPath): PathStream {
    const { hostname, outTunnel } = getLastHop(path)
    const out = nextHop && this.network.links(hostname).get(nextHop.interface)
    if (!nextHop || !out || nextHop.encap !== undefined) {
      const egress = nextHop
        ? [nextHop.interface, nextHop.encap ?? ''].join(' ').trim()
        : 'a next hop without an interface'
      yield markUntraceable(path, untraceableReasons.create('not-followed', { hostname, way: egress }))
      return
    }
    const routing = { route: prefix, via: nextHop.gateway ?? null, outRouterIf: out.name, outVrf: out.vrf }
    // At a tunnel's ingress node, the hop shows the routing of the inner packet.
    const next = outTunnel === null ? updateLastHop(path, routing) : path
    if (out.type === 'vrf') yield* this.route(out.name, ip, next)
    else if (!out.isUp) yield markDropped(next, 'interface-down', { hostname, interface: out.name })
    else if (out.macAddress === null || out.type === 'loopback')
      yield markUntraceable(next, untraceableReasons.create('not-followed', { hostname, way: out.name }))
    else yield* this.transmit({ hostname, interface: out.name, ip: nextHop.gateway ?? ip }, ip, next)
  }

  /** Resolves the MAC address of a neighbor, sends it the packet for `ip`, and continues routing there. */
  private *transmit(neighbor: Neighbor, ip: string, path: PartialPath): PathStream {
    const resolved = this.findNeighborMac(neighbor)
    const mac = resolved ?? this.findOwnerMac(neighbor)
    if (mac === undefined) {
      yield markUntraceable(path, untraceableReasons.create('no-neighbor', neighbor))
      return
    }
    const sent =
      resolved === undefined ? addPathWarning(path, pathWarnings.create('not-asked', neighbor)) : path
    for (const result of this.l2.transmit(neighbor.interface, null, { mac }, sent))
      if (!result || 'end' in result) yield result
      else yield* this.receive(result, ip)
  }

  private receive({ interface: name, ...path }: L2DeliveredPath, ip: string): PathStream {
    const { vrf } = this.network.links(getLastHop(path).hostname).get(name)!
    return this.route(vrf, ip, updateLastHop(path, { inRouterIf: name, inVrf: vrf }))
  }

  private findRoute(hostname: string, vrf: string, ip: string): ResolvedRoute | undefined {
    const key = `${hostname} ${vrf} ${ip}`
    // An agent can report any string as a VTEP address.
    const prefix = parsePrefix(ip)
    if (prefix && !this.routeCache.has(key))
      this.routeCache.set(key, lookUpRoute(this.network.rows(routeTable, hostname), vrf, prefix))
    return this.routeCache.get(key)
  }

  private findNeighborMac({ hostname, interface: name, ip }: Neighbor): string | undefined {
    const neighbors = this.network.rows(neighborTable, hostname)
    const row = neighbors.find((entry) => entry.ipAddress === ip && entry.interface === name)
    return row && String(row.macAddress)
  }

  /** Returns the MAC address for an IP address on another node, if it is unambiguous. */
  private findOwnerMac({ hostname, ip }: Neighbor): string | undefined {
    const owners = this.network.findPortsByIp(ip).filter((port) => port.hostname !== hostname)
    const addresses = owners.map((port) => this.network.findInterface(port)?.macAddress)
    const [first, ...others] = new Set(addresses)
    return first && others.length === 0 ? first : undefined
  }

  /** True if the node has rules besides the kernel's defaults. */
  private hasPolicyRules(hostname: string): boolean {
    if (this.network.findBlocker(hostname, ipRuleTable)) return false
    return this.network.rows(ipRuleTable, hostname).some((row) => !isDefaultRule(row))
  }
}
