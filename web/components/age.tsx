import { formatAge } from '../../src/text/format/duration.ts'
import { formatAbsoluteTime, useReferenceTime, useTimeZone } from '../lib/time.ts'

/** Shows how long before the selected time something happened, with the absolute time on hover. */
export function Age({ time }: { /** Epoch milliseconds. */ readonly time: number }) {
  const ageMs = useReferenceTime() - time
  const zone = useTimeZone()
  return (
    <time dateTime={new Date(time).toISOString()} title={formatAbsoluteTime(time, zone)}>
      {formatAge(Math.max(0, ageMs))} ago
    </time>
  )
}
