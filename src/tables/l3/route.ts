import { naturalCompare } from '../../text/format/natural-sort.ts'
import { containsPrefix, type IpPrefix, normalizeIp, parsePrefix } from '../../text/net/ip.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { formatVrfSuffix } from '../core/event-builder.ts'
import { createNameFilter, parsePrefixArgument, stringArgument, TIME_ARGS_USAGE } from '../core/filters.ts'
import { createFullParser } from '../core/incremental.ts'
import { getNumber, getObject, getObjects, getString, getStrings } from '../core/json.ts'
import type { KernelObjectKind, TableSource } from '../core/source.ts'
import type {
  Column,
  IncrementalSpec,
  JsonObject,
  KernelEvent,
  QueryArguments,
  Row,
  StoredRow,
  Table,
  TableQuerySpec,
} from '../core/table.ts'
import { createRouteTableVrfLookup, interfaceSource, parseInterfaces } from '../link/ip-link.ts'
import { expandNexthopGroup, indexNexthopObjects, type NexthopObjects, nexthopSource } from './nexthops.ts'

// Dump each family separately, because `table all` otherwise includes MPLS and other non-IP routes. The
// kernel sends no event for IPv4 routes removed with their link or address, so those changes trigger a dump.
const routeSource = (version: 4 | 6): TableSource => ({
  kind: 'netlink',
  argv: ['ip', `-${version}`, '-d', '-j', 'route', 'show', 'table', 'all'],
  triggers: ['link', 'address'],
  objectKind: `ipv${version}-route`,
  requiredFields: ['dst'],
})
const sources: readonly TableSource[] = [routeSource(4), routeSource(6), interfaceSource, nexthopSource]
const keys = ['vrf', 'prefix', 'type', 'metric']

/** Route types that the kernel creates automatically for every address. */
const IGNORED_TYPES = new Set(['broadcast', 'multicast', 'anycast'])

/** The Nexthops column text for routes that do not forward. */
const DISCARD_LABELS: Readonly<Record<string, string>> = {
  blackhole: 'Blackhole',
  unreachable: 'Unreachable',
  prohibit: 'Prohibited',
  throw: 'Throw',
}

/** The default metrics of IPv4 and IPv6. */
const DEFAULT_METRICS: readonly unknown[] = [0, 1024]
/** The metrics of connected IPv6 routes and of routes installed by FRR. */
const AUTOMATIC_METRICS: readonly unknown[] = [256, 20]

const nexthops: Column = {
  header: 'Nexthops',
  cell: ({ row }) => {
    const discardLabel = DISCARD_LABELS[String(row.type)]
    const to = discardLabel ?? (row.nexthops as readonly string[]).join(', ')
    const isDefaultMetric =
      DEFAULT_METRICS.includes(row.metric) || (!discardLabel && AUTOMATIC_METRICS.includes(row.metric))
    // Show an unusual metric, which distinguishes a fallback route from the active one.
    return isDefaultMetric ? to : `${to} (metric ${row.metric})`
  },
}

const incremental: IncrementalSpec = {
  dependsOn: 'link',
  groupKey: (item, kind) => {
    const dst = getString(item, 'dst')!
    if (IGNORED_TYPES.has(getRouteType(item)) || isLoopbackOrLinkLocal(dst)) return undefined
    const from = getString(item, 'from')
    return from === undefined ? toPrefix(dst, kind) : `${toPrefix(dst, kind)} from ${from}`
  },
  isEssential: (item) => getString(item, 'protocol') === 'kernel' || getString(item, 'dst') === 'default',
  applyEvent: applyRouteEvent,
  createRowBuilder: ([, , interfaces, nexthops], allRoutes) => {
    const vrf = createRouteTableVrfLookup(parseInterfaces(interfaces ?? '[]'))
    const objects = indexNexthopObjects(allRoutes, nexthops)
    return (prefix, items) => mergeRows(items.map((item) => toRouteRow(item, { prefix, vrf, objects })))
  },
}

/**
 * Routes of all VRFs. `origin` marks local addresses and connected networks. A source-specific route keeps
 * its full prefix, e.g. `::/0 from 2001:db8::/48`, so that it is not mistaken for a default route. Multicast,
 * broadcast, anycast, 127.0.0.0/8, ::1 and fe80::/10 are excluded.
 */
