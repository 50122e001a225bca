import { isDeepStrictEqual } from 'node:util'
import { toListItems } from '../../tables/core/table.ts'
import { isBondType, linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import type { PortRef } from '../cabling/ports.ts'
import { describeNode } from '../cabling/wiring.ts'
import type { NetworkState } from '../state/network-state.ts'
import { trackByHost } from '../state/result-cache.ts'

interface PortFacts extends PortRef {
  /** Its bond, or the port itself. */
  readonly bundle: string
  /** False for a member of a bond that carries no traffic. */
  readonly isActive: boolean
  readonly isBridged: boolean
  readonly isManagement: boolean
  /** False if nothing is configured on it. */
  readonly isUsed: boolean
  readonly subnet: string | undefined
  /** Its LLDP neighbors; undefined for one without a live agent. */
  readonly heard: readonly (PortRef | undefined)[]
}

/** A physical port that is up. */
export interface Port extends PortFacts {
  /** Set only if one cable joins the two, so that each loses its carrier with the other. */
  peer?: Port | undefined
}

export const isPhysicalType = (type: unknown): boolean => type === 'eth' || type === 'swp'

export const formatPort = (port: PortRef): string => `${port.hostname} ${port.interface}`

const trackPorts = trackByHost((snapshot, hostname): readonly PortFacts[] => {
  const { ports } = describeNode(snapshot, hostname)
  return (snapshot.rows(linkTable, hostname) ?? []).flatMap(({ row }) => {
    if (!isPhysicalType(row.type) || row.state !== 'up') return []
    const [name, master] = [String(row.interface), snapshot.findLink(hostname, row.master)]
    const top = master && isBondType(master.type) ? master : row
    const stack = [
      top,
      ...snapshot.findRows(linkTable, hostname, 'parent', top.interface).map((sub) => sub.row),
    ]
    return {
      hostname,
      interface: name,
      bundle: String(top.interface),
      isActive: top === row || toListItems(top.active).includes(name),
      isBridged: stack.some(
        (link) => link.master && snapshot.findLink(hostname, link.master)?.type !== 'vrf',
      ),
      isManagement: !ports.has(name),
      isUsed: ports.get(name)?.isUsed ?? true,
      subnet: ports.get(String(top.interface))?.subnet,
      heard: snapshot.findRows(lldpTable, hostname, 'interface', name).map((neighbor) => {
        const peer = snapshot.resolvePeerPort(neighbor.row, hostname)
        return peer && { hostname: peer.hostname, interface: peer.interface }
      }),
    }
  })
})

class LastPortMap {
  facts: readonly (readonly PortFacts[])[] = []
  map: PortMap | undefined
}

/** The ports of the nodes with current data, and the cables between them. */
export class PortMap {
  readonly all: readonly Port[]
  private readonly byHost: ReadonlyMap<string, readonly Port[]>
  private readonly byName: ReadonlyMap<string, Port>
  private readonly byBundle: ReadonlyMap<string, readonly Port[]>

  private constructor(facts: readonly PortFacts[]) {
    this.all = facts.map((port) => ({ ...port, peer: undefined }))
    this.byHost = Map.groupBy(this.all, ({ hostname }) => hostname)
    this.byName = new Map(this.all.map((port) => [formatPort(port), port]))
    this.byBundle = Map.groupBy(this.all, ({ hostname, bundle }) => `${hostname} ${bundle}`)
    this.connect()
  }

  /** Returns the same object for as long as the ports are the same. */
  static of(snapshot: NetworkState): PortMap {
    const [last, facts] = [snapshot.keep(LastPortMap), snapshot.hostnames.map(trackPorts(snapshot))]
    if (!last.map || !isDeepStrictEqual(facts, last.facts)) last.map = new PortMap(facts.flat())
    last.facts = facts
    return last.map
  }

  list(hostname: string): readonly Port[] {
    return this.byHost.get(hostname) ?? []
  }

  /** Returns a port, or the members of a bond. */
  find(name: PortRef): readonly Port[] {
    const port = this.byName.get(formatPort(name))
    return port ? [port] : (this.byBundle.get(formatPort(name)) ?? [])
  }

  /** Returns the ports that share the traffic of this one, including itself if it is active. */
  listBundle({ hostname, bundle }: Port): readonly Port[] {
    return this.byBundle.get(`${hostname} ${bundle}`)!.filter(({ isActive }) => isActive)
  }

  private connect(): void {
    const ends = new Map(this.all.map((port) => [port, new Set<Port | undefined>()]))
    for (const port of this.all)
      for (const name of port.heard) {
        const peer = name && this.byName.get(formatPort(name))
        ends.get(port)!.add(peer)
        if (peer) ends.get(peer)!.add(port)
      }
    // Two routed ports that share a subnet with a third are on a switch, even if they see only each other.
    const members = new Map<string | undefined, Set<string>>()
    for (const { subnet, hostname } of this.all)
      members.set(subnet, (members.get(subnet) ?? new Set<string>()).add(hostname))
    const isOnLan = ({ subnet }: Port, peer: Port) =>
      subnet !== undefined && subnet === peer.subnet && members.get(subnet)!.size > 2
    for (const [port, peers] of ends) {
      const [peer] = peers
      if (peer && peers.size === 1 && ends.get(peer)!.size === 1 && !isOnLan(port, peer)) port.peer = peer
    }
  }
}

/** False for a cable that has a management port, or nothing configured, at one end. */
export const carriesData = ({ isManagement, isUsed, peer }: Port): boolean =>
  !isManagement && isUsed && peer?.isUsed !== false && !peer?.isManagement
