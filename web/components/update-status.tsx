import { formatAge } from '../../src/base/text/format/duration.ts'
import type { FetchState } from '../lib/api.ts'
import { getElapsedMs } from '../lib/elapsed-time.ts'
import { useServerTime } from '../lib/time.ts'
import { RequestFailure } from './poll-status.tsx'

/** Older data is marked, whether its query is slow, hangs, or was paused in a hidden tab. */
const OLD_AFTER_MS = 45_000

interface UpdateProps {
  readonly state: FetchState<unknown>
}

/** Says whether a page that updates itself is current. While it is not, nothing on the page is green. */
export function UpdateStatus({ state: { error, updates } }: UpdateProps) {
  useServerTime(updates ? 1 : undefined)
  if (!updates) return null
  const ageMs = getElapsedMs() - updates.lastAt
  if (!error && ageMs <= OLD_AFTER_MS) return <span class="live">live</span>
  return (
    <span class="live off old-data">
      updated {formatAge(ageMs)} ago
      <button type="button" onClick={updates.runNow}>
        Update now
      </button>
    </span>
  )
}

/** Shows why a request failed, and that the data below is old if it was an update. */
export function UpdateFailure({
  state: { data, error, loading },
  message = error?.message,
}: UpdateProps & { readonly message?: string | undefined }) {
  if (!error || loading) return null
  return (
    <RequestFailure
      error={error}
      message={data ? `The update failed, so this is old data. ${message}` : message!}
    />
  )
}
