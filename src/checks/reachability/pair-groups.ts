import type {
  PathExpectation,
  RoundTrip,
  Sender,
  SenderList,
  Target,
} from '../../network/evaluate/expectation.ts'
import type { AgentlessEndpoint } from '../../network/expectations/agentless-endpoints.ts'
import type { Baseline } from '../../network/expectations/baseline.ts'
import {
  type BaselineSource,
  type DestinationKey,
  type PlainSource,
  qualifySource,
} from '../../network/expectations/baseline-keys.ts'
import type { SourceList } from '../../network/graph/source-list.ts'
import { SourceNames, SourceSet } from '../../network/graph/source-set.ts'
import type { CulpritTally } from './culprits.ts'
import type { PairMemory } from './failed-pairs.ts'

/** One end of a pair. */
export interface PairEnd extends Sender {
  /** Its name in the baseline as a source of learned pairs; undefined if it is none. */
  readonly source: PlainSource | undefined
  /** The VRF that routes its packets; undefined if no monitored node does. */
  readonly tenant: string | undefined
  readonly subnet?: string | undefined
}

export interface PairTarget extends Target {
  readonly key: DestinationKey
  readonly end: PairEnd
  /** False for a management port and a further loopback, which only their like must reach. */
  readonly isLearned: boolean
  /** What its own group owes it. */
  readonly requirement?: Requirement
  readonly agentless?: AgentlessEndpoint
  /** True for a VRRP address, which moves between nodes. */
  readonly isVirtual?: boolean
}

/**
 * The pairs that follow from the design of a network. Some of their faults fail even if the pair has never
 * worked.
 */
export interface Requirement {
  readonly why: 'routers' | 'tunnel' | 'hosts'
  /** The sources that are followed. The sets here may include the target's own. */
  readonly sources: SourceSet
  /** The sources that get replies, unlike gateways. Defaults to all. */
  readonly answered?: SourceSet
  /**
   * Those that must arrive, unless a filter stops them: the subnet and its gateways, or the peers of a VTEP.
   */
  readonly peers: SourceSet
  /** Those of `sources` whose host would send from another address. */
  readonly strays?: SourceSet
  /** Undefined if the pairs are not learned. */
  readonly memory?: Omit<PairMemory, 'key'>
}

/** Round trips from one group, and why they are expected. */
export interface PairExpectation extends PathExpectation {
  readonly from: PairGroup
  readonly targets: readonly PairTarget[]
  readonly requirement: Requirement | undefined
  /** The sources that count once their round trip has worked. */
  readonly learnable: SourceSet | undefined
  /** True if a limit keeps some related sources from being followed. */
  readonly isLimited?: boolean
}

export type PairTrip = RoundTrip<PairExpectation>

/** The endpoints that share a list of sources: the routers, the hosts, or all others. */
export class PairGroup implements SenderList {
  readonly list: SourceList
  /** By position in the list. */
  readonly endpoints: readonly PairEnd[]
  readonly targets: readonly PairTarget[]
  /** Where the replies of its targets start. */
  readonly repliers: SenderList
  private readonly names = new Map<string | undefined, SourceNames<BaselineSource>>()
  private readonly selections = new Map<string, SourceSet>()
  private tenants: readonly string[] | undefined

  constructor(
    list: SourceList,
    endpoints: readonly PairEnd[],
    targets: readonly PairTarget[],
    repliers?: SenderList,
  ) {
    this.list = list
    this.endpoints = endpoints
    this.targets = targets
    this.repliers = repliers ?? this
  }

  getNames(kind?: 'gap' | 'nat'): SourceNames<BaselineSource> {
    const toName = ({ source }: PairEnd) => source && (kind ? qualifySource(kind, source) : source)
    if (!this.names.has(kind)) this.names.set(kind, new SourceNames(this.endpoints.map(toName)))
    return this.names.get(kind)!
  }

  /** Returns the sources that the baseline has for a destination: plain ones, or those with a qualifier. */
  recall(baseline: Baseline, key: DestinationKey, kind?: 'gap' | 'nat'): PairMemory {
    const stored = kind ? baseline.getQualified(key, kind) : baseline.getSources(key)
    const remembered = this.getNames().toSources(stored)
    return { key, names: this.getNames(remembered.isEmpty ? undefined : kind), remembered }
  }

  /** Returns the sources of learned pairs that match. The caller must not change them. */
  select(key: string, matches: (end: PairEnd) => boolean): SourceSet {
    if (!this.selections.has(key))
      this.selections.set(
        key,
        SourceSet.of(this.endpoints, (end) => end.source !== undefined && matches(end)),
      )
    return this.selections.get(key)!
  }

  /** Lists the VRFs of the sources of learned pairs. */
  listTenants(): readonly string[] {
    this.tenants ??= [...new Set(this.endpoints.flatMap(({ source, tenant }) => (source && tenant) || []))]
    return this.tenants
  }

  listOwnIndexes({ owners }: PairTarget): number[] {
    return owners.flatMap((name) => this.list.listOwnIndexes(name))
  }

  /** Counts the pairs of a target with some sources, of which its own are none. */
  countPairs(tally: CulpritTally, targets: readonly PairTarget[], sources: SourceSet): void {
    const { size } = sources
    for (const target of targets) {
      const own = target.owners.reduce((sum, name) => sum + this.list.countOwn(sources, name), 0)
      tally.countPairs(target.end.hostname, size - own)
    }
  }
}
