import { isDeepStrictEqual } from 'node:util'
import type { Dependency, FlowEnd, State } from './elements.ts'
import type { SenderGroup } from './sender-groups.ts'
import type { SourceSet } from './source-set.ts'

/** What all addresses of a subnet have in common. */
export interface SubnetOutcome {
  readonly ends: ReadonlyMap<FlowEnd, SourceSet>
  /** The sources that arrive at each junction. */
  readonly junctions: ReadonlyMap<State, SourceSet>
  /** The sources that treat the addresses differently from the start. */
  readonly others: readonly SenderGroup[]
  readonly dependencies: readonly Dependency[]
}

const comparisons = new WeakMap<SubnetOutcome, WeakMap<SubnetOutcome, SourceSet | undefined>>()

/**
 * Returns the sources that no longer arrive at the junctions, if nothing else differs there. A fault far from
 * a subnet then leaves the last hop to each of its addresses as it was.
 * @param none an empty set
 */
export function findAbsentSources(
  before: SubnetOutcome,
  now: SubnetOutcome,
  none: SourceSet,
): SourceSet | undefined {
  const known = comparisons.get(now) ?? comparisons.set(now, new WeakMap()).get(now)!
  if (!known.has(before)) known.set(before, compare(before, now, none))
  return known.get(before)
}

function compare(before: SubnetOutcome, now: SubnetOutcome, none: SourceSet): SourceSet | undefined {
  const wasThere = ({ members, indexes }: SenderGroup) =>
    before.others.some((one) => one.members === members && isDeepStrictEqual(one.indexes, indexes))
  if (now.others.length !== before.others.length || !now.others.every(wasThere)) return undefined
  const absent = none.clone()
  for (const [state, sources] of before.junctions)
    absent.addAll(sources.subtract(now.junctions.get(state) ?? none))
  const isRest = ([state, sources]: [State, SourceSet]) =>
    sources.equals((before.junctions.get(state) ?? none).subtract(absent))
  return now.junctions.entries().every(isRest) ? absent : undefined
}
