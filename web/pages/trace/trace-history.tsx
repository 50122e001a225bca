import { toRestPath } from '../../../src/protocol/query/routes.ts'
import {
  describeInterval,
  formatSeconds,
  type IntervalRecord,
  PATH_STATE_LABELS,
  type PathState,
  summarizeIntervals,
} from '../../../src/protocol/query/trace-history.ts'
import {
  LoadingIndicator,
  PageLink,
  StatusBadge,
  type StatusLevel,
  WarningBanner,
} from '../../components/common.tsx'
import { type SpanState, SpanTimeline } from '../../components/span-timeline.tsx'
import { UpdateFailure } from '../../components/update-status.tsx'
import { useLiveFetch } from '../../lib/api.ts'
import { type ApiResponse, getResponseWarnings } from '../../lib/api-rows.ts'
import { buildUrl, resolveSelectedTime, type UrlParams, useLocation } from '../../lib/router.ts'
import { formatAbsoluteTime, useTimeZone } from '../../lib/time.ts'

/** By the value of the URL parameter `history`. */
const RANGE_MINUTES = new Map([
  ['15m', 15],
  ['2h', 120],
  ['24h', 1440],
  ['7d', 10_080],
])

const APPEARANCES: Readonly<Record<PathState, { readonly span: SpanState; readonly level: StatusLevel }>> = {
  delivered: { span: 'good', level: 'good' },
  changed: { span: 'changed', level: 'good' },
  partial: { span: 'warning', level: 'warning' },
  dropped: { span: 'bad', level: 'bad' },
  unknown: { span: 'unknown', level: 'unknown' },
}
const LEGEND = Object.fromEntries(
  Object.entries(APPEARANCES).map(([state, { span }]) => [span, PATH_STATE_LABELS[state as PathState]]),
)

type HistoryJson = ApiResponse & { readonly intervals: readonly IntervalRecord[] }

const toIsoTime = (ms: number) => new Date(Math.round(ms)).toISOString()

/**
 * Shows when a path worked, in a range that ends at the selected time.
 * @param params the REST parameters of the trace
 */
export function TraceHistory({ params }: { readonly params: UrlParams }) {
  const { path, search, around } = useLocation()
  const { history = '', ...query } = Object.fromEntries(search)
  const minutes = RANGE_MINUTES.get(history)
  const end = around === undefined ? undefined : resolveSelectedTime(around)
  const range =
    end === undefined
      ? { between: history, and: 'now' }
      : { between: toIsoTime(end - (minutes ?? 0) * 60_000), and: toIsoTime(end) }
  const isShown = minutes !== undefined
  const state = useLiveFetch<HistoryJson>(
    isShown ? buildUrl(toRestPath('trace-history'), { ...params, ...range }, '') : undefined,
  )
  const { data, loading } = state
  return (
    <section class="card trace-history" aria-label="History" aria-busy={isShown && loading}>
      <div class="trace-heading">
        <h2>History</h2>
        {[...RANGE_MINUTES.keys()].map((name) => (
          <PageLink key={name} to={buildUrl(path, { ...query, history: name })} current={name === history}>
            Last {name}
          </PageLink>
        ))}
      </div>
      {isShown && (loading ? <LoadingIndicator /> : <UpdateFailure state={state} />)}
      {isShown && !loading && data && (
        <>
          <WarningBanner messages={getResponseWarnings(data)} />
          <Intervals
            intervals={data.intervals}
            toUrl={(seconds) => buildUrl(path, query, toIsoTime(seconds * 1000))}
          />
        </>
      )}
    </section>
  )
}

interface IntervalsProps {
  readonly intervals: readonly IntervalRecord[]
  /** Returns the page with the trace at a time. */
  readonly toUrl: (seconds: number) => string
}

function Intervals({ intervals, toUrl }: IntervalsProps) {
  const zone = useTimeZone()
  // A trace of one time lacks hindsight, and could show an unknown interval as delivered.
  const findUrl = ({ state, tracedAt }: IntervalRecord) => (state === 'unknown' ? undefined : toUrl(tracedAt))
  const spans = intervals.map((interval) => ({
    from: interval.start * 1000,
    until: interval.end * 1000,
    state: APPEARANCES[interval.state].span,
    label: summarizeIntervals([interval]),
    href: findUrl(interval),
  }))
  return (
    <>
      <p>Round trip: {summarizeIntervals(intervals)}.</p>
      <SpanTimeline
        label="Timeline of the path"
        from={spans[0]!.from}
        until={spans.at(-1)!.until}
        rows={[{ label: 'Round trip', spans }]}
        legend={LEGEND}
      />
      <ol class="trace-intervals" aria-label="Intervals">
        {intervals.map((interval, i) => {
          const { state, start, unverified, startUncertaintySeconds: within } = interval
          const time = formatAbsoluteTime(start * 1000, zone)
          const { href, label } = spans[i]!
          return (
            <li key={i === 0 ? 'first' : start}>
              <span>
                {href ? <PageLink to={href}>{time}</PageLink> : time}
                {within > 0 && <span class="muted"> ±{formatSeconds(within)}</span>}
              </span>
              <StatusBadge level={unverified ? 'warning' : APPEARANCES[state].level}>{label}</StatusBadge>
              <div>
                {describeInterval(interval).map((line) => (
                  <p key={line}>{line}</p>
                ))}
              </div>
            </li>
          )
        })}
      </ol>
    </>
  )
}
