import { withJitter } from './master-search.ts'

const MIN_RETRY_MS = 100
const MAX_RETRY_MS = 10_000
const MIN_FULL_SYNC_INTERVAL_MS = 10_000
const MAX_FULL_SYNC_INTERVAL_MS = 600_000

/**
 * Paces an agent that the store refuses. The agent cannot tell whether a refusal will last, so the delay
 * grows with the time that it has lasted: a master that is still loading its functions costs a moment.
 */
export class RefusalBackoff {
  private refusedSince: number | undefined
  private fullSyncAllowedAt = Number.NEGATIVE_INFINITY
  private fullSyncIntervalMs = 0
  private isFullSyncPending = false

  get isRefused(): boolean {
    return this.refusedSince !== undefined
  }

  /** Returns the delay before the next attempt, in milliseconds. */
  recordRefusal(now = performance.now()): number {
    this.refusedSince ??= now
    return withJitter(Math.min(MAX_RETRY_MS, Math.max(MIN_RETRY_MS, now - this.refusedSince)))
  }

  reset(): void {
    this.refusedSince = undefined
  }

  /** Schedules the full sync that repairs a rejected batch. */
  scheduleFullSync(): void {
    this.isFullSyncPending = true
  }

  get hasScheduledFullSync(): boolean {
    return this.isFullSyncPending
  }

  /** True if the scheduled full sync is due. The interval doubles, because it may be rejected in turn. */
  takeFullSync(now = performance.now()): boolean {
    if (!this.isFullSyncPending || now < this.fullSyncAllowedAt) return false
    const isRepeat = now - this.fullSyncAllowedAt < MAX_FULL_SYNC_INTERVAL_MS
    this.fullSyncIntervalMs = isRepeat
      ? Math.min(MAX_FULL_SYNC_INTERVAL_MS, 2 * this.fullSyncIntervalMs)
      : MIN_FULL_SYNC_INTERVAL_MS
    this.fullSyncAllowedAt = now + this.fullSyncIntervalMs
    this.isFullSyncPending = false
    return true
  }
}
