/** What rarely changes in IF-MIB: the name, kind, MTU and address of each interface. */

import { isManagementPort } from '../../base/text/net/management-port.ts'
import { isPhysicalPortName } from '../../tables/link/link.ts'
import { type Columns, defineColumns, MIB_2 } from './mib-reader.ts'
import { type SystemInfo, VENDORS } from './system.ts'
import { createNameNumberer, toInteger, toMac, toText } from './values.ts'

export const IF_ENTRY = `${MIB_2}.2.2.1`
export const IF_X_ENTRY = `${MIB_2}.31.1.1.1`

export const INTERFACE_COLUMNS = {
  ...defineColumns(IF_ENTRY, { description: 2, ifType: 3, mtu: 4, macAddress: 6, operStatus: 8 }),
  ...defineColumns(IF_X_ENTRY, { name: 1 }),
}

export interface DeviceInterface {
  readonly index: string
  /** Unique on the device. */
  readonly name: string
  readonly description: string | undefined
  /** As in the link table. Null if the agent does not report it. */
  readonly type: string | null
  /** True for a physical port, or what may be one. */
  readonly hasCounters: boolean
  /** The largest IP packet. */
  readonly mtu: number | null
  readonly macAddress: string | null
  /** The name of a subinterface's port. */
  readonly parent: string | null
  /** The VLAN of a switch's VLAN interface. */
  readonly vlan: number | undefined
  /** The state when the names were read. */
  readonly wasUp: boolean
}

export interface InterfaceDirectory {
  readonly byIndex: ReadonlyMap<string, DeviceInterface>
  /** Also has the indexes of malformed interfaces. */
  readonly indexes: ReadonlySet<string>
  /** True if these are a Linux kernel's interfaces, which snmpd calls Ethernet whatever their kind. */
  readonly isLinux: boolean
}

const MAX_NAME_LENGTH = 100
export const MAX_VLAN = 4094

/** Values of IANAifType. */
const ETHERNET_IF_TYPES: readonly unknown[] = [6, 7, 62, 69, 117]
const LOOPBACK_IF_TYPE = 24
const LAG_IF_TYPE = 161
const TYPE_BY_IF_TYPE: Readonly<Record<number, string>> = {
  ...{ 22: 'serial', 23: 'ppp', 53: 'virtual', 56: 'fibre-channel', 71: 'wireless', 131: 'tunnel' },
  ...{ 135: 'virtual', 136: 'virtual', 142: 'virtual', 150: 'tunnel', 209: 'virtual' },
}

/** Many agents give aggregates and VLAN interfaces the type propVirtual or Ethernet. */
const BOND_NAME = /^(port-?channel|po|ae|bond|trk|lag|eth-trunk|bundle-ether|aggregateport)[ -]?\d+$/i
const VLAN_NAME = /^(?:vlan-interface|vlanif|vlan|vl) ?(\d{1,4})$/i
/** The ports between the cards of a device. */
const INTERNAL_PORT_NAME = /^cpu|^(fxp|em|me|bme|ii)\d/i

export function parseInterfaces(
  columns: Columns<typeof INTERFACE_COLUMNS>,
  system: SystemInfo,
): InterfaceDirectory {
  const indexes = new Set([...columns.operStatus.keys(), ...columns.description.keys()])
  const names = assignNames(indexes, columns)
  const indexByName = new Map([...names].map(([index, name]) => [name, index]))
  const getIfType = (index: string | undefined) => toInteger(columns.ifType.get(index ?? ''))
  const isLinux = getIfType(indexByName.get('lo')) === LOOPBACK_IF_TYPE
  const interfaces = [...names].map(([index, name]): DeviceInterface => {
    const ifType = getIfType(index)
    const base = /^(.+)\.\d+$/.exec(name)?.[1]
    const parent = base !== undefined && indexByName.has(base) ? base : null
    const isEthernet = ETHERNET_IF_TYPES.includes(ifType)
    const type = isLinux ? getLinuxType(name, ifType, parent) : getType(name, ifType, parent, system)
    const vlan = type === 'vlan' ? Number(VLAN_NAME.exec(name)?.[1]) : 0
    const mtu = toInteger(columns.mtu.get(index)) ?? 0
    return {
      index,
      name,
      description: toText(columns.description.get(index), MAX_NAME_LENGTH),
      type,
      hasCounters: isPortType(type) || (type === null && isEthernet) || PHYSICAL_TYPES.includes(type),
      // Junos sends the largest INTEGER for "unlimited".
      mtu: mtu > 0 && mtu < 2 ** 31 - 1 ? mtu : null,
      macAddress: toMac(columns.macAddress.get(index)) ?? null,
      parent,
      vlan: vlan >= 1 && vlan <= MAX_VLAN ? vlan : undefined,
      wasUp: columns.operStatus.get(index) === 1,
    }
  })
  const comparable = countsEthernetHeader(system) ? removeEthernetHeaders(interfaces, system) : interfaces
  return { byIndex: new Map(comparable.map((item) => [item.index, item])), indexes, isLinux }
}

