import type { Nexthop } from '../../tables/l3/route.ts'
import type { PathStop } from '../forwarding/path.ts'
import type { RouteAction } from '../forwarding/route-registry.ts'
import type { HopLeg } from '../graph/hop-legs.ts'
import type { NetworkPaths } from '../graph/path-model.ts'

export type PacketEnd = 'delivered' | PathStop['verdict']

/** The routing decisions of one node, VRF and IP version. */
export interface GraphState<T> {
  /** Counts from 0. */
  readonly id: number
  readonly hostname: string
  decide(ip: string): T | PacketEnd
  /** Like `decide`, for a given route. */
  follow(action: RouteAction, ip: string): T
}

/** One way that the frames of a next hop take. */
export interface GraphWay<T> {
  readonly legs: readonly HopLeg[]
  readonly to: GraphState<T> | PathStop['verdict']
  /** Why the model cannot follow it further. */
  readonly stop?: PathStop
}

export interface GraphHop<T> {
  readonly hostname: string
  readonly nextHop: Nexthop | undefined
  readonly isLearned: boolean
  listWays(): readonly GraphWay<T>[]
}

const hopKeys = new WeakMap<Nexthop, string>()

/** A next hop object belongs to one action, which outlives many graphs. */
function formatHopKey(hop: Nexthop, isLearned: boolean): string {
  if (!hopKeys.has(hop)) hopKeys.set(hop, `${hop.gateway} ${hop.interface} ${hop.encap} ${isLearned}`)
  return hopKeys.get(hop)!
}

/** The installed next hops. Each is compiled once into what a solver needs, if it leads to a gateway. */
export class ForwardingGraph<Branch> {
  private readonly paths: NetworkPaths
  private readonly compile: (hop: GraphHop<readonly Branch[]>) => Branch
  private readonly states = new Map<string, GraphState<readonly Branch[]>>()

  constructor(paths: NetworkPaths, compile: (hop: GraphHop<readonly Branch[]>) => Branch) {
    this.paths = paths
    this.compile = compile
  }

  get size(): number {
    return this.states.size
  }

  getState(hostname: string, vrf: string, version: 4 | 6): GraphState<readonly Branch[]> {
    const key = `${hostname} ${vrf} ${version}`
    if (!this.states.has(key)) this.states.set(key, this.createState(hostname, vrf, version))
    return this.states.get(key)!
  }

  private createState(hostname: string, vrf: string, version: 4 | 6): GraphState<readonly Branch[]> {
    const { network, hops } = this.paths
    const at = { hostname, vrf }
    const branches = new Map<string, Branch>()
    const follow = ({ nextHops, isLearned }: RouteAction, ip: string) =>
      nextHops.map((nextHop) => {
        const listWays = () => this.listWays(hostname, nextHop, ip, version)
        const compile = () => this.compile({ hostname, nextHop, isLearned, listWays })
        if (!hops.isFixed(hostname, nextHop)) return compile()
        const key = formatHopKey(nextHop!, isLearned)
        return branches.get(key) ?? branches.set(key, compile()).get(key)!
      })
    const router = network.findRoutingBlocker('', hostname) ? undefined : network.getRouter(hostname)
    const findCommon = router?.createShortcut(at, version, (action, _, ip) =>
      action.type === 'unicast' && action.nextHops.every((hop) => hops.isFixed(hostname, hop))
        ? follow(action, ip)
        : undefined,
    )
    const select = (ip: string) => {
      const route = router?.selectRoute(at, { destination: ip, source: undefined })
      if (!route || !('action' in route)) return route?.verdict ?? 'unknown'
      return route.action.type === 'local' ? 'delivered' : follow(route.action, ip)
    }
    return { id: this.states.size, hostname, follow, decide: (ip) => findCommon?.(ip) ?? select(ip) }
  }

  private listWays(
    hostname: string,
    nextHop: Nexthop | undefined,
    ip: string,
    version: 4 | 6,
  ): GraphWay<readonly Branch[]>[] {
    return this.paths.hops.listWays(hostname, nextHop, ip).map(({ legs, result }) => {
      if ('stop' in result) return { legs, to: result.stop.verdict, stop: result.stop }
      const to = this.getState(result.hostname, result.vrf, version)
      const settings = this.paths.network.settings.get(result.hostname, result.ingress ?? '')
      return {
        legs,
        to:
          settings[version === 4 ? 'ipv4Forwarding' : 'ipv6Forwarding'] === false
            ? this.withoutForwarding(to)
            : to,
      }
    })
  }

  private withoutForwarding(state: GraphState<readonly Branch[]>): GraphState<readonly Branch[]> {
    const key = String(state.id)
    const decide = (ip: string) => {
      const decision = state.decide(ip)
      return typeof decision === 'string' ? decision : 'dropped'
    }
    if (!this.states.has(key)) this.states.set(key, { ...state, id: this.states.size, decide })
    return this.states.get(key)!
  }
}

/** Returns a lookup of the VTEPs to which a next hop sends its packets through an L3 VNI. */
export function createVtepLookup({
  network,
  endpoints,
}: NetworkPaths): (hostname: string, nextHop: Nexthop | undefined) => readonly string[] | undefined {
  const vteps = endpoints.routers.filter(({ vnis }) => vnis.length > 0)
  const owners = new Map(
    [...Map.groupBy(vteps, ({ ip }) => ip)].flatMap(([ip, group]) =>
      [ip, `::ffff:${ip}`].map((gateway) => [gateway, group.map(({ hostname }) => hostname)] as const),
    ),
  )
  const vtepNames = new Set(vteps.map(({ hostname }) => hostname))
  return (hostname, nextHop) => {
    const found = owners.get(nextHop?.gateway ?? '')
    if (!found || !vtepNames.has(hostname)) return undefined
    // Unnumbered OSPF also has loopbacks as gateways.
    const links = network.links(hostname)
    const link = links.get(nextHop!.interface)
    const { type } = links.get(link?.parent ?? '') ?? link ?? {}
    return type === 'bridge' || type === 'vxlan' ? found : undefined
  }
}
