/** Routes, and the neighbors of ARP and NDP. */

import { parsePrefix } from '../../base/text/net/ip.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { isLoopbackOrLinkLocal, routeTable } from '../../tables/l3/route.ts'
import { DEFAULT_VRF, type PartialRow } from '../readings.ts'
import { buildRows, formatNexthop, toSortedSet } from '../vendors/rows.ts'
import {
  getAt,
  requireObject,
  requireValue,
  toBoolean,
  toEntries,
  toInteger,
  toIp,
  toList,
  toMac,
  toObject,
  toText,
} from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { routesIpv6 } from './addresses.ts'
import type { EosOutputs } from './commands.ts'
import { listKnownInterfaces, toInterfaceName } from './interfaces.ts'

/** Some releases print the default VRF's `key` at the top level. */
function listVrfs(output: unknown, key: string): [string, unknown][] {
  if (output === undefined) return []
  return getAt(output, key) ? [[DEFAULT_VRF, output]] : toEntries(requireObject(output, 'vrfs'))
}

/** What a missing IPv6 command hides counts as left out, so that the table does not look complete. */
const countUnreadIpv6 = (outputs: EosOutputs, output: unknown) =>
  output === undefined ? listKnownInterfaces(outputs).filter(routesIpv6).length : 0

const PROTOCOLS: readonly (readonly [RegExp, string])[] = [
  [/bgp/i, 'bgp'],
  [/ospf/i, 'ospf'],
  [/is-?is/i, 'isis'],
  [/static|^dropRoute$/i, 'static'],
]

export function parseRoutes(outputs: EosOutputs): ParsedRows {
  const entries = [outputs.routes, outputs.routes6]
    .flatMap((output) => listVrfs(output, 'routes'))
    .flatMap(([vrf, entry]) =>
      toEntries(requireObject(entry, 'routes')).map((route) => [vrf, ...route] as const),
    )
  // Rows that are left out would stop IPv4 traces too. The model treats absent IPv6 routes as unknown.
  return buildRows(routeTable, entries, (entry) => toRouteRow(...entry))
}

function toRouteRow(vrf: string, prefix: string, entry: unknown): PartialRow | [] {
  const { length } = requireValue(parsePrefix(prefix), 'prefix')
  const address = prefix.split('/')[0]!
  const route = toObject(entry)
  const kind = requireValue(toText(route.routeType), '"routeType"')
  if (kind === 'martian' || isLoopbackOrLinkLocal(address)) return []
  const hops = toList(route.vias).map((via) => {
    const { nexthopAddr, interface: port, vtepAddr, vni, routerMac } = toObject(via)
    return {
      ...{ gateway: toIp(nexthopAddr), port: toInterfaceName(port) },
      ...{ vtep: toIp(vtepAddr), vni: toInteger(vni), routerMac: toMac(routerMac) },
    }
  })
  const isDrop =
    route.routeAction === 'drop' || (hops.length > 0 && hops.every(({ port }) => port === 'Null0'))
  return {
    vrf,
    prefix: `${toIp(address) ?? address}/${length}`,
    type: isDrop ? 'blackhole' : 'unicast',
    metric: toInteger(route.metric) ?? 0,
    // `directlyConnected` is also true for an aggregate and for an unnumbered OSPF neighbor.
    origin: kind === 'connected' && !toBoolean(route.routeLeaked),
    protocol: PROTOCOLS.find(([pattern]) => pattern.test(kind))?.[1] ?? kind.toLowerCase(),
    nexthops: isDrop ? [] : toSortedSet((hops.length > 0 ? hops : [{}]).map(formatNexthop)),
  }
}

export function parseNeighbors(outputs: EosOutputs): ParsedRows {
  const list = (output: unknown, key: string) =>
    listVrfs(output, key).flatMap(([vrf, entry]) =>
      toList(getAt(entry, key)).map((one) => [vrf, one] as const),
    )
  const entries = [...list(outputs.arp, 'ipV4Neighbors'), ...list(outputs.ndp, 'ipV6Neighbors')]
  const toRow = ([vrf, entry]: (typeof entries)[number]) => {
    const fields = toObject(entry)
    const ipAddress = requireValue(toIp(fields.address), '"address"')
    // A VLAN interface is followed by the port: `Vlan10, Port-Channel3`.
    const [name, port] = requireValue(toText(fields.interface), '"interface"').split(',').map(toInterfaceName)
    const macAddress = toMac(fields.hwAddress)
    return macAddress
      ? { ipAddress, interface: name, macAddress, vrf, remote: /^Vxlan/.test(port ?? '') }
      : []
  }
  return buildRows(neighborTable, entries, toRow, countUnreadIpv6(outputs, outputs.ndp))
}
