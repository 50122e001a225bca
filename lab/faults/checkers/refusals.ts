import { findLongestGap } from '../../verify/write-gap.ts'
import { dropRepeats, type ReceivedEvent, type Refusal, type RefusedRequest } from '../testbed/receiver.ts'

const MAX_RETRY_INTERVAL_MS = 20_000
/** For a busy machine, and for a duty that moves to another server. */
const RETRY_MARGIN_MS = 5000
/** A request may have left before the response to the previous one arrived. */
const IN_FLIGHT_MS = 1000

/** `check cluster` fails once a channel has failed for this long. */
export const CHECK_FAILS_AFTER_MS = 15_000
/** The other channels are told once a channel has failed for this long. */
export const ANNOUNCED_AFTER_MS = 60_000

/**
 * Requires that a refused page is tried again at most 20 s apart, or after `Retry-After` and no sooner.
 * @param attempts the refused requests that had the page, between the times `since` and `until`
 */
export function findRetryViolation(
  attempts: readonly Pick<RefusedRequest, 'time'>[],
  { retryAfterS = 0 }: Refusal,
  since: number,
  until: number,
): string | undefined {
  const retryAfterMs = retryAfterS * 1000
  const maxMs = Math.max(MAX_RETRY_INTERVAL_MS, retryAfterMs) + RETRY_MARGIN_MS
  const times = attempts.map(({ time }) => time)
  const longestMs = findLongestGap(times, since, until)
  if (longestMs > maxMs) return `a refused page was not tried again for ${(longestMs / 1000).toFixed(1)} s`
  const earlyMs = times
    .slice(1)
    .map((time, i) => time - times[i]!)
    .find((pauseMs) => pauseMs > IN_FLIGHT_MS && pauseMs < retryAfterMs - IN_FLIGHT_MS)
  if (earlyMs === undefined) return undefined
  return `a refused page was tried again after ${(earlyMs / 1000).toFixed(1)} s, despite Retry-After: ${retryAfterS}`
}

/**
 * Requires that a working receiver was told once that a channel fails or, with `recovers`, that it works.
 * @param events what the working receiver got since the channel began to fail
 */
export function findAnnouncementViolation(
  events: readonly ReceivedEvent[],
  channel: string,
  recovers: boolean,
): string | undefined {
  const name = new RegExp(`\\b${channel}\\b`)
  const { length } = dropRepeats(events).filter(
    (event) => event.recovers === recovers && name.test(event.message),
  )
  if (length === 1) return undefined
  return `the pager was told ${length} times that ${channel} ${recovers ? 'works again' : 'fails'}`
}
