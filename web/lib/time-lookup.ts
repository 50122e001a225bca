/** Asks the server about times: only it knows the snapshots, and where its history starts. */

import { formatIsoSeconds, isSnapshotName, parseTime } from '../../src/base/text/parse/time.ts'
import { toRestPath } from '../../src/protocol/query/routes.ts'
import { type FetchError, fetchConsoleJson } from './api.ts'
import { type ApiResponse, getResponseTime } from './api-rows.ts'
import { buildUrl } from './router.ts'
import { getServerTime } from './server-clock.ts'
import { formatAbsoluteTime, readTypedTime, type TimeZoneChoice } from './time-text.ts'

const LOOKUP_TIMEOUT_MS = 10_000

/** A small query whose response states the time that `around` stands for, and the number of agents then. */
export const buildLookupUrl = (around: string): string =>
  buildUrl(toRestPath('agents'), { count: 'true' }, around)

function readTimeFact(error: FetchError | undefined, name: 'time' | 'since'): number | undefined {
  const value = (error?.facts as ApiResponse | undefined)?.[name]
  return error?.code === 'before-the-past' && typeof value === 'string' ? Date.parse(value) : undefined
}

/** Returns the first whole second of history, if a request failed because it asked for an earlier time. */
export function getHistoryStart(error: FetchError | undefined): number | undefined {
  const start = readTimeFact(error, 'since')
  return start === undefined ? undefined : Math.ceil(start / 1000) * 1000
}

/** Explains a failed request, with the start of history in the chosen zone. */
export function describeTimeError(error: FetchError, zone: TimeZoneChoice): string {
  const time = readTimeFact(error, 'time')
  const start = getHistoryStart(error)
  if (time === undefined || start === undefined) return error.message
  const timeText = formatAbsoluteTime(time, zone)
  const startText = formatAbsoluteTime(start, zone)
  return `No history for ${timeText}: history on this server starts at ${startText}.`
}

const lookUp = (around: string): Promise<{ time: number | undefined; error?: FetchError }> =>
  fetchConsoleJson<ApiResponse>(buildLookupUrl(around), {}, LOOKUP_TIMEOUT_MS).then(
    (response) => ({ time: getResponseTime(response) }),
    (error: FetchError) => ({ time: readTimeFact(error, 'time'), error }),
  )

export type UrlTime =
  | { readonly value: string; readonly error?: undefined }
  | { readonly value?: undefined; readonly error: string }

/** Converts typed text to its form in a URL: a UTC timestamp or the name of an existing snapshot. */
export async function fetchUrlTime(text: string, zone: TimeZoneChoice): Promise<UrlTime> {
  const now = getServerTime()
  if (isSnapshotName(text)) {
    const { time, error } = await lookUp(text)
    // A snapshot takes precedence over a word such as `yesterday`, and shows by resolving to another time.
    const wordTime = parseTime(text, now)
    const isWord = wordTime !== undefined && Math.abs((time ?? wordTime) - wordTime) <= LOOKUP_TIMEOUT_MS
    if (!isWord) return error ? { error: describeTimeError(error, zone) } : { value: text }
  }
  const { time, error } = readTypedTime(text, zone, now)
  return error === undefined ? { value: formatIsoSeconds(time) } : { error }
}

/** Like `fetchUrlTime`, but also refuses a time before the start of history. */
export async function fetchSelectableTime(text: string, zone: TimeZoneChoice): Promise<UrlTime> {
  const result = await fetchUrlTime(text, zone)
  if (result.value === undefined || isSnapshotName(result.value)) return result
  // Other failures are left to the pages: the Cluster page needs neither netqd nor its history.
  const { error } = await lookUp(result.value)
  return error && getHistoryStart(error) !== undefined ? { error: describeTimeError(error, zone) } : result
}
