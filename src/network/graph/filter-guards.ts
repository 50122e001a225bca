import type { FilterStep } from '../forwarding/node-filter.ts'
import { getPacketSize, getTransport, type Packet } from '../forwarding/packet.ts'
import type { PathStop } from '../forwarding/path.ts'
import { countUpTo } from './address-index.ts'
import type { Edge, GraphNode, State } from './elements.ts'
import type { NodeFacts, NodeIndex } from './node-index.ts'

/** A packet apart from its addresses. By default it is a ping. */
export interface PacketKind extends Pick<Packet, 'udpPort' | 'transport' | 'translations'> {
  /** True for the reply of a connection that is established. */
  readonly isReply?: true
}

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

export interface GuardResult extends FilterStep {
  /** Set if the node would drop this reply, had it not seen the request. */
  readonly untrackedStop: PathStop | undefined
}

/** What is known to pass the rules of a node. */
interface NodeMemory {
  readonly facts: NodeFacts
  /** Rules can tell a node's own addresses from their neighbors. */
  readonly ownPositions: ReadonlyMap<string, number>
  /** By state, kind of packet, stage and egress: the pairs of address positions. */
  readonly passing: Map<State, WeakMap<PacketKind, Map<string, Set<number>>>>
}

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

  /** Returns undefined if the packet passes unchanged. */
  run(
    state: State,
    stage: FilterStage,
    edge: Edge | undefined,
    kind: PacketKind,
    source: FlowAddress,
    destination: FlowAddress,
  ): GuardResult | undefined {
    const memory = this.recall(state.node)
    const { addressBounds } = memory.facts.ruleset!
    const locate = ({ ip, bits }: FlowAddress) =>
      memory.ownPositions.get(ip) ?? countUpTo(addressBounds, bits)
    const pair = locate(source) * (addressBounds.length + memory.ownPositions.size + 1) + locate(destination)
    const passing = findPassing(memory, state, kind, edge ? `${stage} ${edge.nextHop?.interface}` : stage)
    if (passing.has(pair)) return undefined
    const packet = toPacket(kind, source.ip, destination.ip, state.node.hostname)
    const step = this.evaluate(state, stage, edge, packet)
    const isTransit = state.at.ingress !== undefined && !memory.ownPositions.has(destination.ip)
    const untrackedStop =
      kind.isReply && isTransit && !step.stop
        ? this.evaluate(state, stage, edge, { ...packet, request: UNSEEN_REQUEST }).stop
        : undefined
    const isTranslated = step.packet.translations !== kind.translations && !step.packet.doubts?.destination
    if (step.stop || untrackedStop || isTranslated) return { ...step, untrackedStop }
    passing.add(pair)
    return undefined
  }

  /** True if a node's rules leave alone whatever it sends over an edge from this address. */
  passesAll(state: State, edge: Edge, kind: PacketKind, source: string): boolean {
    const sample = toPacket(kind, source, source, state.node.hostname)
    const transport = { ...getTransport(sample), size: getPacketSize(sample) }
    return (['send', 'transmit'] as const).every((stage) => {
      if (!this.hasRules(state, stage)) return true
      const { stop, warnings } = this.evaluate(state, stage, edge, { ...sample, transport, destination: '' })
      return !stop && warnings.length === 0
    })
  }

  private evaluate({ node, at }: State, stage: FilterStage, edge: Edge | undefined, packet: Packet) {
    const filter = this.nodes.network.getFilter(node.hostname)!
    if (stage === 'receive' || stage === 'deliver') return filter[stage](at, packet)
    const isLeak = edge!.arrival !== undefined && edge!.arrival.ingress === undefined
    const { interface: name, gateway } = edge!.nextHop ?? {}
    return filter[stage](at, packet, { interface: isLeak ? undefined : name, gateway })
  }

  private recall(node: GraphNode): NodeMemory {
    const facts = this.nodes.getFacts(node)
    if (this.memories.get(node)?.facts !== facts) {
      const first = facts.ruleset!.addressBounds.length + 1
      const ownPositions = new Map(facts.addresses.keys().map((ip, i) => [ip, first + i]))
      this.memories.set(node, { facts, ownPositions, passing: new Map() })
    }
    return this.memories.get(node)!
  }
}

function findPassing({ passing }: NodeMemory, state: State, kind: PacketKind, place: string): Set<number> {
  const byKind = passing.get(state) ?? passing.set(state, new WeakMap()).get(state)!
  const byPlace = byKind.get(kind) ?? byKind.set(kind, new Map()).get(kind)!
  return byPlace.get(place) ?? byPlace.set(place, new Set()).get(place)!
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
