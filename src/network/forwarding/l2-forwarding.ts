import { parsePrefix } from '../../base/text/net/ip.ts'
import { isManagementPort } from '../../base/text/net/management-port.ts'
import { isInRanges } from '../../base/text/parse/number-ranges.ts'
import type { Row } from '../../tables/core/table.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { evpnTable } from '../../tables/routing/evpn.ts'
import { formatPort, type PortRef, type TraceInterface } from '../cabling/ports.ts'
import { IMPLICIT_BRIDGE } from '../state/polled-links.ts'
import {
  type EndedPath,
  explainFlood,
  findEgressDrop,
  findFloodingDrop,
  findPortStateDrop,
  isBystander,
  isLeaving,
  isMisplaced,
} from './bridge-ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import {
  appendHop,
  getLastHop,
  lowerLastHopMtu,
  markVisited,
  type PartialPath,
  type PathStop,
  type PathStream,
  type TracePath,
  toTunnelVisit,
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
import {
  findAnsweringMac,
  findRoutedVni,
  hasMac,
  isFloodedByPeer,
  isPeerLink,
  type RoutedVni,
} from './polled-switch.ts'
import { crossSwitch } from './switch-gap.ts'
import { type TunnelExit, type Underlay, VxlanTunnels } from './vxlan-tunnel.ts'

export interface Frame {
  readonly mac: string
  /** The sender's MAC address, if it is known. */
  readonly source: string | null
  /** The next hop that `mac` stands for, if the frame is routed. */
  readonly ip?: string
  /** Set if the sender has yet to resolve `ip`, with a broadcast. */
  readonly isUnresolved?: boolean
  /** Set if the last bridge has not learned the destination, so the next node need not be its owner. */
  readonly isGuess?: boolean
  /**
   * The bridges that this flood has visited. Each is visited once, because the number of paths through a
   * flooded network is exponential.
   */
  readonly flooded?: Set<string>
}

/** A path whose last hop owns the destination MAC address, on `interface`. */
export interface L2DeliveredPath extends PartialPath {
  readonly interface: string
  /** Set if it is not the VRF of the interface, as for a VTEP with several L3 VNIs. */
  readonly vrf?: string
  /** Set if the interface accepts only some source addresses. Returns why it refuses one. */
  readonly checkSource?: (source: string | undefined) => PathStop | undefined
}

export type L2Stream = PathStream<EndedPath | L2DeliveredPath>
/** A VLAN ID; null if untagged. */
type Tag = number | null

/**
 * Follows a frame from the sending interface to the owner of its destination MAC address: across cables,
 * bridges, VLANs, bonds and VXLAN tunnels, using each switch's FDB.
 */
export class L2Forwarder {
  private readonly network: ForwardingView
  private readonly tunnels: VxlanTunnels

  constructor(network: ForwardingView, underlay: Underlay) {
    this.network = network
    this.tunnels = new VxlanTunnels(network, underlay)
  }

  /** Sends a frame from an interface of the current node, descending through virtual interfaces to a port. */
  *transmit(name: string, vlan: Tag, frame: Frame, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    const device = this.network.links(hostname).get(name)
    const next = this.enqueue(name, lowerLastHopMtu(path, device?.mtu ?? null))
    if (!device)
      yield markUntraceable(path, untraceableReasons.create('no-interface', { hostname, interface: name }))
    else if (!device.isUp) yield markDropped(path, 'interface-down', { hostname, interface: name })
    else if ('end' in next) yield next
    else if (device.type === 'openvswitch' || device.type === 'team')
      yield markNotModeled(path, name, device.type)
    else if (
      device.type === 'vlan' &&
      this.network.isPolled(hostname) &&
      (device.parent === null || device.vlans.length === 0)
    )
      if (device.parent !== null && name.endsWith('.0'))
        // Junos calls the untagged part of a port its unit 0.
        yield* this.transmit(device.parent, null, frame, next)
      else yield markNotProvided(path, hostname, `the VLAN or the ports of ${name}`)
    else if (device.type === 'vlan' && device.parent !== null)
      yield* this.transmit(device.parent, Number(device.vlans[0]), frame, next)
    else if (device.type === 'macvlan' && device.parent !== null)
      yield* this.transmit(device.parent, vlan, frame, next)
    else if (device.type === 'bridge') yield* this.forward(device, vlan ?? device.pvid, frame, next)
    else if (device.type === 'bond') yield* this.transmitOnBond(device, vlan, frame, next)
    else if (device.type === 'vxlan' && vlan === null) yield* this.transmitOnVxlan(device, frame, next)
    else yield* this.transmitOnCable(device, vlan, frame, next)
  }

