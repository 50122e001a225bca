/** Routes, and the neighbors of ARP and NDP. */

import { parsePrefix } from '../../base/text/net/ip.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { isLoopbackOrLinkLocal, routeTable } from '../../tables/l3/route.ts'
import { DEFAULT_VRF, type PartialRow } from '../readings.ts'
import { buildRows, formatNexthop, toSortedSet } from '../vendors/rows.ts'
import { type Fields, requireValue, toBoolean, toInteger, toIp, toMac, toText } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { countIpv6Addresses } from './addresses.ts'
import type { NxosOutputs } from './commands.ts'
import { listIpInterfaces } from './interfaces.ts'
import { listRows, requireRows, toInterfaceName } from './output.ts'
import { listKnownVnis } from './overlay.ts'

/** Such as `bgp` for `bgp-65001`. */
const getClient = (path: Fields) => toText(path.clientname)?.toLowerCase().split('-')[0]
const isOwn = (path: Fields) => getClient(path) === 'direct' || getClient(path) === 'local'

/** Returns a function that words a path of a route in a VRF. */
function createNexthopFormatter(outputs: NxosOutputs): (vrf: string, path: Fields) => string {
  const vnis = new Map(listKnownVnis(outputs).map(({ vrf, vni }) => [vrf, vni]))
  const routerMacs = new Map(
    listRows(outputs.nvePeers, 'nve_peers').map((row) => [toIp(row['peer-ip']), toMac(row['router-mac'])]),
  )
  return (vrf, path) => {
    const port = toInterfaceName(path.ifname)
    // The next hop of a connected route is the device's own address.
    if (isOwn(path)) return formatNexthop({ port })
    // An IPv6 route names its VTEP as `::ffff:10.0.0.1%default:IPv4`.
    const [address, zone] = toText(path.ipnexthop ?? path.ipv6nexthop)?.split('%') ?? []
    const gateway = toIp(address?.replace(/^0?::ffff:(?=\d+\.)|\/\d+$/gi, ''))
    const nexthopVrf = (toText(path['nexthop-vrf-name']) ?? zone)?.replace(/:IPv[46]$/, '') ?? vrf
    const isTunnel = /vxlan/i.test(toText(path.encap) ?? '')
    if (!gateway || (!isTunnel && (port || nexthopVrf === vrf))) return formatNexthop({ gateway, port })
    // A route that is leaked from another VRF looks the same, but its next hop is no VTEP.
    if (!isTunnel && !(nexthopVrf === DEFAULT_VRF && getClient(path) === 'bgp' && routerMacs.has(gateway)))
      return `${gateway} in VRF ${nexthopVrf}`
    const vni = toInteger(path.segid) || vnis.get(vrf)
    return formatNexthop({ vtep: gateway, vni, routerMac: routerMacs.get(gateway) })
  }
}

export function parseRoutes(outputs: NxosOutputs): ParsedRows {
  const entries = [outputs.routes, outputs.routes6 ?? {}]
    .flatMap((output) => requireRows(output, 'vrf'))
    .flatMap((vrf) => listRows(vrf, 'addrf', 'prefix').map((route) => [vrf['vrf-name-out'], route] as const))
  // A device that netq reaches has a route.
  requireValue(entries[0], 'routes')
  const formatPath = createNexthopFormatter(outputs)
  const toRow = ([name, route]: (typeof entries)[number]): PartialRow | [] => {
    const vrf = requireValue(toText(name), '"vrf-name-out"')
    const prefix = toText(route.ipprefix)?.replace(/^0::/, '::') ?? ''
    const { length } = requireValue(parsePrefix(prefix), '"ipprefix"')
    const address = prefix.split('/')[0]!
    if (isLoopbackOrLinkLocal(address)) return []
    const all = listRows(route, 'path')
    requireValue(all[0], '"ROW_path"')
    // Backup paths are listed too.
    const paths = all.filter(({ ubest }) => toBoolean(toText(ubest)?.toLowerCase()) !== false)
    if (paths.length === 0 || getClient(paths[0]!) === 'broadcast') return []
    const isDrop = paths.every(({ ifname }) => /^null0$/i.test(toText(ifname) ?? ''))
    const origin = !isDrop && paths.some(isOwn)
    const isLocal = origin && paths.every((path) => getClient(path) === 'local')
    return {
      vrf,
      prefix: `${toIp(address) ?? address}/${length}`,
      type: isDrop ? 'blackhole' : isLocal ? 'local' : 'unicast',
      metric: Math.min(...paths.map(({ metric }) => toInteger(metric) ?? 0)),
      origin,
      protocol: origin ? 'connected' : toSortedSet(paths.map(getClient))[0]?.replace('ospfv3', 'ospf'),
      nexthops: isDrop ? [] : toSortedSet(paths.map((path) => formatPath(vrf, path))),
    }
  }
  // What a missing IPv6 command hides counts as left out, so that the table does not look complete.
  return buildRows(routeTable, entries, toRow, outputs.routes6 ? 0 : countIpv6Addresses(outputs))
}

export function parseNeighbors(outputs: NxosOutputs): ParsedRows {
  const routed = [outputs.ipv6Interfaces, outputs.ipInterfaces].flatMap(listIpInterfaces)
  const vrfs = new Map(routed.map(({ name, vrf }) => [name, vrf]))
  const entries = [outputs.arp, outputs.ndp ?? {}]
    .flatMap((output) => requireRows(output, 'vrf', /_cnt$|^last_updated$/))
    .flatMap((vrf) =>
      [...listRows(vrf, 'adj'), ...listRows(vrf, 'afi', 'adj')].map(
        (row) => [toText(vrf['vrf-name-out']), row] as const,
      ),
    )
  const toRow = ([vrf, row]: (typeof entries)[number]) => {
    const ipAddress = requireValue(toIp(row['ip-addr-out'] ?? row['ipv6-addr']), 'address')
    const name = requireValue(toInterfaceName(row['intf-out']), '"intf-out"')
    const macAddress = toMac(row.mac)
    if (!macAddress) return []
    return {
      ...{ ipAddress, interface: name, macAddress },
      // `vrf all` puts every entry in a VRF of that name.
      vrf: vrfs.get(name) ?? (vrf === 'all' ? null : vrf),
      remote: /^nve/.test(toText(row['phy-intf']) ?? ''),
    }
  }
  return buildRows(neighborTable, entries, toRow, outputs.ndp ? 0 : countIpv6Addresses(outputs))
}
