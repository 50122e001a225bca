import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { toRestPath } from '../../../src/query/definitions/routes.ts'
import { type FetchState, useFetch } from '../../lib/api.ts'
import type { ApiResponse } from '../../lib/api-rows.ts'
import { buildUrl, resolveSelectedTime, type UrlParams } from '../../lib/router.ts'
import { buildLookupUrl, getHistoryStart } from '../../lib/time-lookup.ts'
import { BULK_TABLES, type ChangeCounts, type Difference } from './differences.ts'

export interface DiffResponse extends ApiResponse {
  /** Epoch seconds. */
  readonly from: number
  readonly to: number
  readonly complete: boolean
  readonly tables: readonly (ChangeCounts & { readonly table: string })[]
  readonly differences: readonly Difference[]
  readonly truncatedResult: boolean
}

export type ComparisonParams = Readonly<Record<'from' | 'to' | 'hostname' | 'table', string>>

export interface Comparison extends FetchState<DiffResponse> {
  /** Set if history starts after the requested time. Both are epoch milliseconds. */
  readonly adjusted?: { readonly historyStart: number; readonly from: number }
  /** Tables that are counted but have no rows in `data`, because the result was too large. */
  readonly unlistedTables: readonly string[]
}

/** The time that agents get for their first reports. Before those, the whole network would count as added. */
const FIRST_REPORTS_MS = 60_000

/** Loads the differences, from the earliest usable time if history does not reach back to `from`. */
export function useComparison({ from, to, hostname, table }: ComparisonParams): Comparison {
  const toUrl = (start: string, extra: UrlParams = {}) => {
    const selection = table === '' ? {} : { [table]: 'true' }
    return buildUrl(
      toRestPath('diff'),
      { ...selection, 'text-time': start, 'text-endtime': to, hostname, ...extra },
      '',
    )
  }
  const requested = useFetch<DiffResponse>(toUrl(from))

  const end = resolveSelectedTime(to) ?? Number.POSITIVE_INFINITY
  const start = getHistoryStart(requested.error)
  const historyStart = start !== undefined && start < end ? start : undefined
  const agents = useFetch<{ count: number }>(
    historyStart === undefined ? undefined : buildLookupUrl(formatIsoSeconds(historyStart)),
  )
  const delayMs = agents.data?.count === 0 && historyStart! + FIRST_REPORTS_MS < end ? FIRST_REPORTS_MS : 0
  const adjusted =
    historyStart !== undefined && (agents.data ?? agents.error)
      ? { historyStart, from: historyStart + delayMs }
      : undefined
  const usedFrom = adjusted ? formatIsoSeconds(adjusted.from) : from
  const retried = useFetch<DiffResponse>(adjusted && toUrl(usedFrom))
  const whole = historyStart === undefined ? requested : adjusted ? retried : { loading: true }

  // Thousands of routes must not crowd the change that caused them out of a truncated result.
  const isCrowded = table === '' && whole.data?.truncatedResult === true
  const rest = useFetch<DiffResponse>(
    isCrowded ? toUrl(usedFrom, { exclude: BULK_TABLES.join(',') }) : undefined,
  )
  const common = { ...(adjusted && { adjusted }), unlistedTables: [] }
  if (!isCrowded || rest.error) return { ...whole, ...common }
  if (!rest.data) return { loading: true, ...common }
  const { differences, truncatedResult } = rest.data
  return {
    ...common,
    loading: whole.loading || rest.loading,
    data: { ...whole.data!, differences, truncatedResult },
    unlistedTables: BULK_TABLES,
  }
}
