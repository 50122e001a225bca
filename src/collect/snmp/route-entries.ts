/** Reads the newest of the three route tables that a device fills. */

import {
  formatAddress,
  getHostLength,
  isIpv6,
  parseLastInetAddress,
  takeInetAddress,
  toArcs,
  toPrefixLength,
} from './ip-indexes.ts'
import { type Columns, defineColumns, MIB_2, type MibReader } from './mib-reader.ts'
import { toInteger, toIpv4 } from './values.ts'

const COUNT_SCALARS = { inet: `${MIB_2}.4.24.6.0`, cidr: `${MIB_2}.4.24.3.0` } as const
const INET_COLUMNS = defineColumns(`${MIB_2}.4.24.7.1`, { ifIndex: 7, type: 8, protocol: 9, metric: 12 })
const CIDR_COLUMNS = defineColumns(`${MIB_2}.4.24.4.1`, { ifIndex: 5, type: 6, protocol: 7, metric: 11 })
const OLD_COLUMNS = defineColumns(`${MIB_2}.4.21.1`, {
  ...{ ifIndex: 2, metric: 3, gateway: 7 },
  ...{ type: 8, protocol: 9, mask: 11 },
})
/** In the oldest table, 2 marks a deleted route, where the others mean `reject`. */
const OLD_INVALID_TYPE = 2

/** Walking an Internet table each minute would keep the device's processor busy. */
const MAX_ROUTES = 30_000

interface Destination {
  readonly network: string | undefined
  readonly length: number | undefined
  /** Empty or unspecified if there is none. */
  readonly gateway: string | undefined
}

/** One next hop of a route. */
export interface RouteEntry {
  readonly network: string
  readonly length: number
  readonly gateway: string
  /** 0 if the device does not report it. */
  readonly ifIndex: number
  readonly type: number | undefined
  readonly protocol: number | undefined
  readonly metric: number
}

/** Returns undefined for each malformed entry, and in place of the list if there are too many. */
export async function readRouteEntries(mib: MibReader): Promise<(RouteEntry | undefined)[] | undefined> {
  const counts = await mib.get(COUNT_SCALARS)
  for (const [count, { ifIndex }] of [
    [counts.inet, INET_COLUMNS],
    [counts.cidr, CIDR_COLUMNS],
  ] as const) {
    // Some agents give a huge count for a table that they lack.
    if ((toInteger(count) ?? 0) > MAX_ROUTES && (await mib.hasRows(ifIndex))) return undefined
  }
  const limit = { maxRows: MAX_ROUTES }
  const entries = parseEntries(await mib.walk(INET_COLUMNS, limit), parseInetIndex)
  if (entries.some((entry) => entry && !isIpv6(entry.network))) return entries
  const cidr = parseEntries(await mib.walk(CIDR_COLUMNS, limit), parseCidrIndex)
  const ipv4 = cidr.length > 0 ? cidr : parseOldEntries(await mib.walk(OLD_COLUMNS, limit))
  // An older table makes up for IPv4 entries that could not be decoded.
  return [...(ipv4.length > 0 ? entries.filter((entry) => entry !== undefined) : entries), ...ipv4]
}

function parseEntries(
  columns: Columns<typeof INET_COLUMNS>,
  parseDestination: (index: string) => Destination,
): (RouteEntry | undefined)[] {
  return [...columns.ifIndex].map(([index, value]) => {
    const { network, length, gateway } = parseDestination(index)
    const ifIndex = toInteger(value)
    if (!network || length === undefined || length > getHostLength(network)) return undefined
    if (gateway === undefined || ifIndex === undefined) return undefined
    const type = toInteger(columns.type.get(index))
    const protocol = toInteger(columns.protocol.get(index))
    // -1 means that the metric is unused.
    const metric = Math.max(0, toInteger(columns.metric.get(index)) ?? 0)
    return { network, length, gateway, ifIndex, type, protocol, metric }
  })
}

/** The index is the destination, its length, a policy OID with its length, and the next hop. */
function parseInetIndex(index: string): Destination {
  const arcs = toArcs(index)
  const { address, end = 0 } = takeInetAddress(arcs, 0) ?? {}
  const gateway = parseLastInetAddress(arcs, end + 2 + (arcs[end + 1] ?? 0))
  return { network: address, length: arcs[end], gateway }
}

/** The index is the destination, its mask, the type of service, and the next hop. */
function parseCidrIndex(index: string): Destination {
  const arcs = toArcs(index)
  const network = formatAddress(arcs.slice(0, 4))
  const mask = formatAddress(arcs.slice(4, 8))
  const gateway = formatAddress(arcs.slice(9))
  return { network, length: toPrefixLength(mask), gateway }
}

function parseOldEntries(columns: Columns<typeof OLD_COLUMNS>): (RouteEntry | undefined)[] {
  const entries = parseEntries(columns, (index) => ({
    network: formatAddress(toArcs(index).slice(0, 4)),
    length: toPrefixLength(toIpv4(columns.mask.get(index))),
    gateway: toIpv4(columns.gateway.get(index)),
  }))
  return entries.filter((entry) => entry?.type !== OLD_INVALID_TYPE)
}
