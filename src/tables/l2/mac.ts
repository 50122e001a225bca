import { toColumns } from '../core/columns.ts'
import {
  COMMON_QUERY_USAGE,
  createNameFilter,
  matchesFilter,
  parseMacArgument,
  parseVlanArgument,
} from '../core/filters.ts'
import type { Column, Table } from '../core/table.ts'

const egressPortColumn: Column = {
  header: 'Egress Port',
  parts: ['egressPort', 'vtep'],
  cell: ({ row }) => (row.vtep === null ? String(row.egressPort) : `${row.egressPort}:${row.vtep}`),
}

/**
 * Bridge MAC addresses. `origin` marks the host's own addresses, and `remote` those behind another VTEP
 * (`vtep`). Multicast groups, flood lists and NIC filters are excluded. A `sticky` entry cannot move.
 */
export const macTable: Table = {
  name: 'mac',
  fields: ['macAddress', 'vlan', 'bridge', 'origin', 'egressPort', 'vtep', 'remote'],
  flags: ['sticky'],
  types: { integer: ['vlan'], boolean: ['origin', 'remote'] },
  // A bridge has one entry per address and VLAN. Without the port, a MAC move is a single change.
  keys: ['macAddress', 'vlan', 'bridge'],
  isLarge: true,
  index: { field: 'macAddress', classify: (value) => (value === value.toLowerCase() ? 'mac' : undefined) },
  shows: [
    {
      name: 'macs',
      usage: `show macs [<mac>] [vlan <1-4096>] [egress-port <egress-port>] [origin] ${COMMON_QUERY_USAGE}`,
      summary: "bridge MAC address tables; origin shows only the host's local MAC addresses",
      columns: toColumns(
        'Origin',
        'MAC Address',
        'VLAN?',
        'Hostname',
        egressPortColumn,
        'Remote',
        'Last Changed',
      ),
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
      lookup: (args) => {
        const address = parseMacArgument(args)
        return address === undefined ? undefined : [address]
      },
      groupArguments: ['1-4096'],
    },
  ],
}
