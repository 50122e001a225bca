import { useEffect, useMemo, useState } from 'preact/hooks'
import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { compileTextSearch } from '../../../src/base/text/net/typed-address.ts'
import { DURATION_EXAMPLES } from '../../../src/base/text/parse/time.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { LoadingIndicator, WarningBanner } from '../../components/common.tsx'
import { Select } from '../../components/select.tsx'
import { UpdateFailure, UpdateStatus } from '../../components/update-status.tsx'
import { useLiveFetch } from '../../lib/api.ts'
import { type ApiResponse, getResponseWarnings } from '../../lib/api-rows.ts'
import { buildUrl, navigate, toRangeParams, type UrlParams, useLocation } from '../../lib/router.ts'
import { useTimeZone } from '../../lib/time.ts'
import { describeTimeError } from '../../lib/time-lookup.ts'
import { formatZone } from '../../lib/time-text.ts'
import { EventList } from './event-list.tsx'
import { foldRepeats, getTypeLabel, type NetworkEvent } from './event-rows.ts'
import { Timeline } from './timeline.tsx'

const RANGE_LABELS: UrlParams = { '1h': '1 hour', '6h': '6 hours', '1d': '1 day', '1w': '1 week' }
const SEVERITY_LABELS: UrlParams = { '': 'all', warning: 'warning and above', error: 'error and above' }
const DEFAULT_RANGE = '6h'
/** Replaces the default range if that has no events. */
const WIDE_RANGE = '1w'

interface EventsResponse extends ApiResponse {
  readonly events: readonly NetworkEvent[]
}

/** Returns undefined if the range is invalid. */
function buildEventsUrl(span: string, level: string, around: string | undefined): string | undefined {
  const range = toRangeParams(span, around)
  return range && buildUrl(toRestPath('events'), { level, ...range }, '')
}

/** Lists the events up to now or the selected time. */
export function EventsPage() {
  const { path, search, around } = useLocation()
  const zone = useTimeZone()
  const { span = '', level = '', find = '' } = Object.fromEntries(search)
  const url = buildEventsUrl(span || DEFAULT_RANGE, level, around)
  // Once widened, the range stays so: a new event must not replace those that are being read.
  const [emptyUrl, setEmptyUrl] = useState<string>()
  const wasEmpty = span === '' && emptyUrl === url
  const recent = useLiveFetch<EventsResponse>(wasEmpty ? undefined : url)
  const isWidened = wasEmpty || (span === '' && recent.data?.events.length === 0)
  useEffect(() => setEmptyUrl(isWidened ? url : undefined), [isWidened, url])
  const wide = useLiveFetch<EventsResponse>(isWidened ? buildEventsUrl(WIDE_RANGE, level, around) : undefined)
  const state = isWidened ? wide : recent
  const { data, error, loading } = state
  const shownSpan = isWidened ? WIDE_RANGE : span || DEFAULT_RANGE
  const events = useMemo(() => {
    const isFound = compileTextSearch(find)
    const matches = (event: NetworkEvent) =>
      isFound(`${event.hostname} ${getTypeLabel(event)} ${event.message}`.toLowerCase())
    return data?.events.filter(matches) ?? []
  }, [data, find])
  const groups = useMemo(() => foldRepeats(events), [events])
  // The range that history covers, which is shorter than the requested one on a young system.
  const range = data?.notes?.find(({ code }) => code === 'changes')?.facts
  const from = Date.parse(String(range?.from))
  const until = Date.parse(String(range?.until))
  const update = (overrides: UrlParams) =>
    navigate(buildUrl(path, { span, level, find, ...overrides }), false)
  return (
    <section class="events-page" aria-busy={url !== undefined && loading}>
      <div class="title">
        <h1>Events</h1>
        <UpdateStatus state={state} />
      </div>
      <div class="events-tools">
        <Select
          label="Time range"
          value={shownSpan}
          options={RANGE_LABELS}
          onChoose={(span) => update({ span })}
        />
        <Select
          label="Severity"
          value={level}
          options={SEVERITY_LABELS}
          onChoose={(level) => update({ level })}
        />
        <input
          type="search"
          aria-label="Filter events"
          placeholder="Filter events"
          value={find}
          onInput={(event) => update({ find: event.currentTarget.value })}
        />
        <span class="muted" role="status">
          {range &&
            `${pluralize(events.length, 'event')}, ${zone === 'utc' ? 'times in UTC' : `local time (${formatZone(until, zone)})`}`}
        </span>
      </div>
      {url === undefined ? (
        <WarningBanner
          messages={[`Invalid time range "${span}". Expected ${DURATION_EXAMPLES}.`]}
          level="bad"
        />
      ) : (
        loading && !data && <LoadingIndicator />
      )}
      <UpdateFailure state={state} message={error && describeTimeError(error, zone)} />
      {data && <WarningBanner messages={getResponseWarnings(data)} />}
      {isWidened && events.length > 0 && (
        <p class="remarks">
          No events in {RANGE_LABELS[DEFAULT_RANGE]}, so the range is {RANGE_LABELS[WIDE_RANGE]}.
        </p>
      )}
      {data && events.length === 0 && (
        <p class="card">{find + level === '' ? 'No events' : 'No matching events'} in this time range.</p>
      )}
      {events.length > 0 && (
        <>
          {range && <Timeline events={events} from={from} until={until} />}
          <div class="events-card">
            <EventList name="Events" groups={groups} />
          </div>
        </>
      )}
    </section>
  )
}
