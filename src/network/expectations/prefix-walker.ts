import { formatIp, toNetworkAddress } from '../../text/net/ip.ts'
import type { RoutingPoint } from '../forwarding/packet.ts'
import { UNKNOWN_ROUTES } from '../forwarding/polled-routes.ts'
import type { RoutingTables } from '../forwarding/route-lookup.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import { findExactRoute, getFirstAddress, isUsable } from './route-holdings.ts'

/**
 * What becomes of a prefix at a node, worst first.
 * - `lost`: no route or a discard route, here or further on
 * - `default`: no node on the path knows it, and it leaves the monitored network by a default route or, if it
 *   belongs inside, by any
 * - `unknown`: it reaches a node without current data
 * - `routed`: it reaches a node with a route for it, or leaves by a route for a larger prefix
 */
const PREFIX_FATES = ['lost', 'default', 'unknown', 'routed'] as const
export type PrefixFate = (typeof PREFIX_FATES)[number]

/** A prefix that is split into more than 16 parts is not recognized. */
const MAX_SPLIT_BITS = 4

/** Follows a whole prefix along less specific routes. It does not check the path of the exact route. */
export class PrefixWalker {
  private readonly paths: NetworkPaths
  private readonly prefix: RoutePrefix
  private readonly ip: string
  private readonly isInside: boolean
  private readonly fates = new Map<string, PrefixFate>()

  /** @param isInside true if a monitored node has the prefix on an interface */
  constructor(paths: NetworkPaths, prefix: RoutePrefix, isInside: boolean) {
    this.isInside = isInside
    this.paths = paths
    this.prefix = prefix
    this.ip = getFirstAddress(prefix)
  }

  follow({ hostname, vrf }: RoutingPoint): PrefixFate {
    const key = `${hostname} ${vrf}`
    if (!this.fates.has(key)) {
      // A path that comes back here is a loop.
      this.fates.set(key, 'lost')
      this.fates.set(key, this.decide({ hostname, vrf }))
    }
    return this.fates.get(key)!
  }

  private decide(at: RoutingPoint): PrefixFate {
    const { paths, prefix, ip } = this
    const blocker = paths.network.findRoutingBlocker('', at.hostname)
    // A device that provides no routes is where the monitored network ends.
    if (blocker) return blocker.code === 'not-provided' ? 'routed' : 'unknown'
    const tables = paths.network.getRoutes(at.hostname)!
    if (isUsable(findExactRoute(tables, at.vrf, prefix)) || this.hasAllParts(tables, at.vrf)) return 'routed'
    const route = tables.lookUp(at.vrf, ip, prefix.length)
    if (route?.action.type === UNKNOWN_ROUTES) return 'routed'
    if (!route || !isUsable(route.action)) return 'lost'
    const leaving = route.prefix.length === 0 || this.isInside ? 'default' : 'routed'
    const fates = route.action.nextHops.flatMap((nextHop) =>
      paths.hops.resolve(at, nextHop, ip).map((result): PrefixFate => {
        if (!('stop' in result)) return this.follow(result)
        if (result.stop.verdict === 'dropped') return 'lost'
        if (result.stop.reason.code === 'not-provided') return 'routed'
        return result.stop.reason.code === 'not-current' ? 'unknown' : leaving
      }),
    )
    return PREFIX_FATES.find((fate) => fates.includes(fate)) ?? leaving
  }

  /** True if more specific routes cover all of the prefix, as `0.0.0.0/1` and `128.0.0.0/1` do. */
  private hasAllParts(tables: RoutingTables, vrf: string): boolean {
    const { prefix } = this
    const maxLength = prefix.version === 4 ? 32 : 128
    const length = Math.min(maxLength, prefix.length + MAX_SPLIT_BITS)
    for (let part = 0; part < 2 ** (length - prefix.length); part++) {
      const bits = toNetworkAddress(prefix) + (BigInt(part) << BigInt(maxLength - length))
      const route = tables.lookUp(vrf, formatIp({ ...prefix, bits }), length)
      if (!route || route.prefix.length <= prefix.length || !isUsable(route.action)) return false
    }
    return true
  }
}
