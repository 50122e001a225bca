import { readFileSync } from 'node:fs'
import type { Row, Table } from '../../tables/core/table.ts'

/** Two readings of the table of clocks and some more: what was read before that is not said of now. */
const NTP_STATE_TTL_MS = 120_000

/**
 * Whether this node's clock is synchronised, from what the agent reads for `show ntp` anyway: both say the
 * same.
 */
export class NtpSyncState {
  private latest: { readonly isSynchronized: boolean; readonly at: number } | undefined

  /** A reading of any table. */
  update({ name }: Table, rows: readonly Row[]): void {
    if (name !== 'ntp') return
    const [row] = rows
    this.latest = row && { isSynchronized: row.ntpSync === 'yes', at: performance.now() }
  }

  /** Undefined where no time daemon is installed, and where it has not been read for two minutes. */
  get isSynchronized(): boolean | undefined {
    const { latest } = this
    return latest && performance.now() - latest.at < NTP_STATE_TTL_MS ? latest.isSynchronized : undefined
  }
}

/** The clock of the boot as it was read last, and what the two clocks that cost nothing said then. */
let lastRead = { uptime: 0, elapsed: 0, zero: Number.NEGATIVE_INFINITY }
/**
 * How far the time of day and the elapsed time may part, in milliseconds, before the clock of the boot is
 * read again.
 */
const MAX_DRIFT_MS = 100

/**
 * Milliseconds since the machine was booted, by a clock that is never set and goes on while the machine
 * sleeps. It is a file, which is not read for every batch: as long as the time of day goes on like the
 * elapsed time, which stands while the machine sleeps, neither was it set nor did the machine sleep.
 */
export function readUptimeMs(): number {
  const elapsed = performance.now()
  const wallClockOffset = Date.now() - elapsed
  if (Math.abs(wallClockOffset - lastRead.zero) > MAX_DRIFT_MS) {
    const uptime = Number(readFileSync('/proc/uptime', 'utf8').split(' ')[0]) * 1000
    lastRead = { uptime, elapsed, zero: wallClockOffset }
  }
  return lastRead.uptime + (elapsed - lastRead.elapsed)
}

/** Clocks are slewed all the time; only a step is worth another time. */
const STEP_THRESHOLD_MS = 2_000

/**
 * When something began, in the time of now: what was noted then is wrong by decades on a switch whose clock
 * was set after its agent was started. It stays the same to the millisecond until the clock steps.
 */
export class StartTime {
  private readonly elapsedMs: () => number
  private reportedTime = 0

  /** @param elapsedMs how long ago it began, by a clock that is never set */
  constructor(elapsedMs: () => number) {
    this.elapsedMs = elapsedMs
  }

  /** Milliseconds since the epoch. */
  get time(): number {
    const time = Math.round(Date.now() - this.elapsedMs())
    if (Math.abs(time - this.reportedTime) > STEP_THRESHOLD_MS) this.reportedTime = time
    return this.reportedTime
  }
}

/**
 * The times of batches that wait in the spool, by the clock of now: the clock may have been set since they
 * were made, and the store corrects what it takes by how wrong the clock is when it takes it.
 */
export class BatchClock {
  private readonly elapsedMs: () => number
  private readonly onStep: (stepMs: number) => void
  /** The time of day when `elapsedMs` was 0, as of the last look. */
  private wallClockOffset: number
  private batchCount = 0
  /** By how much the clock was set after so many batches of this life were made, the oldest first. */
  private steps: readonly { readonly batchCount: number; readonly stepMs: number }[] = []

  /**
   * @param onStep told of it when the clock was set, and by how many milliseconds
   * @param elapsedMs a clock that is never set
   */
  constructor(onStep: (stepMs: number) => void, elapsedMs: () => number = readUptimeMs) {
    this.onStep = onStep
    this.elapsedMs = elapsedMs
    this.wallClockOffset = Date.now() - elapsedMs()
  }

  /** Notices whether the clock was set since the last look. */
  detectStep(): void {
    const wallClockOffset = Date.now() - this.elapsedMs()
    const stepMs = Math.round(wallClockOffset - this.wallClockOffset)
    if (Math.abs(stepMs) <= STEP_THRESHOLD_MS) return
    this.wallClockOffset = wallClockOffset
    this.steps = [...this.steps, { batchCount: this.batchCount, stepMs }]
    this.onStep(stepMs)
  }

  /** A batch is made now, and gets this time. */
  next(): number {
    this.detectStep()
    this.batchCount++
    return Date.now()
  }

  /**
   * The batches with the times that the clock of the last look would have given them. Those of an earlier
   * life of the agent are taken to be by the clock with which this one began.
   * @param first number of the oldest batch that may still be sent
   * @param last number of the newest batch; counted from it, as the spool may have numbered all again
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
      return {
        ...batch,
        time: Math.max(
          0,
          laterSteps.reduce((time, { stepMs }) => time + stepMs, batch.time),
        ),
      }
    })
  }
}
