/**
 * Recognizes the loss of nothing but the addresses on a link between two routers.
 *
 * Example: r2 and r3 have only static routes, so they count as hosts, and their addresses in 10.0.46.0/31 as
 * endpoints. A discard route for that subnet fails the check. It costs no user a packet, as long as their
 * loopbacks and the hosts behind them are reached.
 */

import { isPointToPointSubnet } from '../../base/text/net/ip.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import { toRouterKey } from '../../network/expectations/baseline-keys.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import { type FlowEndpoint, findEndpoints } from '../../network/graph/endpoints.ts'
import { memoizeByIdentity } from '../../network/memo/identity-cache.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { type FailedFlow, listDestinations } from './failed-pairs.ts'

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

export function isLinkAddressLoss(snapshot: NetworkState, failed: FailedFlow): boolean {
  const addresses = listLinkAddresses(snapshot)
  // A declared or learned flow shows that the address is in use.
  if (addresses.size === 0 || failed.flow) return false
  const isOnLink = ({ ip }: FlowEndpoint) => addresses.has(ip)
  const senders = failed.members.list().map((i) => failed.sources[i]!)
  return listDestinations(failed).every(isOnLink) || senders.every(isOnLink)
}
