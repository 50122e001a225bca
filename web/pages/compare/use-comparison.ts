import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { type FetchState, useFetch } from '../../lib/api.ts'
import type { ApiResponse } from '../../lib/api-rows.ts'
import { buildUrl, resolveSelectedTime, type UrlParams } from '../../lib/router.ts'
import { getHistoryStart } from '../../lib/time-lookup.ts'
import { BULK_TABLES, type ChangeCounts, type Difference } from './differences.ts'

export interface DiffResponse extends ApiResponse {
  /** Epoch seconds. */
  readonly from: number
  readonly to: number
  readonly complete: boolean
  readonly tables: readonly (ChangeCounts & { readonly table: string })[]
  /** Those that began to report in the range, and whose first reports are left out. */
  readonly newNodes: readonly string[]
  readonly differences: readonly Difference[]
  readonly truncatedResult: boolean
}

export type ComparisonParams = Readonly<Record<'from' | 'to' | 'hostname' | 'table' | 'first', string>>

export interface Comparison extends FetchState<DiffResponse> {
  /** Set if history starts after the requested time. In epoch milliseconds. */
  readonly historyStart: number | undefined
  /** Tables that are counted but have no rows in `data`, because the result was too large. */
  readonly unlistedTables: readonly string[]
}

/** Loads the differences, from the earliest usable time if history does not reach back to `from`. */
export function useComparison({ from, to, hostname, table, first }: ComparisonParams): Comparison {
  const toUrl = (start: string, extra: UrlParams = {}) => {
    const selection = table === '' ? {} : { [table]: 'true' }
    const skip = first === 'true' ? {} : { 'skip-first-reports': 'true' }
    return buildUrl(
      toRestPath('diff'),
      { ...selection, ...skip, 'text-time': start, 'text-endtime': to, hostname, ...extra },
      '',
    )
  }
  const requested = useFetch<DiffResponse>(toUrl(from))

  const end = resolveSelectedTime(to) ?? Number.POSITIVE_INFINITY
  const start = getHistoryStart(requested.error)
  const historyStart = start !== undefined && start < end ? start : undefined
  const usedFrom = historyStart === undefined ? from : formatIsoSeconds(historyStart)
  const retried = useFetch<DiffResponse>(historyStart === undefined ? undefined : toUrl(usedFrom))
  const whole = historyStart === undefined ? requested : retried

  // Thousands of routes must not crowd the change that caused them out of a truncated result.
  const isCrowded = table === '' && whole.data?.truncatedResult === true
  const rest = useFetch<DiffResponse>(
    isCrowded ? toUrl(usedFrom, { exclude: BULK_TABLES.join(',') }) : undefined,
  )
  const common = { historyStart, unlistedTables: [] }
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
