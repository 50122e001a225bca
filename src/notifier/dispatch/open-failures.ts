import { isNotice } from '../../protocol/alerts/notifications.ts'
import type { EventKind } from '../../tables/core/table.ts'
import type { Event, Notification } from '../channel.ts'
import { evictOldest } from '../evict-oldest.ts'
import type { ReceiverRoute } from './routing.ts'

/** Bounds the stored state. The recovery of a forgotten failure is routed like any other event. */
const MAX_OPEN_FAILURES = 5000

/** `filter` has selected the failure. */
type OpenFailure = readonly [subject: string, filter: string, kind?: EventKind]

/**
 * The events that have told one channel of a failure, until their recoveries. The channel gets these
 * recoveries whatever its severity, the filters and the silences say by then. Alerts are left out, because
 * the ledger has them.
 */
export class OpenFailures {
  /** By subject. */
  private readonly failures: Map<string, OpenFailure>

  constructor(failures: readonly OpenFailure[] = []) {
    this.failures = new Map(failures.map((failure) => [failure[0], failure]))
  }

  /** @param state the result of `serialize` */
  static parse(state: string): OpenFailures {
    return new OpenFailures(JSON.parse(state || '[]') as OpenFailure[])
  }

  serialize(): string {
    return this.failures.size === 0 ? '' : JSON.stringify([...this.failures.values()])
  }

  copy(): OpenFailures {
    return new OpenFailures([...this.failures.values()])
  }

  listWithKind(): { subject: string; kind: EventKind }[] {
    return [...this.failures.values()].flatMap(([subject, , kind]) => (kind ? { subject, kind } : []))
  }

  /** Returns a route only for the recovery of an open failure. */
  findRoute({ recovers, subject }: Event): ReceiverRoute | undefined {
    const filter = recovers ? this.failures.get(subject)?.[1] : undefined
    return filter === undefined ? undefined : { filter }
  }

  /** Records what the channel has got. */
  record({ event, filter }: Notification): void {
    const { subject, kind } = event
    const failure: OpenFailure = kind ? [subject, filter, kind] : [subject, filter]
    if (event.recovers) this.failures.delete(subject)
    else if (!event.alert && !isNotice(event)) this.failures.set(subject, failure)
    evictOldest(this.failures, MAX_OPEN_FAILURES)
  }
}
