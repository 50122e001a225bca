/** Neighbors, from LLDP-MIB and from a vendor's own protocol, such as CDP. */

import { lldpTable } from '../../tables/link/lldp.ts'
import type { TableReading } from '../driver.ts'
import { NOT_PROVIDED, type PartialRow, toReading } from '../readings.ts'
import type { DeviceInterface, InterfaceDirectory } from './interfaces.ts'
import { formatAddress } from './ip-indexes.ts'
import { type Columns, defineColumns, type MibReader } from './mib-reader.ts'
import type { MergedProfile } from './profiles/profile-set.ts'
import { formatHex, type MaybeValue, toBytes, toMac, toText } from './values.ts'
import type { Bridge } from './vlans.ts'

const LLDP_OBJECTS = '1.0.8802.1.1.2.1'
const SCALARS = { chassisId: `${LLDP_OBJECTS}.3.2.0` } as const
const LOCAL_COLUMNS = defineColumns(`${LLDP_OBJECTS}.3.7.1`, { idType: 2, id: 3, description: 4 })
/** The index is a time mark, which changes, the local port, and a serial number. */
const REMOTE_COLUMNS = defineColumns(`${LLDP_OBJECTS}.4.1.1`, {
  ...{ chassisIdType: 4, chassisId: 5, portIdType: 6, portId: 7 },
  ...{ portDescription: 8, systemName: 9 },
})

const CHASSIS_ID_TYPES = { mac: 4, address: 5 } as const
const PORT_ID_TYPES = { mac: 3, address: 4, name: 5, local: 7 } as const
const MAX_ID_BYTES = 64
/** Old NX-OS cuts a neighbor's port ID here. The description may have the whole name. */
const TRUNCATED_ID_LENGTH = 16

/** A port that hears LLDP shows only that, because CDP passes through the switches that do not speak it. */
export async function readDiscoveredNeighbors(
  mib: MibReader,
  directory: InterfaceDirectory,
  bridge: Bridge,
  profile: MergedProfile,
): Promise<TableReading> {
  const reading = await readLldp(mib, directory, bridge, profile)
  if (mib.hasVanished(REMOTE_COLUMNS, reading.state === 'read')) return reading
  let hasOthers = false
  const { rows = [], leftOut = 0 } = reading.state === 'read' ? reading : {}
  const others: (PartialRow | undefined)[] = []
  for (const source of profile.neighbors) {
    const { hostname, port, enabled } = await mib.walk(source)
    hasOthers ||= hostname.size > 0 || enabled?.get('0') === 1
    for (const [index, value] of hostname) {
      const name = directory.byIndex.get(index.split('.')[0]!)?.name
      if (rows.some((row) => row.interface === name)) continue
      // NX-OS appends its serial number.
      const peerHostname = formatId(value, undefined, CHASSIS_ID_TYPES).replace(/\(\w+\)$/, '')
      const peerInterface = formatId(port.get(index), undefined, PORT_ID_TYPES)
      others.push(
        name && peerHostname && peerInterface ? { interface: name, peerHostname, peerInterface } : undefined,
      )
    }
  }
  if (!hasOthers) return reading
  const valid = others.filter((row) => row !== undefined)
  return toReading(lldpTable, [...rows, ...valid], leftOut + others.length - valid.length)
}

async function readLldp(
  mib: MibReader,
  directory: InterfaceDirectory,
  bridge: Bridge,
  { lldp_interface: ifIndex }: MergedProfile,
): Promise<TableReading> {
  const remote = await mib.walk(REMOTE_COLUMNS)
  const indexes = [...new Set([...remote.chassisId.keys(), ...remote.systemName.keys()])]
  if (indexes.length === 0)
    return (await mib.get(SCALARS)).chassisId === undefined ? NOT_PROVIDED : toReading(lldpTable, [])
  const findPort = createPortLookup(await mib.walk(LOCAL_COLUMNS), directory, bridge)
  const numbered = ifIndex ? await mib.walkIndexColumns({ ifIndex }, remote.chassisId) : undefined
  const rows = indexes.flatMap((index) => {
    const port =
      directory.byIndex.get(String(numbered?.ifIndex.get(index))) ?? findPort(index.split('.').at(-2) ?? '')
    const peer = parsePeer(remote, index)
    return port && peer ? [{ interface: port.name, ...peer }] : []
  })
  return toReading(lldpTable, rows, indexes.length - rows.length)
}

