import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { linkTable } from '../../tables/link/link.ts'
import { isInRanges } from '../../text/parse/number-ranges.ts'
import {
  appendHop,
  getLastHop,
  getPathMtu,
  lowerLastHopMtu,
  markVisited,
  type PartialPath,
  type PathStream,
  type TracePath,
  updateLastHop,
} from './path.ts'
import {
  addPathWarning,
  markDropped,
  markUntraceable,
  pathWarnings,
  untraceableReasons,
} from './path-outcomes.ts'
import type { NetworkSnapshot, PortRef, TraceInterface, VniMapping } from './snapshot.ts'

interface Frame {
  readonly mac: string
  /**
   * The bridges that this flood has visited. Each is visited once, because the number of paths through a
   * flooded network is exponential.
   */
  readonly flooded?: Set<string>
}

/** A path whose last hop owns the destination MAC address, on `interface`. */
export interface L2DeliveredPath extends PartialPath {
  readonly interface: string
}

type L2Stream = PathStream<TracePath | L2DeliveredPath>
/** A VLAN ID; null if untagged. */
type Tag = number | null

/** Routes an encapsulated packet to a remote VTEP. */
type Underlay = (vtep: string, path: PartialPath) => PathStream

/**
 * Follows a frame from the sending interface to the owner of its destination MAC address: across cables,
 * bridges, VLANs, bonds and VXLAN tunnels, using each switch's FDB.
 */
export class L2Forwarder {
  private readonly network: NetworkSnapshot
  private readonly underlay: Underlay

  constructor(network: NetworkSnapshot, underlay: Underlay) {
    this.network = network
    this.underlay = underlay
  }

  /** Sends a frame from an interface of the current node, descending through virtual interfaces to a port. */
  *transmit(name: string, vlan: Tag, frame: Frame, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    const device = this.network.links(hostname).get(name)
    const next = lowerLastHopMtu(path, device?.mtu ?? null)
    if (!device)
      yield markUntraceable(path, untraceableReasons.create('no-interface', { hostname, interface: name }))
    else if (!device.isUp) yield markDropped(path, 'interface-down', { hostname, interface: name })
    else if (device.type === 'vlan' && device.parent !== null)
      yield* this.transmit(device.parent, Number(device.vlans[0]), frame, next)
    else if (device.type === 'macvlan' && device.parent !== null)
      yield* this.transmit(device.parent, vlan, frame, next)
    else if (device.type === 'bridge') yield* this.forward(device, vlan ?? device.pvid, frame, next)
    else if (device.type === 'bond') yield* this.transmitOnBond(device, vlan, frame, next)
    else yield* this.transmitOnCable(device, vlan, frame, next)
  }

  /** Forwards a frame through a bridge of the current node. `from` is the ingress port, if any. */
  private *forward(
    bridge: TraceInterface,
    vlan: Tag,
    frame: Frame,
    path: PartialPath,
    from?: string,
  ): L2Stream {
    yield undefined
    const { hostname } = getLastHop(path)
    const visitKey = `${hostname} ${bridge.name} ${vlan} ${frame.mac}`
    if (frame.flooded?.has(visitKey)) return
    frame.flooded?.add(visitKey)
    const next = markVisited(path, visitKey)
    const blocker = this.network.findBridgingBlocker(frame.mac, hostname)
    if (!next) yield markDropped(path, 'bridging-loop', { hostname, bridge: bridge.name })
    else if (blocker) yield markUntraceable(next, blocker)
    else {
      const localInterface = this.network.findMacOwner(bridge, vlan, frame.mac, hostname)
      const learned = this.network.findFdbEntry(hostname, bridge, vlan, frame.mac)
      const port = String(learned?.egressPort)
      if (localInterface !== undefined) yield { ...next, interface: localInterface }
      else if (learned?.origin) yield this.deliverToBridge(bridge, vlan, next)
      else if (typeof learned?.vtep === 'string')
        for (const vtep of learned.vtep.split(' ')) yield* this.encapsulate(port, vlan, vtep, frame, next)
      else if (!learned || learned.remote) yield* this.flood(bridge, vlan, frame, next, from)
      else if (port === from) yield markDropped(next, 'sent-back', { hostname, interface: port })
      else yield* this.egressPort(port, vlan, frame, next)
    }
  }

