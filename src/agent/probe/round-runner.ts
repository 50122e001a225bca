import { setTimeout as delay } from 'node:timers/promises'
import { runFpingRound } from './fping.ts'
import type { PlannedRound } from './round-planner.ts'

/** After a round that could not run, such as from an address that is being removed. */
const RETRY_DELAY_MS = 2500

/** Runs one round of requests after another, for as long as there is one to run. */
export class RoundRunner {
  /** Resolves once no round is running. */
  finished: Promise<void> = Promise.resolve()
  private readonly plan: (now: number) => PlannedRound | undefined
  private readonly signal: AbortSignal
  private readonly onError: (error: unknown) => void
  private isRunning = false

  constructor(plan: RoundRunner['plan'], signal: AbortSignal, onError: RoundRunner['onError']) {
    this.plan = plan
    this.signal = signal
    this.onError = onError
  }

  wake(): void {
    if (this.isRunning) return
    this.isRunning = true
    this.finished = this.run()
      .catch((error: unknown) => (this.signal.aborted ? undefined : this.onError(error)))
      .finally(() => {
        this.isRunning = false
      })
  }

  private async run(): Promise<void> {
    const { signal } = this
    while (!signal.aborted) {
      const startedAt = performance.now()
      const round = this.plan(startedAt)
      if (!round) return
      const replies = await runFpingRound(round, signal)
      if (replies) round.record(replies, performance.now())
      // fping exits at the last reply, and the next request must keep its distance.
      const remainingMs =
        startedAt + round.count * round.targets.length * round.intervalMs - performance.now()
      await delay(replies ? Math.max(0, remainingMs) : RETRY_DELAY_MS, undefined, { signal })
    }
  }
}
