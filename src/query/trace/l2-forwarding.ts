import { macTable } from '../../tables/l2/mac.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { linkTable } from '../../tables/link/link.ts'
import { isInRanges } from '../../text/parse/ranges.ts'
import { dropped, drops, gaps, open, remarked, remarks } from './dispositions.ts'
import { entering, here, noted, type Path, seenAt, type Trail, through, type Ways } from './path.ts'
import type { Link, Network, Port } from './snapshot.ts'
import { tunnelled, vniOf } from './tunnel.ts'

/** What a frame is sent to. */
export interface Frame {
  readonly mac: string
  /**
   * Where it has been flooded, as one flood. It comes to each bridge once: all ways through a flooded network
   * would be more than anybody can count.
   */
  readonly flooded?: Set<string>
}

/** The way of a frame that has come to the interface of that MAC address, at the last node. */
export interface Reached extends Trail {
  readonly interface: string
}

/** Ways by which a packet of a VTEP gets to another, through the network below. */
type Underlay = (vtep: string, trail: Trail) => Ways

/**
 * A frame's way from the interface by which a node sends it to the one that has its MAC address: over cables,
 * through bridges, VLANs, bonds and VXLAN tunnels, by what each switch has learned.
 */
export class Bridging {
  private readonly network: Network
  private readonly underlay: Underlay

  constructor(network: Network, underlay: Underlay) {
    this.network = network
    this.underlay = underlay
  }

  /**
   * Out of an interface of the node where it is; from virtual ones down to the port.
   * @param vlan its tag; null: none
   */
  *leave(name: string, vlan: number | null, frame: Frame, trail: Trail): Ways<Path | Reached> {
    const { hostname } = here(trail)
    const own = this.network.links(hostname).get(name)
    if (!own) {
      yield open(trail, gaps.create('no-interface', { hostname, interface: name }))
      return
    }
    if (!own.isUp) {
      yield dropped(trail, drops.create('interface-down', { hostname, interface: name }))
      return
    }
    const next = through(trail, own.mtu)
    if (own.type === 'vlan' && own.parent !== null)
      yield* this.leave(own.parent, Number(own.vlans[0]), frame, next)
    else if (own.type === 'macvlan' && own.parent !== null) yield* this.leave(own.parent, vlan, frame, next)
    else if (own.type === 'bridge') yield* this.bridged(own, vlan ?? own.pvid, undefined, frame, next)
    else if (own.type === 'bond') yield* this.bonded(own, vlan, frame, next)
    else yield* this.cable(own, vlan, frame, next)
  }

  /** Through a bridge of the node where it is. */
  private *bridged(
    bridge: Link,
    vlan: number | null,
    from: string | undefined,
    frame: Frame,
    trail: Trail,
  ): Ways<Path | Reached> {
    yield undefined
    const { hostname } = here(trail)
    const place = `${hostname} ${bridge.name} ${vlan} ${frame.mac}`
    if (frame.flooded?.has(place)) return
    frame.flooded?.add(place)
    const next = seenAt(trail, place)
    const gap = this.network.gap(hostname, linkTable, macTable)
    if (!next) yield dropped(trail, drops.create('bridging-loop', { hostname, bridge: bridge.name }))
    else if (gap) yield open(next, gap)
    else {
      const own = this.network.ownerOn(bridge, vlan, frame.mac, hostname)
      const learned = this.network.entryOf(hostname, bridge, vlan, frame.mac)
      const port = String(learned?.egressPort)
      if (own !== undefined) yield { ...next, interface: own }
      else if (learned?.origin) yield this.taken(bridge, vlan, next)
      else if (typeof learned?.vtep === 'string')
        for (const vtep of learned.vtep.split(' ')) yield* this.tunnel(port, vlan, vtep, frame, next)
      else if (!learned || learned.remote) yield* this.flood(bridge, vlan, from, frame, next)
      else if (port === from) yield dropped(next, drops.create('sent-back', { hostname, interface: port }))
      else yield* this.outOf(port, vlan, frame, next)
    }
  }

  /** What a bridge takes for its own node goes to the interface of its VLAN. */
  private taken(bridge: Link, vlan: number | null, trail: Trail): Path | Reached {
    if (vlan === null || vlan === bridge.pvid) return { ...trail, interface: bridge.name }
    const { hostname } = here(trail)
    const [own] = this.network.vlansOn(hostname, bridge.name, vlan)
    if (own?.isUp) return { ...trail, interface: own.name }
    const place = { hostname, interface: (own ?? bridge).name }
    return dropped(
      trail,
      own ? drops.create('interface-down', place) : drops.create('vlan-missing', { ...place, vlan }),
    )
  }