  /** Delivers a frame addressed to the bridge itself to the SVI of its VLAN. */
  private deliverToBridge(bridge: TraceInterface, vlan: Tag, path: PartialPath): TracePath | L2DeliveredPath {
    if (vlan === null || vlan === bridge.pvid) return { ...path, interface: bridge.name }
    const { hostname } = getLastHop(path)
    const [svi] = this.network.findVlanInterfaces(hostname, bridge.name, vlan)
    if (svi?.isUp) return { ...path, interface: svi.name }
    const location = { hostname, interface: (svi ?? bridge).name }
    if (svi) return markDropped(path, 'interface-down', location)
    return markDropped(path, 'vlan-missing', { ...location, vlan })
  }

  /** Sends a frame from a bridge port, if the port is in the VLAN. */
  private *egressPort(name: string, vlan: Tag, frame: Frame, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    const port = this.network.links(hostname).get(name)
    const isVlanAware = this.network.isVlanAware(hostname, port?.master)
    if (port && vlan !== null && isVlanAware && !isInRanges(port.vlans, vlan))
      yield markDropped(path, 'vlan-missing', { hostname, interface: name, vlan })
    // The PVID is also untagged on egress.
    else yield* this.transmit(name, vlan === port?.pvid ? null : vlan, frame, path)
  }

  /** Floods a frame to every port of the VLAN. Copies that do not reach the destination are not reported. */
  private *flood(
    bridge: TraceInterface,
    vlan: Tag,
    frame: Frame,
    path: PartialPath,
    from?: string,
  ): L2Stream {
    const { mac, flooded } = frame
    const { hostname } = getLastHop(path)
    const facts = { hostname, bridge: bridge.name, mac }
    const copy = { mac, flooded: flooded ?? new Set([`${hostname} ${bridge.name} ${vlan} ${mac}`]) }
    const links = this.network.links(hostname)
    const isVlanAware = this.network.isVlanAware(hostname, bridge.name)
    const isFromTunnel = from !== undefined && links.get(from)?.type === 'vxlan'
    const ports = [...links.values()].filter(
      (port) =>
        port.master === bridge.name &&
        port.name !== from &&
        port.isUp &&
        // Split horizon: each VTEP replicates to all others itself.
        !(isFromTunnel && port.type === 'vxlan') &&
        !this.network.isBlocked(hostname, port.name) &&
        (vlan === null || !isVlanAware || isInRanges(port.vlans, vlan)),
    )
    const next = addPathWarning(path, pathWarnings.create('flooded', facts))
    const reached: L2DeliveredPath[] = []
    let unknown: TracePath | undefined
    for (const result of this.floodPorts(ports, vlan, copy, next))
      if (!result) yield undefined
      else if ('interface' in result) reached.push(result)
      else if (result.end.verdict === 'unknown') unknown ??= result
    if (reached.length > 0) yield* reached
    else if (unknown) yield unknown
    else if (!flooded) yield markDropped(path, 'mac-nowhere', facts)
  }

  private *floodPorts(
    ports: readonly TraceInterface[],
    vlan: Tag,
    frame: Frame,
    path: PartialPath,
  ): L2Stream {
    const { hostname } = getLastHop(path)
    const blocker = this.network.findBlocker(hostname, vxlanTable)
    for (const port of ports) {
      if (port.type !== 'vxlan') yield* this.egressPort(port.name, vlan, frame, path)
      else if (blocker) yield markUntraceable(path, blocker)
      else
        for (const vtep of this.findVni(hostname, port.name, vlan)?.floodList ?? [])
          yield* this.encapsulate(port.name, vlan, vtep, frame, path)
    }
  }

