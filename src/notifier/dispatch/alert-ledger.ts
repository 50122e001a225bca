import { createHash } from 'node:crypto'
import type { AlertNotification, StoredAlert } from '../../protocol/alerts/alert.ts'
import { getSeverityRank, type Severity } from '../../protocol/alerts/notifications.ts'
import { formatWording } from '../../protocol/events/alert-event.ts'
import type { Trouble } from './backoff.ts'
import { MAX_MISSED_ALERTS } from './missed-alerts.ts'

/** Bounds the resolutions that wait. The engine bounds the open alerts. */
const MAX_WAITING_RESOLUTIONS = 2000

/** The latest notification of an alert's row that was addressed to this receiver. */
export interface Page extends Omit<AlertNotification, 'recipients' | 'informed'> {
  /** The event ID. It is stored before the first attempt, because a row's times follow the clock's steps. */
  readonly id: string
  readonly filter: string
}

/** What a receiver has accepted about an alert. It is empty before the first page. */
export interface Told {
  readonly count?: number
  readonly severity?: Severity
  /** See `digestWording`. */
  readonly wording?: string
  /** The number of corrections since that page. */
  readonly corrections?: number
  readonly isResolved?: true
}

export interface LedgerEntry {
  /** The outline of the row, which is enough to resolve the alert after the row has left the store. */
  alert: StoredAlert
  page: Page
  told: Told
  /** What each mail recipient that trails the others was told. */
  deferred?: Record<string, Told>
  /** The incidents that a page has opened, or may have, each with that page. */
  incidents?: Record<string, Pick<Page, 'count' | 'severity'>>
}

/** `id` is the event that has failed. A later event of the same alert is not held back by it. */
export type Failure = Trouble & { readonly id: string }

/** The ledger as it is stored. Its keys are alert IDs, except in `failures`. */
export interface StoredLedger {
  readonly entries?: Record<string, LedgerEntry>
  /** The resolved alerts that need nothing more, until their rows are gone. */
  readonly closed?: string[]
  /** By `AlertMessage.key`. */
  readonly failures?: Record<string, Failure>
  readonly omittedCount?: number
  /** Set by the store's migration, in place of everything else: the cursor says what was told. */
  readonly followsCursor?: true
}

/** An event of an alert that will not be sent, and is only recorded. */
export interface SkippedEvent {
  readonly entry: LedgerEntry
  readonly outcome: 'silenced' | 'missed'
  readonly isResolution: boolean
}

export const digestWording = (alert: StoredAlert): string =>
  createHash('sha256').update(formatWording(alert)).digest('base64url').slice(0, 11)

export const isHigher = (a: Severity, b: Severity | undefined): boolean =>
  b !== undefined && getSeverityRank(a) > getSeverityRank(b)

/** Records what one receiver was told of each alert, and which page it should have. It does no I/O. */
export class AlertLedger {
  readonly entries: Map<string, LedgerEntry>
  readonly failures: Map<string, Failure>
  /** The number of missed alerts that were dropped since the last ones were sent. */
  omittedCount: number
  private readonly receiver: string
  private closed: Set<string>

  constructor(receiver: string, { entries = {}, closed, failures = {}, omittedCount = 0 }: StoredLedger) {
    this.receiver = receiver
    this.entries = new Map(Object.entries(entries))
    this.closed = new Set(closed)
    this.failures = new Map(Object.entries(failures))
    this.omittedCount = omittedCount
  }

  serialize(): string {
    return JSON.stringify({
      entries: Object.fromEntries(this.entries),
      closed: [...this.closed],
      failures: Object.fromEntries(this.failures),
      omittedCount: this.omittedCount,
    } satisfies StoredLedger)
  }

  /** Brings the entries up to date with all rows of the store. */
  follow(rows: readonly StoredAlert[], now: number): SkippedEvent[] {
    const skipped = rows.flatMap((row) => this.followRow(row))
    const ids = new Set(rows.map(({ id }) => id))
    for (const [id, entry] of this.entries) {
      if (ids.has(id) || entry.alert.state === 'resolved') continue
      entry.alert = { ...entry.alert, state: 'resolved', resolvedAt: now }
      skipped.push(...this.endSilenced(entry))
    }
    // Only if something else changes, because a row that expires is not worth a write.
    const isChanging = this.entries.values().some(({ alert }) => alert.state === 'resolved')
    if (isChanging || skipped.length > 0) this.closed = this.closed.intersection(ids)
    return [...skipped, ...this.dropOldest()]
  }

