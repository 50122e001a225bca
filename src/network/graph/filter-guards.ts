import { NO_MARK } from '../filtering/marks.ts'
import type { FilterStep, TtlReader } from '../forwarding/node-filter.ts'
import { getPacketSize, getTransport, isEveryPacket, type Packet } from '../forwarding/packet.ts'
import type { PathStop } from '../forwarding/path.ts'
import { toUnknown, untraceableReasons } from '../forwarding/path-outcomes.ts'
import { hasDefaultTtl } from '../forwarding/ttl.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import { countUpTo } from './address-index.ts'
import type { Edge, GraphNode, State } from './elements.ts'
import type { NodeFacts, NodeIndex } from './node-index.ts'
import type { PacketKind } from './packet-kinds.ts'

/** Where a node's rules see a packet: before its route lookup, or after it. */
export type FilterStage = 'receive' | 'deliver' | 'send' | 'transmit'

const HOOKS = {
  receive: ['ingress', 'prerouting'],
  deliver: ['input'],
  send: ['output'],
  transmit: ['forward', 'postrouting', 'egress'],
} as const

export interface FlowAddress {
  readonly ip: string
  readonly bits: bigint
}

/** A packet's mark on the node that it is on; undefined if no rule has set it. */
export type NodeMark = Packet['nodeMark']

export interface GuardResult extends Pick<FilterStep, 'stop' | 'guess' | 'limit' | 'isRerouted'> {
  /** Set if the node would drop this reply, had it not seen the request. */
  readonly untrackedStop: PathStop | undefined
  readonly nodeMark: NodeMark
  /** Set if the node has translated the packet, or remembers more of it than of a plain one. */
  readonly changed: Packet | undefined
  /** True if a rule is undecided, and one has asked for the TTL, which was not given. */
  readonly needsTtl: boolean
}

/** What the rules of a node are known to do. */
interface NodeMemory {
  readonly facts: NodeFacts
  /** Rules can tell a node's own addresses from their neighbors. */
  readonly ownPositions: ReadonlyMap<string, number>
  /** By state, kind of packet, and place. */
  readonly results: Map<State, IdentityCache<PacketKind, Map<string, KnownResults>>>
}

/** By pair of address positions. */
type KnownResults = Map<number, readonly GuardResult[] | undefined>

/** Applies packet filters. Addresses that no rule of a node tells apart are evaluated once. */
export class FilterGuards {
  private readonly nodes: NodeIndex
  private readonly memories = new Map<GraphNode, NodeMemory>()

  constructor(nodes: NodeIndex) {
    this.nodes = nodes
  }

  hasRules({ node, at }: State, stage: FilterStage): boolean {
    const hooks = this.nodes.getFacts(node).ruleset?.hooks
    if (!hooks || (at.ingress === undefined ? stage === 'receive' || stage === 'deliver' : stage === 'send'))
      return false
    return HOOKS[stage].some((hook) => hooks.has(hook) && (hook !== 'forward' || at.ingress !== undefined))
  }

  /** Returns one result for each branch, or undefined if the packet passes unchanged. */
  run(
    state: State,
    stage: FilterStage,
    edge: Edge | undefined,
    kind: PacketKind,
    source: FlowAddress,
    destination: FlowAddress,
    nodeMark?: NodeMark,
    ttl?: number,
  ): readonly GuardResult[] | undefined {
    const memory = this.recall(state.node)
    const { addressBounds, readsRoutes } = memory.facts.ruleset!
    const locate = ({ ip, bits }: FlowAddress) =>
      memory.ownPositions.get(ip) ?? countUpTo(addressBounds, bits)
    const pair = locate(source) * (addressBounds.length + memory.ownPositions.size + 1) + locate(destination)
    const createPacket = () => ({
      ...toPacket(kind, source.ip, destination.ip, state.node.hostname),
      nodeMark,
    })
    let place: string = edge ? `${stage} ${edge.nextHop?.interface}` : stage
    if (nodeMark) place += JSON.stringify(nodeMark)
    if (ttl !== undefined) place += ` ttl ${ttl}`
    for (const isStrict of readsRoutes ? [true, false] : [])
      place += this.getFilter(state).hasReverseRoute(state.at, createPacket(), isStrict, NO_MARK)
    const known = findResults(memory, state, kind, place)
    if (known.has(pair)) return known.get(pair)
    const packet = createPacket()
    let isTtlRead = false
    const readTtl = () => {
      isTtlRead = true
      return ttl
    }
    const isTransit = state.at.ingress !== undefined && !memory.ownPositions.has(destination.ip)
    const untrackedStop =
      kind.isReply && isTransit
        ? this.evaluate(state, stage, edge, { ...packet, request: UNSEEN_REQUEST }, readTtl).find(
            ({ stop }) => stop,
          )?.stop
        : undefined
    const keepsMark = stage === 'receive' || stage === 'send' || isLeak(edge!)
    const steps = this.evaluate(state, stage, edge, packet, readTtl)
    const isUndecided = steps.some(({ warnings }) => warnings.length > 0)
    const needsTtl = isTtlRead && isUndecided && ttl === undefined && hasDefaultTtl(kind)
    const all = steps.map((step) => ({
      ...toResult(step, kind),
      needsTtl,
      untrackedStop: step.stop ? undefined : untrackedStop,
      nodeMark: keepsMark ? step.packet.nodeMark : nodeMark,
    }))
    const isPlain = (result: GuardResult) =>
      result.nodeMark === nodeMark && !(result.stop || result.untrackedStop || result.limit || result.changed)
    const results = !needsTtl && all.every(isPlain) ? undefined : all
    // A changed packet has the addresses of this pair.
    if (!all.some(({ changed }) => changed)) known.set(pair, results)
    return results
  }

