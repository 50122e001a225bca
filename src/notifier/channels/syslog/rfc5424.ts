import type { Notification, Severity } from '../types.ts'
import { formatMicrosecondTime, formatSyslogText, SYSLOG_APP_NAME } from './line.ts'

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
