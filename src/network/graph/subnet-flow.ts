/**
 * The hosts of a subnet are one class of destinations.
 *
 * Example: the packets for 10.1.2.7 and 10.1.2.8 take the same routes as far as their gateway, which is
 * followed once for 10.1.2.0/24. Each address adds only its last hop. If that delivers whatever arrives, the
 * address has the outcome of the subnet, and a fault elsewhere leaves its last hop alone.
 */
import { IdentityCache } from '../memo/identity-cache.ts'
import { ignoreReads, Memo } from '../memo/memo.ts'
import { type FlowEnd, State } from './elements.ts'
import { Flow } from './flow.ts'
import { type FlowOutcome, mergeEnds } from './flow-outcome.ts'
import type { ForwardingGraph } from './forwarding-graph.ts'
import type { PacketKind } from './packet-kinds.ts'
import type { SenderGroup, SenderGroups, SenderLayout } from './sender-groups.ts'
import type { SourceList } from './source-list.ts'
import { SourceSet } from './source-set.ts'
import { type SortingContext, SourceSorter } from './source-sorter.ts'

/** The end of the packets that arrive at any address of a class. */
export const AT_DESTINATION: FlowEnd = { hostname: '' }

/** The packets of some sources, with what a solver knows of them. */
export interface Traffic {
  readonly context: SortingContext
  readonly list: SourceList
  readonly groups: SenderGroups
  /** Undefined for all sources. */
  readonly only: SourceSet | undefined
  readonly kind: PacketKind
}

/** Where the addresses of a subnet begin to differ. */
interface Approach {
  /** The sources that arrive at each junction. */
  readonly junctions: ReadonlyMap<State, SourceSet>
  /** The sources that treat the addresses differently from the start, such as the subnet's own hosts. */
  readonly others: readonly SenderGroup[]
}

interface SubnetOutcome extends Approach {
  /** The ends that come before the addresses differ. */
  readonly ends: ReadonlyMap<FlowEnd, SourceSet>
  /** The outcome of an address whose last hop delivers everything. */
  readonly usual: FlowOutcome
}

export class SubnetFlow {
  private readonly traffic: Traffic
  private readonly outcome: Memo<SubnetOutcome>
  /** It may still have sources that no longer arrive, so that their loss and their return change nothing. */
  private readonly approach: Memo<Approach>
  private readonly lastHops = new IdentityCache<ForwardingGraph, Memo<boolean>>()

  constructor(traffic: Traffic, graph: ForwardingGraph) {
    this.traffic = traffic
    this.outcome = new Memo(() => followToSubnet(traffic, graph))
    this.approach = new Memo<Approach>((previous) => {
      const { junctions, others } = this.outcome.get()
      return previous && includesApproach(previous, { junctions, others }) ? previous : { junctions, others }
    })
  }

  /** Returns undefined if some hosts that send alike to the rest of the subnet differ for this address. */
  findSharedPart(address: ForwardingGraph, layout: SenderLayout): SubnetOutcome | undefined {
    const outcome = this.outcome.get()
    return includesExceptions(outcome, layout.listExceptions(address)) ? outcome : undefined
  }

  /** Returns undefined unless the last hop to an address delivers every packet as it was sent. */
  findUsualOutcome(address: ForwardingGraph): FlowOutcome | undefined {
    const lastHop = this.lastHops.get(address, () => new Memo(() => this.deliversAll(address)))
    return lastHop.get() ? this.outcome.get().usual : undefined
  }

  private deliversAll(address: ForwardingGraph): boolean {
    const { context, list, groups, only, kind } = this.traffic
    const { ip } = address.destination
    const approach = this.approach.get()
    // The groups of the approach stand for all that the last hop needs of the layout.
    const layout = ignoreReads(() => groups.getLayout())
    const exceptions = layout.listExceptions(address)
    const flow = new Flow(context, address, list, kind)
    // A graph that the store has dropped no longer follows the network.
    if (context.getGraph(ip) !== address || !includesExceptions(approach, exceptions)) return false
    const sorter = new SourceSorter(address, layout, list, only)
    sorter.sort(approach.others, exceptions, flow, context)
    for (const [state, sources] of approach.junctions) flow.send(state.asFate, sources)
    for (const [fate, sources] of sorter.byFate) flow.send(fate, sources)
    const owners = context.nodes.listOwners(ip)
    for (const owner of owners) owner.markRead()
    const isArrival = ({ hostname, stop, needsTrace }: FlowEnd) => {
      if (needsTrace) return false
      if (stop) return owners.length === 0 && stop.exit?.isHost === true
      return owners.length === 1 && owners[0]!.hostname === hostname
    }
    return flow.run().ends.keys().every(isArrival)
  }
}

function followToSubnet({ list, groups, only }: Traffic, graph: ForwardingGraph): SubnetOutcome {
  graph.markRead()
  const sorter = new SourceSorter(graph, groups.getLayout(), list, only)
  const others = sorter.sortForSubnet()
  const stops = new Map<FlowEnd, SourceSet>()
  const junctions = new Map<State, SourceSet>()
  for (const [fate, sources] of sorter.byFate)
    for (const exit of fate) {
      const sets: Map<State | FlowEnd, SourceSet> = exit instanceof State ? junctions : stops
      sets.set(exit, sets.get(exit)?.addAll(sources) ?? sources.clone())
    }
  const arriving = new SourceSet()
  for (const sources of junctions.values()) arriving.addAll(sources)
  for (const { indexes } of others) for (const i of indexes) if (only?.has(i) !== false) arriving.add(i)
  const ends = mergeEnds(stops)
  const usual = {
    ends: arriving.isEmpty ? ends : new Map(ends).set(AT_DESTINATION, arriving),
    hostRouted: undefined,
    hasJunctions: true,
  }
  return { ends, junctions, others, usual }
}

const includesExceptions = ({ others }: Approach, exceptions: ReadonlySet<SenderGroup>): boolean =>
  exceptions.values().every((group) => others.includes(group))

/** True if every source of `part` also comes the same way in `whole`. */
function includesApproach(whole: Approach, part: Approach): boolean {
  for (const [state, sources] of part.junctions) {
    const known = whole.junctions.get(state)
    if (!known || !sources.isSubsetOf(known)) return false
  }
  const singles = new Set(whole.others.flatMap(({ isUniform, indexes }) => (isUniform ? [] : indexes)))
  return part.others.every((group) =>
    group.isUniform ? whole.others.includes(group) : group.indexes.every((i) => singles.has(i)),
  )
}
