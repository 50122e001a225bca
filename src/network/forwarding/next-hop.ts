import { isInSubnet, isLinkLocal, toLinkLocal } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { neighborStateTable, neighborTable } from '../../tables/l3/neighbor.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import { formatPort, type PortRef, type TraceInterface } from '../cabling/ports.ts'
import { filterResolution } from './address-resolution.ts'
import { BRIDGE_TYPES, type EndedPath, isLeaving } from './bridge-ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { IpTunnels } from './ip-tunnel.ts'
import { type Frame, type L2DeliveredPath, L2Forwarder, type L2Stream } from './l2-forwarding.ts'
import { explainOffLink, mayShareLink } from './off-link.ts'
import {
  getLastHop,
  lowerLastHopMtu,
  type NetworkExit,
  type PartialPath,
  type PathStop,
  type PathStream,
  type TracePath,
} from './path.ts'
import {
  addPathWarning,
  findGap,
  markDelivered,
  markDropped,
  markNotProvided,
  markUntraceable,
  pathWarnings,
  toDrop,
  toUnknown,
  untraceableReasons,
} from './path-outcomes.ts'
import { findAnsweringMac } from './polled-switch.ts'
import { findTransitVni } from './routed-vnis.ts'
import { getTraits } from './stop-traits.ts'
import { findSubnetClash } from './subnet-clash.ts'
import type { Underlay } from './vxlan-tunnel.ts'

/** An IP address that is reached directly through a port. */
type Neighbor = NetworkExit

/** An MLAG pair may share a gateway address without sharing a MAC address. */
const MAX_OWNER_MACS = 4
/** With this `arp_ignore`, an interface answers no request. */
const ARP_IGNORE_ALL = 8

/** A polled device may report no MAC address for these. */
const ETHERNET_TYPES: readonly string[] = ['eth', 'swp', 'bond', 'vlan']

/** Carries a packet one L3 hop: resolves the next hop's MAC address, and switches the frame to its owner. */
export class NextHopSender {
  private readonly network: ForwardingView
  private readonly l2: L2Forwarder
  private readonly tunnels: IpTunnels

  constructor(network: ForwardingView, underlay: Underlay) {
    this.network = network
    this.l2 = new L2Forwarder(network, underlay)
    this.tunnels = new IpTunnels(network, underlay)
  }

  /** Sends a packet for `ip` from the last hop of a path. A next hop into another VRF is not handled here. */
  *send(nextHop: Nexthop | undefined, ip: string, path: PartialPath): L2Stream {
    const { hostname } = getLastHop(path)
    const out = nextHop && this.network.links(hostname).get(nextHop.interface)
    const stopAt = (way: string) =>
      markUntraceable(path, untraceableReasons.create('not-followed', { hostname, way }))
    const isDirect = out?.type === 'bridge' && nextHop!.gateway === undefined && nextHop!.encap === undefined
    const clash = isDirect && findSubnetClash(this.network, { hostname, interface: out.name }, ip)
    if (clash) yield { ...path, end: clash }
    else if (nextHop?.overlay && this.network.isPolled(hostname)) yield* this.sendThroughVni(nextHop, path)
    else if (!out && this.network.isPolled(hostname))
      yield markNotProvided(
        path,
        hostname,
        `the interface toward ${nextHop?.gateway ?? nextHop?.interface ?? ip}`,
      )
    else if (!nextHop) yield stopAt('a next hop without an interface')
    else if (!out || nextHop.encap !== undefined)
      yield stopAt(`${nextHop.interface} ${nextHop.encap ?? ''}`.trim())
    else if (!out.isUp) yield markDropped(path, 'interface-down', { hostname, interface: out.name })
    else if (out.type === 'loopback') yield stopAt(out.name)
    else if (
      out.macAddress === null &&
      !(this.network.isPolled(hostname) && ETHERNET_TYPES.includes(out.type))
    )
      yield* this.tunnels.send(out, nextHop, ip, path)
    else {
      const neighbor = { hostname, interface: out.name, ip: nextHop.gateway ?? ip, isHost: !nextHop.gateway }
      const sent = lowerLastHopMtu(path, nextHop.mtu ?? null)
      for (const result of this.sendToNeighbor(neighbor, out.macAddress, sent))
        yield result && filterResolution(this.network, neighbor, sent, result)
    }
  }

  /** Switches from the last hop of a path to a MAC address. `tag` is null for an untagged frame. */
  *bridge(out: TraceInterface, tag: number | null, mac: string, path: PartialPath): PathStream {
    for (const result of this.l2.transmit(out.name, tag, { mac, source: out.macAddress }, path)) {
      if (result && !('end' in result)) yield markDelivered(result, result.interface)
      else if (result && getDropCode(result) === 'mac-elsewhere') yield this.doubtDrop(result, mac)
      else yield result
    }
  }

