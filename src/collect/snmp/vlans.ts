/** Bridge ports and their VLANs, from BRIDGE-MIB, Q-BRIDGE-MIB and the MIBs that vendors have instead. */

import { mergeVlanRanges } from '../../base/text/parse/number-ranges.ts'
import { vlanTable } from '../../tables/l2/vlan.ts'
import type { TableReading } from '../driver.ts'
import { NOT_PROVIDED, type PartialRow, toReading } from '../readings.ts'
import { type InterfaceDirectory, MAX_VLAN } from './interfaces.ts'
import { type Columns, defineColumns, ENTERPRISES, MIB_2, type MibReader } from './mib-reader.ts'
import type { SnmpColumn } from './reader.ts'
import { type SystemInfo, VENDORS } from './system.ts'
import { listSetBits, type MaybeValue, toBytes, toInteger } from './values.ts'

const SCALARS = { portCount: `${MIB_2}.17.1.2.0` } as const
export const BRIDGE_PORT_COLUMNS = defineColumns(`${MIB_2}.17.1.4.1`, { ifIndex: 2 })
const Q_BRIDGE_COLUMNS = {
  ...defineColumns(`${MIB_2}.17.7.1.4.2.1`, { database: 3, currentPorts: 4 }),
  ...defineColumns(`${MIB_2}.17.7.1.4.3.1`, { staticPorts: 2 }),
}
const PVID_COLUMNS = defineColumns(`${MIB_2}.17.7.1.4.5.1`, { pvid: 1 })

const CISCO_VLAN_COLUMNS = defineColumns(`${ENTERPRISES}.9.9.46.1.3.1.1`, { state: 2 })
const CISCO_PORT_COLUMNS = {
  ...defineColumns(`${ENTERPRISES}.9.9.68.1.2.2.1`, { accessVlan: 2 }),
  ...defineColumns(`${ENTERPRISES}.9.9.46.1.6.1.1`, { nativeVlan: 5, trunkMode: 13, trunkStatus: 14 }),
}
/** Each column is a bitmap of 1,024 VLANs. */
const CISCO_TRUNK_COLUMNS = defineColumns(`${ENTERPRISES}.9.9.46.1.6.1.1`, { k1: 4, k2: 17, k3: 18, k4: 19 })
/** Reserved for FDDI and Token Ring. */
const CISCO_RESERVED_VLANS = [1002, 1003, 1004, 1005]
/** `on` and `onNoNegotiate`, in which a port is a trunk even while it is down. */
const CISCO_TRUNK_MODES: readonly unknown[] = [1, 5]

/** Junos numbers its VLANs and forwarding databases internally. Switches before ELS have the second table. */
const JUNIPER_VLAN_COLUMNS = {
  ...defineColumns(`${ENTERPRISES}.2636.3.48.1.3.1.1`, { tag: 3, database: 5 }),
  ...defineColumns(`${ENTERPRISES}.2636.3.40.1.5.1.5.1`, { oldTag: 5 }),
}

interface PortVlans {
  /** IDs and ranges, as in the link table. */
  readonly vlans: readonly string[]
  readonly pvid: number | null
}

export interface Bridge {
  /** The ifIndex of each bridge port. */
  readonly ports: ReadonlyMap<string, string>
  /** By ifIndex. */
  readonly portVlans: ReadonlyMap<string, PortVlans>
  readonly vlans: readonly number[]
  /** The VLAN of each forwarding database, or null if several share it. */
  readonly vlanByDatabase: ReadonlyMap<number, number | null>
  /** True if each VLAN has a BRIDGE-MIB of its own. */
  readonly isPerVlan: boolean
  /** True if the device reports which VLANs each port has, or that it has no bridge port. */
  readonly isKnown: boolean
}

export const NO_BRIDGE: Bridge = {
  ports: new Map(),
  portVlans: new Map(),
  vlans: [],
  vlanByDatabase: new Map(),
  isPerVlan: false,
  isKnown: false,
}

export const isVlanId = (id: number | undefined): id is number =>
  id !== undefined && id >= 1 && id <= MAX_VLAN
const toRanges = (vlans: Iterable<number>) => mergeVlanRanges([...vlans].map(String))
const getLastArc = (index: string) => Number(index.slice(index.lastIndexOf('.') + 1))

export async function readBridge(mib: MibReader, system: SystemInfo): Promise<Bridge> {
  const ports = parseBridgePorts((await mib.walkOptional(BRIDGE_PORT_COLUMNS)).ifIndex)
  if (system.vendor === VENDORS.cisco) {
    const { state } = await mib.walkOptional(CISCO_VLAN_COLUMNS)
    if (state.size > 0) {
      const { vlans, portVlans } = await readCiscoVlans(mib, state)
      return { ...NO_BRIDGE, ports, vlans, portVlans, isPerVlan: true, isKnown: true }
    }
  }
  if (ports.size === 0) return { ...NO_BRIDGE, isKnown: (await mib.get(SCALARS)).portCount === 0 }
  const juniper = system.vendor === VENDORS.juniper ? await mib.walk(JUNIPER_VLAN_COLUMNS) : undefined
  return parseQBridge(ports, await mib.walk(Q_BRIDGE_COLUMNS), (await mib.walk(PVID_COLUMNS)).pvid, juniper)
}

export function parseBridgePorts(ifIndexes: SnmpColumn): Map<string, string> {
  const ports = [...ifIndexes].map(([port, value]) => [port, String(toInteger(value) ?? 0)] as const)
  return new Map(ports.filter(([, index]) => index !== '0'))
}