  private *transmitOnVxlan(port: TraceInterface, frame: Frame, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    const vtep = this.tunnels.findFarEnd(hostname, port, frame.mac)
    if (vtep === undefined) return yield* this.transmitToUnknownVtep(port, frame, path)
    const entered = markVisited(path, toTunnelVisit({ hostname, interface: port.name }))
    if (!entered) return yield markDropped(path, 'tunnel-loop', { hostname, interface: port.name, ip: vtep })
    // A packet that has left the tunnel may enter it again.
    for (const result of this.tunnel(port.name, null, vtep, frame, entered))
      yield result && { ...result, visited: path.visited }
  }

  /** The interface is like a port without LLDP, unless its outer packets are certain to be dropped. */
  private *transmitToUnknownVtep(port: TraceInterface, frame: Frame, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    const vtep = this.tunnels.findUnmonitoredEnd(hostname, port)
    if (vtep && frame.isUnresolved && this.tunnels.omitsBroadcasts(hostname, port.name, null, vtep))
      return yield markDropped(path, 'not-flooded', { hostname, interface: port.name, ip: vtep })
    const entered = vtep && markVisited(path, toTunnelVisit({ hostname, interface: port.name }))
    const drops: TracePath[] = []
    for (const outer of entered ? this.tunnels.traverse(port.name, null, vtep, entered) : []) {
      if (!outer) yield undefined
      else if ('end' in outer && outer.end.verdict === 'dropped') drops.push(outer)
      else return yield* this.transmitOnCable(port, null, frame, path)
    }
    yield* drops.length > 0 ? drops : this.transmitOnCable(port, null, frame, path)
  }

  /** Sends a routed packet to another VTEP through an L3 VNI of the current node, which is polled. */
  *transmitRouted(
    vtep: string,
    { vni, routerMac }: Required<Nexthop>['overlay'],
    path: PartialPath,
  ): L2Stream {
    const { network } = this
    const { hostname } = getLastHop(path)
    const blocker = network.findBlocker(hostname, vxlanTable)
    if (blocker) return yield markUntraceable(path, blocker)
    // The receiver assigns the VNI, so the sender need not have it.
    const vnis = network.vnis(hostname)
    const mapping = vnis.find((one) => one.vni === vni) ?? vnis[0]
    const link = mapping && network.links(hostname).get(mapping.interface)
    if (!link) return yield markNotProvided(path, hostname, `a VTEP for VNI ${vni}`)
    if (!link.isUp) return yield markDropped(path, 'interface-down', { hostname, interface: link.name })
    for (const result of this.tunnels.carry({ ...mapping, vni }, vtep, path)) {
      if (!result || 'end' in result) yield result
      else if (routerMac === undefined) yield this.deliverToRouter(result, hostname)
      else yield* this.leaveTunnel(result, { mac: routerMac, source: null })
    }
  }

  /** Without a known router MAC address, the frame is taken to have that of the VNI's routed interface. */
  private deliverToRouter({ path, port, mapping }: TunnelExit, sender: string): TracePath | L2DeliveredPath {
    const { network } = this
    const { hostname } = getLastHop(path)
    const routed = findRoutedVni(network, hostname, (one) => one === mapping)
    if (routed) return this.deliverToVrf(routed, path)
    const bridge = network.links(hostname).get(port.master ?? '')
    if (bridge && bridge.name !== IMPLICIT_BRIDGE) return this.deliverToBridge(bridge, mapping.vlan, path)
    return markNotProvided(path, sender, `the router MAC address of ${hostname}`)
  }

  private deliverToVrf({ routerInterface, vrf }: RoutedVni, path: PartialPath): TracePath | L2DeliveredPath {
    const { hostname } = getLastHop(path)
    if (this.network.links(hostname).get(routerInterface)?.isUp)
      return { ...path, interface: routerInterface, vrf }
    return markDropped(path, 'interface-down', { hostname, interface: routerInterface })
  }

