import type { CheckSnapshot } from '../checks/engine/snapshot.ts'
import type { NetworkSnapshot } from '../trace/snapshot.ts'
import type { CulpritTally } from './culprits.ts'
import type { FlowEndpoint } from './endpoints.ts'
import type { FlowOutcome } from './flow-solver.ts'
import type { HopCache } from './hop-cache.ts'
import type { SourceSet } from './source-set.ts'

/** What the checking of router pairs and of host pairs share. */
export interface PairContext {
  readonly snapshot: CheckSnapshot
  readonly network: NetworkSnapshot
  readonly hops: HopCache
  readonly tally: CulpritTally
  /** Returns false, and reports the destination as not checked, once the check has used up its time. */
  hasTimeFor(destination: FlowEndpoint): boolean
}

/** Returns the sources with at least one delivered path. */
export function collectDelivered({ ends }: FlowOutcome, into: SourceSet): SourceSet {
  for (const [{ stop }, sources] of ends) if (!stop) into.addAll(sources)
  return into
}
