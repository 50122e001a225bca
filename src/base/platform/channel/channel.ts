/**
 * Why a channel ended:
 * - `timeout`, `memory`: the other side exceeded a limit
 * - `invalid`: it sent a message that is malformed or too long
 * - `crash`: it threw an exception or could not be started; the error's `cause` has the details
 * - `exit`: it ended by itself, or a signal killed it
 * - `closed`: this side closed the channel, or another call caused its end
 */
export type ChannelFailure = 'timeout' | 'memory' | 'invalid' | 'crash' | 'exit' | 'closed'

export class ChannelError extends Error {
  readonly failure: ChannelFailure

  constructor(failure: ChannelFailure, cause?: unknown) {
    super(`the channel to a thread or child process ended: ${failure}`, { cause })
    this.failure = failure
  }
}

/**
 * Matches the messages of a worker thread or child process with the calls that wait for them. Blocking work
 * cannot be interrupted, so any failure kills the other side and ends the channel for good.
 */
export abstract class Channel<Received> {
  /** Set once the channel has ended. */
  endError: ChannelError | undefined
  /** Called when the channel ends. `wasIdle` is true if no call was waiting, so that none gets the error. */
  onEnd: ((error: ChannelError, wasIdle: boolean) => void) | undefined
  private readonly waiters = new Map<number, PromiseWithResolvers<Received>>()
  private killed: Promise<unknown> | undefined

  get isIdle(): boolean {
    return this.waiters.size === 0
  }

  /** Kills the other side, and resolves when it is gone. Waiting calls reject with this failure. */
  async close(failure: ChannelFailure = 'closed'): Promise<void> {
    this.end(new ChannelError(failure))
    await this.killed
  }

  protected abstract kill(): Promise<unknown>

  /** Waits for the message with this ID. Rejects with ChannelError. */
  protected async waitFor(id: number, timeoutMs: number | undefined): Promise<Received> {
    if (this.endError) throw this.endError
    const waiter = Promise.withResolvers<Received>()
    this.waiters.set(id, waiter)
    const timeOut = () => this.end(new ChannelError('timeout'), id)
    const timer = timeoutMs === undefined ? undefined : setTimeout(timeOut, timeoutMs).unref()
    try {
      return await waiter.promise
    } finally {
      clearTimeout(timer)
    }
  }

  protected isWaitingFor(id: number): boolean {
    return this.waiters.has(id)
  }

  /** Returns false if no call waits for this ID. */
  protected deliver(id: number, message: Received): boolean {
    this.waiters.get(id)?.resolve(message)
    return this.waiters.delete(id)
  }

  /** Gives the error to the call that caused it, or else to the oldest. The other calls get `closed`. */
  protected end(error: ChannelError, culpritId = this.waiters.keys().next().value): void {
    if (this.endError) return
    const wasIdle = this.isIdle
    this.endError = error
    this.killed = this.kill()
    for (const [id, { reject }] of this.waiters) reject(id === culpritId ? error : new ChannelError('closed'))
    this.waiters.clear()
    this.onEnd?.(error, wasIdle)
  }
}
