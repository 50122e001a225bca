import { errorMessage, type Log } from '../log.ts'

/** After a step that failed, in milliseconds. */
const RETRY_DELAY_MS = 1000

/**
 * Does a step again and again until it is stopped. The step resolves to the milliseconds until the next; what
 * it rejects with is logged, the same sentence once. `passed` is called after every step, also after one that
 * failed: most fail because something else does not answer, which a watchdog cannot mend by ending this
 * process.
 */
export class BackgroundLoop {
  private readonly abortController = new AbortController()
  private readonly running: Promise<void>

  constructor(
    name: string,
    log: Log,
    step: (signal: AbortSignal) => Promise<number>,
    afterStep: () => void = () => {},
  ) {
    this.running = this.run(name, log, step, afterStep)
  }

  /** Resolves when the step that is under way has ended; it is told to by its signal. */
  async stop(): Promise<void> {
    this.abortController.abort()
    await this.running
  }

  private async run(
    name: string,
    log: Log,
    step: (signal: AbortSignal) => Promise<number>,
    afterStep: () => void,
  ): Promise<void> {
    const { signal } = this.abortController
    let lastFailure: string | undefined
    while (!signal.aborted) {
      let delayMs = RETRY_DELAY_MS
      try {
        delayMs = await step(signal)
        if (lastFailure !== undefined) log.info(`${name}: recovered`)
        lastFailure = undefined
      } catch (error) {
        const message = errorMessage(error)
        if (message !== lastFailure && !signal.aborted) log.warning(`${name}: ${message}`)
        lastFailure = message
      }
      afterStep()
      await sleep(delayMs, signal)
    }
  }
}

function sleep(ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve()
  return new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer)
      signal.removeEventListener('abort', done)
      resolve()
    }
    const timer = setTimeout(done, ms)
    signal.addEventListener('abort', done)
  })
}
