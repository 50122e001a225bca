/**
 * Finds the nodes and cables that a round trip crosses, on the forwarding graph.
 *
 * Example: a ping from 10.1.1.101 behind leaf01 to 10.1.2.101 behind leaf02 must cross both hosts, both
 * leaves and the two cables of the hosts. It may cross either spine and any of the four uplinks, because no
 * table tells which of the equal-cost paths a packet takes.
 */

import { getIpVersion, type RoutingPoint } from '../forwarding/packet.ts'
import { type Edge, type HopLeg, State } from '../graph/elements.ts'
import type { GraphStore } from '../graph/graph-store.ts'
import type { Place, PlaceIndex } from './places.ts'

export interface Crossing {
  /** The places on any of the paths. */
  readonly possible: ReadonlySet<Place>
  /** Those on all of them. */
  readonly certain: ReadonlySet<Place>
}

interface OneWay extends Crossing {
  /** Where the packets are delivered. An anycast address may have several such points. */
  readonly arrivals: ReadonlySet<State>
}

interface Sender {
  readonly hostname: string
  readonly vrf: string
  readonly ip: string
}

export const crossAll = (places: readonly Place[]): Crossing => ({
  possible: new Set(places),
  certain: new Set(places),
})

/** Joins the parts of one path. */
const concatenate = (a: Crossing, b: Crossing): Crossing => ({
  possible: a.possible.union(b.possible),
  certain: a.certain.union(b.certain),
})

/** Joins paths of which a packet takes one. */
const branch = (a: Crossing, b: Crossing): Crossing => ({
  possible: a.possible.union(b.possible),
  certain: a.certain.intersection(b.certain),
})

const areDefined = <T>(items: readonly (T | undefined)[]): items is readonly T[] => !items.includes(undefined)

export class CrossingFinder {
  private readonly graphs: GraphStore
  private readonly places: PlaceIndex
  /** By destination. */
  private readonly ways = new Map<string, Map<State, OneWay | undefined>>()

  constructor(graphs: GraphStore, places: PlaceIndex) {
    this.graphs = graphs
    this.places = places
  }

  /** Returns undefined unless the routes deliver both the request and the reply on all their paths. */
  followRoundTrip(sender: Sender, target: string): Crossing | undefined {
    const request = this.followFrom(sender, target)
    if (!request) return undefined
    const replies = [...request.arrivals].map(({ at: { hostname, vrf } }) =>
      this.followFrom({ hostname, vrf }, sender.ip),
    )
    return areDefined<Crossing>(replies) ? concatenate(request, replies.reduce(branch)) : undefined
  }

  private followFrom(start: RoutingPoint, ip: string): OneWay | undefined {
    return this.follow(this.graphs.nodes.getState(start, getIpVersion(ip)), ip)
  }

  private follow(state: State, ip: string): OneWay | undefined {
    const known = this.ways.get(ip) ?? new Map<State, OneWay | undefined>()
    this.ways.set(ip, known)
    if (!known.has(state)) {
      // A routing loop finds this entry.
      known.set(state, undefined)
      known.set(state, this.followDecision(state, ip))
    }
    return known.get(state)
  }

  private followDecision(state: State, ip: string): OneWay | undefined {
    const { kind, edges } = this.graphs.getGraph(ip).decide(state)
    const node = crossAll([this.places.getNode(state.node.hostname)])
    if (kind === 'deliver') return { ...node, arrivals: new Set([state]) }
    // An edge that only notes a switch without an agent has a twin that goes on.
    const ways: readonly (OneWay | undefined)[] = edges
      .filter(({ to }) => to instanceof State || !to.stop?.isLinkGap)
      .map((edge) => this.followEdge(edge, ip))
    if (ways.length === 0 || !areDefined<OneWay>(ways)) return undefined
    const arrivals = new Set(ways.flatMap((way) => [...way.arrivals]))
    return { ...concatenate(node, (ways as readonly Crossing[]).reduce(branch)), arrivals }
  }

  private followEdge({ legs, to }: Edge, ip: string): OneWay | undefined {
    const rest = to instanceof State ? this.follow(to, ip) : undefined
    const parts = legs.map((leg) => this.followLeg(leg))
    if (!rest || !areDefined(parts)) return undefined
    return { ...parts.reduce(concatenate, rest), arrivals: rest.arrivals }
  }

  private followLeg({ from, outPort, to, inPort, tunnel }: HopLeg): Crossing | undefined {
    if (tunnel) return this.followFrom({ hostname: from, vrf: 'default' }, tunnel.destination)
    const node = this.places.getNode(from)
    if (outPort === null || to === undefined || inPort === null) return crossAll([node])
    const cable = this.places.getCable(
      { hostname: from, interface: outPort },
      { hostname: to, interface: inPort },
    )
    return crossAll([node, cable])
  }
}
