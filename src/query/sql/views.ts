import type { ColumnType } from '../../model/queries/sql-column.ts'
import { COUNTERS } from '../../stats/influx/constants.ts'
import { type Table, typeOfField } from '../../tables/core/table.ts'
import { shownAs, tables } from '../../tables/index.ts'

/** In their order, with what their values are. */
export type Fields = Readonly<Record<string, ColumnType>>

/** What a query can name. Its fields have the names that they have in JSON. */
export interface View {
  readonly name: string
  readonly fields: Fields
  /** Those of them that identify a row. */
  readonly keys: readonly string[]
  readonly about: string
  /** Of what the rows are; undefined: of no table that agents send. */
  readonly table?: Table
  /** What became of the rows, and not how they are. */
  readonly ofChanges?: true
}

/** How the fields of a row before and after a change end. */
export const [BEFORE, AFTER] = ['Before', 'After']

/** What identifies a row of a table among those of all hosts. */
const keysOf = (table: Table) => ['hostname', ...table.keys]

/** These fields of a table, with each of these endings. */
const typed = (table: Table, fields: readonly string[], ends = ['']): Fields =>
  Object.fromEntries(fields.flatMap((field) => ends.map((end) => [field + end, typeOfField(table, field)])))

/** How the rows are. */
function rowsOf(table: Table): View {
  return {
    name: table.name.replaceAll('-', '_'),
    fields: { hostname: 'text', ...typed(table, table.fields), lastChanged: 'time' },
    keys: keysOf(table),
    about: table.shows[0]?.summary ?? `what completes ${shownAs(table.name)}`,
    table,
  }
}

/** The same with each change: `state` is `stateBefore` and `stateAfter`. */
function changesOf(table: Table): View {
  const { name } = rowsOf(table)
  const others = table.fields.filter((field) => !table.keys.includes(field))
  return {
    name: `${name}_changes`,
    fields: {
      ...typed(table, keysOf(table)),
      dbState: 'text',
      ...typed(table, others, [BEFORE, AFTER]),
      lastChanged: 'time',
    },
    keys: [...keysOf(table), 'lastChanged'],
    about: `what became of the rows of ${name}`,
    table,
    ofChanges: true,
  }
}

export const AGENTS: View = {
  name: 'agents',
  fields: { hostname: 'text', status: 'text', version: 'text', lastHeard: 'time' },
  keys: ['hostname'],
  about: 'The agents, and whether each is heard of',
}

export const STATISTICS: View = {
  name: 'interface_stats',
  fields: {
    hostname: 'text',
    interface: 'text',
    ...Object.fromEntries([...COUNTERS, 'samples'].map((field) => [field, 'integer'])),
    firstSample: 'time',
    lastSample: 'time',
  },
  keys: ['hostname', 'interface'],
  about: 'What the interfaces counted; of the last 5 minutes',
}

/** In the order of `netq query show tables`. */
export const views: readonly View[] = [
  AGENTS,
  ...tables.flatMap((table) => [rowsOf(table), changesOf(table)]),
  STATISTICS,
]

/** What a query can name, with its fields. */
export const viewFields = Object.fromEntries(views.map(({ name, fields }) => [name, fields]))

/** The same for a check: of a host without statistics it would say that nothing is wrong. */
export const judgedFields = Object.fromEntries(
  Object.entries(viewFields).filter(([name]) => name !== STATISTICS.name),
)
