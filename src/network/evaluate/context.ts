import { rulesetTable } from '../../tables/l3/ruleset.ts'
import { formatPort } from '../cabling/ports.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { isTransit, listTakers, MAX_REENTRIES } from '../forwarding/gaps.ts'
import { explainUnseenRules } from '../forwarding/node-settings.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import type { NetworkExit } from '../forwarding/path.ts'
import type { Alteration, ForwardingGraph } from '../graph/forwarding-graph.ts'
import type { GraphStore } from '../graph/graph-store.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { AgentlessGateway } from '../state/edge-memory.ts'
import type { NetworkState } from '../state/network-state.ts'

/** One evaluation of one snapshot, and the facts that all its paths share. */
export class EvaluationContext {
  readonly network: ForwardingView
  readonly graphs: GraphStore
  /** The next hops without an agent. */
  readonly gateways: readonly AgentlessGateway[]
  /** Returns false once the evaluation has used up its time. */
  readonly hasTime: () => boolean
  /** Set if the graphs are evaluated as they would be, such as without a failed node. */
  readonly alteration: Alteration | undefined
  private readonly snapshot: NetworkState
  private readonly takers = new Map<string, AgentlessGateway[]>()
  private readonly transitExits = new Map<string, boolean>()
  private mayAlter: boolean | undefined

  constructor(
    snapshot: NetworkState,
    { network, graphs }: NetworkPaths,
    gateways: readonly AgentlessGateway[],
    hasTime: () => boolean,
    alteration?: Alteration,
  ) {
    this.snapshot = snapshot
    this.network = network
    this.graphs = graphs
    this.gateways = gateways
    this.hasTime = hasTime
    this.alteration = alteration
  }

  /** Returns one without a deadline, whose paths end at the first router without an agent. */
  static withinAgents(
    snapshot: NetworkState,
    paths: NetworkPaths,
    alteration?: Alteration,
  ): EvaluationContext {
    return new EvaluationContext(snapshot, paths, [], () => true, alteration)
  }

  getGraph(ip: string, isPrefix?: boolean): ForwardingGraph {
    const graph = this.graphs.getGraph(ip, isPrefix)
    return this.alteration?.apply(graph) ?? graph
  }

  get hostnames(): readonly string[] {
    return this.snapshot.hostnames
  }

  /** False if there are too many gateways to tell where a packet comes back, or none. */
  get crossesGaps(): boolean {
    return this.gateways.length > 0 && this.gateways.length <= MAX_REENTRIES
  }

  /** True if a reply may depend on what a node has done to its request. */
  get mayAlterRequests(): boolean {
    this.mayAlter ??=
      this.graphs.nodes.facts.values().some(({ ruleset }) => ruleset?.hasNat || ruleset?.altersConnections) ||
      !this.snapshot.hostnames.every((hostname) => this.hasKnownRules(hostname))
    return this.mayAlter
  }

  hasKnownRules(hostname: string): boolean {
    return (
      this.snapshot.rows(rulesetTable, hostname) !== undefined && !explainUnseenRules(this.snapshot, hostname)
    )
  }

  /** Lists the gateways that may hand back a packet for an address. */
  listTakers(ip: string): AgentlessGateway[] {
    if (!this.takers.has(ip)) this.takers.set(ip, listTakers(this.network, ip, this.gateways))
    return this.takers.get(ip)!
  }

  /** True if the router behind an exit is the network's own. The address selects the IP version. */
  isTransit(exit: NetworkExit, ip: string): boolean {
    const key = `${formatPort(exit)} ${getIpVersion(ip)}`
    if (!this.transitExits.has(key)) this.transitExits.set(key, isTransit(this.network, exit, ip))
    return this.transitExits.get(key)!
  }
}
