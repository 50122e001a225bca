import { isManagementPort } from '../../base/text/net/management-port.ts'
import { type DestinationKey, toHostKey } from '../../network/expectations/baseline-keys.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import { toDrop } from '../../network/forwarding/path-outcomes.ts'
import type { Endpoints, FlowEndpoint, HostEndpoint } from '../../network/graph/endpoints.ts'
import type { NetworkPaths } from '../../network/graph/path-model.ts'
import { memoizeByIdentity } from '../../network/memo/identity-cache.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import { isPodBridge } from '../../tables/link/host-bridges.ts'
import { recallGatewayHops } from './gateway-hops.ts'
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

/** False for a management port, a bridge for pods, and the links of a router that has a loopback. */
export function standsForNode(
  { endpoints }: GatewayContext,
  host: HostEndpoint & Partial<AttachedHost>,
): boolean {
  const isManagement = isManagementPort(host.interface) && host.tenant === undefined
  if (isManagement || isPodBridge(host.interface)) return false
  return !listLoopbackOwners(endpoints).has(`${host.hostname} ${host.subnet.version}`)
}

/**
 * Checks the path from each host to its gateways. A gateway without an agent, as on most management networks,
 * is not checked.
 */
export function evaluateGateways(context: GatewayContext, hosts: readonly HostEndpoint[]): AttachedHost[] {
  const { network } = context
  const nextHops = new Map(hosts.map((host) => [host, recallGatewayHops(context.snapshot, host)]))
  const isMonitored = (ip: string) => network.findPortsByIp(ip).length > 0
  const usualGateways = new Map(
    hosts.flatMap((host) =>
      nextHops
        .get(host)!
        .flatMap(({ gateway = '' }) => (isMonitored(gateway) ? [[host.subnetText, gateway] as const] : [])),
    ),
  )
  const attached = hosts.flatMap((host) => {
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
  return assignRouterTenants(attached)
}

/** A router with only static routes counts as a host. Its addresses belong to the VRFs that it serves. */
function assignRouterTenants(hosts: readonly AttachedHost[]): AttachedHost[] {
  const toKey = ({ hostname, vrf }: FlowEndpoint) => `${hostname} ${vrf}`
  const gateways = hosts.flatMap((host) => host.gateways)
  const withVrfs = new Set(gateways.flatMap(({ hostname, vrf }) => (vrf === 'default' ? [] : hostname)))
  const served = new Set(gateways.filter(({ hostname }) => withVrfs.has(hostname)).map(toKey))
  return hosts.map((host) =>
    host.tenant === undefined && served.has(toKey(host)) ? { ...host, tenant: host.vrf } : host,
  )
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
