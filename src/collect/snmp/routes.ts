/** Turns the entries of a route table into rows. */

import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatIp, toNetworkAddress } from '../../base/text/net/ip.ts'
import { isLoopbackOrLinkLocal, routeTable } from '../../tables/l3/route.ts'
import type { TableReading } from '../driver.ts'
import { DEFAULT_VRF, NOT_PROVIDED, toReading } from '../readings.ts'
import { type DeviceAddresses, findConnectedAddress } from './addresses.ts'
import type { InterfaceDirectory } from './interfaces.ts'
import { getHostLength, isIpv6, isLoopback, isMulticastOrBroadcast, isUnspecified } from './ip-indexes.ts'
import type { RouteEntry } from './route-entries.ts'

const ROUTE_TYPES = { reject: 2, local: 3, remote: 4, blackhole: 5 } as const
const LOCAL_PROTOCOL = 2
/** By IANAipRouteProtocol. */
const PROTOCOLS: Readonly<Record<number, string>> = {
  ...{ 3: 'static', 4: 'redirect', 8: 'rip', 9: 'isis' },
  ...{ 13: 'ospf', 14: 'bgp', 16: 'eigrp', 19: 'dhcp' },
}
const NULL_INTERFACE_NAME = /^(null|nu) ?0$/i
/** The metric of the IPv6 networks that Linux connects by itself. */
const LINUX_CONNECTED_METRIC = 256

interface RouteHop {
  readonly prefix: string
  readonly type: string
  readonly metric: number
  readonly origin: boolean
  readonly protocol: string | undefined
  /** Undefined for a route that discards. */
  readonly nexthop: string | undefined
}

export function toRouteReading(
  entries: readonly (RouteEntry | undefined)[],
  directory: InterfaceDirectory,
  addresses: DeviceAddresses,
): TableReading {
  const valid = entries.filter((entry) => entry !== undefined)
  const networks = listConnectedNetworks(addresses)
  const leftOut = entries.length - valid.length
  if (leftOut === 0 && hidesRoutes(valid, networks, addresses)) return NOT_PROVIDED
  const toHop = createHopParser(directory, addresses, networks)
  const hops = valid.flatMap((entry) => toHop(entry) ?? [])
  const groups = Map.groupBy(hops, ({ prefix, type, metric }) => `${prefix} ${type} ${metric}`)
  const rows = [...groups.values()].map((group) => ({
    ...group[0]!,
    vrf: DEFAULT_VRF,
    origin: group.some(({ origin }) => origin),
    protocol: [...new Set(group.flatMap(({ protocol }) => protocol ?? []))].sort().join(' ') || null,
    nexthops: [...new Set(group.flatMap(({ nexthop }) => nexthop ?? []))].sort(naturalCompare),
  }))
  return toReading(routeTable, rows, leftOut)
}

/** Determines for each connected network whether one of its interfaces is up. */
function listConnectedNetworks({ list }: DeviceAddresses): Map<string, boolean> {
  const networks = new Map<string, boolean>()
  for (const { subnet, owner } of list) {
    const prefix = `${formatIp({ ...subnet, bits: toNetworkAddress(subnet) })}/${subnet.length}`
    networks.set(prefix, owner.wasUp || networks.get(prefix) === true)
  }
  return networks
}

/**
 * A table without any of the connected networks is only a part, such as SONiC's with its default route. A
 * trace would take that for "no route".
 */
function hidesRoutes(
  entries: readonly RouteEntry[],
  networks: ReadonlyMap<string, boolean>,
  { isListed, leftOut }: DeviceAddresses,
): boolean {
  const up = [...networks.keys()].filter((network) => networks.get(network))
  if (entries.length === 0) return !isListed || leftOut > 0 || up.some((network) => !isIpv6(network))
  const live = new Set(up.filter((network) => !isIpv6(network) && !network.endsWith('/32')))
  return live.size > 0 && !entries.some(({ network, length }) => live.has(`${network}/${length}`))
}

/** The parser returns undefined for the routes that the table excludes. */
function createHopParser(
  { byIndex, isLinux }: InterfaceDirectory,
  addresses: DeviceAddresses,
  networks: ReadonlyMap<string, boolean>,
): (entry: RouteEntry) => RouteHop | undefined {
  const owners = new Map(addresses.list.map(({ address, owner }) => [address, owner.name]))
  const portsByGateway = new Map<string, string | undefined>()
  const findPort = (gateway: string) => {
    if (!portsByGateway.has(gateway))
      portsByGateway.set(gateway, findConnectedAddress(addresses, gateway)?.owner.name)
    return portsByGateway.get(gateway)
  }
  return (entry) => {
    const { network, length, metric } = entry
    const isHost = length === getHostLength(network)
    if (isLoopbackOrLinkLocal(network) || (length >= 4 && isMulticastOrBroadcast(network))) return undefined
    const prefix = `${network}/${length}`
    const listedPort = addresses.unlisted.has(String(entry.ifIndex))
      ? undefined
      : byIndex.get(String(entry.ifIndex))?.name
    // A connected route often has the device's own address as its next hop.
    const isDirect = isUnspecified(entry.gateway) || isLoopback(entry.gateway) || owners.has(entry.gateway)
    const protocol = PROTOCOLS[entry.protocol ?? 0]
    const hop = { prefix, type: 'unicast', metric, origin: false, protocol, nexthop: undefined }
    const origin = { origin: true, protocol: isLinux ? 'kernel' : 'connected' }

    const isOwn = isHost && isDirect && owners.has(network)
    if (isOwn && (!isLinux || (isIpv6(network) && metric !== LINUX_CONNECTED_METRIC)))
      return { ...hop, ...origin, type: 'local', nexthop: owners.get(network) }
    // Linux lists the anycast address of each IPv6 network too.
    if (isLinux && isHost && isDirect && isIpv6(network) && metric === 0) return undefined
    if (entry.type === ROUTE_TYPES.blackhole || NULL_INTERFACE_NAME.test(listedPort ?? ''))
      return { ...hop, type: 'blackhole' }
    if (entry.type === ROUTE_TYPES.reject) return { ...hop, type: 'unreachable' }
    // snmpd does not tell the kinds of discarding routes apart.
    if (isLinux && isDirect && entry.ifIndex === 0) return { ...hop, type: 'blackhole' }

    // A hop without an interface is worded so that a trace stops there, as unknown.
    const port = listedPort ?? (isDirect ? owners.get(entry.gateway) : findPort(entry.gateway))
    if (!isDirect) return { ...hop, nexthop: port ? `${entry.gateway}: ${port}` : `via ${entry.gateway}` }
    // Nor does it show the IPv6 gateway of an IPv4 route.
    if (isLinux && entry.type === ROUTE_TYPES.remote && !networks.has(prefix))
      return { ...hop, nexthop: `unreported gateway on ${port}` }
    const isLocalProtocol = !isLinux && entry.protocol === LOCAL_PROTOCOL && entry.type === ROUTE_TYPES.local
    const isConnected = protocol === undefined && (networks.has(prefix) || (isLocalProtocol && !isHost))
    return { ...hop, ...(isConnected && origin), nexthop: port ?? 'interface not reported' }
  }
}
