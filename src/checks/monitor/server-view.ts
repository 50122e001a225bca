import type { ClusterView } from '../../protocol/cluster/local-api.ts'

/** Each reading makes cts-auth poll the other servers. */
const READ_INTERVAL_MS = 30_000
const RETRY_INTERVAL_MS = 5000
/** Allows for one reading that fails, as during a restart of cts-auth. */
const MAX_AGE_MS = 60_000

/**
 * Reads the state of the servers for the tests of `check cluster`. No poll waits for it, because cts-auth may
 * hang just when a page is due. Times are in milliseconds on a monotonic clock.
 */
export class ServerView {
  private latest: { readonly view: ClusterView; readonly readAt: number } | undefined
  private isNew = false
  private dueAt = -Infinity

  /** Starts a reading if one is due. Returns true if one has arrived since the last call. */
  refresh(read: () => Promise<ClusterView>, now: number): boolean {
    if (now >= this.dueAt) void this.read(read, now)
    const { isNew } = this
    this.isNew = false
    return isNew
  }

  /** The latest reading, whatever its age. */
  get view(): ClusterView | undefined {
    return this.latest?.view
  }

  isCurrent(now: number): boolean {
    return this.latest !== undefined && now - this.latest.readAt <= MAX_AGE_MS
  }

  private async read(read: () => Promise<ClusterView>, now: number): Promise<void> {
    this.dueAt = Infinity
    const view = await read().catch(() => undefined)
    // A misplaced server lists none, which must not clear the failures of the others.
    const isUsable = view !== undefined && view.servers.length > 0
    this.dueAt = now + (isUsable ? READ_INTERVAL_MS : RETRY_INTERVAL_MS)
    if (!isUsable) return
    this.latest = { view, readAt: now }
    this.isNew = true
  }
}
