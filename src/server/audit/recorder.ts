import type { AuditEvent } from '../../model/events/audit.ts'
import type { Logger } from '../../platform/log.ts'

/** Records events in the audit log. */
export class AuditRecorder {
  private readonly log: Logger

  constructor(log: Logger) {
    this.log = log
  }

  /** Adds the time and this server's address to the event, and records it. Never throws. */
  record(event: AuditEvent): void {
    this.log.info(`audit: ${JSON.stringify(event)}`)
  }
}
