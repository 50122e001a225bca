/** The JSON of `netq check <name> explain`. Times are epoch seconds. */

import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import type { ApiResponse, ApiRow } from '../../lib/api-rows.ts'
import type { CheckCounts, Verdict } from './verdicts.ts'

/** Each check adds fields that name the failing object. */
export interface FindingJson extends ApiRow {
  readonly hostname: string
  readonly reason: string
  readonly test: string
  readonly lastChanged: number | null
  readonly failingSince?: number | null
  readonly alertId?: string
  readonly suppressedBy?: string
}

export interface RankedChangeJson extends ApiRow {
  readonly hostname: string
  readonly table: string
  readonly what: string
  readonly change: string
  readonly before: ApiRow | null
  readonly after: ApiRow | null
  readonly lastChanged: number
  /** Similar changes share one. */
  readonly rank: number
  readonly status: 'active' | 'undone' | 'repair'
}

export interface TestResult extends CheckCounts {
  readonly number: number
  readonly name: string
  readonly verdict: Verdict | 'skipped'
}

export interface CheckResponse extends ApiResponse {
  readonly verdict: Verdict
  readonly applicable: boolean
  readonly judged: number
  readonly failedNodes: readonly FindingJson[]
  readonly unknownNodes: readonly FindingJson[]
  readonly acceptedNodes?: readonly FindingJson[]
  readonly notedNodes?: readonly FindingJson[]
  readonly suppressedNodes?: readonly FindingJson[]
  /** Only of `check redundancy`. */
  readonly singlePoints?: readonly ApiRow[]
  /** This and the following fields are absent without `explain`, or if nothing failed. */
  readonly probableCause?: string | null
  readonly probableCauseRank?: number | null
  readonly changes?: readonly RankedChangeJson[]
  readonly changesComplete?: boolean
  readonly tests: readonly TestResult[]
}

/** Wide enough for the effects of a change, which a polled table shows up to 20 s late. */
const COMPARE_MARGIN_MS = 30_000

/**
 * Returns the parameters of the Compare page for the time around a change.
 * @param now epoch milliseconds; the server rejects later times
 */
export function toCompareRange({ lastChanged }: RankedChangeJson, now: number): { from: string; to: string } {
  const from = lastChanged * 1000 - COMPARE_MARGIN_MS
  const to = lastChanged * 1000 + COMPARE_MARGIN_MS
  return { from: formatIsoSeconds(from), to: to < now ? formatIsoSeconds(to) : 'now' }
}

/** Some checks put the CLI's placeholder in a field that does not apply. */
export const isSet = (value: unknown): boolean => Boolean(value) && value !== '-'

/** Returns the parameters of the Node page for a row, with the interface if the row names one. */
export const toNodeParams = (hostname: string, row: ApiRow | null) => ({
  hostname,
  interface: isSet(row?.interface) ? String(row!.interface) : '',
})

/** Says why a failed check has no probable cause. */
export function explainMissingCause({ probableCause, failedNodes, changesComplete }: CheckResponse): string {
  if (probableCause === undefined) return 'History was not searched.'
  if (failedNodes.every(({ failingSince }) => failingSince === null))
    return 'The start of the failure was not found in history.'
  return changesComplete
    ? 'No recorded change explains the failure.'
    : 'There were too many changes to read them all, and none of those read explains the failure.'
}
