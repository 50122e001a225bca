import type { Event } from '../channels/types.ts'
import type { PositionedEvent } from './events.ts'

/** Events of a host that are told in a minute: of a switch that loses a thousand sessions, all. */
export const MAX_HOST_EVENTS_PER_MINUTE = 2000
const MINUTE_MS = 60_000
/** Hosts remembered at most; those of which something was told last stay. */
const HOSTS = 5000

/** What was told of a host in one minute of the log. */
interface Told {
  readonly minute: number
  readonly ids: Set<string>
  /** The first that was too many, in whose place it is told that there were more. */
  more?: string
}

/**
 * Lets nobody be late because of one host. Any on the network may push 10,000 changes a second, and whatever
 * others have to tell would come after all of them. The same events again are told as before.
 */
export class HostRateLimiter {
  private readonly hosts = new Map<string, Told>()

  limit(placed: readonly PositionedEvent[]): PositionedEvent[] {
    return placed.flatMap((one) => {
      const { id, hostname, time } = one.event
      const told = this.told(hostname, Math.floor(time / MINUTE_MS))
      if (told.ids.has(id)) return [one]
      if (told.ids.size < MAX_HOST_EVENTS_PER_MINUTE) {
        told.ids.add(id)
        return [one]
      }
      told.more ??= id
      return told.more === id ? [{ ...one, event: flood(one.event) }] : []
    })
  }

  private told(hostname: string, minute: number): Told {
    const known = this.hosts.get(hostname)
    const told = known?.minute === minute ? known : { minute, ids: new Set<string>() }
    this.hosts.delete(hostname)
    this.hosts.set(hostname, told)
    if (this.hosts.size > HOSTS) this.hosts.delete(this.hosts.keys().next().value!)
    return told
  }
}

function flood({ id, time, hostname }: Event): Event {
  const see = `netq ${hostname} show changes`
  return {
    id,
    time,
    hostname,
    type: 'Agent',
    severity: 'ERROR',
    message: `AGENT: ${hostname}: more than ${MAX_HOST_EVENTS_PER_MINUTE} events within a minute: further notifications are dropped until the minute ends; run: ${see}`,
    subject: `Agent ${hostname} flood`,
    recovers: false,
  }
}
