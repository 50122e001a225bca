import { parsePrefix } from '../../../base/text/net/ip.ts'
import type { ForwardingView } from '../../forwarding/forwarding-view.ts'
import type { RoutePrefix } from '../../forwarding/route-registry.ts'
import type { NetworkState } from '../../state/network-state.ts'
import type { NodeAddresses } from '../intent/node-addresses.ts'
import { RouteHoldings } from '../route-holdings.ts'
import type { KubeService } from './clusters.ts'

/** How the network leads an address to the nodes of a cluster. */
export interface ServiceRoute {
  /** The nodes that its packets are drawn to. */
  readonly announcers: readonly string[]
  /** The routers that hand the packets to them. */
  readonly gateways: readonly string[]
  /** The number of announcers behind each of these. */
  readonly shares: readonly number[]
  /** All routers that have the route. */
  readonly routers: readonly string[]
  /** True if the route is for this address alone. */
  readonly isExact: boolean
}

type ClusterNodes = KubeService['nodes']

/** Finds the routes to service addresses. A default route is none. */
export class ServiceRoutes {
  readonly vrfs: readonly string[]
  private readonly network: ForwardingView
  private readonly holdings: RouteHoldings
  private readonly addresses: NodeAddresses
  /** Thousands of addresses may share the route of their range. */
  private readonly known = new Map<ClusterNodes, Map<string, ServiceRoute | undefined>>()

  constructor(snapshot: NetworkState, network: ForwardingView, addresses: NodeAddresses) {
    this.network = network
    this.addresses = addresses
    this.holdings = RouteHoldings.of(snapshot, network)
    const vrfs = new Set(['default', ...this.holdings.listCandidates().keys()])
    this.vrfs = [...vrfs].filter((vrf) => !vrf.startsWith('table-'))
  }

  /** @param covering the prefixes that contain the address */
  find(vrf: string, covering: readonly RoutePrefix[], nodes: ClusterNodes): ServiceRoute | undefined {
    const known = this.known.get(nodes) ?? this.known.set(nodes, new Map()).get(nodes)!
    for (const prefix of covering) {
      if (prefix.length === 0 || !this.holdings.isRouted(vrf, prefix)) continue
      const key = `${vrf} ${prefix.text}`
      if (!known.has(key)) known.set(key, this.describe(vrf, prefix, nodes))
      if (known.get(key)) return known.get(key)
    }
    return undefined
  }

  private describe(vrf: string, prefix: RoutePrefix, nodes: ClusterNodes): ServiceRoute | undefined {
    const routers = [...this.holdings.get(vrf, prefix).holders.difference(nodes)]
    const next = routers.map((router) =>
      this.listNextNodes(router, vrf, prefix).filter((one) => nodes.has(one)),
    )
    const gateways = routers.filter((_, i) => next[i]!.length > 0)
    if (gateways.length === 0) return undefined
    const shares = next.flatMap(({ length }) => (length > 0 ? length : []))
    return { announcers: [...new Set(next.flat())], gateways, shares, routers, isExact: prefix.isHost }
  }

  private listNextNodes(router: string, vrf: string, prefix: RoutePrefix): readonly string[] {
    const action = this.network.getRoutes(router)?.find(vrf, prefix)
    if (!action) return []
    if (action.isLearned) return this.holdings.listNextNodes(router, action)
    // On a subnet, one of the nodes answers ARP or NDP for the address.
    const owners = action.nextHops.flatMap((hop) => {
      const gateway = hop?.gateway ? parsePrefix(hop.gateway) : undefined
      return gateway ? this.addresses.listWithin(gateway) : this.addresses.listAttached(prefix)
    })
    return owners.map(({ hostname }) => hostname)
  }
}