/** Chooses the names as the agent does from lldpd's output. */
function parsePeer(columns: Columns<typeof REMOTE_COLUMNS>, index: string) {
  const type = columns.portIdType.get(index)
  const chassisId = formatId(columns.chassisId.get(index), columns.chassisIdType.get(index), CHASSIS_ID_TYPES)
  const id = formatId(columns.portId.get(index), type, PORT_ID_TYPES)
  const description = toText(columns.portDescription.get(index)) ?? ''
  const peerHostname = toText(columns.systemName.get(index)) || chassisId
  const isName =
    type === PORT_ID_TYPES.name || (type === PORT_ID_TYPES.local && /[g-z]/i.test(id) && !/^0x/i.test(id))
  const [firstWord = ''] = description.split(' ')
  const name = id.length === TRUNCATED_ID_LENGTH && firstWord.startsWith(id) ? firstWord : id
  // RouterOS also lists the neighbors of its own protocol, which may name no port.
  const peerInterface =
    (isName && name) || description || id || (toBytes(columns.portId.get(index)) && chassisId)
  if (!peerHostname || !peerInterface) return undefined
  return {
    peerHostname,
    peerInterface,
    peerPortId: id || null,
    peerChassisId: chassisId || null,
    peerPortDescription: description,
  }
}

function formatId(value: MaybeValue, type: MaybeValue, types: { mac: number; address: number }): string {
  const bytes = toBytes(value)
  if (!bytes) return ''
  const mac = type === types.mac ? toMac(bytes) : undefined
  // An address follows its family's number.
  const address = type === types.address ? formatAddress([...bytes.subarray(1, 18)]) : undefined
  const isText = /^[ -~]*\0*$/.test(bytes.toString('latin1'))
  return mac ?? address ?? (isText ? toText(bytes)! : formatHex(bytes.subarray(0, MAX_ID_BYTES)))
}

/** LLDP's port number is a bridge port on some devices, an ifIndex on others, and neither on a few. */
function createPortLookup(
  columns: Columns<typeof LOCAL_COLUMNS>,
  { byIndex }: InterfaceDirectory,
  bridge: Bridge,
): (number: string) => DeviceInterface | undefined {
  const interfaces = [...byIndex.values()]
  const byDescription = Map.groupBy(interfaces, ({ description }) => description)
  const byMac = Map.groupBy(interfaces, ({ macAddress }) => macAddress ?? '')
  const byName = new Map(interfaces.map((item) => [item.name, item]))
  const getOnly = (items: readonly DeviceInterface[] = []) => (items.length === 1 ? items[0] : undefined)
  const findNamed = (name: string | undefined) =>
    name ? (byName.get(name) ?? getOnly(byDescription.get(name))) : undefined
  return (number) => {
    const isMac = columns.idType.get(number) === PORT_ID_TYPES.mac
    const id = isMac ? toMac(columns.id.get(number)) : toText(columns.id.get(number))
    const described = findNamed(toText(columns.description.get(number)))
    const indexed = byIndex.get(number)
    const bridged = byIndex.get(bridge.ports.get(number) ?? '')
    const numbered = [bridged, indexed].filter((item) => item !== undefined)
    return (
      findNamed(id) ??
      // The description may be an operator's text, so it counts first only if the number agrees.
      numbered.find((item) => item === described) ??
      numbered.find(({ macAddress }) => macAddress === id) ??
      // Junos sends the ifIndex as the ID.
      (id === number && indexed?.hasCounters ? indexed : undefined) ??
      (isMac && id ? getOnly(byMac.get(id)) : undefined) ??
      numbered.find(({ hasCounters }) => hasCounters) ??
      described ??
      numbered[0]
    )
  }
}
