import type { Redundancy } from '../../network/analysis/redundancy.ts'

/** Some of the sources that reach a destination through a single point. */
export interface DependentPairs {
  readonly destination: Redundancy
  readonly sources: readonly string[]
}

/**
 * Groups pairs by the end that has more of them: a leaf with one uplink, and not all the leaves that send to
 * it. All pairs are counted, so that accepting one node's loss moves no pair between the others.
 * @param selectSources returns the dependent sources whose pairs are grouped
 */
export function groupByDependent(
  destinations: readonly Redundancy[],
  selectSources = ({ dependent }: Redundancy): string[] => [...dependent.keys()],
): Map<string, DependentPairs[]> {
  const counts = new Map<string, number>()
  const count = (hostname: string, pairs: number) => counts.set(hostname, (counts.get(hostname) ?? 0) + pairs)
  for (const { dependent, owners } of destinations) {
    for (const source of dependent.keys()) count(source, 1)
    for (const owner of owners) count(owner, dependent.size)
  }
  const groups = new Map<string, DependentPairs[]>()
  for (const destination of destinations) {
    const [owner] = destination.owners.toSorted((a, b) => counts.get(b)! - counts.get(a)!)
    const toEnd = (source: string) => (owner && counts.get(owner)! > counts.get(source)! ? owner : source)
    for (const [hostname, own] of Map.groupBy(selectSources(destination), toEnd))
      (groups.get(hostname) ?? groups.set(hostname, []).get(hostname)!).push({ destination, sources: own })
  }
  return groups
}
