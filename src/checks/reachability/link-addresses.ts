/**
 * Recognizes the loss of nothing but the addresses that routers have on their links.
 *
 * Example: r2 and r3 have only static routes, so they count as hosts, and their addresses in 10.0.46.0/31 as
 * endpoints. A discard route for that subnet fails the check. It costs no user a packet, as long as their
 * loopbacks and the hosts behind them are reached. Nor does a router's global address on a LAN whose hosts
 * route through its link-local one.
 */

import { isLinkLocal, isPointToPointSubnet } from '../../base/text/net/ip.ts'
import { formatPort } from '../../network/cabling/ports.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import { toRouterKey } from '../../network/expectations/baseline-keys.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import { type FlowEndpoint, findEndpoints } from '../../network/graph/endpoints.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import { memoizeByIdentity } from '../../network/memo/identity-cache.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { type FailedFlow, listDestinations } from './failed-pairs.ts'
import { recallGatewayHops } from './gateway-hops.ts'

const listLinkAddresses = memoizeByIdentity((snapshot: NetworkState): ReadonlySet<string> => {
  const { hosts, routers } = findEndpoints(snapshot)
  const baseline = Baseline.of(snapshot.baseline)
  const loopbacks = Map.groupBy(routers, ({ hostname }) => hostname)
  // A server may have an address on `lo` that nothing routes, as for direct server return.
  const reachesLoopback = (from: FlowEndpoint, to: FlowEndpoint) =>
    loopbacks
      .get(to.hostname)!
      .some(
        ({ ip }) =>
          getIpVersion(ip) === getIpVersion(to.ip) && baseline.getSources(toRouterKey(ip)).has(from.hostname),
      )
  const ports = hosts.filter(
    ({ hostname, subnetText }) => loopbacks.has(hostname) && isPointToPointSubnet(subnetText),
  )
  const links = [...Map.groupBy(ports, ({ subnetText }) => subnetText).values()].filter(
    ([a, b, further]) => a && b && !further && reachesLoopback(a, b) && reachesLoopback(b, a),
  )
  return new Set(links.flat().map(({ ip }) => ip))
})

/** By the address of a host: the addresses of its routers in its subnet that are not its next hop. */
const mapUnusedGateways = memoizeByIdentity((snapshot: NetworkState): ReadonlyMap<string, string[]> => {
  const { network, endpoints } = findPaths(snapshot)
  const hosts = endpoints.hosts.filter(({ subnet }) => subnet.version === 6)
  const byPort = new Map(hosts.map((host) => [`${formatPort(host)} ${host.subnetText}`, host.ip]))
  return new Map(
    hosts.map((host) => {
      const nextHops = recallGatewayHops(snapshot, host).map(({ gateway }) => gateway!)
      const ports = nextHops.every(isLinkLocal) ? nextHops.flatMap((ip) => network.findPortsByIp(ip)) : []
      return [host.ip, ports.flatMap((port) => byPort.get(`${formatPort(port)} ${host.subnetText}`) ?? [])]
    }),
  )
})

export function isLinkAddressLoss(snapshot: NetworkState, failed: FailedFlow): boolean {
  // A declared or learned flow shows that the address is in use.
  if (failed.flow) return false
  const addresses = listLinkAddresses(snapshot)
  const unused = mapUnusedGateways(snapshot)
  if (addresses.size === 0 && unused.size === 0) return false
  const isOnLink = ({ ip }: FlowEndpoint) => addresses.has(ip)
  const senders = failed.members.list().map((i) => failed.sources[i]!)
  const destinations = listDestinations(failed)
  const isUnusedBy = (host: FlowEndpoint, { ip }: FlowEndpoint) => unused.get(host.ip)?.includes(ip)
  return (
    destinations.every(isOnLink) ||
    senders.every(isOnLink) ||
    senders.every((from) => destinations.every((to) => isUnusedBy(from, to) || isUnusedBy(to, from)))
  )
}
