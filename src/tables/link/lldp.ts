import { toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE, filterByName } from '../core/filters.ts'
import type { Table } from '../core/table.ts'

const keys = ['interface', 'peerHostname', 'peerInterface']

/**
 * LLDP neighbors, as reported by lldpd. `peerInterface` is the port ID if that is a name, and otherwise the
 * port description. `peerPortId` and `peerChassisId` are the IDs as advertised, often MAC addresses.
 * `peerPortDescription` is empty if the neighbor advertises none, and missing from old stored rows.
 */
export const lldpTable: Table = {
  name: 'lldp',
  fields: [...keys, 'peerPortId', 'peerChassisId', 'peerPortDescription'],
  omittedFromSql: ['peerPortId', 'peerChassisId', 'peerPortDescription'],
  keys,
  shows: [
    {
      name: 'lldp',
      usage: `show lldp [<remote-physical-interface>] ${COMMON_QUERY_USAGE}`,
      summary: 'LLDP neighbors',
      columns: toColumns('Hostname', 'Interface', 'Peer Hostname', 'Peer Interface', 'Last Changed'),
      filter: filterByName('remote-physical-interface', 'interface'),
    },
  ],
}
