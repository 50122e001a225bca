import { errorMessage } from '../../base/platform/log.ts'
import {
  BatchPayloadBuilder,
  batchLineEncoders,
  MAX_BATCH_PAYLOAD_BYTES,
  MAX_ROW_KEY_BYTES,
} from '../../protocol/core/batch.ts'
import { formatRowKey, type Row, type Table } from '../../tables/core/table.ts'
import type { TableSize } from './given-up-tables.ts'

/**
 * Turns table snapshots into batch payloads (protocol/core/batch.ts). Stores only the JSON text of each
 * key's latest row, about 250 bytes per route.
 *
 * For duplicate keys, the last row wins. A row that is too large for the store, or does not have exactly the
 * declared fields, is rejected: its previous version stays, and the other rows are sent.
 */
export class RowDiffer {
  private readonly rowsByTable = new Map<string, Map<string, string>>()

  private readonly keepers = new Map<string, SkippedRowKeeper>()
  /** The reason for each rejected row, by table and key. */
  private readonly rejectedByTable = new Map<string, Map<string, string>>()

  /** Returns the reason for each of a table's rows that is rejected at present. */
  listRejected(tableName: string): string[] {
    return [...(this.rejectedByTable.get(tableName)?.values() ?? [])]
  }

  /** Names of the tables seen so far. */
  tables(): string[] {
    return [...this.rowsByTable.keys()]
  }

  /** Returns the payloads of a full sync, at least one, in sending order. */
  full(table: Table, rows: readonly Row[]): string[] {
    const snapshot = this.beginSnapshot(table)
    snapshot.add(rows)
    return snapshot.full()
  }

  /** Returns the payloads of a full sync of a table's latest rows. */
  resend(tableName: string): string[] {
    const lines = new BatchPayloadBuilder()
    lines.add(batchLineEncoders.beginSync(tableName))
    for (const [key, text] of this.rowsByTable.get(tableName) ?? [])
      lines.add(batchLineEncoders.syncRow(tableName, key, text))
    lines.add(batchLineEncoders.endSync(tableName))
    return lines.finish()
  }

  /** Measures a table's latest rows. */
  measure(tableName: string): TableSize {
    const rows = this.rowsByTable.get(tableName) ?? new Map<string, string>()
    let bytes = 0
    for (const [key, text] of rows) bytes += Buffer.byteLength(key) + Buffer.byteLength(text)
    return { rows: rows.size, bytes }
  }

  /** Returns the changes since the previous snapshot. A table's first snapshot is a full sync. */
  changes(table: Table, rows: readonly Row[]): string[] {
    const snapshot = this.beginSnapshot(table)
    snapshot.add(rows)
    return snapshot.changes()
  }

  /**
   * Starts a snapshot that arrives in slices. Nothing is stored until `full` or `changes` is called.
   * @param skipped the malformed entries that the parser left out
   */
  beginSnapshot(
    table: Table,
    skipped: ReadonlySet<string> = new Set(),
  ): { add(rows: readonly Row[]): void; full(): string[]; changes(): string[] } {
    const previous = this.rowsByTable.get(table.name)
    const current = new Map<string, string>()
    const rejected = new Map<string, string>()
    const complete = () => {
      const keeper = this.keepers.get(table.name) ?? new SkippedRowKeeper()
      keeper.restore(skipped, previous ?? new Map(), current)
      this.keepers.set(table.name, keeper)
      this.rejectedByTable.set(table.name, rejected)
    }
    const full = () => {
      complete()
      this.rowsByTable.set(table.name, current)
      return this.resend(table.name)
    }
    return {
      add: (rows) => {
        for (const row of rows) {
          const key = formatRowKey(table, row)
          const previousText = previous?.get(key)
          const text = encodeRow(table, key, row, rejected) ?? previousText
          // Reuse the stored string, so that the new one is garbage collected early.
          if (text !== undefined) current.set(key, previousText === text ? previousText : text)
        }
      },
      full,
      changes: () => {
        if (!previous) return full()
        complete()
        const lines = new BatchPayloadBuilder()
        for (const key of previous.keys())
          if (!current.has(key)) lines.add(batchLineEncoders.delete(table.name, key))
        for (const [key, text] of current) {
          const previousText = previous.get(key)
          if (previousText === text) continue
          if (previousText !== undefined && isWithinTolerance(table, previousText, text))
            current.set(key, previousText)
          else lines.add(batchLineEncoders.put(table.name, key, text))
        }
        this.rowsByTable.set(table.name, current)
        return lines.finish()
      },
    }
  }

