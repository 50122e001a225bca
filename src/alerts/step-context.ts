import type { ProbableCause, StoredAlert } from '../protocol/alerts/alert.ts'
import type { Acceptance } from '../settings/acceptances/schema.ts'
import type { AlertRouter } from './alert-router.ts'
import type { CutFinder } from './cuts.ts'
import type { LagContext } from './lagging-views.ts'
import type { SuspectedChange } from './remote-symptoms.ts'

/** Everything that a step of the tracker depends on, other than the conditions. */
export interface StepInputs extends LagContext {
  readonly router: AlertRouter
  readonly acceptances: readonly Acceptance[]
  /** The nodes that were decommissioned since the last step. */
  readonly removedNodes?: ReadonlySet<string>
  hasAgent(hostname: string): boolean
  getLabels?(hostname: string): StoredAlert['labels']
  isAcknowledged(id: string): boolean
  findCause(id: string): ProbableCause | undefined
  /** See `CauseSearch.getSuspect`. */
  findSuspect?(id: string): SuspectedChange | null | undefined
  /** Returns true if the alert's probable cause is about to be known. */
  isSearching(id: string): boolean
}

/** The inputs, and what the step has derived from the conditions. */
export interface StepContext extends StepInputs {
  readonly cuts: CutFinder
  /** Returns true if the neighbors of a node still have their links to it. */
  isSeen(hostname: string): boolean
}
