import type { Logger } from '../base/platform/log.ts'

/** Logs why the database rejected samples, once for consecutive writes with the same reason. */
export class RejectionLog {
  private readonly log: Logger
  private lastPattern: string | undefined

  constructor(log: Logger) {
    this.log = log
  }

  /** @param rejection undefined if the write was accepted */
  report(rejection: string | undefined): void {
    // The numbers in the message vary between writes.
    const pattern = rejection?.replace(/\d+/g, '')
    if (pattern !== undefined && pattern !== this.lastPattern)
      this.log.warning(`dropped samples: ${rejection}`)
    this.lastPattern = pattern
  }
}
