import { readFileSync } from 'node:fs'
import type { Row, Table } from '../../tables/core/table.ts'

/** Slightly more than two polls of the ntp table. */
const NTP_STATE_TTL_MS = 120_000

/** Derives the heartbeat's NTP sync flag from the ntp table, so that it agrees with `show ntp`. */
export class NtpSyncState {
  private latest: { readonly isSynchronized: boolean; readonly at: number } | undefined

  /** Ignores tables other than ntp. */
  update({ name }: Table, rows: readonly Row[]): void {
    if (name !== 'ntp') return
    const row = rows.find(({ ntpSync }) => ntpSync !== 'unknown')
    this.latest = row && { isSynchronized: row.ntpSync === 'yes', at: performance.now() }
  }

  /** Undefined if no time daemon is installed, it does not respond, or the last poll is two minutes old. */
  get isSynchronized(): boolean | undefined {
    const { latest } = this
    return latest && performance.now() - latest.at < NTP_STATE_TTL_MS ? latest.isSynchronized : undefined
  }
}

/** The last read of /proc/uptime, with the monotonic time and wall-clock offset at that moment. */
let lastRead = { uptime: 0, elapsed: 0, wallClockOffset: Number.NEGATIVE_INFINITY }
/** /proc/uptime is read again when the wall clock and the monotonic clock diverge by more than this. */
const MAX_DRIFT_MS = 100

/**
 * Returns the time since boot, which is never stepped and includes suspend. To avoid a file read per batch,
 * it is extrapolated while the wall clock and the monotonic clock (which stops during suspend) advance
 * together: then there was neither a step nor a suspend.
 */
export function readUptimeMs(): number {
  const elapsed = performance.now()
  const wallClockOffset = Date.now() - elapsed
  if (Math.abs(wallClockOffset - lastRead.wallClockOffset) > MAX_DRIFT_MS) {
    const uptime = Number(readFileSync('/proc/uptime', 'utf8').split(' ')[0]) * 1000
    lastRead = { uptime, elapsed, wallClockOffset }
  }
  return lastRead.uptime + (elapsed - lastRead.elapsed)
}

/** Smaller differences are treated as slewing, not as a step. */
const STEP_THRESHOLD_MS = 2_000

/**
 * A start time expressed in the current wall clock. A timestamp taken at the start would be off by decades on
 * a switch whose clock is set after the agent starts. The value is stable until the clock steps.
 */
export class ClockAdjustedStartTime {
  private readonly elapsedMs: () => number
  private reportedTime = 0

  /** @param elapsedMs returns the time since the start, from a clock that is never stepped */
  constructor(elapsedMs: () => number) {
    this.elapsedMs = elapsedMs
  }

  /** Milliseconds since the Unix epoch. */
  get time(): number {
    const time = Math.round(Date.now() - this.elapsedMs())
    if (Math.abs(time - this.reportedTime) > STEP_THRESHOLD_MS) this.reportedTime = time
    return this.reportedTime
  }
}

/**
 * Timestamps batches, and adjusts spooled ones after a wall-clock step. This is needed because the store
 * corrects a batch by the agent's clock skew at the time of receipt.
 */
export class BatchTimestamper {
  private readonly elapsedMs: () => number
  private readonly onStep: (stepMs: number) => void
  /** Wall-clock time at `elapsedMs` = 0, as of the last detected step. */
  private wallClockOffset: number
  private batchCount = 0
  /** Clock steps, oldest first, each with the number of batches that this process had created before it. */
  private steps: readonly { readonly batchCount: number; readonly stepMs: number }[] = []

  /** @param elapsedMs a clock that is never stepped */
  constructor(onStep: (stepMs: number) => void, elapsedMs: () => number = readUptimeMs) {
    this.onStep = onStep
    this.elapsedMs = elapsedMs
    this.wallClockOffset = Date.now() - elapsedMs()
  }

  detectStep(): void {
    const wallClockOffset = Date.now() - this.elapsedMs()
    const stepMs = Math.round(wallClockOffset - this.wallClockOffset)
    if (Math.abs(stepMs) <= STEP_THRESHOLD_MS) return
    this.wallClockOffset = wallClockOffset
    this.steps = [...this.steps, { batchCount: this.batchCount, stepMs }]
    this.onStep(stepMs)
  }

  /** Counts a new batch and returns its timestamp. */
  next(): number {
    this.detectStep()
    this.batchCount++
    return Date.now()
  }

  /**
   * Adjusts batch timestamps for the steps detected since their creation. Batches from an earlier run of the
   * agent are assumed to use the clock that this run started with.
   * @param first sequence number of the oldest batch that may still be sent
   * @param last sequence number of the newest batch; positions are relative to it because the spool may
   *   renumber
   */
  correctTimes<T extends { readonly seq: number; readonly time: number }>(
    batches: readonly T[],
    { first, last }: { readonly first: number; readonly last: number },
  ): readonly T[] {
    const lastSeqBefore = (step: { readonly batchCount: number }) =>
      last - (this.batchCount - step.batchCount)
    this.steps = this.steps.filter((step) => lastSeqBefore(step) >= first)
    if (this.steps.length === 0) return batches
    return batches.map((batch) => {
      const laterSteps = this.steps.filter((step) => batch.seq <= lastSeqBefore(step))
      const time = laterSteps.reduce((sum, { stepMs }) => sum + stepMs, batch.time)
      return { ...batch, time: Math.max(0, time) }
    })
  }
}
