import type { Redundancy } from '../../network/analysis/redundancy.ts'

/** Some of the sources that reach a destination through a single point. */
export interface DependentPairs {
  readonly destination: Redundancy
  readonly sources: readonly string[]
}

/**
 * Groups pairs by the end that has more of them: a leaf with one uplink, and not all the leaves that send to
 * it. All pairs are counted first, so that accepting one node's loss moves no pair between the others.
 */
export class PairCounter {
  private readonly counts = new Map<string, number>()

  add({ dependent, owners }: Redundancy): void {
    const { counts } = this
    for (const source of dependent.keys()) counts.set(source, (counts.get(source) ?? 0) + 1)
    for (const owner of owners) counts.set(owner, (counts.get(owner) ?? 0) + dependent.size)
  }

  group({ owners }: Redundancy, sources: Iterable<string>): Map<string, string[]> {
    const { counts } = this
    const [owner] = owners.toSorted((a, b) => counts.get(b)! - counts.get(a)!)
    return Map.groupBy(sources, (one) => (owner && counts.get(owner)! > counts.get(one)! ? owner : one))
  }
}

/** @param selectSources returns the dependent sources whose pairs are grouped */
export function groupByDependent(
  destinations: readonly Redundancy[],
  selectSources: (destination: Redundancy) => string[],
): Map<string, DependentPairs[]> {
  const counter = new PairCounter()
  const groups = new Map<string, DependentPairs[]>()
  const selected = destinations.map(selectSources)
  if (selected.every(({ length }) => length === 0)) return groups
  for (const destination of destinations) counter.add(destination)
  for (const [i, destination] of destinations.entries())
    for (const [hostname, sources] of counter.group(destination, selected[i]!))
      (groups.get(hostname) ?? groups.set(hostname, []).get(hostname)!).push({ destination, sources })
  return groups
}
