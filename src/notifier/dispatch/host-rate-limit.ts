import type { Event } from '../channels/types.ts'
import type { PositionedEvent } from './events.ts'

/** Events of a host that are told in a minute: of a switch that loses a thousand sessions, all. */
export const MAX_HOST_EVENTS_PER_MINUTE = 2000
const MINUTE_MS = 60_000
/** Hosts remembered at most; those of which something was told last stay. */
const MAX_HOSTS = 5000

/** What was told of a host in one minute of the log. */
interface HostWindow {
  readonly minute: number
  readonly ids: Set<string>
  /** The first that was too many, in whose place it is told that there were more. */
  firstDroppedId?: string
}

/**
 * Lets nobody be late because of one host. Any on the network may push 10,000 changes a second, and whatever
 * others have to tell would come after all of them. The same events again are told as before.
 */
export class HostRateLimiter {
  private readonly hosts = new Map<string, HostWindow>()

  limit(events: readonly PositionedEvent[]): PositionedEvent[] {
    return events.flatMap((entry) => {
      const { id, hostname, time } = entry.event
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
    if (this.hosts.size > MAX_HOSTS) this.hosts.delete(this.hosts.keys().next().value!)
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
  }
}
