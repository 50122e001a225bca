import type { AuditEvent } from '../../protocol/access/audit-events.ts'

const WINDOW_MS = 60_000
/** Kinds of denial that are told apart in one window. */
const MAX_KINDS = 20

const OTHER_DENIALS: AuditEvent = {
  user: '(various)',
  source: 'system',
  action: 'other denied requests',
  result: 'denied',
}

/**
 * Limits a flood of denials to 41 entries a minute. The first of each kind is recorded at once, and its
 * repetitions as one entry with their count at the end of the minute.
 */
export class DenialAggregator {
  private readonly emit: (event: AuditEvent) => void
  private readonly repetitions = new Map<string, { readonly event: AuditEvent; count: number }>()
  private otherCount = 0
  private windowEndMs = 0

  constructor(emit: (event: AuditEvent) => void) {
    this.emit = emit
  }

  /** @param nowMs by a monotonic clock */
  add(event: AuditEvent, nowMs: number): void {
    this.flushIfDue(nowMs)
    if (this.repetitions.size === 0) this.windowEndMs = nowMs + WINDOW_MS
    const { arguments: _, count = 1, ...common } = event
    const kind = JSON.stringify([event.user, event.source, event.address, event.action, event.code])
    const known = this.repetitions.get(kind)
    if (known) known.count += count
    else if (this.repetitions.size >= MAX_KINDS) this.otherCount += count
    else {
      this.repetitions.set(kind, { event: common, count: 0 })
      this.emit(event)
    }
  }

  /** Returns the time until the counted repetitions are due. */
  getDelayMs(nowMs: number): number {
    return this.repetitions.size > 0 ? this.windowEndMs - nowMs : Infinity
  }

  flushIfDue(nowMs: number): void {
    if (nowMs >= this.windowEndMs) this.flush()
  }

  flush(): void {
    for (const { event, count } of this.repetitions.values()) if (count > 0) this.emit({ ...event, count })
    if (this.otherCount > 0) this.emit({ ...OTHER_DENIALS, count: this.otherCount })
    this.repetitions.clear()
    this.otherCount = 0
  }
}
