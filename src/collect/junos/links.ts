/** Links, ports, their counters and their LLDP neighbors. */

import type { HardwareSample } from '../../protocol/stats/samples.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { formatSpeed, physicalPortTable } from '../../tables/link/port.ts'
import type { PollResult, PortCounters } from '../driver.ts'
import { buildRows, toSortedSet } from '../vendors/rows.ts'
import { requireValue, toMac } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { toVlanRanges } from '../vendors/vlans.ts'
import type { JunosOutputs } from './commands.ts'
import { getInteger, getText, listElements, requireEntries, toPortName } from './elements.ts'
import { findPhysicalType, isPort, isSvi, type JunosInterface, parseInterfaces } from './interfaces.ts'
import { findVtepAddress, listBridgedVlans } from './overlay.ts'
import { createVlanLookup } from './switching.ts'

/** Returns whether each port that runs LACP carries traffic. */
const readLacp = ({ lacp }: JunosOutputs) =>
  new Map(
    listElements(
      lacp,
      'lacp-interface-information-list',
      'lacp-interface-information',
      'lag-lacp-protocol',
    ).map((port) => [getText(port, 'name'), /distributing/i.test(getText(port, 'lacp-mux-state') ?? '')]),
  )

export function parseLinks(outputs: JunosOutputs): ParsedRows {
  const { items, leftOut } = parseInterfaces(outputs)
  const getVlans = createVlanLookup(outputs)
  const lacp = readLacp(outputs)
  const membersByBond = Map.groupBy(items, ({ bond }) => bond)
  const isActive = ({ name, isUp }: JunosInterface) => isUp && lacp.get(name) !== false
  const toRow = (item: JunosInterface) => {
    const { name, type, isUp, vrf, mtu, element, physical } = item
    const vtep = type === 'vxlan' ? findVtepAddress(outputs) : undefined
    // Every switch has this interface, whether it is a VTEP or not.
    if (type === 'vxlan' && !vtep) return []
    const members = membersByBond.get(name) ?? []
    const { vlans, pvid } = vtep ? { vlans: listBridgedVlans(outputs), pvid: undefined } : getVlans(item)
    const mac =
      getText(element, 'logical-interface-mac') ?? getText(physical ?? element, 'current-physical-address')
    return {
      ...{ interface: name, type, vrf, mtu, vtep, master: item.bond, vlans: toVlanRanges(vlans), pvid },
      state: isUp ? 'up' : 'down',
      adminState: item.isEnabled ? 'up' : 'down',
      macAddress: toMac(mac),
      parent: type === 'vlan' && !isSvi(name) && findPhysicalType(toPortName(name)) ? toPortName(name) : null,
      members: toSortedSet(members.map((member) => member.name)),
      active: toSortedSet(members.filter(isActive).map((member) => member.name)),
      mode: members.some((member) => lacp.has(member.name)) ? '802.3ad' : null,
      lacp: lacp.has(name) ? (isActive(item) ? 'up' : isUp ? 'not in sync' : 'down') : null,
    }
  }
  return buildRows(linkTable, items, toRow, leftOut)
}

/** A port without a link reports the speed that it could have. `Auto` is followed by the result. */
function getMegabits(port: unknown): number {
  const speeds = `${getText(port, 'speed')} ${getText(port, 'ethernet-autonegotiation', 'link-partner-speed')}`
  const [, number = 0, unit] = /([\d.]+) ?([mg])bps/i.exec(speeds) ?? []
  return getText(port, 'oper-status') === 'up' ? Number(number) * (unit?.toLowerCase() === 'g' ? 1000 : 1) : 0
}

export function parsePorts(outputs: JunosOutputs): ParsedRows {
  return buildRows(physicalPortTable, parseInterfaces(outputs).items.filter(isPort), (port) => {
    const autoneg = getText(port.element, 'if-auto-negotiation')
    return {
      interface: port.name,
      state: port.isUp ? 'up' : 'down',
      speed: formatSpeed(getMegabits(port.element)),
      autoneg: autoneg && (autoneg === 'enabled' ? 'on' : 'off'),
    }
  })
}