  /** Continues with a frame that a port of the last hop has received from a sender without an agent. */
  *inject(port: TraceInterface, tag: number | null, frame: Frame, path: PartialPath, ip?: string): L2Stream {
    const sender = {
      hostname: getLastHop(path).hostname,
      interface: port.name,
      isHost: true,
      isBridged: true,
    }
    for (const result of this.l2.receive(port, tag, frame, path))
      yield (ip && result && 'end' in result && this.leave({ ...sender, ip }, frame.mac, result)) || result
  }

  private *sendThroughVni({ gateway, overlay }: Nexthop, path: PartialPath): L2Stream {
    for (const result of this.l2.transmitRouted(gateway!, overlay!, path)) {
      const isUnclaimed = result && 'end' in result && isUnclaimedFrame(result)
      yield isUnclaimed && overlay!.routerMac ? this.doubtDrop(result, overlay!.routerMac) : result
    }
  }

  private *sendToNeighbor(neighbor: Neighbor, source: string | null, path: PartialPath): L2Stream {
    const { hostname, interface: name, ip } = neighbor
    const entries = this.network.findRows(neighborTable, hostname, 'ipAddress', ip)
    const entry = entries.find((row) => row.interface === name)
    const state = this.findEntryState(neighbor)
    const recall = () =>
      this.isMonitored(neighbor) || (neighbor.isHost && !this.isOnSubnet(neighbor))
        ? undefined
        : this.network.recall(ip).findMac(neighbor, this.network.findInterface(neighbor)!.vrf)
    if (!entry?.remote && this.lacksReturnAddress(neighbor))
      return yield markUntraceable(path, untraceableReasons.create('no-return-address', toFacts(neighbor)))
    if (entry) {
      const mac = String(entry.macAddress)
      const mispinned = this.findWrongLinkLocal(neighbor, mac)
      if (mispinned)
        return yield markUntraceable(path, untraceableReasons.create('pinned-neighbor', mispinned))
      const owner = state === 'permanent' ? this.findOtherOwner(neighbor, mac) : undefined
      if (owner) return yield markDropped(path, 'wrong-neighbor', { ...toFacts(neighbor), mac, owner })
      if (state === 'permanent' && (recall() ?? mac) !== mac && !this.isConfirmed(neighbor, mac))
        return yield markUntraceable(
          path,
          untraceableReasons.create('pinned-neighbor', { ...toFacts(neighbor), mac }),
        )
      return yield* this.sendToMac(neighbor, { mac, source }, path)
    }
    const remembered = recall()
    const isArpOff = this.network.settings.get(hostname, name).arp === false
    if (isArpOff && remembered) return yield markDropped(path, 'arp-off', { hostname, interface: name })
    if (state === 'failed' && !neighbor.isHost && (isLinkLocal(ip) || !this.isMonitored(neighbor)))
      return yield markDropped(path, 'next-hop-dead', toFacts(neighbor))
    // An idle neighbor's entry ages out.
    if (remembered)
      return yield* this.sendToMac(neighbor, { mac: remembered, source, isUnresolved: true }, path)
    const hasNeighbors = this.network.provides(neighborTable, hostname)
    const markUnresolved = () =>
      hasNeighbors
        ? { ...path, end: this.explainUnresolved(neighbor) }
        : markNotProvided(path, hostname, `the MAC address of ${ip}`)
    const macs = this.listOwnerMacs(neighbor)
    if (macs.length === 0 || macs.length > MAX_OWNER_MACS) return yield markUnresolved()
    if (isArpOff) return yield markDropped(path, 'arp-off', { hostname, interface: name })
    const sent = hasNeighbors
      ? addPathWarning(path, pathWarnings.create('not-asked', toFacts(neighbor)))
      : path
    let hasArrived = false
    for (const mac of macs)
      for (const result of this.sendToOwner(neighbor, { mac, source, isUnresolved: hasNeighbors }, sent)) {
        hasArrived ||= result !== undefined && !('end' in result)
        // Only the kernel's own attempt shows what a gap does with the request.
        if (result && state === 'failed' && !neighbor.isHost && !findGap(path) && findGap(result))
          yield markDropped(path, 'next-hop-dead', toFacts(neighbor))
        else if (result && !('end' in result))
          yield this.isOffLink(neighbor, result)
            ? markUnresolved()
            : (this.findArpDrop(result, ip) ?? this.findMisdirectedReply(neighbor, result) ?? result)
        // Of several owners, only those in this subnet would answer.
        else if (macs.length > 1 || !result) yield undefined
        else yield isLeaving(result) && this.findOffLinkStop(neighbor) ? markUnresolved() : result
      }
    if (!hasArrived && macs.length > 1) yield markUnresolved()
  }

