import { copyText, memoizeOrderedText } from '../../base/text/text-cache.ts'
import type { RowGroup } from '../../protocol/read-model.ts'
import { type FieldValue, getFieldType, type IndexedTable, type Row } from '../../tables/core/table.ts'
import { createRowParsers } from './row-cache.ts'
import { parseRow } from './stored-row.ts'
import { hashValue, type ValueHash, ValueSet } from './value-set.ts'

/** Beyond these limits the index gives up, and the table is scanned. They bound the index and each lookup. */
const MAX_TABLE_GROUPS = 8192
const MAX_IRREGULAR_ROWS = 1000
const MAX_ROW_CHARS = 8192

interface KeyGroup extends RowGroup {
  /** The key text before and after the indexed value. */
  readonly before: string
  readonly after: string
  count: number
}

/** A key that a regular row can have. */
interface RegularKey {
  /** The values that the row's key fields must have. */
  readonly values: readonly FieldValue[]
  readonly hash: ValueHash
  readonly groupName: string
}

export interface EntryParser {
  parseKey(key: string): RegularKey | undefined
  parseRow(json: string): Row | undefined
}

/** Returns a parser for the rows of many hosts, which mostly have the same keys. */
export function createCachingParser(table: IndexedTable): EntryParser {
  return {
    parseKey: memoizeOrderedText((key) => parseKey(table, copyText(key))),
    parseRow: createRowParsers()(table.name),
  }
}

function parseKey(table: IndexedTable, key: string): RegularKey | undefined {
  const { keys, index } = table
  const parts = key.split(' ')
  const position = keys.indexOf(index.field)
  const kind = parts.length === keys.length && parts[position] ? index.classify(parts[position]) : undefined
  if (kind === undefined) return undefined
  // Each key text must stand for one value only: 10 but not "10", null but not "".
  const values = parts.map((part, i) =>
    part === '' ? null : getFieldType(table, keys[i]!) === 'text' ? part : Number(part),
  )
  if (values.some((value, i) => `${value ?? ''}` !== parts[i])) return undefined
  return { values, hash: hashValue(parts[position]!), groupName: parts.with(position, kind).join(' ') }
}

/**
 * Indexes one table of one host by its declared key field. Rows whose keys differ only in that field, and
 * whose values are of one kind, form a group: for routes, one per VRF, type, metric and address family. The
 * index holds a hash of each value with its group, from which a lookup rebuilds the keys.
 *
 * A row is irregular if it is malformed, disagrees with its key, or has a value that is not canonical. Only
 * reading it tells whether it matches, so every lookup includes it.
 */
export class TableIndex {
  private readonly table: IndexedTable
  private readonly position: number
  private readonly values: ValueSet
  private readonly groups: KeyGroup[] = []
  private readonly groupNumbers = new Map<string, number>()
  private readonly irregular = new Set<string>()
  /** Increases whenever a key is added or removed. */
  version = 0
  /** False once the table has exceeded a limit. */
  isUsable = true

  constructor(table: IndexedTable, expectedRows: number) {
    this.table = table
    this.position = table.keys.indexOf(table.index.field)
    this.values = new ValueSet(expectedRows)
  }

  /** The number of rows. It is too low if two values have the same hash. */
  get size(): number {
    return this.values.size + this.irregular.size
  }

  put(key: string, json: string, parser?: EntryParser): void {
    // A key that is not valid UTF-8 cannot be sent back to Redis.
    if (json.length > MAX_ROW_CHARS || key.includes('\ufffd')) this.isUsable = false
    if (!this.isUsable) return
    const regular = parser ? parser.parseKey(key) : parseKey(this.table, key)
    const row = regular && (parser?.parseRow ?? parseRow)(json)
    const group = row && this.findGroup(key, regular, row)
    if (group === undefined) {
      this.delete(key)
      this.irregular.add(copyText(key))
      this.version++
      if (this.irregular.size > MAX_IRREGULAR_ROWS) this.isUsable = false
      return
    }
    if (this.irregular.size > 0) this.irregular.delete(key)
    if (!this.values.add(regular!.hash, group)) return
    this.groups[group]!.count++
    this.version++
  }

  delete(key: string): void {
    this.version++
    if (this.irregular.delete(key)) return
    const value = key.split(' ')[this.position] ?? ''
    const hash = hashValue(value)
    for (const group of this.values.listGroups(hash))
      if (this.toKey(group, value) === key && this.values.delete(hash, group)) this.groups[group]!.count--
  }

  /** Returns the keys of the rows that have one of the values, and of all irregular rows. */
  listKeys(values: ReadonlyMap<string, ValueHash>): string[] {
    const keys = new Set(this.irregular)
    for (const [value, hash] of values)
      for (const group of this.values.listGroups(hash)) keys.add(this.toKey(group, value))
    return [...keys]
  }

  /** Returns the current counts of the regular rows. */
  listGroups(): RowGroup[] {
    return this.groups.filter(({ count }) => count > 0).map(({ sample, count }) => ({ sample, count }))
  }

  private toKey(group: number, value: string): string {
    const { before, after } = this.groups[group]!
    return before + value + after
  }

  /** Returns undefined for an irregular row. */
  private findGroup(key: string, { values, groupName }: RegularKey, row: Row): number | undefined {
    const { keys } = this.table
    for (let i = 0; i < keys.length; i++) if (row[keys[i]!] !== values[i]) return undefined
    return this.groupNumbers.get(groupName) ?? this.addGroup(copyText(groupName), key.split(' '), row)
  }

  private addGroup(name: string, parts: readonly string[], row: Row): number | undefined {
    if (this.groups.length === MAX_TABLE_GROUPS) return undefined
    this.groupNumbers.set(name, this.groups.length)
    this.groups.push({
      before: copyText([...parts.slice(0, this.position), ''].join(' ')),
      after: copyText(['', ...parts.slice(this.position + 1)].join(' ')),
      sample: Object.fromEntries(this.table.keys.map((field) => [field, row[field]!])),
      count: 0,
    })
    return this.groups.length - 1
  }
}
