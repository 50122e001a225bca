import { isIPv6 } from 'node:net'
import { hostname } from 'node:os'
import { CONSOLE_PORT } from '../../protocol/console/console-api.ts'
import type { Event } from '../channel.ts'

/** The sender's own console is known to be up. A standalone server may know no address of its own. */
export function formatOwnConsoleUrl(address: string): string {
  const host = ['', '127.0.0.1', '::1'].includes(address) ? hostname() : address
  return `https://${isIPv6(host) ? `[${host}]` : host}:${CONSOLE_PORT}`
}

export function withConsoleLink(event: Event, consoleUrl: string | undefined): Event {
  const { alert } = event
  const url = alert && URL.parse(`/alerts/${encodeURIComponent(alert.id)}`, consoleUrl)?.href
  return url ? { ...event, alert: { ...alert, url } } : event
}
