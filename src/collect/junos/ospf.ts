import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { toOspfRow } from '../../tables/routing/ospf-row.ts'
import { DEFAULT_VRF } from '../readings.ts'
import { OSPF_DAEMON, toOspfState } from '../vendors/ospf.ts'
import { buildRows, parseEach } from '../vendors/rows.ts'
import { requireValue, toIp } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import type { JunosOutputs } from './commands.ts'
import {
  getInteger,
  getText,
  hasElement,
  isNotRunning,
  listElements,
  requireEntries,
  requireText,
  toVrf,
} from './elements.ts'

const NETWORK_TYPES: ReadonlyMap<unknown, string> = new Map(
  Object.entries({ P2P: 'Point-to-point', LAN: 'Broadcast' }),
)

/** Reads the response for all instances, or that for the global one. */
function listEntries(output: unknown, kind: 'neighbor' | 'interface'): { vrf: string; entry: unknown }[] {
  if (isNotRunning(output)) return []
  const root = `ospf-${kind}-information`
  const key = `ospf-${kind}`
  if (hasElement(output, root))
    return listElements(output, root, key).map((entry) => ({ vrf: DEFAULT_VRF, entry }))
  return requireEntries(output, `${root}-all`, `ospf-instance-${kind}`).flatMap((instance) => {
    const vrf = toVrf(requireText(instance, 'ospf-instance-name'))!
    return listElements(instance, key).map((entry) => ({ vrf, entry }))
  })
}

export function parseOspf({ ospfNeighbors, ospfInterfaces, ospf }: JunosOutputs): ParsedRows | undefined {
  const neighbors = parseEach(listEntries(ospfNeighbors, 'neighbor'), ({ vrf, entry }) => ({
    ...{ vrf, entry, interfaceKey: `${OSPF_DAEMON} ${requireText(entry, 'interface-name')}` },
    id: requireValue(toIp(getText(entry, 'neighbor-id')), '"neighbor-id"'),
    address: toIp(getText(entry, 'neighbor-address')) ?? null,
    state: toOspfState(requireText(entry, 'ospf-neighbor-state')),
  }))
  const adjacent = neighbors.items
    .filter(({ state }) => state !== 'Down')
    .sort((a, b) => naturalCompare(a.id, b.id))
  // An instance without neighbors may have interfaces that lost them.
  if (ospfInterfaces === undefined && adjacent.length === 0 && !isNotRunning(ospfNeighbors)) return undefined
  // Only the first row of an interface is kept, so the neighbors count where the other command lacks it.
  const units = [
    ...(ospfInterfaces === undefined ? [] : listEntries(ospfInterfaces, 'interface')),
    ...adjacent,
  ]
  const routerId = toIp(getText(ospf, 'ospf-overview-information', 'ospf-overview', 'ospf-router-id'))
  const toRow = ({ vrf, entry }: (typeof units)[number]) => {
    const name = requireText(entry, 'interface-name')
    const state = getText(entry, 'ospf-interface-state')
    const type = name.startsWith('lo0.') ? 'Loopback' : NETWORK_TYPES.get(getText(entry, 'interface-type'))
    const passive = hasElement(entry, 'passive')
    const row = toOspfRow(OSPF_DAEMON, name, adjacent, {
      ...{ vrf, passive, type: type ?? '', up: state !== 'Down' },
      area: getText(entry, 'ospf-area') ?? null,
      routerId: (vrf === DEFAULT_VRF && routerId) || null,
      address: toIp(getText(entry, 'interface-address')) ?? null,
      cost: getInteger(entry, 'interface-cost') ?? null,
      mtu: getInteger(entry, 'mtu') || null,
      hello: getInteger(entry, 'hello-interval') ?? null,
      dead: getInteger(entry, 'dead-interval') ?? null,
    })
    return { ...row, type, passive: state === undefined ? null : passive }
  }
  return buildRows(ospfTable, units, toRow, neighbors.leftOut)
}
