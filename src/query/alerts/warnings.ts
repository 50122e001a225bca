import { truncatePrintable } from '../../base/text/format/table.ts'
import { STALE_MS } from '../../protocol/alerts/timing.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { AlertOverview } from '../../protocol/read-model.ts'

const MAX_PROBLEM_CHARS = 500

/** Warns unless alerts are being evaluated in full. The history does not record whether they were. */
export function buildAlertingWarnings({ live }: AlertOverview, now: number): QueryWarning[] {
  if (!live) return []
  const { status } = live
  if (!status) return [queryWarnings.create('alerts-not-evaluated', {})]
  if (now - status.time > STALE_MS)
    return [queryWarnings.create('alerts-not-evaluated', { seconds: (now - status.time) / 1000 })]
  return status.problems.map((problem) =>
    queryWarnings.create('alerts-incomplete', { problem: truncatePrintable(problem, MAX_PROBLEM_CHARS) }),
  )
}
