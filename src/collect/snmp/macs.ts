/** The forwarding database, from Q-BRIDGE-MIB, from BRIDGE-MIB, or from each VLAN's own on a Catalyst. */

import { macTable } from '../../tables/l2/mac.ts'
import type { TableReading } from '../driver.ts'
import { NOT_PROVIDED, type PartialRow, toReading } from '../readings.ts'
import type { InterfaceDirectory } from './interfaces.ts'
import { isByte, toArcs } from './ip-indexes.ts'
import { type Columns, defineColumns, MIB_2, type MibReader } from './mib-reader.ts'
import { toBytes, toInteger, toMac } from './values.ts'
import { BRIDGE_PORT_COLUMNS, type Bridge, isVlanId, parseBridgePorts } from './vlans.ts'

const Q_COLUMNS = defineColumns(`${MIB_2}.17.7.1.2.2.1`, { port: 2, status: 3 })
const COLUMNS = defineColumns(`${MIB_2}.17.4.3.1`, { port: 2, status: 3 })
const INDEX_COLUMNS = defineColumns(`${MIB_2}.17.4.3.1`, { address: 1 })
const VLAN_COLUMNS = { ...COLUMNS, ...BRIDGE_PORT_COLUMNS }
const STATUS = { invalid: 2, learned: 3, self: 4 } as const

/** Each VLAN takes at least one request a minute. */
const MAX_WALKED_VLANS = 256

/** `portless` is an entry that names no interface, such as one on port 0. `unmapped` names an unknown one. */
type MacEntry = PartialRow | 'portless' | 'unmapped' | 'malformed'

/** @param hadRows whether the device has shown that it can name the port of an address */
export async function readMacs(
  mib: MibReader,
  directory: InterfaceDirectory,
  bridge: Bridge,
  hadRows: boolean,
): Promise<TableReading> {
  const entries = await readEntries(mib, directory, bridge)
  if (!entries) return NOT_PROVIDED
  const rows = entries.filter((entry) => typeof entry === 'object')
  // An empty table would claim that the device has learned nothing.
  if (rows.length === 0 && entries.some((entry) => entry !== 'malformed') && !hadRows) return NOT_PROVIDED
  return toReading(
    macTable,
    rows,
    entries.filter((entry) => entry === 'malformed' || entry === 'unmapped').length,
  )
}

async function readEntries(
  mib: MibReader,
  directory: InterfaceDirectory,
  bridge: Bridge,
): Promise<MacEntry[] | undefined> {
  if (bridge.ports.size === 0 && !bridge.isPerVlan) return bridge.isKnown ? [] : undefined
  const columns = await mib.walk(Q_COLUMNS)
  const { ports, vlanByDatabase } = bridge
  // Without a list of the databases, most devices number them like the VLANs.
  const getVlan = (id: number | undefined) =>
    vlanByDatabase.size === 0 && isVlanId(id) ? id : vlanByDatabase.get(id ?? -1)
  if (columns.port.size > 0) return parseEntries(columns, ports, directory, getVlan)
  // A device logs each request for a context that it lacks as a failed login.
  if (bridge.isPerVlan)
    return mib.readOptional(VLAN_COLUMNS, () => readEachVlan(mib, directory, bridge.vlans))
  const plain = await mib.walk(COLUMNS)
  return parseEntries(
    { ...plain, ...(await mib.walkIndexColumns(INDEX_COLUMNS, plain.port)) },
    ports,
    directory,
    () => null,
  )
}

/** Returns undefined if the VLANs cannot be selected, because the plain BRIDGE-MIB has only VLAN 1. */
async function readEachVlan(
  mib: MibReader,
  directory: InterfaceDirectory,
  vlans: readonly number[],
): Promise<MacEntry[] | undefined> {
  if (vlans.length > MAX_WALKED_VLANS) return undefined
  const lists: MacEntry[][] = []
  for (const vlan of vlans) {
    // VLAN 1 may answer without the contexts that the others need.
    const isFirstContext = vlan === vlans[0] || vlan === vlans.find((id) => id !== 1)
    const walk = (reader: MibReader) => reader.walk(VLAN_COLUMNS, { vlan })
    const columns = await (isFirstContext ? mib.attempt(walk, () => undefined) : walk(mib))
    if (!columns) return undefined
    lists.push(parseEntries(columns, parseBridgePorts(columns.ifIndex), directory, () => vlan))
  }
  return lists.flat()
}

/** @param getVlan is given the first arc of an index, which in Q-BRIDGE-MIB is the database */
function parseEntries(
  columns: Columns<typeof COLUMNS> & Partial<Columns<typeof INDEX_COLUMNS>>,
  ports: Bridge['ports'],
  { byIndex }: InterfaceDirectory,
  getVlan: (database: number | undefined) => number | null | undefined,
): MacEntry[] {
  return [...columns.port].flatMap<MacEntry>(([index, value]) => {
    const arcs = toArcs(index)
    const bytes = arcs.length < 6 ? [...(toBytes(columns.address?.get(index)) ?? [])] : arcs.slice(-6)
    const port = toInteger(value)
    const status = columns.status.get(index)
    if (bytes.length !== 6 || !bytes.every(isByte) || port === undefined) return 'malformed'
    const macAddress = toMac(Buffer.from(bytes))
    const isMulticast = (bytes[0]! & 1) === 1
    if (!macAddress || isMulticast || status === STATUS.invalid) return []
    const egressPort = byIndex.get(ports.get(String(port)) ?? '')?.name
    const origin = status === STATUS.self
    if (egressPort === undefined)
      return origin ? [] : port > 0 && status === STATUS.learned ? 'unmapped' : 'portless'
    return { macAddress, vlan: getVlan(arcs[0]), origin, egressPort }
  })
}
