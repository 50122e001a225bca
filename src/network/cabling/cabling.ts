import { macTable } from '../../tables/l2/mac.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import type { SnapshotLoadState } from '../state/load-state.ts'
import type { NetworkState } from '../state/network-state.ts'
import { IMPLICIT_BRIDGE } from '../state/polled-links.ts'
import { CableGraph } from './cable-graph.ts'
import type { PortDirectory, PortRef, TraceInterface } from './ports.ts'

/** Finds where a frame arrives: at the LLDP neighbors of its port, or else by learned MAC addresses. */
export class Cabling {
  private readonly network: PortDirectory
  private readonly snapshot: NetworkState
  private readonly loadState: SnapshotLoadState
  private cables: CableGraph | undefined

  constructor(network: PortDirectory, snapshot: NetworkState, loadState: SnapshotLoadState) {
    this.network = network
    this.snapshot = snapshot
    this.loadState = loadState
  }

  /**
   * Returns the peer ports according to LLDP on either end: several on a shared segment. A peer that cannot
   * be resolved keeps the names that it advertises.
   */
  listLldpPeers(port: PortRef): readonly PortRef[] {
    const { hostname, interface: name } = port
    const heard = this.snapshot.findRows(lldpTable, hostname, 'interface', name)
    // The graph needs the tables of all nodes, and so is used only for a port that hears nothing itself.
    if (heard.length > 0)
      return heard.map(({ row }) => {
        const peer = this.snapshot.peers.identifyPeer(row, hostname)
        // Resolving the port needs the peer's interfaces, which this loads for the next pass.
        this.network.findBlocker(peer.hostname, linkTable)
        return peer
      })
    if (!this.loadState.hasTables(lldpTable, linkTable)) return []
    this.cables ??= new CableGraph(this.snapshot)
    return this.cables.listReported(port).filter(({ evidence }) => evidence === 'current')
  }

  /**
   * Infers the peer of a port without LLDP: other ports without LLDP that learned this port's MAC address, or
   * else the only node that owns the destination MAC address.
   */
  inferPeers(
    localPort: PortRef,
    destination: { readonly mac: string; readonly ip?: string } | undefined,
  ): readonly PortRef[] {
    const { network } = this
    const { macAddress } = network.links(localPort.hostname).get(localPort.interface)!
    const isShared = this.countPortsWithMac(localPort.hostname, macAddress) > 1
    const entries =
      macAddress === null || isShared ? [] : this.loadState.searchRows(macTable, 'macAddress', macAddress)
    if (!this.loadState.hasTables(lldpTable, linkTable) || !entries) return []
    const isOther = ({ hostname }: PortRef) => hostname !== localPort.hostname
    const learnedOn = entries
      .filter(({ row }) => !row.origin && !row.remote && !row.vtep)
      .flatMap(({ hostname, row }) => this.listMembers({ hostname, interface: String(row.egressPort) }))
    const withoutLldp = learnedOn.filter((port) => isOther(port) && this.listLldpPeers(port).length === 0)
    return withoutLldp.length > 0 || !destination ? withoutLldp : this.inferOwner(localPort, destination)
  }

  /** Returns the port of the only other node that owns a MAC address, if any. */
  inferOwner(
    localPort: PortRef,
    destination: { readonly mac: string; readonly ip?: string },
  ): readonly PortRef[] {
    const { network } = this
    const owners = network
      .findPortsByMac(destination.mac)
      .filter(({ hostname }) => hostname !== localPort.hostname)
    if (owners.length > 0 && this.countPortsWithMac(owners[0]!.hostname, destination.mac) > 1)
      return this.findAddressedPort(owners, destination.ip)
    // A bond shares its MAC address with its members, and a bridge with one of its ports.
    const top = owners.find((port) => network.links(port.hostname).get(port.interface)?.master === null)
    if (!top || owners.some(({ hostname }) => hostname !== top.hostname)) return []
    // The frame would skip a switch whose tables did not show the path.
    const isBehindDevice = this.listPeersBelow(top).some(({ hostname }) => this.snapshot.isPolled(hostname))
    return isBehindDevice ? [] : [top]
  }

  /**
   * The routed ports of a vendor's device may share one MAC address, which then does not identify a cable.
   */
  private countPortsWithMac(hostname: string, mac: string | null): number {
    if (mac === null || !this.snapshot.isPolled(hostname)) return 0
    return this.snapshot
      .findRows(linkTable, hostname, 'macAddress', mac)
      .filter(
        ({ row }) =>
          ['eth', 'swp', 'bond'].includes(String(row.type)) &&
          [null, IMPLICIT_BRIDGE].includes(row.master as null),
      ).length
  }

  /**
   * Returns the one routed port of a MAC address's owner that has an IP address, unless it has a neighbor.
   */
  private findAddressedPort(owners: readonly PortRef[], ip: string | undefined): readonly PortRef[] {
    const { hostname } = owners[0]!
    if (ip === undefined || owners.some((port) => port.hostname !== hostname)) return []
    const links = this.network.links(hostname)
    const ports = this.network.findPortsByIp(ip).flatMap((port) => {
      const link = port.hostname === hostname ? links.get(port.interface) : undefined
      return link && link.type !== 'loopback' ? { hostname, interface: link.parent ?? link.name } : []
    })
    const isCandidate = ports.length === 1 && ports[0]!.interface !== IMPLICIT_BRIDGE
    return isCandidate && this.listPeersBelow(ports[0]!).length === 0 ? ports : []
  }

  /** Lists the LLDP peers of the ports that carry an interface: itself, its parent, or a bond's members. */
  listPeersBelow({ hostname, interface: name }: PortRef): readonly PortRef[] {
    if (this.network.findBlocker(hostname, linkTable)) return []
    const parent = this.network.links(hostname).get(name)?.parent ?? name
    const ports = [{ hostname, interface: name }, ...this.listMembers({ hostname, interface: parent })]
    return ports.flatMap((port) => this.listLldpPeers(port))
  }

  /** Returns the bridge port, or bridged bond, that an interface is cabled to. */
  findPeerSwitchPort(local: PortRef): (TraceInterface & { readonly hostname: string }) | undefined {
    for (const peer of this.listPeersBelow(local)) {
      const findMaster = (port: TraceInterface | undefined) =>
        this.network.findInterface({ hostname: peer.hostname, interface: port?.master ?? '' })
      const end = this.network.findInterface(peer)
      const port = findMaster(end)?.type === 'bond' ? findMaster(end) : end
      if (port && findMaster(port)?.type === 'bridge') return { ...port, hostname: peer.hostname }
    }
    return undefined
  }

  /** Returns the active members of a bond, or the port itself. */
  private listMembers(port: PortRef): readonly PortRef[] {
    const { hostname } = port
    const active =
      this.snapshot.rows(linkTable, hostname) && this.network.links(hostname).get(port.interface)?.active
    return active?.length ? active.map((name) => ({ hostname, interface: name })) : [port]
  }
}