/** Stands for an interface that another table names, but that IF-MIB lacks or numbers differently. */
export const createUnlistedInterface = (index: number | string): DeviceInterface => ({
  ...{
    index: String(index),
    name: `ifIndex${index}`,
    description: undefined,
    type: null,
    hasCounters: false,
  },
  ...{ mtu: null, macAddress: null, parent: null, vlan: undefined, wasUp: false },
})

export const isPortType = (type: string | null): boolean => type === 'swp' || type === 'eth'
const PHYSICAL_TYPES: readonly unknown[] = ['serial', 'fibre-channel', 'wireless']

/** A repeated name is numbered in the order of ifIndex, whose values may change at a boot. */
function assignNames(indexes: ReadonlySet<string>, columns: Columns<typeof INTERFACE_COLUMNS>) {
  const names = new Map<string, string>()
  const toUniqueName = createNameNumberer()
  for (const index of [...indexes].filter((text) => /^\d+$/.test(text)).sort((a, b) => +a - +b)) {
    const texts = [columns.name, columns.description].map((column) =>
      toText(column.get(index), MAX_NAME_LENGTH),
    )
    // A device may leave both texts empty, and know the interface only by its number.
    if (texts.some((text) => text !== undefined))
      names.set(index, toUniqueName(texts[0] || texts[1] || index))
  }
  return names
}

/** Only the name tells a Linux port from a bridge, a bond or a VRF. */
function getLinuxType(name: string, ifType: number | undefined, parent: string | null): string | null {
  if (ifType === LOOPBACK_IF_TYPE) return 'loopback'
  if (!ETHERNET_IF_TYPES.includes(ifType)) return null
  if (parent !== null) return 'vlan'
  if (!isPhysicalPortName(name)) return null
  return name.startsWith('swp') ? 'swp' : 'eth'
}

function getType(name: string, ifType: number | undefined, parent: string | null, system: SystemInfo) {
  if (ifType === undefined) return null
  if (ifType === LOOPBACK_IF_TYPE) return 'loopback'
  // Unit 0 of a Junos port is untagged.
  if (parent !== null) return name.endsWith('.0') ? 'virtual' : 'vlan'
  if (ifType === LAG_IF_TYPE || BOND_NAME.test(name)) return 'bond'
  if (VLAN_NAME.test(name)) return 'vlan'
  if (!ETHERNET_IF_TYPES.includes(ifType)) return TYPE_BY_IF_TYPE[ifType] ?? 'other'
  return system.isHost || isManagementPort(name) || INTERNAL_PORT_NAME.test(name) ? 'eth' : 'swp'
}

const ETHERNET_HEADER_BYTES = 14
const VLAN_TAG_BYTES = 4
const DEFAULT_MTU = 1500

const countsEthernetHeader = ({ vendor, description = '' }: SystemInfo): boolean =>
  vendor === VENDORS.juniper || vendor === VENDORS.nokia || description.includes('IOS XR')

/**
 * The MTU of a Junos unit has no header, unless it repeats that of its port. The port's may include one or
 * two VLAN tags, which its units or the default reveal. IOS XR counts header and tags on a subinterface.
 */
function removeEthernetHeaders(
  interfaces: readonly DeviceInterface[],
  system: SystemInfo,
): DeviceInterface[] {
  const byName = new Map(interfaces.map((item) => [item.name, item]))
  const units = Map.groupBy(interfaces, ({ parent }) => parent)
  const isFramed = ({ type }: DeviceInterface) => isPortType(type) || type === 'bond'
  const countHeaderBytes = (item: DeviceInterface, mtu: number): number => {
    if (isFramed(item)) {
      const unitMtus = [...(units.get(item.name) ?? []).map((unit) => unit.mtu ?? 0), DEFAULT_MTU]
      const differences = unitMtus.map((unitMtu) => mtu - unitMtu)
      const tagged = [1, 2].map((tags) => ETHERNET_HEADER_BYTES + tags * VLAN_TAG_BYTES)
      return tagged.find((bytes) => differences.includes(bytes)) ?? ETHERNET_HEADER_BYTES
    }
    const port = byName.get(item.parent ?? '')
    if (!port || !isFramed(port)) return 0
    if (system.vendor === VENDORS.cisco)
      return ETHERNET_HEADER_BYTES + VLAN_TAG_BYTES * (mtu - 2 * VLAN_TAG_BYTES === port.mtu ? 2 : 1)
    return mtu === port.mtu ? countHeaderBytes(port, mtu) : 0
  }
  return interfaces.map((item) => {
    // The MTU of `irb`, and of any other parent that is no port, does not limit its units.
    const isExceeded =
      !isFramed(item) && units.get(item.name)?.some((unit) => Number(unit.mtu) > Number(item.mtu))
    if (item.mtu === null || isExceeded) return { ...item, mtu: null }
    const mtu = item.mtu - countHeaderBytes(item, item.mtu)
    return { ...item, mtu: mtu > 0 ? mtu : null }
  })
}
