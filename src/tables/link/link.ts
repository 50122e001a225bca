import { truncatePrintable } from '../../base/text/format/table.ts'
import { toColumns } from '../core/columns.ts'
import {
  createEventBuilder,
  type EventBuilder,
  formatFieldForEvent,
  getFieldChange,
} from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, createNameFilter, getStringArgument, matchesFilter } from '../core/filters.ts'
import type { Column, EventDraft, QueryArguments, Row, StoredRow, Table, TableChange } from '../core/table.ts'
import { isStandbyVrrpLink } from '../routing/vrrp.ts'

const LINK_TYPES = [
  ...['bond', 'bridge', 'dummy', 'eth', 'geneve', 'gre', 'loopback', 'macvlan', 'swp', 'veth', 'vlan'],
  ...['vrf', 'vxlan', 'wireguard'],
]

export const LINK_STATES: readonly string[] = ['up', 'down', 'testing', 'dormant']

/** True for the link types that aggregate ports. SONiC's port channels are teams. */
export const isBondType = (type: unknown): boolean => type === 'bond' || type === 'team'

/** True for physical ports and bonds. */
export const isCabledPort = (row: Row) => ['bond', 'team', 'eth', 'swp'].includes(String(row.type))

/** The link types that hold a node's own addresses, and lead to no other node. */
export const LOOPBACK_TYPES: readonly unknown[] = ['loopback', 'dummy', 'vrf']

/** The kernel's limit on nested interfaces. It ends a cycle of parents or masters that an agent reports. */
export const MAX_STACK_DEPTH = 8

/** True for a team whose mode and active members are unknown, because teamd did not report them. */
export const isUnknownTeam = (row: Row | undefined): boolean => row?.type === 'team' && row.mode == null

const detailsColumn: Column = { header: 'Details', cell: ({ row }) => formatDetails(row) }
const columns = toColumns('Hostname', 'Interface', 'Type', 'State', 'VRF', detailsColumn, 'Last Changed')

/**
 * Interfaces of all kinds. `state` is the operational state and `adminState` the configured one. `kind` is
 * the kernel's link kind, or null for hardware. `lacp` applies to members of a bond or team, and `active`
 * lists the members that carry traffic. A team's `mode` and `active` are null while teamd does not respond.
 * `vtep` is the local address of a VXLAN interface; `local` and `remote` are the endpoints of other tunnels.
 */
export const linkTable: Table = {
  name: 'link',
  fields: [
    ...['interface', 'type', 'state', 'adminState', 'vrf', 'mtu', 'macAddress', 'master', 'parent'],
    ...['members', 'vlans', 'pvid', 'vni', 'vtep', 'mode', 'tableId', 'kind'],
    ...['lacp', 'active', 'local', 'remote', 'learning'],
  ],
  types: {
    integer: ['mtu', 'pvid', 'vni', 'tableId'],
    boolean: ['learning'],
    list: ['members', 'vlans', 'active'],
  },
  keys: ['interface'],
  shows: [
    {
      name: 'interfaces',
      usage: `show interfaces [<remote-interface>] [state <state>] ${COMMON_QUERY_USAGE}`,
      summary: 'interfaces with their type, state, VRF and settings',
      columns,
      filter: buildFilter,
    },
    {
      name: 'interfaces-type',
      usage: `show interfaces type (${LINK_TYPES.join('|')}|<kind>) [state <state>] ${COMMON_QUERY_USAGE}`,
      summary: 'interfaces filtered by type or Linux link kind',
      columns,
      filter: buildFilter,
    },
  ],
  toEvent: toLinkEvent,
}

function buildFilter(args: QueryArguments): (stored: StoredRow) => boolean {
  const name = createNameFilter(args, 'remote-interface')
  const state = getStringArgument(args, 'state')?.toLowerCase()
  const type = LINK_TYPES.find((keyword) => args[keyword] === true) ?? getStringArgument(args, 'kind')
  return ({ row }) =>
    name(row.interface) &&
    matchesFilter(state, row.state) &&
    (matchesFilter(type, row.type) || row.kind === type || (type === 'bond' && isBondType(row.type)))
}

function formatDetails(row: Row): string {
  const vlans = row.vlans as readonly string[]
  const members = row.members as readonly string[]
  const active = (row.active ?? members) as readonly string[]
  const isDegraded = isBondType(row.kind) && active.length < members.length
  const isAccessPort = vlans.length === 1 && vlans[0] === String(row.pvid)
  const details: [string, unknown][] = [
    ['Admin', row.adminState === 'down' ? 'down' : null],
    ['VNI', row.vni],
    ['Table', row.tableId],
    ['VLANs', isAccessPort ? '' : vlans.join(' ')],
    ['PVID', row.pvid],
    ['Parent', row.parent],
    ['MAC', row.type === 'macvlan' ? row.macAddress : null],
    ['Mode', row.mode],
    ['Members', members.join(' ')],
    ['Active', isUnknownTeam(row) ? 'unknown' : isDegraded ? active.join(' ') || 'none' : null],
    ['Master', row.master],
    ['LACP', row.lacp],
    ['VTEP', row.vtep],
    ['Local', row.local],
    ['Remote', row.remote],
    ['MTU', row.mtu],
  ]
  return details
    .filter(([, value]) => value != null && value !== '')
    .map(([name, value]) => `${name}: ${value}`)
    .join(', ')
}

