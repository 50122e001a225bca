import { pluralize } from '../../../src/base/text/format/plurals-and-periods.ts'
import { DURATION_EXAMPLES } from '../../../src/base/text/parse/time.ts'
import {
  formatAffected,
  formatGapNodes,
  formatLength,
  formatStart,
} from '../../../src/protocol/outages/outage-text.ts'
import { toRestPath } from '../../../src/protocol/query/routes.ts'
import { LoadingIndicator, PageLink, StatusIcon, WarningBanner } from '../../components/common.tsx'
import { Select } from '../../components/select.tsx'
import { SpanTimeline, type TimeSpan } from '../../components/span-timeline.tsx'
import { UpdateFailure, UpdateStatus } from '../../components/update-status.tsx'
import { useLiveFetch } from '../../lib/api.ts'
import { getResponseWarnings } from '../../lib/api-rows.ts'
import { buildUrl, navigate, toRangeParams, type UrlParams, useLocation } from '../../lib/router.ts'
import { OutageDetail } from './outage-detail.tsx'
import { GapList, type OutagesResponse, useTimeFormatter } from './outage-parts.tsx'

const RANGE_LABELS: UrlParams = {
  '15m': '15 minutes',
  '1h': '1 hour',
  '1d': '1 day',
  '1w': '1 week',
  '30d': '30 days',
}
const DEFAULT_RANGE = '1d'
/** The nodes with the most outages get a row of their own. */
const MAX_NODE_ROWS = 8
const MAX_LISTED = 200

export function OutagesPage() {
  const [, , id] = useLocation().path.split('/')
  return id ? <OutageDetail id={id} /> : <OutageOverview />
}

function OutageOverview() {
  const { path, search, around } = useLocation()
  const span = search.get('span') || DEFAULT_RANGE
  const hostname = search.get('hostname') ?? ''
  const range = toRangeParams(span, around)
  const state = useLiveFetch<OutagesResponse>(
    range && buildUrl(toRestPath('outages'), { ...range, hostname }, ''),
  )
  const { data, loading } = state
  return (
    <section class="outages-page" aria-busy={range !== undefined && loading}>
      <div class="title">
        <h1>Outages</h1>
        <UpdateStatus state={state} />
        <input
          type="search"
          aria-label="Host"
          placeholder="Host or pattern"
          key={hostname}
          defaultValue={hostname}
          onChange={({ currentTarget }) =>
            navigate(buildUrl(path, { span, hostname: currentTarget.value.trim() }), false)
          }
        />
        <Select
          label="Time range"
          value={span}
          options={RANGE_LABELS}
          onChoose={(chosen) => navigate(buildUrl(path, { span: chosen, hostname }), false)}
        />
      </div>
      {!range && (
        <WarningBanner
          messages={[`Invalid time range "${span}". Expected ${DURATION_EXAMPLES}.`]}
          level="bad"
        />
      )}
      {range && loading && !data && <LoadingIndicator />}
      <UpdateFailure state={state} />
      {range && data && (
        <>
          <WarningBanner messages={getResponseWarnings(data)} />
          <div class="card">
            <SpanTimeline
              label="Timeline of outages"
              from={1000 * (search.has('span') ? data.from : findTimelineStart(data))}
              until={1000 * data.until}
              rows={toTimelineRows(data)}
              legend={{ bad: 'Outage', unknown: 'Unknown' }}
            />
          </div>
          <OutageList {...data} />
          <GapList gaps={data.unknown} />
        </>
      )}
    </section>
  )
}

/** Until a range is chosen, the outages fill the timeline, so that a recent one is no sliver. */
function findTimelineStart({ outages, from, until }: OutagesResponse): number {
  const first = outages.reduce((earliest, { start }) => Math.min(earliest, start), until)
  return outages.length === 0 ? from : Math.max(from, first - Math.max(60, (until - first) / 4))
}

function toTimelineRows({ outages, unknown, until }: OutagesResponse) {
  const toTimes = ({ start, end }: { readonly start: number; readonly end: number | null }) => ({
    from: 1000 * start,
    until: 1000 * (end ?? until),
  })
  const toRow = (label: string, some: typeof outages) => ({
    label,
    spans: some.map(
      (one): TimeSpan => ({ ...toTimes(one), state: 'bad', label: one.summary, href: `/outages/${one.id}` }),
    ),
  })
  const byNode = [...Map.groupBy(outages, ({ hostname }) => hostname)].sort(
    ([, a], [, b]) => b.length - a.length,
  )
  const rest = byNode.splice(MAX_NODE_ROWS).flatMap(([, some]) => some)
  const gaps = unknown.map(
    (gap): TimeSpan => ({
      ...toTimes(gap),
      state: 'unknown',
      label: `${formatGapNodes(gap)}: ${gap.reason}`,
    }),
  )
  return [
    ...byNode.map(([hostname, some]) => toRow(hostname, some)),
    ...(rest.length > 0 || outages.length === 0
      ? [toRow(rest.length > 0 ? 'Other nodes' : 'Outages', rest)]
      : []),
    ...(gaps.length > 0 ? [{ label: 'Unknown', spans: gaps }] : []),
  ]
}

function OutageList({ outages, unknown }: OutagesResponse) {
  const formatTime = useTimeFormatter()
  if (outages.length === 0)
    return (
      <p class="card">
        No outage was recorded in this time range{unknown.length > 0 && ', but part of it is unknown'}.
      </p>
    )
  return (
    <section class="card">
      <h2>{pluralize(outages.length, 'outage')}</h2>
      <ul class="alert-list" aria-label="Outages">
        {outages.slice(0, MAX_LISTED).map((outage) => (
          <li key={outage.id}>
            <StatusIcon level={outage.end === null ? 'bad' : 'unused'} />
            <div>
              <PageLink to={`/outages/${outage.id}`} class="alert-summary">
                {outage.summary}
              </PageLink>
              <p class="alert-facts">
                <span>{formatStart(outage, formatTime)}</span>
                <strong>{formatLength(outage)}</strong>
                <span>affected {formatAffected(outage, 3)}</span>
              </p>
              {outage.cause && (
                <p class="alert-facts">
                  Probable cause: {outage.cause.hostname} {outage.cause.text}
                </p>
              )}
            </div>
          </li>
        ))}
      </ul>
      {outages.length > MAX_LISTED && (
        <p class="muted">The newest {MAX_LISTED} are listed. The timeline links to the others.</p>
      )}
    </section>
  )
}
