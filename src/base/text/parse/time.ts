/** Parsing and formatting of the times and durations that operators type. */

import { readTimestamp, type TimeReading } from './timestamp.ts'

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

/** Returns true for a valid snapshot name. A snapshot takes precedence over a word such as `yesterday`. */
export const isSnapshotName = (text: string) => /^[A-Za-z][\w.-]{0,63}$/.test(text) && text !== 'now'

/** 100 years, which keeps every relative time within the range of a Date. */
const MAX_DURATION_MS = 100 * 365.25 * UNIT_MS.d!

const MAX_TIME_CHARS = 100
const DURATION_TERM =
  /(\d{1,9}(?:\.\d{1,9})?|an?(?= )) ?(s(?:ec(?:ond)?s?)?|m(?:in(?:ute)?s?)?|h(?:(?:ou)?rs?)?|d(?:ays?)?|w(?:(?:ee)?ks?)?)(?![a-z])(?:(?:,? |:)(?=\d))?/gy

/** Removes what copying adds: case, typographic spaces and minus signs, and the punctuation of a log line. */
const tidyTime = (text: string) =>
  text
    .replace(/\s+/g, ' ')
    .replaceAll('\u2212', '-')
    .replace(/^[ *["']+|[ :,\]"']+$/g, '')
    .toLowerCase()

function sumDuration(input: string): number | undefined {
  // `1M` is a month in Grafana and systemd.
  if (input.length > MAX_TIME_CHARS || /^[^HT]*\d ?M\b/.test(input)) return undefined
  const text = tidyTime(input).replace(/^p((?:\d+[wd])*)(?:t(.+))?$/, '$1$2')
  const terms = [...text.matchAll(DURATION_TERM)]
  if (text === '' || terms.map(([term]) => term).join('') !== text) return undefined
  const toMs = ([, count = '', unit = '']: RegExpMatchArray) =>
    (count.startsWith('a') ? 1 : Number(count)) * UNIT_MS[unit[0]!]!
  const ms = Math.round(terms.reduce((sum, term) => sum + toMs(term), 0))
  return ms <= MAX_DURATION_MS ? ms : undefined
}

/**
 * Parses a duration such as `90s`, `1d12h`, `1.5h`, `5 minutes` or `PT5M` to ms. Returns undefined if it is
 * invalid, zero or too long.
 */
export const parseDuration = (text: string): number | undefined => sumDuration(text) || undefined

/** Parses `5m`, `-5m`, `5 minutes ago` or Grafana's `now-5m` to the ms before now. */
function parseAge(input: string): number | undefined {
  const text = input.trim()
  if (/^now$/i.test(text)) return 0
  if (/^yesterday$/i.test(text)) return UNIT_MS.d
  return sumDuration(text.replace(/^(now ?)?[-\u2212] ?|\sago$/i, ''))
}

/** Reads a time whose words are exactly as typed. Returns undefined if it does not have the shape of one. */
export function readTimeWords(input: string, now: number): TimeReading | undefined {
  if (input.length > MAX_TIME_CHARS) return undefined
  const ageMs = parseAge(input)
  if (ageMs !== undefined) return { ms: now - ageMs }
  const text = tidyTime(input)
  const ms = parseEpoch(text)
  return ms === undefined ? readTimestamp(text === 'today' ? 'today 0:00' : text, now) : { ms }
}

/** Like readTimeWords, but also restores the `+` of an offset, which a URL turns into a space. */
export function readTime(text: string, now: number): TimeReading | undefined {
  if (text.length > MAX_TIME_CHARS) return undefined
  const restored = text.replace(/(\d{4}.*(?:\d|UTC|GMT)) +(\d\d(?::?\d\d)?)$/, '$1+$2')
  return readTimeWords(text, now) ?? readTimeWords(restored, now)
}

/**
 * Parses `now`, a relative time, a time of day, a timestamp or an epoch time to ms since the epoch. Returns
 * undefined if the text is invalid or ambiguous.
 */
export const parseTime = (text: string, now: number): number | undefined => readTime(text, now)?.ms

/** Parses a time that does not depend on the current time, such as ISO 8601, to ms since the epoch. */
export function parseIsoTime(text: string): number | undefined {
  const ms = parseTime(text, 0)
  return ms === parseTime(text, MAX_DURATION_MS) ? ms : undefined
}

/** Parses the end of a period. An omitted date or year is the first one that fits after `start`. */
export function parseEndTime(text: string, now: number, start: number = now): number | undefined {
  const reading = parseAge(text) === undefined ? readTime(text, now) : undefined
  if (reading?.ms === undefined || !reading.omits) return reading?.ms
  return parseTime(text, start + { date: 1, week: 7, year: 363 }[reading.omits] * UNIT_MS.d!)
}

/** Parses the start of a planned period. `22:00` is the next one, unless the last was within the hour. */
export const parseStartTime = (text: string, now: number): number | undefined =>
  parseAge(text) === 0 ? now : parseEndTime(text, now, now - UNIT_MS.h!)

/** Gives the zone that one end of a range names to the other, if that names none. */
export function shareZone(ends: readonly string[], now: number): string[] {
  const readings = ends
    .map((end) => readTime(end, now))
    .map((one) => (one?.ms === undefined ? undefined : one))
  const zone = readings.find((reading) => reading?.zone)?.zone
  return ends.map((end, i) => {
    if (!zone || !readings[i]?.assumesUtc) return end
    // The zone follows the time of day, which a year may follow and a date may lack.
    const text = tidyTime(end)
    const spellings = [
      `${text} ${zone}`,
      text.replace(/(:\d\d\S*( [ap]m)?) /, `$1 ${zone} `),
      `${text} 0:00 ${zone}`,
    ]
    return spellings.find((one) => one !== text && readTimeWords(one, now)) ?? end
  })
}

/** Applies `shareZone` to the two times of a query. */
export function shareQueryZone<Args extends Readonly<Record<string, unknown>>>(
  args: Args,
  now: number,
): Args {
  const ends = [args['text-time'], args['text-endtime']]
  if (!ends.every((end) => typeof end === 'string')) return args
  const [start, end] = shareZone(ends, now)
  return { ...args, 'text-time': start, 'text-endtime': end }
}

/** Returns true for a time without a date, such as `14:05`. */
function isTimeOfDay(text: string, now: number): boolean {
  const reading = readTime(text, now)
  return reading?.ms !== undefined && reading.omits === 'date'
}

/**
 * Returns the time against which both ends of a range are parsed. At 14:30, `between 14:00 and 15:00` means
 * today, although the latest 15:00 was yesterday.
 */
export function findRangeReference(ends: readonly string[], now: number): number {
  if (!ends.every((end) => isTimeOfDay(end, now))) return now
  return Math.max(...ends.map((end) => parseTime(end, now)!)) + UNIT_MS.d! / 2
}

/**
 * Accepts seconds (`date +%s`, JSON output), milliseconds (Grafana), microseconds (the journal) or
 * nanoseconds, from 2001 on. A shorter number needs `@`, because it is probably a duration without a unit.
 */
function parseEpoch(text: string): number | undefined {
  const [, ms] = /^@?([1-9]\d{12})(\d{3}){0,2}$/.exec(text) ?? []
  if (ms !== undefined) return Number(ms)
  if (!/^(@\d{1,10}|[1-9]\d{9})([.,]\d{1,9})?$/.test(text)) return undefined
  return Math.round(Number(text.replace('@', '').replace(',', '.')) * 1000)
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
  const minute = Math.floor(msIntoDay / 60_000)
  const second = Math.floor(msIntoDay / 1000) % 60
  const { minutes, seconds } = fragments
  return cachedDay.text + minutes[minute] + seconds[second] + fragments.ms[Math.floor(msIntoDay) % 1000]
}
