import { toRestPath } from '../../../src/protocol/query/routes.ts'
import type { PollState } from '../../lib/api.ts'
import type { ApiResponse } from '../../lib/api-rows.ts'
import { buildUrl, resolveSelectedTime, type UrlParams, useLocation } from '../../lib/router.ts'
import { useQuery } from '../../lib/use-query.ts'
import { type ChartRange, type StepGrid, toRangeParams } from './series.ts'

/** A chart is refreshed once per step, and at least this often. */
const MAX_CHART_INTERVAL_MS = 300_000

/** What the charts of a node have in common. */
export interface ChartScope {
  readonly hostname: string
  readonly range: ChartRange
  /** False while the agent is not Fresh. */
  readonly isCurrent: boolean
  /** False if this server cannot read its InfluxDB. */
  readonly hasDatabase: boolean
}

/** Returns the selected time in epoch milliseconds, or undefined for now. */
export function useSelectedTime(): number | undefined {
  const { around } = useLocation()
  return around === undefined ? undefined : resolveSelectedTime(around)
}

/** Runs a query at the selected time, or polls it. Does nothing without a name. */
export function useNodeQuery(
  name: string | undefined,
  params: UrlParams,
  intervalMs: number,
): PollState<ApiResponse> {
  const { around } = useLocation()
  const url = name && buildUrl(toRestPath(name), params, 'between' in params ? '' : (around ?? ''))
  return useQuery<ApiResponse>(url, intervalMs, around !== undefined)
}

/** Runs a time series query for a range that ends at the selected time. */
export function useSeriesQuery(name: string | undefined, params: UrlParams, range: ChartRange) {
  const intervalMs = Math.min(1000 * range.stepSeconds, MAX_CHART_INTERVAL_MS)
  const rangeParams = toRangeParams(range, useSelectedTime())
  return useNodeQuery(name, { ...params, ...rangeParams }, intervalMs) as PollState<ApiResponse & StepGrid>
}