  /** Out of a port of a bridge, if that is in the VLAN. */
  private *outOf(name: string, vlan: number | null, frame: Frame, trail: Trail): Ways<Path | Reached> {
    const { hostname } = here(trail)
    const port = this.network.links(hostname).get(name)
    const isAware = this.network.isAware(hostname, port?.master)
    if (port && vlan !== null && isAware && !isInRanges(port.vlans, vlan))
      yield dropped(trail, drops.create('vlan-missing', { hostname, interface: name, vlan }))
    // The VLAN of untagged frames is untagged on its way out, too.
    else yield* this.leave(name, vlan === port?.pvid ? null : vlan, frame, trail)
  }

  /** To every port of the VLAN; what comes to nobody who has the address is of no interest. */
  private *flood(
    bridge: Link,
    vlan: number | null,
    from: string | undefined,
    { mac: address, flooded }: Frame,
    trail: Trail,
  ): Ways<Path | Reached> {
    const { hostname } = here(trail)
    const facts = { hostname, bridge: bridge.name, mac: address }
    const place = `${hostname} ${bridge.name} ${vlan} ${address}`
    const frame = { mac: address, flooded: flooded ?? new Set([place]) }
    const links = this.network.links(hostname)
    const isAware = this.network.isAware(hostname, bridge.name)
    const ports = [...links.values()].filter(
      (port) =>
        port.master === bridge.name &&
        port.name !== from &&
        port.isUp &&
        !this.network.isBlocked(hostname, port.name) &&
        (vlan === null || !isAware || isInRanges(port.vlans, vlan)),
    )
    const next = remarked(trail, remarks.create('flooded', facts))
    const reached: Reached[] = []
    let unknown: Path | undefined
    for (const one of this.floodedTo(ports, from, vlan, frame, next))
      if (!one) yield undefined
      else if ('interface' in one) reached.push(one)
      else if (one.end.verdict === 'unknown') unknown ??= one
    if (reached.length > 0) yield* reached
    else if (unknown) yield unknown
    else if (!flooded) yield dropped(trail, drops.create('mac-nowhere', facts))
  }

  private *floodedTo(
    ports: readonly Link[],
    from: string | undefined,
    vlan: number | null,
    frame: Frame,
    trail: Trail,
  ): Ways<Path | Reached> {
    const { hostname } = here(trail)
    const fromTunnel = from !== undefined && this.network.links(hostname).get(from)?.type === 'vxlan'
    const gap = this.network.gap(hostname, vxlanTable)
    for (const port of ports) {
      if (port.type !== 'vxlan') yield* this.outOf(port.name, vlan, frame, trail)
      // What came by a tunnel goes into no other: each VTEP floods to all others itself.
      else if (fromTunnel) continue
      else if (gap) yield open(trail, gap)
      else
        for (const vtep of vniOf(this.network, hostname, port.name, vlan)?.flooding ?? [])
          yield* this.tunnel(port.name, vlan, vtep, frame, trail)
    }
  }

  /** One way for each node to which the members of a bond lead: of an MLAG pair, two. */
  private *bonded(bond: Link, vlan: number | null, frame: Frame, trail: Trail): Ways<Path | Reached> {
    const { hostname } = here(trail)
    const links = this.network.links(hostname)
    const members = bond.active.flatMap((name) => links.get(name) ?? [])
    const peers = new Map(
      members.map((own) => [this.network.peerOf({ hostname, interface: own.name })?.hostname, own]),
    )
    if (peers.size === 0)
      yield dropped(trail, drops.create('interface-down', { hostname, interface: bond.name }))
    const next = this.network.lacking(hostname, bond).reduce(remarked, trail)
    for (const own of peers.values()) yield* this.cable(own, vlan, frame, next)
  }

  /** Over the cable at a port. */
  private *cable(port: Link, vlan: number | null, frame: Frame, trail: Trail): Ways<Path | Reached> {
    const own = { hostname: here(trail).hostname, interface: port.name }
    const gone = noted(through(trail, port.mtu), { outPort: port.name, outVlan: vlan })
    const heard = this.network.peerOf(own)
    const ends = heard ? [heard] : this.network.likelyPeers(own, frame.flooded ? undefined : frame.mac)
    if (ends.length === 0) yield open(gone, gaps.create('no-cable', { ...own, mac: frame.mac }))
    const next = heard ? gone : remarked(gone, remarks.create('no-lldp', own))
    for (const end of ends) yield* this.arrive(port, end, vlan, frame, next)
  }

