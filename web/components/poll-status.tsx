import { formatAge } from '../../src/base/text/format/duration.ts'
import type { FetchError, PollState } from '../lib/api.ts'
import { useLocation } from '../lib/router.ts'
import { OfflineBanner, WarningBanner } from './common.tsx'

interface PollProps {
  readonly poll: PollState<unknown>
}

/** Says whether a page that polls is live or outdated. A bar above the page marks the past. */
export function LiveIndicator({ poll, isOutdated }: PollProps & { readonly isOutdated: boolean }) {
  const { around } = useLocation()
  if (around !== undefined || poll.data === undefined) return null
  return (
    <span class={isOutdated ? 'live off' : 'live'}>
      {isOutdated ? `updated ${formatAge(poll.ageMs)} ago` : 'live'}
    </span>
  )
}

/** Shows why a request failed. Links to the other servers help unless the request itself was invalid. */
export function RequestFailure({
  error,
  message = error?.message,
}: {
  readonly error: FetchError | undefined
  readonly message?: string
}) {
  if (!error) return null
  if (error.status === 400) return <WarningBanner messages={[message!]} level="bad" />
  return (
    <div class="poll-failure">
      <OfflineBanner reason={message!} />
    </div>
  )
}
