import { errorMessage, type Logger } from '../../base/platform/log.ts'
import type { ServerReport, UnsavedData } from '../../protocol/cluster/server-report.ts'
import { AofFlushError, type FlushFailureKind } from '../../store/aof/flush-error.ts'

/** A busy disk can delay flushes for seconds. Only a longer delay is reported. */
const STALL_GRACE_MS = 10_000
/** From then on an operator must act. */
const LASTING_FAILURE_MS = 20_000
/** Rewriting a gigabyte takes about 10 s. */
const LASTING_REWRITE_MS = 600_000
/** A longer gap between two reports is a pause of this process, which says nothing about the disk. */
const MAX_REPORT_GAP_MS = 2200
/** The master asks for a flush at least this often, even while it waits for a silent server. */
const MAX_FLUSH_GAP_MS = 7000

interface Failure {
  readonly kind: FlushFailureKind
  readonly problem: string
}

const HANGING_FLUSH: Failure = { kind: 'stalled', problem: 'the disk does not respond' }

/** Turns the outcomes of flushes into a report of data that is in memory, but not on disk. */
export class UnsavedDataTracker {
  private readonly log: Pick<Logger, 'info' | 'warning'>
  private readonly now: () => number
  private failure: Failure | undefined
  private failedAt = 0
  private unsavedMs = 0
  private runningFlushes = 0
  /** On the master: why flushes fail on the other servers, although they report nothing. */
  private peerProblem: string | undefined
  private peerProblemMs = 0
  private observedAt: number
  private loggedProblem: string | undefined

  /** @param now a monotonic clock in milliseconds */
  constructor(log: Pick<Logger, 'info' | 'warning'>, now: () => number) {
    this.log = log
    this.now = now
    this.observedAt = now()
  }

  get isFlushing(): boolean {
    return this.runningFlushes > 0
  }

  /**
   * Runs a flush of the local files, and passes its outcome on.
   * @param isReadOnly it only verifies them, so its success does not refute a recent failure to write
   */
  async track(flush: () => Promise<void>, isReadOnly = false): Promise<void> {
    this.runningFlushes++
    try {
      await flush()
      const hasWriteFailed = this.failure?.kind === 'stalled' || this.failure?.kind === 'failed'
      if (!isReadOnly || !hasWriteFailed || this.now() - this.failedAt > MAX_FLUSH_GAP_MS) this.clear()
    } catch (error) {
      const kind = error instanceof AofFlushError ? error.kind : 'stalled'
      // Lost files stay lost, whatever else fails before they are rewritten.
      const isNews = kind === 'lost' || (kind !== 'behind' && this.failure?.kind !== 'lost')
      if (isNews) {
        this.failure = { kind, problem: errorMessage(error) }
        this.failedAt = this.now()
      }
      throw error
    } finally {
      this.runningFlushes--
      if (!this.failure && !this.isFlushing) this.clear()
    }
  }

  setPeerProblem(problem: string | undefined): void {
    this.peerProblem = problem
    if (problem === undefined) this.peerProblemMs = 0
  }

  /** Call it for each report. @returns what to add to it */
  observe({ redis, redisProblem }: Pick<ServerReport, 'redis' | 'redisProblem'>): UnsavedData | undefined {
    const elapsedMs = Math.min(MAX_REPORT_GAP_MS, this.now() - this.observedAt)
    this.observedAt = this.now()
    // The memory of such a Redis holds nothing that its files lack.
    const holdsNothing = redis ? redis.loading || redis.syncFailed : redisProblem === undefined
    if (holdsNothing) this.clear()
    if (holdsNothing || !redis) return undefined
    if (this.failure || this.isFlushing) this.unsavedMs += elapsedMs
    if (this.peerProblem !== undefined) this.peerProblemMs += elapsedMs
    const unsaved = this.describe(redis.rewriteFailed === true)
    if (unsaved?.problem !== this.loggedProblem) {
      if (unsaved) this.log.warning(`the Redis data is not on disk: ${unsaved.problem}`)
      else this.log.info('the Redis data is on disk again')
    }
    this.loggedProblem = unsaved?.problem
    return unsaved
  }

  private describe(hasRewriteFailed: boolean): UnsavedData | undefined {
    const { kind, problem } = this.failure ?? HANGING_FLUSH
    if (kind === 'stalled' && this.unsavedMs < STALL_GRACE_MS)
      return this.peerProblemMs < LASTING_FAILURE_MS
        ? undefined
        : { problem: this.peerProblem!, isLasting: true }
    const lastingMs = kind === 'rewriting' && !hasRewriteFailed ? LASTING_REWRITE_MS : LASTING_FAILURE_MS
    return {
      problem,
      ...(kind === 'lost' && { needsRewrite: true }),
      ...(this.unsavedMs >= lastingMs && { isLasting: true }),
    }
  }

  private clear(): void {
    this.failure = undefined
    this.unsavedMs = 0
  }
}
