import { COUNTERS } from '../../stats/names.ts'
import { shownAs, tables } from '../../tables/index.ts'
import type { Table } from '../../tables/table.ts'

/** What a query can name. Its fields have the names that they have in JSON. */
export interface View {
  readonly name: string
  readonly fields: readonly string[]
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

/** How the rows are. */
function rowsOf(table: Table): View {
  return {
    name: table.name.replaceAll('-', '_'),
    fields: ['hostname', ...table.fields, 'lastChanged'],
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
    fields: [
      ...keysOf(table),
      'dbState',
      ...others.flatMap((field) => [field + BEFORE, field + AFTER]),
      'lastChanged',
    ],
    keys: [...keysOf(table), 'lastChanged'],
    about: `what became of the rows of ${name}`,
    table,
    ofChanges: true,
  }
}

export const AGENTS: View = {
  name: 'agents',
  fields: ['hostname', 'status', 'version', 'lastHeard'],
  keys: ['hostname'],
  about: 'The agents, and whether each is heard of',
}

export const STATISTICS: View = {
  name: 'interface_stats',
  fields: ['hostname', 'interface', ...COUNTERS, 'samples', 'firstSample', 'lastSample'],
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
