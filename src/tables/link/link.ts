import { naturalCompare } from '../../text/format/natural-sort.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { createNameFilter, matchesFilter, stringArgument, TIME_ARGS_USAGE } from '../core/filters.ts'
import { getNumber, getString, type JsonObject } from '../core/json.ts'
import type { Column, QueryArguments, Row, StoredRow, Table } from '../core/table.ts'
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

const types = [
  ...['bond', 'bridge', 'dummy', 'eth', 'geneve', 'gre', 'loopback', 'macvlan', 'swp', 'veth', 'vlan'],
  ...['vrf', 'vxlan', 'wireguard'],
]
/** What is never a port of a node that is itself a container or a virtual machine, whatever its name. */
const built = new Set(['bond', 'bridge', 'macvlan', 'vlan', 'vrf', 'vxlan'])
/** Kinds that have a VNI. */
const overlays: readonly unknown[] = ['vxlan', 'geneve']
const keys = ['interface']
/** What an interface's `state` can be. */
export const LINK_STATES: readonly string[] = ['up', 'down', 'testing', 'dormant']

const details: Column = { header: 'Details', cell: ({ row }) => detailsOf(row) }
const columns: readonly Column[] = [
  hostnameColumn,
  fieldColumn('Interface', 'interface'),
  fieldColumn('Type', 'type'),
  fieldColumn('State', 'state'),
  fieldColumn('VRF', 'vrf'),
  details,
  lastChangedColumn,
]

/**
 * Interfaces of every kind. `state` is whether traffic can pass; `adminState` what was configured; `kind` the
 * kernel's name of a virtual interface, null for one of hardware. `lacp` is of a bond's member (bonds.ts),
 * and `active` those of a bond's members that carry traffic. `vtep` is the own address of a VXLAN interface,
 * `local` that of another tunnel, and `remote` its other end.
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
      linkRows(parseInterfaces(interfaces), vlans === undefined ? new Map() : parsePortVlans(vlans)),
    )
  },
  shows: [
    {
      name: 'interfaces',
      usage: `show interfaces [<remote-interface>] [state <state>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'interfaces with their type, state, VRF and settings',
      columns,
      filter: asked,
    },
    {
      name: 'interfaces-type',
      usage: `show interfaces type (${types.join('|')}|<kind>) [state <state>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'interfaces of one type or Linux link kind',
      columns,
      filter: asked,
    },
  ],
  toEvent: toLinkEvent,
}

function asked(args: QueryArguments): (stored: StoredRow) => boolean {
  const name = createNameFilter(args, 'remote-interface')
  const state = stringArgument(args, 'state')?.toLowerCase()
  const type = types.find((one) => args[one] === true) ?? stringArgument(args, 'kind')
  return ({ row }) =>
    name(row.interface) &&
    matchesFilter(state, row.state) &&
    (matchesFilter(type, row.type) || row.kind === type)
}

function linkRows(interfaces: readonly LinuxInterface[], ports: ReadonlyMap<string, PortVlans>): Row[] {
  const vrf = createInterfaceVrfLookup(interfaces)
  const members = membersOf(interfaces)
  const aware = createVlanAwareLookup(interfaces)
  const byName = new Map(interfaces.map((one) => [one.name, one]))
  return interfaces.map((one) => {
    const port = aware(one.name) ? ports.get(one.name) : undefined
    const own = members.get(one.name) ?? []
    const id = getNumber(one.data, 'id')
    return {
      interface: one.name,
      type: typeOf(one),
      state: stateOf(one),
      adminState: one.flags.includes('UP') ? 'up' : 'down',
      vrf: vrf(one.name),
      mtu: one.mtu,
      macAddress: one.macAddress,
      master: one.master,
      // What the kernel links a veth to is its other end.
      parent: one.kind === undefined || one.kind === 'veth' ? null : one.parent,
      members: own,
      vlans: one.kind === 'vlan' && id !== undefined ? [`${id}`] : (port?.vlans ?? []),
      pvid: port?.pvid ?? null,
      vni: overlays.includes(one.kind) && one.data.external !== true ? (id ?? null) : null,
      vtep: one.kind === 'vxlan' ? addressIn(one.data, 'local', 'local6') : null,
      mode: getString(one.data, 'mode') ?? null,
      tableId: one.kind === 'vrf' ? (getNumber(one.data, 'table') ?? null) : null,
      kind: one.kind ?? null,
      lacp: one.masterKind === 'bond' && one.master ? getLacpState(one, byName.get(one.master)) : null,
      active: one.kind === 'bond' ? own.filter((name) => isActiveBondMember(byName.get(name)!)) : [],
      local: one.kind === 'vxlan' ? null : addressIn(one.data, 'local', 'local6'),
      remote: addressIn(one.data, 'remote', 'remote6', 'group', 'group6'),
      learning: typeof one.data.learning === 'boolean' ? one.data.learning : null,
    }
  })
}

function membersOf(interfaces: readonly LinuxInterface[]): Map<string, string[]> {
  const members = new Map<string, string[]>()
  for (const { name, master } of interfaces) {
    if (master) members.set(master, [...(members.get(master) ?? []), name])
  }
  for (const names of members.values()) names.sort(naturalCompare)
  return members
}

/** The address of a tunnel's end in one of these fields; null: any. */
function addressIn(data: JsonObject, ...fields: readonly string[]): string | null {
  const address = fields.map((field) => getString(data, field)).find((text) => text !== undefined)
  return address === undefined || address === 'any' ? null : address
}

/** The kernel's own kind, but for ports: those of a node that is a container are virtual, too. */
function typeOf({ name, kind, linkType }: LinuxInterface): string {
  if (linkType === 'loopback') return 'loopback'
  if (kind !== undefined && (built.has(kind) || linkType !== 'ether' || !isPhysicalPortName(name)))
    return kind
  return linkType === 'ether' ? (name.startsWith('swp') ? 'swp' : 'eth') : (linkType ?? 'unknown')
}

/**
 * Drivers without a carrier to report (loopback, VXLAN) say UNKNOWN; the flag tells whether traffic can pass.
 */
function stateOf({ operstate, flags }: LinuxInterface): string {
  if (operstate === 'UP') return 'up'
  if (operstate === 'UNKNOWN') return flags.includes('LOWER_UP') ? 'up' : 'down'
  return operstate === 'TESTING' || operstate === 'DORMANT' ? operstate.toLowerCase() : 'down'
}

function detailsOf(row: Row): string {
  const vlans = row.vlans as readonly string[]
  const members = row.members as readonly string[]
  const active = (row.active ?? members) as readonly string[]
  const plainAccess = vlans.length === 1 && vlans[0] === String(row.pvid)
  const parts: [string, unknown][] = [
    ['Admin', row.adminState === 'down' ? 'down' : null],
    ['VNI', row.vni],
    ['Table', row.tableId],
    ['VLANs', plainAccess ? '' : vlans.join(' ')],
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
  return parts
    .filter(([, value]) => value != null && value !== '')
    .map(([name, value]) => `${name}: ${value}`)
    .join(', ')
}
