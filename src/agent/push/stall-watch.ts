import { setTimeout as delay } from 'node:timers/promises'

/** The servers need longer than this to replace a silent master. */
const MIN_STALL_MS = 200
/**
 * A request is stalled after this many times the recent reply time. Otherwise all agents of a busy master
 * would poll the other servers, and add to the load.
 */
const STALL_FACTOR = 3
const MAX_STALL_MS = 2000
/** The recent reply time rises at once, and shrinks by this factor with each faster reply. */
const REPLY_TIME_DECAY = 0.75
const MIN_POLL_INTERVAL_MS = 25
/** The interval grows with the stall, so that a master that is merely slow causes few polls. */
const POLL_INTERVAL_FRACTION = 0.15

/**
 * Watches an agent's requests to the master. A master that loses power or its network never closes the
 * connection, so while a request is stalled, the other servers are asked whether they have replaced it.
 */
export class StallWatch {
  private readonly findSuccessor: (master: string) => Promise<string | undefined>
  private readonly signal: AbortSignal
  private replyMs = 0

  /** @param signal aborted when the agent stops */
  constructor(findSuccessor: StallWatch['findSuccessor'], signal: AbortSignal) {
    this.findSuccessor = findSuccessor
    this.signal = signal
  }

  /** Settles like `request`, or rejects if it stalls and the master is replaced or the agent stops. */
  async waitForReply<T>(request: Promise<T>, master: string): Promise<T> {
    const startedAt = performance.now()
    const { promise: outcome, resolve, reject } = Promise.withResolvers<T>()
    let isSettled = false
    const poll = async () => {
      while (!isSettled && !this.signal.aborted) {
        const successor = await this.findSuccessor(master)
        if (successor !== undefined)
          throw new Error(`it does not respond, and ${successor} is now the master`)
        const intervalMs = (performance.now() - startedAt) * POLL_INTERVAL_FRACTION
        await delay(Math.max(MIN_POLL_INTERVAL_MS, intervalMs), undefined, { ref: false })
      }
      throw new Error('the agent is stopping')
    }
    const stallMs = Math.min(MAX_STALL_MS, Math.max(MIN_STALL_MS, STALL_FACTOR * this.replyMs))
    const timer = setTimeout(() => poll().catch(reject), stallMs)
    request.then(resolve, reject)
    try {
      const reply = await outcome
      this.replyMs = Math.max(performance.now() - startedAt, this.replyMs * REPLY_TIME_DECAY)
      return reply
    } finally {
      isSettled = true
      clearTimeout(timer)
    }
  }
}
