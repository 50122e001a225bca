import { compareStrings } from '../../text/format/natural-sort.ts'
import type { Row } from './table.ts'

/**
 * Keeps the first row of each key and sorts by key, so that the result does not depend on the kernel's order.
 */
export function uniqueRows(keys: readonly string[], rows: readonly Row[]): Row[] {
  const byKey = new Map<string, Row>()
  for (const row of rows) {
    const key = JSON.stringify(keys.map((field) => row[field]))
    if (!byKey.has(key)) byKey.set(key, row)
  }
  return [...byKey].sort(([a], [b]) => compareStrings(a, b)).map(([, row]) => row)
}
