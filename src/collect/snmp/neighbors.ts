/** ARP and IPv6 neighbors, from both tables of IP-MIB. */

import { neighborTable } from '../../tables/l3/neighbor.ts'
import type { TableReading } from '../driver.ts'
import { DEFAULT_VRF, NOT_PROVIDED, type PartialRow, toReading } from '../readings.ts'
import { type DeviceAddresses, findConnectedAddress } from './addresses.ts'
import { createUnlistedInterface, type DeviceInterface, type InterfaceDirectory } from './interfaces.ts'
import {
  formatAddress,
  isLoopback,
  isMulticastOrBroadcast,
  isUnspecified,
  parseLastInetAddress,
  toArcs,
} from './ip-indexes.ts'
import { type Columns, createEmptyColumns, defineColumns, MIB_2, type MibReader } from './mib-reader.ts'
import type { SnmpColumn } from './reader.ts'
import { toBytes, toInteger, toIpv4, toMac } from './values.ts'

const COLUMNS = defineColumns(`${MIB_2}.4.35.1`, { macAddress: 4, type: 6 })
const OLD_COLUMNS = defineColumns(`${MIB_2}.4.22.1`, { macAddress: 2, type: 4 })
const OLD_INDEX_COLUMNS = defineColumns(`${MIB_2}.4.22.1`, { ifIndex: 1, address: 3 })
const INVALID_TYPE = 2
const BROADCAST_MAC = 'ff:ff:ff:ff:ff:ff'

interface NeighborIndex {
  readonly ifIndex: number | undefined
  readonly ipAddress: string | undefined
}

/**
 * Joins both tables, because either may have only a part of the entries.
 * @param addresses undefined if they could not be read
 */
export async function readNeighbors(
  mib: MibReader,
  { byIndex }: InterfaceDirectory,
  addresses: DeviceAddresses | undefined,
): Promise<TableReading> {
  const current = await mib.walk(COLUMNS)
  const toIndex = (index: string): NeighborIndex => {
    const arcs = toArcs(index)
    return { ifIndex: arcs[0], ipAddress: parseLastInetAddress(arcs, 1) }
  }
  const old = await readOldTable(mib, current.macAddress)
  const numbered = await mib.walkIndexColumns(OLD_INDEX_COLUMNS, old.macAddress)
  const toOldIndex = (index: string): NeighborIndex => {
    const [ifIndex, ...arcs] = toArcs(index)
    return arcs.length < 4
      ? { ifIndex: toInteger(numbered.ifIndex.get(index)), ipAddress: toIpv4(numbered.address.get(index)) }
      : { ifIndex, ipAddress: formatAddress(arcs.slice(-4)) }
  }
  // No entries mean no neighbors only if the device shows other parts of IP-MIB.
  if (addresses?.isListed === false && current.macAddress.size + old.macAddress.size === 0)
    return NOT_PROVIDED
  const findOwner = (ifIndex: number, ip: string) =>
    addresses?.unlisted.get(String(ifIndex)) ??
    byIndex.get(String(ifIndex)) ??
    (addresses && findConnectedAddress(addresses, ip)?.owner) ??
    createUnlistedInterface(ifIndex)
  const entries = [
    ...parseNeighbors(current, toIndex, findOwner),
    ...parseNeighbors(old, toOldIndex, findOwner),
  ]
  const rows = entries.filter((row) => row !== undefined)
  return toReading(neighborTable, rows, entries.length - rows.length)
}

/** Most agents repeat the newer table in the older, which is then compared only at every fifth poll. */
async function readOldTable(mib: MibReader, current: SnmpColumn): Promise<Columns<typeof OLD_COLUMNS>> {
  if (!current.keys().some((index) => /^\d+\.1\./.test(index))) return mib.walk(OLD_COLUMNS)
  const readIfDifferent = async () => {
    const old = await mib.walk(OLD_COLUMNS)
    return old.macAddress.keys().every((index) => current.has(index.replace('.', '.1.4.'))) ? undefined : old
  }
  return (await mib.readOptional(OLD_COLUMNS, readIfDifferent)) ?? createEmptyColumns(OLD_COLUMNS)
}

/** Returns undefined for each malformed entry, and nothing for an unresolved one. */
function parseNeighbors(
  columns: Columns<typeof COLUMNS>,
  parseIndex: (index: string) => NeighborIndex,
  findOwner: (ifIndex: number, ip: string) => DeviceInterface,
): (PartialRow | undefined)[] {
  return [...columns.macAddress].flatMap(([index, value]) => {
    if (!toBytes(value)) return [undefined]
    const macAddress = toMac(value)
    if (!macAddress || macAddress === BROADCAST_MAC || columns.type.get(index) === INVALID_TYPE) return []
    const { ifIndex, ipAddress } = parseIndex(index)
    if (ipAddress === undefined || ifIndex === undefined) return [undefined]
    if (isUnspecified(ipAddress) || isLoopback(ipAddress) || isMulticastOrBroadcast(ipAddress)) return []
    return [{ ipAddress, interface: findOwner(ifIndex, ipAddress).name, macAddress, vrf: DEFAULT_VRF }]
  })
}