  private explainUnresolved(neighbor: Neighbor): PathStop {
    const { hostname, ip, isHost } = neighbor
    const isByKernel = !isHost && !this.network.isPolled(hostname)
    const vni = isByKernel ? findTransitVni(this.network, neighbor, ip) : undefined
    if (vni !== undefined) return toDrop('no-router-mac', { hostname, vni, ip })
    return (
      this.findOffLinkStop(neighbor) ?? toUnknown(untraceableReasons.create('no-neighbor', toFacts(neighbor)))
    )
  }

  private findOffLinkStop(neighbor: Neighbor): PathStop | undefined {
    return neighbor.isHost && !this.isOnSubnet(neighbor) ? explainOffLink(this.network, neighbor) : undefined
  }

  /** The routers of many links may have the same link-local address. */
  private isMonitored(neighbor: Neighbor): boolean {
    const { network } = this
    if (!isLinkLocal(neighbor.ip)) return network.mayOwnAddress(neighbor.ip)
    const isPeer = ({ hostname }: PortRef) => network.resolveHost(hostname) !== undefined
    return network.cabling.listPeersBelow(neighbor).some(isPeer)
  }

  /** Returns the node that has an address, if no node has the MAC address that an entry gives it. */
  private findOtherOwner(neighbor: Neighbor, mac: string): string | undefined {
    const { network } = this
    const owners = isLinkLocal(neighbor.ip)
      ? network.cabling.listPeersBelow(neighbor)
      : this.listOtherOwners(neighbor)
    // Unnumbered links repeat the address of a loopback.
    const [hostname, ...others] = new Set(owners.map((owner) => network.resolveHost(owner.hostname)))
    return others.length === 0 && hostname && !network.isPolled(hostname) && !network.mayOwnMac(mac)
      ? hostname
      : undefined
  }

  /** An IPv6 route outlives the address that a gateway without an agent sends the replies to. */
  private lacksReturnAddress(neighbor: Neighbor): boolean {
    const { hostname, interface: name, ip, isHost } = neighbor
    const isGlobal = (address: string) =>
      address.includes(':') && !address.includes('.') && !isLinkLocal(address)
    if (isHost || !isGlobal(ip) || this.network.isPolled(hostname) || this.isMonitored(neighbor)) return false
    const own = this.network
      .findRows(addressTable, hostname, 'interface', name)
      .map(({ address }) => String(address).split('/')[0]!)
    if (this.isOnSubnet(neighbor)) return false
    // With `onlink`, a gateway has never shared a subnet with the interface, and any address may do.
    const subnet = this.network.recall(ip).findGateway(neighbor)?.subnet
    return !own.some((address) => (subnet ? isInSubnet(subnet, address) : isGlobal(address)))
  }

  /** To reply, a neighbor must resolve the sender, which it does from its link-local address. */
  private findWrongLinkLocal(neighbor: Neighbor, mac: string) {
    const own = neighbor.ip.includes(':') && { ...neighbor, ip: toLinkLocal(mac) }
    if (
      !own ||
      this.findEntryState(own) !== 'permanent' ||
      this.network.findRoutingBlocker(own.ip, own.hostname)
    )
      return undefined
    const entry = this.network
      .findRows(neighborTable, own.hostname, 'ipAddress', own.ip)
      .find((row) => row.interface === own.interface && row.macAddress !== mac)
    return entry && { ...toFacts(own), mac: String(entry.macAddress) }
  }

  /** The owner of an address answers a solicitation at its own entry for the sender's link-local address. */
  private findMisdirectedReply(neighbor: Neighbor, arrival: L2DeliveredPath): TracePath | undefined {
    const owner = { ...neighbor, hostname: getLastHop(arrival).hostname, interface: arrival.interface }
    const mac = this.network.findInterface(neighbor)?.macAddress
    const entry = mac ? this.findWrongLinkLocal(owner, mac) : undefined
    return entry && markUntraceable(arrival, untraceableReasons.create('pinned-neighbor', entry))
  }

  /** FRR copies the MAC address of an unnumbered peer from a learned entry into a permanent one. */
  private isConfirmed({ hostname, interface: name, ip }: Neighbor, mac: string): boolean {
    const entries = this.network.findRows(neighborTable, hostname, 'macAddress', mac)
    return (
      entries.some((row) => row.interface === name && row.ipAddress !== ip) || this.network.mayOwnMac(mac)
    )
  }

