import { toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE, getStringArgument, matchesFilter } from '../core/filters.ts'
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
      usage: `show vxlan [vni <text-vni>] ${COMMON_QUERY_USAGE}`,
      summary: 'VNIs with their VLAN and replication list',
      columns: toColumns(
        'Hostname',
        'VNI',
        'Protocol',
        'VTEP IP?',
        'VLAN?',
        'Replication List?',
        'Last Changed',
      ),
      filter: (args) => {
        const vni = getStringArgument(args, 'text-vni')
        return ({ row }) => matchesFilter(vni, String(row.vni))
      },
    },
  ],
}

/** True for an entry of a flood list that stands for all VTEPs. */
export const isMulticastGroup = (ip: string): boolean => /^(22[4-9]|23\d)\.|^ff/.test(ip)
