import type { Logger } from '../base/platform/log.ts'

const REPEAT_INTERVAL_MS = 60 * 60_000

/** Logs each distinct warning at most once an hour. */
export class ThrottledLog {
  private readonly log: Logger
  private readonly loggedAt = new Map<string, number>()

  constructor(log: Logger) {
    this.log = log
  }

  warn(message: string): void {
    const now = performance.now()
    for (const [logged, time] of this.loggedAt)
      if (now - time > REPEAT_INTERVAL_MS) this.loggedAt.delete(logged)
    if (this.loggedAt.has(message)) return
    this.loggedAt.set(message, now)
    this.log.warning(message)
  }
}