  private findEntryState({ hostname, interface: name, ip }: Neighbor): unknown {
    return this.network
      .findRows(neighborStateTable, hostname, 'ipAddress', ip)
      .find((row) => row.interface === name)?.state
  }

  /** True if only its MAC address puts the owner of an address on the segment, and their subnets differ. */
  private isOffLink(neighbor: Neighbor, arrival: L2DeliveredPath): boolean {
    const isInferred = arrival.warnings.some(
      ({ code, facts }) =>
        (code === 'no-lldp' || code === 'switch-crossed') &&
        (facts as PortRef).hostname === neighbor.hostname,
    )
    const owner = { hostname: getLastHop(arrival).hostname, interface: arrival.interface }
    return (
      neighbor.isHost &&
      isInferred &&
      !this.isOnSubnet(neighbor) &&
      !mayShareLink(this.network, owner, neighbor)
    )
  }

  private isOnSubnet({ hostname, interface: name, ip }: Neighbor): boolean {
    const subnets = this.network.findRows(addressTable, hostname, 'interface', name)
    return subnets.some(({ address }) => isInSubnet(String(address), ip))
  }

  /** Marks a frame that has reached the port behind which a neighbor without an agent is. */
  private leave(exit: Neighbor, mac: string, result: EndedPath): TracePath | undefined {
    if (result.clue === 'tunnel' || result.clue === 'underlay') return undefined
    const { network } = this
    const { hostname, inTunnel } = getLastHop(result)
    const code = getDropCode(result)
    // A tunnel has no other members.
    if (code === 'mac-elsewhere' && inTunnel !== null) return undefined
    // The node at the far end of the cable may only share a segment with it.
    const isBystander =
      (code === 'mac-elsewhere' || code === 'sent-back') && !this.findPortBeyond(mac, result)
    if (!(isBystander && result.hops.length > 1) && !(isLeaving(result) && result.clue === 'owner'))
      return undefined
    if (network.mayOwnMac(mac) || this.isMonitored(exit)) return undefined
    const end = isBystander
      ? toUnknown(untraceableReasons.create('mac-unmonitored', { hostname, mac }))
      : (result.end as PathStop)
    return { ...result, hops: isBystander ? result.hops.slice(0, -1) : result.hops, end: { ...end, exit } }
  }

  /** Returns the remembered port of a host, if the node that has stopped its frame had to pass it on. */
  private findPortBeyond(mac: string, drop: TracePath): PortRef | undefined {
    const { network } = this
    const { hostname, inPort, inTunnel } = getLastHop(drop)
    // A host that has only been resolved on a bridge may be behind any of its ports.
    const ports = network
      .recall(mac)
      .listPorts(mac)
      .filter((port) => !BRIDGE_TYPES.includes(network.findInterface(port)?.type ?? ''))
    if (getDropCode(drop) === 'sent-back')
      return ports.find((port) => port.hostname === hostname && port.interface !== inPort)
    const isPassed = (port: PortRef) =>
      drop.hops.some(
        (hop) => hop.hostname === port.hostname && [hop.inPort, hop.outPort].includes(port.interface),
      )
    if (inTunnel !== null) return ports[0]
    return ports.some(isPassed)
      ? undefined
      : ports.find((port) => port.hostname === hostname && network.findInterface(port)?.master)
  }

  /** If the frame ends at a router with proxy ARP, that router answers the request instead of the owner. */
  private *sendToOwner(neighbor: Neighbor, frame: Frame, path: PartialPath): L2Stream {
    for (const result of this.sendToMac(neighbor, frame, path)) {
      const mac = result && 'end' in result && !neighbor.ip.includes(':') && this.findProxyMac(result)
      if (mac) yield* this.sendToMac(neighbor, { ...frame, mac }, path)
      else yield result
    }
  }

  private findProxyMac({ end }: TracePath): string | undefined {
    if (end.verdict !== 'dropped' || end.reason.code !== 'mac-elsewhere') return undefined
    const facts = end.reason.facts as Record<string, unknown>
    const port = { hostname: String(facts.hostname), interface: String(facts.interface) }
    const isProxy = this.network.settings.get(port.hostname, port.interface).proxyArp === true
    return (isProxy && this.network.findInterface(port)?.macAddress) || undefined
  }

