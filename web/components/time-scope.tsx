import type { ComponentChildren } from 'preact'
import { useLayoutEffect } from 'preact/hooks'
import { isSnapshotName, parseTime } from '../../src/base/text/parse/time.ts'
import { useFetch } from '../lib/api.ts'
import { type ApiResponse, getResponseTime } from '../lib/api-rows.ts'
import { getNamedTime, resolveSelectedTime, selectTime, setNamedTime, useLocation } from '../lib/router.ts'
import { getServerTime } from '../lib/server-clock.ts'
import { useServerTime, useTimeZone } from '../lib/time.ts'
import { buildLookupUrl, describeTimeError } from '../lib/time-lookup.ts'
import { formatAbsoluteTime, formatRelativeTime, readTypedTime } from '../lib/time-text.ts'
import { LoadingIndicator, WarningBanner } from './common.tsx'

/**
 * Marks a page that shows the past. It holds the page back until the selected time is known, so pages can
 * rely on `resolveSelectedTime`, and an invalid time in the URL gets a single error.
 */
export function TimeScope({ children }: { readonly children: ComponentChildren }) {
  const { around } = useLocation()
  const { time, error } = useSelectedTime(around)
  return (
    <>
      {around !== undefined && <PastBar around={around} time={time} />}
      {around === undefined || time !== undefined ? (
        children
      ) : (
        <main>
          <h1>Selected time</h1>
          {error === undefined ? <LoadingIndicator /> : <WarningBanner messages={[error]} level="bad" />}
        </main>
      )}
    </>
  )
}

/** A link from another server of the cluster may be slightly ahead of this one's clock. */
const FUTURE_TOLERANCE_MS = 5000

function useSelectedTime(around = ''): { time?: number | undefined; error?: string | undefined } {
  const zone = useTimeZone()
  const isName = isSnapshotName(around)
  const lookup = useFetch<ApiResponse>(isName ? buildLookupUrl(around) : undefined)
  const namedTime = lookup.data && getResponseTime(lookup.data)
  useLayoutEffect(() => {
    if (namedTime !== undefined) setNamedTime(around, namedTime)
  }, [around, namedTime])
  if (around === '') return {}
  if (isName)
    return lookup.error ? { error: describeTimeError(lookup.error, zone) } : { time: getNamedTime(around) }
  // A URL means the same to everyone, so a time without a zone is UTC there.
  const { error } = readTypedTime(around, 'utc', getServerTime() + FUTURE_TOLERANCE_MS)
  return error === undefined ? { time: resolveSelectedTime(around) } : { error }
}

function PastBar({ around, time }: { readonly around: string; readonly time: number | undefined }) {
  const zone = useTimeZone()
  const now = useServerTime(1)
  const isSnapshot = parseTime(around, now) === undefined
  return (
    <section class="time-past" aria-label="Selected time">
      <p>
        <strong>
          {time === undefined ? 'Not live' : `Showing the past: ${formatAbsoluteTime(time, zone)}`}
        </strong>{' '}
        {time !== undefined && (
          <span>
            {isSnapshot && `snapshot ${around}, `}
            {formatRelativeTime(time, now, true)}
          </span>
        )}
      </p>
      <button type="button" onClick={() => selectTime(undefined)}>
        Back to live
      </button>
    </section>
  )
}
