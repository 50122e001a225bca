import { formatRowKey, type Row, type Table } from '../tables/core/table.ts'
import type { TableReading } from './driver.ts'

export const NOT_PROVIDED: TableReading = { state: 'not-provided' }

/** The global table. The standard MIBs know no other. */
export const DEFAULT_VRF = 'default'

/** Fields that are absent or undefined become null. */
export type PartialRow = Readonly<Record<string, Row[string] | undefined>>

/** Gives each row exactly the table's fields, and keeps the first of the rows with the same key. */
export function toCompleteRows(table: Table, partialRows: Iterable<PartialRow>): Row[] {
  const rows = new Map<string, Row>()
  for (const partial of partialRows) {
    const row: Record<string, Row[string]> = {}
    for (const field of table.fields) row[field] = partial[field] ?? null
    const key = formatRowKey(table, row)
    if (!rows.has(key)) rows.set(key, row)
  }
  return [...rows.values()]
}

export function toReading(table: Table, partialRows: Iterable<PartialRow>, leftOut = 0): TableReading {
  return { state: 'read', rows: toCompleteRows(table, partialRows), ...(leftOut > 0 && { leftOut }) }
}
