/** The rows of `link` and `port`: the state in IF-MIB, joined with what is known of each interface. */

import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { linkTable } from '../../tables/link/link.ts'
import { formatSpeed, physicalPortTable } from '../../tables/link/port.ts'
import type { TableReading } from '../driver.ts'
import { DEFAULT_VRF, NOT_PROVIDED, toReading } from '../readings.ts'
import type { PortSpeeds } from './counters.ts'
import { type DeviceInterface, IF_ENTRY, type InterfaceDirectory, isPortType } from './interfaces.ts'
import { type BondMembers, type LACP_COLUMNS, parseLacpState } from './lag.ts'
import { type Columns, defineColumns } from './mib-reader.ts'
import { toInteger } from './values.ts'
import type { Bridge } from './vlans.ts'

export const STATUS_COLUMNS = defineColumns(IF_ENTRY, { admin: 7, oper: 8 })

/** By ifOperStatus. The last two are notPresent and lowerLayerDown. */
const OPER_STATES = [undefined, 'up', 'down', 'testing', 'unknown', 'dormant', 'down', 'down']
/** By ifAdminStatus. An interface under test is not shut down. */
const ADMIN_STATES = [undefined, 'up', 'down', 'up']

interface LinkState {
  readonly item: DeviceInterface
  readonly state: string
  readonly adminState: string | undefined
}

export interface LinkStates {
  readonly byIndex: ReadonlyMap<string, LinkState>
  readonly leftOut: number
}

export function parseLinkStates(
  { admin, oper }: Columns<typeof STATUS_COLUMNS>,
  directory: InterfaceDirectory,
): LinkStates {
  const byIndex = new Map<string, LinkState>()
  let leftOut = 0
  for (const [index, value] of oper) {
    const item = directory.byIndex.get(index)
    const number = toInteger(value)
    const state = number === undefined ? undefined : (OPER_STATES[number] ?? 'unknown')
    const adminState = ADMIN_STATES[toInteger(admin.get(index)) ?? 0]
    if (item && state) byIndex.set(index, { item, state, adminState })
    // Any other was removed before its name could be read.
    else if (directory.indexes.has(index)) leftOut++
  }
  return { byIndex, leftOut }
}

export interface LinkDetails {
  readonly bridge: Bridge
  readonly bonds: BondMembers
  readonly lacp: Columns<typeof LACP_COLUMNS>
}

/** The fields that depend on each of the details. */
export const LINK_FIELDS = {
  bridge: ['vlans', 'pvid'],
  bonds: ['type', 'master', 'members', 'mode', 'lacp', 'active'],
  lacp: ['mode', 'lacp', 'active'],
} as const

export function toLinkReading({ byIndex, leftOut }: LinkStates, details: LinkDetails): TableReading {
  if (byIndex.size + leftOut === 0) return NOT_PROVIDED
  const { bridge, bonds } = details
  const getLacp = ({ item, state }: LinkState) =>
    bonds.has(item.index) ? parseLacpState(details.lacp, item.index, state === 'up') : null
  const isActive = (link: LinkState) => link.state === 'up' && (getLacp(link) ?? 'up') === 'up'
  const membersByBond = Map.groupBy(byIndex.values(), ({ item }) => bonds.get(item.index))
  const listNames = (links: readonly LinkState[]) => links.map(({ item }) => item.name).sort(naturalCompare)
  const rows = [...byIndex.values()].map((link) => {
    const { item, state, adminState } = link
    const members = membersByBond.get(item.index) ?? []
    const port = bridge.portVlans.get(item.index)
    return {
      interface: item.name,
      type: members.length > 0 ? 'bond' : item.type,
      state,
      adminState,
      vrf: DEFAULT_VRF,
      mtu: item.mtu,
      macAddress: item.macAddress,
      master: byIndex.get(bonds.get(item.index) ?? '')?.item.name,
      parent: item.parent,
      members: listNames(members),
      vlans: item.vlan === undefined ? (port?.vlans ?? []) : [String(item.vlan)],
      pvid: port?.pvid,
      mode: members.some((member) => getLacp(member) !== null) ? '802.3ad' : null,
      lacp: getLacp(link),
      // A device may not report the members of an aggregate.
      active: item.type === 'bond' && members.length === 0 ? null : listNames(members.filter(isActive)),
    }
  })
  return toReading(linkTable, rows, leftOut)
}

export function toPortReading({ byIndex, leftOut }: LinkStates, speeds: PortSpeeds): TableReading {
  if (byIndex.size + leftOut === 0) return NOT_PROVIDED
  const rows = [...byIndex.values()]
    .filter(({ item }) => isPortType(item.type))
    .map(({ item, state }) => ({
      interface: item.name,
      state: state === 'up' ? 'up' : 'down',
      speed: formatSpeed(speeds.get(item.index) ?? 0),
    }))
  return toReading(physicalPortTable, rows)
}
