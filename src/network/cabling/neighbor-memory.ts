import { lldpTable } from '../../tables/link/lldp.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { PortRef } from './ports.ts'

/** Bounds the former neighbors of a host whose ports come and go, such as one that runs containers. */
const MAX_UNHEARD_PORTS = 1024

export interface KnownNeighbor {
  readonly peerHostname: string
  readonly peerInterface: string
  /** In ms since the epoch. Undefined while LLDP reports the neighbor, or if only its far end ever did. */
  readonly lostAt?: number
}

/** Remembers the neighbor at the other end of each port, because LLDP drops it when the link goes down. */
export class NeighborMemory {
  /** Unlike a cache, it cannot be computed again when the model starts over. */
  static readonly outlivesGaps = true
  /** Grows whenever a neighbor is noted. */
  revision = 0
  private readonly byHost = new Map<string, Map<string, KnownNeighbor>>()
  /** By host: the identity of the LLDP rows that were learned last, and their ports. */
  private readonly learned = new Map<string, { readonly rows: unknown; readonly ports: Set<string> }>()

  /** Returns the model's memory, brought up to date. The snapshot must have the LLDP table. */
  static of(snapshot: NetworkState): NeighborMemory {
    const memory = snapshot.keep(NeighborMemory)
    memory.retain((hostname) => snapshot.hasAgent(hostname))
    for (const hostname of snapshot.hostnames) memory.learn(snapshot.unobserved, hostname)
    return memory
  }

  /** Returns the last neighbor of each port of a host. */
  getNeighbors(hostname: string): ReadonlyMap<string, KnownNeighbor> {
    return this.byHost.get(hostname) ?? new Map()
  }

  /** Returns the far end of a port's last cable. An end that has lost the port knows its own name best. */
  findCable(port: PortRef, snapshot: NetworkState): PortRef | undefined {
    const known = this.getNeighbors(port.hostname).get(port.interface)
    if (!known) return undefined
    const hostname = snapshot.resolveHost(known.peerHostname) ?? known.peerHostname
    const far = this.getNeighbors(hostname)
    const hasLostPort = (name: string) => {
      const { lostAt, peerHostname = '', peerInterface } = far.get(name) ?? {}
      return (
        lostAt && peerInterface === port.interface && snapshot.resolveHost(peerHostname) === port.hostname
      )
    }
    const name = hasLostPort(known.peerInterface) ? undefined : far.keys().find(hasLostPort)
    return { hostname, interface: name ?? known.peerInterface }
  }

  remember(hostname: string, port: string, neighbor: KnownNeighbor): void {
    const ports = this.byHost.get(hostname) ?? new Map<string, KnownNeighbor>()
    this.byHost.set(hostname, ports)
    this.revision++
    const isNew = !ports.delete(port)
    ports.set(port, neighbor)
    const heard = this.learned.get(hostname)?.ports
    if (!isNew || ports.size <= MAX_UNHEARD_PORTS + (heard?.size ?? 0)) return
    for (const [oldest, known] of ports) {
      ports.delete(oldest)
      if (!heard?.has(oldest)) return
      // Moving it to the end keeps the next search short.
      ports.set(oldest, known)
    }
  }

  /** Adds a loss from the history, unless the port has had a neighbor since. */
  recall(hostname: string, port: string, neighbor: Required<KnownNeighbor>): void {
    const isHeard = this.learned.get(hostname)?.ports.has(port) === true
    if (!isHeard && neighbor.lostAt > (this.getNeighbors(hostname).get(port)?.lostAt ?? 0))
      this.remember(hostname, port, neighbor)
  }

  /** Removes the other hosts. */
  retain(isKept: (hostname: string) => boolean): void {
    for (const memory of [this.byHost, this.learned])
      for (const hostname of memory.keys()) if (!isKept(hostname)) memory.delete(hostname)
  }

  private learn(snapshot: NetworkState, hostname: string): void {
    const before = this.learned.get(hostname)
    const rows = snapshot.identifyHeldRows(lldpTable, hostname)
    if (before?.rows === rows) return
    const neighbors = snapshot.getLastKnownRows(lldpTable, hostname)
    const ports = new Set(neighbors.map(({ row }) => String(row.interface)))
    this.learned.set(hostname, { rows, ports })
    for (const port of before?.ports.difference(ports) ?? []) {
      const neighbor = this.getNeighbors(hostname).get(port)
      if (neighbor) this.remember(hostname, port, { ...neighbor, lostAt: snapshot.at })
    }
    for (const { row } of neighbors) {
      const port = String(row.interface)
      const { hostname: peer, interface: peerInterface } = snapshot.peers.identifyPeer(row, hostname)
      this.remember(hostname, port, { peerHostname: peer, peerInterface })
      // After a failover, the last rows of a dead switch are the only record of its cables.
      if (snapshot.peers.resolveHost(row) !== undefined && !this.getNeighbors(peer).has(peerInterface))
        this.remember(peer, peerInterface, { peerHostname: hostname, peerInterface: port })
    }
  }
}
