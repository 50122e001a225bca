import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { toOspfRow } from '../../tables/routing/ospf-row.ts'
import { OSPF_DAEMON, toOspfArea, toOspfState } from '../vendors/ospf.ts'
import { buildRows, parseEach } from '../vendors/rows.ts'
import {
  getAt,
  requireObject,
  requireValue,
  toBoolean,
  toEntries,
  toInteger,
  toIp,
  toList,
  toObject,
  toText,
} from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import type { EosOutputs } from './commands.ts'
import { listKnownInterfaces, toInterfaceName } from './interfaces.ts'

const NETWORK_TYPES: ReadonlyMap<unknown, string> = new Map([
  ['p2p', 'Point-to-point'],
  ['broadcast', 'Broadcast'],
])

const listInstances = (output: unknown) =>
  toEntries(requireObject(output, 'vrfs')).flatMap(([vrf, entry]) =>
    toEntries(getAt(entry, 'instList')).map(([id, instance]) => ({ vrf, id, instance: toObject(instance) })),
  )

export function parseOspf(outputs: EosOutputs): ParsedRows | undefined {
  const entries = listInstances(outputs.ospfNeighbors).flatMap(({ vrf, id, instance }) =>
    toList(instance.ospfNeighborEntries).map((entry) => ({ vrf, instanceId: id, entry: toObject(entry) })),
  )
  const neighbors = parseEach(entries, ({ vrf, instanceId, entry }) => {
    const name = requireValue(toInterfaceName(entry.interfaceName), '"interfaceName"')
    return {
      ...{ vrf, instanceId, name, interfaceKey: `${OSPF_DAEMON} ${name}` },
      id: requireValue(toIp(entry.routerId), '"routerId"'),
      address: toIp(entry.interfaceAddress) ?? null,
      state: toOspfState(requireValue(toText(entry.adjacencyState), '"adjacencyState"')),
      area: toOspfArea(getAt(entry, 'details', 'areaId')),
    }
  })
  const adjacent = neighbors.items
    .filter(({ state }) => state !== 'Down')
    .sort((a, b) => naturalCompare(a.id, b.id))
  const instances = outputs.ospfInterfaces === undefined ? undefined : listInstances(outputs.ospfInterfaces)
  // An instance without neighbors may have interfaces that lost them.
  if (!instances && adjacent.length === 0 && listInstances(outputs.ospfNeighbors).length > 0) return undefined
  const ports = [
    ...(instances ?? []).flatMap(({ vrf, id, instance }) =>
      toEntries(instance.interfaces).map(([name, entry]) => ({ vrf, instanceId: id, name, entry })),
    ),
    // Only the first row of an interface is kept, so these count where the other command lacks it.
    ...adjacent.map(({ vrf, instanceId, name, area }) => ({ vrf, instanceId, name, entry: { area } })),
  ]
  const links = new Map(listKnownInterfaces(outputs).map((item) => [item.name, item]))
  const toRow = ({ vrf, instanceId, name: key, entry }: (typeof ports)[number]) => {
    const name = requireValue(toInterfaceName(key), 'interface')
    const fields = toObject(entry)
    const type = name.startsWith('Loopback') ? 'Loopback' : NETWORK_TYPES.get(fields.interfaceType)
    const passive = toBoolean(fields.passive)
    const row = toOspfRow(OSPF_DAEMON, name, adjacent, {
      ...{
        vrf,
        area: toOspfArea(fields.area),
        type: type ?? '',
        up: fields.state !== 'down',
        passive: passive ?? false,
      },
      routerId: toIp(getAt(outputs.ospf, 'vrfs', vrf, 'instList', instanceId, 'routerId')) ?? null,
      address: toIp(fields.interfaceAddress) ?? null,
      cost: toInteger(fields.cost) ?? null,
      mtu: links.get(name)?.mtu ?? null,
      hello: toInteger(fields.helloInterval) ?? null,
      dead: toInteger(fields.deadInterval) ?? null,
    })
    return { ...row, type, passive }
  }
  return buildRows(ospfTable, ports, toRow, neighbors.leftOut)
}
