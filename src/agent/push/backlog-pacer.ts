/**
 * A push is large enough to fill a round trip, and small enough for a heavily loaded master to respond in
 * time. With 1 MiB on two cores, agents time out and search for another master.
 */
const MAX_PUSH_BYTES = 256 * 1024
/** Smaller pushes are ordinary changes, which are never delayed. */
const MIN_PUSH_BYTES = 32 * 1024
/** A queue of a few large pushes keeps the master busy, so a few agents alone are never slowed. */
const TOLERATED_DELAY_MS = 200
/** With a pause of this many times the queueing delay, one in nine backlogged agents is in the queue. */
const PAUSE_FACTOR = 8
const MAX_PAUSE_MS = 5000

/**
 * Congestion control for an agent's backlog, such as its first full sync. If every agent pushed as fast as it
 * could, the master would respond slowly, and its rate limiter would then throttle them all to a fraction of
 * what it can store. So an agent whose large push was queued sends less and pauses.
 */
export class BacklogPacer {
  /** The size limit of the next push. A larger batch is sent alone. */
  maxBytes = MIN_PUSH_BYTES
  /** The fastest reply on this connection, which is the network's share of every reply. */
  private roundTripMs = Number.POSITIVE_INFINITY

  /**
   * Records the reply time of a request with a payload of this size.
   * @returns the pause before the next push, in milliseconds
   */
  recordReply(bytes: number, replyMs: number): number {
    this.roundTripMs = Math.min(this.roundTripMs, replyMs)
    if (bytes < MIN_PUSH_BYTES / 2) return 0
    // A push also waits for a replica's confirmation, which is a second round trip.
    const queuedMs = replyMs - 2 * this.roundTripMs - TOLERATED_DELAY_MS
    const scaled = queuedMs > 0 ? this.maxBytes / 2 : this.maxBytes * 2
    this.maxBytes = Math.min(MAX_PUSH_BYTES, Math.max(MIN_PUSH_BYTES, scaled))
    return Math.min(MAX_PAUSE_MS, PAUSE_FACTOR * Math.max(0, queuedMs))
  }
}
