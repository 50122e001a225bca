import type { StoredAlert } from '../protocol/alerts/alert.ts'
import { BATCH_MS } from '../protocol/alerts/timing.ts'

/** An alert's start and end need this many writes in a row. */
const BURST_WRITES = 10
const MAX_DEBT_MS = BURST_WRITES * BATCH_MS
/** A change of these pages, or decides about the next page. An unchanged one keeps its identity. */
const URGENT_FIELDS = [
  'notification',
  'severity',
  'clearedAt',
  'lostNodeCount',
  'filteredFlows',
  'filteredLosses',
] as const

/**
 * Each write logs the whole row of an alert. So one whose session fails every second is written about twice
 * a minute.
 */
export class WriteBudget {
  /** For each firing alert, the time by which its recent writes are paid off. */
  private readonly paidOffAt = new Map<string, number>()

  /** Returns true if the change of a row is to be written now, and charges the alert for it. */
  admit(stored: StoredAlert, updated: StoredAlert, now: number): boolean {
    const debtMs = Math.max(0, (this.paidOffAt.get(stored.id) ?? now) - now)
    const isUrgent = URGENT_FIELDS.some((field) => updated[field] !== stored[field])
    if (!isUrgent && debtMs >= MAX_DEBT_MS) return false
    this.paidOffAt.set(stored.id, now + Math.min(debtMs, MAX_DEBT_MS) + BATCH_MS)
    return true
  }

  forget(id: string): void {
    this.paidOffAt.delete(id)
  }

  clear(): void {
    this.paidOffAt.clear()
  }
}
