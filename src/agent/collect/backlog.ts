/** So much goes into the spool at a time, in characters: 60 ms of what a server takes from an address. */
const RELEASE_CHARS = 128 * 1024
/** The next portion is due while fewer batches than these wait for the store. */
const MAX_UNACKNOWLEDGED_BATCHES = 3
/** So much may wait, in characters: 100,000 routes are 18 million. */
const MAX_BACKLOG_CHARS = 48 * 2 ** 20
/** For how long no portion may be due until all goes into the spool, in milliseconds. */
const STALL_TIMEOUT_MS = 10_000
/** The same for how long anything waits, however steadily the store takes it. */
const MAX_AGE_MS = 60_000

interface QueuedPayload {
  readonly table: string
  readonly payload: string
  /** When it was seen, by performance.now(). */
  readonly queuedAt: number
}

/**
 * Lets much of one table into the spool as fast as the store takes it, so that other tables can go between.
 * The spool has one order: behind 100,000 routes the loss of a link waited for 7 s, and for 124 s on a busy
 * machine. What is of one table keeps its order. What waits here is in memory only, and so for a minute at
 * most. Of an agent that is killed meanwhile, the next full reading has how things are; what came and went
 * is not told, as of the time in which no agent ran.
 */
export class Backlog {
  private readonly spool: (payload: string, ageMs: number) => void
  private readonly queue: QueuedPayload[] = []
  private readonly countByTable = new Map<string, number>()
  private timer: NodeJS.Timeout | undefined
  /** Of all that waits, in characters. */
  size = 0

  /** @param spool takes a payload, and how many milliseconds ago it was seen */
  constructor(spool: (payload: string, ageMs: number) => void) {
    this.spool = spool
  }

  /** How many payloads wait. */
  get count(): number {
    return this.queue.length
  }

  /** The tables of which something waits. */
  get tables(): string[] {
    return [...this.countByTable.keys()]
  }

  /** Takes what changed in a table. Little goes into the spool at once, unless some of that table waits. */
  add(table: string, payloads: readonly string[]): void {
    const size = payloads.reduce((sum, { length }) => sum + length, 0)
    const queuedCount = this.countByTable.get(table) ?? 0
    if (queuedCount === 0 && size <= 2 * RELEASE_CHARS) {
      for (const payload of payloads) this.spool(payload, 0)
      return
    }
    const [wasEmpty, queuedAt] = [this.count === 0, performance.now()]
    for (const payload of payloads) this.queue.push({ table, payload, queuedAt })
    this.countByTable.set(table, queuedCount + payloads.length)
    this.size += size
    if (this.size > MAX_BACKLOG_CHARS) this.release(this.size - MAX_BACKLOG_CHARS)
    else if (wasEmpty) this.release(RELEASE_CHARS)
  }

  /** The store has taken something, and so many batches of the spool it has not. */
  onAcknowledged(unacknowledged: number): void {
    if (unacknowledged < MAX_UNACKNOWLEDGED_BATCHES) this.release(RELEASE_CHARS)
  }

  /** All that waits goes into the spool. */
  flush(): void {
    this.release(this.size)
  }

  private release(size: number): void {
    for (const targetSize = Math.max(0, this.size - size); this.size > targetSize; ) {
      const { table, payload, queuedAt } = this.queue.shift()!
      const remaining = this.countByTable.get(table)! - 1
      if (remaining > 0) this.countByTable.set(table, remaining)
      else this.countByTable.delete(table)
      this.size -= payload.length
      this.spool(payload, Math.round(performance.now() - queuedAt))
    }
    clearTimeout(this.timer)
    const [oldest] = this.queue
    if (!oldest) return
    const remaining = Math.max(0, oldest.queuedAt + MAX_AGE_MS - performance.now())
    this.timer = setTimeout(() => this.flush(), Math.min(STALL_TIMEOUT_MS, remaining))
  }
}