export const routeTable: Table = {
  name: 'route',
  sources,
  fields: ['vrf', 'prefix', 'type', 'metric', 'origin', 'protocol', 'nexthops'],
  types: { integer: ['metric'], boolean: ['origin'], list: ['nexthops'] },
  keys,
  parse: createFullParser(incremental, { sources, keys, requiredSource: 2 }),
  incremental: incremental,
  shows: [createQuerySpec('ip', 4), createQuerySpec('ipv6', 6)],
  displayName: (row) => `${row.prefix}${formatVrfSuffix(String(row.vrf))}`,
}

/** Extracts the prefix from a route's row key (see `formatRowKey`). */
export function parseRouteKeyPrefix(key: string): string {
  const begin = key.indexOf(' ') + 1
  const end = key.indexOf(' ', begin)
  return key.slice(begin, end < 0 ? undefined : end)
}

interface RouteContext {
  readonly prefix: string
  readonly vrf: (table: string) => string
  readonly objects: NexthopObjects
}

function toRouteRow(item: JsonObject, { prefix, vrf, objects }: RouteContext): Row {
  const hops = getHops(item, objects)
  const type = hops.some((hop) => 'blackhole' in hop) ? 'blackhole' : getRouteType(item)
  const protocol = getString(item, 'protocol') ?? ''
  const tos = getString(item, 'tos')
  return {
    vrf: vrf(getString(item, 'table') ?? 'main'),
    prefix,
    type,
    metric: getNumber(item, 'metric') ?? 0,
    origin: type === 'local' || (type === 'unicast' && protocol === 'kernel' && !hops.some(hasGateway)),
    protocol,
    nexthops: DISCARD_LABELS[type] ? [] : hops.map((hop) => formatHop(hop, tos)).sort(naturalCompare),
  }
}

/** iproute2 before 5.0 prints the type without a key. */
function getRouteType(item: JsonObject): string {
  return getString(item, 'type') ?? getString(item, '') ?? 'unicast'
}

function isLoopbackOrLinkLocal(dst: string): boolean {
  return dst.startsWith('127.') || dst === '::1' || /^fe[89ab][\da-f]:/i.test(dst)
}

function toPrefix(dst: string, kind: KernelObjectKind): string {
  if (dst === 'default') return kind === 'ipv4-route' ? '0.0.0.0/0' : '::/0'
  return dst.includes('/') ? dst : `${dst}/${kind === 'ipv4-route' ? 32 : 128}`
}

/**
 * Applies an event to the routes of one prefix. The kernel identifies a route by table, TOS and metric,
 * unless routes were appended. For appended IPv6 routes, an event can describe either the delta or the
 * remainder, so that case forces a dump. Deleting an unknown route is a no-op: the dump ran after its
 * removal.
 */
function applyRouteEvent(
  items: readonly JsonObject[],
  { kind, op, item }: KernelEvent,
): readonly JsonObject[] | undefined {
  const group = items.filter((entry) => getRouteIdentity(entry) === getRouteIdentity(item))
  const equal = group.find((entry) => getPaths(entry).join() === getPaths(item).join())
  const others = items.filter((entry) => entry !== equal)
  if (op === 'gone') {
    const paths = new Set(getPaths(item))
    const isPart =
      kind === 'ipv6-route' && group.some((entry) => getPaths(entry).some((path) => paths.has(path)))
    return equal || !isPart ? others : undefined
  }
  // The event does not say which of several routes was replaced.
  if (op === 'replaced')
    return group.length > 1 ? undefined : [...items.filter((entry) => !group.includes(entry)), item]
  if (equal || group.length === 0) return [...others, item]
  return kind === 'ipv4-route' ? [...items, item] : undefined
}

function getRouteIdentity(item: JsonObject): string {
  return ['table', 'tos', 'metric', 'from'].map((field) => String(item[field])).join(' ')
}

/** Returns a route's paths as comparable strings, without transient flags. */
function getPaths(item: JsonObject): string[] {
  const routeKind = `${getRouteType(item)} ${getString(item, 'protocol')}`
  return getHops(item, new Map())
    .map((hop) => `${routeKind} ${formatHop({ ...hop, flags: [] }, undefined)}`)
    .sort()
}

function hasGateway(hop: JsonObject): boolean {
  return 'gateway' in hop || 'via' in hop
}

/** Returns a route's inline next hops, or those of the nexthop object that it refers to. */
function getHops(item: JsonObject, objects: NexthopObjects): JsonObject[] {
  const multipath = getObjects(item, 'nexthops')
  if (multipath.length > 0) return multipath
  const id = getNumber(item, 'nhid')
  if (id === undefined || 'dev' in item || hasGateway(item)) return [item]
  return expandNexthopGroup(id, objects.has(id) ? objects : indexNexthopObjects([item], undefined))
}

