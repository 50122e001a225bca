import { useMemo } from 'preact/hooks'
import { formatIsoSeconds, parseTime } from '../../../src/text/parse/time.ts'
import { useAnswer } from '../../lib/api.ts'
import { addressOf } from '../../lib/router.ts'
import { type Answer, type Row, rowsIn } from '../../lib/rows.ts'

const HOURS = 24
const HOUR_MS = 3_600_000
/** How high what came of an hour is drawn: without a colour, too, the worst is seen first. */
const HEIGHTS: Readonly<Record<string, number>> = { passed: 0.3, unknown: 0.6, failed: 1 }
const ORDER = Object.keys(HEIGHTS)
const LACKS = ['past-begins', 'changes-unknown', 'changes-cut', 'forgotten']

/** What came of a check in each hour, the last one at the end; undefined: it was not made. */
export type Strip = readonly (string | undefined)[]

interface Strips {
  /** By the names of the checks; empty where the past is not kept. */
  readonly strips: ReadonlyMap<string, Strip>
  /** What is not known of that day: such an hour is drawn like one in which no check was made. */
  readonly notes: readonly string[]
}

/** How the scheduled checks went in the last day. */
export function useStrips(around: string | undefined): Strips {
  const until = useMemo(() => parseTime(around ?? 'now', Date.now()), [around])
  const span =
    around === undefined
      ? { between: '1d', and: 'now' }
      : { between: formatIsoSeconds((until ?? 0) - HOURS * HOUR_MS), and: formatIsoSeconds(until ?? 0) }
  const { answer } = useAnswer<Answer>(
    until === undefined ? undefined : addressOf('/api/v1/validation-history', span, ''),
  )
  return useMemo(() => {
    const rows = answer && until !== undefined ? rowsIn(answer, 'validation-history') : []
    const byName = Map.groupBy(rows, ({ name }) => String(name))
    const isSaid = (code: string) => code === 'stale' || (rows.length > 0 && LACKS.includes(code))
    const lacks = (answer?.notes ?? []).filter(({ code }) => isSaid(code))
    return {
      strips: new Map([...byName].map(([name, own]) => [name, stripOf(own, until!)])),
      notes: lacks.map(({ sentence }) => `Of the bars of the last day: ${sentence}`),
    }
  }, [answer, until])
}

function stripOf(rows: readonly Row[], until: number): Strip {
  const strip: (string | undefined)[] = Array.from({ length: HOURS })
  for (const { time, verdict } of rows) {
    const hour = HOURS - 1 - Math.max(0, Math.floor((until - Number(time) * 1000) / HOUR_MS))
    const before = strip[hour] ?? ''
    if (hour >= 0 && ORDER.indexOf(String(verdict)) > ORDER.indexOf(before)) strip[hour] = String(verdict)
  }
  return strip
}

/** The last day of a check, an hour a bar. */
export function DayOf({ strip }: { readonly strip: Strip }) {
  const said = ORDER.toReversed().flatMap((verdict) => {
    const count = strip.filter((one) => one === verdict).length
    return count === 0 ? [] : [`${verdict} in ${count}`]
  })
  return (
    <svg
      class="strip"
      viewBox={`0 0 ${HOURS} 1`}
      preserveAspectRatio="none"
      role="img"
      aria-label={`The last ${HOURS} hours: ${said.join(', ')}`}
    >
      {strip.map((verdict, hour) => {
        const height = HEIGHTS[verdict ?? ''] ?? 0
        return <rect key={hour} class={verdict} x={hour + 0.1} y={1 - height} width="0.8" height={height} />
      })}
    </svg>
  )
}
