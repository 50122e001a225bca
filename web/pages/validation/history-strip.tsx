import { useMemo } from 'preact/hooks'
import { formatIsoSeconds, parseTime } from '../../../src/text/parse/time.ts'
import { useFetch } from '../../lib/api.ts'
import { type ApiResponse, type ApiRow, getResponseRows } from '../../lib/api-rows.ts'
import { buildUrl } from '../../lib/router.ts'

const HOURS = 24
const HOUR_MS = 3_600_000
/** Worse results have taller bars, so that they stand out without color. */
const BAR_HEIGHTS: Readonly<Record<string, number>> = { passed: 0.3, unknown: 0.6, failed: 1 }
const BEST_TO_WORST = Object.keys(BAR_HEIGHTS)
const INCOMPLETE_HISTORY_CODES = ['past-begins', 'changes-unknown', 'changes-cut', 'forgotten']

/** The worst result of a check in each hour, oldest first. Undefined if the check did not run. */
export type HourlyCheckResults = readonly (string | undefined)[]

interface CheckHistory {
  /** Keyed by check name. Empty if history is unavailable. */
  readonly strips: ReadonlyMap<string, HourlyCheckResults>
  /** Warnings about gaps in history, which look the same as hours without a run. */
  readonly warnings: readonly string[]
}

/** Loads the results of the scheduled checks for the last 24 hours. */
export function useCheckHistory(around: string | undefined): CheckHistory {
  const until = useMemo(() => parseTime(around ?? 'now', Date.now()), [around])
  const range =
    around === undefined
      ? { between: '1d', and: 'now' }
      : { between: formatIsoSeconds((until ?? 0) - HOURS * HOUR_MS), and: formatIsoSeconds(until ?? 0) }
  const { data } = useFetch<ApiResponse>(
    until === undefined ? undefined : buildUrl('/api/v1/validation-history', range, ''),
  )
  return useMemo(() => {
    const rows = data && until !== undefined ? getResponseRows(data, 'validation-history') : []
    const byName = Map.groupBy(rows, ({ name }) => String(name))
    const isRelevant = (code: string) =>
      code === 'stale' || (rows.length > 0 && INCOMPLETE_HISTORY_CODES.includes(code))
    const gaps = (data?.notes ?? []).filter(({ code }) => isRelevant(code))
    return {
      strips: new Map([...byName].map(([name, checkRows]) => [name, toHourlyResults(checkRows, until!)])),
      warnings: gaps.map(({ sentence }) => `24-hour results: ${sentence}`),
    }
  }, [data, until])
}

function toHourlyResults(rows: readonly ApiRow[], until: number): HourlyCheckResults {
  const strip: (string | undefined)[] = Array.from({ length: HOURS })
  for (const { time, verdict } of rows) {
    const hour = HOURS - 1 - Math.max(0, Math.floor((until - Number(time) * 1000) / HOUR_MS))
    const previous = strip[hour] ?? ''
    if (hour >= 0 && BEST_TO_WORST.indexOf(String(verdict)) > BEST_TO_WORST.indexOf(previous))
      strip[hour] = String(verdict)
  }
  return strip
}

/** Draws 24 hours of results, one bar per hour. */
export function CheckHistoryStrip({ strip }: { readonly strip: HourlyCheckResults }) {
  const counts = BEST_TO_WORST.toReversed().flatMap((verdict) => {
    const count = strip.filter((result) => result === verdict).length
    return count === 0 ? [] : [`${verdict} in ${count}`]
  })
  return (
    <svg
      class="strip"
      viewBox={`0 0 ${HOURS} 1`}
      preserveAspectRatio="none"
      role="img"
      aria-label={`Last ${HOURS} hours: ${counts.join(', ')}`}
    >
      {strip.map((verdict, hour) => {
        const height = BAR_HEIGHTS[verdict ?? ''] ?? 0
        return <rect key={hour} class={verdict} x={hour + 0.1} y={1 - height} width="0.8" height={height} />
      })}
    </svg>
  )
}
