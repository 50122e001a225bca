import { evictOldest } from '../evict-oldest.ts'
import type { EventWithLineNumber } from './event-extraction.ts'

/** A subject with this many events within the window is flapping. */
const FLAP_THRESHOLD = 4
const FLAP_WINDOW_MS = 60_000
/** The least recently seen subjects are evicted first. */
const MAX_SUBJECTS = 20_000
/** Bounds the per-event scan. Unbounded, 50,000 events of one subject took 40 s. */
const MAX_EVENTS_PER_SUBJECT = 100

/**
 * Appends a flapping note to the events of a subject that changes repeatedly. No event is suppressed, so the
 * last message always has the current state. Annotating is idempotent. Events from before this server became
 * the master are not counted.
 */
export class FlapDetector {
  /** Event times, keyed by subject and then by event ID. */
  private readonly recent = new Map<string, Map<string, number>>()

  annotate(events: readonly EventWithLineNumber[]): EventWithLineNumber[] {
    return events.map((entry) => {
      const { event } = entry
      if (event.alert?.isCorrection) return entry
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
    evictOldest(times, MAX_EVENTS_PER_SUBJECT)
    this.recent.delete(subject)
    this.recent.set(subject, times)
    evictOldest(this.recent, MAX_SUBJECTS)
    let count = 0
    for (const [eventId, at] of times) {
      // Keep events well beyond the window, because a failed batch is annotated again.
      if (at < time - 10 * FLAP_WINDOW_MS) times.delete(eventId)
      else if (at > time - FLAP_WINDOW_MS && at <= time) count += 1
    }
    return count
  }
}
