import type { ParsedChange } from '../../../history/read/parsed-change.ts'
import { isAgingEntry, isDynamicRoute } from '../../../protocol/query/routine-changes.ts'
import type { Row } from '../../../tables/core/table.ts'
import { isLoopbackOrLinkLocal } from '../../../tables/l3/route.ts'
import { BGP_STATE_SHUT_DOWN } from '../../../tables/routing/bgp.ts'

/** From cause to effect: a change in one layer can explain changes in those after it. Values in JSON. */
export const LAYERS = [
  ...['configuration', 'admin state', 'service', 'link', 'session', 'route', 'neighbor'],
  ...['host', 'probe'],
] as const
export type Layer = (typeof LAYERS)[number]

/** @param field the field that changed, or undefined if the row was added or removed */
type LayerClassifier = (field: string | undefined, rows: readonly Row[]) => Layer

/** Creates a classifier from the layer of most changes, and the fields that are in other layers. */
function byField(usual: Layer, exceptions: Partial<Record<Layer, readonly string[]>> = {}): LayerClassifier {
  return (field = '') => LAYERS.find((layer) => exceptions[layer]?.includes(field)) ?? usual
}

/** These interfaces inherit or generate their MAC address. */
const DERIVED_MAC_TYPES: readonly unknown[] = ['bridge', 'bond', 'team', 'vlan', 'vxlan']

const classifyLinkField = byField('configuration', {
  'admin state': ['adminState'],
  link: ['state', 'lacp', 'active', 'members'],
})

/** By table name. The other tables describe the host rather than the network. */
const CLASSIFIERS: Readonly<Record<string, LayerClassifier>> = {
  config: byField('configuration'),
  rule: byField('configuration'),
  ruleset: byField('configuration'),
  vlan: byField('configuration'),
  filter: byField('configuration', { link: ['drops', 'dropped'] }),
  forwarding: (field) =>
    field === undefined ? 'link' : field === 'portState' ? 'admin state' : 'configuration',
  address: (_, [row]) => (isLoopbackOrLinkLocal(String(row!.address)) ? 'neighbor' : 'configuration'),
  vxlan: (field, rows) =>
    field === 'replicationList' && rows.some(({ protocol }) => protocol === 'EVPN')
      ? 'route'
      : 'configuration',
  link(field, rows) {
    const { type } = rows[0]!
    // A veth comes and goes with its container.
    const isAutomatic = field === 'macAddress' ? DERIVED_MAC_TYPES.includes(type) : !field && type === 'veth'
    return isAutomatic ? 'link' : classifyLinkField(field, rows)
  },
  services: byField('service'),
  port: byField('link', { configuration: ['autoneg'] }),
  lldp: byField('link'),
  stp: byField('link'),
  bgp(field, rows) {
    if (field === 'state' && rows.some(({ state }) => state === BGP_STATE_SHUT_DOWN)) return 'admin state'
    // FRR does not know the AS number of an `external` neighbor while the session is down.
    const isNewAsn = (field === 'asn' || field === 'peerAsn') && rows.every((row) => row[field])
    return isNewAsn ? 'configuration' : 'session'
  },
  ospf: byField('session', {
    configuration: ['area', 'type', 'cost', 'helloInterval', 'deadInterval', 'passive'],
  }),
  isis: byField('session', { configuration: ['area', 'metric', 'level', 'helloInterval', 'passive'] }),
  rip: byField('session', { configuration: ['passiveInterfaces', 'updateInterval', 'timeout'] }),
  bfd: byField('session'),
  clag: byField('session'),
  tunnel: byField('configuration', { link: ['state'] }),
  wireguard: byField('configuration', { session: ['state', 'lastHandshake', 'endpoint', 'endpointPort'] }),
  vrrp: byField('session', { configuration: ['priority', 'addresses', 'interval'] }),
  evpn: byField('session', {
    configuration: ['rd', 'exportRt', 'importRt', 'advertiseAll', 'advertiseGateway'],
    route: ['remoteVteps'],
    neighbor: ['duplicates'],
  }),
  // A floating static route takes the place of a learned one without any edit.
  route: (_, rows) =>
    rows.some(isDynamicRoute) && rows.every((row) => isDynamicRoute(row) || row.protocol === 'static')
      ? 'route'
      : 'configuration',
  'neighbor-state': (_, rows) =>
    rows.some(({ state }) => state === 'permanent') ? 'configuration' : 'neighbor',
  neighbor: byField('neighbor'),
  mac: byField('neighbor'),
  probe: byField('probe'),
}

/** Returns false for tables such as sensors and inventory, which the network does not affect. */
export const isNetworkTable = (name: string) => Object.hasOwn(CLASSIFIERS, name)

/** @param field one that differs, or undefined for an added or removed row */
export function classifyLayer({ table, before, after }: ParsedChange, field?: string): Layer {
  const rows = [before?.row, after?.row].filter((row) => row !== undefined)
  return isNetworkTable(table.name) ? CLASSIFIERS[table.name]!(field, rows) : 'host'
}

export const STATE_FIELDS = ['state', 'adminState', 'status', 'lacp', 'portState']
const HEALTHY_STATES: readonly unknown[] = ['up', 'established', 'ok', 'forwarding']

/** Returns true if a state field became healthy, or if a VNI came up. */
export const isRecovery = ({ table, before, after }: ParsedChange, field = '') =>
  (STATE_FIELDS.includes(field) && HEALTHY_STATES.includes(after?.row[field])) ||
  (table.name === 'evpn' && !before)

/** Returns true for an ARP, NDP or MAC entry that appeared or expired. A move is not aging. */
export const isAging = ({ table, before, after }: ParsedChange): boolean =>
  isAgingEntry(table.name, before?.row, after?.row)
