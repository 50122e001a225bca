import type { FieldValue, StoredRow, Table } from '../../tables/core/table.ts'

type Cell = FieldValue | undefined

/** V8's approximate sizes: of a reference, of the header of a string or list, and of a row with its times. */
const POINTER_BYTES = 8
const HEADER_BYTES = 32
const ROW_BYTES = 120
/** These limits bound the pool to about 30 MB. */
const MAX_POOLED_VALUES = 100_000
const MAX_POOLED_CHARS = 100
const MAX_DICTIONARY_VALUES = 65_536
const DICTIONARY_ENTRY_BYTES = 48
/** Short lists gain little from pooling. Huge ones are not lists of VTEPs, and would flush the pool. */
const isWorthPooling = ({ length }: readonly string[]) => length >= 8 && length <= 5000

/** Rows of one table of one host, held in memory. */
export interface HeldRows {
  /** An estimate that counts a shared value only where it was first seen. */
  readonly bytes: number
  toRows(): readonly StoredRow[]
  /** Finds the rows in which a field has a value, without unpacking the others. */
  findRows(field: string, value: string): readonly StoredRow[]
}

/**
 * Holds rows in little memory. The nodes of a fabric know the same prefixes, MAC addresses and VTEPs, so
 * equal values are stored once.
 */
export class RowPacker {
  private readonly strings = new Map<string, string>()
  /** Keyed by JSON text. */
  private readonly lists = new Map<string, readonly string[]>()
  /** The parser of routes returns one list for equal texts. */
  private readonly listsByIdentity = new Map<readonly string[], readonly string[]>()
  private dictionary: Dictionary = { values: [], numbers: new Map() }
  /** The size of the values that were not shared, since the start of the current page. */
  private bytes = 0

  /** Keeps the rows as objects, for tables that tests read many times. */
  share(rows: readonly StoredRow[]): HeldRows {
    this.bytes = ROW_BYTES * rows.length
    // The VNIs of a leaf usually have the same remote VTEPs, and its ports the same VLANs.
    const previous: Record<string, readonly string[]> = Object.create(null)
    const shared = rows.map((stored) => {
      let { row } = stored
      for (const field in row) {
        const value = row[field]
        this.bytes += POINTER_BYTES
        if (!Array.isArray(value) || !isWorthPooling(value)) this.bytes += measure(value)
        else {
          if (!isSameList(value, previous[field])) {
            previous[field] = value.map((item) => this.shareString(item))
            this.bytes += POINTER_BYTES * value.length
          }
          row = { ...row, [field]: previous[field]! }
        }
      }
      return row === stored.row ? stored : { ...stored, row }
    })
    return new PlainRows(shared, this.bytes)
  }

  /** Stores the table's fields as dictionary-encoded columns: about 15 bytes per row instead of 300. */
  pack({ fields: usual, flags = [], index }: Table, hostname: string, rows: readonly StoredRow[]): HeldRows {
    const present = flags.filter((flag) => rows.some(({ row }) => row[flag]))
    const fields = present.length > 0 ? [...usual, ...present] : usual
    this.bytes = 0
    const columns = [
      this.packColumn(rows, ({ agentTime }) => agentTime),
      this.packColumn(rows, ({ serverTime }) => serverTime),
      ...fields.map((field) =>
        field === index?.field && rows.length <= MAX_DICTIONARY_VALUES
          ? this.packSharedColumn(rows, field)
          : this.packColumn(rows, ({ row }) => row[field]),
      ),
    ]
    return new PackedRows(hostname, fields, columns, rows.length, this.bytes)
  }

  /** For the field that differs in every row of a host, but whose values all hosts have. */
  private packSharedColumn(rows: readonly StoredRow[], field: string): Column {
    if (this.dictionary.values.length + rows.length > MAX_DICTIONARY_VALUES)
      this.dictionary = { values: [], numbers: new Map() }
    const { values, numbers } = this.dictionary
    const indexes = new Uint16Array(rows.length)
    for (let i = 0; i < rows.length; i++) {
      const cell = rows[i]!.row[field]
      let number = numbers.get(cell)
      if (number === undefined) {
        number = values.push(cell) - 1
        numbers.set(cell, number)
        this.bytes += measure(cell) + DICTIONARY_ENTRY_BYTES
      }
      indexes[i] = number
    }
    this.bytes += ROW_BYTES + indexes.byteLength
    return { values, indexes, numbers }
  }

