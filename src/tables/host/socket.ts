import { fieldColumn, toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE } from '../core/filters.ts'
import type { Table } from '../core/table.ts'

/** For each kind of row, per host. */
export const MAX_SOCKET_ROWS = 256

/** Linux gives a client a port from here on. */
export const MIN_EPHEMERAL_PORT = 32_768

/**
 * A summary of a host's TCP sockets. By `kind`:
 * - `listen`: it listens on `address` and `port`. `peer` is `::` if a listener on `::` takes no IPv4.
 * - `connect`: it keeps connecting from `address` to `peer` and `port`.
 * - `outside`: clients from outside keep connecting to `address` and `port`.
 * - `complete` or `truncated`: the one row that tells a host without sockets from one that reports none.
 */
export const socketTable: Table = {
  name: 'socket',
  fields: ['kind', 'address', 'peer', 'port'],
  types: { integer: ['port'] },
  keys: ['kind', 'address', 'peer', 'port'],
  shows: [
    {
      name: 'sockets',
      usage: `show sockets ${COMMON_QUERY_USAGE}`,
      summary: 'listening TCP ports, and the services that each host keeps connecting to',
      columns: toColumns(
        ...['Hostname', 'Kind', fieldColumn('Address', 'address', '-'), fieldColumn('Peer', 'peer', '-')],
        ...[fieldColumn('Port', 'port', '-'), 'Last Changed'],
      ),
      filter:
        () =>
        ({ row }) =>
          row.kind !== 'complete',
    },
  ],
}
