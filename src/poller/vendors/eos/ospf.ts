import { ospfTable } from '../../../tables/routing/ospf.ts'
import { toOspfRow } from '../../../tables/routing/ospf-row.ts'
import { naturalCompare } from '../../../text/format/natural-sort.ts'
import { formatIp } from '../../../text/net/ip.ts'
import { buildRows, parseEach } from '../rows.ts'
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
} from '../values.ts'
import type { ParsedRows } from '../vendor.ts'
import type { EosOutputs } from './commands.ts'
import { listKnownInterfaces, toInterfaceName } from './interfaces.ts'

/** The table's name for OSPFv2. */
const DAEMON = 'ospfd'
const NETWORK_TYPES: ReadonlyMap<unknown, string> = new Map([
  ['p2p', 'Point-to-point'],
  ['broadcast', 'Broadcast'],
])
/** EOS has `2Ways` and `exchStart`. The other states differ from FRR's only in case. */
const STATES: readonly (readonly [RegExp, string])[] = [
  [/^(2|two)/i, '2-Way'],
  [/start$/i, 'ExStart'],
]

const toState = (text: string) =>
  STATES.find(([pattern]) => pattern.test(text))?.[1] ?? text[0]!.toUpperCase() + text.slice(1)

function toArea(value: unknown): string | null {
  const number = toInteger(value)
  return number === undefined
    ? (toText(value) ?? null)
    : formatIp({ version: 4, bits: BigInt(number), length: 32 })
}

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
      ...{ vrf, instanceId, name, interfaceKey: `${DAEMON} ${name}` },
      id: requireValue(toIp(entry.routerId), '"routerId"'),
      address: toIp(entry.interfaceAddress) ?? null,
      state: toState(requireValue(toText(entry.adjacencyState), '"adjacencyState"')),
      area: toArea(getAt(entry, 'details', 'areaId')),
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
    const [name, fields] = [requireValue(toInterfaceName(key), 'interface'), toObject(entry)]
    const type = name.startsWith('Loopback') ? 'Loopback' : NETWORK_TYPES.get(fields.interfaceType)
    const passive = toBoolean(fields.passive)
    const row = toOspfRow(DAEMON, name, adjacent, {
      ...{
        vrf,
        area: toArea(fields.area),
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
