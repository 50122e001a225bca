import { getIpVersion } from '../forwarding/packet.ts'
import type { HopLeg } from '../graph/hop-legs.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { Failure } from './failure.ts'
import {
  ForwardingGraph,
  type GraphHop,
  type GraphState,
  type GraphWay,
  type PacketEnd,
} from './forwarding-graph.ts'
import type { Port, PortMap } from './port-map.ts'

/** What happens on some of the paths to a destination, as bits. The first three describe the present. */
export const FATE = {
  delivered: 1,
  dropped: 2,
  unknown: 4,
  /** Packets would still be sent into the failure. */
  lost: 8,
  /** An installed path avoids the failure. */
  avoided: 16,
  /** Packets would move to a path that is not known to work. */
  doubtful: 32,
} as const

const PRESENT = FATE.delivered | FATE.dropped | FATE.unknown
/** No packet survives more routing decisions. */
const MAX_TTL = 255

export type FailureState = GraphState<readonly FailureBranch[]>

/** One way of a next hop. */
interface FailureWay {
  readonly to: FailureState | undefined
  /** The bits that the path itself contributes. */
  readonly fate: number
  /** True if the packets would take the other paths immediately. */
  readonly isDiverted: boolean
}

export interface FailureBranch {
  readonly ways: readonly FailureWay[]
  /** True if the failure changes anything before the next routing decision. */
  readonly isTouched: boolean
  /** Why the model cannot follow it, if it starts at the failure. */
  readonly blindSpot: string | undefined
}

/** The fates of the states for one address, by state ID; 0 until it is known. */
export interface SolvedAddress {
  readonly ip: string
  fates: Uint8Array
  /** The nodes whose rules drop some of its packets. */
  readonly droppers: ReadonlySet<string> | undefined
}

/** The model stops for these reasons within the monitored network. */
const BLIND_CODES: readonly string[] = ['not-followed', 'not-modeled', 'not-read', 'no-interface']

/**
 * Follows the installed next hops through a failure. A node reacts only to the loss of its own carrier, so
 * one that is further away keeps hashing packets toward a neighbor that has lost its last next hop.
 */
export class FailureSolver {
  readonly graph: ForwardingGraph<FailureBranch>
  private readonly paths: NetworkPaths
  private readonly ports: PortMap
  private readonly failure: Failure
  private readonly findDroppers: (ip: string) => SolvedAddress['droppers']
  /** The nodes that would lose a port. */
  private readonly adjacent: ReadonlySet<string>
  private readonly addresses = new Map<string, SolvedAddress>()
  private readonly underlayVrfs: ReadonlyMap<string, string>
  /** By state ID: its last decision and, if the failure does not touch that, the states that it leads to. */
  private readonly lastDecisions: (readonly FailureBranch[] | undefined)[] = []
  private readonly lastTargets: (readonly FailureState[] | undefined)[] = []
  private depth = 0

  constructor(
    paths: NetworkPaths,
    ports: PortMap,
    failure: Failure,
    findDroppers: (ip: string) => SolvedAddress['droppers'],
  ) {
    this.paths = paths
    this.ports = ports
    this.failure = failure
    this.findDroppers = findDroppers
    this.adjacent = new Set([...failure.nodes, ...failure.ports.values().map(({ hostname }) => hostname)])
    this.underlayVrfs = new Map(
      paths.endpoints.routers.map(({ hostname, ip, vrf }) => [`${hostname} ${ip}`, vrf]),
    )
    this.graph = new ForwardingGraph(paths, (hop) => this.compile(hop))
  }

  getAddress(ip: string): SolvedAddress {
    if (!this.addresses.has(ip))
      this.addresses.set(ip, { ip, fates: new Uint8Array(this.graph.size), droppers: this.findDroppers(ip) })
    return this.addresses.get(ip)!
  }

  solveFrom(hostname: string, vrf: string, ip: string): number {
    return this.solve(this.graph.getState(hostname, vrf, getIpVersion(ip)), this.getAddress(ip))
  }

  solve(state: FailureState, address: SolvedAddress): number {
    if (state.id >= address.fates.length) {
      const fates = new Uint8Array(2 * state.id + 1)
      fates.set(address.fates)
      address.fates = fates
    }
    return address.fates[state.id] || this.visit(state, address)
  }

  /** Returns the fate of the packets that a node spreads over these next hops. */
  combine(branches: readonly FailureBranch[], address: SolvedAddress): number {
    let kept = 0
    let diverted = 0
    for (const { ways } of branches)
      for (const { to, fate, isDiverted } of ways) {
        const whole = fate | (to ? this.solve(to, address) : 0)
        if (isDiverted) diverted |= whole
        else kept |= fate & FATE.lost && !(fate & FATE.avoided) ? whole & ~FATE.avoided : whole
      }
    if (diverted === 0) return kept || FATE.unknown
    if (kept === 0) return (diverted & PRESENT) | FATE.lost
    const isWorse = kept & ~diverted & (FATE.dropped | FATE.unknown) || diverted & ~kept & FATE.delivered
    return kept | (diverted & PRESENT) | (isWorse ? FATE.doubtful : 0)
  }

