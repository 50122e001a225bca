/** Amount released to the spool at a time. A server accepts this much from one address in 60 ms. */
const RELEASE_CHARS = 128 * 1024
/** More is released only while fewer batches than this are unacknowledged. */
const MAX_UNACKNOWLEDGED_BATCHES = 3
/** For scale, 100,000 routes are 18 million characters. */
const MAX_BACKLOG_CHARS = 48 * 2 ** 20
/** Everything is flushed to the spool if nothing could be released for this long. */
const STALL_TIMEOUT_MS = 10_000
/** Everything is flushed once the oldest payload reaches this age, even if the store is making progress. */
const MAX_AGE_MS = 60_000

interface QueuedPayload {
  readonly table: string
  readonly payload: string
  /** In performance.now() time. */
  readonly queuedAt: number
}

/**
 * Paces large table updates into the spool at the rate that the store accepts them, so that other tables can
 * interleave. The spool is strictly ordered: without pacing, a link-down event waits 7 s behind 100,000
 * routes (124 s on a busy machine). Order within a table is preserved.
 *
 * Queued payloads are in memory only, for at most a minute. If the agent is killed, the next full sync
 * restores the current state, but intermediate changes are lost, as they are while no agent runs.
 */
export class PacedUpdateBacklog {
  private readonly spool: (payload: string, ageMs: number) => void
  private queue: QueuedPayload[] = []
  private readonly countByTable = new Map<string, number>()
  private timer: NodeJS.Timeout | undefined
  /** Total characters queued. */
  size = 0

  /** @param spool receives each released payload with the time it spent queued */
  constructor(spool: (payload: string, ageMs: number) => void) {
    this.spool = spool
  }

  get count(): number {
    return this.queue.length
  }

  /** Names of the tables with queued payloads. */
  get tables(): string[] {
    return [...this.countByTable.keys()]
  }

  /** A small update goes straight to the spool, unless the table already has queued payloads. */
  add(table: string, payloads: readonly string[]): void {
    const size = payloads.reduce((sum, { length }) => sum + length, 0)
    const queuedCount = this.countByTable.get(table) ?? 0
    if (queuedCount === 0 && size <= 2 * RELEASE_CHARS) {
      for (const payload of payloads) this.spool(payload, 0)
      return
    }
    const wasEmpty = this.count === 0
    const queuedAt = performance.now()
    for (const payload of payloads) this.queue.push({ table, payload, queuedAt })
    this.countByTable.set(table, queuedCount + payloads.length)
    this.size += size
    if (this.size > MAX_BACKLOG_CHARS) this.release(this.size - MAX_BACKLOG_CHARS)
    else if (wasEmpty) this.release(RELEASE_CHARS)
  }

  /** Releases more data if the store has nearly caught up with the spool. */
  onAcknowledged(unacknowledged: number): void {
    if (unacknowledged < MAX_UNACKNOWLEDGED_BATCHES) this.release(RELEASE_CHARS)
  }

  /** Discards the queued payloads of a table. */
  drop(table: string): void {
    if (!this.countByTable.delete(table)) return
    this.queue = this.queue.filter((queued) => queued.table !== table)
    this.size = this.queue.reduce((sum, { payload }) => sum + payload.length, 0)
    this.release(0)
  }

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
