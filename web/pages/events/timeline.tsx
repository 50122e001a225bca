import { formatAbsoluteTime, useTimeZone } from '../../lib/time.ts'
import { formatWallTime } from '../../lib/time-text.ts'
import { type EventLevel, type NetworkEvent, toEventLevel } from './event-rows.ts'

/** One row per level, so that position conveys the level without color. */
const ROW_LEVELS: Readonly<Record<string, readonly EventLevel[]>> = {
  Errors: ['bad'],
  Warnings: ['warning'],
  Other: ['unused', 'good'],
}
const MAX_SPAN_WITH_SECONDS_MS = 10 * 60_000
const BUCKET_COUNT = 96

interface TimelineProps {
  readonly events: readonly NetworkEvent[]
  /** Epoch milliseconds. */
  readonly from: number
  readonly until: number
}

/** A histogram of events over time. Hidden from screen readers, because the list has the same information. */
export function Timeline({ events, from, until }: TimelineProps) {
  const zone = useTimeZone()
  const toTime = (fraction: number) => from + fraction * (until - from)
  // A history that has just begun would repeat the same minute.
  const tickPart = until - from < MAX_SPAN_WITH_SECONDS_MS ? [11, 19] : [5, 16]
  const toBucket = ({ time }: NetworkEvent) =>
    Math.min(
      BUCKET_COUNT - 1,
      Math.max(0, Math.floor(((time * 1000 - from) / (until - from || 1)) * BUCKET_COUNT)),
    )
  const rows = Object.entries(ROW_LEVELS).map(([name, levels]) => {
    const matching = events.filter((event) => levels.includes(toEventLevel(event)))
    return { name, level: levels[0], buckets: [...Map.groupBy(matching, toBucket)] }
  })
  const maxCount = Math.max(...rows.flatMap(({ buckets }) => buckets.map(([, { length }]) => length)))
  return (
    <div class="timeline" aria-hidden="true">
      {rows.map(({ name, level, buckets }) => (
        <div key={name} class={level}>
          <span>{name}</span>
          <svg viewBox={`0 0 ${BUCKET_COUNT} 1`} preserveAspectRatio="none" aria-hidden="true">
            {buckets.map(([bucket, { length }]) => {
              // The minimum height keeps a single event visible.
              const height = 0.2 + (0.8 * length) / maxCount
              return (
                <rect key={bucket} x={bucket + 0.1} y={1 - height} width="0.8" height={height}>
                  <title>{`${length} from ${formatAbsoluteTime(toTime(bucket / BUCKET_COUNT), zone)}`}</title>
                </rect>
              )
            })}
          </svg>
        </div>
      ))}
      <p>
        {[0, 0.25, 0.5, 0.75, 1].map((fraction) => (
          <span key={fraction}>{formatWallTime(toTime(fraction), zone).slice(...tickPart)}</span>
        ))}
      </p>
    </div>
  )
}
