import type { Baseline } from '../../network/reachability/baseline.ts'
import type { Observation } from '../../network/reachability/baseline-learner.ts'
import type { FlowEndpoint } from '../../network/reachability/endpoints.ts'
import type { NetworkPaths } from '../../network/reachability/path-model.ts'
import type { SourceSet } from '../../network/reachability/source-set.ts'
import type { CheckSnapshot } from '../../network/state/snapshot.ts'
import type { CulpritTally, FailedFlow, PairMemory } from './culprits.ts'

/** What the checking of router pairs and of host pairs share. */
export interface PairContext extends NetworkPaths {
  readonly snapshot: CheckSnapshot
  readonly baseline: Baseline
  readonly tally: CulpritTally
  /** If set, it receives what works, by destination key. */
  readonly observations?: Map<string, Observation> | undefined
  /** If set, it receives the dropped pairs that are no failure. */
  readonly neverWorked?: CulpritTally | undefined
  /** Returns false, and reports the destination as not checked, once the check has used up its time. */
  hasTimeFor(destination: FlowEndpoint): boolean
}

/**
 * Reports the pairs of a flow that must work: those that are required, and those in the baseline.
 * @returns the reported sources
 */
export function judgeFlow(
  { tally, neverWorked }: PairContext,
  flow: FailedFlow,
  required: SourceSet,
  memory?: PairMemory,
): SourceSet {
  const members = flow.members.intersect(memory ? memory.remembered.clone().addAll(required) : required)
  const remembered = members.subtract(required)
  const isLoss = memory !== undefined && remembered.findFirst() !== undefined
  tally.add({ ...flow, members, ...(isLoss && { memory: { ...memory, remembered } }) })
  if (memory && flow.end.stop.verdict === 'dropped')
    neverWorked?.add({ ...flow, members: flow.members.subtract(members) })
  return members
}
