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
export const isSnapshotName = (word: string) => /^[A-Za-z][\w.-]{0,63}$/.test(word) && word !== 'now'

/** Nobody means a longer time, in milliseconds, and a date has to be: a hundred years. */
const LONGEST_MS = 100 * 365.25 * UNIT_MS.d!

/** A length of time: `90s`, `2h`, `1d12h`. Milliseconds; undefined if it is none, zero or endless. */
export function parseDuration(text: string): number | undefined {
  if (!/^(\d{1,9}[smhdw])+$/.test(text)) return undefined
  const parts = text.match(/\d+[smhdw]/g) ?? []
  const ms = parts.reduce((sum, part) => sum + Number(part.slice(0, -1)) * UNIT_MS[part.slice(-1)]!, 0)
  return ms > 0 && ms <= LONGEST_MS ? ms : undefined
}

// With a space as `show history` and logs have it.
const isoForm = /^\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d(\.\d{1,9})?)?(Z|[+-]\d\d:\d\d)?)?$/

/**
 * A time of ISO 8601, in milliseconds since the epoch; undefined if it is none, as 30 February is not.
 * Without a zone it is UTC, as on every screen; a date alone is its beginning.
 */
export function parseIsoTime(text: string): number | undefined {
  const parts = isoForm.exec(text)
  if (!parts) return undefined
  const [, time, , , zone] = parts
  const whole = text.replace(' ', 'T')
  const ms = Date.parse(time !== undefined && zone === undefined ? `${whole}Z` : whole)
  // Date.parse takes the 30th of February for the 1st of March.
  const day = text.slice(0, 10)
  const exists = new Date(`${day}T00:00:00Z`).toJSON()?.slice(0, 10) === day
  return Number.isNaN(ms) || !exists ? undefined : ms
}

/**
 * A time as an operator says it: `now`, how long ago (`90s`, `1d12h`), ISO 8601, or since the epoch. In ms;
 * undefined if it is none.
 */
export function parseTime(word: string, now: number): number | undefined {
  if (word === 'now' || /^0+[smhdw]$/.test(word)) return now
  const span = parseDuration(word)
  return span === undefined ? (parseIsoTime(word) ?? parseEpoch(word)) : now - span
}

/**
 * Seconds as `date +%s` and the answers in JSON have them, or milliseconds as Grafana has. Of the years from
 * 2001 on: a shorter number is a length of time that lacks its unit.
 */
function parseEpoch(text: string): number | undefined {
  if (/^[1-9]\d{12}$/.test(text)) return Number(text)
  return /^[1-9]\d{9}(\.\d{1,9})?$/.test(text) ? Math.round(Number(text) * 1000) : undefined
}

const lastDay = { begin: Number.NaN, text: '' }
const padded = (count: number, digits: number) =>
  Array.from({ length: count }, (_, i) => String(i).padStart(digits, '0'))
/** The parts of a time as texts; made when they are first needed, as every command loads this file. */
let texts: { readonly minutes: string[]; readonly seconds: string[]; readonly ms: string[] } | undefined

function partsAsTexts(): NonNullable<typeof texts> {
  const two = padded(60, 2)
  const minutes = two.slice(0, 24).flatMap((hour) => two.map((minute) => `T${hour}:${minute}:`))
  return { minutes, seconds: two, ms: padded(1000, 3).map((ms) => `.${ms}Z`) }
}

/** As `toISOString` has it, which took a quarter of a query over a million changes. @param ms from 1970 on */
export function formatIsoMillis(ms: number): string {
  const since = ms % 86_400_000
  if (ms - since !== lastDay.begin)
    Object.assign(lastDay, { begin: ms - since, text: new Date(ms).toISOString().split('T')[0] })
  texts ??= partsAsTexts()
  const [minute, second] = [Math.floor(since / 60_000), Math.floor(since / 1000) % 60]
  return lastDay.text + texts.minutes[minute] + texts.seconds[second] + texts.ms[Math.floor(since) % 1000]
}
