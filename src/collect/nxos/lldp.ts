import { lldpTable } from '../../tables/link/lldp.ts'
import { buildRows } from '../vendors/rows.ts'
import { type Fields, getAt, requireValue, toMac, toText } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import type { NxosOutputs } from './commands.ts'
import { requireRows, toInterfaceName } from './output.ts'

const TEXT_FIELDS = Object.entries({
  chassis_id: /^Chassis id:(.*)/m,
  port_id: /^Port id:(.*)/m,
  l_port_id: /^Local Port id:(.*)/m,
  port_desc: /^Port Description:(.*)/m,
  sys_name: /^System Name:(.*)/m,
})

function listNeighbors(output: unknown): Fields[] {
  if (typeof output !== 'string') {
    if (getAt(output, 'TABLE_nbor_detail')) return requireRows(output, 'nbor_detail')
    // The brief command prints the system name, if there is one, in place of the chassis ID.
    return requireRows(output, 'nbor', /^neigh_(hdr|count)$/).map((row) => ({
      ...row,
      sys_name: toMac(row.chassis_id) ? undefined : row.chassis_id,
      chassis_id: toMac(row.chassis_id),
    }))
  }
  if (!/^Total entries displayed|No neighbou?r information/im.test(output)) throw new Error('no total')
  return output
    .split(/^(?=Chassis id:)/m)
    .filter((block) => block.startsWith('Chassis id:'))
    .map((block) => Object.fromEntries(TEXT_FIELDS.map(([key, pattern]) => [key, pattern.exec(block)?.[1]])))
}

const toAdvertised = (value: unknown) => toText(toText(value)?.replace(/^(?:null|not advertised)$/i, ''))

export function parseLldp({ lldp }: NxosOutputs): ParsedRows {
  return buildRows(lldpTable, listNeighbors(lldp), (row) => {
    const id = requireValue(toText(row.port_id), '"port_id"')
    const portMac = toMac(id)
    const description = toAdvertised(row.port_desc)
    const peerChassisId = toMac(row.chassis_id) ?? toText(row.chassis_id)
    // Junos sends its ifIndex as the ID.
    const isName = row.port_type === 'Interface Name' || !(portMac || /^\d+$/.test(id))
    return {
      interface: requireValue(toInterfaceName(row.l_port_id), '"l_port_id"'),
      peerHostname: requireValue(toAdvertised(row.sys_name) ?? peerChassisId, '"chassis_id"'),
      peerInterface: isName ? id : (description ?? portMac ?? id),
      peerPortId: portMac ?? id,
      peerChassisId,
      peerPortDescription: description ?? '',
    }
  })
}
