import type { ScanOptions } from '../../contracts/queries/store-reader.ts'
import type { IndexedTable } from '../../tables/core/table.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import type { KeyIndex } from './key-index.ts'
import { fetchRows, type StoredPage, scanTables } from './table-scan.ts'
import { hashValue } from './value-set.ts'

/** Reads a table host by host: by key where the host has an index, and whole where it has none. */
export async function* scanWithIndex(
  handle: StoreHandle,
  keyIndex: KeyIndex,
  table: IndexedTable,
  hostnames: readonly string[],
  { lookup, onGroup, isWanted }: ScanOptions,
): AsyncGenerator<StoredPage> {
  const values = new Map(lookup?.map((value) => [value, hashValue(value)]))
  const found = await keyIndex.read(handle, table, hostnames, (index) => ({
    rowKeys: index.listKeys(values),
    groups: lookup ? [] : index.listGroups(),
  }))
  for (const [hostname, { groups }] of found) for (const group of groups) onGroup?.(hostname, group)
  // Neighboring hosts of the same sort share round trips.
  for (let start = 0, end = 1; start < hostnames.length; end++) {
    const isIndexed = found.has(hostnames[start]!)
    if (end < hostnames.length && found.has(hostnames[end]!) === isIndexed) continue
    const run = hostnames.slice(start, end).map((hostname) => ({
      hostname,
      table: table.name,
      rowKeys: (found.get(hostname)?.rowKeys ?? []).filter(
        (key) => isWanted?.(key, table.name, hostname) !== false,
      ),
    }))
    yield* isIndexed ? fetchRows(handle, run) : scanTables(handle, run, isWanted)
    start = end
  }
}
