import { useMemo } from 'preact/hooks'
import { StatusBadge, type StatusLevel } from '../../components/common.tsx'
import type { PollState } from '../../lib/api.ts'
import { type ApiResponse, type ApiRow, getResponseRows } from '../../lib/api-rows.ts'
import { useLocation } from '../../lib/router.ts'
import { ChartCard, SampleValue } from './chart-card.tsx'
import { QueryProblems } from './query-problems.tsx'
import { buildChartData, groupGaugeRows, POLL_INTERVALS_MS, type StepGrid } from './series.ts'
import { type ChartUnit, toDbm, UNITS } from './units.ts'
import { type ChartScope, useNodeQuery, useSeriesQuery } from './use-node-query.ts'

interface Measurement {
  readonly type: string
  readonly title: string
  readonly unit: ChartUnit
  convert(value: number): number
}

const MEASUREMENTS: readonly Measurement[] = [
  { type: 'laser_rx_power', title: 'Receive power', unit: UNITS.dBm, convert: toDbm },
  { type: 'laser_output_power', title: 'Transmit power', unit: UNITS.dBm, convert: toDbm },
  { type: 'module_temp', title: 'Module temperature', unit: UNITS.celsius, convert: (value) => value },
]

/** The states of `dom`, worst first. */
const STATE_LEVELS: Readonly<Record<string, StatusLevel>> = {
  'low alarm': 'bad',
  'high alarm': 'bad',
  'low warning': 'warning',
  'high warning': 'warning',
  unknown: 'unknown',
  ok: 'good',
  unused: 'unknown',
}

/** The shortest step of `dom-series`. */
const MIN_STEP_SECONDS = (2 * POLL_INTERVALS_MS.optics) / 1000

interface OpticsProps {
  readonly scope: ChartScope
  readonly port: string
}

/** Charts the optical module of a port. Renders nothing if it has had none. */
export function OpticsCharts({ scope, port }: OpticsProps) {
  const { hostname, range, hasDatabase } = scope
  const stepSeconds = Math.max(MIN_STEP_SECONDS, range.stepSeconds)
  const series = useSeriesQuery(
    hasDatabase ? 'dom-series' : undefined,
    { hostname, interface: port },
    { ...range, stepSeconds },
  )
  // A module that is not recorded yet still has its latest sample, which may be an alarm.
  const isRecorded = series.data && getResponseRows(series.data, 'dom-series').length > 0
  return (
    <>
      {series.error && <QueryProblems polls={[series]} />}
      <div class="node-charts">
        {MEASUREMENTS.map((measurement) => (
          <OpticsCard
            key={measurement.type}
            scope={scope}
            port={port}
            measurement={measurement}
            series={isRecorded ? series : undefined}
          />
        ))}
      </div>
    </>
  )
}

interface OpticsCardProps extends OpticsProps {
  readonly measurement: Measurement
  readonly series: PollState<ApiResponse & StepGrid> | undefined
}

function OpticsCard({ scope, port, measurement: { type, title, unit, convert }, series }: OpticsCardProps) {
  const { around } = useLocation()
  const params = { hostname: scope.hostname, type, interface: port }
  // The module's limits are not recorded, so its state is known only now.
  const latest = useNodeQuery(around === undefined ? 'dom' : undefined, params, POLL_INTERVALS_MS.optics)
  const response = series?.data
  const data = useMemo(() => {
    if (!response) return undefined
    const rows = getResponseRows(response, 'dom-series').filter(
      (row) => row.interface === port && row.type === type,
    )
    const lines = groupGaugeRows(rows, ({ channel }) => (channel === null ? 'Module' : `Lane ${channel}`))
    return buildChartData(
      response,
      lines.map((line) => ({ ...line, convert })),
    )
  }, [response])
  const rank = ({ state }: ApiRow) => Object.keys(STATE_LEVELS).indexOf(String(state))
  const lanes = (latest.data ? getResponseRows(latest.data, 'dom') : []).filter(
    (row) => row.interface === port,
  )
  const [worst] = lanes.toSorted((a, b) => rank(a) - rank(b) || Number(a.value) - Number(b.value))
  if (!worst && !data?.lines.length) return null
  const isCurrent = scope.isCurrent && !latest.error && worst?.current !== false
  const format = (value: unknown) => unit.format(convert(Number(value)))
  const { low_alarm_threshold: low, high_alarm_threshold: high } = worst ?? {}
  const text = worst && `${lanes.length > 1 ? `lane ${worst.channel}: ` : ''}${format(worst.value)}`
  const sample = worst && (
    <SampleValue row={worst} isCurrent={isCurrent}>
      {isCurrent ? (
        <StatusBadge level={STATE_LEVELS[String(worst.state)] ?? 'unknown'}>
          {text}, {worst.state === 'unknown' ? 'no limits' : String(worst.state)}
        </StatusBadge>
      ) : (
        text
      )}
    </SampleValue>
  )
  return (
    <ChartCard title={title} sample={sample} unit={unit} data={data} isCurrent={isCurrent} poll={series}>
      {typeof low === 'number' && typeof high === 'number' && (
        <p class="muted node-limits">
          Alarm below {format(low)} or above {format(high)}
        </p>
      )}
    </ChartCard>
  )
}
