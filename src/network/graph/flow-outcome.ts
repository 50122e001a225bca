import { describeEnd, type FlowEnd } from './elements.ts'
import type { SourceSet } from './source-set.ts'

/** Where the packets of all sources to one destination end. With ECMP, a source can have several ends. */
export interface FlowOutcome {
  readonly ends: ReadonlyMap<FlowEnd, SourceSet>
  /** The sources that have a route for exactly this address; undefined if none has. */
  readonly hostRouted: SourceSet | undefined
  /** False if no rule looks at any of the packets. */
  readonly hasJunctions: boolean
}

/** Merges the ends that mean the same, and orders them in a way that no earlier evaluation affects. */
export function mergeEnds(ends: ReadonlyMap<FlowEnd, SourceSet>): ReadonlyMap<FlowEnd, SourceSet> {
  if (ends.size < 2) return ends
  const merged = [...Map.groupBy(ends, ([end]) => describeEnd(end))].map(([text, [first, ...others]]) => {
    const sources = others.reduce((all, [, some]) => all.addAll(some), first![1])
    return { text, end: first![0], sources, lowest: sources.findFirst()! }
  })
  merged.sort((a, b) => a.lowest - b.lowest || (a.text < b.text ? -1 : 1))
  return new Map(merged.map(({ end, sources }) => [end, sources]))
}

/** Adds the ends that all addresses of a subnet share to those of one address. */
export function uniteEndMaps(shared: FlowOutcome['ends'], own: FlowOutcome['ends']): FlowOutcome['ends'] {
  if (shared.size === 0) return own
  const ends = new Map(shared)
  // Other sources can come to the same end past a junction. They must not replace those of the subnet.
  for (const [end, sources] of own) ends.set(ends.has(end) ? { ...end } : end, sources)
  return ends
}
