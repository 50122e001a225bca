import type { Row, StoredRow, Table } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import type { NetworkState } from './network-state.ts'

interface SeenHost {
  agent?: string
  /** The identity of each table's rows. */
  readonly tables: unknown[]
  /** The agent that each of its LLDP neighbors stands for. */
  peers: ReadonlyMap<Row, string | undefined>
  /** The agents that its other neighbors may stand for, since their names are ambiguous. */
  candidates?: string
}

/** The changed tables by host. All change when a node joins or leaves, or its agent's status changes. */
export type HostChanges = ReadonlyMap<string, ReadonlySet<Table>>

/**
 * Finds what differs between one snapshot and the next. It compares identities, so the snapshots may follow
 * the log, or go back in the history.
 */
export class ChangeTracker {
  private readonly tables: readonly Table[]
  private readonly seen = new Map<string, SeenHost>()

  /** @param tables must include the link and LLDP tables, for changes of the cabling to be found */
  constructor(tables: readonly Table[]) {
    this.tables = tables
  }

  update(snapshot: NetworkState): HostChanges {
    const { tables, seen } = this
    const { hostnames } = snapshot
    const departed = [...seen.keys()].filter((name) => !snapshot.hasAgent(name))
    const changes = new Map(departed.map((hostname) => [hostname, new Set(tables)]))
    const statusChanged = new Set(departed)
    const held = tables.map((table) => snapshot.identifyHeldTable(table))
    for (const hostname of hostnames) {
      const host =
        seen.get(hostname) ??
        seen.set(hostname, { tables: held.map(() => undefined), peers: new Map() }).get(hostname)!
      const agent = snapshot.identifyAgent(hostname)
      if (host.agent !== agent) {
        changes.set(hostname, new Set(tables))
        statusChanged.add(hostname)
      }
      host.agent = agent
      for (let i = 0; i < held.length; i++) {
        // Most tables are empty on all hosts.
        const rows = held[i]!.size > 0 ? held[i]!.get(hostname) : undefined
        if (rows === host.tables[i]) continue
        host.tables[i] = rows
        changes.set(hostname, (changes.get(hostname) ?? new Set<Table>()).add(tables[i]!))
      }
    }
    if (changes.values().some((changed) => changed.has(lldpTable) || changed.has(linkTable)))
      this.addCablingChanges(snapshot, changes, statusChanged)
    for (const hostname of departed) seen.delete(hostname)
    return changes
  }

  /**
   * A cable concerns both ends, and an ambiguous name can resolve differently after a change elsewhere.
   * @param statusChanged the hosts whose agents have changed their status
   */
  private addCablingChanges(
    snapshot: NetworkState,
    changes: Map<string, Set<Table>>,
    statusChanged: Set<string>,
  ): void {
    const recabled = new Set<string | undefined>()
    const unobserved = snapshot.unobserved
    for (const [hostname, host] of this.seen) {
      const neighbors = unobserved.getLastKnownRows(lldpTable, hostname)
      const before = host.peers
      const isKnown = ({ row }: StoredRow) =>
        before.has(row) && before.get(row) === unobserved.peers.resolveHost(row)
      const isSame =
        !statusChanged.has(hostname) && neighbors.length === before.size && neighbors.every(isKnown)
      if (isSame && (statusChanged.size === 0 || listCandidates(unobserved, before) === host.candidates))
        continue
      const now = new Map(neighbors.map(({ row }) => [row, unobserved.peers.resolveHost(row)]))
      host.peers = now
      host.candidates = listCandidates(unobserved, now)
      const ports = new Set([...listRecabledPorts(before, now), ...listRecabledPorts(now, before)])
      recabled.add(hostname)
      for (const [row, peer] of [...before, ...now])
        if (statusChanged.has(hostname) || ports.has(row.interface)) recabled.add(peer)
    }
    for (const name of recabled)
      if (name !== undefined) changes.set(name, (changes.get(name) ?? new Set<Table>()).add(lldpTable))
  }
}

function listCandidates({ peers: { hosts } }: NetworkState, peers: SeenHost['peers']): string {
  const unresolved = [...peers.keys()].filter((row) => peers.get(row) === undefined)
  return unresolved.flatMap((row) => hosts.listCandidates(String(row.peerHostname))).join()
}

function* listRecabledPorts(peers: SeenHost['peers'], others: SeenHost['peers']): Generator<unknown> {
  for (const [row, peer] of peers) if (!others.has(row) || others.get(row) !== peer) yield row.interface
}
