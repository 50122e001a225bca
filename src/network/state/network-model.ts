import { type ChangeLogEntry, parseBatchPayload } from '../../model/protocol/batch.ts'
import type { StoreReader } from '../../model/queries/store-reader.ts'
import type { Table } from '../../tables/core/table.ts'
import { tables as allTables } from '../../tables/index.ts'
import { type HostTable, loadHostTables } from './host-tables.ts'
import type { CheckSnapshot } from './snapshot.ts'

/** Selects rows by their key. */
export interface KeySelector {
  /** Filters with the same ID select the same rows, which can then be reused. */
  readonly id: string
  isWanted(key: string): boolean
}

/** Adds a part of the large tables to a snapshot that has the small ones. */
export type PartialTableLoader = (
  snapshot: CheckSnapshot,
  loadRows: (
    into: CheckSnapshot,
    table: Table,
    hostnames: readonly string[],
    filter: KeySelector,
  ) => Promise<CheckSnapshot>,
) => Promise<CheckSnapshot>

interface CachedTable {
  readonly byHost: Map<string, HostTable>
  /** The hosts whose rows are up to date. A host without rows has no entry in `byHost`. */
  readonly current: Set<string>
  readonly filter: KeySelector | undefined
}

/** Names the input that consists of a table's filtered rows. The table's own name stands for all its rows. */
export const toFilteredInput = (table: string) => `${table} (filtered)`

/**
 * Keeps tables between runs, so that a run reads only the hosts that changed. Reading takes most of the time
 * of a check.
 */
export class TableCache {
  private readonly tables = new Map<string, CachedTable>()

  /**
   * Marks the rows that an entry outdates, and adds the names of the changed inputs to `changed`.
   * @returns true if the entry changed a table that is kept whole
   */
  invalidate({ host, text }: ChangeLogEntry, changed: Set<string>): boolean {
    let isHostChanged = false
    const invalidateTable = (name: string, key?: string) => {
      changed.add(name)
      const cached = this.tables.get(name)
      // Most changes of the large tables concern workloads, which no check follows.
      if (!cached || (key !== undefined && cached.filter?.isWanted(key) === false)) return
      cached.current.delete(host)
      if (cached.filter) changed.add(toFilteredInput(name))
      else isHostChanged = true
    }
    for (const line of parseBatchPayload(text)) {
      if (line.op === 'X') for (const { name } of allTables) invalidateTable(name)
      else if ('table' in line) invalidateTable(line.table, 'key' in line ? line.key : undefined)
    }
    return isHostChanged
  }

  /** Returns the rows of these hosts. The result is valid until the next call for the same table. */
  async read(
    store: StoreReader,
    table: Table,
    hostnames: readonly string[],
    filter?: KeySelector,
  ): Promise<ReadonlyMap<string, HostTable>> {
    let cached = this.tables.get(table.name)
    if (!cached || cached.filter?.id !== filter?.id) {
      cached = { byHost: new Map(), current: new Set(), filter }
      this.tables.set(table.name, cached)
    }
    const { byHost, current } = cached
    const wanted = new Set(hostnames)
    for (const hostname of [...current, ...byHost.keys()])
      if (!wanted.has(hostname) || !current.has(hostname)) {
        byHost.delete(hostname)
        current.delete(hostname)
      }
    const outdated = hostnames.filter((hostname) => !current.has(hostname))
    if (outdated.length === 0) return byHost
    const loaded = await loadHostTables(store, [table], outdated, { isWanted: filter?.isWanted })
    for (const [hostname, rows] of loaded.get(table.name)!) byHost.set(hostname, rows)
    for (const hostname of outdated) current.add(hostname)
    return byHost
  }

  isFiltered(table: string): boolean {
    return this.tables.get(table)?.filter !== undefined
  }

  clear(): void {
    this.tables.clear()
  }
}
