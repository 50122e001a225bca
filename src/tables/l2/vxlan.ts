import { fieldColumns, hostnameColumn, lastChangedColumn, optionalColumns } from '../core/columns.ts'
import { matchesFilter, stringArgument, TIME_ARGS_USAGE } from '../core/filters.ts'
import type { Table } from '../core/table.ts'

/**
 * The VNIs of the host's VXLAN interfaces, with their flood lists. `protocol` is the source of the list; a
 * bridge port with learning disabled is assumed to use EVPN.
 */
export const vxlanTable: Table = {
  name: 'vxlan',
  fields: ['vni', 'interface', 'protocol', 'vtepIp', 'vlan', 'replicationList'],
  types: { integer: ['vni', 'vlan'], list: ['replicationList'] },
  keys: ['vni', 'interface'],
  shows: [
    {
      name: 'vxlan',
      usage: `show vxlan [vni <text-vni>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'VNIs with their VLAN and replication list',
      columns: [
        hostnameColumn,
        ...fieldColumns('VNI', 'Protocol'),
        ...optionalColumns('VTEP IP', 'VLAN', 'Replication List'),
        lastChangedColumn,
      ],
      filter: (args) => {
        const vni = stringArgument(args, 'text-vni')
        return ({ row }) => matchesFilter(vni, String(row.vni))
      },
    },
  ],
}
