import { batchLines, MAX_KEY_BYTES, PayloadBuilder } from '../../model/protocol/batch.ts'
import type { Row, Table } from '../../tables/core/table.ts'
import { formatRowKey } from '../../tables/core/table.ts'

/**
 * Turns readings into payloads of batches (model/protocol/batch.ts). Keeps, per table, the last row of each key as
 * JSON text and nothing else: some 250 bytes of memory for a route (measured).
 *
 * A reading with the same key twice counts its last row. A row that does not have exactly the declared fields
 * makes a method throw one sentence; what was known of the table is then unchanged.
 */
export class RowDiffer {
  private readonly rowsByTable = new Map<string, Map<string, string>>()

  /** The names of the tables that were read so far. */
  tables(): string[] {
    return [...this.rowsByTable.keys()]
  }

  /** The payloads of a full reading of the table, in the order in which they must be sent; at least one. */
  full(table: Table, rows: readonly Row[]): string[] {
    const snapshot = this.beginSnapshot(table)
    snapshot.add(rows)
    return snapshot.full()
  }

  /**
   * The payloads of what is different from the last reading; none if nothing is. The first reading of a table
   * has nothing to be compared with, so it is a full one.
   */
  changes(table: Table, rows: readonly Row[]): string[] {
    const snapshot = this.beginSnapshot(table)
    snapshot.add(rows)
    return snapshot.changes()
  }

  /** The same of a reading that comes by and by. Nothing is known of it before one of its ends is called. */
  beginSnapshot(table: Table): { add(rows: readonly Row[]): void; full(): string[]; changes(): string[] } {
    const previous = this.rowsByTable.get(table.name)
    const current = new Map<string, string>()
    const full = () => {
      this.rowsByTable.set(table.name, current)
      const lines = new PayloadBuilder()
      lines.add(batchLines.beginSync(table.name))
      for (const [key, text] of current) lines.add(batchLines.syncRow(table.name, key, text))
      lines.add(batchLines.endSync(table.name))
      return lines.finish()
    }
    return {
      add: (rows) => {
        for (const row of rows) {
          const [key, text] = [toValidKey(table, row), serializeRow(table, row)]
          // The text that is known already, so that this one is soon no memory any more.
          const previousText = previous?.get(key)
          current.set(key, previousText === text ? previousText : text)
        }
      },
      full,
      changes: () => {
        if (!previous) return full()
        const lines = new PayloadBuilder()
        for (const key of previous.keys())
          if (!current.has(key)) lines.add(batchLines.delete(table.name, key))
        for (const [key, text] of current) {
          const previousText = previous.get(key)
          if (previousText === text) continue
          if (previousText !== undefined && isWithinTolerance(table, previousText, text))
            current.set(key, previousText)
          else lines.add(batchLines.put(table.name, key, text))
        }
        this.rowsByTable.set(table.name, current)
        return lines.finish()
      },
    }
  }

  /**
   * The payloads of what became of some rows of a table that was read; the others are as they were.
   * @param before of which only the keys count
   */
  diffRows(table: Table, before: readonly Row[], after: readonly Row[]): string[] {
    const storedRows = this.rowsByTable.get(table.name)
    if (!storedRows) return []
    const current = new Map(after.map((row) => [toValidKey(table, row), serializeRow(table, row)]))
    const lines = new PayloadBuilder()
    for (const key of new Set(before.map((row) => formatRowKey(table, row)))) {
      if (!current.has(key) && storedRows.delete(key)) lines.add(batchLines.delete(table.name, key))
    }
    for (const [key, text] of current) {
      if (storedRows.get(key) === text) continue
      storedRows.set(key, text)
      lines.add(batchLines.put(table.name, key, text))
    }
    return lines.finish()
  }
}

/** Whether two rows differ by no more than numbers do that were worked out from an age. */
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

function toValidKey(table: Table, row: Row): string {
  const key = formatRowKey(table, row)
  if (key === '' || Buffer.byteLength(key) > MAX_KEY_BYTES)
    throw new Error(
      `a row of table ${table.name} has a key of ${key.length} characters, which the store would reject; the table was not updated`,
    )
  return key
}

function serializeRow(table: Table, row: Row): string {
  const { fields } = table
  for (const field of fields) {
    const value = row[field]
    if (value === undefined || (typeof value === 'number' && !Number.isFinite(value)))
      throw new Error(
        `a row of table ${table.name} has a missing or invalid ${field}: ${JSON.stringify(row)}; the table was not updated`,
      )
  }
  let index = 0
  let isInFieldOrder = true
  for (const field in row) {
    if (field === fields[index++]) continue
    isInFieldOrder = false
    if (!fields.includes(field))
      throw new Error(
        `a row of table ${table.name} has the undeclared field ${field}; the table was not updated`,
      )
  }
  // JSON text has no tab and no line end: inside of strings they are escaped.
  return JSON.stringify(isInFieldOrder ? row : Object.fromEntries(fields.map((field) => [field, row[field]])))
}
