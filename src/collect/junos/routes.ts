/** Routes, and the neighbors of ARP and NDP. */

import { parsePrefix } from '../../base/text/net/ip.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { isLoopbackOrLinkLocal, routeTable } from '../../tables/l3/route.ts'
import type { PartialRow } from '../readings.ts'
import { buildRows, formatNexthop, toSortedSet } from '../vendors/rows.ts'
import { requireValue, toIp, toMac } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { routesIpv6 } from './addresses.ts'
import type { JunosOutputs } from './commands.ts'
import {
  getInteger,
  getText,
  hasElement,
  isIpv4Mapped,
  listElements,
  requireEntries,
  requireText,
} from './elements.ts'
import { indexInterfaces } from './interfaces.ts'
import { isRemoteUnit } from './switching.ts'
import { createVrfLookup, findTableVrf } from './vrfs.ts'

/** The next hops of EVPN routes, by VRF and prefix. */
type Tunnels = ReadonlyMap<string, readonly string[]>

/** By `nh-type`. */
const ROUTE_TYPES: ReadonlyMap<unknown, string> = new Map(
  Object.entries({ Local: 'local', Receive: 'local', Discard: 'blackhole', Reject: 'unreachable' }),
)
const PROTOCOLS: ReadonlyMap<string, string> = new Map(
  Object.entries({ direct: 'connected', evpn: 'bgp', ospf3: 'ospf', 'is-is': 'isis' }),
)
const MULTICAST = /^(2(2[4-9]|3\d)\.|ff[\da-f]{2}:)/

function readTunnels({ evpnPrefixes }: JunosOutputs): Tunnels {
  const tunnels = new Map<string, string[]>()
  for (const context of listElements(
    evpnPrefixes,
    'evpn-ip-prefix-database-information',
    'evpn-pfxdb-l3-context',
  ))
    for (const entry of listElements(context, 'evpn-pfxdb-evpn-ip-table', 'evpn-pfxdb-evpn-ip-entry')) {
      const key = `${getText(context, 'context-name')} ${getText(entry, 'entry-prefix')}`
      const hops = listElements(entry, 'evpn-pfxdb-evpn-ip-adv')
        .filter((path) => !/^(reject|inactive)/i.test(getText(path, 'adv-ip-route-status') ?? ''))
        .map((path) =>
          formatNexthop({
            vtep: toIp(getText(path, 'adv-bgp-nexthop')),
            vni: getInteger(path, 'adv-vni'),
            routerMac: toMac(getText(path, 'adv-router-mac')),
          }),
        )
      tunnels.set(key, [...(tunnels.get(key) ?? []), ...hops])
    }
  return tunnels
}

export function parseRoutes(outputs: JunosOutputs): ParsedRows | undefined {
  const tunnels = readTunnels(outputs)
  const entries = requireEntries(outputs.routes, 'route-information', 'route-table').flatMap((table) => {
    const vrf = findTableVrf(requireText(table, 'table-name'))
    return vrf ? listElements(table, 'rt').map((route) => ({ vrf, route })) : []
  })
  // A device that answers has at least a connected route.
  if (entries.length === 0) return undefined
  return buildRows(routeTable, entries, ({ vrf, route }) => toRouteRow(vrf, route, tunnels))
}

/** A labeled packet is not routed by the next router, so its next hop would mislead a trace. */
const toNexthop = (hop: unknown) =>
  formatNexthop(
    hasElement(hop, 'mpls-label') || hasElement(hop, 'lsp-name')
      ? {}
      : {
          gateway: toIp(getText(hop, 'to')),
          port: getText(hop, 'via') ?? getText(hop, 'nh-local-interface'),
        },
  )

function toRouteRow(vrf: string, route: unknown, tunnels: Tunnels): PartialRow | [] {
  // Some forms have the length in an element of its own.
  const text = requireText(route, 'rt-destination')
  const bits = getInteger(route, 'rt-prefix-length')
  const destination = text.includes('/') || bits === undefined ? text : `${text}/${bits}`
  const { length } = requireValue(parsePrefix(destination), 'prefix')
  const address = destination.split('/')[0]!
  if (isLoopbackOrLinkLocal(address) || MULTICAST.test(address) || isIpv4Mapped(address)) return []
  const paths = listElements(route, 'rt-entry')
  requireValue(paths[0], '"rt-entry"')
  const findPath = (tags: RegExp) => paths.find((path) => tags.test(getText(path, 'active-tag') ?? ''))
  // `@` is active only for routing, and `#` only for forwarding. `*` and `+` are both.
  const active = findPath(/[*+@]/) ?? findPath(/#/)
  if (!active) return []
  const forwarding = findPath(/#/) ?? active
  const protocol = requireText(active, 'protocol-name').toLowerCase()
  const type = ROUTE_TYPES.get(getText(forwarding, 'nh-type')) ?? 'unicast'
  const hops = listElements(forwarding, 'nh')
  // The next hops of a remote EVPN route are those of the underlay.
  const isTunneled = protocol === 'evpn' && hops.some((hop) => hasElement(hop, 'to'))
  const nexthops = isTunneled ? (tunnels.get(`${vrf} ${destination}`) ?? []) : hops.map(toNexthop)
  return {
    ...{ vrf, type, prefix: `${toIp(address) ?? address}/${length}` },
    metric: getInteger(active, 'metric') ?? getInteger(active, 'med') ?? 0,
    origin: type === 'local' || protocol === 'direct',
    protocol: PROTOCOLS.get(protocol) ?? protocol,
    nexthops: type === 'unicast' && nexthops.length === 0 ? [formatNexthop({})] : toSortedSet(nexthops),
  }
}

const ARP_ELEMENTS = ['ip-address', 'mac-address', 'interface-name'] as const
const NDP_ELEMENTS = [
  'ipv6-nd-neighbor-address',
  'ipv6-nd-neighbor-l2-address',
  'ipv6-nd-interface-name',
] as const

export function parseNeighbors(outputs: JunosOutputs): ParsedRows {
  const { arp, ndp } = outputs
  const getVrf = createVrfLookup(outputs.instances)
  const ipv6 = ndp === undefined ? [] : requireEntries(ndp, 'ipv6-nd-information', 'ipv6-nd-entry')
  const entries = [
    ...requireEntries(arp, 'arp-table-information', 'arp-table-entry').map(
      (one) => [one, ARP_ELEMENTS] as const,
    ),
    ...ipv6.map((one) => [one, NDP_ELEMENTS] as const),
  ]
  const toRow = ([entry, [ipKey, macKey, unitKey]]: (typeof entries)[number]) => {
    const ipAddress = requireValue(toIp(getText(entry, ipKey)), `"${ipKey}"`)
    // A VLAN interface is followed by the port: `irb.10 [xe-0/0/2.0]`.
    const [name = '', port = ''] = requireText(entry, unitKey).split(/\s*\[/)
    const macAddress = toMac(getText(entry, macKey))
    return macAddress
      ? { ipAddress, macAddress, interface: name, vrf: getVrf(name), remote: isRemoteUnit(port) }
      : []
  }
  // What the missing command hides counts as left out, so that the table does not look complete.
  const unread = ndp === undefined ? [...indexInterfaces(outputs).values()].filter(routesIpv6).length : 0
  return buildRows(neighborTable, entries, toRow, unread)
}