  private *leaveTunnel({ path, port, tag, mapping }: TunnelExit, frame: Frame): L2Stream {
    const { network } = this
    const { hostname } = getLastHop(path)
    if (port.master !== IMPLICIT_BRIDGE) return yield* this.receive(port, tag, frame, path)
    const blocker = network.provides(evpnTable, hostname) && network.findBlocker(hostname, evpnTable)
    const routed = findRoutedVni(network, hostname, (one) => one === mapping)
    const bridge = network.links(hostname).get(IMPLICIT_BRIDGE)!
    if (routed) yield* this.receiveInRoutedVni(routed, frame, path, port.name)
    else if (blocker) yield markUntraceable(path, blocker)
    else if (mapping.vlan !== null) yield* this.forward(bridge, mapping.vlan, frame, path, port.name)
    else yield markNotProvided(path, hostname, `the VLAN or the VRF of VNI ${mapping.vni}`)
  }

  /** An MLAG pair shares its VTEP, but each switch may route only the frames for its own MAC address. */
  private *receiveInRoutedVni(routed: RoutedVni, frame: Frame, path: PartialPath, from: string): L2Stream {
    const { network } = this
    const { hostname } = getLastHop(path)
    const { mac } = frame
    if (routed.routerMac === mac || hasMac(network, hostname, mac))
      return yield this.deliverToVrf(routed, path)
    const blocker = network.findBridgingBlocker(mac, hostname)
    if (blocker && blocker.code !== 'not-provided') return yield markUntraceable(path, blocker)
    const bridge = network.links(hostname).get(IMPLICIT_BRIDGE)
    const entry = bridge && network.findFdbEntry(hostname, bridge, routed.vlan, mac)
    const port = String(entry?.egressPort)
    if (entry && !entry.origin && !entry.remote && port !== from && isPeerLink(network, hostname, port))
      return yield* this.transmit(port, routed.vlan, frame, path)
    // A device does not report all its MAC addresses.
    const [owner] = entry?.origin ? [] : network.findPortsByMac(mac)
    if (!owner) return yield this.deliverToVrf(routed, path)
    yield markNotProvided(path, hostname, `the way to ${mac}, the router MAC address of ${owner.hostname}`)
  }

  /** Passes the qdisc of an interface of the current node. */
  private enqueue(name: string, path: PartialPath): PartialPath | TracePath {
    const { hostname } = getLastHop(path)
    const queue = this.network.settings.findDroppingQueue(hostname, name)
    if (!queue) return path
    const facts = { hostname, interface: name, qdisc: queue.qdisc }
    if (queue.isTotal) return markDropped(path, 'queue-drops', facts)
    return addPathWarning(path, pathWarnings.create('queue-loss', facts))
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
    const localInterface =
      blocker && blocker.code !== 'not-provided'
        ? undefined
        : (this.network.findMacOwner(bridge, vlan, frame.mac, hostname) ??
          this.network.findPolledOwner(bridge, vlan, frame.ip, hostname) ??
          this.findAnycastOwner(bridge, vlan, frame.mac, hostname))
    if (!next) yield markDropped(path, 'bridging-loop', { hostname, bridge: bridge.name })
    else if (localInterface !== undefined) yield { ...next, interface: localInterface }
    else if (blocker) yield markUntraceable(next, blocker)
    else {
      const learned = this.network.findFdbEntry(hostname, bridge, vlan, frame.mac)
      if (learned?.origin)
        yield this.dropAtMacvlan(bridge, vlan, frame, next) ?? this.deliverToBridge(bridge, vlan, next)
      else if (!learned || (learned.remote && typeof learned.vtep !== 'string'))
        yield* this.flood(bridge, vlan, frame, next, from, learned?.sticky ? learned.egressPort : undefined)
      else yield* this.forwardToLearned(learned, vlan, { ...frame, isGuess: false }, next, from)
    }
  }

  private findAnycastOwner({ name }: TraceInterface, vlan: Tag, mac: string, hostname: string) {
    if (name !== IMPLICIT_BRIDGE || vlan === null) return undefined
    return this.network
      .findVlanInterfaces(hostname, name, vlan)
      .find((svi) => svi.isUp && findAnsweringMac(this.network, { hostname, interface: svi.name }) === mac)
      ?.name
  }