/** Interface types whose disappearance is unexpected. Other types come and go with their users. */
const PERMANENT_TYPES = new Set(['bond', 'eth', 'swp', 'team'])
/** Virtual link kinds that behave like hardware: link aggregates and switch chip ports. */
const HARDWARE_LIKE_KINDS = new Set(['bond', 'dsa', 'hsr', 'team'])
/** Interface types that are created by configuration and are expected to stay up while they exist. */
const CONFIGURED_TYPES = new Set([
  ...['bridge', 'vlan', 'vrf', 'vxlan', 'macvlan', 'wireguard', 'geneve', 'gre', 'gretap', 'ip6gre'],
  ...['ip6gretap', 'ipip', 'ip6tnl', 'sit', 'vti', 'vti6', 'xfrm'],
])
const PHYSICAL_PORT_NAME = /^(swp|eth|em|lan|wan)\d|^en[opsxv][\da-fs]|^Ethernet\d/
/** Matches guest interfaces without a link kind: Xen, VirtualBox, VMware, or any in old stored rows. */
const GUEST_INTERFACE_NAME =
  /^(azv|cali|eni[\da-f]{8}|fwln|fwpr|genev_sys|gke|lxc|macvtap|qg-|qr-|qv[bo]|tap|vboxnet|veth|vif\d|vmnet|vnet)/

/** Matches the usual port names. On a node that is itself a container, ports are virtual interfaces. */
export const isPhysicalPortName = (name: string) => PHYSICAL_PORT_NAME.test(name)

/** Returns true for an interface that belongs to a container or VM and disappears with it. */
function isGuestInterface(row: Row | undefined, name: string): boolean {
  const kind = formatFieldForEvent(row, 'kind')
  const isVirtual = kind !== undefined && !HARDWARE_LIKE_KINDS.has(kind) && !isPhysicalPortName(name)
  return isVirtual || GUEST_INTERFACE_NAME.test(name)
}

/**
 * Reports links that go down, come up or disappear. Administrative changes are INFO. New interfaces are not
 * reported, because every interface is new in a host's first poll.
 */
export function toLinkEvent(change: TableChange): EventDraft | undefined {
  const name = formatFieldForEvent(change.after ?? change.before, 'interface')
  const previous = formatFieldForEvent(change.before, 'state')
  if (name === undefined || previous === undefined) return undefined
  const event = createEventBuilder('Link', `LINK: ${truncatePrintable(change.hostname)} ${name}`, name)
  if (!change.after) return toRemovalEvent(change.before!, name, previous, event)

  const isShutDown = getFieldChange(change, 'adminState')?.to === 'down'
  const state = getFieldChange(change, 'state')
  if (isShutDown && previous !== 'up')
    return event('INFO', 'was shut down by configuration; it was down already', true)
  if (state?.to === 'up') return event('INFO', `state changed from ${state.from} to up`, true)
  // Transitions between down, dormant and testing do not affect traffic.
  if (state?.from !== 'up') return state ? undefined : toLacpEvent(change, event)
  const text = `state changed from up to ${state.to}`
  if (formatFieldForEvent(change.after, 'adminState') === 'down')
    return event('INFO', `${text}: administratively down`)
  // The interface below it and the VRRP router have events of their own.
  if (isStandbyVrrpLink(change.after)) return event('INFO', `${text}: the virtual router is not active here`)
  // A stopping guest drops the carrier just before its interface is removed.
  const isConfigured =
    CONFIGURED_TYPES.has(formatFieldForEvent(change.after, 'type') ?? '') && !GUEST_INTERFACE_NAME.test(name)
  return isGuestInterface(change.after, name) && !isConfigured
    ? event('INFO', `${text}: its container or VM stopped`)
    : event('ERROR', `${text} (admin up)`)
}

/** Reports LACP changes on a bond member whose link stays up. Otherwise the link event implies them. */
function toLacpEvent(change: TableChange, event: EventBuilder): EventDraft | undefined {
  const lacp = getFieldChange(change, 'lacp')
  const master = formatFieldForEvent(change.after, 'master')
  if (!lacp || master === undefined || formatFieldForEvent(change.after, 'state') !== 'up') return undefined
  if (lacp.to === 'up') return event('INFO', `LACP of ${master} is up again`, true)
  if (lacp.from !== 'up') return undefined
  return event('ERROR', `LACP of ${master} went down, though the link is up: ${lacp.to}`)
}

function toRemovalEvent(before: Row, name: string, previous: string, event: EventBuilder): EventDraft {
  // Removing a down interface resolves its alert. Removing a permanent interface that was up is a warning.
  if (previous !== 'up') return event('INFO', `is gone; it was ${previous}`, true)
  const isUnexpected =
    PERMANENT_TYPES.has(formatFieldForEvent(before, 'type') ?? '') && !isGuestInterface(before, name)
  return event(isUnexpected ? 'WARNING' : 'INFO', 'is gone; it was up')
}
