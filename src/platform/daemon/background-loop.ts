import { addAbortListener } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import { describeError, type Logger } from '../log.ts'

const RETRY_DELAY_MS = 1000

type Step = (signal: AbortSignal) => Promise<number>

/**
 * Repeats a step until stopped. The step resolves to the delay in milliseconds before the next one.
 * Consecutive identical failures are logged once. `afterStep` also runs after a failure: most failures come
 * from an unavailable dependency, which a watchdog restart would not fix.
 */
export class BackgroundLoop {
  private readonly abortController = new AbortController()
  private readonly running: Promise<void>

  constructor(name: string, log: Logger, step: Step, afterStep: () => void = () => {}) {
    this.running = this.run(name, log, step, afterStep)
  }

  /** Aborts the current step through its signal and waits for it to finish. */
  async stop(): Promise<void> {
    this.abortController.abort()
    await this.running
  }

  private async run(name: string, log: Logger, step: Step, afterStep: () => void): Promise<void> {
    const { signal } = this.abortController
    let lastFailure: string | undefined
    while (!signal.aborted) {
      let delayMs = RETRY_DELAY_MS
      try {
        delayMs = await step(signal)
        if (lastFailure !== undefined) log.info(`${name}: recovered`)
        lastFailure = undefined
      } catch (error) {
        const message = describeError(error)
        if (message !== lastFailure && !signal.aborted) log.warning(`${name}: ${message}`)
        lastFailure = message
      }
      afterStep()
      await delay(delayMs, undefined, { signal }).catch(() => {})
    }
  }
}

/** Waits for work that cannot be canceled. Resolves to undefined as soon as the signal aborts. */
export async function untilAborted<T>(work: Promise<T>, signal: AbortSignal): Promise<T | undefined> {
  const { promise, resolve } = Promise.withResolvers<undefined>()
  using _ = addAbortListener(signal, () => resolve(undefined))
  return await Promise.race([work, promise])
}
