/** Links, ports and their counters. */

import type { HardwareSample } from '../../protocol/stats/samples.ts'
import { linkTable } from '../../tables/link/link.ts'
import { formatSpeed, physicalPortTable } from '../../tables/link/port.ts'
import type { PollResult, PortCounters } from '../driver.ts'
import { findSetting } from '../vendors/config.ts'
import { buildRows, toSortedSet } from '../vendors/rows.ts'
import { toInteger, toMac, toNumber, toText } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { toVlanRanges } from '../vendors/vlans.ts'
import type { NxosOutputs } from './commands.ts'
import { isPort, type NxosInterface, parseInterfaces } from './interfaces.ts'
import { isUp, listRows, toInterfaceName } from './output.ts'
import { findVtep } from './overlay.ts'
import { createVlanLookup } from './switching.ts'

function getAdminState({ fields, reason }: NxosInterface): string {
  const state = toText(fields.admin_state ?? fields.svi_admin_state)
  // Older releases give only the reason.
  return (state === undefined ? !/admin\w* down/i.test(reason) : isUp(state)) ? 'up' : 'down'
}

export function parseLinks(outputs: NxosOutputs): ParsedRows {
  const { items, leftOut } = parseInterfaces(outputs)
  const getVlans = createVlanLookup(outputs)
  const membersByBond = Map.groupBy(items, ({ bond }) => bond)
  const flags = new Map(
    listRows(outputs.bonds, 'channel', 'member').map((row) => [
      toInterfaceName(row.port),
      toText(row['port-status']),
    ]),
  )
  // A suspended member is down, but an individual one is up. Only the flag `P` tells it from a bundled one.
  const isActive = ({ name, state }: NxosInterface) => state === 'up' && (flags.get(name) ?? 'P') === 'P'
  const lacpBonds = new Set(
    items.filter(({ brief }) => /lacp/i.test(`${brief.proto}`)).map(({ name }) => name),
  )
  const runsLacp = ({ bond, config }: NxosInterface) =>
    bond !== undefined &&
    (lacpBonds.has(bond) || findSetting(config, /^channel-group .*mode (active|passive)/) !== undefined)
  const getLacp = (item: NxosInterface) => {
    if (item.state === 'down') return /suspended/i.test(item.reason) ? 'not in sync' : 'down'
    return flags.has(item.name) ? (isActive(item) ? 'up' : 'not in sync') : null
  }
  const toRow = (item: NxosInterface) => {
    const { name, type, state, vrf, mtu, bond, fields } = item
    const members = membersByBond.get(name) ?? []
    const { vlans, pvid } = getVlans(item)
    return {
      ...{ interface: name, type, state, vrf, mtu, master: bond, vlans: toVlanRanges(vlans), pvid },
      adminState: getAdminState(item),
      macAddress: toMac(fields.eth_hw_addr ?? fields.svi_mac),
      parent: /^(.+)\.\d+$/.exec(name)?.[1],
      members: toSortedSet(members.map((member) => member.name)),
      active: toSortedSet(members.filter(isActive).map((member) => member.name)),
      mode: members.some(runsLacp) ? '802.3ad' : null,
      lacp: runsLacp(item) ? getLacp(item) : null,
      vtep: type === 'vxlan' ? findVtep(outputs)?.ip : null,
    }
  }
  return buildRows(linkTable, items, toRow, leftOut)
}

const UNKNOWN_MEGABITS = 65_535

/** The bandwidth is the speed unless it is configured. A port without a link has one too. */
function getMegabits({ state, fields, brief, config }: NxosInterface): number {
  if (state !== 'up') return 0
  const [, speed, unit] = /^([\d.]+) ?([GM])b/.exec(toText(fields.eth_speed) ?? '') ?? []
  if (speed) return Number(speed) * (unit === 'G' ? 1000 : 1) || 0
  if (findSetting(config, /^bandwidth (\d+)/)) return toInteger(brief.speed) ?? 0
  const megabits = (toNumber(fields.eth_bw) ?? 0) / 1000
  return megabits === UNKNOWN_MEGABITS ? 0 : megabits
}

export function parsePorts(outputs: NxosOutputs): ParsedRows {
  return buildRows(physicalPortTable, parseInterfaces(outputs).items.filter(isPort), (item) => ({
    interface: item.name,
    state: item.state,
    speed: formatSpeed(getMegabits(item)),
    autoneg: /^(?:on|off)$/.exec(toText(item.fields.eth_autoneg) ?? '')?.[0],
  }))
}

/** The second name is that of the management port. */
const COUNTER_FIELDS = {
  ...{ rx_bytes: ['eth_inbytes', 'vdc_lvl_in_bytes'], rx_packets: ['eth_inpkts', 'vdc_lvl_in_pkts'] },
  ...{ tx_bytes: ['eth_outbytes', 'vdc_lvl_out_bytes'], tx_packets: ['eth_outpkts', 'vdc_lvl_out_pkts'] },
  ...{
    rx_errs: ['eth_inerr'],
    rx_drop: ['eth_indiscard'],
    rx_multicast: ['eth_inmcast', 'vdc_lvl_in_mcast'],
  },
  ...{ tx_errs: ['eth_outerr'], tx_drop: ['eth_outdiscard'] },
}
const HARDWARE_FIELDS = {
  ...{ rx_broadcast: 'eth_inbcast', tx_broadcast: 'eth_outbcast', tx_multicast: 'eth_outmcast' },
  ...{ rx_crc_errors: 'eth_crc', rx_oversize_errors: 'eth_giants', rx_undersize_errors: 'eth_runts' },
}

function toCount(value: unknown): number | bigint | undefined {
  const digits = /^\d{1,20}$/.exec(toText(value) ?? '')?.[0]
  return digits === undefined ? undefined : (toInteger(digits) ?? BigInt(digits))
}

export function parseCounters(
  ports: readonly NxosInterface[],
): Pick<PollResult, 'counters' | 'hardwareCounters'> {
  const counters = new Map<string, PortCounters>()
  const hardwareCounters = new Map<string, HardwareSample>()
  for (const port of ports.filter(isPort)) {
    const { fields } = port
    const counts = Object.entries(COUNTER_FIELDS).map(([name, keys]) => {
      const value = keys.map((key) => fields[key]).find((one) => one !== undefined)
      return [name, toCount(value ?? (name.endsWith('bytes') ? undefined : 0))] as const
    })
    // 0 in place of a malformed value would look like a reset.
    if (counts.some(([, count]) => count === undefined)) continue
    const speed = getMegabits(port)
    counters.set(port.name, { ...Object.fromEntries(counts), ...(speed > 0 && { speed_mbps: speed }) })
    const known = Object.entries(HARDWARE_FIELDS).filter(([, key]) => toCount(fields[key]) !== undefined)
    hardwareCounters.set(
      port.name,
      Object.fromEntries(known.map(([name, key]) => [name, Number(fields[key])])),
    )
  }
  return counters.size > 0 ? { counters, hardwareCounters } : {}
}
