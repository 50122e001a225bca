import type { Nexthop } from '../../tables/l3/route.ts'
import type { SourceCheck } from '../forwarding/ip-tunnel.ts'
import type { RoutingPoint } from '../forwarding/packet.ts'
import type { PathStop } from '../forwarding/path.ts'
import type { FilteredPort } from '../forwarding/port-filters.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import { identifyStop } from '../forwarding/stop-traits.ts'
import { Input } from '../memo/memo.ts'

/** Where packets end: `stop` is undefined if they are delivered. */
export interface FlowEnd {
  readonly hostname: string
  readonly stop?: PathStop
  /** Set if they are delivered, or leave the monitored network, after NAT. */
  readonly isTranslated?: true
  /** The destination that NAT has given them, unless they are dropped. */
  readonly translatedTo?: string | undefined
  /** Set if only a trace can follow their replies: after NAT, a connection mark or an undecided rule. */
  readonly needsTrace?: true
  /** The nodes of a routing loop. */
  readonly loop?: readonly string[]
  /** Set for replies that go on, and stop here only if this node has not seen their request. */
  readonly needsRequest?: true
  /** Set if the frames of a host without an agent do not get to its gateway, whatever their destination. */
  readonly isBeforeGateway?: true
  /** An analysis tells its own ends apart by this. */
  readonly mark?: number
  /** Set with a mark if the packets are not lost, and take one of the other paths. */
  readonly isDetour?: true
}

export type FlowStop = Required<Pick<FlowEnd, 'hostname' | 'stop'>> & Pick<FlowEnd, 'isBeforeGateway'>

/** The ends that a state leads to, and the junctions at which a packet's own headers decide the rest. */
export type Fate = readonly (FlowEnd | State)[]

/** As an input, it stands for its facts, where its next hops lead and, on a host, its routes. */
export class GraphNode extends Input {
  readonly hostname: string
  readonly states = new Map<string, State>()
  /** Any of its rows that paths read, apart from its routes. */
  readonly rows = new Input()
  /** Its routes to the sources, if `rp_filter` has read them. */
  reverseRoutes: Input | undefined
  isRouter = false

  constructor(hostname: string) {
    super()
    this.hostname = hostname
  }
}

/** One routing decision: a node, a VRF and an IP version and, only where it matters, the ingress. */
export class State {
  /** Counts from 0. */
  readonly id: number
  readonly node: GraphNode
  readonly version: 4 | 6
  /** Tells it from the other states of its node. */
  readonly key: string
  /** Any of the points that it stands for. */
  at: RoutingPoint
  /** The position in a graph's arrays. Hosts have none, because a graph visits few of them. */
  slot = -1
  readonly asFate: Fate = [this]

  constructor(id: number, node: GraphNode, key: string, at: RoutingPoint, version: 4 | 6) {
    this.id = id
    this.node = node
    this.key = key
    this.at = at
    this.version = version
  }
}

/** One step of a frame between two nodes. With neither `outPort` nor `tunnel`, the path is not known. */
export interface HopLeg {
  readonly from: string
  readonly outPort: string | null
  /** Undefined if the frame leaves the monitored network. */
  readonly to: string | undefined
  readonly inPort: string | null
  readonly inVlan: number | null
  /** Set if the step stands for all underlay paths of a VXLAN tunnel. */
  readonly tunnel: { readonly source: string | undefined; readonly destination: string } | undefined
}

/** The interface at which a hop ends, and what may refuse a packet on the way there. */
export interface HopArrival extends RoutingPoint {
  readonly checkSource?: SourceCheck | undefined
  /** True if `rp_filter` applies. */
  readonly validatesSources?: boolean
}

/** One way that the frames of a next hop take. */
export interface Edge {
  readonly nextHop: Nexthop | undefined
  readonly legs: readonly HopLeg[]
  readonly to: State | FlowEnd
  readonly arrival: HopArrival | undefined
  readonly ports?: readonly FilteredPort[] | undefined
  /** Set if it stands for the way of every VTEP to this one, through an L3 VNI. It then has no legs. */
  readonly vtep: { readonly hostname: string; readonly ip: string } | undefined
}

/** What a state does with the packets to a destination. With `rules`, that depends on the packet. */
export interface Decision {
  readonly kind: 'forward' | 'deliver' | 'stop' | 'rules'
  readonly edges: readonly Edge[]
  /** The slots of the states that the edges lead to, if they all have one. Fates are summed up from these. */
  readonly slots: readonly number[] | undefined
  /** True if filters or rules here may treat some sources or protocols differently. */
  readonly isJunction: boolean
  readonly isHostRoute: boolean
  readonly isDefaultRoute: boolean
  readonly isLearned: boolean
}

/** The packets that one graph describes. */
export interface Destination {
  readonly ip: string
  /**
   * True if the address stands for a prefix. Its graph takes an L3 VNI on trust, which the pairs of VTEPs
   * and of hosts verify: otherwise it would need a hop for each two VTEPs.
   */
  readonly isPrefix: boolean
  /**
   * Set for the graph that the hosts of a subnet share. A state that tells their addresses apart, such as
   * their gateway, is a junction in it.
   */
  readonly subnet?: RoutePrefix
}

export const NO_LEGS: readonly HopLeg[] = []

export function toEndDecision(end: FlowEnd, isJunction = false): Decision {
  const edges = [{ nextHop: undefined, legs: NO_LEGS, to: end, arrival: undefined, vtep: undefined }]
  return {
    kind: end.stop ? 'stop' : 'deliver',
    edges,
    slots: undefined,
    isJunction,
    isHostRoute: false,
    isDefaultRoute: false,
    isLearned: false,
  }
}

/** Returns a decision with other edges. */
export function withEdges(decision: Omit<Decision, 'edges' | 'slots'>, edges: readonly Edge[]): Decision {
  const slots = edges.map(({ to }) => (to instanceof State ? to.slot : -1))
  const { kind, isJunction, isHostRoute, isDefaultRoute, isLearned } = decision
  return {
    kind,
    edges,
    slots: slots.includes(-1) || slots.length === 0 ? undefined : slots,
    isJunction,
    isHostRoute,
    isDefaultRoute,
    isLearned,
  }
}

export const isGuarded = ({ arrival, ports }: Edge): boolean =>
  Boolean(ports || arrival?.validatesSources || arrival?.checkSource)

/** Equal for the ends that mean the same. */
export const describeEnd = ({
  hostname,
  stop,
  isTranslated,
  translatedTo,
  needsTrace,
  needsRequest,
  mark,
}: FlowEnd): string =>
  `${hostname} ${stop && identifyStop(stop)} ${isTranslated} ${translatedTo} ${needsTrace} ${needsRequest} ${mark}`
