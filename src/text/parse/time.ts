/** How operators say a time, and a length of time, wherever one is asked for. */

const UNIT_MS: Readonly<Record<string, number>> = {
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000,
}

/** A time to the second, as an operator types it: `2026-11-23T15:00:00Z`. @param ms since the epoch */
export const formatIsoSeconds = (ms: number) => `${new Date(ms).toISOString().slice(0, 19)}Z`

/** What a length of time and a time may be, for a sentence. */
export const DURATION_EXAMPLES = '90s, 30m, 2h, 1d12h or 1w'
export const TIME_EXAMPLES = `now, a relative time (${DURATION_EXAMPLES}), or a timestamp such as 2026-11-23T15:00:00Z`
/** The same where it may be said by the name that an operator gave it. */
export const TIME_OR_SNAPSHOT_EXAMPLES = `now, a relative time (${DURATION_EXAMPLES}), a timestamp such as 2026-11-23T15:00:00Z, or a snapshot name`

/** Whether a word can be such a name: none of them says a time by itself. */
export const isSnapshotName = (text: string) => /^[A-Za-z][\w.-]{0,63}$/.test(text) && text !== 'now'

/** Nobody means a longer time, in milliseconds, and a date has to be: a hundred years. */
const MAX_DURATION_MS = 100 * 365.25 * UNIT_MS.d!

/** A length of time: `90s`, `2h`, `1d12h`. Milliseconds; undefined if it is none, zero or endless. */
export function parseDuration(text: string): number | undefined {
  if (!/^(\d{1,9}[smhdw])+$/.test(text)) return undefined
  const terms = text.match(/\d+[smhdw]/g) ?? []
  const ms = terms.reduce((sum, term) => sum + Number(term.slice(0, -1)) * UNIT_MS[term.slice(-1)]!, 0)
  return ms > 0 && ms <= MAX_DURATION_MS ? ms : undefined
}

// With a space as `show history` and logs have it.
const ISO_TIME_PATTERN = /^\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d{1,9})?)?(Z|[+-]\d\d:\d\d)?)?$/

/**
 * A time of ISO 8601, in milliseconds since the epoch; undefined if it is none, as 30 February is not.
 * Without a zone it is UTC, as on every screen; a date alone is its beginning.
 */
export function parseIsoTime(text: string): number | undefined {
  const match = ISO_TIME_PATTERN.exec(text)
  if (!match) return undefined
  const [, time, , , zone] = match
  const normalized = text.replace(' ', 'T')
  const ms = Date.parse(time !== undefined && zone === undefined ? `${normalized}Z` : normalized)
  // Date.parse takes the 30th of February for the 1st of March.
  const day = text.slice(0, 10)
  const exists = new Date(`${day}T00:00:00Z`).toJSON()?.slice(0, 10) === day
  return Number.isNaN(ms) || !exists ? undefined : ms
}

/**
 * A time as an operator says it: `now`, how long ago (`90s`, `1d12h`), ISO 8601, or since the epoch. In ms;
 * undefined if it is none.
 */
export function parseTime(text: string, now: number): number | undefined {
  if (text === 'now' || /^0+[smhdw]$/.test(text)) return now
  const durationMs = parseDuration(text)
  return durationMs === undefined ? (parseIsoTime(text) ?? parseEpoch(text)) : now - durationMs
}

/**
 * Seconds as `date +%s` and the answers in JSON have them, or milliseconds as Grafana has. Of the years from
 * 2001 on: a shorter number is a length of time that lacks its unit.
 */
function parseEpoch(text: string): number | undefined {
  if (/^[1-9]\d{12}$/.test(text)) return Number(text)
  return /^[1-9]\d{9}(\.\d{1,9})?$/.test(text) ? Math.round(Number(text) * 1000) : undefined
}

const cachedDay = { begin: Number.NaN, text: '' }
const listPaddedNumbers = (count: number, digits: number) =>
  Array.from({ length: count }, (_, i) => String(i).padStart(digits, '0'))
/** The parts of a time as texts; made when they are first needed, as every command loads this file. */
let fragments: { readonly minutes: string[]; readonly seconds: string[]; readonly ms: string[] } | undefined

function buildTimeFragments(): NonNullable<typeof fragments> {
  const twoDigits = listPaddedNumbers(60, 2)
  const minutes = twoDigits.slice(0, 24).flatMap((hour) => twoDigits.map((minute) => `T${hour}:${minute}:`))
  return { minutes, seconds: twoDigits, ms: listPaddedNumbers(1000, 3).map((ms) => `.${ms}Z`) }
}

/** As `toISOString` has it, which took a quarter of a query over a million changes. @param ms from 1970 on */
export function formatIsoMillis(ms: number): string {
  const msIntoDay = ms % 86_400_000
  if (ms - msIntoDay !== cachedDay.begin)
    Object.assign(cachedDay, { begin: ms - msIntoDay, text: new Date(ms).toISOString().split('T')[0] })
  fragments ??= buildTimeFragments()
  const [minute, second] = [Math.floor(msIntoDay / 60_000), Math.floor(msIntoDay / 1000) % 60]
  return (
    cachedDay.text +
    fragments.minutes[minute] +
    fragments.seconds[second] +
    fragments.ms[Math.floor(msIntoDay) % 1000]
  )
}
