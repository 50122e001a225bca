import type { StoredRow, Table } from '../../tables/core/table.ts'

/** Stands for every IP address in `onOwnerLookup`. */
export const ANY_ADDRESS = 'any'

/** Reports which data is loaded. Asking for missing data schedules it for loading (see SnapshotLoader). */
export interface SnapshotLoadState {
  /** True if all of `PER_NODE_TABLES` are loaded for the node. */
  hasNode(hostname: string): boolean
  /** True if the node's routes that cover the address are loaded, and the neighbors that they lead to. */
  hasRoutes(hostname: string, ip: string): boolean
  /** True if the node's FDB entries for the MAC address are loaded. */
  hasFdbEntries(hostname: string, mac: string): boolean
  /** Returns the rows of all nodes in which a field has a value; undefined if they are not loaded. */
  searchRows(table: Table, field: string, value: string): readonly StoredRow[] | undefined
  /** True if the tables are loaded for all nodes. */
  hasTables(...tables: readonly Table[]): boolean
  /** True if the snapshot has the baseline. */
  hasBaseline(): boolean
  /** Called for each search for the nodes that have an IP address, a MAC address or a name. */
  onOwnerLookup?(address: string): void
}
