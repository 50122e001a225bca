import type { Redundancy } from '../../network/failures/redundancy.ts'

/** Some of the sources that reach a destination through a single point. */
export interface DependentPairs {
  readonly destination: Redundancy
  readonly sources: readonly string[]
}

/**
 * Groups pairs by the end that has more of them: a leaf with one uplink, and not all the leaves that send to
 * it.
 */
export function groupByDependent(all: readonly DependentPairs[]): Map<string, DependentPairs[]> {
  const counts = new Map<string, number>()
  const count = (hostname: string, pairs: number) => counts.set(hostname, (counts.get(hostname) ?? 0) + pairs)
  for (const { destination, sources } of all) {
    for (const source of sources) count(source, 1)
    for (const owner of destination.owners) count(owner, sources.length)
  }
  const groups = new Map<string, DependentPairs[]>()
  for (const { destination, sources } of all) {
    const [owner] = destination.owners.toSorted((a, b) => counts.get(b)! - counts.get(a)!)
    const toEnd = (source: string) => (owner && counts.get(owner)! > counts.get(source)! ? owner : source)
    for (const [hostname, own] of Map.groupBy(sources, toEnd))
      (groups.get(hostname) ?? groups.set(hostname, []).get(hostname)!).push({ destination, sources: own })
  }
  return groups
}
