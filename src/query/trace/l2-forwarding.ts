import { macTable } from '../../tables/l2/mac.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { linkTable } from '../../tables/link/link.ts'
import { isInRanges } from '../../text/parse/ranges.ts'
import {
  addPathWarning,
  dropReasons,
  markDropped,
  markUnknown,
  pathWarnings,
  unknownReasons,
} from './dispositions.ts'
import {
  appendHop,
  getLastHop,
  getPathMtu,
  limitMtu,
  markVisited,
  type PartialPath,
  type PathStream,
  type TracePath,
  updateLastHop,
} from './path.ts'
import type { NetworkSnapshot, PortRef, TraceInterface, VniMapping } from './snapshot.ts'

/** Ethernet 14, IP 20 or 40, UDP 8 and VXLAN 8 bytes. */
const getVxlanOverhead = (vtep: string) => (vtep.includes(':') ? 70 : 50)

/** Returns the VNI to which a VXLAN interface maps a VLAN. */
export function findVni(
  network: NetworkSnapshot,
  hostname: string,
  name: string,
  vlan: number | null,
): VniMapping | undefined {
  const mappings = network.vnis(hostname).filter((candidate) => candidate.interface === name)
  return (
    mappings.find((candidate) => candidate.vlan === vlan) ?? (mappings.length === 1 ? mappings[0] : undefined)
  )
}

/**
 * Returns the path after decapsulation, with its MTU reduced by the VXLAN overhead.
 * @param before the path up to the tunnel; `path` includes the underlay
 */
export function applyTunnelMtu(
  network: NetworkSnapshot,
  mapping: VniMapping,
  vtep: string,
  before: PartialPath,
  path: TracePath,
): PartialPath {
  const { end: _, ...passed } = path
  const [first, ...further] = passed.hops.slice(before.hops.length - 1)
  const findLocalMtu = (name: string | null) =>
    network.links(first!.hostname).get(name ?? '')?.mtu ?? Infinity
  const underlayMtu = Math.min(findLocalMtu(first!.outPort), getPathMtu({ hops: further }) ?? Infinity)
  const mtu = Math.min(underlayMtu - getVxlanOverhead(vtep), findLocalMtu(mapping.interface))
  const decapsulated = limitMtu(
    updateLastHop(passed, { inTunnel: mapping.vni, inRouterIf: null, inVrf: null }),
    mtu,
  )
  return mtu < (getPathMtu(before) ?? 0)
    ? addPathWarning(decapsulated, pathWarnings.create('tunnel-mtu', { vni: mapping.vni, mtu }))
    : decapsulated
}

export interface EthernetFrame {
  readonly mac: string
  /**
   * The bridges that this flood has visited. Each is visited once, because the number of paths through a
   * flooded network is exponential.
   */
  readonly flooded?: Set<string>
}

