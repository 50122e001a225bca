import { formatAbsoluteTime, useTimeZone } from '../lib/time.ts'
import { formatWallTime, formatZone } from '../lib/time-text.ts'
import { PageLink } from './common.tsx'

/** In the order of the legend. Each has its own height or pattern, so that color is never the only cue. */
const SPAN_STATES = ['good', 'changed', 'warning', 'bad', 'unknown'] as const
export type SpanState = (typeof SPAN_STATES)[number]

/** Times are in epoch milliseconds. */
export interface TimeSpan {
  readonly from: number
  readonly until: number
  readonly state: SpanState
  /** The tooltip and the accessible name. The times are appended. */
  readonly label: string
  /** A page of the console. */
  readonly href?: string | undefined
}

interface SpanTimelineProps {
  /** The accessible name. */
  readonly label: string
  readonly from: number
  readonly until: number
  readonly rows: readonly { readonly label: string; readonly spans: readonly TimeSpan[] }[]
  /** The names of the states to explain. */
  readonly legend?: Readonly<Partial<Record<SpanState, string>>>
}

const TICKS = [0, 0.25, 0.5, 0.75, 1]
/** The axis of a shorter range shows seconds in place of the date. */
const MIN_DATED_RANGE_MS = 6 * 3_600_000
/** A span under this share of the range is drawn over its neighbors, which its minimum width overlaps. */
const SHORT_PERCENT = 2

/** Draws rows of time spans on one axis. Spans are clipped to the range, and the shortest stay visible. */
export function SpanTimeline({ label, from, until, rows, legend }: SpanTimelineProps) {
  const zone = useTimeZone()
  const rangeMs = Math.max(1, until - from)
  const toPercent = (time: number) => 100 * Math.min(1, Math.max(0, (time - from) / rangeMs))
  const formatTick = (fraction: number) => {
    const text = formatWallTime(from + fraction * rangeMs, zone)
    const time = rangeMs < MIN_DATED_RANGE_MS ? text.slice(11) : text.slice(5, 16)
    return fraction === 1 ? `${time} ${formatZone(until, zone)}` : time
  }
  const renderSpan = (span: TimeSpan) => {
    const start = toPercent(span.from)
    const end = toPercent(span.until)
    const name = `${span.label}, ${formatWallTime(span.from, zone)} to ${formatAbsoluteTime(span.until, zone)}`
    return (
      <li
        key={`${span.from} ${span.label}`}
        class={`span-${span.state}${end - start < SHORT_PERCENT ? ' span-short' : ''}`}
        style={{ '--start': `${start}%`, width: `${end - start}%` }}
        title={name}
      >
        {span.href === undefined ? (
          <span>{name}</span>
        ) : (
          <PageLink to={span.href}>
            <span>{name}</span>
          </PageLink>
        )}
      </li>
    )
  }
  return (
    <figure class="span-timeline" aria-label={label}>
      {rows.map((row) => (
        <div key={row.label} class="span-row">
          <span title={row.label} aria-hidden="true">
            {row.label}
          </span>
          <ol aria-label={row.label}>
            {row.spans.filter((span) => span.until >= from && span.from <= until).map(renderSpan)}
          </ol>
        </div>
      ))}
      <p class="span-axis" aria-hidden="true">
        {TICKS.map((fraction) => (
          <span key={fraction}>{formatTick(fraction)}</span>
        ))}
      </p>
      {legend && (
        <p class="span-legend" aria-hidden="true">
          {SPAN_STATES.filter((state) => legend[state]).map((state) => (
            <span key={state}>
              <i class={`span-${state}`} />
              {legend[state]}
            </span>
          ))}
        </p>
      )}
    </figure>
  )
}
