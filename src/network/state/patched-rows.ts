import { formatRowKey, type StoredRow, type Table } from '../../tables/core/table.ts'
import { toStoredRows } from './host-tables.ts'
import type { HeldRows } from './packed-rows.ts'

/** The rows that replace those with their keys. Undefined deletes one. */
export type RowPatch = ReadonlyMap<string, StoredRow | undefined>

/** Held rows with later changes on top, so that a change costs the same however large its table is. */
export class PatchedRows implements HeldRows {
  readonly base: readonly HeldRows[]
  /** All changes since `base`. */
  readonly patch: RowPatch
  readonly bytes = 0
  private readonly table: Table

  private constructor(table: Table, base: readonly HeldRows[], patch: RowPatch) {
    this.table = table
    this.base = base
    this.patch = patch
  }

  static apply(table: Table, pages: readonly HeldRows[], patch: RowPatch): PatchedRows {
    const earlier = PatchedRows.find(pages)
    return new PatchedRows(table, earlier?.base ?? pages, new Map([...(earlier?.patch ?? []), ...patch]))
  }

  static find([page]: readonly HeldRows[]): PatchedRows | undefined {
    return page instanceof PatchedRows ? page : undefined
  }

  /** A changed row keeps its place, as it does in a small Redis hash. */
  toRows(): readonly StoredRow[] {
    const added = new Map(this.patch)
    const kept = toStoredRows(this.base).map((stored) => {
      const key = formatRowKey(this.table, stored.row)
      added.delete(key)
      return this.patch.has(key) ? this.patch.get(key) : stored
    })
    return [...new Set([...kept, ...added.values()])].filter((stored) => stored !== undefined)
  }

  findRows(field: string, value: string): readonly StoredRow[] {
    const rows = this.base
      .flatMap((page) => page.findRows(field, value))
      .filter(({ row }) => !this.patch.has(formatRowKey(this.table, row)))
    for (const stored of this.patch.values()) if (stored?.row[field] === value) rows.push(stored)
    return rows
  }
}