/**
 * Formats a hop as `10.9.2.2: swp2` or `swp2`, with any attributes in parentheses: `10.9.2.2: swp2
 * (linkdown)`.
 */
function formatHop(hop: JsonObject, tos: string | undefined): string {
  const gateway = getString(hop, 'gateway') ?? getString(getObject(hop, 'via'), 'host')
  const weight = getNumber(hop, 'weight') ?? 1
  const notes: string[] = getStrings(hop, 'flags').filter((flag) => flag === 'dead' || flag === 'linkdown')
  if (weight !== 1) notes.push(`weight ${weight}`)
  notes.push(...formatEncap(hop))
  if (tos) notes.push(`tos ${tos}`)
  const target = [gateway, getString(hop, 'dev')].filter((part) => part !== undefined).join(': ')
  const id = getNumber(hop, 'id')
  const to = target || (id === undefined ? '' : `nexthop ${id}`)
  return notes.length > 0 ? `${to} (${notes.join(', ')})` : to
}

/** A next hop, parsed from an entry of a route's `nexthops` field. */
export interface Nexthop {
  /** Undefined for a directly connected route. */
  readonly gateway?: string
  readonly interface: string
  /** True if the kernel does not use this hop. */
  readonly isDead: boolean
  /** True if the hop applies only to packets with a specific TOS. */
  readonly isForTos: boolean
  /** The encapsulation, e.g. `encap mpls 100/200`. */
  readonly encap?: string
}

/** Returns undefined if the text does not name an interface. */
export function parseNexthop(text: string): Nexthop | undefined {
  const [, gateway, name, notes] = /^(?:(\S+): )?(\S+)(?: \((.+)\))?$/.exec(text) ?? []
  if (name === undefined) return undefined
  const attributes = notes?.split(', ') ?? []
  const encap = attributes.find((note) => note.startsWith('encap '))
  return {
    ...(gateway ? { gateway } : {}),
    interface: name,
    isDead: attributes.includes('dead'),
    isForTos: attributes.some((note) => note.startsWith('tos ')),
    ...(encap === undefined ? {} : { encap }),
  }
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

/**
 * Merges routes with the same key into one row with all their next hops, such as an IPv6 network connected on
 * two interfaces.
 */
function mergeRows(rows: readonly Row[]): Row[] {
  const byKey = Map.groupBy(rows, (row) => keys.map((field) => row[field]).join(' '))
  return [...byKey.values()].map((group) => ({
    ...group[0]!,
    origin: group.some((row) => row.origin === true),
    protocol: [...new Set(group.map((row) => String(row.protocol)))].sort().join(' '),
    nexthops: [...new Set(group.flatMap((row) => row.nexthops as readonly string[]))].sort(naturalCompare),
  }))
}

function createQuerySpec(family: 'ip' | 'ipv6', version: 4 | 6): TableQuerySpec {
  return {
    name: `${family}-routes`,
    usage: `show ${family} routes [<ip>|<ip/prefixlen>] [vrf <vrf>] [origin] ${TIME_ARGS_USAGE} [count] [json]`,
    summary: `IPv${version} routes that cover an address or match a prefix exactly; origin shows only local and connected routes`,
    columns: [
      fieldColumn('Origin', 'origin'),
      fieldColumn('VRF', 'vrf'),
      fieldColumn('Prefix', 'prefix'),
      hostnameColumn,
      nexthops,
      lastChangedColumn,
    ],
    filter: (args) => buildFilter(args, version),
  }
}

function buildFilter(args: QueryArguments, version: 4 | 6): (stored: StoredRow) => boolean {
  const prefix = parsePrefixArgument(args, version)
  const address = stringArgument(args, 'ip')
  const exact = address === undefined
  // The default route would match, although it is never used for such an address.
  if (!exact && isLoopbackOrLinkLocal(normalizeIp(address)))
    throw new Error(`${address} is a loopback or link-local address, which is never routed`)
  const vrf = createNameFilter(args, 'vrf')
  const separator = version === 4 ? '.' : ':'
  return ({ row }) =>
    String(row.prefix).includes(separator) &&
    vrf(row.vrf) &&
    (args.origin !== true || row.origin === true) &&
    (!prefix || matchesRoute(prefix, exact, String(row.prefix)))
}

function matchesRoute(wanted: IpPrefix, exact: boolean, text: string): boolean {
  const prefix = parsePrefix(text.split(' ')[0]!)
  return prefix !== undefined && containsPrefix(prefix, wanted) && (!exact || prefix.length === wanted.length)
}
