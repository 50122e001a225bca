import { addressTable } from '../../tables/l3/address.ts'
import type { Nexthop } from '../../tables/l3/route.ts'
import { isLinkLocal } from '../../text/net/ip.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import { listInterfaceSubnets } from '../graph/endpoints.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Baseline } from './baseline.ts'
import { type BaselineSource, type DestinationKey, toPlainSource } from './baseline-keys.ts'

/** An interface of a host that has lost its address and has no other, or its subnet and its gateway. */
export interface MissingHost {
  readonly key: DestinationKey<'host'>
  readonly hostname: string
  readonly interface: string
  readonly ip: string
  readonly sources: ReadonlySet<BaselineSource>
  readonly hasAddress: boolean
}

/** Leaves out the hosts whose interface was deleted, and those whose address has moved. */
export function listMissingHosts(
  snapshot: NetworkState,
  network: ForwardingView,
  baseline: Baseline,
): MissingHost[] {
  return baseline.list('host').flatMap(([key, { sources, address: ip }]) => {
    if (ip === undefined || sources.size < 2) return []
    const { hostname, interface: port } = key
    if (!snapshot.findLink(hostname, port) || !snapshot.rows(addressTable, hostname)) return []
    const hasAddress = snapshot
      .findRows(addressTable, hostname, 'interface', port)
      .some(
        ({ row }) => getIpVersion(`${row.address}`) === getIpVersion(ip) && !isLinkLocal(`${row.address}`),
      )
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
