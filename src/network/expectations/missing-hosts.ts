import { isLinkLocal } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import { type Endpoints, findEndpoints, listInterfaceSubnets } from '../graph/endpoints.ts'
import { memoizeByIdentity } from '../memo/identity-cache.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Baseline } from './baseline.ts'
import { type BaselineSource, type DestinationKey, toHostKey, toPlainSource } from './baseline-keys.ts'

/** An interface or loopback that has lost its address and has no other, or its subnet and its gateway. */
export interface MissingHost {
  readonly key: DestinationKey<'host' | 'router'>
  readonly hostname: string
  readonly interface: string
  readonly ip: string
  readonly sources: ReadonlySet<BaselineSource>
  readonly hasAddress: boolean
}

export const listMissingHosts = (...args: Parameters<typeof listMissingInterfaces>): MissingHost[] => [
  ...listMissingInterfaces(...args),
  ...listMissingLoopbacks(...args),
]

/** A static route outlives the loopback that it leads to, so no lost route shows that the address is gone. */
function listMissingLoopbacks(
  snapshot: NetworkState,
  network: ForwardingView,
  baseline: Baseline,
): MissingHost[] {
  return baseline.list('router').flatMap(([key, { sources, origins }]) => {
    const { ip } = key
    const hostname = origins[0]!
    if (origins.length !== 1 || network.mayOwnAddress(ip) || snapshot.isPolled(hostname)) return []
    if (!snapshot.rows(addressTable, hostname) || hasAddressLike(snapshot, hostname, 'lo', ip)) return []
    const hasStaticRoute = (source: BaselineSource) => {
      if (typeof source !== 'string' || source === hostname) return false
      const route = network.getRoutes(source)?.lookUp('default', ip)
      return route?.prefix.isHost && route.action.type === 'unicast' && !route.action.isLearned
    }
    return sources.values().some(hasStaticRoute)
      ? { key, hostname, interface: 'lo', ip, sources, hasAddress: false }
      : []
  })
}

/** True if an interface has a global address of the same IP version. */
function hasAddressLike(snapshot: NetworkState, hostname: string, port: string, ip: string): boolean {
  return snapshot
    .findRows(addressTable, hostname, 'interface', port)
    .some(({ row }) => getIpVersion(`${row.address}`) === getIpVersion(ip) && !isLinkLocal(`${row.address}`))
}

const listHostKeys = memoizeByIdentity(
  ({ hosts }: Endpoints) =>
    new Set(hosts.map((host) => toHostKey(host.hostname, host.interface, host.subnetText))),
)

/** Leaves out the hosts whose interface was deleted, and those whose address has moved. */
function listMissingInterfaces(
  snapshot: NetworkState,
  network: ForwardingView,
  baseline: Baseline,
): MissingHost[] {
  const present = listHostKeys(findEndpoints(snapshot))
  return baseline.list('host').flatMap(([key, { sources, address: ip }]) => {
    if (present.has(key) || ip === undefined || sources.size < 2) return []
    const { hostname, interface: port } = key
    if (!snapshot.findLink(hostname, port) || !snapshot.rows(addressTable, hostname)) return []
    const hasAddress = hasAddressLike(snapshot, hostname, port, ip)
    const isMissing = hasAddress
      ? !listInterfaceSubnets(snapshot, hostname, port).includes(key.subnet) &&
        hasLostGateway(network, key, sources)
      : network.findPortsByIp(ip).length === 0
    return isMissing ? { key, hostname, interface: port, ip, sources, hasAddress } : []
  })
}

/** The kernel deletes a default route with the last address, and the new subnet has no pairs yet. */
function hasLostGateway(
  network: ForwardingView,
  { hostname, subnet }: DestinationKey<'host'>,
  sources: ReadonlySet<BaselineSource>,
): boolean {
  const wasRouted = sources
    .values()
    .map(toPlainSource)
    .some((one) => typeof one === 'string' || (one.kind === 'host' && one.subnet !== subnet))
  const hops = network
    .getRoutes(hostname)
    ?.listGatewayActions()
    .flatMap(({ nextHops }) => nextHops)
  const isGateway = (hop: Nexthop | undefined) =>
    hop?.gateway && getIpVersion(hop.gateway) === getIpVersion(subnet)
  return wasRouted && hops?.some(isGateway) === false
}
