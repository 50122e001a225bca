import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { toOspfRow } from '../../tables/routing/ospf-row.ts'
import { findSetting } from '../vendors/config.ts'
import { OSPF_DAEMON, toOspfArea, toOspfState } from '../vendors/ospf.ts'
import { buildRows, parseEach } from '../vendors/rows.ts'
import { requireValue, toBoolean, toInteger, toIp, toText } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import type { NxosOutputs } from './commands.ts'
import { isAbsentFromConfig } from './config.ts'
import { listKnownInterfaces } from './interfaces.ts'
import { listRows, requireRows, toInterfaceName } from './output.ts'

const NETWORK_TYPES: ReadonlyMap<unknown, string> = new Map([
  ['P2P', 'Point-to-point'],
  ['BROADCAST', 'Broadcast'],
  ['LOOPBACK', 'Loopback'],
])

export function parseOspf(outputs: NxosOutputs): ParsedRows | undefined {
  const instances = requireRows(outputs.ospfInterfaces ?? {}, 'ctx')
  if (instances.length === 0 || outputs.ospfNeighbors === undefined) {
    const isOff = outputs.config
      ? isAbsentFromConfig(outputs, /^router ospf (\S+)/)
      : outputs.ospfInterfaces !== undefined && outputs.ospfNeighbors !== undefined
    return isOff ? { rows: [] } : undefined
  }
  const entries = requireRows(outputs.ospfNeighbors, 'ctx').flatMap((instance) => listRows(instance, 'nbr'))
  const neighbors = parseEach(entries, (row) => ({
    interfaceKey: `${OSPF_DAEMON} ${requireValue(toInterfaceName(row.intf), '"intf"')}`,
    id: requireValue(toIp(row.rid), '"rid"'),
    address: toIp(row.addr) ?? null,
    state: toOspfState(requireValue(toText(row.state), '"state"').toLowerCase()),
  }))
  const adjacent = neighbors.items
    .filter(({ state }) => state !== 'Down')
    .sort((a, b) => naturalCompare(a.id, b.id))
  const links = new Map(listKnownInterfaces(outputs).map((item) => [item.name, item]))
  const ports = instances.flatMap((instance) => listRows(instance, 'intf').map((row) => ({ instance, row })))
  const toRow = ({ instance, row }: (typeof ports)[number]) => {
    const name = requireValue(toInterfaceName(row.ifname), '"ifname"')
    const type = name.startsWith('loopback') ? 'Loopback' : NETWORK_TYPES.get(row.type_str)
    const process = listRows(outputs.ospf, 'ctx').find(
      ({ ptag, cname }) => `${ptag}` === `${instance.ptag}` && cname === instance.cname,
    )
    const isConfiguredPassive = findSetting(links.get(name)?.config, /^ip ospf (passive-interface)$/)
    const fields = toOspfRow(OSPF_DAEMON, name, adjacent, {
      vrf: toText(instance.cname) ?? null,
      area: toOspfArea(row.area),
      type: type ?? '',
      up: row.state_str !== 'DOWN',
      passive: toBoolean(row.passive) ?? isConfiguredPassive !== undefined,
      routerId: toIp(process?.rid) ?? null,
      address: toIp(row.addr) ?? null,
      cost: toInteger(row.cost) ?? null,
      mtu: links.get(name)?.mtu ?? null,
      hello: toInteger(row.hello_interval) ?? null,
      dead: toInteger(row.dead_interval) ?? null,
    })
    return { ...fields, type }
  }
  return buildRows(ospfTable, ports, toRow, neighbors.leftOut)
}
