/** How often it is written down how much there was, in milliseconds: a day has 17,280 of them. */
const CHECKPOINT_INTERVAL_MS = 5000

interface Point {
  readonly at: number
  /** Bytes that were ever added by then. */
  readonly total: number
}

/**
 * How many bytes a stream has that grows at one end and is shortened at the other: the store says how many
 * were added, and nobody how many went. What was added between two looks is spread evenly over that time.
 */
export class StreamSizeEstimator {
  /** Oldest first; at least one of them is not after the oldest entry. */
  private points: Point[] = []
  private last: Point = { at: 0, total: 0 }

  /** @param bytes how many bytes there are now, since `oldest` (ms since the epoch) */
  begin(oldest: number, bytes: number, now: number): void {
    this.last = { at: now, total: bytes }
    this.points = [{ at: oldest, total: 0 }, this.last]
  }

  add(bytes: number, now: number): void {
    this.last = { at: now, total: this.last.total + bytes }
    if (now - this.points.at(-1)!.at >= CHECKPOINT_INTERVAL_MS) this.points.push(this.last)
  }

  /** The bytes that were added since then; what is older is forgotten. */
  bytesSince(oldest: number): number {
    while (this.points.length > 1 && this.points[1]!.at <= oldest) this.points.shift()
    const [from, to = this.last] = this.points
    if (!from || oldest <= from.at) return this.last.total - (from?.total ?? 0)
    const fraction = Math.min(1, (oldest - from.at) / Math.max(1, to.at - from.at))
    return this.last.total - (from.total + fraction * (to.total - from.total))
  }
}
