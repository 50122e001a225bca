import { isPointToPointSubnet } from '../../base/text/net/ip.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { indexByHost } from '../state/host-index.ts'
import type { NetworkState } from '../state/network-state.ts'
import { describeNode } from './data-ports.ts'
import type { NeighborMemory } from './neighbor-memory.ts'
import { formatPort, type PortRef } from './ports.ts'

/** The far end of a port. One without an agent keeps the names that it advertises. */
export interface Neighbor extends PortRef {
  /** It is `stale` if only a silent node reports it, and `lost` if LLDP has dropped it at both ends. */
  readonly evidence: 'current' | 'stale' | 'lost'
  /** True if that node hears the port, and the port does not hear that node. */
  readonly isOneWay?: boolean
}

const indexReports = indexByHost(
  (snapshot, hostname) => {
    const isCurrent = snapshot.identifyRows(lldpTable, hostname) !== undefined
    return snapshot.getLastKnownRows(lldpTable, hostname).map(({ row }) => ({
      local: { hostname, interface: String(row.interface) },
      remote: snapshot.peers.identifyPeer(row, hostname),
      isCurrent,
    }))
  },
  ({ local, remote }) => [formatPort(local), formatPort(remote)],
)

/** Indexes the routed ports by their name, their subnet and their segment. */
const indexSegments = indexByHost(
  (snapshot, hostname) => {
    const sessionCounts = new Map<string | undefined, number>()
    const ports = [...describeNode(snapshot, hostname).ports].map(([name, { subnet, sessionPeer }]) => {
      const isLan = subnet !== undefined && !isPointToPointSubnet(subnet)
      const peer = sessionPeer && (isLan || !subnet) ? snapshot.resolveHost(sessionPeer) : undefined
      // Parallel sessions are paired in the order of their ports, which is too uncertain for a cable.
      sessionCounts.set(peer, (sessionCounts.get(peer) ?? 0) + 1)
      const segment = peer ? `${[hostname, peer].sort()}/${sessionCounts.get(peer)}` : subnet
      return { hostname, interface: name, segment, peer, lan: isLan ? subnet : undefined }
    })
    return ports.flatMap(({ peer, segment, ...port }) =>
      segment ? { ...port, segment, isCable: peer ? sessionCounts.get(peer) === 1 : !port.lan } : [],
    )
  },
  (port) => [formatPort(port), port.segment, port.lan ?? port.segment],
)

const isSamePort = (a: PortRef, b: PortRef | undefined): boolean =>
  a.hostname === b?.hostname && a.interface === b.interface

/**
 * Decides which port is cabled to which. It reports no reads: a change of a cable is a change of the LLDP
 * tables of both of its ends (see `ChangeTracker`).
 */
export class CableGraph {
  private readonly snapshot: NetworkState
  private readonly reports: ReturnType<typeof indexReports>
  /** Trace and the topology do not need these. */
  private segments: ReturnType<typeof indexSegments> | undefined

  constructor(snapshot: NetworkState) {
    this.snapshot = snapshot.unobserved
    this.reports = indexReports(this.snapshot)
  }

  /** Returns objects that stay the same for as long as the cables do. */
  identify(): readonly object[] {
    return [this.reports, indexSegments(this.snapshot)]
  }

  /** Lists the neighbors that LLDP reports at either end: several on a shared segment. */
  listReported(port: PortRef): Neighbor[] {
    const reports = this.reports.get(formatPort(port)) ?? []
    const byEnd = Map.groupBy(reports, ({ local }) => isSamePort(local, port))
    const own = byEnd.get(true) ?? []
    const others = byEnd.get(false) ?? []
    const heard = new Map(own.map(({ remote, isCurrent }) => [remote.hostname, isCurrent]))
    const listeners = new Set(others.map(({ local }) => local.hostname))
    const neighbors = new Map<string, Neighbor>()
    const add = (end: PortRef, isCurrent: boolean) => {
      const evidence = isCurrent ? 'current' : 'stale'
      if (isCurrent || !neighbors.has(formatPort(end)))
        neighbors.set(formatPort(end), { ...end, evidence, isOneWay: !heard.has(end.hostname) })
    }
    // One end may know the other only by a MAC address, while that one knows its own name.
    for (const { remote, isCurrent } of own)
      if (remote.isResolved || !listeners.has(remote.hostname)) add(remote, isCurrent)
    for (const { local, isCurrent } of others) add(local, isCurrent || heard.get(local.hostname) === true)
    return [...neighbors.keys()].sort().map((key) => neighbors.get(key)!)
  }

  /** Like `listReported`, and a port whose link has failed keeps its last neighbor. */
  listNeighbors(port: PortRef, memory: NeighborMemory): Neighbor[] {
    const reported = this.listReported(port)
    const lost = reported.length > 0 ? undefined : memory.findCable(port, this.snapshot)
    return lost ? [{ ...lost, evidence: 'lost' }] : reported
  }

  /** Returns the far end if one cable joins the two, so that each loses its carrier with the other. */
  findPeer(port: PortRef): PortRef | undefined {
    const peer = this.findOnlyNeighbor(port)
    return peer && isSamePort(port, this.findOnlyNeighbor(peer)) && !this.shareLan(port, peer)
      ? peer
      : undefined
  }

  /** Names what a routed port is attached to: its subnet or its unnumbered session. The name has a slash. */
  findSegment(port: PortRef): string | undefined {
    return this.listRouted(formatPort(port))[0]?.segment
  }

  /** Two routed ports that share a subnet with a third node are on a switch, even if they see each other. */
  shareLan(a: PortRef, b: PortRef): boolean {
    const findLan = ({ hostname, interface: name }: PortRef) => {
      const master = this.snapshot.findLink(hostname, name)?.master
      return (this.listRouted(`${hostname} ${name}`)[0] ?? this.listRouted(`${hostname} ${master}`)[0])?.lan
    }
    const lan = findLan(a)
    if (lan === undefined || lan !== findLan(b)) return false
    return this.listRouted(lan).some(({ hostname }) => hostname !== a.hostname && hostname !== b.hostname)
  }

  private findOnlyNeighbor(port: PortRef): PortRef | undefined {
    const heard = this.listReported(port).filter(({ evidence }) => evidence === 'current')
    if (heard.length > 0) return heard.length === 1 ? heard[0] : undefined
    const [own] = this.listRouted(formatPort(port))
    const ends = own?.isCable ? this.listRouted(own.segment) : []
    return ends.length === 2 ? ends.find(({ hostname }) => hostname !== port.hostname) : undefined
  }

  private listRouted(key: string) {
    this.segments ??= indexSegments(this.snapshot)
    return this.segments.get(key) ?? []
  }
}
