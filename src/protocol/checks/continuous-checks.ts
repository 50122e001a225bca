/** The replies to `CONTINUOUS_CHECKS_QUERY`, and the keys of the checks' conditions. */

import { z } from 'zod'
import type { ContinuousCheckResult, ProbableCause } from '../alerts/alert.ts'
import type { AlertCondition, CheckItem } from '../alerts/condition.ts'
import type { Wiring } from '../alerts/diagnosis.ts'
import type { Boundary, PathCoverage } from '../outages/outage.ts'
import type { BaselineEdit } from './baseline.ts'
import type { Verdict } from './verdict-record.ts'

/** The limit for one poll. A canceled one loses all rows, which a busy server needs over a minute to read. */
export const MAX_POLL_SECONDS = 240

/** The failed paths of one state of the network, and when that state came about. */
export interface DatedLosses {
  readonly changedAt: Boundary
  readonly conditions: readonly AlertCondition[]
}

/** The latest outcome of one test on the whole network. */
export interface TestReport {
  /** See `formatTestId`. */
  readonly id: string
  readonly conditions: readonly AlertCondition[]
  /** The further conditions that a pattern covers. Each has `acceptedBy`. */
  readonly accepted?: readonly AlertCondition[]
  /** The hosts that the test could not evaluate. */
  readonly unknownHosts: readonly string[]
  /** Further items that have not passed: they are unknown, or failed beyond the limit on conditions. */
  readonly undecided: readonly (readonly [hostname: string, subjects: readonly string[]])[]
  /** True if there were too many of those to list, or the test timed out. It then clears nothing. */
  readonly isPartial: boolean
  /** For a test of paths: when this state came about, and the states since the last run, oldest first. */
  readonly changedAt?: Boundary
  readonly missed?: readonly DatedLosses[]
}

export interface ListedTest {
  readonly id: string
  readonly check: string
  readonly test: string
  /** No page waits for a slow test. */
  readonly isSlow?: boolean
  /** It is no part of `check all`, and runs at its own pace. No check is pending until it has run. */
  readonly isExtra?: true
}

/** Changes the findings of a suppression, if its record is still `previous`. */
export interface BindingEdit {
  readonly name: string
  readonly previous: string
  readonly text: string
  /** Set if it had none stored: their number. */
  readonly boundCount?: number
}

export interface CheckProgress {
  /** All current tests. Those of a deleted blueprint or custom check are absent. */
  readonly tests: readonly ListedTest[]
  /** The tests that ran in this call. */
  readonly reports: readonly TestReport[]
  /** The tests that have changes to see. The latest report of any other still holds. */
  readonly behind?: readonly string[]
  /** The tests that a page waits for have seen every change up to this time. Absent until they have run. */
  readonly watermark?: number
  /** The checks that apply to the network, once all their tests have run. */
  readonly results: readonly ContinuousCheckResult[]
  /** The verdicts to record, by subject. Absent until every test of `check all` has run. */
  readonly verdicts?: Readonly<Record<string, Verdict>>
  /** What the monitor has learned. It is offered again until the store has it. */
  readonly baselineEdit?: BaselineEdit
  /** Likewise. */
  readonly bindingEdits?: readonly BindingEdit[]
  /** Only in the first reply, and after a change. */
  readonly wiring?: Wiring
  /** Absent while a test of paths has no complete result. */
  readonly coverage?: PathCoverage
  /** True if further tests are due, so that the caller should not pause. */
  readonly hasMore: boolean
  /** Without a change in the store, the next call has no work for this long. */
  readonly dueInMs: number
}

export interface FoundCause extends ProbableCause {
  /** Set if it may be the effect of an edit that the search has not seen, as a lost carrier may. */
  readonly isTentative?: true
  /** Set for an edit whose undoing repairs the failure in the model. */
  readonly isProven?: true
}

/** Locates the change that raised an event. */
export const eventChangeSchema = z.object({
  ...{ hostname: z.string(), table: z.string(), key: z.string(), since: z.number() },
  ...{ port: z.string().optional(), peer: z.string().optional() },
})
export type EventChange = z.infer<typeof eventChangeSchema>

export interface CauseReply {
  readonly cause?: FoundCause
}

export const formatTestId = (check: string, test: string) => `${check}\t${test.replaceAll('\t', ' ')}`

export const formatConditionKey = ({ testId, hostname, subject }: CheckItem) =>
  `${testId}\t${hostname}\t${subject}`

/** Shortens a key for a query argument, which is limited in length and split at commas (FNV-1a). */
export function digestConditionKey(key: string): string {
  let hash = 0x811c9dc5
  for (let i = 0; i < key.length; i++) hash = Math.imul(hash ^ key.charCodeAt(i), 0x01000193)
  return (hash >>> 0).toString(36)
}
