import type { ComponentChildren } from 'preact'
import { useState } from 'preact/hooks'
import { Age } from '../../components/age.tsx'
import { LoadingIndicator, StatusBadge } from '../../components/common.tsx'
import type { PollState } from '../../lib/api.ts'
import type { ApiRow } from '../../lib/api-rows.ts'
import { useTimeZone } from '../../lib/time.ts'
import { formatAbsoluteTime, formatWallTime } from '../../lib/time-text.ts'
import { MarkedPlot } from './chart-marks.tsx'
import { getLineStyle, Plot } from './plot.tsx'
import type { ChartData, ChartLine } from './series.ts'
import type { ChartUnit } from './units.ts'

interface ChartCardProps {
  readonly title: string
  /** The latest sample, which needs no database. */
  readonly sample?: ComponentChildren
  readonly unit: ChartUnit
  readonly data: ChartData | undefined
  /** The query behind `data`. Undefined if there is no chart to wait for. */
  readonly poll: PollState<unknown> | undefined
  /** False if the end of the lines may not be the state at the selected time. */
  readonly isCurrent: boolean
  readonly children?: ComponentChildren
}

/** Shows one quantity: its latest sample, its chart, and the chart's figures as a table. */
export function ChartCard({ title, sample, unit, data, poll, isCurrent, children }: ChartCardProps) {
  const hasValues = data?.lines.some(({ average }) => average !== undefined)
  return (
    <section class="card node-chart" aria-label={title}>
      <div class="node-chart-head">
        <h3>{title}</h3>
        {sample}
      </div>
      {data && hasValues ? (
        <Chart title={title} unit={unit} data={data} isCurrent={isCurrent && !poll?.error} />
      ) : (
        poll && (
          <div class="node-plot node-plot-empty muted">
            {data ? 'No samples in this range.' : poll.error ? 'Not available.' : <LoadingIndicator />}
          </div>
        )
      )}
      {children}
    </section>
  )
}

/** Shows values from a row of a sample query, with their age if they are not current. */
export function SampleValue({
  row,
  isCurrent,
  children,
}: {
  readonly row: ApiRow
  readonly isCurrent: boolean
  readonly children: ComponentChildren
}) {
  if (isCurrent && row.current !== false) return <span class="node-sample">{children}</span>
  return (
    <span class="muted">
      <StatusBadge level="unknown">
        {children}, <Age time={1000 * Number(row.lastUpdated ?? row.lastSample)} />
      </StatusBadge>
    </span>
  )
}

function Chart({
  title,
  unit,
  data,
  isCurrent,
}: Pick<ChartCardProps, 'title' | 'unit' | 'isCurrent'> & { readonly data: ChartData }) {
  const zone = useTimeZone()
  const [hovered, setHovered] = useState<number>()
  const { times, lines, from, to } = data
  const isHovered = hovered !== undefined && hovered < times.length
  const step = isHovered ? hovered : times.length - 1
  const time = 1000 * times[step]!
  const format = (value: number | null | undefined) =>
    typeof value === 'number' ? unit.format(value) : 'no data'
  const formatFirst = ({ values, latest }: ChartLine) =>
    isHovered ? format(values[step]) : isCurrent ? format(latest) : 'unknown'
  const text = [
    formatAbsoluteTime(time, zone),
    ...lines.map(({ label, values }) => `${label} ${format(values[step])}`),
  ].join(', ')
  const cursorTime =
    to - from > 6 * 3600 ? formatWallTime(time, zone).slice(5, 16) : formatWallTime(time, zone).slice(11)
  return (
    <>
      <MarkedPlot label={title} grid={data} axisPx={unit.axisPx}>
        <Plot label={title} data={data} unit={unit} cursor={{ step, text }} onCursor={setHovered} />
      </MarkedPlot>
      <table class={isHovered ? 'node-figures hovered' : 'node-figures'} aria-label={`${title} figures`}>
        <thead>
          <tr>
            <td />
            <th scope="col">{isHovered ? cursorTime : 'Latest'}</th>
            <th scope="col">Average</th>
            <th scope="col">Maximum</th>
          </tr>
        </thead>
        <tbody>
          {lines.map((line, i) => (
            <tr key={line.label}>
              <th scope="row">
                <svg width="20" height="8" aria-hidden="true">
                  <path
                    d="M0 4h20"
                    stroke={`var(--node-line-${getLineStyle(i).color})`}
                    stroke-width="2"
                    stroke-dasharray={getLineStyle(i).dash.join(' ')}
                  />
                </svg>
                {line.label}
              </th>
              <td>{formatFirst(line)}</td>
              <td>{format(line.average)}</td>
              <td>{format(line.maximum)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </>
  )
}
