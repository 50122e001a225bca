/**
 * Reads calendar dates and times of day as `date`, logs and people write them. A time without a zone is UTC,
 * like all output, so that the zones of the CLI, the server and the browser never matter.
 */

const DAY_MS = 86_400_000
const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec']
const WEEKDAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat']
const DAY_OFFSETS: Readonly<Record<string, number>> = { yesterday: -1, today: 0, tomorrow: 1 }

/** A time in ms since the epoch, or the reason why text that has the shape of a time is refused. */
export type TimeReading =
  | {
      readonly ms: number
      readonly problem?: undefined
      /** The text names a wall-clock time but no zone. */
      readonly assumesUtc?: boolean
      /** The zone that the text names, as a region or an offset without a colon. */
      readonly zone?: string
      /** The largest part that the text omits. It is chosen relative to the current time. */
      readonly omits?: 'date' | 'week' | 'year'
    }
  | { readonly ms?: undefined; readonly problem: string }

type Fields = Readonly<Record<string, string | undefined>>

/** Recognized only to be refused: CST, IST and BST each stand for several offsets. */
const ZONE_ABBREVIATIONS =
  '(?:[cewm]es?t|[ecmpanh][sd]t|a[cew][sd]t|ak[sd]t|nz[sd]t|[bijkgs]st|idt|ms[kd]|sast|[cew]at|wib|' +
  '(?:hk|sg|ic|pk|ph|my|np|br|ar|cl|co|tr)t)'

/** Every layout has one of these. Compiling the layouts takes 30 ms, which a relative time need not pay. */
const DATE_OR_CLOCK = new RegExp(`\\d[-/.:]\\d|\\d ?[ap]m|${MONTHS.join('|')}`)

/** Built on first use, because every CLI command loads this module. */
let layouts: readonly RegExp[] | undefined

function buildLayouts(): RegExp[] {
  const weekday = `(?:(?<weekday>${WEEKDAYS.join('|')})(?:[a-z]{0,3}day)?,? )?`
  const month = `(?<month>${MONTHS.join('|')})(?:uary|ruary|ch|il|e|y|ust|t|tember|ober|ember)?\\.?`
  const day = '(?<day>\\d\\d?)(?:st|nd|rd|th)?'
  const year = '(?<year>\\d{4})'
  const offset = `(?:utc|gmt)?(?<offset>[+-]\\d\\d?(?::?\\d\\d)?)(?: (?:utc|gmt|${ZONE_ABBREVIATIONS}|\\(.*\\)))?`
  const region =
    '(?<region>(?:africa|america|asia|atlantic|australia|europe|indian|pacific|etc|us)/[a-z_/-]+)'
  const zone = `(?: ?(?<zone>z|utc|gmt|${offset}|${region}|(?<abbreviation>${ZONE_ABBREVIATIONS})))?`
  const seconds = '(?::(?<second>\\d\\d)(?:[.,](?<fraction>\\d{1,9}))?)?'
  const clock = `(?<hour>\\d\\d?)(?::(?<minute>\\d\\d)${seconds}|(?= ?[ap]m))(?: ?(?<half>[ap]m))?${zone}`
  const clockThenYear = `(?:(?:,? (?:at )?|:)${clock}(?: (?<lateYear>\\d{4}))?)?`
  return [
    `${weekday}${year}[-/.](?<month>\\d\\d?)[-/.]${day}(?:(?:[t_]|,? )${clock}| utc)?`,
    `${weekday}${month} ${day}(?:,? ${year})?${clockThenYear}`,
    `${weekday}${day}[ /-]${month}(?:,?[ /-]${year})?${clockThenYear}`,
    `(?:(?<dayName>${Object.keys(DAY_OFFSETS).join('|')}) (?:at )?)?${clock}`,
    `${weekday}${clock}`,
    `${clock} ${weekday}${month} ${day} ${year}`,
    `(?<unordered>\\d\\d?[-/.]\\d\\d?[-/.](?:\\d\\d){1,2})(?:,? ${clock})?`,
  ].map((layout) => new RegExp(`^${layout}$`))
}

/** ISO 8601 without some or all separators: `20261123T150000Z`. */
const BASIC_FORMAT = /^(\d{4})-?(\d\d)-?(\d\d)t(\d\d)(\d\d)(\d\d)?(?!\d)/

/**
 * Returns undefined if the text does not have the shape of a date or time of day.
 * @param text in lowercase, with single spaces
 * @param now an omitted date or year is the latest that fits, in ms since the epoch
 */
export function readTimestamp(text: string, now: number): TimeReading | undefined {
  const extended = text.replace(
    BASIC_FORMAT,
    (_, y, m, d, h, min, s = '00') => `${y}-${m}-${d}t${h}:${min}:${s}`,
  )
  if (!DATE_OR_CLOCK.test(extended)) return undefined
  layouts ??= buildLayouts()
  const fields: Fields | undefined = layouts.map((layout) => layout.exec(extended)).find(Boolean)?.groups
  if (!fields || (fields.year && fields.lateYear)) return undefined
  if (fields.unordered)
    return { problem: 'the order of day and month is ambiguous. Write the year first, as in 2026-11-23' }
  if (fields.abbreviation) {
    const name = fields.abbreviation.toUpperCase()
    return { problem: `zone abbreviations are ambiguous. Replace ${name} with its offset, such as +01:00` }
  }
  const msIntoDay = toMsIntoDay(fields)
  if (msIntoDay === undefined) return { problem: 'there is no such time of day. Use 00:00 to 23:59:59' }
  if (fields.day === undefined) return resolveTimeOfDay(fields, msIntoDay, now)
  const year = fields.year ?? fields.lateYear
  const midnight = year === undefined ? findLatestDate(fields, now) : toMidnight(Number(year), fields)
  if (midnight === undefined) return { problem: 'there is no such date. Check the day and the month' }
  if (fields.weekday && fields.weekday !== WEEKDAYS[new Date(midnight).getUTCDay()])
    return { problem: 'the weekday does not match the date. Correct or omit it' }
  return applyZone(midnight + msIntoDay, fields, year === undefined ? 'year' : undefined)
}

