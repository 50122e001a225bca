import type { SqlColumnType } from '../../protocol/query/sql-column.ts'
import { INTERFACE_COUNTERS } from '../../protocol/stats/counter-increases.ts'
import { getFieldType, type Table } from '../../tables/core/table.ts'
import { getTableTitle, publicTables } from '../../tables/index.ts'

/** Field types by name, in column order. */
export type SqlViewFields = Readonly<Record<string, SqlColumnType>>

/** A table that SQL queries can reference. Its fields have the same names as in JSON output. */
export interface SqlView {
  readonly name: string
  readonly fields: SqlViewFields
  /** The fields that identify a row. */
  readonly keys: readonly string[]
  readonly description: string
  /** The source table. Undefined for views that are not based on a table that agents collect. */
  readonly table?: Table
  /** True if the view lists changes rather than state. */
  readonly isChangeLog?: true
}

/** Suffixes of the fields that hold a row's values before and after a change. */
export const BEFORE_SUFFIX = 'Before'
export const AFTER_SUFFIX = 'After'

/** Lists the fields that identify a row across all hosts. */
const listKeyFields = (table: Table) => ['hostname', ...table.keys]

/** Maps each field, with each suffix, to its column type. */
const toTypedFields = (table: Table, fields: readonly string[], suffixes = ['']): SqlViewFields =>
  Object.fromEntries(
    fields.flatMap((field) => suffixes.map((suffix) => [field + suffix, getFieldType(table, field)])),
  )

const listSqlFields = ({ fields, omittedFromSql = [] }: Table) =>
  fields.filter((field) => !omittedFromSql.includes(field))

function createStateView(table: Table): SqlView {
  return {
    name: table.name.replaceAll('-', '_'),
    fields: { hostname: 'text', ...toTypedFields(table, listSqlFields(table)), lastChanged: 'time' },
    keys: listKeyFields(table),
    // The first query of a dual-stack table shows IPv4 only, but the view has both families.
    description: table.shows[0]?.summary.replace('IPv4', 'IP') ?? `Details for ${getTableTitle(table.name)}`,
    table,
  }
}

/** In a change view, a field such as `state` becomes `stateBefore` and `stateAfter`. */
function createChangeView(table: Table): SqlView {
  const { name } = createStateView(table)
  const valueFields = listSqlFields(table).filter((field) => !table.keys.includes(field))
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

export const LABELS_VIEW: SqlView = {
  name: 'labels',
  fields: { hostname: 'text', key: 'text', value: 'text' },
  keys: ['hostname', 'key'],
  description: 'Labels of the nodes',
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

export const ALERTS_VIEW: SqlView = {
  name: 'alerts',
  fields: {
    hostname: 'text',
    id: 'integer',
    state: 'text',
    severity: 'text',
    summary: 'text',
    cause: 'text',
    conditions: 'integer',
    since: 'time',
    firedAt: 'time',
    resolvedAt: 'time',
    acknowledgedBy: 'text',
  },
  keys: ['id'],
  description: 'Open and recently resolved alerts',
}

/** All views, in the order of `netq query show tables`. */
export const sqlViews: readonly SqlView[] = [
  AGENTS_VIEW,
  ...publicTables.flatMap((table) => [createStateView(table), createChangeView(table)]),
  INTERFACE_STATS_VIEW,
  ALERTS_VIEW,
  LABELS_VIEW,
]

export const sqlFieldsByView = Object.fromEntries(sqlViews.map(({ name, fields }) => [name, fields]))

/**
 * Custom checks cannot use statistics, because a host without samples would appear to pass, or alerts,
 * because a check could then keep its own alert firing.
 */
export const customCheckFieldsByView = Object.fromEntries(
  Object.entries(sqlFieldsByView).filter(
    ([name]) => name !== INTERFACE_STATS_VIEW.name && name !== ALERTS_VIEW.name,
  ),
)
