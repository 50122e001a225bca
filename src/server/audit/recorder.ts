import { randomUUID } from 'node:crypto'
import type { AuditArguments, AuditEntry, AuditEvent } from '../../contracts/events/audit.ts'
import type { Logger } from '../../platform/log.ts'
import { toPrintable } from '../../text/format/table.ts'
import { AuditDelivery, type AuditStoreWriter } from './delivery.ts'
import { DenialAggregator } from './denial-aggregator.ts'
import { AuditSpool } from './spool.ts'

const POLL_INTERVAL_MS = 1000
const MAX_NAME_CHARS = 100
const MAX_VALUE_CHARS = 256
/** With the limits above, an entry stays below MAX_AUDIT_ENTRY_CHARS even if every character is escaped. */
const MAX_ARGUMENTS = 20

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

/** Records events in the audit log: first on this server's disk, and from there in the replicated store. */
export class AuditRecorder {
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

  /** Delivers the spooled entries, and returns the pause in ms. */
  async poll(): Promise<number> {
    this.denials.flushIfDue(performance.now())
    await this.delivery.deliver()
    const count = this.backlog === 0 ? this.spool.takeDroppedCount() : 0
    if (count > 0) {
      const loss = { action: 'audit spool', result: 'failed', code: 'entries-lost', count } as const
      this.append({ user: 'netq', source: 'system', ...loss })
    }
    return POLL_INTERVAL_MS
  }

  /** Spools the denials that have only been counted so far. */
  close(): void {
    this.denials.flush()
  }

  private append(event: UnstampedEntry, id: string = randomUUID(), time = Date.now()): AuditEntry {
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
      arguments: clipArguments(event.arguments),
      result,
      code: code && clip(code),
      count,
    }
    this.spool.add(entry)
    return entry
  }
}

const clip = (text: string, maxChars = MAX_NAME_CHARS) =>
  toPrintable(text.length > maxChars ? `${text.slice(0, maxChars - 3)}...` : text).toWellFormed()

function clipArguments(args: AuditArguments = {}): AuditArguments {
  const all = Object.entries(args)
  const kept = all
    .slice(0, MAX_ARGUMENTS)
    .map(([name, value]) => [clip(name), typeof value === 'string' ? clip(value, MAX_VALUE_CHARS) : value])
  if (all.length > kept.length) kept.push(['omittedArguments', all.length - kept.length])
  return Object.fromEntries(kept)
}