  /** At the other end of the cable of `port`. */
  private *arrive(
    port: Link,
    end: Port,
    vlan: number | null,
    frame: Frame,
    trail: Trail,
  ): Ways<Path | Reached> {
    const gap = this.network.gap(end.hostname, linkTable)
    const peer = gap ? undefined : this.network.portCalled(end)
    const there = { hostname: end.hostname, interface: peer?.name ?? end.interface }
    if (gap) yield open(trail, gap)
    else if (!peer) yield open(trail, gaps.create('no-interface', there))
    else if (!peer.isUp) yield dropped(trail, drops.create('interface-down', there))
    else {
      const [mtu, peerMtu] = [port.mtu ?? 0, peer.mtu ?? 0]
      const own = { hostname: here(trail).hostname, interface: port.name }
      const facts = { ...own, mtu, peerHostname: there.hostname, peerInterface: there.interface, peerMtu }
      const next = mtu === peerMtu ? trail : remarked(trail, remarks.create('mtu-differs', facts))
      const hop = { hostname: there.hostname, inPort: there.interface, inVlan: vlan }
      yield* this.enter(peer, vlan, frame, through(entering(next, hop), peer.mtu))
    }
  }

  /** Into a port, or what it belongs to: a bond, a bridge; or into the interface of a VLAN on it. */
  private *enter(port: Link, tag: number | null, frame: Frame, trail: Trail): Ways<Path | Reached> {
    const { hostname } = here(trail)
    const links = this.network.links(hostname)
    const master = port.master === null ? undefined : links.get(port.master)
    const place = { hostname, interface: port.name }
    // Linux asks for it before the bridge: so `peerlink.4094` is beside the bridge that `peerlink` is in.
    const [ofVlan] = tag === null ? [] : this.network.vlansOn(hostname, port.name, tag)
    if (ofVlan) yield* this.enter(ofVlan, null, frame, trail)
    else if (master?.type === 'bond') yield* this.enter(master, tag, frame, trail)
    else if (this.network.isBlocked(hostname, port.name)) yield dropped(trail, drops.create('blocked', place))
    else if (master?.type === 'bridge') {
      const isAware = this.network.isAware(hostname, master.name)
      const vlan = isAware ? (tag ?? port.pvid) : tag
      if (isAware && (vlan === null || !isInRanges(port.vlans, vlan)))
        yield dropped(trail, drops.create('vlan-missing', { ...place, ...(vlan === null ? {} : { vlan }) }))
      else yield* this.bridged(master, vlan, port.name, frame, trail)
    } else if (tag !== null) yield dropped(trail, drops.create('vlan-missing', { ...place, vlan: tag }))
    else {
      const own = this.network.ownerOn(port, null, frame.mac, hostname)
      if (own !== undefined) yield { ...trail, interface: own }
      else yield dropped(trail, drops.create('mac-elsewhere', { ...place, mac: frame.mac }))
    }
  }

  /** Through a tunnel to another VTEP, and there into the bridge. */
  private *tunnel(
    name: string,
    vlan: number | null,
    vtep: string,
    frame: Frame,
    trail: Trail,
  ): Ways<Path | Reached> {
    const { hostname } = here(trail)
    const gap = this.network.gap(hostname, vxlanTable)
    const own = gap ? undefined : vniOf(this.network, hostname, name, vlan)
    if (gap || !own) {
      yield open(trail, gap ?? gaps.create('no-interface', { hostname, interface: name }))
      return
    }
    const begun = noted(trail, { outTunnel: own.vni })
    for (const path of this.underlay(vtep, begun)) {
      if (!path) yield undefined
      else if (path.end.verdict === 'delivered')
        yield* this.emerge(own.vni, frame, tunnelled(this.network, own, vtep, trail, path))
      else yield path
      if (frame.flooded && path?.end.verdict === 'delivered') return
    }
  }

  /** Out of a tunnel, at the node where it is. */
  private *emerge(vni: number, frame: Frame, trail: Trail): Ways<Path | Reached> {
    const { hostname } = here(trail)
    const gap = this.network.gap(hostname, linkTable, vxlanTable)
    if (gap) {
      yield open(trail, gap)
      return
    }
    const own = this.network.vnis(hostname).find((one) => one.vni === vni)
    const links = this.network.links(hostname)
    const port = own && links.get(own.interface)
    if (!port) yield dropped(trail, drops.create('vni-missing', { hostname, vni }))
    else if (!port.isUp)
      yield dropped(trail, drops.create('interface-down', { hostname, interface: port.name }))
    else yield* this.enter(port, own.vlan === port.pvid ? null : own.vlan, frame, trail)
  }
}
