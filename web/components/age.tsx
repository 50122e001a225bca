import { useLocation } from '../lib/router.ts'
import { useReferenceTime, useTimeZone } from '../lib/time.ts'
import { formatAbsoluteTime, formatRelativeTime } from '../lib/time-text.ts'

/** Shows how long before the selected time something happened, with the absolute time on hover. */
export function Age({ time }: { /** Epoch milliseconds. */ readonly time: number }) {
  const { around } = useLocation()
  const reference = useReferenceTime(1)
  const zone = useTimeZone()
  const date = new Date(time)
  // An agent can report any number as a time.
  if (Number.isNaN(date.getTime())) return <>unknown</>
  return (
    <time dateTime={date.toISOString()} title={formatAbsoluteTime(time, zone)}>
      {formatRelativeTime(time, reference, around === undefined)}
    </time>
  )
}