type CounterPaths = Readonly<Record<string, readonly [string, string]>>

const COUNTERS: CounterPaths = {
  rx_bytes: ['traffic-statistics', 'input-bytes'],
  tx_bytes: ['traffic-statistics', 'output-bytes'],
  rx_packets: ['traffic-statistics', 'input-packets'],
  tx_packets: ['traffic-statistics', 'output-packets'],
  rx_errs: ['input-error-list', 'input-errors'],
  rx_drop: ['input-error-list', 'input-drops'],
  tx_errs: ['output-error-list', 'output-errors'],
  tx_drop: ['output-error-list', 'output-drops'],
  rx_multicast: ['ethernet-mac-statistics', 'input-multicasts'],
}
const HARDWARE_COUNTERS: CounterPaths = {
  rx_broadcast: ['ethernet-mac-statistics', 'input-broadcasts'],
  tx_broadcast: ['ethernet-mac-statistics', 'output-broadcasts'],
  tx_multicast: ['ethernet-mac-statistics', 'output-multicasts'],
  rx_crc_errors: ['ethernet-mac-statistics', 'input-crc-errors'],
  rx_undersize_errors: ['input-error-list', 'input-runts'],
}

/** Returns undefined if a value is malformed, because 0 in its place would look like a reset. */
function readCounters<T>(port: unknown, paths: CounterPaths, convert: (digits: string) => T) {
  const texts = Object.entries(paths).flatMap(([name, path]) => {
    const text = getText(port, ...path)
    return text === undefined ? [] : [[name, text] as const]
  })
  if (!texts.every(([, text]) => /^\d{1,20}$/.test(text))) return undefined
  return Object.fromEntries(texts.map(([name, text]) => [name, convert(text)]))
}

export function parseCounters(outputs: JunosOutputs): Pick<PollResult, 'counters' | 'hardwareCounters'> {
  const counters = new Map<string, PortCounters>()
  const hardwareCounters = new Map<string, HardwareSample>()
  for (const port of listElements(outputs.counters, 'interface-information', 'physical-interface')) {
    const name = getText(port, 'name') ?? ''
    if (!['swp', 'eth'].includes(findPhysicalType(name) ?? '')) continue
    const counts = readCounters(port, COUNTERS, BigInt)
    if (counts?.rx_bytes === undefined) continue
    const speed = getMegabits(port)
    counters.set(name, { ...counts, ...(speed > 0 && { speed_mbps: speed }) })
    const hardware = readCounters(port, HARDWARE_COUNTERS, Number)
    if (hardware) hardwareCounters.set(name, hardware)
  }
  return counters.size > 0 ? { counters, hardwareCounters } : {}
}

export function parseLldp({ lldp }: JunosOutputs): ParsedRows {
  const entries = requireEntries(lldp, 'lldp-neighbors-information', 'lldp-neighbor-information')
  return buildRows(lldpTable, entries, (entry) => {
    const get = (name: string) => getText(entry, `lldp-${name}`)
    const id = get('remote-port-id')
    const description = get('remote-port-description')
    const chassis = get('remote-chassis-id')
    const isNamed = get('remote-port-id-subtype') === 'Interface name'
    const portMac = isNamed ? undefined : toMac(id)
    // Junos sends its ifIndex as the ID.
    const isName = isNamed || !(portMac || getInteger(entry, 'lldp-remote-port-id') !== undefined)
    const peer = requireValue((isName ? id : undefined) ?? description ?? portMac ?? id, 'port of the peer')
    return {
      interface: toPortName(requireValue(get('local-interface') ?? get('local-port-id'), 'local port')),
      peerHostname: requireValue(get('remote-system-name') ?? toMac(chassis) ?? chassis, 'chassis ID'),
      // Older releases run LLDP on unit 0.
      peerInterface: peer.replace(/^([a-z]+-\d+\/\d+\/[\d:]+)\.0$/, '$1'),
      peerPortId: portMac ?? id,
      peerChassisId: toMac(chassis) ?? chassis,
      peerPortDescription: description ?? '',
    }
  })
}