  private visit(state: FailureState, address: SolvedAddress): number {
    if (this.depth > MAX_TTL) return FATE.unknown
    // A packet that comes back here is in a loop.
    address.fates[state.id] = FATE.dropped
    this.depth++
    const decision = state.decide(address.ip)
    let fate = typeof decision === 'string' ? toEndFate(decision) : this.spread(state, decision, address)
    this.depth--
    if (address.droppers?.has(state.hostname)) fate |= FATE.dropped
    address.fates[state.id] = fate
    return fate
  }

  /** Like `combine`, but faster for a node that sends most addresses the same way. */
  private spread({ id }: FailureState, branches: readonly FailureBranch[], address: SolvedAddress): number {
    if (this.lastDecisions[id] !== branches) {
      this.lastDecisions[id] = branches
      this.lastTargets[id] = undefined
      return this.combine(branches, address)
    }
    this.lastTargets[id] ??= listPlainTargets(branches)
    let fate = 0
    for (const to of this.lastTargets[id]) fate |= this.solve(to, address)
    return fate || this.combine(branches, address)
  }

  private compile(hop: GraphHop<readonly FailureBranch[]>): FailureBranch {
    const found = hop.listWays()
    let ways = found.map((way) => this.compileWay(way))
    const isDown = this.losesCarrier(hop)
    if (isDown || ways.every(({ isDiverted }) => isDiverted)) {
      // The kernel keeps using the next hop of a static route that has no carrier.
      const isDiverted = isDown && hop.isLearned
      ways = ways.map(({ to, fate }) => ({ to, fate: (fate & PRESENT) | FATE.lost, isDiverted }))
    }
    const blind = found.find(
      ({ stop, legs }) =>
        stop && BLIND_CODES.includes(stop.reason.code) && this.adjacent.has(legs.at(-1)?.to ?? hop.hostname),
    )
    return {
      ways,
      isTouched: ways.some(({ fate, isDiverted }) => isDiverted || fate & (FATE.lost | FATE.doubtful)),
      blindSpot: blind?.stop?.reason.sentence,
    }
  }

  private losesCarrier({ hostname, nextHop }: GraphHop<unknown>): boolean {
    if (!nextHop || !this.adjacent.has(hostname)) return false
    const parent = this.paths.network.links(hostname).get(nextHop.interface)?.parent
    const own = this.ports.find({ hostname, interface: nextHop.interface })
    const carriers = own.length > 0 || !parent ? own : this.ports.find({ hostname, interface: parent })
    return carriers.length > 0 && carriers.every((port) => this.failure.ports.has(port))
  }

  private compileWay({ legs, to: end }: GraphWay<readonly FailureBranch[]>): FailureWay {
    const to = typeof end === 'string' ? undefined : end
    let fate = typeof end === 'string' ? FATE[end] : 0
    for (const leg of legs) {
      const effect = leg.outPort === null ? this.crossTunnel(leg) : this.crossCable(leg)
      if (effect === 'diverted') return { to, fate, isDiverted: !(fate & (FATE.lost | FATE.doubtful)) }
      if (effect === FATE.lost) return { to, fate: (fate & PRESENT) | FATE.lost, isDiverted: false }
      fate |= effect
    }
    return { to, fate, isDiverted: false }
  }

  private crossTunnel({ from, to = '', tunnel }: HopLeg): number | 'diverted' {
    if (!tunnel) return FATE.doubtful
    const vrf = this.underlayVrfs.get(`${from} ${tunnel.source}`) ?? 'default'
    const fate = this.solveFrom(from, vrf, tunnel.destination)
    if (fate & FATE.lost) return fate & (FATE.lost | FATE.avoided)
    if (fate & FATE.doubtful || !(fate & FATE.delivered)) return FATE.doubtful
    // The underlay still delivers, so another node has the same VTEP address.
    return this.failure.nodes.has(to) ? 'diverted' : 0
  }

  private crossCable({ from, outPort, to = '', inPort }: HopLeg): number | 'diverted' {
    if (!this.adjacent.has(from) && !this.adjacent.has(to)) return 0
    const isUp = (port: Port) => !this.failure.ports.has(port)
    const sending = this.ports.find({ hostname: from, interface: outPort! })
    const receiving = this.ports.find({ hostname: to, interface: inPort ?? '' })
    const isFarEndUp = !this.failure.nodes.has(to) && receiving.every(isUp)
    if (sending.every(isUp)) return isFarEndUp ? 0 : FATE.lost
    const others = this.ports.listBundle(sending[0]!).filter(isUp)
    if (others.length === 0) return FATE.lost
    if (!others.some(({ peer }) => peer?.hostname === sending[0]!.peer?.hostname)) return 'diverted'
    return this.failure.nodes.has(to) ? FATE.lost : 0
  }
}

/** Returns none unless every path only leads to the next state. */
function listPlainTargets(branches: readonly FailureBranch[]): FailureState[] {
  const ways = branches.flatMap((branch) => branch.ways)
  return ways.every(({ to, fate, isDiverted }) => to && !fate && !isDiverted) ? ways.map(({ to }) => to!) : []
}

const toEndFate = (end: PacketEnd) => (end === 'delivered' ? FATE.delivered | FATE.avoided : FATE[end])