  /** Yields one path per node that the bond's members lead to: two for an MLAG pair. */
  private *transmitOnBond(bond: TraceInterface, vlan: Tag, frame: Frame, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    const links = this.network.links(hostname)
    const members = bond.active.flatMap((name) => links.get(name) ?? [])
    const findPeer = (name: string) => this.network.findLldpPeer({ hostname, interface: name })?.hostname
    const peers = new Map(members.map((member) => [findPeer(member.name), member]))
    if (peers.size === 0) yield markDropped(path, 'interface-down', { hostname, interface: bond.name })
    const next = this.network.listBondWarnings(hostname, bond).reduce(addPathWarning, path)
    for (const member of peers.values()) yield* this.transmitOnCable(member, vlan, frame, next)
  }

  private *transmitOnCable(port: TraceInterface, vlan: Tag, frame: Frame, path: PartialPath): L2Stream {
    const localPort = { hostname: getLastHop(path).hostname, interface: port.name }
    const sent = updateLastHop(lowerLastHopMtu(path, port.mtu), { outPort: port.name, outVlan: vlan })
    const lldpPeer = this.network.findLldpPeer(localPort)
    const destinationMac = frame.flooded ? undefined : frame.mac
    const ends = lldpPeer ? [lldpPeer] : this.network.inferPeers(localPort, destinationMac)
    if (ends.length === 0)
      yield markUntraceable(sent, untraceableReasons.create('no-cable', { ...localPort, mac: frame.mac }))
    const next = lldpPeer ? sent : addPathWarning(sent, pathWarnings.create('no-lldp', localPort))
    for (const end of ends) yield* this.arrive(port, end, vlan, frame, next)
  }

  /** Continues at the far end of the cable attached to `port`. */
  private *arrive(port: TraceInterface, end: PortRef, vlan: Tag, frame: Frame, path: PartialPath): L2Stream {
    const blocker = this.network.findBlocker(end.hostname, linkTable)
    const peer = blocker ? undefined : this.network.resolvePort(end)
    const remotePort = { hostname: end.hostname, interface: peer?.name ?? end.interface }
    if (blocker) yield markUntraceable(path, blocker)
    else if (!peer) yield markUntraceable(path, untraceableReasons.create('no-interface', remotePort))
    else if (!peer.isUp) yield markDropped(path, 'interface-down', remotePort)
    else {
      const [mtu, peerMtu] = [port.mtu ?? 0, peer.mtu ?? 0]
      const localPort = { hostname: getLastHop(path).hostname, interface: port.name }
      const facts = { ...localPort, mtu, peerHostname: end.hostname, peerInterface: peer.name, peerMtu }
      const next = mtu === peerMtu ? path : addPathWarning(path, pathWarnings.create('mtu-differs', facts))
      const hop = { hostname: remotePort.hostname, inPort: remotePort.interface, inVlan: vlan }
      yield* this.receive(peer, vlan, frame, lowerLastHopMtu(appendHop(next, hop), peer.mtu))
    }
  }

  /** Receives a frame on a port and passes it to a VLAN subinterface, bond or bridge. */
  private *receive(port: TraceInterface, tag: Tag, frame: Frame, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    const links = this.network.links(hostname)
    const master = port.master === null ? undefined : links.get(port.master)
    const location = { hostname, interface: port.name }
    // Linux matches subinterfaces before the bridge, so `peerlink.4094` bypasses the bridge of `peerlink`.
    const [subinterface] = tag === null ? [] : this.network.findVlanInterfaces(hostname, port.name, tag)
    if (subinterface) yield* this.receive(subinterface, null, frame, path)
    else if (master?.type === 'bond') yield* this.receive(master, tag, frame, path)
    else if (this.network.isBlocked(hostname, port.name)) yield markDropped(path, 'blocked', location)
    else if (master?.type === 'bridge') {
      const isVlanAware = this.network.isVlanAware(hostname, master.name)
      const vlan = isVlanAware ? (tag ?? port.pvid) : tag
      if (isVlanAware && (vlan === null || !isInRanges(port.vlans, vlan)))
        yield markDropped(path, 'vlan-missing', { ...location, ...(vlan === null ? {} : { vlan }) })
      else yield* this.forward(master, vlan, frame, path, port.name)
    } else if (tag !== null) yield markDropped(path, 'vlan-missing', { ...location, vlan: tag })
    else {
      const localInterface = this.network.findMacOwner(port, null, frame.mac, hostname)
      if (localInterface !== undefined) yield { ...path, interface: localInterface }
      else yield markDropped(path, 'mac-elsewhere', { ...location, mac: frame.mac })
    }
  }

