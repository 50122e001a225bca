import type { NetworkSnapshot } from '../../network/forwarding/snapshot.ts'
import type { FlowEndpoint } from '../../network/reachability/endpoints.ts'
import type { FlowOutcome } from '../../network/reachability/flow-solver.ts'
import type { HopCache } from '../../network/reachability/hop-cache.ts'
import type { SourceSet } from '../../network/reachability/source-set.ts'
import type { CheckSnapshot } from '../../network/state/snapshot.ts'
import type { CulpritTally } from './culprits.ts'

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
