import { randomUUID } from 'node:crypto'
import { setTimeout as delay } from 'node:timers/promises'
import { ChangeSignal } from '../../base/platform/daemon/trigger.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { MAX_AUDIT_BATCH_ENTRIES, type SpooledAuditEntry } from '../../protocol/access/audit.ts'
import type { AuditArguments, AuditEntry, AuditEvent } from '../../protocol/access/audit-events.ts'
import { DenialAggregator } from './denial-aggregator.ts'
import { AuditSpool } from './spool.ts'

const RETRY_INTERVAL_MS = 1000
const MAX_NAME_CHARS = 100
const MAX_VALUE_CHARS = 256
/** With the limits above, an entry stays below MAX_AUDIT_ENTRY_CHARS even if every character is escaped. */
const MAX_ARGUMENTS = 20
/** For the one long value of an entry of `recordLists`. The entry still fits in a syslog datagram. */
export const MAX_LIST_CHARS = 1200

export interface AuditRecorderDeps {
  /** This server's address. */
  readonly self: string
  readonly spoolPath: string
  readonly write: AuditStoreWriter
  readonly log: Logger
}

export interface CommandOutcome {
  readonly result: Exclude<AuditEntry['result'], 'started'>
  readonly code?: string | undefined
}

type UnstampedEntry = Omit<AuditEvent, 'result'> & Pick<AuditEntry, 'result'>

/** The longest time that a command waits for its entry to be replicated. */
const DELIVERY_WAIT_MS = 500
/** Deliveries fail briefly during formation and failover. Only a longer failure is logged. */
const FAILURE_GRACE_MS = 15_000

/** Resolves once a majority has the entries on disk. The master ignores those that it already has. */
type AuditStoreWriter = (entries: readonly SpooledAuditEntry[]) => Promise<unknown>

/** Records events in the audit log: first on this server's disk, and from there in the replicated store. */
export class AuditRecorder {
  /** Fires when `poll` has work. */
  readonly recorded = new ChangeSignal()
  private readonly self: string
  private readonly spool: AuditSpool
  private readonly delivery: AuditDelivery
  private readonly denials = new DenialAggregator((event) => this.append(event))

  constructor({ self, spoolPath, write, log }: AuditRecorderDeps) {
    this.self = self
    this.spool = new AuditSpool(spoolPath, log)
    this.delivery = new AuditDelivery(this.spool, write, log)
  }

  /** The number of entries that the cluster has not stored yet. */
  get backlog(): number {
    return this.spool.entries.length
  }

  /** Adds the time and this server's address to the event, and records it. Never throws. */
  record(event: AuditEvent): void {
    if (event.result === 'denied') this.denials.add(event, performance.now())
    else this.append(event)
  }

  /**
   * Records a command before it runs, so that it leaves an entry even if it destroys this server.
   * @returns a function that records the outcome. Both wait briefly for replication, and never reject
   */
  async begin(command: Omit<AuditEvent, 'result'>): Promise<(outcome: CommandOutcome) => Promise<void>> {
    const { id, time } = this.append({ ...command, result: 'started' })
    await this.delivery.deliver()
    return (outcome) => {
      this.append({ ...command, ...outcome }, id, time)
      return this.delivery.deliver()
    }
  }

  /**
   * Records one entry for each set of arguments, of which one value may have MAX_LIST_CHARS. It waits briefly
   * for replication after each batch, so that a long series does not overflow the spool. Never rejects.
   */
  async recordLists(event: AuditEvent, series: readonly AuditArguments[]): Promise<void> {
    const time = Date.now()
    for (let start = 0; start < series.length; start += MAX_AUDIT_BATCH_ENTRIES) {
      for (const args of series.slice(start, start + MAX_AUDIT_BATCH_ENTRIES))
        this.append(
          { ...event, arguments: { ...event.arguments, ...args } },
          randomUUID(),
          time,
          MAX_LIST_CHARS,
        )
      await this.delivery.deliver()
    }
  }

  /** Delivers the spooled entries, and returns the pause in ms. */
  async poll(): Promise<number> {
    this.denials.flushIfDue(performance.now())
    await this.delivery.deliver()
    const count = this.backlog === 0 ? this.spool.takeDroppedCount() : 0
    if (count > 0) {
      const loss = { action: 'audit spool', result: 'failed', code: 'entries-lost', count } as const
      this.append({ user: 'netq', source: 'system', ...loss })
    }
    return this.backlog > 0 ? RETRY_INTERVAL_MS : this.denials.getDelayMs(performance.now())
  }

  /** Spools the denials that have only been counted so far. */
  close(): void {
    this.denials.flush()
  }

  private append(
    event: UnstampedEntry,
    id: string = randomUUID(),
    time = Date.now(),
    maxValueChars = MAX_VALUE_CHARS,
  ): AuditEntry {
    const { user, runAs, source, address, action, result, code, count = 1 } = event
    const entry = {
      id,
      time,
      server: this.self,
      user: clip(user),
      runAs: runAs && clip(runAs),
      source,
      address: address && clip(address),
      action: clip(action),
      arguments: clipArguments(event.arguments ?? {}, maxValueChars),
      result,
      code: code && clip(code),
      count,
    }
    this.spool.add(entry)
    this.recorded.notify()
    return entry
  }
}

const clip = (text: string, maxChars = MAX_NAME_CHARS) =>
  toPrintable(text.length > maxChars ? `${text.slice(0, maxChars - 3)}...` : text).toWellFormed()

function clipArguments(args: AuditArguments, maxValueChars: number): AuditArguments {
  const all = Object.entries(args)
  const kept = all
    .slice(0, MAX_ARGUMENTS)
    .map(([name, value]) => [clip(name), typeof value === 'string' ? clip(value, maxValueChars) : value])
  if (all.length > kept.length) kept.push(['omittedArguments', all.length - kept.length])
  return Object.fromEntries(kept)
}

/** Moves the entries of the spool to the master, in order. */
class AuditDelivery {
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

  /** Resolves when the spool is empty or a write has failed, and after DELIVERY_WAIT_MS at the latest. */
  async deliver(): Promise<void> {
    if (this.spool.entries.length === 0) return
    this.running ??= this.drain()
    await Promise.race([this.running, delay(DELIVERY_WAIT_MS, undefined, { ref: false })])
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
    if (this.failure.isLogged || performance.now() - this.failure.sinceMs < FAILURE_GRACE_MS) return
    this.failure.isLogged = true
    this.log.warning(`audit entries are kept on this server until the cluster can store them: ${problem}`)
  }
}
