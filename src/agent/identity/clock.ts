import { readFileSync } from 'node:fs'
import type { Row, Table } from '../../tables/core/table.ts'

/** Two readings of the table of clocks and some more: what was read before that is not said of now. */
const VALID_MS = 120_000

/**
 * Whether this node's clock is synchronised, from what the agent reads for `show ntp` anyway: both say the
 * same.
 */
export class NtpSyncState {
  private known: { readonly isSynchronized: boolean; readonly at: number } | undefined

  /** A reading of any table. */
  update({ name }: Table, rows: readonly Row[]): void {
    if (name !== 'ntp') return
    const [row] = rows
    this.known = row && { isSynchronized: row.ntpSync === 'yes', at: performance.now() }
  }

  /** Undefined where no time daemon is installed, and where it has not been read for two minutes. */
  get isSynchronized(): boolean | undefined {
    const { known } = this
    return known && performance.now() - known.at < VALID_MS ? known.isSynchronized : undefined
  }
}

/** The clock of the boot as it was read last, and what the two clocks that cost nothing said then. */
let lastRead = { uptime: 0, elapsed: 0, zero: Number.NEGATIVE_INFINITY }
/**
 * How far the time of day and the elapsed time may part, in milliseconds, before the clock of the boot is
 * read again.
 */
const PARTED_MS = 100

/**
 * Milliseconds since the machine was booted, by a clock that is never set and goes on while the machine
 * sleeps. It is a file, which is not read for every batch: as long as the time of day goes on like the
 * elapsed time, which stands while the machine sleeps, neither was it set nor did the machine sleep.
 */
export function readUptimeMs(): number {
  const elapsed = performance.now()
  const zero = Date.now() - elapsed
  if (Math.abs(zero - lastRead.zero) > PARTED_MS) {
    const uptime = Number(readFileSync('/proc/uptime', 'utf8').split(' ')[0]) * 1000
    lastRead = { uptime, elapsed, zero }
  }
  return lastRead.uptime + (elapsed - lastRead.elapsed)
}

/** Clocks are slewed all the time; only a step is worth another time. */
const SAME_MS = 2_000

/**
 * When something began, in the time of now: what was noted then is wrong by decades on a switch whose clock
 * was set after its agent was started. It stays the same to the millisecond until the clock steps.
 */
export class StartTime {
  private readonly elapsedMs: () => number
  private told = 0

  /** @param elapsedMs how long ago it began, by a clock that is never set */
  constructor(elapsedMs: () => number) {
    this.elapsedMs = elapsedMs
  }

  /** Milliseconds since the epoch. */
  get time(): number {
    const time = Math.round(Date.now() - this.elapsedMs())
    if (Math.abs(time - this.told) > SAME_MS) this.told = time
    return this.told
  }
}

/**
 * The times of batches that wait in the spool, by the clock of now: the clock may have been set since they
 * were made, and the store corrects what it takes by how wrong the clock is when it takes it.
 */
export class BatchClock {
  private readonly elapsedMs: () => number
  private readonly onSet: (by: number) => void
  /** The time of day when `elapsedMs` was 0, as of the last look. */
  private zero: number
  private made = 0
  /** By how much the clock was set after so many batches of this life were made, the oldest first. */
  private steps: readonly { readonly made: number; readonly by: number }[] = []

  /**
   * @param onSet told of it when the clock was set, and by how many milliseconds
   * @param elapsedMs a clock that is never set
   */
  constructor(onSet: (by: number) => void, elapsedMs: () => number = readUptimeMs) {
    this.onSet = onSet
    this.elapsedMs = elapsedMs
    this.zero = Date.now() - elapsedMs()
  }

  /** Notices whether the clock was set since the last look. */
  detectStep(): void {
    const zero = Date.now() - this.elapsedMs()
    const by = Math.round(zero - this.zero)
    if (Math.abs(by) <= SAME_MS) return
    this.zero = zero
    this.steps = [...this.steps, { made: this.made, by }]
    this.onSet(by)
  }

  /** A batch is made now, and gets this time. */
  next(): number {
    this.detectStep()
    this.made++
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
    const upTo = (step: { readonly made: number }) => last - (this.made - step.made)
    this.steps = this.steps.filter((step) => upTo(step) >= first)
    if (this.steps.length === 0) return batches
    return batches.map((batch) => {
      const later = this.steps.filter((step) => batch.seq <= upTo(step))
      return {
        ...batch,
        time: Math.max(
          0,
          later.reduce((time, { by }) => time + by, batch.time),
        ),
      }
    })
  }
}