  /** Sends a frame through a VXLAN tunnel and into the bridge of the remote VTEP. */
  private *encapsulate(name: string, vlan: Tag, vtep: string, frame: Frame, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    const blocker = this.network.findBlocker(hostname, vxlanTable)
    const mapping = blocker ? undefined : this.findVni(hostname, name, vlan)
    if (!mapping) {
      yield markUntraceable(
        path,
        blocker ?? untraceableReasons.create('no-interface', { hostname, interface: name }),
      )
      return
    }
    for (const outer of this.underlay(vtep, updateLastHop(path, { outTunnel: mapping.vni }))) {
      if (outer?.end.verdict !== 'delivered') yield outer
      else {
        yield* this.decapsulate(mapping.vni, frame, this.applyTunnelMtu(mapping, vtep, path, outer))
        if (frame.flooded) return
      }
    }
  }

  /** Returns the VNI to which a VXLAN interface maps a VLAN. */
  private findVni(hostname: string, name: string, vlan: Tag): VniMapping | undefined {
    const vnis = this.network.vnis(hostname).filter((mapping) => mapping.interface === name)
    return vnis.find((mapping) => mapping.vlan === vlan) ?? (vnis.length === 1 ? vnis[0] : undefined)
  }

  /** Lowers the MTU by the VXLAN overhead. `before` ends at the tunnel; `outer` includes the underlay. */
  private applyTunnelMtu(mapping: VniMapping, vtep: string, before: PartialPath, outer: TracePath) {
    const { end: _, ...path } = outer
    const [ingress, ...hops] = path.hops.slice(before.hops.length - 1)
    const findMtu = (name: string) => this.network.links(ingress!.hostname).get(name)?.mtu ?? Infinity
    const underlayMtu = Math.min(findMtu(ingress!.outPort ?? ''), getPathMtu({ hops }) ?? Infinity)
    // Ethernet 14, IP 20 or 40, UDP 8 and VXLAN 8 bytes.
    const mtu = Math.min(underlayMtu - (vtep.includes(':') ? 70 : 50), findMtu(mapping.interface))
    const inner = lowerLastHopMtu(
      updateLastHop(path, { inTunnel: mapping.vni, inRouterIf: null, inVrf: null }),
      mtu,
    )
    if (mtu >= (getPathMtu(before) ?? 0)) return inner
    return addPathWarning(inner, pathWarnings.create('tunnel-mtu', { vni: mapping.vni, mtu }))
  }

  private *decapsulate(vni: number, frame: Frame, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    const blocker = this.network.findBlocker(hostname, linkTable, vxlanTable)
    const mapping = blocker ? undefined : this.network.vnis(hostname).find((other) => other.vni === vni)
    const port = mapping && this.network.links(hostname).get(mapping.interface)
    if (blocker) yield markUntraceable(path, blocker)
    else if (!port) yield markDropped(path, 'vni-missing', { hostname, vni })
    else if (!port.isUp) yield markDropped(path, 'interface-down', { hostname, interface: port.name })
    else yield* this.receive(port, mapping.vlan === port.pvid ? null : mapping.vlan, frame, path)
  }
}
