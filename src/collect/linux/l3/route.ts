import { naturalCompare } from '../../../base/text/format/natural-sort.ts'
import { isLinkLocal } from '../../../base/text/net/ip.ts'
import type {
  JsonObject,
  KernelEvent,
  KernelObjectKind,
  TableSource,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { DISCARD_ROUTE_LABELS, isLoopbackOrLinkLocal, routeTable } from '../../../tables/l3/route.ts'
import { getNumber, getObject, getObjectList, getString, getStringList } from '../core/json-getters.ts'
import { defineIncrementalTable, type IncrementalTableSpec } from '../core/linux-table.ts'
import { interfaceSource, parseInterfaces } from '../link/interface-source.ts'
import { noteGateway } from './neighbor-state.ts'
import { expandNexthopGroup, indexNexthops, type NexthopObjects, nexthopSource } from './nexthops.ts'
import { createRouteTableLookup, defineTableNameSource } from './route-tables.ts'

// Dump each family separately, because `table all` otherwise includes MPLS and other non-IP routes. The
// kernel sends no event for IPv4 routes removed with their link or address, so those changes trigger a dump.
const routeSource = (version: 4 | 6): TableSource => ({
  kind: 'netlink',
  argv: ['ip', `-${version}`, '-d', '-j', 'route', 'show', 'table', 'all'],
  triggers: ['link', 'address'],
  objectKind: `ipv${version}-route`,
  requiredFields: ['dst'],
})
const sources: readonly TableSource[] = [
  routeSource(4),
  routeSource(6),
  interfaceSource,
  nexthopSource,
  defineTableNameSource('route table names', ['link', 'address']),
]

/** Route types that the kernel creates automatically for every address. */
const IGNORED_TYPES = new Set(['broadcast', 'multicast', 'anycast'])

/** Router advertisements put this on most default routes of IPv6 hosts, where it changes nothing. */
const DEFAULT_HOP_LIMIT = 64

const incremental: IncrementalTableSpec = {
  dependsOn: 'link',
  groupKey: (item, kind) => {
    const dst = getString(item, 'dst')!
    if (IGNORED_TYPES.has(getRouteType(item)) || isLoopbackOrLinkLocal(dst)) return undefined
    const from = getString(item, 'from')
    return from === undefined ? toPrefix(dst, kind) : `${toPrefix(dst, kind)} from ${from}`
  },
  isEssential: (item) => getString(item, 'protocol') === 'kernel' || getString(item, 'dst') === 'default',
  applyEvent: applyRouteEvent,
  createRowBuilder: ([, , interfaces, nexthops, tableNames], allRoutes) => {
    const findTable = createRouteTableLookup(parseInterfaces(interfaces ?? '[]'), tableNames)
    // The prefix keeps the routes of a policy routing table out of the default VRF.
    const vrf = (table: string) => findTable(table).vrf ?? `table-${findTable(table).name}`
    const objects = indexNexthops(allRoutes, nexthops)
    return (prefix, items) => {
      const shadowed = findShadowedRoutes(prefix, items, objects)
      return mergeRows(items.map((item) => toRouteRow(item, { prefix, vrf, objects, shadowed })))
    }
  },
}

export const linuxRouteTable = defineIncrementalTable(routeTable, incremental, { sources, requiredSource: 2 })

interface RouteContext {
  readonly prefix: string
  readonly vrf: (table: string) => string
  readonly objects: NexthopObjects
  readonly shadowed: ReadonlySet<JsonObject>
}

/**
 * Of several IPv4 routes with one metric, the kernel uses the first that is alive. For example, a new bridge
 * with 10.20.0.254/24 takes nothing from an older static route to 10.20.0.0/24. Only default routes are tried
 * in turn. So it is with IPv6 routes without a gateway, as of a port and of its VRRP interface.
 * @param items in the kernel's order
 */
function findShadowedRoutes(
  prefix: string,
  items: readonly JsonObject[],
  objects: NexthopObjects,
): Set<JsonObject> {
  if (items.length < 2 || prefix === '0.0.0.0/0') return new Set()
  const hasGateways = () => items.some((item) => getHops(item, objects).some(hasGateway))
  if (prefix.includes(':') && (isLinkLocal(prefix) || hasGateways())) return new Set()
  const isAlive = (item: JsonObject) =>
    getHops(item, objects).some((hop) => !getStringList(hop, 'flags').includes('dead'))
  // An unnumbered address has a local route on each of its interfaces, and none of them forwards.
  const forwarding = items.filter((item) => getRouteType(item) !== 'local')
  const groups = Map.groupBy(forwarding, (item) => `${getRouteIdentity(item)} ${getRouteType(item)}`)
  const formatHops = (item: JsonObject) =>
    getHops(item, objects)
      .map((hop) => formatHop(hop, formatRouteNotes(item)))
      .join()
  const listShadowed = (group: readonly JsonObject[]) => {
    const [used, ...others] = group.filter(isAlive)
    // A route that only repeats the first one is not listed at all.
    return others.filter((item) => formatHops(item) !== formatHops(used!))
  }
  return new Set(groups.values().flatMap(listShadowed))
}

function toRouteRow(item: JsonObject, { prefix, vrf, objects, shadowed }: RouteContext): Row {
  const hops = getHops(item, objects)
  const type = hops.some((hop) => 'blackhole' in hop) ? 'blackhole' : getRouteType(item)
  const protocol = getString(item, 'protocol') ?? ''
  const notes = [...formatRouteNotes(item), ...(shadowed.has(item) ? ['shadowed'] : [])]
  return {
    vrf: vrf(getRouteTable(item)),
    prefix,
    type,
    metric: getNumber(item, 'metric') ?? 0,
    origin: type === 'local' || (type === 'unicast' && protocol === 'kernel' && !hops.some(hasGateway)),
    protocol,
    nexthops: DISCARD_ROUTE_LABELS[type] ? [] : hops.map((hop) => formatHop(hop, notes)).sort(naturalCompare),
  }
}

/** iproute2 before 5.0 prints the type without a key. */
function getRouteType(item: JsonObject): string {
  return getString(item, 'type') ?? getString(item, '') ?? 'unicast'
}

/** Before 6.3, iproute2 prints the table of an SRv6 action first, under the same key. */
function getRouteTable(item: JsonObject): string {
  return getString(item, 'table#2') ?? getString(item, 'table') ?? 'main'
}

function toPrefix(dst: string, kind: KernelObjectKind): string {
  if (dst === 'default') return kind === 'ipv4-route' ? '0.0.0.0/0' : '::/0'
  return dst.includes('/') ? dst : `${dst}/${kind === 'ipv4-route' ? 32 : 128}`
}

/**
 * Applies an event to the routes of one prefix. The kernel identifies a route by table, TOS and metric,
 * unless routes were appended. That case forces a dump: an IPv4 event does not give the route's position, and
 * an IPv6 event can describe either the delta or the remainder. Deleting an unknown route is a no-op: the
 * dump ran after its removal.
 */
function applyRouteEvent(
  items: readonly JsonObject[],
  { kind, op, item }: KernelEvent,
): readonly JsonObject[] | undefined {
  const group = items.filter((route) => getRouteIdentity(route) === getRouteIdentity(item))
  const equal = group.find((route) => getPaths(route).join() === getPaths(item).join())
  const others = items.filter((route) => route !== equal)
  if (op === 'gone') {
    const paths = new Set(getPaths(item))
    const isPart =
      kind === 'ipv6-route' && group.some((route) => getPaths(route).some((path) => paths.has(path)))
    return equal || !isPart ? others : undefined
  }
  // The event does not say which of several routes was replaced.
  if (op === 'replaced')
    return group.length > 1 ? undefined : [...items.filter((route) => !group.includes(route)), item]
  if (group.length === 0) return [...items, item]
  return equal && items.map((route) => (route === equal ? item : route))
}

function getRouteIdentity(item: JsonObject): string {
  return [getRouteTable(item), ...['tos', 'metric', 'from'].map((field) => String(item[field]))].join(' ')
}

/** Returns a route's paths as comparable strings, without transient flags. */
function getPaths(item: JsonObject): string[] {
  const routeKind = `${getRouteType(item)} ${getString(item, 'protocol')}`
  return getHops(item, new Map())
    .map((hop) => `${routeKind} ${formatHop({ ...hop, flags: [] }, formatRouteNotes(item))}`)
    .sort()
}

function hasGateway(hop: JsonObject): boolean {
  return 'gateway' in hop || 'via' in hop
}

/** Returns a route's inline next hops, or those of the nexthop object that it refers to. */
function getHops(item: JsonObject, objects: NexthopObjects): JsonObject[] {
  const multipath = getObjectList(item, 'nexthops')
  if (multipath.length > 0) return multipath
  const id = getNumber(item, 'nhid')
  if (id === undefined || 'dev' in item || hasGateway(item)) return [item]
  return expandNexthopGroup(id, objects.has(id) ? objects : indexNexthops([item], undefined))
}

/** Formats the attributes of a route that apply to each of its hops. */
function formatRouteNotes(item: JsonObject): string[] {
  const tos = getString(item, 'tos')
  const [metrics = {}] = getObjectList(item, 'metrics')
  const mtu = getNumber(metrics, 'mtu')
  const hopLimit = getNumber(metrics, 'hoplimit')
  const notes: string[] = []
  if (tos) notes.push(`tos ${tos}`)
  if (mtu) notes.push(`mtu ${mtu}`)
  const isAdvertised = hopLimit === DEFAULT_HOP_LIMIT && getString(item, 'protocol') === 'ra'
  if (hopLimit && !isAdvertised) notes.push(`hoplimit ${hopLimit}`)
  return notes
}

/** Formats a hop as `10.9.2.2: swp2` or `swp2`, followed by any attributes, e.g. `(linkdown)`. */
function formatHop(hop: JsonObject, routeNotes: readonly string[]): string {
  const gateway = getString(hop, 'gateway') ?? getString(getObject(hop, 'via'), 'host')
  if (gateway !== undefined) noteGateway(gateway)
  const weight = getNumber(hop, 'weight') ?? 1
  const notes: string[] = getStringList(hop, 'flags').filter((flag) => flag === 'dead' || flag === 'linkdown')
  if (weight !== 1) notes.push(`weight ${weight}`)
  notes.push(...formatEncap(hop), ...routeNotes)
  const target = [gateway, getString(hop, 'dev')].filter((part) => part !== undefined).join(': ')
  const id = getNumber(hop, 'id')
  const to = target || (id === undefined ? '' : `nexthop ${id}`)
  return notes.length > 0 ? `${to} (${notes.join(', ')})` : to
}

/**
 * Formats a hop's encapsulation: `encap mpls 100/200`, `encap ip id 4001 10.0.0.12`. iproute2 6.3 and later
 * nest it in an object; earlier versions mix its keys with those of the route or hop.
 */
function formatEncap(hop: JsonObject): string[] {
  const encap = getObject(hop, 'encap')
  const kind = getString(encap, 'encap_type')
  const legacyKind = getString(hop, 'encap')
  const id = getNumber(encap, 'id')
  const to = kind ? getString(encap, 'dst') : getString(hop, 'type' in hop ? 'dst#2' : 'dst')
  if (kind === undefined && legacyKind === undefined) return []
  return [['encap', kind ?? legacyKind, id === undefined ? '' : `id ${id}`, to].filter(Boolean).join(' ')]
}

/** Merges the next hops of routes with the same key, e.g. an IPv6 network connected on two interfaces. */
function mergeRows(rows: readonly Row[]): Row[] {
  const byKey = Map.groupBy(rows, (row) => routeTable.keys.map((field) => row[field]).join(' '))
  return [...byKey.values()].map((group) => ({
    ...group[0]!,
    origin: group.some((row) => row.origin === true),
    protocol: [...new Set(group.map((row) => String(row.protocol)))].sort().join(' '),
    nexthops: [...new Set(group.flatMap((row) => row.nexthops as readonly string[]))].sort(naturalCompare),
  }))
}
