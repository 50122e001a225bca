import { neighborTable } from '../../tables/l3/neighbor.ts'
import { type Nexthop, routeTable } from '../../tables/l3/route.ts'
import { isDefaultRule, ruleTable } from '../../tables/l3/rule.ts'
import { linkTable } from '../../tables/link/link.ts'
import { parsePrefix } from '../../text/net/ip.ts'
import { delivered, dropped, drops, gaps, open, remarked, remarks } from './dispositions.ts'
import { Bridging, type Frame, type Reached } from './l2-forwarding.ts'
import { here, noted, seenAt, type Trail, type Ways } from './path.ts'
import { type Route, routeTo } from './route-lookup.ts'
import type { Link, Network } from './snapshot.ts'

/**
 * The ways of a packet through the network, found one after the other: from a node by its route to the next
 * hop's MAC address, by that to whoever has it, and so on. Nodes are asked for nothing: what their agents
 * told decides. A way that comes to where it was ends there, so each ends.
 */
export class Walk {
  private readonly network: Network
  private readonly bridging: Bridging
  /** What was found already, by node, VRF and address: many ways come to the same. */
  private readonly routes = new Map<string, Route | undefined>()

  constructor(network: Network) {
    this.network = network
    this.bridging = new Bridging(network, (vtep, trail) => this.routed('default', vtep, trail))
  }

  /**
   * From the last node of a way to an address.
   * @param ip as programs write it
   */
  *routed(vrf: string, ip: string, trail: Trail): Ways {
    yield undefined
    const { hostname } = here(trail)
    const next = seenAt(trail, `${hostname} ${vrf} ${ip}`)
    const gap = this.network.gapTo(ip, hostname)
    if (!next) {
      yield dropped(trail, drops.create('routing-loop', { hostname, vrf }))
      return
    }
    if (gap) {
      yield open(next, gap)
      return
    }
    const best = this.routeTo(hostname, vrf, ip)
    if (!best) yield dropped(next, drops.create('no-route', { hostname, vrf, ip }))
    else if (best.type === 'local') yield delivered(next, best.ways[0]?.interface ?? 'lo')
    else if (best.type !== 'unicast')
      yield dropped(
        next,
        drops.create('route-to-nowhere', { hostname, vrf, prefix: best.prefix, type: best.type }),
      )
    else {
      const ruled = this.hasRules(hostname)
        ? remarked(next, remarks.create('rules-not-followed', { hostname }))
        : next
      for (const way of best.ways) yield* this.forwarded(best.prefix, way, ip, ruled)
    }
  }

  /**
   * From the last node of a way to a MAC address.
   * @param tag the VLAN with which it leaves by that interface; null: none
   */
  *bridged(out: Link, tag: number | null, address: string, trail: Trail): Ways {
    for (const one of this.bridging.leave(out.name, tag, { mac: address }, trail))
      yield !one || 'end' in one ? one : delivered(one, one.interface)
  }

  /** One way of a route. */
  private *forwarded(prefix: string, way: Nexthop | undefined, ip: string, trail: Trail): Ways {
    const { hostname, outTunnel } = here(trail)
    const out = way && this.network.links(hostname).get(way.interface)
    if (!way || !out || way.encap !== undefined) {
      const unsaid = way
        ? [way.interface, way.encap ?? ''].join(' ').trim()
        : 'a next hop without an interface'
      yield open(trail, gaps.create('not-followed', { hostname, way: unsaid }))
      return
    }
    const known = { route: prefix, via: way.gateway ?? null, outRouterIf: out.name, outVrf: out.vrf }
    // Of a node where a tunnel begins, the way of the packet within is told.
    const next = outTunnel === null ? noted(trail, known) : trail
    if (out.type === 'vrf') {
      yield* this.routed(out.name, ip, next)
      return
    }
    if (!out.isUp) {
      yield dropped(next, drops.create('interface-down', { hostname, interface: out.name }))
      return
    }
    if (out.macAddress === null || out.type === 'loopback') {
      yield open(next, gaps.create('not-followed', { hostname, way: out.name }))
      return
    }
    const asked = { hostname, interface: out.name, ip: way.gateway ?? ip }
    const heard = this.neighbourOf(asked)
    const address = heard ?? this.ownerOf(asked.ip, hostname)
    if (address === undefined) {
      yield open(next, gaps.create('no-neighbor', asked))
      return
    }
    const sent = heard === undefined ? remarked(next, remarks.create('not-asked', asked)) : next
    yield* this.sent(out, { mac: address }, ip, sent)
  }

  private *sent(out: Link, frame: Frame, ip: string, trail: Trail): Ways {
    for (const one of this.bridging.leave(out.name, null, frame, trail))
      if (!one || 'end' in one) yield one
      else yield* this.received(one, ip)
  }

  private received({ interface: name, ...trail }: Reached, ip: string): Ways {
    const { vrf } = this.network.links(here(trail).hostname).get(name)!
    return this.routed(vrf, ip, noted(trail, { inRouterIf: name, inVrf: vrf }))
  }

  private routeTo(hostname: string, vrf: string, ip: string): Route | undefined {
    const key = `${hostname} ${vrf} ${ip}`
    // An agent may have called anything a VTEP.
    const prefix = parsePrefix(ip)
    if (prefix && !this.routes.has(key))
      this.routes.set(key, routeTo(this.network.rows(routeTable, hostname), vrf, prefix))
    return this.routes.get(key)
  }

  private neighbourOf(asked: { hostname: string; interface: string; ip: string }): string | undefined {
    const row = this.network
      .rows(neighborTable, asked.hostname)
      .find((one) => one.ipAddress === asked.ip && one.interface === asked.interface)
    return row && String(row.macAddress)
  }

  /** The MAC address of the one other interface that has an address. */
  private ownerOf(ip: string, hostname: string): string | undefined {
    const owners = this.network.withAddress(ip).filter((one) => one.hostname !== hostname)
    const addresses = owners.map(
      (one) =>
        !this.network.gap(one.hostname, linkTable) &&
        this.network.links(one.hostname).get(one.interface)?.macAddress,
    )
    const [first, ...others] = new Set(addresses)
    return first && others.length === 0 ? first : undefined
  }

  /** Whether a node chooses routes by more than the kernel's own rules do. */
  private hasRules(hostname: string): boolean {
    if (this.network.gap(hostname, ruleTable)) return false
    return this.network.rows(ruleTable, hostname).some((row) => !isDefaultRule(row))
  }
}