function parseQBridge(
  ports: Bridge['ports'],
  columns: Columns<typeof Q_BRIDGE_COLUMNS>,
  pvids: SnmpColumn,
  juniper: Columns<typeof JUNIPER_VLAN_COLUMNS> | undefined,
): Bridge {
  const toVlan = (index: string) => toInteger(juniper?.oldTag.get(index)) ?? getLastArc(index)
  // The static list wins, because some agents remove a port that is down from the current one.
  const lists = new Map([...columns.currentPorts].map(([index, list]) => [toVlan(index), list]))
  for (const [index, list] of columns.staticPorts) lists.set(toVlan(index), list)
  const vlans = [...lists.keys()].filter(isVlanId).sort((a, b) => a - b)
  const vlansByPort = new Map([...ports.keys()].map((port) => [port, [] as number[]]))
  for (const vlan of vlans)
    for (const port of parsePortList(lists.get(vlan), juniper !== undefined))
      vlansByPort.get(String(port))?.push(vlan)

  const members = [...vlansByPort].map(([port, ids]) => ({ port, ids, pvid: toInteger(pvids.get(port)) }))
  const untagged = members.filter(({ pvid }) => isVlanId(pvid))
  // If no port is in its own VLAN, the lists are missing, or numbered in a way of the vendor's own.
  const hasLists = untagged.length === 0 || untagged.some(({ ids, pvid }) => ids.includes(pvid!))
  const portVlans = members.map(({ port, ids, pvid }): [string, PortVlans] => [
    ports.get(port)!,
    hasLists
      ? { vlans: toRanges(ids), pvid: ids.includes(pvid ?? 0) ? pvid! : null }
      : { vlans: [], pvid: null },
  ])

  const databases = [
    ...[...columns.database].map(([index, id]) => [toInteger(id), toVlan(index)]),
    ...[...(juniper?.database ?? [])].map(([index, id]) => [
      toInteger(id),
      toInteger(juniper?.tag.get(index)),
    ]),
    ...[...(juniper?.oldTag ?? [])].map(([index, tag]) => [Number(index), toInteger(tag)]),
  ]
  const vlanByDatabase = new Map<number, number | null>()
  for (const [id, vlan] of databases) {
    if (id === undefined || !isVlanId(vlan)) continue
    vlanByDatabase.set(id, vlanByDatabase.has(id) && vlanByDatabase.get(id) !== vlan ? null : vlan)
  }
  const isKnown = hasLists && vlans.length > 0
  return { ports, portVlans: new Map(portVlans), vlans, vlanByDatabase, isPerVlan: false, isKnown }
}

/** A PortList is a bitmap, but Junos by default sends the numbers as text. */
function parsePortList(value: MaybeValue, mayBeText: boolean): number[] {
  const bytes = toBytes(value) ?? Buffer.alloc(0)
  const text = mayBeText ? bytes.toString('latin1') : ''
  return /^\d[\d,]*$/.test(text) ? text.split(',').map(Number) : listSetBits(bytes, 1)
}

/** A trunk carries those of its allowed VLANs that exist. */
async function readCiscoVlans(
  mib: MibReader,
  states: SnmpColumn,
): Promise<Pick<Bridge, 'vlans' | 'portVlans'>> {
  const vlans = [...states]
    .filter(([, state]) => state === 1)
    .map(([index]) => getLastArc(index))
    .filter((vlan) => isVlanId(vlan) && !CISCO_RESERVED_VLANS.includes(vlan))
  const { accessVlan, nativeVlan, trunkMode, trunkStatus } = await mib.walk(CISCO_PORT_COLUMNS)
  const portVlans = new Map<string, PortVlans>()
  for (const [index, value] of accessVlan) {
    const pvid = toInteger(value)
    if (isVlanId(pvid)) portVlans.set(index, { vlans: [String(pvid)], pvid })
  }
  const trunks = [...trunkStatus.keys()].filter(
    (index) => trunkStatus.get(index) === 1 || CISCO_TRUNK_MODES.includes(trunkMode.get(index)),
  )
  const bitmaps = trunks.length > 0 ? Object.values(await mib.walk(CISCO_TRUNK_COLUMNS)) : []
  for (const index of trunks) {
    const allowed = vlans.filter((vlan) => {
      const byte = toBytes(bitmaps[vlan >> 10]!.get(index))?.[(vlan & 1023) >> 3] ?? 0
      return (byte & (0x80 >> (vlan & 7))) !== 0
    })
    const native = toInteger(nativeVlan.get(index)) ?? 0
    portVlans.set(index, { vlans: toRanges(allowed), pvid: allowed.includes(native) ? native : null })
  }
  return { vlans, portVlans }
}

/** A switch's bridge is not an interface, so each port and each VLAN interface has a row. */
export function toVlanReading(bridge: Bridge, { byIndex }: InterfaceDirectory): TableReading {
  const { vlans, portVlans, isKnown } = bridge
  if (!isKnown) return NOT_PROVIDED
  const existing = new Set(vlans)
  const rows = [...byIndex.values()].flatMap(({ index, name, vlan }): PartialRow[] => {
    if (vlan !== undefined && existing.has(vlan))
      return [{ interface: name, vlans: [String(vlan)], svis: [String(vlan)], ports: [] }]
    const ranges = portVlans.get(index)?.vlans ?? []
    const ports = [`${name} ${ranges.join(' ')}`]
    return ranges.length > 0 ? [{ interface: name, vlans: ranges, svis: [], ports }] : []
  })
  return toReading(vlanTable, rows)
}
