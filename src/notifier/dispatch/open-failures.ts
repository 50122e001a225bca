import { isNotice } from '../../protocol/alerts/notifications.ts'
import type { Event, Notification } from '../channel.ts'
import { evictOldest } from '../evict-oldest.ts'
import type { ReceiverRoute } from './routing.ts'

/** Bounds the stored state. The recovery of a forgotten failure is routed like any other event. */
const MAX_OPEN_FAILURES = 5000

/**
 * The events that have told one channel of a failure, until their recoveries. The channel gets these
 * recoveries whatever its severity, the filters and the silences say by then. Alerts are left out, because
 * each has its own list of the receivers that know it.
 */
export class OpenFailures {
  /** The filter that selected each failure, by subject. */
  private readonly filters: Map<string, string>

  constructor(filters: Iterable<readonly [subject: string, filter: string]> = []) {
    this.filters = new Map(filters)
  }

  /** @param state the result of `serialize` */
  static parse(state: string): OpenFailures {
    return new OpenFailures(JSON.parse(state || '[]') as [string, string][])
  }

  serialize(): string {
    return this.filters.size === 0 ? '' : JSON.stringify([...this.filters])
  }

  copy(): OpenFailures {
    return new OpenFailures(this.filters)
  }

  /** Returns a route only for the recovery of an open failure. */
  findRoute({ recovers, subject }: Event): ReceiverRoute | undefined {
    const filter = recovers ? this.filters.get(subject) : undefined
    return filter === undefined ? undefined : { filter }
  }

  /** Records what the channel has got. */
  record({ event, filter }: Notification): void {
    if (event.recovers) this.filters.delete(event.subject)
    else if (!event.alert && !isNotice(event)) this.filters.set(event.subject, filter)
    evictOldest(this.filters, MAX_OPEN_FAILURES)
  }
}
