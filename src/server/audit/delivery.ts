import { setTimeout as delay } from 'node:timers/promises'
import { MAX_AUDIT_BATCH_ENTRIES, type SpooledAuditEntry } from '../../contracts/protocol/audit.ts'
import { errorMessage, type Logger } from '../../platform/log.ts'
import type { AuditSpool } from './spool.ts'

/** The longest time that a command waits for its entry to be replicated. */
const WAIT_MS = 500
/** Deliveries fail briefly during formation and failover. Only a longer failure is logged. */
const QUIET_FAILURE_MS = 15_000

/** Resolves once a majority has the entries on disk. The master ignores those that it already has. */
export type AuditStoreWriter = (entries: readonly SpooledAuditEntry[]) => Promise<unknown>

/** Moves the entries of the spool to the master, in order. */
export class AuditDelivery {
  private readonly spool: AuditSpool
  private readonly write: AuditStoreWriter
  private readonly log: Logger
  private running: Promise<void> | undefined
  private failure: { readonly sinceMs: number; isLogged: boolean } | undefined

  constructor(spool: AuditSpool, write: AuditStoreWriter, log: Logger) {
    this.spool = spool
    this.write = write
    this.log = log
  }

  /** Resolves when the spool is empty or a write has failed, and after WAIT_MS at the latest. */
  async deliver(): Promise<void> {
    if (this.spool.entries.length === 0) return
    this.running ??= this.drain()
    await Promise.race([this.running, delay(WAIT_MS, undefined, { ref: false })])
  }

  private async drain(): Promise<void> {
    do {
      const batch = this.spool.entries.slice(0, MAX_AUDIT_BATCH_ENTRIES)
      const error = await this.write(batch).then(
        () => undefined,
        (cause: unknown) => errorMessage(cause),
      )
      if (error !== undefined) {
        this.reportFailure(error)
        break
      }
      this.spool.remove(batch)
      if (this.failure?.isLogged) this.log.info('the cluster stores audit entries again')
      this.failure = undefined
    } while (this.spool.entries.length > 0)
    this.running = undefined
  }

  private reportFailure(problem: string): void {
    this.failure ??= { sinceMs: performance.now(), isLogged: false }
    if (this.failure.isLogged || performance.now() - this.failure.sinceMs < QUIET_FAILURE_MS) return
    this.failure.isLogged = true
    this.log.warning(`audit entries are kept on this server until the cluster can store them: ${problem}`)
  }
}
