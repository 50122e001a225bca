import type { TableReading } from '../collect/driver.ts'
import type { Row } from '../tables/core/table.ts'

/** Covers two `tables` polls, each of which reads the fields again. */
const MAX_KEPT_MS = 150_000

/**
 * Fills the fields of links that a poll could not read with their last values, so that a brief fault is not
 * logged as two changes. After a longer one, the fields are empty, because the values may be wrong by then.
 */
export class LinkKeeper {
  private rows: readonly Row[]
  /** By field, in performance.now() time. */
  private unreadSince: ReadonlyMap<string, number> = new Map()

  /** @param stored the links that the previous poller left in the store */
  constructor(stored: readonly Row[]) {
    this.rows = stored
  }

  complete({ rows, unreadFields = [] }: Extract<TableReading, { state: 'read' }>): readonly Row[] {
    const now = performance.now()
    this.unreadSince = new Map(unreadFields.map((field) => [field, this.unreadSince.get(field) ?? now]))
    const kept = unreadFields.filter((field) => now - this.unreadSince.get(field)! < MAX_KEPT_MS)
    const former = new Map(kept.length > 0 ? this.rows.map((row) => [row.interface, row]) : [])
    this.rows = rows.map((row) => {
      const last = former.get(row.interface)
      return last ? { ...row, ...Object.fromEntries(kept.map((field) => [field, last[field] ?? null])) } : row
    })
    return this.rows
  }
}
