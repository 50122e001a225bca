/** Brings the results of one `check all` up to date, without running it again. */

import type { AlertsResponse } from '../../../src/protocol/alerts/api-alerts.ts'
import type { FetchState } from '../../lib/api.ts'
import type { CheckResponse } from './check-result.ts'
import type { CheckCounts, Verdict } from './verdicts.ts'

export interface CheckSummary extends CheckCounts {
  readonly check: string
  readonly verdict: Verdict
  /** Absent from continuous results. */
  readonly applicable?: boolean
}

export type Evaluation = NonNullable<AlertsResponse['evaluation']>

/** The `Date` header has whole seconds. */
const CLOCK_TOLERANCE_MS = 1000

/**
 * A continuous check runs again when its tables change, so an older result than the run's has no news.
 * @param startedAt when the run began, in epoch milliseconds
 */
export function updateResult(run: CheckSummary, startedAt: number, evaluation?: Evaluation): CheckSummary {
  const latest = evaluation?.checks.find(({ check }) => check === run.check)
  const result = latest && 1000 * (latest.time ?? 0) > startedAt - CLOCK_TOLERANCE_MS ? latest : run
  const isBehind = evaluation?.pendingChecks?.includes(run.check) && 1000 * evaluation.time > startedAt
  return isBehind && result.verdict === 'passed' ? { ...result, verdict: 'unknown' } : result
}

export function updateClusterResult(
  run: CheckSummary,
  { data, error }: FetchState<CheckResponse>,
): CheckSummary {
  if (error) return { ...run, verdict: 'unknown' }
  if (!data) return run
  const { verdict, applicable, judged, failedNodes, unknownNodes } = data
  return { ...run, verdict, applicable, judged, failed: failedNodes.length, unknown: unknownNodes.length }
}

export const isSameResult = (a: CheckSummary, b: CheckSummary): boolean =>
  a.verdict === b.verdict && a.failed === b.failed && a.unknown === b.unknown
