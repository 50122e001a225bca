import type { AgentlessEndpoint } from '../../network/expectations/agentless-endpoints.ts'
import {
  type BaselineSource,
  type DestinationKey,
  type PlainSource,
  qualifySource,
} from '../../network/expectations/baseline-keys.ts'
import type { FlowEndpoint } from '../../network/graph/endpoints.ts'
import type { FlowOutcome, FlowSolver } from '../../network/graph/flow-solver.ts'
import type { ForwardingGraph } from '../../network/graph/forwarding-graph.ts'
import type { EndedSources } from '../../network/graph/gap-crossing.ts'
import { SourceNames, SourceSet } from '../../network/graph/source-set.ts'

/** One end of a pair. */
export interface PairEnd extends FlowEndpoint {
  /** Its name in the baseline as a source; undefined if it only replies. */
  readonly source: PlainSource | undefined
  /** The VRF that routes its packets; undefined if no monitored node does. */
  readonly tenant: string | undefined
  readonly subnet?: string | undefined
}

export interface PairTarget {
  readonly key: DestinationKey
  readonly end: PairEnd
  /** The positions in its group from which it replies. */
  readonly repliers: readonly number[]
  /** The sources of its group whose pairs another part of the test checks. */
  readonly covered?: SourceSet | undefined
  readonly agentless?: AgentlessEndpoint
}

/** The requests from one group to one target. */
export interface Requests {
  readonly target: PairTarget
  readonly graph: ForwardingGraph
  readonly outcome: FlowOutcome
  /** The sources that were followed, with the target's own. */
  readonly attempted: SourceSet
  /** Those of them whose packets no router sees, or that are the target. */
  readonly skipped: SourceSet
  readonly arrivals: EndedSources[]
  /** The sources with a path that does not arrive, or whose reply does not. */
  readonly stopped: SourceSet
  readonly gapped: SourceSet
}

/** The endpoints that share a solver: the routers, the hosts, or all others. */
export class PairGroup {
  readonly solver: FlowSolver
  readonly targets: readonly PairTarget[]
  /** By position in the solver. Undefined for one that takes no part. */
  readonly ends: readonly (PairEnd | undefined)[]
  private readonly names = new Map<string | undefined, SourceNames<BaselineSource>>()
  private readonly selections = new Map<string, SourceSet>()

  constructor(solver: FlowSolver, ends: PairGroup['ends'], targets: readonly PairTarget[]) {
    this.solver = solver
    this.ends = ends
    this.targets = targets
  }

  getNames(kind?: 'gap' | 'nat'): SourceNames<BaselineSource> {
    const toName = (end: PairEnd | undefined) =>
      end?.source && (kind ? qualifySource(kind, end.source) : end.source)
    return this.names.get(kind) ?? this.names.set(kind, new SourceNames(this.ends.map(toName))).get(kind)!
  }

  /** Returns the sources that match. The caller must not change them. */
  select(key: string, matches: (end: PairEnd) => boolean): SourceSet {
    if (!this.selections.has(key))
      this.selections.set(
        key,
        SourceSet.of(this.ends, (end) => end?.source !== undefined && matches(end)),
      )
    return this.selections.get(key)!
  }
}
