import { isTableCurrent } from '../../network/state/unreadable-tables.ts'
import type { ResultColumn } from '../../protocol/query/column-annotations.ts'
import type { AgentRecord, StoreHealth } from '../../protocol/read-model.ts'
import { hostnameColumn, lastChangedColumn } from '../../tables/core/columns.ts'
import type { Column, StoredRow, Table, TableQuerySpec } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import {
  booleanSchema,
  nullableStringSchema,
  type ResultSchema,
  stringSchema,
  timestampSchema,
} from './json-schema.ts'
import { describeTableFields } from './row-schema.ts'

/** A tabular query result that can be rendered as text or JSON. */
export interface ResultTable {
  /** Used in `Matching <name> records:` and as the JSON key. */
  readonly name: string
  readonly count: number
  readonly isTruncated?: boolean
  /** In a page of a result: the cursor of the next page, if there is one. */
  readonly nextCursor?: string
  readonly headers: readonly string[]
  cells(): string[][]
  records(): Record<string, unknown>[]
}

/** Renders the rows of one table, as text cells or as JSON records. */
export interface RowRenderer extends Pick<ResultTable, 'name' | 'headers'> {
  readonly toCells: (stored: StoredRow) => string[]
  readonly toRecord: (stored: StoredRow) => Record<string, unknown>
}

/** Marks the age of a change that a poll has found, and which happened at some time since the poll before. */
export const markSampled = (age: string, isSampled: boolean): string => (isSampled ? `~${age}` : age)

export const sampledSchema = {
  ...booleanSchema,
  description:
    'Only with a polled device: true, as lastChanged is the time of the poll that found the change',
}

export const listPolledHosts = (agents: readonly AgentRecord[]): ReadonlySet<string> =>
  new Set(agents.flatMap(({ hostname, info }) => (info.device ? hostname : [])))

/** A row that may be stale ends with `?` in text output and has `current: false` in JSON. */
export function createRowRenderer(
  table: Table,
  spec: TableQuerySpec,
  agents: readonly AgentRecord[],
  health: StoreHealth,
  now: number,
): RowRenderer {
  const staleHosts = new Set(
    agents
      .filter((agent) => !isTableCurrent(agent, getTableTitle(table.name), health, now))
      .map(({ hostname }) => hostname),
  )
  const extra = listDerivedColumns(table, spec)
  const polledHosts = listPolledHosts(agents)
  return {
    name: table.title ?? table.name,
    headers: spec.columns.map(({ header }) => header),
    toCells: (stored) => {
      const cells = spec.columns.map((column) =>
        markSampled(
          renderCell(column, stored, now),
          column.header === lastChangedColumn.header && polledHosts.has(stored.hostname),
        ),
      )
      return staleHosts.has(stored.hostname) ? [...cells.slice(0, -1), `${cells.at(-1)} ?`] : cells
    },
    toRecord: (stored) => {
      const record = toRowJson(stored, extra, now)
      if (polledHosts.has(stored.hostname)) record.sampled = true
      return staleHosts.has(stored.hostname) ? { ...record, current: false } : record
    },
  }
}

function toRowJson(
  stored: StoredRow,
  extra: readonly (readonly [string, Column])[],
  now: number,
): Record<string, unknown> {
  const extraCells = extra.map(([name, column]) => [name, renderCell(column, stored, now)])
  const seconds = stored.agentTime / 1000
  return { hostname: stored.hostname, ...stored.row, ...Object.fromEntries(extraCells), lastChanged: seconds }
}

/** The columns of a query spec or of one of its views. */
type ColumnSpec = Pick<TableQuerySpec, 'columns' | 'joins' | 'derived'>

const listJoinedFields = (spec: ColumnSpec) => [
  ...(spec.joins ?? []).flatMap(({ fields }) => fields),
  ...(spec.derived?.fields ?? []),
]

/** Describes the fields that joins, `derived` and computed columns add to a table's own. */
function describeAddedFields(table: Table, spec: ColumnSpec) {
  const derived = (spec.derived?.fields ?? []).map((field) => [field, nullableStringSchema])
  const columns = listDerivedColumns(table, spec).map(([name]) => [name, stringSchema])
  return {
    joined: { ...describeTableFields(spec.joins ?? []), ...Object.fromEntries(derived) },
    computed: Object.fromEntries(columns),
  } as Record<'joined' | 'computed', ResultSchema['fields']>
}

/** Describes the records that `toRowJson` produces. */
export function buildResultSchema(table: Table, spec: TableQuerySpec): ResultSchema {
  const { joined, computed } = describeAddedFields(table, spec)
  const viewFields = Object.entries(spec.views ?? {}).flatMap(([keyword, view]) => {
    const added = describeAddedFields(table, view)
    return Object.entries({ ...added.joined, ...added.computed }).map(([name, schema]) => [
      name,
      { ...schema, description: `Only with \`${keyword}\`` },
    ])
  })
  return {
    name: table.title ?? table.name,
    fields: {
      hostname: stringSchema,
      ...Object.fromEntries(viewFields),
      ...joined,
      ...describeTableFields([table]),
      ...Object.fromEntries(
        (table.flags ?? []).map((flag) => [
          flag,
          { ...booleanSchema, description: 'Only with the value true' },
        ]),
      ),
      ...computed,
      lastChanged: timestampSchema,
      sampled: sampledSchema,
      current: { ...booleanSchema, description: 'false if the row may be stale; omitted otherwise' },
    },
    columns: describeColumns(table, spec),
    views: Object.fromEntries(
      Object.entries(spec.views ?? {}).map(([keyword, view]) => [keyword, describeColumns(table, view)]),
    ),
  }
}

/** Pairs each column with the field of the JSON records that holds its value. */
export function describeColumns(table: Table, spec: ColumnSpec): ResultColumn[] {
  const fields = [...table.fields, ...listJoinedFields(spec)]
  const computed = listDerivedColumns(table, spec).map(([name]) => name)
  return spec.columns.map(({ header, field: declared, parts, placeholder }) => {
    const name = toCamelCase(header)
    const field = declared ?? fields.find((other) => other.toLowerCase() === name.toLowerCase()) ?? name
    return {
      title: header,
      field,
      ...(parts && { parts }),
      ...(field !== name && computed.includes(name) && { duplicate: name }),
      ...(placeholder !== undefined && { placeholder }),
    }
  })
}

/** Returns `?` for a malformed row. Any host can push one, and it must not hide the others. */
export function renderCell(column: Column, stored: StoredRow, now: number): string {
  try {
    return column.cell(stored, now)
  } catch {
    return '?'
  }
}

/** Lists computed columns such as `Details`, which JSON includes so that it has all that text shows. */
function listDerivedColumns(table: Table, spec: ColumnSpec): (readonly [string, Column])[] {
  const fields = [...table.fields, ...listJoinedFields(spec)].map((field) => field.toLowerCase())
  return spec.columns
    .filter(({ header }) => header !== hostnameColumn.header && header !== lastChangedColumn.header)
    .map((column) => [toCamelCase(column.header), column] as const)
    .filter(([name]) => !fields.includes(name.toLowerCase()))
}

function toCamelCase(header: string): string {
  const [first = '', ...rest] = header.toLowerCase().replace('#', '').split(' ')
  return first + rest.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join('')
}
