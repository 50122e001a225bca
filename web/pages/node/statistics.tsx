import { useMemo } from 'preact/hooks'
import { formatBytes } from '../../../src/base/text/format/units.ts'
import { WarningBanner } from '../../components/common.tsx'
import type { PollState } from '../../lib/api.ts'
import { type ApiResponse, type ApiRow, getResponseRows } from '../../lib/api-rows.ts'
import { buildUrl, navigate, useLocation } from '../../lib/router.ts'
import { useReferenceTime, useTimeZone } from '../../lib/time.ts'
import { formatZone } from '../../lib/time-text.ts'
import { ChartCard, SampleValue } from './chart-card.tsx'
import { ChartMarksContext, MarkLegend } from './chart-marks.tsx'
import { NotProvidedSection } from './not-provided.tsx'
import { PortSection } from './port-charts.tsx'
import { QueryProblems } from './query-problems.tsx'
import {
  buildChartData,
  type ChartRange,
  DEFAULT_RANGE,
  groupGaugeRows,
  POLL_INTERVALS_MS,
  RANGES,
  type StepGrid,
} from './series.ts'
import { UNITS } from './units.ts'
import { useChartMarks } from './use-chart-marks.ts'
import { type ChartScope, useNodeQuery, useSeriesQuery } from './use-node-query.ts'

const UNAVAILABLE_STATUS = 503

/** Shows the charts of a node, or its latest samples if this server has no InfluxDB. */
export function NodeStatistics({
  hostname,
  isCurrent,
  isPolled,
}: Pick<ChartScope, 'hostname' | 'isCurrent'> & { readonly isPolled: boolean }) {
  const { search } = useLocation()
  const typed = search.get('range') ?? DEFAULT_RANGE.name
  const range = RANGES.find(({ name }) => name === typed) ?? DEFAULT_RANGE
  const series = useSeriesQuery('resource-series', { hostname }, range)
  // An overloaded server responds with the same status.
  const isUnavailable = series.error?.status === UNAVAILABLE_STATUS && series.error.code !== 'busy'
  const hasDatabase = series.data !== undefined || !isUnavailable
  const scope = { hostname, range, isCurrent, hasDatabase }
  const marks = useChartMarks(series.data && hostname, range)
  const names = RANGES.map(({ name }) => name).join(', ')
  return (
    <ChartMarksContext.Provider value={marks.all}>
      {!hasDatabase && (
        <WarningBanner
          messages={[
            `Charts need the influxdb package on this telemetry server, so only the latest values are shown. Reason: ${series.error?.message}`,
          ]}
        />
      )}
      {typed !== range.name && (
        <WarningBanner
          messages={[`Invalid range "${typed}": expected one of ${names}. Showing ${range.name}.`]}
        />
      )}
      <PortSection scope={scope}>
        {hasDatabase && <RangePicker range={range} />}
        {series.data && <MarkLegend marks={marks} />}
      </PortSection>
      <ResourceSection scope={scope} series={hasDatabase ? series : undefined} isPolled={isPolled} />
    </ChartMarksContext.Provider>
  )
}

function RangePicker({ range }: { readonly range: ChartRange }) {
  const { path, search } = useLocation()
  const zone = formatZone(useReferenceTime(), useTimeZone())
  const select = (name: string) =>
    navigate(buildUrl(path, { ...Object.fromEntries(search), range: name }), false)
  const minutes = range.stepSeconds / 60
  const step = minutes < 1 ? `${range.stepSeconds} s` : minutes < 60 ? `${minutes} min` : `${minutes / 60} h`
  return (
    <div class="node-range">
      <span class="muted">
        {step} averages, {zone === 'UTC' ? zone : `UTC${zone}`}
      </span>
      <fieldset aria-label="Chart range">
        {RANGES.map(({ name }) => (
          <button key={name} type="button" aria-pressed={name === range.name} onClick={() => select(name)}>
            {name}
          </button>
        ))}
      </fieldset>
    </div>
  )
}

const RESOURCES = [
  { resource: 'cpu', title: 'CPU', label: 'Busy', field: 'cpuUtilization' },
  {
    resource: 'memory',
    title: 'Memory',
    label: 'Used',
    field: 'memoryUtilization',
    totalField: 'memoryTotalBytes',
  },
  { resource: 'disk', title: 'Disk', field: 'diskUtilization', totalField: 'totalBytes' },
]

interface ResourceSectionProps {
  readonly isPolled: boolean
  readonly scope: ChartScope
  readonly series: PollState<ApiResponse & StepGrid> | undefined
}

function ResourceSection({ scope: { hostname, isCurrent }, series, isPolled }: ResourceSectionProps) {
  const { around } = useLocation()
  // Earlier samples are in the database.
  const hasSamples = around === undefined || series?.data !== undefined
  const latest = useNodeQuery(
    hasSamples ? 'resource-util' : undefined,
    { hostname },
    POLL_INTERVALS_MS.resources,
  )
  const response = series?.data
  const charts = useMemo(
    () =>
      response &&
      RESOURCES.map(({ resource, label }) => {
        const rows = getResponseRows(response, 'resource-series').filter((row) => row.resource === resource)
        return buildChartData(
          response,
          groupGaugeRows(rows, (row) => label ?? String(row.mountPoint)),
        )
      }),
    [response],
  )
  if (!series && !hasSamples) return null
  const disks = latest.data ? getResponseRows(latest.data, 'resource_util') : []
  const hasNone =
    latest.data &&
    disks.length === 0 &&
    !(response && getResponseRows(response, 'resource-series').length > 0)
  if (isPolled && hasNone) return <NotProvidedSection title="Resources" />
  // A read-only image is full by design.
  const toFullness = (row: ApiRow) => (row.diskState === 'read-only' ? -1 : Number(row.diskUtilization))
  const [fullest] = disks.toSorted((a, b) => toFullness(b) - toFullness(a))
  const describe = (row: ApiRow, { resource, field, totalField }: (typeof RESOURCES)[number]) => {
    if (typeof row[field] !== 'number') return 'unknown'
    const total =
      totalField && typeof row[totalField] === 'number' ? ` of ${formatBytes(row[totalField])}` : ''
    const place = resource === 'disk' && disks.length > 1 ? ` on ${row.mountPoint}` : ''
    return `${UNITS.percent.format(row[field])}${total}${place}`
  }
  return (
    <section class="node-section">
      <h2>Resources</h2>
      <QueryProblems polls={series ? [series, latest] : [latest]} />
      <div class="node-charts">
        {RESOURCES.filter(({ resource }) => !isPolled || resource !== 'disk').map((entry, i) => (
          <ChartCard
            key={entry.resource}
            title={entry.title}
            sample={
              fullest && (
                <SampleValue row={fullest} isCurrent={isCurrent && !latest.error}>
                  {describe(fullest, entry)}
                </SampleValue>
              )
            }
            unit={UNITS.percent}
            data={charts?.[i]}
            poll={series}
            isCurrent={isCurrent && fullest?.current !== false}
          />
        ))}
      </div>
    </section>
  )
}
