import { fieldColumns, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { createNameFilter, TIME_ARGS_USAGE } from '../core/filters.ts'
import type { Table } from '../core/table.ts'

const keys = ['interface', 'peerHostname', 'peerInterface']

/** LLDP neighbors, as reported by lldpd. */
export const lldpTable: Table = {
  name: 'lldp',
  fields: keys,
  keys,
  shows: [
    {
      name: 'lldp',
      usage: `show lldp [<remote-physical-interface>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'LLDP neighbors',
      columns: [
        hostnameColumn,
        ...fieldColumns('Interface', 'Peer Hostname', 'Peer Interface'),
        lastChangedColumn,
      ],
      filter: (args) => {
        const name = createNameFilter(args, 'remote-physical-interface')
        return ({ row }) => name(row.interface)
      },
    },
  ],
}