  private *sendToMac(neighbor: Neighbor, frame: Frame, path: PartialPath): L2Stream {
    for (const result of this.l2.transmit(neighbor.interface, null, { ...frame, ip: neighbor.ip }, path)) {
      if (result && !('end' in result)) {
        yield this.doubtVrf(result, neighbor.ip) ?? result
        continue
      }
      const isUnclaimed = result && isUnclaimedFrame(result)
      yield (result && this.leave(neighbor, frame.mac, result)) ??
        (isUnclaimed ? this.explainUnclaimed(neighbor, frame.mac, path, result) : result)
    }
  }

  /** A device may show only its default VRF. An interface in another one then seems to have no address. */
  private doubtVrf(arrival: L2DeliveredPath, ip: string): TracePath | undefined {
    const { network } = this
    const { hostname } = getLastHop(arrival)
    if (arrival.vrf !== undefined) return undefined
    if (!network.isPolled(hostname) || isLinkLocal(ip) || network.findBlocker(hostname, addressTable))
      return undefined
    const isKnown = network
      .rows(addressTable, hostname)
      .some(
        (row) =>
          String(row.address).startsWith(`${ip}/`) ||
          (row.interface === arrival.interface && !isLinkLocal(String(row.address))),
      )
    return isKnown ? undefined : markNotProvided(arrival, hostname, `the VRF of ${arrival.interface}`)
  }

  /** Returns a drop if the interface that a frame would reach does not answer the request for its address. */
  private findArpDrop(arrival: L2DeliveredPath, ip: string): TracePath | undefined {
    const port = { hostname: getLastHop(arrival).hostname, interface: arrival.interface }
    const { arp, arpIgnore } = this.network.settings.get(port.hostname, port.interface)
    if (ip.includes(':')) return undefined
    if (arp === false) return markDropped(arrival, 'arp-off', port)
    return arpIgnore === ARP_IGNORE_ALL ? markDropped(arrival, 'arp-ignored', port) : undefined
  }

  /**
   * No interface took the frame. That is the sender's fault if the address belongs to a node with another MAC
   * address, and proves nothing if it belongs to no node.
   */
  private explainUnclaimed(neighbor: Neighbor, mac: string, start: PartialPath, drop: TracePath): TracePath {
    // A link-local gateway is the router at the other end of the cable.
    if (isLinkLocal(neighbor.ip)) return drop
    const port = getDropCode(drop) === 'mac-elsewhere' && this.findPortBeyond(mac, drop)
    if (port) return markDropped(drop, 'port-cut-off', { ...port, mac, sender: formatPort(neighbor) })
    const owners = this.listOtherOwners(neighbor)
    const macOwners = this.network.findPortsByMac(mac)
    if (
      owners.length > 0 &&
      // A device does not report all its MAC addresses.
      !owners.some(({ hostname }) => this.network.isPolled(hostname)) &&
      !owners.some(({ hostname }) => macOwners.some((port) => port.hostname === hostname))
    )
      return markDropped(start, 'wrong-neighbor', { ...toFacts(neighbor), mac, owner: owners[0]!.hostname })
    return this.doubtDrop(drop, mac)
  }

  /**
   * A MAC address may be behind the node that seems to reject it, on a macvlan in a container, or on the same
   * unmanaged switch. So the drop stands only if the owner is known to be cabled elsewhere.
   */
  private doubtDrop(drop: TracePath, mac: string): TracePath {
    const owners = this.network.findPortsByMac(mac)
    const isFlooded = getDropCode(drop) === 'mac-nowhere'
    const { hostname } = getLastHop(drop)
    const isLocated = (port: PortRef) =>
      isFlooded || port.hostname === hostname || this.network.cabling.listPeersBelow(port).length > 0
    if (owners.some(isLocated)) return drop
    return markUntraceable(drop, untraceableReasons.create('mac-unmonitored', { hostname, mac }))
  }

  /** Lists the MAC addresses that an ARP or NDP request could return. */
  private listOwnerMacs(neighbor: Neighbor): string[] {
    const owners = this.listOtherOwners(neighbor)
    return [...new Set(owners.flatMap((port) => findAnsweringMac(this.network, port, neighbor.ip) ?? []))]
  }

  private listOtherOwners({ hostname, ip }: Neighbor): readonly PortRef[] {
    return this.network.findPortsByIp(ip).filter((port) => port.hostname !== hostname)
  }
}

const toFacts = ({ hostname, interface: name, ip }: Neighbor) => ({ hostname, interface: name, ip })

const getDropCode = ({ end }: TracePath) => (end.verdict === 'dropped' ? end.reason.code : '')

const isUnclaimedFrame = ({ end }: TracePath) => end.verdict === 'dropped' && getTraits(end).isUnclaimed
