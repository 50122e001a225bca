import { useMemo } from 'preact/hooks'
import { compileTextSearch } from '../../src/text/net/typed-address.ts'
import { formatIsoSeconds, parseDuration, parseTime } from '../../src/text/parse/time.ts'
import {
  HostLink,
  LoadingIndicator,
  PageLink,
  StatusBadge,
  type StatusLevel,
  WarningBanner,
} from '../components/common.tsx'
import { useFetch } from '../lib/api.ts'
import { type ApiResponse, type ApiRow, getResponseRows, getResponseWarnings } from '../lib/api-rows.ts'
import { getQueryCatalog, toTimeParams } from '../lib/query-catalog.ts'
import { buildUrl, navigate, type UrlParams, useLocation } from '../lib/router.ts'

const RANGE_LABELS: UrlParams = { '1h': '1 hour', '6h': '6 hours', '1d': '1 day', '1w': '1 week' }
const SEVERITY_LABELS: UrlParams = { '': 'all', warning: 'warning and above', error: 'error and above' }
const DEFAULT_RANGE = '6h'
/** One timeline row per level, so that position conveys the level without color. */
const TIMELINE_ROWS = { Errors: 'bad', Warnings: 'warning', Other: 'good' } as const
const BUCKET_COUNT = 96

/** A recovery is shown as good, whatever its severity. */
function toStatusLevel({ severity, recovers }: ApiRow): StatusLevel {
  if (recovers === true || severity === 'INFO') return 'good'
  return severity === 'WARNING' ? 'warning' : 'bad'
}

/** Lists the events up to now or the selected time, worded as in notifications. */
export function EventsPage() {
  const { path, search, around } = useLocation()
  const { span = DEFAULT_RANGE, level = '', find = '' } = Object.fromEntries(search)
  const query = getQueryCatalog().find(({ name }) => name === 'events')
  const rangeMs = parseDuration(span) ?? 0
  const recentRange: UrlParams = around === undefined ? { between: span, and: 'now' } : {}
  const [timeParams, timeWarning] = query ? toTimeParams(query, recentRange, around, rangeMs) : [{}]
  const params = { ...(level === '' ? {} : { level }), ...recentRange, ...timeParams }
  const { data, error, loading } = useFetch<ApiResponse>(
    query && timeWarning === undefined ? buildUrl('/api/v1/events', params, '') : undefined,
  )
  const events = useMemo(() => {
    const isFound = compileTextSearch(find)
    const matches = ({ hostname, message }: ApiRow) => isFound(`${hostname} ${message}`.toLowerCase())
    return data ? getResponseRows(data, 'events').filter(matches) : []
  }, [data, find])
  const until = useMemo(() => parseTime(around ?? 'now', Date.now()) ?? 0, [data, around])
  const update = (overrides: UrlParams) =>
    navigate(buildUrl(path, { span, level, find, ...overrides }), false)
  return (
    <section class="results" aria-busy={loading}>
      <h1>Events</h1>
      <div class="tools">
        <Select
          label="Time range"
          value={span}
          options={RANGE_LABELS}
          onChoose={(option) => update({ span: option })}
        />
        <Select
          label="Severity"
          value={level}
          options={SEVERITY_LABELS}
          onChoose={(option) => update({ level: option })}
        />
        <input
          type="search"
          aria-label="Filter events"
          placeholder="Filter events"
          value={find}
          onInput={(event) => update({ find: event.currentTarget.value })}
        />
        <span class="muted" role="status">
          {data && `${events.length} events, times in UTC`}
        </span>
      </div>
      {timeWarning !== undefined && <WarningBanner messages={[timeWarning]} />}
      {error && !loading && <WarningBanner messages={[error.message]} level="bad" />}
      {loading && timeWarning === undefined && <LoadingIndicator />}
      {data && <WarningBanner messages={getResponseWarnings(data, around)} />}
      {events.length > 0 && <Timeline events={events} from={until - rangeMs} until={until} />}
      <ol class="events" aria-label="Events">
        {events.map((event, i) => (
          <li key={i}>
            <TimeLink time={Number(event.time) * 1000} />
            <StatusBadge level={toStatusLevel(event)}>{String(event.severity).toLowerCase()}</StatusBadge>
            <HostLink name={String(event.hostname)} />
            <span>{String(event.message)}</span>
          </li>
        ))}
      </ol>
    </section>
  )
}

/** Links a time (epoch milliseconds) to the topology at that time. */
function TimeLink({ time }: { readonly time: number }) {
  const iso = formatIsoSeconds(time)
  return (
    <PageLink to={buildUrl('/topology', {}, iso)} title={`Show the topology at ${iso}`}>
      <time dateTime={iso}>{iso.slice(5, 19).replace('T', ' ')}</time>
    </PageLink>
  )
}

interface SelectProps {
  readonly label: string
  readonly value: string
  readonly options: UrlParams
  readonly onChoose: (value: string) => void
}

function Select({ label, value, options, onChoose }: SelectProps) {
  return (
    <label class="choice">
      {label}
      <select value={value} onChange={(event) => onChoose(event.currentTarget.value)}>
        {Object.entries({ ...(value in options ? {} : { [value]: value }), ...options }).map(
          ([key, text]) => (
            <option key={key} value={key}>
              {text}
            </option>
          ),
        )}
      </select>
    </label>
  )
}

interface TimelineProps {
  readonly events: readonly ApiRow[]
  /** Epoch milliseconds. */
  readonly from: number
  readonly until: number
}

/** A histogram of events over time. Hidden from screen readers, because the list has the same information. */
function Timeline({ events, from, until }: TimelineProps) {
  const toBucket = ({ time }: ApiRow) =>
    Math.min(
      BUCKET_COUNT - 1,
      Math.max(0, Math.floor(((Number(time) * 1000 - from) / (until - from)) * BUCKET_COUNT)),
    )
  const rows = Object.entries(TIMELINE_ROWS).map(([name, level]) => {
    const matching = events.filter((event) => toStatusLevel(event) === level)
    return {
      name,
      level,
      buckets: [...Map.groupBy(matching, toBucket)].map(([bucket, { length }]) => [bucket, length]),
    }
  })
  const maxCount = Math.max(...rows.flatMap(({ buckets }) => buckets.map(([, count]) => count!)))
  return (
    <div class="timeline" aria-hidden="true">
      {rows.map(({ name, level, buckets }) => (
        <div key={name} class={level}>
          <span>{name}</span>
          <svg viewBox={`0 0 ${BUCKET_COUNT} 1`} preserveAspectRatio="none" aria-hidden="true">
            {buckets.map(([bucket, count]) => {
              // The minimum height keeps a single event visible.
              const height = 0.2 + (0.8 * count!) / maxCount
              return <rect key={bucket} x={bucket! + 0.1} y={1 - height} width="0.8" height={height} />
            })}
          </svg>
        </div>
      ))}
      <p>
        {[0, 0.25, 0.5, 0.75, 1].map((fraction) => (
          <span key={fraction}>
            {formatIsoSeconds(from + fraction * (until - from))
              .slice(5, 16)
              .replace('T', ' ')}
          </span>
        ))}
      </p>
    </div>
  )
}