  /** Returns the payloads that replace the rows with the keys in `before` by the rows `after`. */
  diffRows(table: Table, before: readonly Row[], after: readonly Row[]): string[] {
    const storedRows = this.rowsByTable.get(table.name)
    if (!storedRows) return []
    const rejected = this.rejectedByTable.get(table.name)!
    const previousKeys = new Set(before.map((row) => formatRowKey(table, row)))
    for (const key of previousKeys) rejected.delete(key)
    const current = new Map<string, string>()
    for (const row of after) {
      const key = formatRowKey(table, row)
      const text = encodeRow(table, key, row, rejected) ?? storedRows.get(key)
      if (text !== undefined) current.set(key, text)
    }
    const lines = new BatchPayloadBuilder()
    for (const key of previousKeys) {
      if (!current.has(key) && storedRows.delete(key)) lines.add(batchLineEncoders.delete(table.name, key))
    }
    for (const [key, text] of current) {
      if (storedRows.get(key) === text) continue
      storedRows.set(key, text)
      lines.add(batchLineEncoders.put(table.name, key, text))
    }
    return lines.finish()
  }
}

/** Returns true if the rows differ only by jitter in fields that are computed from an age. */
function isWithinTolerance({ tolerances }: Table, previousText: string, text: string): boolean {
  if (!tolerances) return false
  const previous = JSON.parse(previousText) as Row
  const current = JSON.parse(text) as Row
  return Object.keys(current).every((field) => {
    const oldValue = previous[field]
    const newValue = current[field]
    const tolerance = tolerances[field]
    if (tolerance !== undefined && typeof oldValue === 'number' && typeof newValue === 'number')
      return Math.abs(oldValue - newValue) <= tolerance
    return JSON.stringify(oldValue) === JSON.stringify(newValue)
  })
}

/** A batch must also hold the row's key and table name. */
const MAX_ROW_BYTES = MAX_BATCH_PAYLOAD_BYTES - 2 * MAX_ROW_KEY_BYTES

/** A character takes at most three bytes, so most texts need not be measured. */
const isLongerThan = (text: string, maxBytes: number) =>
  3 * text.length > maxBytes && Buffer.byteLength(text) > maxBytes

/** Returns the JSON text of a row, or adds the reason to `rejected` if the store would not accept it. */
function encodeRow(table: Table, key: string, row: Row, rejected: Map<string, string>): string | undefined {
  try {
    if (key === '' || isLongerThan(key, MAX_ROW_KEY_BYTES))
      throw new Error(`a key of ${key.length} characters, which is not a valid key length`)
    const text = serializeRow(table, row)
    if (isLongerThan(text, MAX_ROW_BYTES)) throw new Error('more than the 1 MiB that the store accepts')
    return text
  } catch (error) {
    rejected.set(key, `the row "${key.slice(0, 60)}" has ${errorMessage(error)}`)
    return undefined
  }
}

/** The result is safe in a batch line, because JSON escapes tabs and newlines. */
function serializeRow(table: Table, row: Row): string {
  if (hasFieldsInOrder(row, table.fields)) return JSON.stringify(row)
  const fields = [...table.fields, ...(table.flags ?? []).filter((flag) => row[flag] === true)]
  const invalid = fields.find((field) => !isSerializable(row[field]))
  if (invalid !== undefined) throw new Error(`a missing or invalid ${invalid}`)
  const undeclared = Object.keys(row).find((field) => !fields.includes(field))
  if (undeclared !== undefined) throw new Error(`the undeclared field ${undeclared}`)
  return JSON.stringify(Object.fromEntries(fields.map((field) => [field, row[field]])))
}

/** The common case. V8 reads the current property of a `for...in` much faster than one named by a list. */
function hasFieldsInOrder(row: Row, fields: readonly string[]): boolean {
  let index = 0
  for (const field in row) if (field !== fields[index++] || !isSerializable(row[field])) return false
  return index === fields.length
}

const isSerializable = (value: unknown) =>
  value !== undefined && (typeof value !== 'number' || Number.isFinite(value))

/**
 * Keeps the stored rows of one table's malformed entries, which would otherwise look deleted. Such an entry
 * has no key, so it is taken for the rows that vanish in the snapshot in which it first appears.
 */
class SkippedRowKeeper {
  private known: ReadonlySet<string> = new Set()
  /** The skipped entries that may stand for a row, by row key. */
  private suspects = new Map<string, readonly string[]>()

  /** Copies to `current` the rows of `previous` that may belong to one of the `skipped` entries. */
  restore(
    skipped: ReadonlySet<string>,
    previous: ReadonlyMap<string, string>,
    current: Map<string, string>,
  ): void {
    const added = [...skipped].filter((entry) => !this.known.has(entry))
    const suspects = new Map<string, readonly string[]>()
    for (const [key, text] of skipped.size > 0 ? previous : []) {
      if (current.has(key)) continue
      const entries = this.suspects.get(key) ?? added
      if (!entries.some((entry) => skipped.has(entry))) continue
      suspects.set(key, entries)
      current.set(key, text)
    }
    this.known = skipped
    this.suspects = suspects
  }
}
