import { BatchPayloadBuilder, batchLineEncoders, MAX_ROW_KEY_BYTES } from '../../model/protocol/batch.ts'
import { formatRowKey, type Row, type Table } from '../../tables/core/table.ts'

/**
 * Turns table snapshots into batch payloads (model/protocol/batch.ts). Stores only the JSON text of each
 * key's latest row, about 250 bytes per route.
 *
 * For duplicate keys, the last row wins. Methods throw, leaving the stored table unchanged, if a row does not
 * have exactly the declared fields.
 */
export class RowDiffer {
  private readonly rowsByTable = new Map<string, Map<string, string>>()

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

  /** Returns the changes since the previous snapshot. A table's first snapshot is a full sync. */
  changes(table: Table, rows: readonly Row[]): string[] {
    const snapshot = this.beginSnapshot(table)
    snapshot.add(rows)
    return snapshot.changes()
  }

  /** Starts a snapshot that arrives in slices. Nothing is stored until `full` or `changes` is called. */
  beginSnapshot(table: Table): { add(rows: readonly Row[]): void; full(): string[]; changes(): string[] } {
    const previous = this.rowsByTable.get(table.name)
    const current = new Map<string, string>()
    const full = () => {
      this.rowsByTable.set(table.name, current)
      const lines = new BatchPayloadBuilder()
      lines.add(batchLineEncoders.beginSync(table.name))
      for (const [key, text] of current) lines.add(batchLineEncoders.syncRow(table.name, key, text))
      lines.add(batchLineEncoders.endSync(table.name))
      return lines.finish()
    }
    return {
      add: (rows) => {
        for (const row of rows) {
          const key = toValidKey(table, row)
          const text = serializeRow(table, row)
          // Reuse the stored string, so that the new one is garbage collected early.
          const previousText = previous?.get(key)
          current.set(key, previousText === text ? previousText : text)
        }
      },
      full,
      changes: () => {
        if (!previous) return full()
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
    const current = new Map(after.map((row) => [toValidKey(table, row), serializeRow(table, row)]))
    const lines = new BatchPayloadBuilder()
    for (const key of new Set(before.map((row) => formatRowKey(table, row)))) {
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
    const [oldValue, newValue] = [previous[field], current[field]]
    const tolerance = tolerances[field]
    if (tolerance !== undefined && typeof oldValue === 'number' && typeof newValue === 'number')
      return Math.abs(oldValue - newValue) <= tolerance
    return JSON.stringify(oldValue) === JSON.stringify(newValue)
  })
}

const invalidRowError = (table: Table, problem: string) =>
  new Error(`a row of table ${table.name} has ${problem}; the table was not updated`)

function toValidKey(table: Table, row: Row): string {
  const key = formatRowKey(table, row)
  // A character takes at most three bytes.
  if (key === '' || (3 * key.length > MAX_ROW_KEY_BYTES && Buffer.byteLength(key) > MAX_ROW_KEY_BYTES))
    throw invalidRowError(table, `a key of ${key.length} characters, which is not a valid key length`)
  return key
}

/** The result is safe in a batch line, because JSON escapes tabs and newlines. */
function serializeRow(table: Table, row: Row): string {
  const { fields } = table
  if (hasFieldsInOrder(row, fields)) return JSON.stringify(row)
  const invalid = fields.find((field) => !isSerializable(row[field]))
  if (invalid !== undefined)
    throw invalidRowError(table, `a missing or invalid ${invalid}: ${JSON.stringify(row)}`)
  const undeclared = Object.keys(row).find((field) => !fields.includes(field))
  if (undeclared !== undefined) throw invalidRowError(table, `the undeclared field ${undeclared}`)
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
