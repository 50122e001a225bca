import { containsSubnet, type IpPrefix, isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import { isManagementPort } from '../../base/text/net/management-port.ts'
import { type DestinationKey, toHostKey } from '../../network/expectations/baseline-keys.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import { toDrop } from '../../network/forwarding/path-outcomes.ts'
import type { Endpoints, FlowEndpoint, HostEndpoint } from '../../network/graph/endpoints.ts'
import type { NetworkPaths } from '../../network/graph/path-model.ts'
import { IdentityCache, memoizeByIdentity } from '../../network/memo/identity-cache.ts'
import { memoizeByHost } from '../../network/state/host-memo.ts'
import { toListItems } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { type Nexthop, parseNexthop, routeTable } from '../../tables/l3/route.ts'
import { wireguardTable } from '../../tables/l3/wireguard.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { PairContext } from './pair-context.ts'

/** A host endpoint whose subnet is served by the monitored network. */
export interface AttachedHost extends HostEndpoint {
  /** The gateways that its packets reach: one node for each switch of an MLAG pair. */
  readonly gateways: readonly FlowEndpoint[]
  /** The gateways' VRF; undefined if it has no monitored gateway. */
  readonly tenant: string | undefined
}

type GatewayContext = NetworkPaths & Pick<PairContext, 'snapshot' | 'baseline' | 'tally'>

export const toEndpointKey = (host: HostEndpoint): DestinationKey<'host'> =>
  toHostKey(host.hostname, host.interface, host.subnetText)

/** Returns `<hostname> <IP version>` for each main loopback. */
const listLoopbackOwners = memoizeByIdentity(({ routers }: Endpoints): ReadonlySet<string> => {
  const primaries = routers.filter(({ isPrimary }) => isPrimary)
  return new Set(primaries.map(({ hostname, ip }) => `${hostname} ${getIpVersion(ip)}`))
})

/** False for a management port, and for the links of a router that has a loopback. */
export function standsForNode(
  { endpoints }: GatewayContext,
  host: HostEndpoint & Partial<AttachedHost>,
): boolean {
  const isManagement = isManagementPort(host.interface) && host.tenant === undefined
  return !isManagement && !listLoopbackOwners(endpoints).has(`${host.hostname} ${host.subnet.version}`)
}

/**
 * Checks the path from each host to its gateways. A gateway without an agent, as on most management networks,
 * is not checked.
 */
export function evaluateGateways(context: GatewayContext, hosts: readonly HostEndpoint[]): AttachedHost[] {
  const { network } = context
  const nextHops = new Map(hosts.map((host) => [host, recallGatewayHops(context, host)]))
  const isMonitored = (ip: string) => network.findPortsByIp(ip).length > 0
  const usualGateways = new Map(
    hosts.flatMap((host) =>
      nextHops
        .get(host)!
        .flatMap(({ gateway = '' }) => (isMonitored(gateway) ? [[host.subnetText, gateway] as const] : [])),
    ),
  )
  return hosts.flatMap((host) => {
    const gateways = nextHops
      .get(host)!
      .flatMap((hop) => evaluateGateway(context, host, hop, usualGateways.get(host.subnetText)))
    const owners = nextHops.get(host)!.flatMap(({ gateway = '' }) => network.findPortsByIp(gateway))
    const tenant = gateways[0]?.vrf ?? owners.map((port) => network.findInterface(port)?.vrf).find(Boolean)
    const isCabled = () =>
      network.cabling.listPeersBelow(host).some(({ hostname }) => network.resolveHost(hostname))
    const hasWorked = () =>
      context.baseline
        .getSources(toEndpointKey(host))
        .values()
        .some((one) => typeof one !== 'string' && one.kind === 'host')
    return tenant !== undefined || isCabled() || hasWorked() ? { ...host, gateways, tenant } : []
  })
}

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

function recallGatewayHops(context: GatewayContext, host: HostEndpoint): Nexthop[] {
  const memory = getGatewayMemory(context.snapshot, host.hostname)
  return memory.get(host, () => listGatewayHops(context, host))
}

function listGatewayHops({ snapshot }: GatewayContext, host: HostEndpoint): Nexthop[] {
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

/**
 * Returns the gateways that a next hop reaches.
 * @param usual a monitored gateway that hosts in this subnet use
 */
function evaluateGateway(
  context: GatewayContext,
  host: HostEndpoint,
  hop: Nexthop,
  usual: string | undefined,
): FlowEndpoint[] {
  const { network, hops, tally } = context
  const { nodes } = context.graphs
  const { hostname, vrf } = host
  const ip = hop.gateway!
  if (nodes.getFacts(nodes.getNode(hostname)).blocker) return []
  const results = hops.resolve({ hostname, vrf }, hop, ip)
  const stops = results.filter((result) => 'stop' in result)
  const destination = { hostname, vrf, ip }
  if (network.findPortsByIp(ip).length > 0) {
    tally.countPairs(hostname, 1)
    for (const end of stops) if (!end.stop.isLinkGap) tally.addPair(end, host, destination)
    return results.flatMap((result) =>
      'stop' in result ? [] : { hostname: result.hostname, vrf: result.vrf, ip },
    )
  }
  if (usual !== undefined && stops.some(({ stop }) => stop.reason.code === 'no-neighbor')) {
    tally.countPairs(hostname, 1)
    const stop = toDrop('gateway-unknown', { hostname, interface: hop.interface, ip, usual })
    tally.addPair({ hostname, stop }, host, destination)
  }
  return []
}
