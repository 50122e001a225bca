import type { Row, StoredRow } from '../../tables/core/table.ts'

/**
 * Returns a lookup by a computed key, which indexes each array of rows on first use. A host can report
 * 100,000 rows per table, so a search per row would be too slow.
 */
export function createRowIndex<K>(toKey: (row: Row) => K) {
  const indexes = new WeakMap<readonly StoredRow[], ReadonlyMap<K, readonly StoredRow[]>>()
  return (rows: readonly StoredRow[] | undefined, key: K): readonly StoredRow[] => {
    if (!rows?.length) return []
    if (!indexes.has(rows)) indexes.set(rows, indexRows(rows, toKey))
    return indexes.get(rows)!.get(key) ?? []
  }
}

/** Groups rows by a key. The groups are copied, because one that has grown has room for 16 more rows. */
export function indexRows<K>(
  rows: readonly StoredRow[],
  toKey: (row: Row) => K,
): ReadonlyMap<K, readonly StoredRow[]> {
  const index = Map.groupBy(rows, ({ row }) => toKey(row))
  for (const [key, group] of index) index.set(key, group.slice())
  return index
}
