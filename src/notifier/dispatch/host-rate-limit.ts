import type { Event } from '../channel.ts'
import { evictOldest } from '../evict-oldest.ts'
import type { EventWithLineNumber } from './event-extraction.ts'

/** High enough to report every session of a switch that loses a thousand of them. */
export const MAX_HOST_EVENTS_PER_MINUTE = 2000
const MINUTE_MS = 60_000
/** The least recently seen hosts are evicted first. */
const MAX_HOSTS = 5000

/** The events admitted for one host in one minute of log time. */
interface HostWindow {
  readonly minute: number
  readonly ids: Set<string>
  /** The first event over the limit, which is replaced by the rate limit notice. */
  firstDroppedId?: string
}

/**
 * Limits notifications per host, so that one host, which can push 10,000 changes per second, cannot delay
 * those of others. Processing the same events again gives the same result.
 */
export class HostRateLimiter {
  private readonly hosts = new Map<string, HostWindow>()

  limit(events: readonly EventWithLineNumber[]): EventWithLineNumber[] {
    return events.flatMap((entry) => {
      const { id, hostname, time, alert } = entry.event
      // The servers write alerts, and a host's flood must not drop the one about it.
      if (alert) return [entry]
      const window = this.getWindow(hostname, Math.floor(time / MINUTE_MS))
      if (window.ids.has(id)) return [entry]
      if (window.ids.size < MAX_HOST_EVENTS_PER_MINUTE) {
        window.ids.add(id)
        return [entry]
      }
      window.firstDroppedId ??= id
      return window.firstDroppedId === id ? [{ ...entry, event: toRateLimitEvent(entry.event) }] : []
    })
  }

  private getWindow(hostname: string, minute: number): HostWindow {
    const previous = this.hosts.get(hostname)
    const window = previous?.minute === minute ? previous : { minute, ids: new Set<string>() }
    this.hosts.delete(hostname)
    this.hosts.set(hostname, window)
    evictOldest(this.hosts, MAX_HOSTS)
    return window
  }
}

function toRateLimitEvent({ id, time, hostname }: Event): Event {
  const command = `netq ${hostname} show changes`
  return {
    id,
    time,
    hostname,
    type: 'Agent',
    severity: 'ERROR',
    message: `AGENT: ${hostname}: more than ${MAX_HOST_EVENTS_PER_MINUTE} events within a minute: further notifications are dropped until the minute ends; run: ${command}`,
    subject: `Agent ${hostname} flood`,
    recovers: false,
    isOneTime: true,
  }
}
