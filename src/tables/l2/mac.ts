import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import {
  createNameFilter,
  matchesFilter,
  parseMacArgument,
  parseVlanArgument,
  TIME_ARGS_USAGE,
} from '../core/filters.ts'
import type { Column, Table } from '../core/table.ts'

// A bridge has one entry per address and VLAN. The port is not in the key, so that a MAC move is a single
// change.
const keys = ['macAddress', 'vlan', 'bridge']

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
  keys,
  isLarge: true,
  shows: [
    {
      name: 'macs',
      usage: `show macs [<mac>] [vlan <1-4096>] [egress-port <egress-port>] [origin] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'bridge MAC address tables; origin shows only the addresses that the host owns',
      columns: [
        fieldColumn('Origin', 'origin'),
        fieldColumn('MAC Address', 'macAddress'),
        fieldColumn('VLAN', 'vlan', '-'),
        hostnameColumn,
        egressPortColumn,
        fieldColumn('Remote', 'remote'),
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
