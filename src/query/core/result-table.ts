import type { AgentRecord, StoreHealth } from '../../model/queries/store-reader.ts'
import { hostnameColumn, lastChangedColumn } from '../../tables/core/columns.ts'
import {
  type Column,
  formatRowKey,
  type StoredRow,
  type Table,
  type TableQuerySpec,
} from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { compareStrings, toNaturalSortKey } from '../../text/format/natural-sort.ts'
import { isTableCurrent } from './collection-warnings.ts'
import {
  booleanSchema,
  fieldValueSchema,
  type ResultSchema,
  stringSchema,
  timestampSchema,
} from './json-schema.ts'

/** What was asked for, before it is put into a form. */
export interface ResultTable {
  /** As in `Matching <name> records:`, and the key in JSON. */
  readonly name: string
  readonly count: number
  /** Whether there are more than are in it. */
  readonly isTruncated?: boolean
  readonly headers: readonly string[]
  cells(): string[][]
  records(): Record<string, unknown>[]
}

/**
 * Rows of one table that are of these agents: hosts in the order of `agents`, within a host in natural order.
 * A row that is not known to be so now ends with a `?`, and in JSON it says `current: false`.
 */
export function buildResultTable(
  table: Table,
  show: TableQuerySpec,
  agents: readonly AgentRecord[],
  rows: readonly StoredRow[],
  health: StoreHealth,
  now: number,
): ResultTable {
  const old = new Set(
    agents
      .filter((agent) => !isTableCurrent(agent, getTableTitle(table.name), health, now))
      .map(({ hostname }) => hostname),
  )
  const ordered = () => {
    const byHost = Map.groupBy(rows, (stored) => stored.hostname)
    return agents.flatMap((agent) => inNaturalOrder(table, byHost.get(agent.hostname) ?? []))
  }
  const extra = extraColumns(table, show)
  return {
    name: table.title ?? table.name,
    count: rows.length,
    headers: show.columns.map(({ header }) => header),
    cells: () =>
      ordered().map((stored) => {
        const cells = show.columns.map((column) => renderCell(column, stored, now))
        return old.has(stored.hostname) ? [...cells.slice(0, -1), `${cells.at(-1)} ?`] : cells
      }),
    records: () =>
      ordered().map((stored) => {
        const record = recordOf(stored, extra, now)
        return old.has(stored.hostname) ? { ...record, current: false } : record
      }),
  }
}

function inNaturalOrder(table: Table, rows: readonly StoredRow[]): StoredRow[] {
  return rows
    .map((stored) => ({ stored, key: toNaturalSortKey(formatRowKey(table, stored.row)) }))
    .sort((a, b) => compareStrings(a.key, b.key))
    .map(({ stored }) => stored)
}

function recordOf(
  stored: StoredRow,
  extra: readonly (readonly [string, Column])[],
  now: number,
): Record<string, unknown> {
  const texts = extra.map(([name, column]) => [name, renderCell(column, stored, now)])
  const seconds = stored.agentTime / 1000
  return { hostname: stored.hostname, ...stored.row, ...Object.fromEntries(texts), lastChanged: seconds }
}

/** The columns of a show, or of one of its views. */
type View = Pick<TableQuerySpec, 'columns' | 'joins' | 'derived'>

const completingFields = (show: View) => [
  ...(show.joins ?? []).flatMap(({ fields }) => fields),
  ...(show.derived?.fields ?? []),
]

/** What a record has, as `recordOf` makes it. */
export function buildResultSchema(table: Table, show: TableQuerySpec): ResultSchema {
  const stored = [...completingFields(show), ...table.fields].map((field) => [field, fieldValueSchema])
  const extra = extraColumns(table, show).map(([name]) => [name, stringSchema])
  const inViews = Object.entries(show.views ?? {}).flatMap(([word, view]) => {
    const names = [...completingFields(view), ...extraColumns(table, view).map(([name]) => name)]
    return names.map((name) => [
      name,
      { ...fieldValueSchema, description: `present only with the ${word} option` },
    ])
  })
  return {
    name: table.title ?? table.name,
    fields: {
      hostname: stringSchema,
      ...Object.fromEntries(inViews),
      ...Object.fromEntries(stored),
      ...Object.fromEntries(extra),
      lastChanged: timestampSchema,
      current: { ...booleanSchema, description: 'false if the row may be stale; omitted otherwise' },
    },
  }
}

/**
 * A cell's text; `?` if the row has not what its table says. Anybody on the network can push such a row, and
 * one must not hide all the others.
 */
export function renderCell(column: Column, stored: StoredRow, now: number): string {
  try {
    return column.cell(stored, now)
  } catch {
    return '?'
  }
}

/**
 * Columns that are made of several fields, such as `Details`: in JSON too, as what is on the screen is in
 * JSON.
 */
function extraColumns(table: Table, show: View): (readonly [string, Column])[] {
  const fields = [...table.fields, ...completingFields(show)].map((field) => field.toLowerCase())
  return show.columns
    .filter(({ header }) => header !== hostnameColumn.header && header !== lastChangedColumn.header)
    .map((column) => [camelCase(column.header), column] as const)
    .filter(([name]) => !fields.includes(name.toLowerCase()))
}

function camelCase(head: string): string {
  const [first = '', ...rest] = head.toLowerCase().replace('#', '').split(' ')
  return first + rest.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join('')
}
