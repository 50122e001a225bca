import { copyText, memoizeOrderedText } from '../../base/text/text-cache.ts'
import type { ScanOptions } from '../../protocol/read-model.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import type { IndexSource } from './key-index.ts'
import { createLookupFilter } from './lookup-filter.ts'
import { fetchRows, type StoredPage, scanTables } from './table-scan.ts'

/**
 * Reads a table host by host: through the index where the host has one, by its list of keys where a lookup
 * does not wait for the index, and otherwise whole.
 */
export async function* scanWithIndex(
  handle: StoreHandle,
  index: IndexSource,
  table: string,
  hostnames: readonly string[],
  { lookup, onGroup, isWanted, ignoresKeys }: ScanOptions,
): AsyncGenerator<StoredPage> {
  const selection = await index.select(handle, { table, hostnames, lookup })
  const mayHaveValue = lookup && memoizeOrderedText(createLookupFilter(table, lookup)!)
  const toKind = (hostname: string) => typeof selection.get(hostname)
  // Neighboring hosts of the same kind share round trips.
  for (let start = 0, end = 1; start < hostnames.length; end++) {
    if (end < hostnames.length && toKind(hostnames[end]!) === toKind(hostnames[start]!)) continue
    const run = hostnames.slice(start, end).map((hostname) => {
      const found = selection.get(hostname)
      const { rowKeys = [], groups = [] } = typeof found === 'object' ? found : {}
      for (const group of groups) onGroup?.(hostname, group)
      return { hostname, table, rowKeys: rowKeys.filter((key) => isWanted?.(key, table, hostname) !== false) }
    })
    const first = selection.get(hostnames[start]!)
    if (first === undefined) yield* scanTables(handle, run, isWanted, ignoresKeys)
    else if (first !== 'deferred') yield* fetchRows(handle, run)
    else {
      const isListed: typeof isWanted = (key, _, hostname) =>
        mayHaveValue!(key) && isWanted?.(key, table, hostname) !== false
      // A listed key is a slice of a whole reply, which the caller would keep alive.
      for await (const page of scanTables(handle, run, isListed, true))
        yield { ...page, entries: page.entries.map(([key, stored]) => [copyText(key), stored]) }
    }
    start = end
  }
}
