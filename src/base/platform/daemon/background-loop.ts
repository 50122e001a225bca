import { addAbortListener } from 'node:events'
import { describeError, type Logger } from '../log.ts'
import type { Trigger } from './trigger.ts'

const RETRY_DELAY_MS = 1000
/** Every loop with a trigger also runs this often, so that a lost wake-up only delays a change. */
export const SWEEP_INTERVAL_MS = 30_000

/** Resolves to the milliseconds until its next deadline, or to Infinity if only a trigger can bring work. */
export type LoopStep = (signal: AbortSignal) => Promise<number>

export interface LoopOptions {
  /** Each of them ends the sleep. One that fires during a step causes another step. */
  readonly triggers?: readonly Trigger[]
  /** A trigger waits this long after the previous step, so that many changes are handled together. */
  readonly minPauseMs?: number
  /** Also runs after a failure, which mostly comes from a dependency that no watchdog restart would fix. */
  readonly afterStep?: () => void
}

/** All loops of a process sweep at the same instant, which wakes it once. */
const findNextSweep = (now: number): number => (Math.floor(now / SWEEP_INTERVAL_MS) + 1) * SWEEP_INTERVAL_MS

/**
 * Repeats a step until stopped, and sleeps in between until the step's deadline or a trigger. Consecutive
 * identical failures are logged once.
 */
export class BackgroundLoop {
  private readonly abortController = new AbortController()
  private readonly options: LoopOptions
  private readonly running: Promise<void>
  private isWoken = false
  /** Set during a sleep. Plans its end again. */
  private reschedule: (() => void) | undefined

  constructor(name: string, log: Logger, step: LoopStep, options: LoopOptions = {}) {
    this.options = options
    const subscriptions = (options.triggers ?? []).map((trigger) => trigger.subscribe(() => this.wake()))
    this.running = this.run(name, log, step).finally(() => {
      for (const unsubscribe of subscriptions) unsubscribe()
    })
  }

  /** Aborts the current step through its signal and waits for it to finish. */
  async stop(): Promise<void> {
    this.abortController.abort()
    this.reschedule?.()
    await this.running
  }

  private wake(): void {
    if (this.isWoken) return
    this.isWoken = true
    this.reschedule?.()
  }

  private async run(name: string, log: Logger, step: LoopStep): Promise<void> {
    const { signal } = this.abortController
    const { triggers = [], afterStep } = this.options
    let lastFailure: string | undefined
    while (!signal.aborted) {
      let delayMs = RETRY_DELAY_MS
      this.isWoken = false
      try {
        if (triggers.length > 0) await Promise.all(triggers.map((trigger) => trigger.arm?.()))
        delayMs = await step(signal)
        if (lastFailure !== undefined) log.info(`${name}: recovered`)
        lastFailure = undefined
      } catch (error) {
        const message = describeError(error)
        if (message !== lastFailure && !signal.aborted) log.warning(`${name}: ${message}`)
        lastFailure = message
      }
      afterStep?.()
      await this.sleep(delayMs)
    }
  }

  private async sleep(delayMs: number): Promise<void> {
    const { triggers, minPauseMs = 0 } = this.options
    const startedAt = performance.now()
    // A timer can fire a millisecond early, which must not cause a second sweep.
    const sweepAt = triggers || delayMs === Infinity ? findNextSweep(startedAt + 10) : Infinity
    const deadline = Math.min(startedAt + delayMs, sweepAt)
    const { promise, resolve } = Promise.withResolvers<void>()
    let timer: NodeJS.Timeout | undefined
    this.reschedule = () => {
      clearTimeout(timer)
      if (this.abortController.signal.aborted) return resolve()
      const endsAt = this.isWoken ? Math.min(deadline, startedAt + minPauseMs) : deadline
      timer = setTimeout(resolve, Math.max(0, Math.ceil(endsAt - performance.now())))
    }
    this.reschedule()
    await promise
    this.reschedule = undefined
  }
}

/**
 * Evaluates a condition now and whenever a trigger fires, until it holds. Resolves to false if the signal
 * aborts first.
 */
export async function waitForCondition(
  name: string,
  log: Logger,
  holds: () => boolean | Promise<boolean>,
  { signal, ...options }: LoopOptions & { readonly signal?: AbortSignal },
): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>()
  using _ = signal && addAbortListener(signal, () => resolve(false))
  const step = async () => {
    if (await holds()) resolve(true)
    return Infinity
  }
  const loop = new BackgroundLoop(name, log, step, options)
  return await promise.finally(() => loop.stop())
}

/** Waits for work that cannot be canceled. Resolves to undefined as soon as the signal aborts. */
export async function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  const { promise, resolve } = Promise.withResolvers<undefined>()
  using _ = addAbortListener(signal, () => resolve(undefined))
  return await Promise.race([work, promise])
}
