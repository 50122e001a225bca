/** Links, ports, their counters and their LLDP neighbors. */

import type { HardwareSample } from '../../protocol/stats/samples.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { formatSpeed, physicalPortTable } from '../../tables/link/port.ts'
import type { PollResult, PortCounters } from '../driver.ts'
import { findSetting } from '../vendors/config.ts'
import { buildRows, toSortedSet } from '../vendors/rows.ts'
import {
  getAt,
  requireObject,
  requireValue,
  toEntries,
  toIp,
  toList,
  toMac,
  toNumber,
  toObject,
  toText,
} from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { toVlanRanges } from '../vendors/vlans.ts'
import type { EosOutputs } from './commands.ts'
import { type EosInterface, isPort, parseInterfaces, toInterfaceName } from './interfaces.ts'
import { createVlanLookup } from './switching.ts'

export function parseLinks(outputs: EosOutputs): ParsedRows {
  const { items, leftOut } = parseInterfaces(outputs)
  const getVlans = createVlanLookup(outputs)
  const membersByBond = Map.groupBy(items, ({ bond }) => bond)
  // `memberInterfaces` has only the active members, and also those of the MLAG peer.
  const bundled = new Set(
    items.flatMap(({ fields }) => toEntries(fields.memberInterfaces).map(([name]) => toInterfaceName(name))),
  )
  const isActive = ({ name, state }: EosInterface) => state === 'up' && bundled.has(name)
  const runsLacp = ({ config }: EosInterface) =>
    findSetting(config, /^channel-group \d+ mode (active|passive)/)
  const getLacp = (item: EosInterface) =>
    isActive(item) ? 'up' : item.state === 'up' ? 'not in sync' : 'down'
  const toRow = (item: EosInterface) => {
    const { name, type, state, vrf, mtu, bond, fields } = item
    const members = membersByBond.get(name) ?? []
    const { vlans, pvid } = getVlans(item)
    const status = toText(fields.interfaceStatus)
    return {
      ...{ interface: name, type, state, vrf, mtu, master: bond, vlans: toVlanRanges(vlans), pvid },
      adminState: status && (status === 'disabled' ? 'down' : 'up'),
      macAddress: toMac(fields.physicalAddress),
      parent: /^(.+)\.\d+$/.exec(name)?.[1],
      members: toSortedSet(members.map((member) => member.name)),
      active: toSortedSet(members.filter(isActive).map((member) => member.name)),
      mode: members.some(runsLacp) ? '802.3ad' : null,
      lacp: runsLacp(item) && getLacp(item),
      vtep: toIp(fields.srcIpAddr),
    }
  }
  return buildRows(linkTable, items, toRow, leftOut)
}

/** A port without a link reports the speed that it could have. */
const getMegabits = ({ state, fields }: EosInterface) =>
  state === 'up' ? (toNumber(fields.bandwidth) ?? 0) / 1e6 : 0

const AUTONEG: Readonly<Record<string, string>> = {
  off: 'off',
  success: 'on',
  failed: 'on',
  inProgress: 'on',
}

export function parsePorts(outputs: EosOutputs): ParsedRows {
  return buildRows(physicalPortTable, parseInterfaces(outputs).items.filter(isPort), (item) => {
    const module = getAt(outputs.transceivers, 'interfaces', item.name)
    return {
      interface: item.name,
      state: item.state === 'up' ? 'up' : 'down',
      speed: formatSpeed(getMegabits(item)),
      autoneg: toText(AUTONEG[String(item.fields.autoNegotiate)]),
      serial: toText(getAt(module, 'vendorSn')),
      transceiver: toText(getAt(module, 'mediaType')),
    }
  })
}

/** Each counter is the sum of these fields. */
const COUNTER_FIELDS = {
  ...{ rx_bytes: ['inOctets'], rx_packets: ['inUcastPkts', 'inMulticastPkts', 'inBroadcastPkts'] },
  ...{ tx_bytes: ['outOctets'], tx_packets: ['outUcastPkts', 'outMulticastPkts', 'outBroadcastPkts'] },
  ...{ rx_errs: ['totalInErrors'], rx_drop: ['inDiscards'], rx_multicast: ['inMulticastPkts'] },
  ...{ tx_errs: ['totalOutErrors'], tx_drop: ['outDiscards'] },
}
const HARDWARE_FIELDS = {
  ...{ rx_broadcast: 'inBroadcastPkts', tx_broadcast: 'outBroadcastPkts', tx_multicast: 'outMulticastPkts' },
  ...{ rx_crc_errors: 'fcsErrors', rx_oversize_errors: 'giantFrames', rx_undersize_errors: 'runtFrames' },
  ...{ rx_alignment_errors: 'alignmentErrors', rx_symbol_errors: 'symbolErrors' },
}

