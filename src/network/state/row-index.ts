import type { Row, StoredRow } from '../../tables/core/table.ts'
import { memoizeByIdentity } from '../memo/identity-cache.ts'

/** Most groups have one row, which is stored without a list. */
export type RowIndex<K> = ReadonlyMap<K, StoredRow | readonly StoredRow[]>

/** Searching this many rows is as fast as an index, which takes as much memory as they do. */
export const MAX_UNINDEXED_ROWS = 8
const NO_ROWS: readonly StoredRow[] = []

/**
 * Returns a lookup by a computed key, which indexes each array of rows on first use. A host can report
 * 100,000 rows per table, so a search per row would be too slow.
 */
export function createRowIndex<K>(toKey: (row: Row) => K) {
  const getIndex = memoizeByIdentity((rows: readonly StoredRow[]) => indexRows(rows, toKey))
  return (rows: readonly StoredRow[] = NO_ROWS, key: K): readonly StoredRow[] => {
    if (rows.length <= MAX_UNINDEXED_ROWS) return rows.filter(({ row }) => toKey(row) === key)
    return findIndexedRows(getIndex(rows), key)
  }
}

/** Groups rows by a key. The groups are copied, because one that has grown has room for 16 more rows. */
export function indexRows<K>(rows: readonly StoredRow[], toKey: (row: Row) => K): RowIndex<K> {
  const index: Map<K, StoredRow | StoredRow[]> = Map.groupBy(rows, ({ row }) => toKey(row))
  for (const [key, group] of index as Map<K, StoredRow[]>)
    index.set(key, group.length === 1 ? group[0]! : group.slice())
  return index
}

export function findIndexedRows<K>(index: RowIndex<K>, key: K): readonly StoredRow[] {
  const found = index.get(key) ?? NO_ROWS
  return Array.isArray(found) ? found : [found as StoredRow]
}