  /** True if a node's rules leave alone whatever it sends over an edge from this address. */
  passesAll(state: State, edge: Edge, kind: PacketKind, source: string): boolean {
    const sample = toPacket(kind, source, source, state.node.hostname)
    const transport = { ...getTransport(sample), size: getPacketSize(sample) }
    return (['send', 'transmit'] as const).every(
      (stage) =>
        !this.hasRules(state, stage) ||
        this.evaluate(state, stage, edge, { ...sample, transport, destination: '' }).every(
          ({ stop, warnings, packet }) =>
            !stop && warnings.length === 0 && !packet.nodeMark && !packet.connections,
        ),
    )
  }

  private getFilter({ node }: State) {
    return this.nodes.network.getFilter(node.hostname)!
  }

  private evaluate(
    state: State,
    stage: FilterStage,
    edge: Edge | undefined,
    packet: Packet,
    readTtl?: TtlReader,
  ): FilterStep[] {
    const filter = this.getFilter(state)
    if (stage === 'receive' || stage === 'deliver') return filter[stage](state.at, packet, readTtl)
    const { interface: name, gateway } = edge!.nextHop ?? {}
    return filter[stage](state.at, packet, { interface: isLeak(edge!) ? undefined : name, gateway }, readTtl)
  }

  private recall(node: GraphNode): NodeMemory {
    const facts = this.nodes.getFacts(node)
    if (this.memories.get(node)?.facts !== facts) {
      const first = facts.ruleset!.addressBounds.length + 1
      const ownPositions = new Map(facts.addresses.keys().map((ip, i) => [ip, first + i]))
      this.memories.set(node, { facts, ownPositions, results: new Map() })
    }
    return this.memories.get(node)!
  }
}

/** True for an edge into another VRF of the same node. */
export const isLeak = ({ arrival }: Edge): boolean => arrival !== undefined && arrival.ingress === undefined

/** A ping is taken to keep its addresses past a rule that may rewrite them. Other packets are unknown. */
function toResult(
  { packet, ...step }: FilterStep,
  kind: PacketKind,
): Omit<GuardResult, 'untrackedStop' | 'nodeMark' | 'needsTtl'> {
  const doubt = packet.doubts?.destination ?? (isEveryPacket(kind) ? packet.doubts?.source : undefined)
  if (doubt && isEveryPacket(kind))
    return {
      stop: step.stop ?? toUnknown(untraceableReasons.create('nat-unknown', doubt)),
      changed: undefined,
    }
  if (doubt) return { stop: step.stop, limit: step.limit, changed: undefined }
  const isChanged = packet.translations !== kind.translations || packet.connections !== kind.connections
  return { ...step, changed: isChanged && !step.stop ? packet : undefined }
}

function findResults({ results }: NodeMemory, state: State, kind: PacketKind, place: string): KnownResults {
  const byKind = results.get(state) ?? results.set(state, new IdentityCache()).get(state)!
  const byPlace = byKind.get(kind, () => new Map())
  return byPlace.get(place) ?? byPlace.set(place, new Map()).get(place)!
}

const UNSEEN_REQUEST = { translations: [], alwaysTrackedBy: [], everTrackedBy: [] }

/** @param hostname the node that looks at it, which has seen the request of a reply */
export function toPacket(
  { isReply, ...kind }: PacketKind,
  source: string,
  destination: string,
  hostname: string,
): Packet {
  const request = isReply && { ...UNSEEN_REQUEST, alwaysTrackedBy: [hostname] }
  return { ...kind, source, destination, request }
}
