import { formatIp, isInSubnet } from '../../base/text/net/ip.ts'
import { addressTable } from '../../tables/l3/address.ts'
import type { PortRef } from '../cabling/ports.ts'
import { isHandedOver, listReentries } from '../forwarding/gaps.ts'
import type { RoutingPoint } from '../forwarding/packet.ts'
import type { PathStop } from '../forwarding/path.ts'
import { UNBOUND_SOURCE } from '../forwarding/policy-rules.ts'
import { UNKNOWN_ROUTES } from '../forwarding/polled-routes.ts'
import type { RoutingTables } from '../forwarding/route-lookup.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import { isMissingData } from '../forwarding/stop-traits.ts'
import { toBounds } from '../graph/address-index.ts'
import { type Decision, type FlowEnd, State, toEndDecision, withEdges } from '../graph/elements.ts'
import { ForwardingGraph } from '../graph/forwarding-graph.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import { findExactRoute, getFirstAddress, isUsable } from './route-holdings.ts'

/**
 * What becomes of a prefix at a node, worst first.
 * - `lost`: no route or a discard route, here or further on
 * - `default`: no node on the path knows it, and it leaves the monitored network by a default route or, if it
 *   belongs inside, by any
 * - `unverified`: it follows such a route across a router without an agent, toward a node that has it
 * - `unknown`: it reaches a node without current data
 * - `routed`: it reaches a node with a route for it, or leaves by a route for a larger prefix
 */
const PREFIX_FATES = ['lost', 'default', 'unverified', 'unknown', 'routed'] as const
export type PrefixFate = (typeof PREFIX_FATES)[number]

const toEnd = (fate: PrefixFate): FlowEnd => ({ hostname: '', mark: PREFIX_FATES.indexOf(fate) })

/**
 * Returns what becomes of a whole prefix along less specific routes. Its graph ends at the nodes that have
 * the exact route, whose path is a test of its own.
 * @param isInside true if a monitored node has the prefix on an interface
 */
export function createPrefixFateLookup(
  { network, graphs }: NetworkPaths,
  prefix: RoutePrefix,
  isInside: boolean,
): (at: RoutingPoint) => PrefixFate {
  const destination = { ip: getFirstAddress(prefix), isPrefix: true }
  const packet = { destination: destination.ip, source: UNBOUND_SOURCE, prefixLength: prefix.length }
  const hasAddress = (hostname: string, name: string) =>
    network
      .findRows(addressTable, hostname, 'interface', name)
      .some(({ address }) => isInSubnet(prefix.text, String(address).split('/')[0]!))
  const decide = (state: State): Decision => {
    const { hostname, vrf } = state.at
    const { blocker } = graphs.nodes.getFacts(state.node)
    // A device that provides no routes is where the monitored network ends.
    if (blocker) return toEndDecision(toEnd(blocker.reason.code === 'not-provided' ? 'routed' : 'unknown'))
    const tables = network.getRoutes(hostname)!
    if (isUsable(findExactRoute(tables, vrf, prefix)) || hasAllParts(tables, vrf, prefix))
      return toEndDecision(toEnd('routed'))
    const selected = network.getRouter(hostname).selectRoute(state.at, packet)
    // A rule that cannot be evaluated does not bring a route back.
    const route =
      'action' in selected
        ? selected
        : selected.verdict === 'unknown'
          ? tables.lookUp(vrf, destination.ip, prefix.length)
          : undefined
    if (route?.action.type !== 'unicast')
      return toEndDecision(
        toEnd(route && [UNKNOWN_ROUTES, 'local'].includes(route.action.type) ? 'routed' : 'lost'),
      )
    // Its gateway now has a shorter subnet, which the hosts need not know.
    const isAttached = route.action.nextHops.every(
      (hop) => hop && !hop.gateway && hasAddress(hostname, hop.interface),
    )
    if (isAttached && !prefix.isHost) return toEndDecision(toEnd('routed'))
    const leaving = route.prefix.length === 0 || isInside ? 'default' : 'routed'
    const decision = graphs.decider.follow(state, destination, route.action)
    // The router beyond probably has the same shorter route, if that goes on from a neighbor of it.
    const goesOn = (port: PortRef) => {
      const far = network.getRoutes(port.hostname)
      const vrf = network.findInterface(port)?.vrf ?? 'default'
      const shorter = far?.find(vrf, route.prefix)
      const isAway = shorter?.nextHops.every((hop) => hop?.interface !== port.interface)
      return isAway && isUsable(findExactRoute(far!, vrf, prefix))
    }
    const classify = (stop: PathStop) =>
      leaving === 'default' &&
      isHandedOver(stop) &&
      listReentries(network, stop.exit!, destination.ip).some(goesOn)
        ? 'unverified'
        : (classifyStop(stop) ?? leaving)
    const edges = decision.edges.map((edge) =>
      edge.to instanceof State ? edge : { ...edge, to: toEnd(classify(edge.to.stop!)) },
    )
    return withEdges({ ...decision, isJunction: false }, edges)
  }
  const graph = new ForwardingGraph(destination, { decide }, graphs.nodes.slots[prefix.version])
  return (at) => {
    const ends = graph.findFate(graphs.nodes.getState(at, prefix.version)) as readonly FlowEnd[]
    // Only a loop has no mark.
    return PREFIX_FATES[Math.min(...ends.map(({ mark = 0 }) => mark))]!
  }
}

function classifyStop(stop: PathStop): PrefixFate | undefined {
  if (stop.verdict === 'dropped') return 'lost'
  return stop.reason.code === 'not-provided' ? 'routed' : isMissingData(stop) ? 'unknown' : undefined
}

/** True if more specific routes cover all of a prefix, as `0.0.0.0/1` and `128.0.0.0/1` do. */
function hasAllParts(tables: RoutingTables, vrf: string, prefix: RoutePrefix): boolean {
  const [from, to] = toBounds(prefix)
  for (let bits = from; bits < to; ) {
    const part = tables.registry
      .listCovering(formatIp({ ...prefix, bits }))
      .findLast((other) => other.length > prefix.length && tables.find(vrf, other))
    if (!part || !isUsable(tables.find(vrf, part))) return false
    bits = toBounds(part)[1]
  }
  return true
}
