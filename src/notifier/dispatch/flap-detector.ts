import type { PositionedEvent } from './events.ts'

/** So many events of one subject within this time are flapping. */
const FLAP_THRESHOLD = 4
const FLAP_WINDOW_MS = 60_000
/** Subjects remembered at most; the oldest are forgotten first. */
const MAX_SUBJECTS = 20_000
/**
 * Events remembered of a subject at most. Each is compared with these: without a bound 50,000 of one took 40
 * s.
 */
const MAX_EVENTS_PER_SUBJECT = 100

/**
 * Says of what comes and goes that it does: an operator who reads `up` needs to know that it was down three
 * times in the last minute. Nothing is held back, so that the last message is the state of now. Marking the
 * same events again says the same; what happened before this server was the master is not counted.
 */
export class FlapDetector {
  /** Subject -> event id -> time. */
  private readonly recent = new Map<string, Map<string, number>>()

  annotate(events: readonly PositionedEvent[]): PositionedEvent[] {
    return events.map((entry) => {
      const { event } = entry
      const count = this.recordAndCount(event.subject, event.id, event.time)
      if (count < FLAP_THRESHOLD) return entry
      const changes =
        count < MAX_EVENTS_PER_SUBJECT ? `${count} changes` : `${MAX_EVENTS_PER_SUBJECT} changes or more`
      const message = `${event.message} (flapping: ${changes} within ${FLAP_WINDOW_MS / 1000} s)`
      return { ...entry, event: { ...event, message } }
    })
  }

  private recordAndCount(subject: string, id: string, time: number): number {
    const times = this.recent.get(subject) ?? new Map<string, number>()
    times.set(id, time)
    if (times.size > MAX_EVENTS_PER_SUBJECT) times.delete(times.keys().next().value!)
    this.recent.delete(subject)
    this.recent.set(subject, times)
    if (this.recent.size > MAX_SUBJECTS) this.recent.delete(this.recent.keys().next().value!)
    let count = 0
    for (const [eventId, at] of times) {
      // What is newer is kept: a batch that failed is marked again.
      if (at < time - 10 * FLAP_WINDOW_MS) times.delete(eventId)
      else if (at > time - FLAP_WINDOW_MS && at <= time) count += 1
    }
    return count
  }
}
