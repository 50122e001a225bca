import { toPrintable } from '../../text/format/table.ts'
import { formatIsoMillis } from './format.ts'
import type { Notification, Severity } from './types.ts'

/** The name that the notifier has in every syslog. */
export const SYSLOG_APP_NAME = 'netq-notifier'

/**
 * A line of the notifier's log:
 * `2017-08-28T22:43:32.794669+00:00 ts01 netq-notifier[13232]: INFO: filter#default: BGP: ...`. The time is
 * the event's own, so that a line is the same from whichever server and whenever it is written.
 */
export function formatLogFileLine(notification: Notification, server: string, pid: number): string {
  const time = `${formatMicrosecondTime(notification.event.time)}+00:00`
  return `${time} ${server} ${SYSLOG_APP_NAME}[${pid}]: ${formatSyslogText(notification)}\n`
}

/** `INFO: filter#default: BGP: ...` */
export function formatSyslogText({ event, filter }: Notification): string {
  return `${event.severity}: filter#${escapeControlChars(filter)}: ${escapeControlChars(event.message)}`
}

/** `2017-08-28T22:43:32.794669`, UTC, of milliseconds since the epoch. */
export function formatMicrosecondTime(time: number): string {
  // Rounded, as no fraction of a time of today is exact: .669 is kept as .66894.
  const fraction = Math.min(999, Math.round((time - Math.floor(time)) * 1000)) || 0
  return `${formatIsoMillis(Math.floor(time)).slice(0, -1)}${String(fraction).padStart(3, '0')}`
}

/**
 * Control characters as rsyslog writes them (`#012` is a line end): nobody forges a line with a name. What
 * else cannot be printed is `?`, as on every screen.
 */
function escapeControlChars(text: string): string {
  const line = text.replace(/[\0-\x1f\x7f]/g, (char) => `#${char.charCodeAt(0).toString(8).padStart(3, '0')}`)
  return toPrintable(line)
}

/** Facility 3, system daemons. */
const DAEMON_FACILITY = 3
const SYSLOG_LEVELS: Record<Severity, number> = { CRITICAL: 2, ERROR: 3, WARNING: 4, INFO: 6 }

/**
 * One message of RFC 5424. The structured data has what a collector would otherwise have to find in the text;
 * 32473 is the enterprise number for examples (RFC 5612), as this project has none. The same event always has
 * the same `id`.
 */
export function encodeRfc5424Message(notification: Notification, server: string, pid: number): Buffer {
  const { event, filter } = notification
  const header = [
    `<${DAEMON_FACILITY * 8 + (SYSLOG_LEVELS[event.severity] ?? 6)}>1`,
    `${formatMicrosecondTime(event.time)}Z`,
    toHeaderField(server, 255),
    SYSLOG_APP_NAME,
    pid,
    toHeaderField(event.type, 32),
  ].join(' ')
  const data = { id: event.id, type: event.type, severity: event.severity, host: event.hostname, filter }
  const pairs = Object.entries(data).map(([name, value]) => `${name}="${escapeParamValue(value)}"`)
  // The mark of UTF-8 is what the standard asks for before such a text.
  return Buffer.from(`${header} [netq@32473 ${pairs.join(' ')}] \ufeff${formatSyslogText(notification)}`)
}

/** A field of the header: printable ASCII without spaces, `-` if there is nothing. */
function toHeaderField(text: string, maxLength: number): string {
  return text.replace(/[^\x21-\x7e]/g, '_').slice(0, maxLength) || '-'
}

const escapeParamValue = (text: string) => text.replace(/["\\\]]/g, '\\$&').replace(/[\0-\x1f\x7f]/g, ' ')