export function parseCounters(
  ports: readonly EosInterface[],
): Pick<PollResult, 'counters' | 'hardwareCounters'> {
  const counters = new Map<string, PortCounters>()
  const hardwareCounters = new Map<string, HardwareSample>()
  for (const port of ports.filter(isPort)) {
    const totals = toObject(port.fields.interfaceCounters)
    const fields = { ...toObject(totals.inputErrorsDetail), ...totals }
    const read = (field: string) => toNumber(fields[field] ?? 0) ?? Number.NaN
    const sums = Object.entries(COUNTER_FIELDS).map(
      ([name, parts]) => [name, parts.reduce((sum, part) => sum + read(part), 0)] as const,
    )
    // 0 in place of a malformed value would look like a reset.
    if (fields.inOctets === undefined || sums.some(([, sum]) => !(Number.isInteger(sum) && sum >= 0)))
      continue
    const speed = getMegabits(port)
    const counts = sums.map(([name, sum]) => [name, Number.isSafeInteger(sum) ? sum : BigInt(sum)])
    counters.set(port.name, { ...Object.fromEntries(counts), ...(speed > 0 && { speed_mbps: speed }) })
    const known = Object.entries(HARDWARE_FIELDS).filter(([, field]) => field in fields && read(field) >= 0)
    hardwareCounters.set(port.name, Object.fromEntries(known.map(([name, field]) => [name, read(field)])))
  }
  return counters.size > 0 ? { counters, hardwareCounters } : {}
}

/** Converts an entry of the brief command to the form of the detailed one. */
function toDetailedNeighbor(entry: unknown): readonly [unknown, unknown] {
  const { port, neighborDevice, neighborPort } = toObject(entry)
  return [port, { systemName: neighborDevice, neighborInterfaceInfo: { interfaceId: neighborPort } }]
}

/** EOS drops the leading zero of a group. */
const toDottedMac = (text: string | undefined) =>
  text && /^[\da-f]{1,4}(\.[\da-f]{1,4}){2}$/.test(text)
    ? toMac(text.replace(/\w+/g, (group) => group.padStart(4, '0')))
    : undefined

const unquote = (value: unknown) => toText(toText(value)?.replace(/^"(.*)"$/s, '$1'))

export function parseLldp({ lldp }: EosOutputs): ParsedRows {
  const brief = getAt(lldp, 'lldpNeighbors')
  const entries = Array.isArray(brief)
    ? brief.map(toDetailedNeighbor)
    : toEntries(requireObject(lldp, 'lldpNeighbors')).flatMap(([port, entry]) =>
        toList(getAt(entry, 'lldpNeighborInfo')).map((neighbor) => [port, neighbor] as const),
      )
  return buildRows(lldpTable, entries, ([port, entry]) => {
    const neighbor = toObject(entry)
    const info = toObject(neighbor.neighborInterfaceInfo)
    const id = requireValue(unquote(info.interfaceId_v2 ?? info.interfaceId), '"interfaceId"')
    const description = unquote(info.interfaceDescription)
    const chassis = unquote(neighbor.chassisId)
    const portMac = info.interfaceIdType === 'interfaceName' ? undefined : toDottedMac(id)
    const peerChassisId = toDottedMac(chassis) ?? chassis
    // Junos sends its ifIndex as the ID.
    const isName = info.interfaceIdType === 'interfaceName' || !(portMac || /^\d+$/.test(id))
    return {
      interface: requireValue(toInterfaceName(port), 'port'),
      peerHostname: requireValue(unquote(neighbor.systemName) ?? peerChassisId, '"chassisId"'),
      peerInterface: isName ? id : (description ?? portMac ?? id),
      peerPortId: portMac ?? id,
      peerChassisId,
      peerPortDescription: description ?? '',
    }
  })
}