  private *forwardToLearned(entry: Row, vlan: Tag, frame: Frame, path: PartialPath, from?: string): L2Stream {
    const { hostname } = getLastHop(path)
    const name = String(entry.egressPort)
    const port = this.network.links(hostname).get(name)
    const end = port && findEgressDrop(this.network, hostname, port, from)
    // The FDB shows that the destination is behind this port.
    if (end) yield { ...path, end, clue: 'owner' }
    else if (entry.sticky && isMisplaced(this.network, { hostname, interface: name }, frame.mac, from))
      yield markUntraceable(
        path,
        untraceableReasons.create('pinned-mac', { hostname, interface: name, mac: frame.mac }),
      )
    else if (name === from && this.network.settings.get(hostname, name).hairpin !== true)
      yield markDropped(path, 'sent-back', { hostname, interface: name })
    else if (typeof entry.vtep !== 'string')
      yield* this.egressPort(name, vlan, frame, entry.sticky ? this.doubtPinning(name, frame, path) : path)
    else for (const vtep of entry.vtep.split(' ')) yield* this.tunnel(name, vlan, vtep, frame, path)
  }

  /** Without LLDP, only the FDB tells which port leads to a node, and a sticky entry may be wrong. */
  private doubtPinning(name: string, { mac }: Frame, path: PartialPath): PartialPath {
    const port = { hostname: getLastHop(path).hostname, interface: name }
    const isDoubtful = this.network.mayOwnMac(mac) && this.network.cabling.listPeersBelow(port).length === 0
    return isDoubtful ? addPathWarning(path, pathWarnings.create('pinned-port', { ...port, mac })) : path
  }

  /** The bridge keeps its local entry for an anycast gateway that is down, and nothing takes the frame. */
  private dropAtMacvlan(
    bridge: TraceInterface,
    vlan: Tag,
    { mac }: Frame,
    path: PartialPath,
  ): TracePath | undefined {
    const { hostname } = getLastHop(path)
    const svis = vlan === null ? [] : this.network.findVlanInterfaces(hostname, bridge.name, vlan)
    const parents = (svis.length > 0 ? svis : [bridge]).filter(({ isUp }) => isUp).map(({ name }) => name)
    const owner = this.network
      .links(hostname)
      .values()
      .find(
        (link) =>
          link.type === 'macvlan' &&
          !link.isUp &&
          link.macAddress === mac &&
          parents.includes(link.parent ?? ''),
      )
    return owner && markDropped(path, 'interface-down', { hostname, interface: owner.name })
  }