  followRow(row: StoredAlert): SkippedEvent[] {
    const { id, notification } = row
    const isResolved = row.state === 'resolved'
    const entry = this.entries.get(id)
    if (!notification || !Object.hasOwn(notification.informed, this.receiver)) {
      // The silence has ended, and the filters now select other receivers.
      if (entry?.page.silenced) this.entries.delete(id)
      return []
    }
    if (isResolved && (entry ? entry.alert.state === 'resolved' : this.closed.has(id))) return []
    const page = entry && !this.isNewPage(notification, entry.page) ? entry.page : this.toPage(row)
    const isSame = page === entry?.page && !isResolved && formatWording(row) === formatWording(entry.alert)
    if (isSame) return []
    const updated: LedgerEntry = { told: {}, ...entry, alert: toOutline(row), page }
    this.entries.set(id, updated)
    const isNewlySilenced = page.silenced && page !== entry?.page
    return [
      ...(isNewlySilenced ? [{ entry: updated, outcome: 'silenced', isResolution: false } as const] : []),
      ...(isResolved ? this.endSilenced(updated) : []),
    ]
  }

  /** Forgets an alert for good. */
  close(id: string): void {
    this.entries.delete(id)
    this.closed.add(id)
  }

  /** Forgets the alerts whose resolutions have reached everybody. */
  closeFinished(): void {
    for (const [id, { told, deferred = {}, incidents = {} }] of this.entries) {
      const isFinished = told.isResolved && Object.keys({ ...deferred, ...incidents }).length === 0
      if (isFinished) this.close(id)
    }
  }

  private isNewPage({ count, severity, recipients }: AlertNotification, page: Page): boolean {
    if (count <= page.count) return false
    // The row has only the latest notification, which may have gone to another receiver after an escalation.
    return page.silenced || Object.hasOwn(recipients, this.receiver) || isHigher(severity, page.severity)
  }

  private toPage({ id, notification }: StoredAlert): Page {
    const { recipients: _, informed, ...page } = notification!
    // The time keeps the IDs of a rebuilt cluster, which numbers its alerts anew, from looking like repeats.
    return { ...page, id: `${page.time}-a${id}.${page.count}`, filter: informed[this.receiver]! }
  }

  private endSilenced(entry: LedgerEntry): SkippedEvent[] {
    if (!entry.page.silenced) return []
    this.close(entry.alert.id)
    return [{ entry, outcome: 'silenced', isResolution: true }]
  }

  private dropOldest(): SkippedEvent[] {
    const resolved = [...this.entries.values()]
      .filter(({ alert }) => alert.state === 'resolved')
      .sort((a, b) => a.alert.resolvedAt! - b.alert.resolvedAt!)
    const isUntold = ({ told }: LedgerEntry) => told.count === undefined
    const missed = resolved.filter(isUntold).slice(0, -MAX_MISSED_ALERTS)
    const unresolved = resolved.filter((entry) => !isUntold(entry)).slice(0, -MAX_WAITING_RESOLUTIONS)
    this.omittedCount += missed.length
    for (const { alert } of [...missed, ...unresolved]) this.close(alert.id)
    return [...missed, ...unresolved].map((entry) => ({
      entry,
      outcome: 'missed',
      isResolution: !isUntold(entry),
    }))
  }
}

function toOutline(row: StoredAlert): StoredAlert {
  const { id, state, severity, hostname, labels, summary, headline, cause, since, resolvedAt } = row
  const conditions = row.conditions.slice(0, 1)
  return {
    ...{ id, state, severity, hostname, summary, since, conditions },
    omitted: row.conditions.length - conditions.length + (row.omitted ?? 0),
    ...(labels && { labels }),
    ...(headline && { headline }),
    ...(cause && { cause }),
    ...(resolvedAt !== undefined && { resolvedAt }),
    ...(row.isAccepted && { isAccepted: true }),
  }
}
