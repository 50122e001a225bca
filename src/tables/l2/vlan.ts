import { isInRanges } from '../../base/text/parse/number-ranges.ts'
import { fieldColumn, toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE, parseVlanArgument } from '../core/filters.ts'
import type { StoredRow, Table } from '../core/table.ts'

/**
 * Bridges and other interfaces that carry VLANs. `svis` lists the VLANs that have a VLAN interface on the
 * bridge. `ports` lists each bridge port with its VLANs, e.g. `swp1 1 20-30`.
 */
export const vlanTable: Table = {
  name: 'vlan',
  fields: ['interface', 'vlans', 'svis', 'ports'],
  types: { list: ['vlans', 'svis', 'ports'] },
  keys: ['interface'],
  shows: [
    {
      name: 'vlan',
      usage: `show vlan ${COMMON_QUERY_USAGE}`,
      summary: 'VLANs and SVIs of each host',
      columns: toColumns('Hostname', 'Interface', 'VLANs', 'SVIs?', 'Last Changed'),
    },
    {
      name: 'vlan-ports',
      usage: `show vlan <1-4096> ${COMMON_QUERY_USAGE}`,
      summary: 'member ports of a VLAN',
      columns: toColumns(
        'Hostname',
        'Interface',
        fieldColumn('VLAN', 'vlans'),
        'Ports?',
        { header: 'SVI', cell: ({ row }) => ((row.svis as readonly string[]).length > 0 ? 'yes' : 'no') },
        'Last Changed',
      ),
      filter: (args) => {
        const vlanId = parseVlanArgument(args)!
        return ({ row }) => isInRanges(row.vlans as readonly string[], vlanId)
      },
      project: (args) => (stored) => projectToVlan(parseVlanArgument(args)!, stored),
    },
  ],
}

function projectToVlan(vlanId: number, stored: StoredRow): StoredRow {
  const { row } = stored
  const ports = (row.ports as readonly string[]).flatMap((text) => {
    const [port = '', ...vlans] = text.split(' ')
    return isInRanges(vlans, vlanId) ? [port] : []
  })
  const svis = isInRanges(row.svis as readonly string[], vlanId) ? [String(vlanId)] : []
  return { ...stored, row: { ...row, vlans: [String(vlanId)], svis, ports } }
}
