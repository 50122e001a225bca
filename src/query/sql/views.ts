import type { SqlColumnType } from '../../model/queries/sql-column.ts'
import { INTERFACE_COUNTERS } from '../../stats/influx/constants.ts'
import { getFieldType, type Table } from '../../tables/core/table.ts'
import { getTableTitle, tables } from '../../tables/index.ts'

/** In their order, with what their values are. */
export type SqlViewFields = Readonly<Record<string, SqlColumnType>>

/** What a query can name. Its fields have the names that they have in JSON. */
export interface SqlView {
  readonly name: string
  readonly fields: SqlViewFields
  /** Those of them that identify a row. */
  readonly keys: readonly string[]
  readonly description: string
  /** Of what the rows are; undefined: of no table that agents send. */
  readonly table?: Table
  /** What became of the rows, and not how they are. */
  readonly isChangeLog?: true
}

/** How the fields of a row before and after a change end. */
export const [BEFORE_SUFFIX, AFTER_SUFFIX] = ['Before', 'After']

/** What identifies a row of a table among those of all hosts. */
const listKeyFields = (table: Table) => ['hostname', ...table.keys]

/** These fields of a table, with each of these endings. */
const toTypedFields = (table: Table, fields: readonly string[], suffixes = ['']): SqlViewFields =>
  Object.fromEntries(
    fields.flatMap((field) => suffixes.map((suffix) => [field + suffix, getFieldType(table, field)])),
  )

/** How the rows are. */
function createStateView(table: Table): SqlView {
  return {
    name: table.name.replaceAll('-', '_'),
    fields: { hostname: 'text', ...toTypedFields(table, table.fields), lastChanged: 'time' },
    keys: listKeyFields(table),
    description: table.shows[0]?.summary ?? `Details for ${getTableTitle(table.name)}`,
    table,
  }
}

/** The same with each change: `state` is `stateBefore` and `stateAfter`. */
function createChangeView(table: Table): SqlView {
  const { name } = createStateView(table)
  const valueFields = table.fields.filter((field) => !table.keys.includes(field))
  return {
    name: `${name}_changes`,
    fields: {
      ...toTypedFields(table, listKeyFields(table)),
      dbState: 'text',
      ...toTypedFields(table, valueFields, [BEFORE_SUFFIX, AFTER_SUFFIX]),
      lastChanged: 'time',
    },
    keys: [...listKeyFields(table), 'lastChanged'],
    description: `Change history of ${name}`,
    table,
    isChangeLog: true,
  }
}

export const AGENTS_VIEW: SqlView = {
  name: 'agents',
  fields: { hostname: 'text', status: 'text', version: 'text', lastHeard: 'time' },
  keys: ['hostname'],
  description: 'Agents and their heartbeat status',
}

export const INTERFACE_STATS_VIEW: SqlView = {
  name: 'interface_stats',
  fields: {
    hostname: 'text',
    interface: 'text',
    ...Object.fromEntries([...INTERFACE_COUNTERS, 'samples'].map((field) => [field, 'integer'])),
    firstSample: 'time',
    lastSample: 'time',
  },
  keys: ['hostname', 'interface'],
  description: 'Interface counters over the last 5 minutes',
}

/** In the order of `netq query show tables`. */
export const sqlViews: readonly SqlView[] = [
  AGENTS_VIEW,
  ...tables.flatMap((table) => [createStateView(table), createChangeView(table)]),
  INTERFACE_STATS_VIEW,
]

/** What a query can name, with its fields. */
export const sqlFieldsByView = Object.fromEntries(sqlViews.map(({ name, fields }) => [name, fields]))

/** The same for a check: of a host without statistics it would say that nothing is wrong. */
export const customCheckFieldsByView = Object.fromEntries(
  Object.entries(sqlFieldsByView).filter(([name]) => name !== INTERFACE_STATS_VIEW.name),
)
