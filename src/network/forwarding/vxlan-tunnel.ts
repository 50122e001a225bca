import { parsePrefix } from '../../base/text/net/ip.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { TraceInterface } from '../cabling/ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import type { VniMapping } from './network-tables.ts'
import { type Packet, VXLAN_UDP_PORT } from './packet.ts'
import {
  getLastHop,
  getPathMtu,
  lowerLastHopMtu,
  type PartialPath,
  type PathStream,
  type TracePath,
  updateLastHop,
} from './path.ts'
import {
  addPathWarning,
  markDropped,
  markNotProvided,
  markUntraceable,
  pathWarnings,
  untraceableReasons,
} from './path-outcomes.ts'

/**
 * Routes an encapsulated packet from the last hop of a path.
 * @param ttl that of the outer packet, if it is known
 */
export type Underlay = (vrf: string, packet: Packet, path: PartialPath, ttl: number | undefined) => PathStream

/** A path whose last hop has decapsulated the frame, and receives it on `port` with this VLAN tag. */
export interface TunnelExit {
  readonly path: PartialPath
  readonly port: TraceInterface
  readonly tag: number | null
  readonly mapping: VniMapping
}

/** Follows a frame from one VXLAN interface through the underlay to that of a remote VTEP. */
export class VxlanTunnels {
  private readonly network: ForwardingView
  private readonly underlay: Underlay

  constructor(network: ForwardingView, underlay: Underlay) {
    this.network = network
    this.underlay = underlay
  }

  /** Returns the VNI to which a VXLAN interface maps a VLAN. */
  findVni(hostname: string, name: string, vlan: number | null): VniMapping | undefined {
    const vnis = this.network.vnis(hostname).filter((mapping) => mapping.interface === name)
    // A vendor's VTEP is in every VLAN, and carries only those that it maps.
    const isDedicated = vnis.length === 1 && !this.network.isPolled(hostname)
    return vnis.find((mapping) => mapping.vlan === vlan) ?? (isDedicated ? vnis[0] : undefined)
  }

  /**
   * Returns the VTEP to which a routed VXLAN interface sends a frame, if its configuration shows that. The
   * overlays of containers have no remote, and choose the VTEP in other ways.
   *
   * Example: tun0 on r1 has the remote 172.31.0.1 and no bridge, and r2 has both that address and the MAC.
   */
  findFarEnd(hostname: string, port: TraceInterface, mac: string): string | undefined {
    const { network } = this
    const remotes = this.listRemotes(hostname, port)
    if (remotes.length === 0) return undefined
    const owner = network.findPortsByMac(mac).find((one) => one.hostname !== hostname)
    if (!owner || network.findBlocker(owner.hostname, vxlanTable)) return undefined
    const far = network.vnis(owner.hostname).find((one) => one.interface === owner.interface)
    const isOwners = (ip: string) =>
      ip === far?.vtepIp || network.findPortsByIp(ip).some((one) => one.hostname === owner.hostname)
    return far && remotes.find(isOwners)
  }

  /** Returns the only remote of a routed VXLAN interface, if no monitored node has that address. */
  findUnmonitoredEnd(hostname: string, port: TraceInterface): string | undefined {
    const [remote, further] = this.listRemotes(hostname, port)
    if (remote === undefined || further !== undefined || !parsePrefix(remote)) return undefined
    return this.network.mayOwnAddress(remote) ? undefined : remote
  }

  private listRemotes(hostname: string, port: TraceInterface): readonly string[] {
    const { network } = this
    if (this.isBridged(hostname, port.name)) return []
    if (network.isPolled(hostname) || network.findBlocker(hostname, vxlanTable)) return []
    const mapping = this.findVni(hostname, port.name, null)
    if (!mapping?.listsAllVteps) return []
    if (mapping.floodList.length > 0) return mapping.floodList
    const [link] = network.findRows(linkTable, hostname, 'interface', port.name)
    return typeof link?.remote === 'string' ? [link.remote] : []
  }

  private isBridged(hostname: string, name: string): boolean {
    const links = this.network.links(hostname)
    const master = links.get(name)?.master
    return typeof master === 'string' && links.get(master)?.type !== 'vrf'
  }

  /** True if an ARP or NDP request neither gets to a VTEP nor is answered on its behalf. */
  omitsBroadcasts(hostname: string, name: string, vlan: number | null, vtep: string): boolean {
    const { network } = this
    if (network.isPolled(hostname) || network.findBlocker(hostname, vxlanTable)) return false
    const mapping = this.findVni(hostname, name, vlan)
    const isSuppressed =
      this.isBridged(hostname, name) && network.settings.get(hostname, name).neighborSuppression !== false
    const listOwners = (ip: string) => network.findPortsByIp(ip).map((port) => port.hostname)
    // The list may have another address of that node, or a replicator.
    const isOther = (ip: string) =>
      listOwners(ip).length > 0 && !listOwners(ip).some((owner) => listOwners(vtep).includes(owner))
    return (
      !isSuppressed &&
      mapping?.listsAllVteps === true &&
      !mapping.floodList.includes(vtep) &&
      mapping.floodList.every(isOther)
    )
  }

