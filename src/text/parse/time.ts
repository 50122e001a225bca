/** Parsing and formatting of the times and durations that operators type. */

const UNIT_MS: Readonly<Record<string, number>> = {
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
}

/** Formats an epoch time in ms as `2026-11-23T15:00:00Z`. */
export const formatIsoSeconds = (ms: number) => `${new Date(ms).toISOString().slice(0, 19)}Z`

/** Descriptions of the accepted formats, for help and error messages. */
export const DURATION_EXAMPLES = '90s, 30m, 2h, 1d12h or 1w'
export const TIME_FORMAT_EXAMPLES = `now, a relative time (${DURATION_EXAMPLES}), or a timestamp such as 2026-11-23T15:00:00Z`
export const TIME_OR_SNAPSHOT_EXAMPLES = `now, a relative time (${DURATION_EXAMPLES}), a timestamp such as 2026-11-23T15:00:00Z, or a snapshot name`

/** Returns true for a valid snapshot name. No such name can also be parsed as a time. */
export const isSnapshotName = (text: string) => /^[A-Za-z][\w.-]{0,63}$/.test(text) && text !== 'now'

/** 100 years, which keeps every relative time within the range of a Date. */
const MAX_DURATION_MS = 100 * 365.25 * UNIT_MS.d!

/** Parses a duration such as `90s` or `1d12h` to ms. Returns undefined if invalid, zero or too long. */
export function parseDuration(text: string): number | undefined {
  if (!/^(\d{1,9}[smhdw])+$/.test(text)) return undefined
  const terms = text.match(/\d+[smhdw]/g) ?? []
  const ms = terms.reduce((sum, term) => sum + Number(term.slice(0, -1)) * UNIT_MS[term.slice(-1)]!, 0)
  return ms > 0 && ms <= MAX_DURATION_MS ? ms : undefined
}

// A space may replace the `T`, as in logs and `show history`.
const ISO_TIME_PATTERN = /^\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d{1,9})?)?(Z|[+-]\d\d:?\d\d)?)?$/

/**
 * Parses an ISO 8601 time to ms since the epoch. Returns undefined if it is invalid, such as February 30. The
 * default zone is UTC, as in all output, and a date without a time means midnight.
 */
export function parseIsoTime(text: string): number | undefined {
  const match = ISO_TIME_PATTERN.exec(text)
  if (!match) return undefined
  const [, time, , , zone] = match
  const normalized = text.replace(' ', 'T')
  const ms = Date.parse(time !== undefined && zone === undefined ? `${normalized}Z` : normalized)
  // Date.parse silently rolls February 30 over into March.
  const day = text.slice(0, 10)
  const exists = new Date(`${day}T00:00:00Z`).toJSON()?.slice(0, 10) === day
  return Number.isNaN(ms) || !exists ? undefined : ms
}

/** Parses a UTC time of day, such as `14:05` or `14:05:30`, to its latest occurrence up to `now`. */
export function parseTimeOfDay(text: string, now: number): number | undefined {
  const [, hours, minutes, seconds = 0] = /^([01]?\d|2[0-3]):([0-5]\d)(?::([0-5]\d))?Z?$/.exec(text) ?? []
  if (hours === undefined) return undefined
  const msIntoDay = Date.UTC(1970, 0, 1, Number(hours), Number(minutes), Number(seconds))
  return Math.floor((now - msIntoDay) / UNIT_MS.d!) * UNIT_MS.d! + msIntoDay
}

/**
 * Parses `now`, a relative time (`90s`, `1d12h`), a time of day, an ISO 8601 time or an epoch time to ms
 * since the epoch. Returns undefined if the text is invalid.
 */
export function parseTime(text: string, now: number): number | undefined {
  if (text === 'now' || /^0+[smhdw]$/.test(text)) return now
  const durationMs = parseDuration(text)
  return durationMs === undefined
    ? (parseIsoTime(text) ?? parseTimeOfDay(text, now) ?? parseEpoch(text))
    : now - durationMs
}

/**
 * Accepts seconds (`date +%s`, JSON output) or milliseconds (Grafana), from 2001 on. A shorter number is
 * rejected, because it is probably a duration without a unit.
 */
function parseEpoch(text: string): number | undefined {
  if (/^[1-9]\d{12}$/.test(text)) return Number(text)
  return /^[1-9]\d{9}(\.\d{1,9})?$/.test(text) ? Math.round(Number(text) * 1000) : undefined
}

const cachedDay = { begin: Number.NaN, text: '' }
const listPaddedNumbers = (count: number, digits: number) =>
  Array.from({ length: count }, (_, i) => String(i).padStart(digits, '0'))
/** Precomputed timestamp fragments. They are built lazily, because every CLI command loads this module. */
let fragments: { readonly minutes: string[]; readonly seconds: string[]; readonly ms: string[] } | undefined

function buildTimeFragments(): NonNullable<typeof fragments> {
  const twoDigits = listPaddedNumbers(60, 2)
  const minutes = twoDigits.slice(0, 24).flatMap((hour) => twoDigits.map((minute) => `T${hour}:${minute}:`))
  return { minutes, seconds: twoDigits, ms: listPaddedNumbers(1000, 3).map((ms) => `.${ms}Z`) }
}

/** A faster `toISOString` for times from 1970 on. The built-in took 25% of a query over a million changes. */
export function formatIsoMillis(ms: number): string {
  const msIntoDay = ms % 86_400_000
  if (ms - msIntoDay !== cachedDay.begin)
    Object.assign(cachedDay, { begin: ms - msIntoDay, text: new Date(ms).toISOString().split('T')[0] })
  fragments ??= buildTimeFragments()
  const [minute, second] = [Math.floor(msIntoDay / 60_000), Math.floor(msIntoDay / 1000) % 60]
  const { minutes, seconds } = fragments
  return cachedDay.text + minutes[minute] + seconds[second] + fragments.ms[Math.floor(msIntoDay) % 1000]
}
