import { formatService } from '../../../settings/intent/schema.ts'
import type { SenderList } from '../../evaluate/expectation.ts'
import type { NetworkPaths } from '../../graph/path-model.ts'
import type { SourceList } from '../../graph/source-list.ts'
import { SourceSet } from '../../graph/source-set.ts'
import type { RuleSource } from './rule-parts.ts'
import type { RulePlan } from './rule-plan.ts'

const toKey = ({ hostname, vrf, ip, ingress }: RuleSource) => `${hostname} ${vrf} ${ip} ${ingress}`

/** The senders of some rules, in one IP version. */
export class RuleSenders implements SenderList {
  readonly list: SourceList
  readonly endpoints: readonly RuleSource[]
  readonly isSparse = true
  private readonly indexes: ReadonlyMap<string, number>

  constructor(paths: NetworkPaths, all: readonly RuleSource[], version: 4 | 6) {
    const byKey = new Map(all.filter((one) => one.version === version).map((one) => [toKey(one), one]))
    this.endpoints = [...byKey.values()]
    this.indexes = new Map(byKey.keys().map((key, i) => [key, i]))
    this.list = paths.graphs.getSourceList(this.endpoints, version)
  }

  findIndex(sender: RuleSource): number {
    return this.indexes.get(toKey(sender))!
  }

  toSet(senders: readonly RuleSource[]): SourceSet {
    const set = new SourceSet()
    for (const sender of senders) set.add(this.findIndex(sender))
    return set
  }

  getFirst(set: SourceSet): RuleSource {
    return this.endpoints[set.findFirst()!]!
  }

  listMembers(set: SourceSet): RuleSource[] {
    return set.list().map((i) => this.endpoints[i]!)
  }
}

/** The two ends of the rules that share their routing decisions. */
export interface RuleSides {
  readonly clients: RuleSenders
  readonly servers: RuleSenders
}

/** Each sender of a list is described once per kind of packet, so each service has lists of its own. */
export class SenderIndex {
  private readonly paths: NetworkPaths
  private readonly plans: ReadonlyMap<string, readonly RulePlan[]>
  private readonly sides = new Map<string, RuleSides>()

  constructor(paths: NetworkPaths, plans: readonly RulePlan[]) {
    this.paths = paths
    this.plans = Map.groupBy(plans, toGroupName)
  }

  get(plan: RulePlan, version: 4 | 6): RuleSides {
    const name = toGroupName(plan)
    if (!this.sides.has(name + version)) {
      const collect = (list: (one: RulePlan) => readonly RuleSource[]) =>
        new RuleSenders(this.paths, this.plans.get(name)!.flatMap(list), version)
      this.sides.set(name + version, {
        clients: collect(({ sources }) => sources),
        servers: collect(({ destinations }) => destinations.flatMap(({ repliers }) => repliers)),
      })
    }
    return this.sides.get(name + version)!
  }
}

const toGroupName = ({ rule, isFromOutside }: RulePlan): string => `${formatService(rule)} ${isFromOutside}`
