import type { Table } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import type { NetworkState } from './network-state.ts'

interface SeenHost {
  readonly agent: string
  /** The identity of each table's rows. */
  readonly tables: readonly unknown[]
  /** The agents that its LLDP neighbors stand for. */
  peers: readonly (string | undefined)[]
}

/** The changed tables by host. A change of an agent's status counts as a change of all its tables. */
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

  /** Returns undefined if anything may have changed, because the nodes are not the same. */
  update(snapshot: NetworkState): HostChanges | undefined {
    const { tables, seen } = this
    const { hostnames } = snapshot
    const isSameNetwork = seen.size === hostnames.length && hostnames.every((name) => seen.has(name))
    if (!isSameNetwork) seen.clear()
    const changes = new Map<string, Set<Table>>()
    for (const hostname of hostnames) {
      const [before, agent] = [seen.get(hostname), snapshot.identifyAgent(hostname)]
      const changed = tables.filter(
        (table, i) =>
          before?.agent !== agent || before.tables[i] !== snapshot.identifyHeldRows(table, hostname),
      )
      if (changed.length === 0) continue
      changes.set(hostname, new Set(changed))
      const identities = tables.map((table) => snapshot.identifyHeldRows(table, hostname))
      seen.set(hostname, { agent, tables: identities, peers: before?.peers ?? [] })
    }
    if (changes.values().some((changed) => changed.has(lldpTable) || changed.has(linkTable)))
      this.addCablingChanges(snapshot, changes)
    return isSameNetwork ? changes : undefined
  }

  /** A cable concerns both ends, and an ambiguous name can resolve differently after a change elsewhere. */
  private addCablingChanges(snapshot: NetworkState, changes: Map<string, Set<Table>>): void {
    const recabled = new Set<string | undefined>()
    const unobserved = snapshot.unobserved
    for (const [hostname, host] of this.seen) {
      const neighbors = unobserved.getLastKnownRows(lldpTable, hostname)
      const peers = neighbors.map(({ row }) => unobserved.peers.resolveHost(row))
      if (changes.get(hostname)?.has(lldpTable) || peers.some((peer, i) => peer !== host.peers[i]))
        for (const name of [hostname, ...peers, ...host.peers]) recabled.add(name)
      host.peers = peers
    }
    for (const name of recabled)
      if (name !== undefined) changes.set(name, (changes.get(name) ?? new Set<Table>()).add(lldpTable))
  }
}
