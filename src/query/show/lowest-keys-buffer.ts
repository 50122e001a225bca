import { compareStrings, toNaturalSortKey } from '../../base/text/format/natural-sort.ts'
import type { StoredRow } from '../../tables/core/table.ts'

/** About 100,000 routes. */
const MAX_SORTED_CHARS = 32 * 2 ** 20
/** The memory of a field apart from its text. */
const FIELD_OVERHEAD_CHARS = 32

/** A row that a query selects, with its key in the store. A join can turn it into several rows. */
export interface SelectedRow {
  readonly key: string
  readonly rows: readonly StoredRow[]
}

interface SortableRow extends SelectedRow {
  readonly order: string
  readonly chars: number
}

/** Approximates the size of a row, in memory and in a result. */
export function estimateRowChars({ row }: StoredRow): number {
  let chars = FIELD_OVERHEAD_CHARS
  for (const field in row) {
    const value = row[field]
    chars += FIELD_OVERHEAD_CHARS + field.length + (typeof value === 'string' ? value.length : 0)
    if (Array.isArray(value)) for (const item of value) chars += FIELD_OVERHEAD_CHARS / 4 + item.length
  }
  return chars
}

export const estimateSelectedChars = ({ rows }: SelectedRow): number =>
  rows.reduce((chars, stored) => chars + estimateRowChars(stored), 0)

/** The key itself breaks the tie between `swp01` and `swp1`, so that a position is unambiguous. */
const toOrder = (key: string): string => [toNaturalSortKey(key), key].join('\0')

/** Sorts one host's rows by key in bounded memory: on overflow, it drops those with the highest keys. */
export class LowestKeysBuffer {
  private readonly lowerBound: string | undefined
  /** The first key that was dropped. */
  private upperBound: string | undefined
  private rows: SortableRow[] = []
  private chars = 0

  /** @param afterKey only rows with later keys are kept */
  constructor(afterKey?: string) {
    this.lowerBound = afterKey === undefined ? undefined : toOrder(afterKey)
  }

  /** True if there are more rows after those that `take` returns. */
  get hasDropped(): boolean {
    return this.upperBound !== undefined
  }

  add(selected: readonly SelectedRow[]): void {
    for (const item of selected) {
      const order = toOrder(item.key)
      if (this.lowerBound !== undefined && order <= this.lowerBound) continue
      if (this.upperBound !== undefined && order >= this.upperBound) continue
      const chars = estimateSelectedChars(item)
      this.rows.push({ key: item.key, rows: item.rows, order, chars })
      this.chars += chars
      if (this.chars > MAX_SORTED_CHARS) this.dropHighest()
    }
  }

  /** Removes the rows, and returns them in order. */
  take(): SelectedRow[] {
    this.sort()
    return this.rows.splice(0)
  }

  private dropHighest(): void {
    this.sort()
    while (this.rows.length > 1 && this.chars > 0.75 * MAX_SORTED_CHARS) {
      const { order, chars } = this.rows.pop()!
      this.upperBound = order
      this.chars -= chars
    }
  }

  private sort(): void {
    this.rows.sort((a, b) => compareStrings(a.order, b.order))
  }
}
