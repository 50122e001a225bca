/** The routes and addresses that come and go with pods and services. The flows of the services watch them. */

import { formatIp, parsePrefix } from '../../../base/text/net/ip.ts'
import { addressTable } from '../../../tables/l3/address.ts'
import { listHostOnlyBridges } from '../../../tables/link/host-bridges.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { bgpDetailsTable } from '../../../tables/routing/bgp.ts'
import { ospfTable } from '../../../tables/routing/ospf.ts'
import type { RoutePrefix } from '../../forwarding/route-registry.ts'
import { findEndpoints, findSubnetOwners, listInterfaceSubnets } from '../../graph/endpoints.ts'
import { findPaths } from '../../graph/path-model.ts'
import { memoizeByIdentity } from '../../memo/identity-cache.ts'
import type { NetworkState } from '../../state/network-state.ts'
import { type DestinationKey, toAddressKey, toRouteKey, toRouterKey } from '../baseline-keys.ts'
import { SortedPrefixes } from '../intent/prefix-samples.ts'
import { isUsable } from '../route-holdings.ts'
import { findClusters, type KubeClusters } from './clusters.ts'

const indexEndpoints = memoizeByIdentity(
  ({ services }: KubeClusters) =>
    new SortedPrefixes(services.flatMap(({ endpoints }) => endpoints.map((ip) => parsePrefix(ip)!))),
)

/**
 * True for a prefix of Kubernetes nodes that has no pod to lose, as after a drain: its bridge has no carrier,
 * or no service has an endpoint in it that its node still routes.
 */
export function isIdlePodPrefix(
  snapshot: NetworkState,
  prefix: RoutePrefix,
  origins: readonly string[],
): boolean {
  const clusters = findClusters(snapshot)
  if (prefix.isHost || prefix.length === 0 || origins.length === 0) return false
  if (!origins.every((name) => clusters.nodes.has(name) && snapshot.rows(addressTable, name))) return false
  const ports = (findSubnetOwners(snapshot).get(prefix.text) ?? []).flatMap((hostname) => {
    const links = (snapshot.rows(linkTable, hostname) ?? []).map(({ row }) => row)
    const bridges = listHostOnlyBridges(links)
    return links
      .filter((link) =>
        listInterfaceSubnets(snapshot, hostname, String(link.interface)).includes(prefix.text),
      )
      .map((link) => ({
        isForPods: clusters.nodes.has(hostname) && bridges.has(String(link.interface)),
        isEmpty: link.state !== 'up' && link.adminState === 'up',
      }))
  })
  if (ports.some(({ isForPods }) => !isForPods)) return false
  if (ports.length > 0 && ports.every(({ isEmpty }) => isEmpty)) return true
  const pods = [...indexEndpoints(clusters).listWithin(prefix)].map(formatIp)
  // A pod's host route goes before the rules of kube-proxy are read again.
  const isDiscarded = (ip: string) =>
    origins.every((name) => {
      const route = findPaths(snapshot).network.getRoutes(name)?.lookUp('default', ip)
      return route !== undefined && !isUsable(route.action)
    })
  return pods.every(isDiscarded)
}

/** Lists the keys under which a service address would be expected if a node has it on an interface. */
export function listServiceAddressKeys(snapshot: NetworkState, vrfs: readonly string[]): DestinationKey[] {
  const { services, nodes } = findClusters(snapshot)
  const { routers, furtherAddresses } = findEndpoints(snapshot)
  const held = new Set(
    [...routers, ...furtherAddresses].flatMap((one) => (nodes.has(one.hostname) ? one.ip : [])),
  )
  // A service may also use the node's own address.
  for (const table of [bgpDetailsTable, ospfTable])
    for (const { row } of snapshot.allRows(table)) held.delete(String(row.routerId))
  return services
    .flatMap(({ addresses }) => addresses.filter(({ ip }) => held.has(ip)))
    .flatMap(({ ip }) => [
      toRouterKey(ip),
      ...vrfs.flatMap((vrf) => [toAddressKey(vrf, ip), toRouteKey(vrf, `${ip}/${parsePrefix(ip)!.length}`)]),
    ])
}
