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
  private readonly known = new Map<string, Map<string, string>>()

  /** The names of the tables that were read so far. */
  tables(): string[] {
    return [...this.known.keys()]
  }

  /** The payloads of a full reading of the table, in the order in which they must be sent; at least one. */
  full(table: Table, rows: readonly Row[]): string[] {
    const reading = this.reading(table)
    reading.add(rows)
    return reading.full()
  }

  /**
   * The payloads of what is different from the last reading; none if nothing is. The first reading of a table
   * has nothing to be compared with, so it is a full one.
   */
  changes(table: Table, rows: readonly Row[]): string[] {
    const reading = this.reading(table)
    reading.add(rows)
    return reading.changes()
  }

  /** The same of a reading that comes by and by. Nothing is known of it before one of its ends is called. */
  reading(table: Table): { add(rows: readonly Row[]): void; full(): string[]; changes(): string[] } {
    const before = this.known.get(table.name)
    const now = new Map<string, string>()
    const full = () => {
      this.known.set(table.name, now)
      const lines = new PayloadBuilder()
      lines.add(batchLines.beginSync(table.name))
      for (const [key, text] of now) lines.add(batchLines.syncRow(table.name, key, text))
      lines.add(batchLines.endSync(table.name))
      return lines.finish()
    }
    return {
      add: (rows) => {
        for (const row of rows) {
          const [key, text] = [usableKeyOf(table, row), rowText(table, row)]
          // The text that is known already, so that this one is soon no memory any more.
          const known = before?.get(key)
          now.set(key, known === text ? known : text)
        }
      },
      full,
      changes: () => {
        if (!before) return full()
        const lines = new PayloadBuilder()
        for (const key of before.keys()) if (!now.has(key)) lines.add(batchLines.delete(table.name, key))
        for (const [key, text] of now) {
          const known = before.get(key)
          if (known === text) continue
          if (known !== undefined && isAbout(table, known, text)) now.set(key, known)
          else lines.add(batchLines.put(table.name, key, text))
        }
        this.known.set(table.name, now)
        return lines.finish()
      },
    }
  }

  /**
   * The payloads of what became of some rows of a table that was read; the others are as they were.
   * @param before of which only the keys count
   */
  diffRows(table: Table, before: readonly Row[], after: readonly Row[]): string[] {
    const known = this.known.get(table.name)
    if (!known) return []
    const now = new Map(after.map((row) => [usableKeyOf(table, row), rowText(table, row)]))
    const lines = new PayloadBuilder()
    for (const key of new Set(before.map((row) => formatRowKey(table, row)))) {
      if (!now.has(key) && known.delete(key)) lines.add(batchLines.delete(table.name, key))
    }
    for (const [key, text] of now) {
      if (known.get(key) === text) continue
      known.set(key, text)
      lines.add(batchLines.put(table.name, key, text))
    }
    return lines.finish()
  }
}

/** Whether two rows differ by no more than numbers do that were worked out from an age. */
function isAbout({ tolerances }: Table, known: string, text: string): boolean {
  if (!tolerances) return false
  const before = JSON.parse(known) as Row
  const now = JSON.parse(text) as Row
  return Object.keys(now).every((field) => {
    const [was, is] = [before[field], now[field]]
    const near = tolerances[field]
    if (near !== undefined && typeof was === 'number' && typeof is === 'number')
      return Math.abs(was - is) <= near
    return JSON.stringify(was) === JSON.stringify(is)
  })
}

function usableKeyOf(table: Table, row: Row): string {
  const key = formatRowKey(table, row)
  if (key === '' || Buffer.byteLength(key) > MAX_KEY_BYTES)
    throw new Error(
      `a row of table ${table.name} has a key of ${key.length} characters, which the store would reject; the table was not updated`,
    )
  return key
}

function rowText(table: Table, row: Row): string {
  const { fields } = table
  for (const field of fields) {
    const value = row[field]
    if (value === undefined || (typeof value === 'number' && !Number.isFinite(value)))
      throw new Error(
        `a row of table ${table.name} has a missing or invalid ${field}: ${JSON.stringify(row)}; the table was not updated`,
      )
  }
  let place = 0
  let inOrder = true
  for (const field in row) {
    if (field === fields[place++]) continue
    inOrder = false
    if (!fields.includes(field))
      throw new Error(
        `a row of table ${table.name} has the undeclared field ${field}; the table was not updated`,
      )
  }
  // JSON text has no tab and no line end: inside of strings they are escaped.
  return JSON.stringify(inOrder ? row : Object.fromEntries(fields.map((field) => [field, row[field]])))
}
