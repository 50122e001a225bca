/** Reads and writes times in the zone that the user has chosen. Numbers are epoch milliseconds. */

import { formatAge } from '../../src/base/text/format/duration.ts'
import { parseIsoTime, readTime, TIME_OR_SNAPSHOT_EXAMPLES } from '../../src/base/text/parse/time.ts'

export type TimeZoneChoice = 'local' | 'utc'

export type TypedTime =
  | { readonly time: number; readonly error?: undefined }
  | { readonly time?: undefined; readonly error: string }

const DAY_MS = 86_400_000
/** The browser knows the server's clock only to a second, plus the delay of a response. */
const CLOCK_TOLERANCE_MS = 2000

const getOffsetMs = (time: number, zone: TimeZoneChoice): number =>
  zone === 'utc' ? 0 : -new Date(time).getTimezoneOffset() * 60_000

/** Formats a time as `2026-11-23 16:00:00`, without its zone. */
export const formatWallTime = (time: number, zone: TimeZoneChoice): string =>
  new Date(time + getOffsetMs(time, zone)).toISOString().slice(0, 19).replace('T', ' ')

/** Formats the zone in effect at a time as `UTC` or `+01:00`. */
export function formatZone(time: number, zone: TimeZoneChoice): string {
  const offsetMs = getOffsetMs(time, zone)
  if (offsetMs === 0) return 'UTC'
  return `${offsetMs < 0 ? '-' : '+'}${formatWallTime(Math.abs(offsetMs), 'utc').slice(11, 16)}`
}

/** Formats a time as `2026-11-23 15:00:00 UTC` or `2026-11-23 16:00:00 +01:00`. */
export const formatAbsoluteTime = (time: number, zone: TimeZoneChoice): string =>
  `${formatWallTime(time, zone)} ${formatZone(time, zone)}`

/** Formats a time as `5m:0s ago`. One after the reference is `in 5m:0s` if live, and else `5m:0s later`. */
export function formatRelativeTime(time: number, reference: number, isLive: boolean): string {
  const aheadMs = time - reference
  if (aheadMs <= 0) return `${formatAge(-aheadMs)} ago`
  if (isLive) return aheadMs < CLOCK_TOLERANCE_MS ? 'just now' : `in ${formatAge(aheadMs)}`
  return aheadMs < 1000 ? 'same second' : `${formatAge(aheadMs)} later`
}

/** Lists the times at which the zone's clocks show `wallMs`: none or two at a daylight saving change. */
function listInstants(wallMs: number, zone: TimeZoneChoice): number[] {
  const offsets = new Set([wallMs - DAY_MS, wallMs + DAY_MS].map((time) => getOffsetMs(time, zone)))
  return [...offsets].flatMap((offset) =>
    getOffsetMs(wallMs - offset, zone) === offset ? [wallMs - offset] : [],
  )
}

/** Formats a time from a URL so that `readTypedTime` reads it back. Names and relative times are kept. */
export function toFieldText(value: string, zone: TimeZoneChoice): string {
  const time = parseIsoTime(value)
  if (time === undefined) return value
  const isRepeated = listInstants(time + getOffsetMs(time, zone), zone).length > 1
  return isRepeated ? formatAbsoluteTime(time, zone) : formatWallTime(time, zone)
}

/** Reads a time as `around` does, except that text without a zone is in `zone`. Refuses future times. */
export function readTypedTime(text: string, zone: TimeZoneChoice, now: number): TypedTime {
  const refuse = (reason: string): TypedTime => ({ error: `Invalid time "${text}": ${reason}.` })
  const reading = readTime(text, now)
  if (reading?.ms === undefined) return refuse(reading?.problem ?? `expected ${TIME_OR_SNAPSHOT_EXAMPLES}`)
  // The parser also sets `assumesUtc` for a date that is followed by `UTC`.
  const isWallTime = reading.assumesUtc && !/utc/i.test(text)
  // Shifting the current time makes `today` and `03:15` refer to the zone's date.
  const wallMs = isWallTime ? readTime(text, now + getOffsetMs(now, zone))?.ms : undefined
  const [time, repeat] = wallMs === undefined ? [reading.ms] : listInstants(wallMs, zone)
  if (time === undefined) return refuse('a daylight saving change skips it')
  if (repeat !== undefined) {
    const offsets = `${formatZone(time, zone)} or ${formatZone(repeat, zone)}`
    return refuse(`a daylight saving change repeats it. Add ${offsets}`)
  }
  return time > now ? refuse(`it is in the future. It is now ${formatAbsoluteTime(now, zone)}`) : { time }
}