  private packColumn(rows: readonly StoredRow[], getCell: (stored: StoredRow) => Cell): Column {
    const indexes = new (rows.length > 2 ** 16 ? Uint32Array : Uint16Array)(rows.length)
    const indexByValue = new Map<Cell, number>()
    const values: Cell[] = []
    const lists = new Map<string, readonly string[]>()
    let previous: Cell
    for (let i = 0, index = -1; i < rows.length; i++) {
      const cell = getCell(rows[i]!)
      if (index < 0 || cell !== previous) index = indexByValue.get(cell) ?? -1
      if (index < 0) {
        // Equal lists are one value, even if they are not one object.
        const value = Array.isArray(cell) ? this.shareList(cell, lists) : cell
        index = value === cell ? -1 : (indexByValue.get(value) ?? -1)
        if (index < 0) index = values.push(typeof value === 'string' ? this.shareString(value) : value) - 1
        indexByValue.set(value, index).set(cell, index)
      }
      previous = cell
      indexes[i] = index
    }
    const isImplied = values.length === 1 || values.length === rows.length
    const kept = isImplied ? undefined : values.length <= 2 ** 8 ? new Uint8Array(indexes) : indexes
    this.bytes += ROW_BYTES + (kept?.byteLength ?? 0) + POINTER_BYTES * values.length
    return { values: values.slice(), indexes: kept }
  }

  private shareString(text: string): string {
    return this.shareValue(this.strings, text, text)
  }

  /** @param inColumn the column's lists so far, including those that are too long for the pool */
  private shareList(list: readonly string[], inColumn: Map<string, readonly string[]>): readonly string[] {
    const seen = this.listsByIdentity.get(list)
    if (seen) return seen
    const key = JSON.stringify(list)
    const shared = inColumn.get(key) ?? this.shareValue(this.lists, key, list)
    inColumn.set(key, shared)
    if (this.listsByIdentity.size === MAX_POOLED_VALUES) this.listsByIdentity.clear()
    if (key.length <= MAX_POOLED_CHARS) this.listsByIdentity.set(list, shared)
    return shared
  }

  private shareValue<T extends FieldValue>(pool: Map<string, T>, key: string, value: T): T {
    const pooled = pool.get(key)
    if (pooled !== undefined) return pooled
    if (pool.size === MAX_POOLED_VALUES) pool.clear()
    if (key.length <= MAX_POOLED_CHARS) pool.set(key, value)
    this.bytes += measure(value)
    return value
  }
}

function isSameList(list: readonly string[], other: Cell): boolean {
  return Array.isArray(other) && other.length === list.length && list.every((item, i) => item === other[i])
}

class PlainRows implements HeldRows {
  readonly bytes: number
  private readonly rows: readonly StoredRow[]

  constructor(rows: readonly StoredRow[], bytes: number) {
    this.rows = rows
    this.bytes = bytes
  }

  toRows(): readonly StoredRow[] {
    return this.rows
  }

  findRows(field: string, value: string): readonly StoredRow[] {
    return this.rows.filter(({ row }) => row[field] === value)
  }
}

function measure(value: Cell): number {
  if (typeof value === 'string') return HEADER_BYTES + value.length
  if (!Array.isArray(value)) return 0
  return value.reduce((bytes: number, item: string) => bytes + POINTER_BYTES + measure(item), HEADER_BYTES)
}

/** The values of a column that several pages share. It only grows. */
interface Dictionary {
  readonly values: Cell[]
  readonly numbers: Map<Cell, number>
}

interface Column {
  readonly values: readonly Cell[]
  /** Per row, the index of its value. Undefined if all rows have one value, or each has its own. */
  readonly indexes: Uint8Array | Uint16Array | Uint32Array | undefined
  /** The index of each value, if they are those of a `Dictionary`. */
  readonly numbers?: ReadonlyMap<Cell, number>
}

/** A class rather than a closure, which would keep the original rows alive. */
class PackedRows implements HeldRows {
  readonly bytes: number
  private readonly length: number
  private readonly hostname: string
  private readonly fields: readonly string[]
  /** The agent's time, the server's time, and then the fields. */
  private readonly columns: readonly Column[]

  constructor(hostname: string, fields: readonly string[], columns: Column[], length: number, bytes: number) {
    this.hostname = hostname
    this.fields = fields
    this.columns = columns
    this.length = length
    this.bytes = bytes
  }

  findRows(field: string, value: string): StoredRow[] {
    const { values, indexes, numbers } = this.columns[this.fields.indexOf(field) + 2]!
    const index = numbers ? (numbers.get(value) ?? -1) : values.indexOf(value)
    if (index < 0) return []
    if (!indexes) return values.length === 1 ? this.toRows() : [this.unpack(index)]
    const rows: StoredRow[] = []
    for (let i = indexes.indexOf(index); i >= 0; i = indexes.indexOf(index, i + 1)) rows.push(this.unpack(i))
    return rows
  }

  toRows(): StoredRow[] {
    const rows: StoredRow[] = []
    for (let i = 0; i < this.length; i++) rows.push(this.unpack(i))
    return rows
  }

  private unpack(i: number): StoredRow {
    const { hostname, fields } = this
    const row: Record<string, FieldValue> = {}
    for (let n = 0; n < fields.length; n++) {
      const value = this.getCell(n + 2, i)
      if (value !== undefined) row[fields[n]!] = value
    }
    return {
      hostname,
      serverTime: this.getCell(1, i) as number,
      agentTime: this.getCell(0, i) as number,
      row,
    }
  }

  private getCell(column: number, i: number): Cell {
    const { values, indexes } = this.columns[column]!
    return values[indexes ? indexes[i]! : values.length === 1 ? 0 : i]
  }
}