  /** Delivers a frame addressed to the bridge itself to the SVI of its VLAN. */
  private deliverToBridge(bridge: TraceInterface, vlan: Tag, path: PartialPath): TracePath | L2DeliveredPath {
    if (vlan === null || vlan === bridge.pvid) return { ...path, interface: bridge.name }
    const { hostname } = getLastHop(path)
    const [svi] = this.network.findVlanInterfaces(hostname, bridge.name, vlan)
    if (svi?.isUp) return { ...path, interface: svi.name }
    const location = { hostname, interface: (svi ?? bridge).name }
    if (svi) return markDropped(path, 'interface-down', location)
    if (this.network.isPolled(hostname))
      return markNotProvided(path, hostname, `an interface for VLAN ${vlan}`)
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

  /**
   * Floods a frame to every port of the VLAN. Copies that do not reach the destination are not reported.
   * @param pinnedPort the tunnel to which a sticky entry without a VTEP restricts it
   */
  private *flood(
    bridge: TraceInterface,
    vlan: Tag,
    frame: Frame,
    path: PartialPath,
    from: string | undefined,
    pinnedPort: unknown,
  ): L2Stream {
    const { mac, flooded } = frame
    const { hostname } = getLastHop(path)
    const facts = { hostname, bridge: bridge.name, mac }
    const copy = {
      ...frame,
      isGuess: true,
      flooded: flooded ?? new Set([`${hostname} ${bridge.name} ${vlan} ${mac}`]),
    }
    const links = this.network.links(hostname)
    const isVlanAware = this.network.isVlanAware(hostname, bridge.name)
    const isFromTunnel = from !== undefined && links.get(from)?.type === 'vxlan'
    const ports = [...links.values()].filter(
      (port) =>
        port.master === bridge.name &&
        port.name !== from &&
        port.name === (pinnedPort ?? port.name) &&
        // Split horizon: each VTEP replicates to all others itself.
        !(isFromTunnel && port.type === 'vxlan') &&
        !isFloodedByPeer(this.network, hostname, port, from) &&
        (vlan === null || !isVlanAware || isVendorVtep(port) || isInRanges(port.vlans, vlan)),
    )
    const next = addPathWarning(path, pathWarnings.create('flooded', facts))
    const reached: L2DeliveredPath[] = []
    const ended: EndedPath[] = []
    for (const port of ports)
      for (const result of this.floodPort(port, vlan, copy, next, from))
        if (!result) yield undefined
        else if ('interface' in result) reached.push(result)
        else if (result.clue || result.end.verdict === 'unknown') ended.push(result)
    const unknown =
      reached.length === 0 &&
      this.network.isPolled(hostname) &&
      [...links.values()].find(
        (port) =>
          port.isUp &&
          port.name !== from &&
          !isManagementPort(port.name) &&
          this.network.hasUnknownRole(hostname, port),
      )
    if (unknown) ended.push(markNotProvided(path, hostname, `the VLANs of ${unknown.name}`))
    yield* ended.filter(({ clue }) => clue === 'underlay')
    if (reached.length > 0) return yield* reached
    const likeliest = explainFlood(this.network, mac, ended, copy.flooded)
    const remembered = this.network.recall(mac).listPorts(mac)
    const [port] = remembered
    const isBehindIngress = remembered.some((one) => one.hostname === hostname && one.interface === from)
    // Its port is not cut off: a container on the sender's own interface may only have left.
    if (isBehindIngress) yield markDropped(path, 'sent-back', { hostname, interface: from! })
    else if (likeliest) yield likeliest
    else if (flooded) return
    else if (!port) yield markDropped(path, 'mac-nowhere', facts)
    else yield markDropped(path, 'port-cut-off', { ...port, mac, sender: `${hostname} ${bridge.name}` })
  }

  private *floodPort(
    port: TraceInterface,
    vlan: Tag,
    frame: Frame,
    path: PartialPath,
    from?: string,
  ): L2Stream {
    const { network } = this
    const { hostname } = getLastHop(path)
    const end =
      findEgressDrop(network, hostname, port, from) ?? findFloodingDrop(network, hostname, port, frame.mac)
    if (port.type === 'vxlan') {
      const blocker = network.findBlocker(hostname, vxlanTable)
      const mapping = blocker ? undefined : this.tunnels.findVni(hostname, port.name, vlan)
      if (isVendorVtep(port) && !blocker && !mapping) return
      if (end) return yield { ...path, end, clue: 'tunnel' }
      if (blocker) return yield markUntraceable(path, blocker)
      if (isVendorVtep(port) && !mapping!.listsAllVteps)
        return yield markNotProvided(path, hostname, `the VTEPs to which it floods VNI ${mapping!.vni}`)
      for (const vtep of mapping?.floodList ?? [])
        if (parsePrefix(vtep)) yield* this.tunnel(port.name, vlan, vtep, frame, path)
      return
    }
    const isOwnerPort = () =>
      network
        .recall(frame.mac)
        .listPorts(frame.mac)
        .some((one) => one.hostname === hostname && one.interface === port.name) ||
      network.cabling
        .listPeersBelow({ hostname, interface: port.name })
        .some((peer) => network.findInterface(peer)?.macAddress === frame.mac)
    for (const result of end ? [{ ...path, end }] : this.egressPort(port.name, vlan, frame, path))
      yield result &&
      'end' in result &&
      (result.end.verdict === 'dropped' || isLeaving(result)) &&
      isOwnerPort()
        ? { ...result, clue: 'owner' }
        : result
  }

  /** Yields one path per node that the bond's members lead to: two for an MLAG pair. */
  private *transmitOnBond(bond: TraceInterface, vlan: Tag, frame: Frame, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    const links = this.network.links(hostname)
    const members = bond.active.flatMap((name) => links.get(name) ?? [])
    const findPeer = ({ name }: TraceInterface) =>
      this.network.cabling.listLldpPeers({ hostname, interface: name })[0]?.hostname
    const byPeer = Map.groupBy(members, findPeer)
    // A bond that is up has an active member.
    if (byPeer.size === 0 && this.network.isPolled(hostname))
      yield markNotProvided(path, hostname, `the members of ${bond.name}`)
    else if (byPeer.size === 0) yield markDropped(path, 'interface-down', { hostname, interface: bond.name })
    const next = this.network.listBondWarnings(hostname, bond).reduce(addPathWarning, path)
    for (const [peer, group] of byPeer) {
      // Without LLDP, it is not known which member leads to which switch.
      const port = peer === undefined && group.length > 1 ? bond : group.at(-1)!
      const queued = port === bond ? next : this.enqueue(port.name, next)
      if ('end' in queued) yield queued as TracePath
      else yield* this.transmitOnCable(port, vlan, frame, queued)
    }
  }

  private *transmitOnCable(port: TraceInterface, vlan: Tag, frame: Frame, path: PartialPath): L2Stream {
    for (const result of this.crossCable(port, vlan, frame, path)) {
      const isBehindPort =
        !frame.isGuess && result && 'end' in result && result.hops.length === path.hops.length
      yield isBehindPort && isLeaving(result) ? { ...result, clue: 'owner' } : result
    }
  }

  private *crossCable(port: TraceInterface, vlan: Tag, frame: Frame, path: PartialPath): L2Stream {
    const { cabling } = this.network
    const localPort = { hostname: getLastHop(path).hostname, interface: port.name }
    const sent = updateLastHop(lowerLastHopMtu(path, port.mtu), { outPort: port.name, outVlan: vlan })
    const peers = cabling.listLldpPeers(localPort)
    if (peers.length > 1) return yield* this.transmitOnSegment(port, peers, vlan, frame, sent)
    const beyond = peers[0] && crossSwitch(this.network, localPort, peers[0].hostname, frame, sent)
    if (beyond) return yield beyond
    const destination = frame.isGuess ? undefined : frame
    const found = peers.length > 0 ? peers : cabling.inferPeers(localPort, destination)
    const onward = found.filter((peer) => !isBystander(this.network, peer, vlan, frame.mac))
    const owner =
      onward.length < found.length && destination ? cabling.inferOwner(localPort, destination) : []
    // A bridge that would send the frame back is at fault only if its owner is cabled to something else.
    const isOnSegment =
      owner.length > 0 &&
      cabling
        .listPeersBelow(owner[0]!)
        .every((peer) => [localPort, ...found].some((one) => formatPort(one) === formatPort(peer)))
    if (onward.length === 0 && found.length > 0 && destination && this.hasSilentOwner(frame.mac)) {
      const facts = { hostname: localPort.hostname, mac: frame.mac }
      return yield markUntraceable(sent, untraceableReasons.create('mac-unmonitored', facts))
    }
    const ends = onward.length > 0 ? onward : isOnSegment ? owner : found
    if (ends.length === 0 && !this.network.provides(lldpTable, localPort.hostname))
      yield markNotProvided(sent, localPort.hostname, `the neighbor on ${port.name}`)
    else if (ends.length === 0)
      yield markUntraceable(sent, untraceableReasons.create('no-cable', { ...localPort, mac: frame.mac }))
    const next = peers.length > 0 ? sent : addPathWarning(sent, pathWarnings.create('no-lldp', localPort))
    for (const end of ends) yield* this.arrive(port, end, vlan, frame, next)
  }

  /** True for the MAC address of a node whose ports are not known now, so that it may be on any segment. */
  private hasSilentOwner(mac: string): boolean {
    return this.network.findPortsByMac(mac).length === 0 && this.network.mayOwnMac(mac)
  }

  /** Several LLDP neighbors share an unmanaged switch, which may also have members that send no LLDP. */
  private *transmitOnSegment(
    port: TraceInterface,
    peers: readonly PortRef[],
    vlan: Tag,
    frame: Frame,
    path: PartialPath,
  ): L2Stream {
    const copy = { ...frame, isGuess: true, flooded: frame.flooded ?? new Set<string>() }
    let hasArrived = false
    for (const peer of peers)
      for (const result of this.arrive(port, peer, vlan, copy, path)) {
        hasArrived ||= result !== undefined && 'interface' in result
        if (!result || 'interface' in result) yield result
      }
    const { hostname } = getLastHop(path)
    if (!hasArrived)
      yield markUntraceable(path, untraceableReasons.create('mac-unmonitored', { hostname, mac: frame.mac }))
  }

  /** Continues at the far end of the cable attached to `port`. */
  private *arrive(port: TraceInterface, end: PortRef, vlan: Tag, frame: Frame, path: PartialPath): L2Stream {
    const blocker = this.network.findBlocker(end.hostname, linkTable)
    const peer = blocker ? undefined : this.network.findInterface(end)
    const remotePort = { hostname: end.hostname, interface: peer?.name ?? end.interface }
    if (blocker) yield markUntraceable(path, blocker)
    else if (!peer && this.network.isPolled(end.hostname))
      yield markNotProvided(path, end.hostname, `an interface by the name ${end.interface}`)
    else if (!peer) yield markUntraceable(path, untraceableReasons.create('no-interface', remotePort))
    else if (!peer.isUp) yield markDropped(path, 'interface-down', remotePort)
    else {
      const mtu = port.mtu ?? 0
      const peerMtu = peer.mtu ?? 0
      const localPort = { hostname: getLastHop(path).hostname, interface: port.name }
      const facts = { ...localPort, mtu, peerHostname: end.hostname, peerInterface: peer.name, peerMtu }
      const isUnknown =
        mtu === 0 || peerMtu === 0
          ? [localPort, end].some(({ hostname }) => this.network.isPolled(hostname))
          : this.network.mayDifferByHeaders([localPort.hostname, end.hostname], [mtu, peerMtu])
      const next =
        mtu === peerMtu || isUnknown ? path : addPathWarning(path, pathWarnings.create('mtu-differs', facts))
      const hop = { hostname: remotePort.hostname, inPort: remotePort.interface, inVlan: vlan }
      const arrived = lowerLastHopMtu(appendHop(next, hop), peer.mtu)
      if (this.network.mayBeHiddenMember(remotePort, localPort))
        yield markNotProvided(arrived, end.hostname, `the bond of ${peer.name}`)
      else yield* this.receive(peer, vlan, frame, arrived)
    }
  }

  /** Receives a frame on a port and passes it to a VLAN subinterface, bond or bridge. */
  *receive(port: TraceInterface, tag: Tag, frame: Frame, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    const links = this.network.links(hostname)
    const master = port.master === null ? undefined : links.get(port.master)
    const location = { hostname, interface: port.name }
    // Linux matches subinterfaces before the bridge, so `peerlink.4094` bypasses the bridge of `peerlink`.
    const [subinterface] = tag === null ? [] : this.network.findVlanInterfaces(hostname, port.name, tag)
    const unit = tag === null && !master ? this.network.findUntaggedUnit(hostname, port.name) : undefined
    const upper = subinterface ?? unit
    if (upper && !upper.isUp && this.network.isPolled(hostname))
      yield markDropped(path, 'interface-down', { hostname, interface: upper.name })
    else if (upper) yield* this.receive(upper, null, frame, path)
    else if (master?.type === 'bond') yield* this.receive(master, tag, toBondFrame(frame, port, master), path)
    else if (master?.type === 'bridge') yield* this.receiveOnBridge(master, port, tag, frame, path)
    else if (master && master.type !== 'vrf') yield markNotModeled(path, port.name, master.type)
    else if (this.network.isPolled(hostname)) yield this.receiveOnPolledPort(port, tag, frame, path)
    else if (tag !== null) yield markDropped(path, 'vlan-missing', { ...location, vlan: tag })
    else {
      const localInterface = this.network.findMacOwner(port, null, frame.mac, hostname)
      if (localInterface !== undefined) yield { ...path, interface: localInterface }
      else yield markDropped(path, 'mac-elsewhere', { ...location, mac: frame.mac })
    }
  }

  /** A port that is in no known VLAN routes the frame, or switches it in a way that is not known. */
  private receiveOnPolledPort(
    port: TraceInterface,
    tag: Tag,
    frame: Frame,
    path: PartialPath,
  ): TracePath | L2DeliveredPath {
    const { network } = this
    const { hostname } = getLastHop(path)
    const location = { hostname, interface: port.name }
    const owner =
      network.findPolledOwner(port, tag, frame.ip, hostname) ??
      (tag === null && hasMac(network, hostname, frame.mac) ? port.name : undefined)
    if (owner !== undefined) return { ...path, interface: owner }
    if (tag !== null || network.hasUnknownRole(hostname, port))
      return markNotProvided(path, hostname, `the VLANs of ${port.name}`)
    return markDropped(path, 'mac-elsewhere', { ...location, mac: frame.mac })
  }

  private *receiveOnBridge(
    bridge: TraceInterface,
    port: TraceInterface,
    tag: Tag,
    frame: Frame,
    path: PartialPath,
  ): L2Stream {
    const { network } = this
    const { hostname } = getLastHop(path)
    const location = { hostname, interface: port.name }
    const end = findPortStateDrop(network, hostname, port.name)
    const clue = port.type === 'vxlan' && ({ clue: 'tunnel' } as const)
    if (end) return yield { ...path, end, ...clue }
    const isVlanAware = network.isVlanAware(hostname, bridge.name)
    const vlan = isVlanAware ? (tag ?? port.pvid) : tag
    const routed =
      tag !== null &&
      isPeerLink(network, hostname, port.name) &&
      findRoutedVni(network, hostname, (one) => one.vlan === tag)
    if (routed) return yield* this.receiveInRoutedVni(routed, frame, path, port.name)
    if (isVlanAware && (vlan === null || !isInRanges(port.vlans, vlan)))
      return yield markDropped(path, 'vlan-missing', { ...location, ...(vlan === null ? {} : { vlan }) })
    if (frame.source !== null && network.settings.get(hostname, port.name).locked === true) {
      const blocker = network.findBridgingBlocker(frame.source, hostname)
      if (blocker) return yield markUntraceable(path, blocker)
      if (network.findFdbEntry(hostname, bridge, vlan, frame.source)?.egressPort !== port.name)
        return yield { ...markDropped(path, 'port-locked', { ...location, mac: frame.source }), ...clue }
    }
    yield* this.forward(bridge, vlan, frame, path, port.name)
  }

  /** Sends a frame through a VXLAN tunnel and into the bridge of the remote VTEP. */
  private *tunnel(name: string, vlan: Tag, vtep: string, frame: Frame, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    if (frame.isUnresolved && this.tunnels.omitsBroadcasts(hostname, name, vlan, vtep))
      return yield markDropped(path, 'not-flooded', { hostname, interface: name, ip: vtep })
    const stopped: TracePath[] = []
    let hasArrived = false
    for (const result of this.tunnels.traverse(name, vlan, vtep, path)) {
      if (!result) yield result
      else if ('end' in result) stopped.push(result)
      else if (!frame.flooded || !hasArrived) {
        for (const next of this.leaveTunnel(result, frame)) {
          hasArrived ||= next !== undefined && (!('end' in next) || next.clue === 'owner')
          yield next
        }
        // Of a flood, only the tunnel to the destination needs all its paths.
        if (frame.flooded && !hasArrived) break
      }
    }
    for (const result of stopped)
      yield hasArrived && result.end.verdict === 'dropped'
        ? { ...result, clue: 'underlay' }
        : this.endInTunnel({ hostname, interface: name }, vtep, frame, result)
  }

  /** A VTEP without an agent is a gap. Any other end of the outer packet is not at the destination's port. */
  private endInTunnel(
    port: PortRef,
    vtep: string,
    frame: Frame,
    { end, ...path }: TracePath,
  ): EndedPath | L2DeliveredPath {
    const exit = end.verdict === 'unknown' ? end.outerExit : undefined
    const { network } = this
    const { mac } = frame
    const mayBeElsewhere = () =>
      frame.isGuess && (network.mayOwnMac(mac) || network.recall(mac).listPorts(mac).length > 0)
    if (!exit || network.mayOwnAddress(vtep) || mayBeElsewhere()) return { ...path, end, clue: 'tunnel' }
    const facts = { hostname: exit.hostname, interface: exit.interface, ip: exit.ip }
    const crossed = addPathWarning(path, pathWarnings.create('gap-crossed', facts))
    const [owner] = network.cabling.inferOwner(port, frame)
    if (!owner) return { ...crossed, end, clue: 'owner' }
    const entered = appendHop(crossed, { hostname: vtep, inPort: null, inVlan: null })
    const hop = { hostname: owner.hostname, inPort: owner.interface, inVlan: null }
    return { ...appendHop(entered, hop), interface: owner.interface }
  }
}

const isVendorVtep = ({ type, master }: TraceInterface) => type === 'vxlan' && master === IMPLICIT_BRIDGE

/** In the modes balance-alb and balance-tlb, each member also receives on a MAC address of its own. */
const toBondFrame = (frame: Frame, member: TraceInterface, { macAddress }: TraceInterface): Frame =>
  frame.mac === member.macAddress && macAddress !== null ? { ...frame, mac: macAddress } : frame

function markNotModeled(path: PartialPath, name: string, kind: string): TracePath {
  const { hostname } = getLastHop(path)
  return markUntraceable(path, untraceableReasons.create('not-modeled', { hostname, interface: name, kind }))
}
