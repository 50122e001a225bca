import type { Loss } from '../../network/expectations/baseline.ts'
import type { BaselineSource, DestinationKey } from '../../network/expectations/baseline-keys.ts'
import { identifyStop } from '../../network/forwarding/stop-traits.ts'
import type { FlowStop } from '../../network/graph/elements.ts'
import { type FlowEndpoint, getEndpointName } from '../../network/graph/endpoints.ts'
import type { SourceNames, SourceSet } from '../../network/graph/source-set.ts'
import type { ExamplePacket } from '../../protocol/alerts/condition.ts'
import type { PairList } from '../engine/types.ts'

/** The flows that can be merged come in a row, so a new one is compared with the latest few. */
const COMPARED_FLOWS = 4

/** The sources that the baseline has for a destination. */
export interface PairMemory {
  readonly key: DestinationKey
  readonly names: SourceNames<BaselineSource>
  readonly remembered: SourceSet
}

/** A destination, and its key in the baseline if its flow has a `memory`. */
interface FlowPeer {
  readonly destination: FlowEndpoint
  readonly key: DestinationKey | undefined
}

/** The pairs of some sources and one destination that end in the same way. */
export interface FailedFlow {
  readonly end: FlowStop
  readonly destination: FlowEndpoint
  /** Further destinations of which the same is true. */
  readonly peers?: readonly FlowPeer[]
  /** `members` are positions in `sources`. */
  readonly sources: readonly FlowEndpoint[]
  readonly members: SourceSet
  /** Set if some members are a failure only because they have worked. */
  readonly memory?: PairMemory
  /** The members that are in the baseline. */
  readonly verified?: SourceSet | undefined
  /** Set if the requests arrive, and `end` is that of the replies. */
  readonly isReply?: true
  /** What accepting it changes, if not the pairs: a new discard of a part of a prefix, or a learned flow. */
  readonly loss?: Loss
  /** Set if the packets are those of a declared or learned flow. */
  readonly flow?: { readonly name: string; readonly label: string; readonly packet: ExamplePacket }
}

export const listDestinations = ({ destination, peers = [] }: FailedFlow): FlowEndpoint[] => [
  destination,
  ...peers.map((peer) => peer.destination),
]

export function listLosses({ memory, peers = [], loss }: FailedFlow): Loss[] {
  if (loss) return [loss]
  const names = memory?.names.toNames(memory.remembered)
  return names ? [memory!, ...peers].map(({ key }) => [key!, names]) : []
}

export function countPairs(flows: readonly FailedFlow[]): number {
  let pairs = 0
  // With ECMP, one pair can die at several ports of the same node.
  for (const bySources of Map.groupBy(flows, ({ sources }) => sources).values()) {
    const byAddress = new Map<string, SourceSet>()
    for (const flow of bySources)
      for (const { ip } of listDestinations(flow))
        byAddress.set(ip, byAddress.get(ip)?.clone().addAll(flow.members) ?? flow.members)
    const sizes = Map.groupBy(byAddress.values(), (members) => members)
    for (const [members, { length }] of sizes) pairs += members.size * length
  }
  return pairs
}

export function listPairs(failed: FailedFlow): PairList[] {
  const { sources, members, flow } = failed
  const from = members.list().map((i) => `${getEndpointName(sources[i]!)} ${sources[i]!.ip}`)
  return listDestinations(failed).map(({ vrf, ip }) => [`${flow?.name} ${vrf} ${ip}`, from])
}

/**
 * Joins the flows that differ only in their destinations. A host without a carrier has a flow to each subnet,
 * and they become one.
 */
export class FlowMerger {
  /** By the way in which they end, the flows so far. */
  private readonly flows = new Map<string, (FailedFlow & { readonly peers: FlowPeer[] })[]>()

  /** Returns a flow that later ones are added to; undefined if this one was added to an earlier one. */
  merge(flow: FailedFlow): FailedFlow | undefined {
    const { end, destination, memory, peers = [] } = flow
    const key = `${end.hostname} ${end.stop.verdict} ${identifyStop(end.stop)}`
    const earlier = this.flows.get(key) ?? []
    const known = earlier.find((one) => hasSameSources(one, flow))
    if (known) {
      known.peers.push({ destination, key: memory?.key })
      for (const peer of peers) known.peers.push(peer)
      return undefined
    }
    const first = { ...flow, peers: [...peers] }
    this.flows.set(key, [first, ...earlier.slice(0, COMPARED_FLOWS - 1)])
    return first
  }
}

const isSameSet = (a: SourceSet | undefined, b: SourceSet | undefined): boolean =>
  a === b || (a !== undefined && b !== undefined && a.equals(b))

const hasSameSources = (a: FailedFlow, b: FailedFlow): boolean =>
  a.sources === b.sources &&
  a.isReply === b.isReply &&
  a.memory?.names === b.memory?.names &&
  isSameSet(a.members, b.members) &&
  isSameSet(a.verified, b.verified) &&
  isSameSet(a.memory?.remembered, b.memory?.remembered)
