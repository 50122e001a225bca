import type { ScanOptions, StoreReader } from '../../protocol/read-model.ts'
import type { StoredRow, Table } from '../../tables/core/table.ts'
import { type HeldRows, RowPacker } from './packed-rows.ts'

/** Limits on the estimated memory of the rows. 250 leaves of 18,000 objects need about 150 MiB. */
export const SNAPSHOT_LIMITS = { totalBytes: 320 * 2 ** 20, hostTableBytes: 64 * 2 ** 20 }

/** One table of one host. It is `oversized` if its rows were dropped to stay within the limits. */
export type HostTable = readonly HeldRows[] | 'oversized'

/** Keyed by table name, then host. An empty table has no entry. */
export type HostTables = ReadonlyMap<string, ReadonlyMap<string, HostTable>>

/** Selects the rows to load. */
export interface RowLoadOptions extends ScanOptions {
  readonly matches?: (stored: StoredRow) => boolean
  /** A table with more rows is `oversized`. */
  readonly maxRows?: number | undefined
}

/**
 * Streams rows into memory, and packs those of large tables. On overflow it drops the largest table of any
 * host: a host can push a quarter of a gigabyte, and that must not hide the others.
 */
export async function loadHostTables(
  store: StoreReader,
  tables: readonly Table[],
  hostnames: readonly string[],
  { matches, maxRows = Infinity, ...options }: RowLoadOptions,
  { totalBytes, hostTableBytes } = SNAPSHOT_LIMITS,
): Promise<HostTables> {
  const tablesByName = new Map(tables.map((table) => [table.name, table]))
  const loaded = new Map(tables.map(({ name }) => [name, new Map<string, HostTable>()]))
  const sizes = new Map<HostTable, { table: string; hostname: string; bytes: number; rows: number }>()
  const packer = new RowPacker()
  let bytes = 0
  const drop = (pages: HostTable) => {
    const size = sizes.get(pages)!
    loaded.get(size.table)!.set(size.hostname, 'oversized')
    sizes.delete(pages)
    bytes -= size.bytes
  }
  const scan = store.scan([...loaded.keys()], hostnames, { ...options, ignoresKeys: true })
  for await (const { hostname, table: name, rows } of scan) {
    const table = tablesByName.get(name)!
    const byHost = loaded.get(name)!
    const pages = (byHost.get(hostname) ?? []) as HeldRows[] | 'oversized'
    if (pages === 'oversized') continue
    const selected = matches ? rows.filter(matches) : rows
    if (selected.length === 0) continue
    const page = holdPage(packer, table, hostname, selected)
    const size = sizes.get(pages) ?? { table: name, hostname, bytes: 0, rows: 0 }
    pages.push(page)
    byHost.set(hostname, pages)
    sizes.set(pages, size)
    size.bytes += page.bytes
    bytes += page.bytes
    size.rows += selected.length
    if (size.bytes > hostTableBytes || size.rows > maxRows) drop(pages)
    while (bytes > totalBytes) drop([...sizes].reduce((a, b) => (b[1].bytes > a[1].bytes ? b : a))[0])
  }
  return loaded
}

/** A column has a fixed overhead, which a few rows do not repay. */
const MIN_PACKED_ROWS = 16

function holdPage(packer: RowPacker, table: Table, hostname: string, rows: readonly StoredRow[]): HeldRows {
  return table.isLarge && rows.length >= MIN_PACKED_ROWS
    ? packer.pack(table, hostname, rows)
    : packer.share(rows)
}

export function toStoredRows(pages: readonly HeldRows[]): readonly StoredRow[] {
  return pages.length === 1
    ? pages[0]!.toRows()
    : ([] as StoredRow[]).concat(...pages.map((page) => page.toRows()))
}

/** Stands for an empty table. It is one object, so that its identity shows that nothing changed. */
export const NO_PAGES: readonly HeldRows[] = []
