import type { BaselineRows } from '../../protocol/checks/baseline.ts'
import type {
  AgentRecord,
  RowPage,
  ScanOptions,
  StoreHealth,
  StoreReader,
} from '../../protocol/read-model.ts'
import type { StoredRow, Table } from '../../tables/core/table.ts'
import { HeldTable, type RowSelection } from './held-table.ts'
import type { HostTable } from './host-tables.ts'
import { NetworkState } from './network-state.ts'
import { addPolledTables } from './polled-tables.ts'

/** Adds what a test needs beyond the small tables. */
export interface RowSelector {
  /** Returns a copy of the snapshot that has at least the selected rows of these hosts. */
  loadRows(
    into: NetworkState,
    table: Table,
    hostnames: readonly string[],
    selection: RowSelection,
  ): Promise<NetworkState>
  readBaseline(): Promise<BaselineRows>
  /** Lists the hosts whose rows in a table have changed since `scanRows` last read them. */
  listUnscanned(table: Table, hostnames: readonly string[]): string[]
  /** Reads rows without holding them. */
  scanRows(table: Table, hostname: string, options: ScanOptions): AsyncIterable<RowPage>
}

export type PartialTableLoader = (snapshot: NetworkState, selector: RowSelector) => Promise<NetworkState>

/**
 * The state of the network, kept current by applying each change to it. It reads a table from the store the
 * first time that a snapshot needs it. A model of a past time reads from the history instead. Calls must
 * not overlap, and a snapshot is valid until the next change.
 */
export class NetworkModel {
  private readonly tables = new Map<string, HeldTable>()
  private memory = new Map<unknown, unknown>()
  private baseline: BaselineRows | undefined
  /** By table, the hosts whose rows are as they were scanned. */
  private readonly scanned = new Map<string, Set<string>>()
  /** The last snapshot, and the revisions of its tables. */
  private last: { readonly snapshot: NetworkState; readonly revisions: string } | undefined

  /**
   * Replaces a row, or deletes it.
   * @param parse is called only if the row is held. Null means that its text cannot be applied.
   * @returns false if the selection of the table shows that no result depends on the row
   */
  apply(hostname: string, table: string, key: string, parse: () => StoredRow | undefined | null): boolean {
    this.scanned.get(table)?.delete(hostname)
    return this.tables.get(table)?.apply(hostname, key, parse) ?? true
  }

  /** Reads a host's rows again when they are next needed. */
  forget(hostname: string): void {
    for (const table of this.tables.values()) table.forget(hostname)
    for (const hosts of this.scanned.values()) hosts.delete(hostname)
  }

  /** Starts over, because changes may have been missed. */
  clear(): void {
    this.tables.clear()
    this.scanned.clear()
    this.memory = new Map([...this.memory].filter(([Cache]) => 'outlivesGaps' in (Cache as object)))
    this.baseline = undefined
    this.last = undefined
  }

  holds(table: Table): boolean {
    return this.tables.has(table.name)
  }

  /** True if only a part of the table is of interest to the results. */
  isSelected(table: string): boolean {
    return this.tables.get(table)?.isSelected === true
  }

  /**
   * Returns the state of these small tables, and of the others that the model holds.
   * @param onMalformed is called for each row that was left out
   */
  async takeSnapshot(
    store: StoreReader,
    tables: readonly Table[],
    { agents, health, at }: { agents: readonly AgentRecord[]; health: StoreHealth; at: number },
    onMalformed?: (hostname: string) => void,
  ): Promise<NetworkState> {
    const hostnames = agents.map(({ hostname }) => hostname)
    const held = [...this.tables.values()].map(({ table }) => table).filter(({ isLarge }) => !isLarge)
    const byTable = new Map<string, ReadonlyMap<string, HostTable>>()
    const pending = new Set([...addPolledTables(tables, agents), ...held]).values()
    const readTables = async () => {
      for (const table of pending) {
        byTable.set(table.name, await this.getTable(table).read(store, hostnames))
        if (onMalformed && tables.includes(table)) this.getTable(table).reportMalformed(onMalformed)
      }
    }
    // Redis reads one table while another is parsed. No read may outlast the call.
    for (const result of await Promise.allSettled([readTables(), readTables(), readTables()]))
      if (result.status === 'rejected') throw result.reason
    const fresh = NetworkState.fromTables(byTable, agents, health, at, {
      memory: this.memory,
      matches: undefined,
    })
    const revisions = [...byTable.keys()]
      .sort()
      .map((name) => `${name} ${this.tables.get(name)!.revision}`)
      .join()
    const snapshot = revisions === this.last?.revisions ? fresh.continueFrom(this.last.snapshot) : fresh
    this.last = { snapshot, revisions }
    return snapshot
  }

  createSelector(store: StoreReader, onMalformed?: (hostname: string) => void): RowSelector {
    return {
      loadRows: async (into, table, hostnames, selection) => {
        const byHost = await this.getTable(table).read(store, hostnames, selection)
        if (onMalformed) this.getTable(table).reportMalformed(onMalformed)
        return into.withTable(table, byHost)
      },
      readBaseline: async () => {
        this.baseline = await store.baseline(this.baseline)
        return this.baseline
      },
      listUnscanned: ({ name }, hostnames) => hostnames.filter((one) => !this.scanned.get(name)?.has(one)),
      scanRows: ({ name }, hostname, options) => {
        this.scanned.set(name, (this.scanned.get(name) ?? new Set<string>()).add(hostname))
        return store.scan([name], [hostname], options)
      },
    }
  }

  private getTable(table: Table): HeldTable {
    if (!this.tables.has(table.name)) this.tables.set(table.name, new HeldTable(table))
    return this.tables.get(table.name)!
  }
}
