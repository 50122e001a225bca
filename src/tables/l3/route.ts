import { containsSubnet, type IpPrefix, normalizeIp, parsePrefix } from '../../base/text/net/ip.ts'
import { toColumns } from '../core/columns.ts'
import { formatVrfSuffix } from '../core/event-builder.ts'
import {
  COMMON_QUERY_USAGE,
  createNameFilter,
  getStringArgument,
  parsePrefixArgument,
} from '../core/filters.ts'
import { createIpIndex, formatNetwork } from '../core/ip-index.ts'
import type { Column, QueryArguments, StoredRow, Table, TableQuerySpec } from '../core/table.ts'

/** The Nexthops column text for routes that do not forward. */
export const DISCARD_ROUTE_LABELS: Readonly<Record<string, string>> = {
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
    const discardLabel = DISCARD_ROUTE_LABELS[String(row.type)]
    const to = discardLabel ?? (row.nexthops as readonly string[]).join(', ')
    const isDefaultMetric =
      DEFAULT_METRICS.includes(row.metric) || (!discardLabel && AUTOMATIC_METRICS.includes(row.metric))
    // Show an unusual metric, which distinguishes a fallback route from the active one.
    return isDefaultMetric ? to : `${to} (metric ${row.metric})`
  },
}

/**
 * Routes of all VRFs. `origin` marks local addresses and connected networks. A source-specific route keeps
 * its full prefix, e.g. `::/0 from 2001:db8::/48`, so that it is not mistaken for a default route. Multicast,
 * broadcast, anycast, 127.0.0.0/8, ::1 and fe80::/10 are excluded.
 */
export const routeTable: Table = {
  name: 'route',
  fields: ['vrf', 'prefix', 'type', 'metric', 'origin', 'protocol', 'nexthops'],
  types: { integer: ['metric'], boolean: ['origin'], list: ['nexthops'] },
  keys: ['vrf', 'prefix', 'type', 'metric'],
  isLarge: true,
  index: createIpIndex('prefix', 'networks'),
  shows: [createQuerySpec('ip', 4), createQuerySpec('ipv6', 6)],
  displayName: (row) => `${row.prefix}${formatVrfSuffix(String(row.vrf))}`,
}

/** Extracts the prefix from a route's row key (see `formatRowKey`). */
export function parseRouteKeyPrefix(key: string): string {
  const begin = key.indexOf(' ') + 1
  const end = key.indexOf(' ', begin)
  return key.slice(begin, end < 0 ? undefined : end)
}

/** Extracts what a route's row key shows. */
export function parseRouteKey(key: string): { vrf: string; type: string; version: 4 | 6; isHost: boolean } {
  const [vrf = '', prefix = '', type = ''] = key.split(' ', 3)
  const version = prefix.includes(':') ? 6 : 4
  return { vrf, type, version, isHost: prefix.endsWith(version === 4 ? '/32' : '/128') }
}

export function isLoopbackOrLinkLocal(dst: string): boolean {
  return dst.startsWith('127.') || dst === '::1' || /^fe[89ab][\da-f]:/i.test(dst)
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
  /** The route's own MTU, which overrides that of the interface. */
  readonly mtu?: number
  /** The TTL of the packets that the node itself sends by this route. It overrides the node's setting. */
  readonly hopLimit?: number
  /**
   * Set for a vendor's route through a VNI. `gateway` is then the VTEP, and `interface` describes the VNI.
   */
  readonly overlay?: { readonly vni: number; readonly routerMac: string | undefined }
}

/** Returns undefined if the text does not name an interface. */
export function parseNexthop(text: string): Nexthop | undefined {
  // An interface may be named `vtep` too.
  if (/^vtep [^(]/.test(text)) return parseOverlayNexthop(text)
  const [, gateway, name, notes] = /^(?:(\S+): )?(\S+)(?: \((.+)\))?$/.exec(text) ?? []
  if (name === undefined) return undefined
  const attributes = notes?.split(', ') ?? []
  const encap = attributes.find((note) => note.startsWith('encap '))
  const readNumber = (label: string) =>
    Number(attributes.find((note) => note.startsWith(`${label} `))?.slice(label.length))
  const mtu = readNumber('mtu')
  const hopLimit = readNumber('hoplimit')
  return {
    ...(gateway ? { gateway } : {}),
    interface: name,
    isDead: attributes.includes('dead') || attributes.includes('shadowed'),
    isForTos: attributes.some((note) => note.startsWith('tos ')),
    ...(encap === undefined ? {} : { encap }),
    ...(mtu > 0 ? { mtu } : {}),
    ...(hopLimit > 0 ? { hopLimit } : {}),
  }
}

function parseOverlayNexthop(text: string): Nexthop | undefined {
  const [, gateway, way, vni, routerMac] = /^vtep (\S+) (vni (\d+)(?: rmac (\S+))?)$/.exec(text) ?? []
  if (gateway === undefined) return undefined
  return {
    gateway,
    interface: way!,
    isDead: false,
    isForTos: false,
    overlay: { vni: Number(vni), routerMac },
  }
}

function createQuerySpec(family: 'ip' | 'ipv6', version: 4 | 6): TableQuerySpec {
  return {
    name: `${family}-routes`,
    usage: `show ${family} routes [<ip>|<ip/prefixlen>] [vrf <vrf>] [origin] ${COMMON_QUERY_USAGE}`,
    summary: `IPv${version} routes that cover an address or match a prefix exactly; origin shows only local and connected routes`,
    columns: toColumns('Origin', 'VRF', 'Prefix', 'Hostname', nexthops, 'Last Changed'),
    filter: (args) => buildFilter(args, version),
    lookup: (args) => listMatchingNetworks(args, version),
    groupArguments: ['vrf'],
  }
}

/** A prefix matches only its own network, and an address every network that covers it. */
function listMatchingNetworks(args: QueryArguments, version: 4 | 6): string[] | undefined {
  const prefix = parsePrefixArgument(args, version)
  if (!prefix) return undefined
  if (getStringArgument(args, 'ip') === undefined) return [formatNetwork(prefix)]
  return Array.from({ length: prefix.length + 1 }, (_, length) => formatNetwork({ ...prefix, length }))
}

function buildFilter(args: QueryArguments, version: 4 | 6): (stored: StoredRow) => boolean {
  const prefix = parsePrefixArgument(args, version)
  const address = getStringArgument(args, 'ip')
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
  return prefix !== undefined && containsSubnet(prefix, wanted) && (!exact || prefix.length === wanted.length)
}
