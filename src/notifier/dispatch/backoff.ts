import { toSettledTime } from '../../base/platform/clock.ts'
import type { ReceiverSender } from './receiver-sender.ts'

const INITIAL_RETRY_MS = 1000
/** Leaves a second to regain the duty, so that attempts are at most 20 s apart. */
const MAX_RETRY_MS = 19_000
/** As long as mail servers keep trying (RFC 5321, section 4.5.4.1). */
const MAX_RETRY_AGE_MS = 5 * 24 * 3_600_000

/** A delivery failure, and when it began in epoch milliseconds. */
export interface Trouble {
  readonly problem: string
  readonly since: number
}

/** True if an alert that has failed since then is given up. */
export const isTooOld = (since: number): boolean => toSettledTime(Date.now()) - since > MAX_RETRY_AGE_MS

export const findOldestTrouble = (troubles: readonly (Trouble | undefined)[]): Trouble | undefined =>
  troubles.filter((trouble) => trouble !== undefined).sort((a, b) => a.since - b.since)[0]

/** Paces this server's retries of one kind of notification. */
export class Backoff {
  failures = 0
  trouble: Trouble | undefined
  private readonly sender: ReceiverSender
  private notBefore = 0

  constructor(sender: ReceiverSender) {
    this.sender = sender
  }

  get remainingMs(): number {
    return Math.max(0, Math.max(this.notBefore, this.sender.waitUntil) - performance.now())
  }

  get isOver(): boolean {
    return this.remainingMs === 0
  }

  get isRetryDue(): boolean {
    return this.failures > 0 && this.isOver
  }

  /** Allows the next attempt now, unless the receiver has asked for a wait. */
  skip(): void {
    this.notBefore = 0
  }

  /** @param startedAt the monotonic time of the attempt, so that a timeout does not add to the wait */
  recordFailure(problem: string, startedAt: number, hasProgress = false): void {
    const { integration, log } = this.sender.deps
    this.failures = hasProgress ? 1 : this.failures + 1
    const waitMs = Math.min(INITIAL_RETRY_MS * 2 ** (this.failures - 1), MAX_RETRY_MS)
    this.notBefore = Math.max(startedAt + waitMs, performance.now() + INITIAL_RETRY_MS)
    if (problem !== this.trouble?.problem) log.warning(`${integration}: ${problem}`)
    this.trouble = { problem, since: this.trouble?.since ?? Date.now() }
  }

  recordSuccess(): void {
    const { integration, log } = this.sender.deps
    if (this.trouble) log.info(`${integration}: accepting notifications again`)
    this.reset()
  }

  /** Called once what has failed needs no further attempt. */
  reset(): void {
    this.failures = 0
    this.notBefore = 0
    this.trouble = undefined
  }
}