/** A path whose last hop owns the destination MAC address, on `interface`. */
export interface ArrivedPath extends PartialPath {
  readonly interface: string
}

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

  /**
   * Sends a frame from an interface of the current node, descending through virtual interfaces to a port.
   * @param vlan the tag; null if untagged
   */
  *transmit(
    name: string,
    vlan: number | null,
    frame: EthernetFrame,
    path: PartialPath,
  ): PathStream<TracePath | ArrivedPath> {
    const { hostname } = getLastHop(path)
    const device = this.network.links(hostname).get(name)
    if (!device) {
      yield markUnknown(path, unknownReasons.create('no-interface', { hostname, interface: name }))
      return
    }
    if (!device.isUp) {
      yield markDropped(path, dropReasons.create('interface-down', { hostname, interface: name }))
      return
    }
    const next = limitMtu(path, device.mtu)
    if (device.type === 'vlan' && device.parent !== null)
      yield* this.transmit(device.parent, Number(device.vlans[0]), frame, next)
    else if (device.type === 'macvlan' && device.parent !== null)
      yield* this.transmit(device.parent, vlan, frame, next)
    else if (device.type === 'bridge')
      yield* this.switchFrame(device, vlan ?? device.pvid, undefined, frame, next)
    else if (device.type === 'bond') yield* this.transmitOnBond(device, vlan, frame, next)
    else yield* this.transmitOnCable(device, vlan, frame, next)
  }

  /** Forwards a frame through a bridge of the current node. */
  private *switchFrame(
    bridge: TraceInterface,
    vlan: number | null,
    from: string | undefined,
    frame: EthernetFrame,
    path: PartialPath,
  ): PathStream<TracePath | ArrivedPath> {
    yield undefined
    const { hostname } = getLastHop(path)
    const visitKey = `${hostname} ${bridge.name} ${vlan} ${frame.mac}`
    if (frame.flooded?.has(visitKey)) return
    frame.flooded?.add(visitKey)
    const next = markVisited(path, visitKey)
    const blocker = this.network.findBlocker(hostname, linkTable, macTable)
    if (!next) yield markDropped(path, dropReasons.create('bridging-loop', { hostname, bridge: bridge.name }))
    else if (blocker) yield markUnknown(next, blocker)
    else {
      const localInterface = this.network.findMacOwner(bridge, vlan, frame.mac, hostname)
      const learned = this.network.findFdbEntry(hostname, bridge, vlan, frame.mac)
      const port = String(learned?.egressPort)
      if (localInterface !== undefined) yield { ...next, interface: localInterface }
      else if (learned?.origin) yield this.deliverToBridge(bridge, vlan, next)
      else if (typeof learned?.vtep === 'string')
        for (const vtep of learned.vtep.split(' ')) yield* this.encapsulate(port, vlan, vtep, frame, next)
      else if (!learned || learned.remote) yield* this.flood(bridge, vlan, from, frame, next)
      else if (port === from)
        yield markDropped(next, dropReasons.create('sent-back', { hostname, interface: port }))
      else yield* this.egressPort(port, vlan, frame, next)
    }
  }

  /** Delivers a frame addressed to the bridge itself to the SVI of its VLAN. */
  private deliverToBridge(
    bridge: TraceInterface,
    vlan: number | null,
    path: PartialPath,
  ): TracePath | ArrivedPath {
    if (vlan === null || vlan === bridge.pvid) return { ...path, interface: bridge.name }
    const { hostname } = getLastHop(path)
    const [svi] = this.network.findVlanInterfaces(hostname, bridge.name, vlan)
    if (svi?.isUp) return { ...path, interface: svi.name }
    const location = { hostname, interface: (svi ?? bridge).name }
    return markDropped(
      path,
      svi
        ? dropReasons.create('interface-down', location)
        : dropReasons.create('vlan-missing', { ...location, vlan }),
    )
  }

  /** Sends a frame from a bridge port, if the port is in the VLAN. */
  private *egressPort(
    name: string,
    vlan: number | null,
    frame: EthernetFrame,
    path: PartialPath,
  ): PathStream<TracePath | ArrivedPath> {
    const { hostname } = getLastHop(path)
    const port = this.network.links(hostname).get(name)
    const isVlanAware = this.network.isVlanAware(hostname, port?.master)
    if (port && vlan !== null && isVlanAware && !isInRanges(port.vlans, vlan))
      yield markDropped(path, dropReasons.create('vlan-missing', { hostname, interface: name, vlan }))
    // The PVID is also untagged on egress.
    else yield* this.transmit(name, vlan === port?.pvid ? null : vlan, frame, path)
  }

  /** Floods a frame to every port of the VLAN. Copies that do not reach the destination are not reported. */
  private *flood(
    bridge: TraceInterface,
    vlan: number | null,
    from: string | undefined,
    { mac: address, flooded }: EthernetFrame,
    path: PartialPath,
  ): PathStream<TracePath | ArrivedPath> {
    const { hostname } = getLastHop(path)
    const facts = { hostname, bridge: bridge.name, mac: address }
    const visitKey = `${hostname} ${bridge.name} ${vlan} ${address}`
    const frame = { mac: address, flooded: flooded ?? new Set([visitKey]) }
    const links = this.network.links(hostname)
    const isVlanAware = this.network.isVlanAware(hostname, bridge.name)
    const ports = [...links.values()].filter(
      (port) =>
        port.master === bridge.name &&
        port.name !== from &&
        port.isUp &&
        !this.network.isBlocked(hostname, port.name) &&
        (vlan === null || !isVlanAware || isInRanges(port.vlans, vlan)),
    )
    const next = addPathWarning(path, pathWarnings.create('flooded', facts))
    const reached: ArrivedPath[] = []
    let unknown: TracePath | undefined
    for (const result of this.floodPorts(ports, from, vlan, frame, next))
      if (!result) yield undefined
      else if ('interface' in result) reached.push(result)
      else if (result.end.verdict === 'unknown') unknown ??= result
    if (reached.length > 0) yield* reached
    else if (unknown) yield unknown
    else if (!flooded) yield markDropped(path, dropReasons.create('mac-nowhere', facts))
  }

  private *floodPorts(
    ports: readonly TraceInterface[],
    from: string | undefined,
    vlan: number | null,
    frame: EthernetFrame,
    path: PartialPath,
  ): PathStream<TracePath | ArrivedPath> {
    const { hostname } = getLastHop(path)
    const fromTunnel = from !== undefined && this.network.links(hostname).get(from)?.type === 'vxlan'
    const blocker = this.network.findBlocker(hostname, vxlanTable)
    for (const port of ports) {
      if (port.type !== 'vxlan') yield* this.egressPort(port.name, vlan, frame, path)
      // Split horizon: each VTEP replicates to all others itself.
      else if (fromTunnel) continue
      else if (blocker) yield markUnknown(path, blocker)
      else
        for (const vtep of findVni(this.network, hostname, port.name, vlan)?.floodList ?? [])
          yield* this.encapsulate(port.name, vlan, vtep, frame, path)
    }
  }

  /** Yields one path per node that the bond's members lead to: two for an MLAG pair. */
  private *transmitOnBond(
    bond: TraceInterface,
    vlan: number | null,
    frame: EthernetFrame,
    path: PartialPath,
  ): PathStream<TracePath | ArrivedPath> {
    const { hostname } = getLastHop(path)
    const links = this.network.links(hostname)
    const members = bond.active.flatMap((name) => links.get(name) ?? [])
    const peers = new Map(
      members.map((member) => [
        this.network.findLldpPeer({ hostname, interface: member.name })?.hostname,
        member,
      ]),
    )
    if (peers.size === 0)
      yield markDropped(path, dropReasons.create('interface-down', { hostname, interface: bond.name }))
    const next = this.network.listBondWarnings(hostname, bond).reduce(addPathWarning, path)
    for (const member of peers.values()) yield* this.transmitOnCable(member, vlan, frame, next)
  }

  private *transmitOnCable(
    port: TraceInterface,
    vlan: number | null,
    frame: EthernetFrame,
    path: PartialPath,
  ): PathStream<TracePath | ArrivedPath> {
    const localPort = { hostname: getLastHop(path).hostname, interface: port.name }
    const sent = updateLastHop(limitMtu(path, port.mtu), { outPort: port.name, outVlan: vlan })
    const lldpPeer = this.network.findLldpPeer(localPort)
    const ends = lldpPeer
      ? [lldpPeer]
      : this.network.inferPeers(localPort, frame.flooded ? undefined : frame.mac)
    if (ends.length === 0)
      yield markUnknown(sent, unknownReasons.create('no-cable', { ...localPort, mac: frame.mac }))
    const next = lldpPeer ? sent : addPathWarning(sent, pathWarnings.create('no-lldp', localPort))
    for (const end of ends) yield* this.arrive(port, end, vlan, frame, next)
  }

  /** Continues at the far end of the cable attached to `port`. */
  private *arrive(
    port: TraceInterface,
    end: PortRef,
    vlan: number | null,
    frame: EthernetFrame,
    path: PartialPath,
  ): PathStream<TracePath | ArrivedPath> {
    const blocker = this.network.findBlocker(end.hostname, linkTable)
    const peer = blocker ? undefined : this.network.resolvePort(end)
    const remotePort = { hostname: end.hostname, interface: peer?.name ?? end.interface }
    if (blocker) yield markUnknown(path, blocker)
    else if (!peer) yield markUnknown(path, unknownReasons.create('no-interface', remotePort))
    else if (!peer.isUp) yield markDropped(path, dropReasons.create('interface-down', remotePort))
    else {
      const [mtu, peerMtu] = [port.mtu ?? 0, peer.mtu ?? 0]
      const localPort = { hostname: getLastHop(path).hostname, interface: port.name }
      const facts = {
        ...localPort,
        mtu,
        peerHostname: remotePort.hostname,
        peerInterface: remotePort.interface,
        peerMtu,
      }
      const next = mtu === peerMtu ? path : addPathWarning(path, pathWarnings.create('mtu-differs', facts))
      const hop = { hostname: remotePort.hostname, inPort: remotePort.interface, inVlan: vlan }
      yield* this.receive(peer, vlan, frame, limitMtu(appendHop(next, hop), peer.mtu))
    }
  }

  /** Receives a frame on a port and passes it to a VLAN subinterface, bond or bridge. */
  private *receive(
    port: TraceInterface,
    tag: number | null,
    frame: EthernetFrame,
    path: PartialPath,
  ): PathStream<TracePath | ArrivedPath> {
    const { hostname } = getLastHop(path)
    const links = this.network.links(hostname)
    const master = port.master === null ? undefined : links.get(port.master)
    const location = { hostname, interface: port.name }
    // Linux matches subinterfaces before the bridge, so `peerlink.4094` bypasses the bridge of `peerlink`.
    const [subinterface] = tag === null ? [] : this.network.findVlanInterfaces(hostname, port.name, tag)
    if (subinterface) yield* this.receive(subinterface, null, frame, path)
    else if (master?.type === 'bond') yield* this.receive(master, tag, frame, path)
    else if (this.network.isBlocked(hostname, port.name))
      yield markDropped(path, dropReasons.create('blocked', location))
    else if (master?.type === 'bridge') {
      const isVlanAware = this.network.isVlanAware(hostname, master.name)
      const vlan = isVlanAware ? (tag ?? port.pvid) : tag
      if (isVlanAware && (vlan === null || !isInRanges(port.vlans, vlan)))
        yield markDropped(
          path,
          dropReasons.create('vlan-missing', { ...location, ...(vlan === null ? {} : { vlan }) }),
        )
      else yield* this.switchFrame(master, vlan, port.name, frame, path)
    } else if (tag !== null)
      yield markDropped(path, dropReasons.create('vlan-missing', { ...location, vlan: tag }))
    else {
      const localInterface = this.network.findMacOwner(port, null, frame.mac, hostname)
      if (localInterface !== undefined) yield { ...path, interface: localInterface }
      else yield markDropped(path, dropReasons.create('mac-elsewhere', { ...location, mac: frame.mac }))
    }
  }

  /** Sends a frame through a VXLAN tunnel and into the bridge of the remote VTEP. */
  private *encapsulate(
    name: string,
    vlan: number | null,
    vtep: string,
    frame: EthernetFrame,
    partial: PartialPath,
  ): PathStream<TracePath | ArrivedPath> {
    const { hostname } = getLastHop(partial)
    const blocker = this.network.findBlocker(hostname, vxlanTable)
    const vni = blocker ? undefined : findVni(this.network, hostname, name, vlan)
    if (blocker || !vni) {
      yield markUnknown(
        partial,
        blocker ?? unknownReasons.create('no-interface', { hostname, interface: name }),
      )
      return
    }
    const encapsulated = updateLastHop(partial, { outTunnel: vni.vni })
    for (const path of this.underlay(vtep, encapsulated)) {
      if (!path) yield undefined
      else if (path.end.verdict === 'delivered')
        yield* this.decapsulate(vni.vni, frame, applyTunnelMtu(this.network, vni, vtep, partial, path))
      else yield path
      if (frame.flooded && path?.end.verdict === 'delivered') return
    }
  }

  private *decapsulate(
    vni: number,
    frame: EthernetFrame,
    path: PartialPath,
  ): PathStream<TracePath | ArrivedPath> {
    const { hostname } = getLastHop(path)
    const blocker = this.network.findBlocker(hostname, linkTable, vxlanTable)
    if (blocker) {
      yield markUnknown(path, blocker)
      return
    }
    const mapping = this.network.vnis(hostname).find((result) => result.vni === vni)
    const links = this.network.links(hostname)
    const port = mapping && links.get(mapping.interface)
    if (!port) yield markDropped(path, dropReasons.create('vni-missing', { hostname, vni }))
    else if (!port.isUp)
      yield markDropped(path, dropReasons.create('interface-down', { hostname, interface: port.name }))
    else yield* this.receive(port, mapping.vlan === port.pvid ? null : mapping.vlan, frame, path)
  }
}
