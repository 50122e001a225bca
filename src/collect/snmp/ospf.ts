/** OSPFv2 interfaces and neighbors, from OSPF-MIB. It does not report whether an interface is passive. */

import { containsSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { type OspfNeighbor, toOspfRow } from '../../tables/routing/ospf-row.ts'
import type { TableReading } from '../driver.ts'
import { DEFAULT_VRF, toReading } from '../readings.ts'
import type { DeviceAddresses, InterfaceAddress } from './addresses.ts'
import type { DeviceInterface, InterfaceDirectory } from './interfaces.ts'
import { formatAddress, isUnspecified, toArcs } from './ip-indexes.ts'
import { type Columns, defineColumns, MIB_2 } from './mib-reader.ts'
import { type MaybeValue, toInteger, toIpv4 } from './values.ts'

export const OSPF_SCALARS = { routerId: `${MIB_2}.14.1.1.0` } as const
/** Each index is an address, and the ifIndex if the interface is unnumbered. */
export const OSPF_STATE_COLUMNS = defineColumns(`${MIB_2}.14.7.1`, { state: 12 })
export const OSPF_NEIGHBOR_COLUMNS = defineColumns(`${MIB_2}.14.10.1`, { routerId: 3, state: 6 })
export const OSPF_SETTING_COLUMNS = {
  ...defineColumns(`${MIB_2}.14.7.1`, { area: 3, type: 4, admin: 5, hello: 9, dead: 10 }),
  ...defineColumns(`${MIB_2}.14.8.1`, { cost: 4 }),
}

/** The table's name for OSPFv2. */
const DAEMON = 'ospfd'
const NETWORK_TYPES = [undefined, 'Broadcast', 'NBMA', 'Point-to-point', undefined, 'Point-to-multipoint']
const NEIGHBOR_STATES = [
  ...[undefined, 'Down', 'Attempt', 'Init', '2-Way'],
  ...['ExStart', 'Exchange', 'Loading', 'Full'],
]
const INTERFACE_STATES = { down: 1, loopback: 2 } as const
const ADMIN_DISABLED = 2

export interface OspfObjects {
  readonly routerId: MaybeValue
  readonly states: Columns<typeof OSPF_STATE_COLUMNS>
  readonly neighbors: Columns<typeof OSPF_NEIGHBOR_COLUMNS>
  readonly settings: Columns<typeof OSPF_SETTING_COLUMNS>
}

interface OspfPort {
  readonly index: string
  readonly address: string
  /** The interface's name, or its address if the device does not report where that is. */
  readonly name: string
  readonly owner: DeviceInterface | undefined
  readonly subnet: InterfaceAddress['subnet'] | undefined
}

function parseIndex(index: string): { readonly address: string; readonly ifIndex: string } | undefined {
  const arcs = toArcs(index)
  const address = arcs.length === 5 ? formatAddress(arcs.slice(0, 4)) : undefined
  return address === undefined ? undefined : { address, ifIndex: String(arcs[4]) }
}

export function toOspfReading(
  { routerId, states, neighbors, settings }: OspfObjects,
  { byIndex, isLinux }: InterfaceDirectory,
  addresses: DeviceAddresses,
): TableReading {
  let leftOut = 0
  const byAddress = new Map(addresses.list.map((item) => [item.address, item]))
  const ports: OspfPort[] = []
  for (const [index, state] of states.state) {
    if (settings.admin.get(index) === ADMIN_DISABLED) continue
    const { address, ifIndex = '' } = parseIndex(index) ?? {}
    const known = byAddress.get(address ?? '')
    const owner = byIndex.get(ifIndex) ?? known?.owner
    if (address === undefined || toInteger(state) === undefined) leftOut++
    else ports.push({ index, address, name: owner?.name ?? address, owner, subnet: known?.subnet })
  }

  const adjacent = new Map<string, OspfNeighbor[]>()
  const activePorts = new Set<OspfPort>()
  for (const [index, value] of neighbors.state) {
    const id = toIpv4(neighbors.routerId.get(index))
    const state = NEIGHBOR_STATES[toInteger(value) ?? 0]
    // Some agents keep a lost neighbor for a while.
    if (state === 'Down') continue
    const neighbor = parseIndex(index)
    const port = neighbor && findPort(ports, neighbor.address, neighbor.ifIndex)
    if (!neighbor || !port || !id || !state) {
      leftOut++
      continue
    }
    activePorts.add(port)
    const list = adjacent.get(port.name) ?? []
    list.push({ interfaceKey: `${DAEMON} ${port.name}`, id, address: neighbor.address, state })
    adjacent.set(port.name, list)
  }

  // An interface with several subnets is described by one that has neighbors.
  const rows = [...new Set([...activePorts, ...ports])].map(({ index, address, name, owner }) => {
    const state = states.state.get(index)
    const isLoopback = state === INTERFACE_STATES.loopback || owner?.type === 'loopback'
    const row = toOspfRow(DAEMON, name, adjacent.get(name) ?? [], {
      vrf: DEFAULT_VRF,
      area: toIpv4(settings.area.get(index)) ?? null,
      type: isLoopback ? 'Loopback' : (NETWORK_TYPES[toInteger(settings.type.get(index)) ?? 0] ?? 'unknown'),
      up: state !== INTERFACE_STATES.down,
      passive: false,
      routerId: toAddress(toIpv4(routerId)),
      address: toAddress(address),
      cost: toInteger(settings.cost.get(`${index}.0`)) ?? null,
      mtu: owner?.mtu ?? null,
      hello: toInteger(settings.hello.get(index)) ?? null,
      dead: toInteger(settings.dead.get(index)) ?? null,
    })
    // FRR reports the type of the medium, and its state is the same for point-to-point and multipoint.
    const isTypeKnown = isLoopback || (!isLinux && row.type !== 'unknown')
    return { ...row, type: isTypeKnown ? row.type : null, passive: null }
  })
  return toReading(ospfTable, rows, leftOut)
}

const toAddress = (text: string | undefined) => (text === undefined || isUnspecified(text) ? null : text)

/** A port whose subnet is unknown is taken for a neighbor's if it is the nearest, and within this length. */
const MIN_GUESSED_LENGTH = 16

function findPort(ports: readonly OspfPort[], address: string, ifIndex: string): OspfPort | undefined {
  const host = parsePrefix(address)!
  const port =
    ports.find(({ owner }) => owner?.index === ifIndex) ??
    ports.find(({ subnet }) => subnet && containsSubnet(subnet, host))
  if (port) return port
  const [nearest] = ports
    .filter(({ subnet }) => !subnet)
    .map((other) => ({ other, length: Math.clz32(Number(parsePrefix(other.address)!.bits ^ host.bits)) }))
    .sort((a, b) => b.length - a.length)
  return nearest && nearest.length >= MIN_GUESSED_LENGTH ? nearest.other : undefined
}
