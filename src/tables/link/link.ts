import { naturalCompare } from '../../text/format/natural-sort.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { createNameFilter, matchesFilter, stringArgument, TIME_ARGS_USAGE } from '../core/filters.ts'
import { getNumber, getString } from '../core/json.ts'
import type { Column, JsonObject, QueryArguments, Row, StoredRow, Table } from '../core/table.ts'
import { getLacpState, isActiveBondMember } from './bonds.ts'
import { bridgeVlanSource, type PortVlans, parsePortVlans } from './bridge-vlans.ts'
import {
  createInterfaceVrfLookup,
  createVlanAwareLookup,
  interfaceSource,
  type LinuxInterface,
  parseInterfaces,
} from './ip-link.ts'
import { isPhysicalPortName, toLinkEvent } from './link-events.ts'

const LINK_TYPES = [
  ...['bond', 'bridge', 'dummy', 'eth', 'geneve', 'gre', 'loopback', 'macvlan', 'swp', 'veth', 'vlan'],
  ...['vrf', 'vxlan', 'wireguard'],
]
/** Link kinds that are never treated as ports, whatever the interface is named. */
const NON_PORT_KINDS = new Set(['bond', 'bridge', 'macvlan', 'vlan', 'vrf', 'vxlan'])
/** Link kinds that have a VNI. */
const OVERLAY_KINDS: readonly unknown[] = ['vxlan', 'geneve']
const keys = ['interface']
export const LINK_STATES: readonly string[] = ['up', 'down', 'testing', 'dormant']

const detailsColumn: Column = { header: 'Details', cell: ({ row }) => formatDetails(row) }
const columns: readonly Column[] = [
  hostnameColumn,
  fieldColumn('Interface', 'interface'),
  fieldColumn('Type', 'type'),
  fieldColumn('State', 'state'),
  fieldColumn('VRF', 'vrf'),
  detailsColumn,
  lastChangedColumn,
]

/**
 * Interfaces of all kinds. `state` is the operational state and `adminState` the configured one. `kind` is
 * the kernel's link kind, or null for hardware. `lacp` applies to bond members, and `active` lists the
 * members of a bond that carry traffic. `vtep` is the local address of a VXLAN interface; `local` and
 * `remote` are the endpoints of other tunnels.
 */
