import type { CauseReply, CheckProgress } from '../../contracts/alerts/continuous-checks.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import type { CheckMonitor } from '../../validation/monitor/monitor.ts'
import type { QueryDataSources, QueryParams, SerializedQueryResult } from '../core/handler.ts'
import { explainFailures } from './explain-failures.ts'
import { hasRootCause, toProbableCause } from './explanation-report.ts'

/** For each of the two phases of the search, during which no test runs. */
const CAUSE_SEARCH_TIMEOUT_MS = 1500

/** Serves `CONTINUOUS_CHECKS_QUERY`. It is not a `QueryHandler`, because those keep no state. */
export async function executeContinuousQuery(
  monitor: CheckMonitor,
  { args }: QueryParams,
  sources: QueryDataSources,
  at: number,
): Promise<SerializedQueryResult> {
  const digests = getStringArgument(args, 'causeOf')?.split(',')
  const cause =
    digests &&
    (await monitor.findCause(new Set(digests), sources, at, async (failing, snapshot) => {
      const range = sources.history.openRange({ from: 0, to: at }, at)
      const explanation = await explainFailures(failing, snapshot, range, CAUSE_SEARCH_TIMEOUT_MS)
      const found = toProbableCause(explanation, at)
      return found && !hasRootCause(explanation) ? { ...found, isTentative: true } : found
    }))
  const reply: CauseReply | CheckProgress = digests
    ? { ...(cause && { cause }) }
    : await monitor.poll(Number(getStringArgument(args, 'sequence')), sources, at)
  return { type: 'json', body: `${JSON.stringify(reply)}\n`, warnings: [] }
}
