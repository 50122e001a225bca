/** ARP and IPv6 neighbors, from both tables of IP-MIB. */

import { neighborTable } from '../../tables/l3/neighbor.ts'
import type { TableReading } from '../driver.ts'
import { DEFAULT_VRF, NOT_PROVIDED, type PartialRow, toReading } from '../readings.ts'
import type { InterfaceDirectory } from './interfaces.ts'
import {
  formatAddress,
  isLoopback,
  isMulticastOrBroadcast,
  isUnspecified,
  parseLastInetAddress,
  toArcs,
} from './ip-indexes.ts'
import { type Columns, defineColumns, MIB_2, type MibReader } from './mib-reader.ts'
import { toBytes, toMac } from './values.ts'

const COLUMNS = defineColumns(`${MIB_2}.4.35.1`, { macAddress: 4, type: 6 })
const OLD_COLUMNS = defineColumns(`${MIB_2}.4.22.1`, { macAddress: 2, type: 4 })
const INVALID_TYPE = 2
const BROADCAST_MAC = 'ff:ff:ff:ff:ff:ff'

/** @param hasIpMib whether the device shows other parts of IP-MIB, so that no entries mean no neighbors */
export async function readNeighbors(
  mib: MibReader,
  directory: InterfaceDirectory,
  hasIpMib: boolean,
): Promise<TableReading> {
  const tables = [{ columns: await mib.walk(COLUMNS), parseAddress: parseIndexAddress }]
  // Some agents have only IPv6 in the newer table.
  if (![...tables[0]!.columns.macAddress.keys()].some((index) => /^\d+\.1\./.test(index)))
    tables.push({ columns: await mib.walk(OLD_COLUMNS), parseAddress: parseOldIndexAddress })
  if (!hasIpMib && tables.every(({ columns }) => columns.macAddress.size === 0)) return NOT_PROVIDED
  const entries = tables.flatMap(({ columns, parseAddress }) =>
    parseNeighbors(columns, parseAddress, directory),
  )
  const rows = entries.filter((row) => row !== undefined)
  return toReading(neighborTable, rows, entries.length - rows.length)
}

const parseIndexAddress = (arcs: readonly number[]) => parseLastInetAddress(arcs, 1)
const parseOldIndexAddress = (arcs: readonly number[]) => formatAddress(arcs.slice(1).slice(-4))

/** Returns undefined for each malformed entry, and nothing for an unresolved one. */
function parseNeighbors(
  columns: Columns<typeof COLUMNS>,
  parseAddress: (arcs: readonly number[]) => string | undefined,
  { byIndex }: InterfaceDirectory,
): (PartialRow | undefined)[] {
  return [...columns.macAddress].flatMap(([index, value]) => {
    const arcs = toArcs(index)
    const [ipAddress, macAddress, owner] = [parseAddress(arcs), toMac(value), byIndex.get(String(arcs[0]))]
    if (!toBytes(value)) return [undefined]
    if (!owner || !macAddress || macAddress === BROADCAST_MAC || columns.type.get(index) === INVALID_TYPE)
      return []
    if (ipAddress === undefined) return [undefined]
    if (isUnspecified(ipAddress) || isLoopback(ipAddress) || isMulticastOrBroadcast(ipAddress)) return []
    return [{ ipAddress, interface: owner.name, macAddress, vrf: DEFAULT_VRF }]
  })
}
