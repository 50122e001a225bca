/**
 * Recognizes the loss of nothing but the addresses on a link between two routers.
 *
 * Example: r2 and r3 have only static routes, so they count as hosts, and their addresses in 10.0.46.0/31 as
 * endpoints. A discard route for that subnet fails the check. It costs no user a packet, as long as their
 * loopbacks and the hosts behind them are reached.
 */
import { type Endpoints, type FlowEndpoint, hasLoopback } from '../../network/graph/endpoints.ts'
import { memoizeByIdentity } from '../../network/memo/identity-cache.ts'
import { isPointToPointSubnet } from '../../text/net/ip.ts'
import { type FailedFlow, listDestinations } from './failed-pairs.ts'

const listLinkAddresses = memoizeByIdentity((endpoints: Endpoints): ReadonlySet<string> => {
  const ports = endpoints.hosts.filter((host) => hasLoopback(endpoints, host))
  const links = [...Map.groupBy(ports, ({ subnetText }) => subnetText)].filter(
    ([subnet, ends]) => isPointToPointSubnet(subnet) && ends.length === 2,
  )
  return new Set(links.flatMap(([, ends]) => ends.map(({ ip }) => ip)))
})

export function isLinkAddressLoss(endpoints: Endpoints, failed: FailedFlow): boolean {
  const addresses = listLinkAddresses(endpoints)
  // A declared or learned flow shows that the address is in use.
  if (addresses.size === 0 || failed.flow) return false
  const isOnLink = ({ ip }: FlowEndpoint) => addresses.has(ip)
  const senders = failed.members.list().map((i) => failed.sources[i]!)
  return listDestinations(failed).every(isOnLink) || senders.every(isOnLink)
}
