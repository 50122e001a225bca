import { useEffect, useMemo, useState } from 'preact/hooks'
import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import type { AlertsResponse } from '../../../src/protocol/alerts/api-alerts.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { type FetchError, fetchConsoleJson } from '../../lib/api.ts'
import type { ApiResponse } from '../../lib/api-rows.ts'
import { buildUrl, resolveSelectedTime, type UrlParams, useLocation } from '../../lib/router.ts'
import { getServerTime } from '../../lib/server-clock.ts'
import { formatAbsoluteTime, useReferenceTime, useTimeZone } from '../../lib/time.ts'
import { useLiveAlertsResponse } from '../alerts/use-alerts.tsx'
import {
  BEST_TO_WORST,
  HOUR_MS,
  type HourlyCheckResults,
  keepWorstRuns,
  listContinuousRuns,
  type RecordedVerdict,
  STRIP_HOURS,
  toStripStart,
  toStrips,
} from './hourly-results.ts'

const REFRESH_INTERVAL_MS = 180_000
/** A refresh reads back this far, because a run can reach this server's history late. */
const RECENT_RANGE = { between: '15m', and: 'now' }
/** After a longer pause, such as a suspended laptop, the recent range would leave a gap. */
const MAX_PAUSE_MS = 600_000
/** Worse results have taller bars, so that they stand out without color. */
const BAR_HEIGHTS: Readonly<Record<string, number>> = { passed: 0.3, unknown: 0.6, failed: 1 }
const INCOMPLETE_HISTORY_CODES = ['changes-unknown', 'changes-cut', 'forgotten']

interface CheckHistory {
  /** Keyed by check name. Empty if history is unavailable. */
  readonly strips: ReadonlyMap<string, HourlyCheckResults>
  /** Warnings about gaps in history, which look the same as hours without a run. */
  readonly warnings: readonly string[]
}

interface LoadedRuns {
  readonly runs: readonly RecordedVerdict[]
  readonly warnings: readonly string[]
  /** In epoch milliseconds. */
  readonly loadedAt: number
}

interface HistoryResponse extends ApiResponse {
  readonly 'validation-history': readonly RecordedVerdict[]
}

/**
 * Reads the whole day once an hour, and otherwise only the latest runs.
 * @param until the selected time in epoch milliseconds; undefined for now
 */
async function fetchRuns(name: string, until?: number, previous?: LoadedRuns): Promise<LoadedRuns> {
  const loadedAt = getServerTime()
  const start = toStripStart(until ?? loadedAt)
  // A response with warnings may lack runs that have arrived since.
  const isUpdate =
    previous?.warnings.length === 0 &&
    toStripStart(previous.loadedAt) === start &&
    loadedAt - previous.loadedAt < MAX_PAUSE_MS
  const day =
    until === undefined
      ? { between: '1d', and: 'now' }
      : { between: formatIsoSeconds(start), and: formatIsoSeconds(until) }
  const fetchRange = <T,>(query: string, params: UrlParams) =>
    fetchConsoleJson<T>(buildUrl(toRestPath(query), { ...params, ...(isUpdate ? RECENT_RANGE : day) }, ''))
  const scheduled = await fetchRange<HistoryResponse>('validation-history', { name })
  // The header's poll has the alerts that are open now.
  const alerts = await fetchRange<AlertsResponse>('alerts', until === undefined ? { resolved: 'true' } : {})
  const rows = [...scheduled['validation-history'], ...listContinuousRuns(alerts, start, until ?? loadedAt)]
  const runs = keepWorstRuns([...(isUpdate ? previous.runs : []), ...rows], start)
  const gaps = [...(scheduled.notes ?? []), ...(alerts.notes ?? [])].filter(
    ({ code }) => code === 'stale' || (runs.length > 0 && INCOMPLETE_HISTORY_CODES.includes(code)),
  )
  // Both responses report a gap.
  const warnings = [...new Map(gaps.map(({ code, sentence }) => [code, sentence])).values()]
  return { runs, warnings, loadedAt }
}

/**
 * Loads the results of the scheduled and continuous checks for the last 24 hours, and keeps them current.
 * @param name of the only check to load
 */
export function useCheckHistory(around: string | undefined, name = ''): CheckHistory {
  const { visit } = useLocation()
  const until = around === undefined ? undefined : resolveSelectedTime(around)
  const key = `${around} ${name}`
  const [state, setState] = useState<LoadedRuns & { readonly key: string }>()
  useEffect(() => {
    // Only the server can resolve a snapshot name.
    if (around !== undefined && until === undefined) return
    let timer: number | undefined
    let isActive = true
    const refresh = async (previous?: LoadedRuns) => {
      const loaded = await fetchRuns(name, until, previous).catch(
        ({ message }: FetchError) => previous && { ...previous, warnings: [`not updated: ${message}`] },
      )
      if (!isActive) return
      setState(loaded && { ...loaded, key })
      if (around === undefined) timer = window.setTimeout(() => refresh(loaded), REFRESH_INTERVAL_MS)
    }
    refresh()
    return () => {
      isActive = false
      clearTimeout(timer)
    }
  }, [key, until, visit])
  const loaded = state?.key === key ? state : undefined
  const start = toStripStart(useReferenceTime())
  const alerts = useLiveAlertsResponse()
  const live = around === undefined ? alerts : undefined
  return useMemo(() => {
    const current = live?.evaluation ? listContinuousRuns(live, start, 1000 * live.evaluation.time) : []
    return {
      strips: toStrips(loaded ? [...loaded.runs, ...current] : [], start),
      warnings: (loaded?.warnings ?? []).map((sentence) => `24-hour results: ${sentence}`),
    }
  }, [loaded, live, start])
}

/** Draws 24 hours of results up to the selected time, one bar per hour. */
export function CheckHistoryStrip({ strip }: { readonly strip: HourlyCheckResults }) {
  const start = toStripStart(useReferenceTime())
  const zone = useTimeZone()
  const counts = BEST_TO_WORST.toReversed().flatMap((verdict) => {
    const count = strip.filter((result) => result === verdict).length
    return count === 0 ? [] : [`${verdict} in ${count}`]
  })
  return (
    <svg
      class="strip"
      viewBox={`0 0 ${STRIP_HOURS} 1`}
      preserveAspectRatio="none"
      role="img"
      aria-label={`Last ${STRIP_HOURS} hours: ${counts.join(', ') || 'no result'}`}
    >
      {strip.map((verdict, hour) => {
        const height = BAR_HEIGHTS[verdict ?? ''] ?? 0
        const from = formatAbsoluteTime(start + hour * HOUR_MS, zone)
        return (
          <g key={hour}>
            <title>{`Hour from ${from}: ${verdict ?? 'no result'}`}</title>
            <rect x={hour} width="1" height="1" fill="transparent" />
            <rect class={verdict} x={hour + 0.1} y={1 - height} width="0.8" height={height} />
          </g>
        )
      })}
    </svg>
  )
}
