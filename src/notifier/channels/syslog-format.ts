import { toPrintable } from '../../base/text/format/table.ts'
import type { Notification, Severity } from '../channel.ts'
import { formatIsoTimeOrEpoch } from '../page/format.ts'

const SYSLOG_APP_NAME = 'netq-notifier'

/**
 * Formats a log file line:
 * `2017-08-28T22:43:32.794669+00:00 ts01 netq-notifier[13232]: INFO: filter#default: BGP: ...`.
 * It uses the event's time, so the timestamp does not depend on when or where the line is written.
 */
export function formatLogFileLine(notification: Notification, server: string, pid: number): string {
  const time = `${formatMicrosecondTime(notification.event.time)}+00:00`
  return `${time} ${server} ${SYSLOG_APP_NAME}[${pid}]: ${formatSyslogText(notification)}\n`
}

/** Returns e.g. `INFO: filter#default: BGP: ...`. */
function formatSyslogText({ event, filter }: Notification): string {
  return `${event.severity}: filter#${escapeControlChars(filter)}: ${escapeControlChars(event.message)}`
}

/** Formats milliseconds since the epoch as UTC, e.g. `2017-08-28T22:43:32.794669`. */
function formatMicrosecondTime(time: number): string {
  // Round, because the fraction is inexact at this magnitude: .669 is stored as .66894.
  const fraction = Math.min(999, Math.round((time - Math.floor(time)) * 1000)) || 0
  return `${formatIsoTimeOrEpoch(Math.floor(time)).slice(0, -1)}${String(fraction).padStart(3, '0')}`
}

/** Prevents log injection: control characters are escaped as in rsyslog (`#012`), the rest become `?`. */
function escapeControlChars(text: string): string {
  const line = text.replace(/[\0-\x1f\x7f]/g, (char) => `#${char.charCodeAt(0).toString(8).padStart(3, '0')}`)
  return toPrintable(line)
}

const DAEMON_FACILITY = 3
const SYSLOG_LEVELS: Record<Severity, number> = { CRITICAL: 2, ERROR: 3, WARNING: 4, INFO: 6 }

interface SyslogMessage {
  readonly priority: number
  /** In epoch milliseconds. */
  readonly time: number
  readonly host: string
  readonly app: string
  readonly pid: number
  readonly type: string
  readonly data: Readonly<Record<string, string | undefined>>
  readonly text: string
}

/**
 * Encodes an RFC 5424 message. The structured data spares collectors from parsing the text, and its `id` is
 * stable across resends. 32473 is the enterprise number reserved for examples (RFC 5612), because this
 * project has none.
 */
export function encodeSyslogMessage({
  priority,
  time,
  host,
  app,
  pid,
  type,
  data,
  text,
}: SyslogMessage): Buffer {
  const timestamp = `${formatMicrosecondTime(time)}Z`
  const header = [
    `<${priority}>1`,
    timestamp,
    toHeaderField(host, 255),
    app,
    pid,
    toHeaderField(type, 32),
  ].join(' ')
  const pairs = Object.entries(data).flatMap(([name, value]) =>
    value === undefined ? [] : `${name}="${escapeParamValue(value)}"`,
  )
  // RFC 5424 requires a byte order mark before a UTF-8 message.
  return Buffer.from(`${header} [netq@32473 ${pairs.join(' ')}] \ufeff${escapeControlChars(text)}`)
}

export function encodeRfc5424Message(notification: Notification, server: string, pid: number): Buffer {
  const { event, filter } = notification
  return encodeSyslogMessage({
    priority: DAEMON_FACILITY * 8 + (SYSLOG_LEVELS[event.severity] ?? 6),
    time: event.time,
    host: server,
    app: SYSLOG_APP_NAME,
    pid,
    type: event.type,
    data: {
      id: event.id,
      type: event.type,
      severity: event.severity,
      host: event.hostname,
      filter,
      url: event.alert?.url,
    },
    text: formatSyslogText(notification),
  })
}

/** Header fields are printable ASCII without spaces, or `-` if empty. */
function toHeaderField(text: string, maxLength: number): string {
  return text.replace(/[^\x21-\x7e]/g, '_').slice(0, maxLength) || '-'
}

const escapeParamValue = (text: string) =>
  toPrintable(text.replace(/["\\\]]/g, '\\$&').replace(/[\0-\x1f\x7f]/g, ' '))