export const linkTable: Table = {
  name: 'link',
  sources: [interfaceSource, bridgeVlanSource],
  fields: [
    ...[
      'interface',
      'type',
      'state',
      'adminState',
      'vrf',
      'mtu',
      'macAddress',
      'master',
      'parent',
      'members',
    ],
    ...['vlans', 'pvid', 'vni', 'vtep', 'mode', 'tableId', 'kind'],
    ...['lacp', 'active', 'local', 'remote', 'learning'],
  ],
  types: {
    integer: ['mtu', 'pvid', 'vni', 'tableId'],
    boolean: ['learning'],
    list: ['members', 'vlans', 'active'],
  },
  keys,
  parse: ([interfaces, vlans]) => {
    if (interfaces === undefined) return []
    return uniqueRows(
      keys,
      toLinkRows(parseInterfaces(interfaces), vlans === undefined ? new Map() : parsePortVlans(vlans)),
    )
  },
  shows: [
    {
      name: 'interfaces',
      usage: `show interfaces [<remote-interface>] [state <state>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'interfaces with their type, state, VRF and settings',
      columns,
      filter: buildFilter,
    },
    {
      name: 'interfaces-type',
      usage: `show interfaces type (${LINK_TYPES.join('|')}|<kind>) [state <state>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'interfaces of one type or Linux link kind',
      columns,
      filter: buildFilter,
    },
  ],
  toEvent: toLinkEvent,
}

function buildFilter(args: QueryArguments): (stored: StoredRow) => boolean {
  const name = createNameFilter(args, 'remote-interface')
  const state = stringArgument(args, 'state')?.toLowerCase()
  const type = LINK_TYPES.find((keyword) => args[keyword] === true) ?? stringArgument(args, 'kind')
  return ({ row }) =>
    name(row.interface) &&
    matchesFilter(state, row.state) &&
    (matchesFilter(type, row.type) || row.kind === type)
}

function toLinkRows(interfaces: readonly LinuxInterface[], ports: ReadonlyMap<string, PortVlans>): Row[] {
  const vrf = createInterfaceVrfLookup(interfaces)
  const members = indexMembers(interfaces)
  const isVlanAware = createVlanAwareLookup(interfaces)
  const byName = new Map(interfaces.map((device) => [device.name, device]))
  return interfaces.map((device) => {
    const port = isVlanAware(device.name) ? ports.get(device.name) : undefined
    const memberNames = members.get(device.name) ?? []
    const id = getNumber(device.data, 'id')
    return {
      interface: device.name,
      type: getLinkType(device),
      state: getLinkState(device),
      adminState: device.flags.includes('UP') ? 'up' : 'down',
      vrf: vrf(device.name),
      mtu: device.mtu,
      macAddress: device.macAddress,
      master: device.master,
      // A veth's `link` is its peer, not a parent.
      parent: device.kind === undefined || device.kind === 'veth' ? null : device.parent,
      members: memberNames,
      vlans: device.kind === 'vlan' && id !== undefined ? [`${id}`] : (port?.vlans ?? []),
      pvid: port?.pvid ?? null,
      vni: OVERLAY_KINDS.includes(device.kind) && device.data.external !== true ? (id ?? null) : null,
      vtep: device.kind === 'vxlan' ? getTunnelAddress(device.data, 'local', 'local6') : null,
      mode: getString(device.data, 'mode') ?? null,
      tableId: device.kind === 'vrf' ? (getNumber(device.data, 'table') ?? null) : null,
      kind: device.kind ?? null,
      lacp:
        device.masterKind === 'bond' && device.master
          ? getLacpState(device, byName.get(device.master))
          : null,
      active:
        device.kind === 'bond' ? memberNames.filter((name) => isActiveBondMember(byName.get(name)!)) : [],
      local: device.kind === 'vxlan' ? null : getTunnelAddress(device.data, 'local', 'local6'),
      remote: getTunnelAddress(device.data, 'remote', 'remote6', 'group', 'group6'),
      learning: typeof device.data.learning === 'boolean' ? device.data.learning : null,
    }
  })
}

function indexMembers(interfaces: readonly LinuxInterface[]): Map<string, string[]> {
  const members = new Map<string, string[]>()
  for (const { name, master } of interfaces) {
    if (master) members.set(master, [...(members.get(master) ?? []), name])
  }
  for (const names of members.values()) names.sort(naturalCompare)
  return members
}

/** Returns the tunnel address in the first of `fields` that is set, or null for `any`. */
function getTunnelAddress(data: JsonObject, ...fields: readonly string[]): string | null {
  const address = fields.map((field) => getString(data, field)).find((text) => text !== undefined)
  return address === undefined || address === 'any' ? null : address
}

/**
 * Returns the link kind, except for interfaces named like ports, which are virtual on a containerized node.
 */
function getLinkType({ name, kind, linkType }: LinuxInterface): string {
  if (linkType === 'loopback') return 'loopback'
  if (kind !== undefined && (NON_PORT_KINDS.has(kind) || linkType !== 'ether' || !isPhysicalPortName(name)))
    return kind
  return linkType === 'ether' ? (name.startsWith('swp') ? 'swp' : 'eth') : (linkType ?? 'unknown')
}

/** Drivers without carrier detection (loopback, VXLAN) report UNKNOWN, so LOWER_UP decides. */
function getLinkState({ operstate, flags }: LinuxInterface): string {
  if (operstate === 'UP') return 'up'
  if (operstate === 'UNKNOWN') return flags.includes('LOWER_UP') ? 'up' : 'down'
  return operstate === 'TESTING' || operstate === 'DORMANT' ? operstate.toLowerCase() : 'down'
}

function formatDetails(row: Row): string {
  const vlans = row.vlans as readonly string[]
  const members = row.members as readonly string[]
  const active = (row.active ?? members) as readonly string[]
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
    ['Active', row.kind === 'bond' && active.length < members.length ? active.join(' ') || 'none' : null],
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
