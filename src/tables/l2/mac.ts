import { fieldColumns, hostnameColumn, lastChangedColumn, optionalColumns } from '../core/columns.ts'
import {
  createNameFilter,
  matchesFilter,
  parseMacArgument,
  parseVlanArgument,
  TIME_ARGS_USAGE,
} from '../core/filters.ts'
import type { Column, Table } from '../core/table.ts'

const egressPortColumn: Column = {
  header: 'Egress Port',
  cell: ({ row }) => (row.vtep === null ? String(row.egressPort) : `${row.egressPort}:${row.vtep}`),
}

/**
 * Bridge MAC addresses. `origin` marks the host's own addresses, and `remote` those behind another VTEP
 * (`vtep`). Multicast groups, flood lists and NIC filters are excluded.
 */
export const macTable: Table = {
  name: 'mac',
  fields: ['macAddress', 'vlan', 'bridge', 'origin', 'egressPort', 'vtep', 'remote'],
  types: { integer: ['vlan'], boolean: ['origin', 'remote'] },
  // A bridge has one entry per address and VLAN. Without the port, a MAC move is a single change.
  keys: ['macAddress', 'vlan', 'bridge'],
  isLarge: true,
  shows: [
    {
      name: 'macs',
      usage: `show macs [<mac>] [vlan <1-4096>] [egress-port <egress-port>] [origin] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'bridge MAC address tables; origin shows only the addresses that the host owns',
      columns: [
        ...fieldColumns('Origin', 'MAC Address'),
        ...optionalColumns('VLAN'),
        hostnameColumn,
        egressPortColumn,
        ...fieldColumns('Remote'),
        lastChangedColumn,
      ],
      filter: (args) => {
        const address = parseMacArgument(args)
        const vlan = parseVlanArgument(args)
        const port = createNameFilter(args, 'egress-port')
        return ({ row }) =>
          matchesFilter(address, row.macAddress) &&
          matchesFilter(vlan, row.vlan) &&
          port(row.egressPort) &&
          (args.origin !== true || row.origin === true)
      },
    },
  ],
}