  *traverse(
    name: string,
    vlan: number | null,
    vtep: string,
    path: PartialPath,
  ): PathStream<TracePath | TunnelExit> {
    const { hostname } = getLastHop(path)
    const blocker = this.network.findBlocker(hostname, vxlanTable)
    const mapping = blocker ? undefined : this.findVni(hostname, name, vlan)
    if (mapping) yield* this.carry(mapping, vtep, path)
    else if (!blocker && this.network.isPolled(hostname))
      yield markNotProvided(path, hostname, `a VNI for VLAN ${vlan}`)
    else
      yield markUntraceable(
        path,
        blocker ?? untraceableReasons.create('no-interface', { hostname, interface: name }),
      )
  }

  /** Like `traverse`, for a known VNI of the last hop. */
  *carry(mapping: VniMapping, vtep: string, path: PartialPath): PathStream<TracePath | TunnelExit> {
    const { hostname } = getLastHop(path)
    const { vni, vtepIp, interface: name } = mapping
    const tunnel = { source: vtepIp, destination: vtep, vni, hopIndex: path.hops.length - 1 }
    const entered = { ...updateLastHop(path, { outTunnel: vni }), tunnels: [...path.tunnels, tunnel] }
    if (vtepIp !== undefined && this.lacksAddress(hostname, vtepIp)) {
      yield markDropped(entered, 'vtep-address-missing', { hostname, vni, ip: vtepIp })
      return
    }
    const settings = this.network.settings.get(hostname, name)
    const usualTtl = vtep.includes(':') ? undefined : settings.ipv4Ttl
    const ttl = Number(settings.ttl) || Number(usualTtl) || undefined
    const vrf = this.network.links(hostname).get(String(settings.underlay))?.vrf ?? 'default'
    const packet = { source: vtepIp, destination: vtep, udpPort: Number(settings.udpPort) || VXLAN_UDP_PORT }
    for (const outer of this.underlay(vrf, packet, entered, ttl)) {
      if (outer?.end.verdict !== 'delivered') yield outer
      else if (ttl !== undefined && countRouters(outer, path) >= ttl)
        yield markDropped(entered, 'tunnel-ttl', { hostname, vni, ttl, ip: vtep })
      else yield this.decapsulate(hostname, mapping, this.applyTunnelMtu(mapping, vtep, path, outer))
    }
  }

  /** The kernel sends nothing from a source address that the node does not have. */
  private lacksAddress(hostname: string, ip: string): boolean {
    if (this.network.isPolled(hostname) || this.network.findBlocker(hostname, addressTable)) return false
    return !this.network
      .rows(addressTable, hostname)
      .some(({ address }) => String(address).startsWith(`${ip}/`))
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
      mtu === Infinity ? null : mtu,
    )
    if (mtu >= (getPathMtu(before) ?? 0)) return inner
    return addPathWarning(inner, pathWarnings.create('tunnel-mtu', { vni: mapping.vni, mtu }))
  }

  private decapsulate(sender: string, sent: VniMapping, path: PartialPath): TracePath | TunnelExit {
    const { hostname } = getLastHop(path)
    const { vni } = sent
    const blocker = this.network.findBlocker(hostname, linkTable, vxlanTable)
    if (blocker) return markUntraceable(path, blocker)
    const mapping = this.network.vnis(hostname).find((other) => other.vni === vni)
    const port = mapping && this.network.links(hostname).get(mapping.interface)
    if (mapping && !port && this.network.isPolled(hostname))
      return markNotProvided(path, hostname, `an interface by the name ${mapping.interface}`)
    if (!port) return markDropped(path, 'vni-missing', { hostname, vni })
    if (!port.isUp) return markDropped(path, 'interface-down', { hostname, interface: port.name })
    const { udpPort: sentTo } = this.network.settings.get(sender, sent.interface)
    const { udpPort } = this.network.settings.get(hostname, port.name)
    if (typeof sentTo !== 'number' || typeof udpPort !== 'number' || sentTo === udpPort)
      return { path, port, mapping, tag: mapping.vlan === port.pvid ? null : mapping.vlan }
    // The reason names the end that deviates from the standard first, whichever way the packet travels.
    const ends = [[hostname, udpPort] as const, [sender, sentTo] as const]
    const [odd, peer] = udpPort === VXLAN_UDP_PORT ? ends.reverse() : ends
    const facts = { hostname: odd![0], vni, port: odd![1], peerHostname: peer![0], peerPort: peer![1] }
    return markDropped(path, 'vxlan-port', facts)
  }
}

/** Counts the nodes between the two VTEPs that decrement the TTL. */
const countRouters = (outer: PartialPath, before: PartialPath) =>
  outer.hops.slice(before.hops.length, -1).filter(({ inRouterIf }) => inRouterIf !== null).length