function toMsIntoDay({ hour = '0', minute = '0', second = '0', fraction = '', half }: Fields) {
  if (Number(minute) > 59 || Number(second) > 59 || (half && Number(hour) > 12)) return undefined
  const hours = half ? (Number(hour) % 12) + (half === 'pm' ? 12 : 0) : Number(hour)
  const ms = Date.UTC(1970, 0, 1, hours, Number(minute), Number(second), Number(`${fraction}000`.slice(0, 3)))
  // ISO 8601 allows 24:00 for the end of a day.
  return ms <= DAY_MS ? ms : undefined
}

function toMidnight(year: number, { month = '', day }: Fields): number | undefined {
  const monthIndex = /^\d/.test(month) ? Number(month) - 1 : MONTHS.indexOf(month)
  const date = new Date(0)
  date.setUTCFullYear(year, monthIndex, Number(day))
  // Date silently rolls February 30 over into March.
  return date.getUTCMonth() === monthIndex ? date.getTime() : undefined
}

/** Syslog omits the year. Tomorrow's date is this year's, because it is already today further east. */
function findLatestDate(fields: Fields, now: number): number | undefined {
  const year = new Date(now + DAY_MS).getUTCFullYear()
  const dates = [toMidnight(year, fields), toMidnight(year - 1, fields)]
  return dates.find((date) => date !== undefined && date <= now + DAY_MS)
}

function resolveTimeOfDay(fields: Fields, msIntoDay: number, now: number): TimeReading {
  const { dayName, weekday, offset = '', second } = fields
  if (second === undefined && /^\d?\d:\d\d$/.test(offset.replace('-', '')))
    return { problem: 'it could be a range or an offset. Use `between ... and ...`, or write -0500' }
  const offsetMs = findZoneOffset(fields, now)
  if (offsetMs === undefined) return UNKNOWN_ZONE
  const today = Math.floor((now + offsetMs) / DAY_MS) * DAY_MS
  if (dayName) return applyZone(today + DAY_OFFSETS[dayName]! * DAY_MS + msIntoDay, fields)
  const isLater = today + msIntoDay > now + offsetMs
  const day = today - (isLater ? DAY_MS : 0)
  if (!weekday) return applyZone(day + msIntoDay, fields, 'date')
  const daysAgo = (new Date(day).getUTCDay() + 7 - WEEKDAYS.indexOf(weekday)) % 7
  return applyZone(day - daysAgo * DAY_MS + msIntoDay, fields, 'week')
}

const UNKNOWN_ZONE = {
  problem: 'there is no such time zone. Use an offset such as +01:00, or a name such as Europe/Berlin',
}

/** @param wallMs the wall-clock time, as if it were UTC */
function applyZone(wallMs: number, fields: Fields, omits?: 'date' | 'week' | 'year'): TimeReading {
  const offsets = new Set([wallMs - DAY_MS, wallMs + DAY_MS].map((at) => findZoneOffset(fields, at)))
  if (offsets.has(undefined)) return UNKNOWN_ZONE
  const [offsetMs, other] = [...offsets].filter((ms) => findZoneOffset(fields, wallMs - ms!) === ms)
  if (offsetMs === undefined || other !== undefined) {
    const effect = offsetMs === undefined ? 'skips it' : 'repeats it'
    return { problem: `a daylight saving change ${effect}. Replace the zone with an offset, such as +01:00` }
  }
  const zone = fields.region ?? fields.offset?.replace(':', '')
  return {
    ms: wallMs - offsetMs,
    assumesUtc: fields.zone === undefined,
    ...(zone && { zone }),
    ...(omits && { omits }),
  }
}

/** Only valid regions get here, of which there are about 600. */
const offsetFormats = new Map<string, Intl.DateTimeFormat>()

/** Returns the zone's offset from UTC at a time, in ms, or undefined if the zone is invalid. */
export function findZoneOffset({ offset = '', region }: Fields, at: number): number | undefined {
  if (region === undefined) return parseOffset(offset)
  try {
    const format =
      offsetFormats.get(region) ??
      new Intl.DateTimeFormat('en', { timeZone: region, timeZoneName: 'longOffset' })
    offsetFormats.set(region, format)
    return parseOffset(format.format(at).split('GMT')[1] ?? '')
  } catch {
    return undefined
  }
}

function parseOffset(text: string): number | undefined {
  const [, sign, hours = 0, minutes = 0] = /^([+-])(\d\d?):?(\d\d)?$/.exec(text) ?? []
  if (Number(hours) > 23 || Number(minutes) > 59) return undefined
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000
}
