import { containsSubnet, type IpPrefix, isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import type { HostEndpoint } from '../../network/graph/endpoints.ts'
import { IdentityCache } from '../../network/memo/identity-cache.ts'
import { memoizeByHost } from '../../network/state/host-memo.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { toListItems } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { type Nexthop, parseNexthop, routeTable } from '../../tables/l3/route.ts'
import { wireguardTable } from '../../tables/l3/wireguard.ts'
import { linkTable } from '../../tables/link/link.ts'

const listBestRoutes = memoizeByHost([routeTable], (snapshot, hostname) => {
  const routes = snapshot.rows(routeTable, hostname) ?? []
  // A backup route carries no packets, so its gateway need not even be resolved.
  return [...Map.groupBy(routes, ({ row }) => `${row.vrf} ${row.prefix}`).values()].map((rivals) =>
    rivals.reduce((a, b) => (Number(b.row.metric) < Number(a.row.metric) ? b : a)),
  )
})

const getGatewayMemory = memoizeByHost(
  [routeTable, addressTable, linkTable, wireguardTable],
  () => new IdentityCache<HostEndpoint, Nexthop[]>(),
)

/** Returns the next hops that a host uses in its subnet. */
export function recallGatewayHops(snapshot: NetworkState, host: HostEndpoint): Nexthop[] {
  return getGatewayMemory(snapshot, host.hostname).get(host, () => listGatewayHops(snapshot, host))
}

function listGatewayHops(snapshot: NetworkState, host: HostEndpoint): Nexthop[] {
  // WireGuard ignores the gateway, and its subnet is not one segment.
  if (snapshot.findRows(wireguardTable, host.hostname, 'interface', host.interface).length > 0) return []
  const best = listBestRoutes(snapshot, host.hostname).filter(
    ({ row }) => getIpVersion(String(row.prefix)) === host.subnet.version,
  )
  const hops = best.flatMap(({ row }) =>
    toListItems(row.nexthops).flatMap((text) => parseNexthop(text) ?? []),
  )
  // A gateway outside all subnets of an Ethernet interface, as with `onlink`, serves each of them.
  const isOnLink = (gateway: IpPrefix) =>
    gateway.version === host.subnet.version &&
    Boolean(snapshot.findLink(host.hostname, host.interface)?.macAddress) &&
    !snapshot.findRows(addressTable, host.hostname, 'interface', host.interface).some(({ row }) => {
      const subnet = parsePrefix(String(row.address))
      return subnet !== undefined && containsSubnet(subnet, gateway)
    })
  const isOwn = ({ gateway = '', interface: name, isDead }: Nexthop) => {
    const address = parsePrefix(gateway)
    return (
      address &&
      name === host.interface &&
      !isDead &&
      (isLinkLocal(gateway) || containsSubnet(host.subnet, address) || isOnLink(address))
    )
  }
  return [...new Map(hops.filter(isOwn).map((hop) => [hop.gateway, hop])).values()]
}
