import type { RedisReport, ServerReport } from '../../../protocol/cluster/server-report.ts'

/** The delay before a retry is this fraction of the time for which the operation has failed. */
const RETRY_DELAY_FRACTION = 0.25
const MIN_RETRY_DELAY_MS = 5000
const MAX_SYNC_RETRY_DELAY_MS = 300_000
/** A full disk ends the pause as soon as it has space, so this only allows for a wrong disk reading. */
const FULL_DISK_RETRY_DELAY_MS = 30_000
/** Every failed rewrite leaves one more file behind. */
const MAX_REWRITE_RETRY_DELAY_MS = 3_600_000
/** While the data is only in memory, a repaired disk must not stay unused for that long. */
const MAX_URGENT_REWRITE_DELAY_MS = 60_000
/** A replica that waits for a transfer receives a header and a newline per second, which are no attempt. */
const MIN_TRANSFER_BYTES = 1000
/** One lost transfer is ordinary, as when the master restarts. */
const FAILING_AFTER_TRANSFERS = 2

interface FailureStreak {
  readonly since: number
  readonly lastAt: number
}

function isRetryDue({ since, lastAt }: FailureStreak, now: number, maxDelayMs: number): boolean {
  const delayMs = Math.max(MIN_RETRY_DELAY_MS, RETRY_DELAY_FRACTION * (lastAt - since))
  return now - lastAt >= Math.min(maxDelayMs, delayMs)
}

/**
 * Paces the operations of the local Redis that keep failing. Redis repeats a failed full sync immediately,
 * and each attempt makes the master fork. It repeats a failed rewrite only after up to an hour, and reports
 * the failure until then.
 */
export class RedisRetryPacer {
  private readonly now: () => number
  private master: string | undefined
  /** The bytes from the master that are not part of a running transfer. Undefined while the link is up. */
  private settledBytes: number | undefined
  private sync: (FailureStreak & { readonly count: number; readonly lacksSpace: boolean }) | undefined
  private rewrite: FailureStreak | undefined
  private hasLostFiles = false
  /** Set while the disk fails its test and the link is down. A sync then fails without a transfer. */
  private unwritableSince: number | undefined

  /** @param now a monotonic clock in milliseconds */
  constructor(now: () => number) {
    this.now = now
  }

  /** Called once per round. The failures outlive a restart of Redis, which a full disk causes too. */
  observe(
    redis: RedisReport | undefined,
    { unsaved, diskProblem }: Pick<ServerReport, 'unsaved' | 'diskProblem'> = {},
  ): void {
    const now = this.now()
    const isUnwritable = diskProblem !== undefined && !redis?.linkUp && redis?.role !== 'master'
    this.unwritableSince = isUnwritable ? (this.unwritableSince ?? now) : undefined
    if (!redis || redis.loading) return
    const hasLostFiles = unsaved?.needsRewrite === true
    if (hasLostFiles && !this.hasLostFiles) this.rewrite = { since: now, lastAt: Number.NEGATIVE_INFINITY }
    this.hasLostFiles = hasLostFiles
    const needsRewrite = redis.rewriteFailed || hasLostFiles
    this.rewrite = needsRewrite ? (this.rewrite ?? { since: now, lastAt: now }) : undefined
    if (redis.linkUp || redis.follows !== this.master) {
      this.sync = undefined
      this.settledBytes = undefined
    }
    this.master = redis.follows
    if (redis.linkUp || redis.follows === undefined) return
    const settledBytes = (redis.receivedBytes ?? 0) - (redis.syncedBytes ?? 0)
    const lostBytes = settledBytes - (this.settledBytes ?? settledBytes)
    this.settledBytes = settledBytes
    if (lostBytes < MIN_TRANSFER_BYTES) return
    const { since = now, count = 0 } = this.sync ?? {}
    // Redis deletes the partial file, so a disk that is too small for the transfer does not look full.
    const lacksSpace = lostBytes >= (redis.load?.diskFree ?? Number.POSITIVE_INFINITY)
    this.sync = { since, lastAt: now, count: count + 1, lacksSpace }
  }

  /** The reason that full syncs keep failing, as far as it is known. */
  get syncFailure(): RedisReport['syncFailure'] {
    if (!this.sync || this.sync.count < FAILING_AFTER_TRANSFERS) return undefined
    return this.sync.lacksSpace ? 'disk' : 'unknown'
  }

  /** @param isNeeded true if writes wait for this replica */
  shouldPauseSync(isDiskFull: boolean, isNeeded = false): boolean {
    // The pause ends when the disk passes its test. The rare attempts only allow for a wrong test.
    if (this.unwritableSince !== undefined && !isDiskFull)
      return (
        (this.now() - this.unwritableSince) % (MAX_SYNC_RETRY_DELAY_MS + MIN_RETRY_DELAY_MS) <
        MAX_SYNC_RETRY_DELAY_MS
      )
    if (!this.sync) return false
    if (isDiskFull) return this.now() - this.sync.lastAt < FULL_DISK_RETRY_DELAY_MS
    const maxDelayMs = isNeeded ? MIN_RETRY_DELAY_MS : MAX_SYNC_RETRY_DELAY_MS
    return this.syncFailure !== undefined && !isRetryDue(this.sync, this.now(), maxDelayMs)
  }

  get isRewriteDue(): boolean {
    const maxDelayMs = this.hasLostFiles ? MAX_URGENT_REWRITE_DELAY_MS : MAX_REWRITE_RETRY_DELAY_MS
    return this.rewrite !== undefined && isRetryDue(this.rewrite, this.now(), maxDelayMs)
  }

  recordRewrite(): void {
    this.rewrite &&= { ...this.rewrite, lastAt: this.now() }
  }
}
