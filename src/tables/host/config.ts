import { toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE, matchesFilter } from '../core/filters.ts'
import type { Column, Table } from '../core/table.ts'

/** Joins the enclosing contexts of a line in `section`. */
export const SECTION_SEPARATOR = ' / '

const keys = ['source', 'section', 'line']
const SOURCES = ['frr', 'sysctl', 'nftables', 'iptables', 'tc']

/**
 * The order of the configuration lines within their source, joined into `config`. This is a separate table
 * because an inserted line or a restart of the agent can renumber lines that did not change.
 */
export const configOrderTable: Table = {
  name: 'config-order',
  fields: [...keys, 'position'],
  types: { integer: ['position'] },
  keys,
  shows: [],
}

const indentedLine: Column = {
  header: 'Line',
  cell: ({ row }) =>
    `${'  '.repeat(row.section ? String(row.section).split(SECTION_SEPARATOR).length : 0)}${row.line}`,
}

/**
 * The running configuration, one row per line, with secrets masked. `section` is empty at the top level.
 * `moves` counts how often a filter rule has changed places with others since the agent started.
 */
export const configTable: Table = {
  name: 'config',
  fields: [...keys, 'moves'],
  types: { integer: ['moves'] },
  keys,
  shows: [
    {
      name: 'running-config',
      usage: `show running-config [${SOURCES.join('|')}] ${COMMON_QUERY_USAGE}`,
      summary: 'The running configuration of FRR, forwarding sysctls and packet filters, with secrets masked',
      columns: toColumns('Hostname', 'Source', indentedLine, 'Last Changed'),
      changeColumns: toColumns('Hostname', 'Source', 'Section', 'Line'),
      joins: [configOrderTable],
      filter: (args) => {
        const source = SOURCES.find((name) => args[name] === true)
        return ({ row }) => matchesFilter(source, row.source)
      },
      sortKey: (row) => `${row.source} ${row.position}`,
    },
  ],
  // A restart of the agent resets the counter.
  isMeasurementChange: ({ before, after }) => before !== undefined && after?.moves === 0,
}
