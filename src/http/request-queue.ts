import type { ShowRequest } from '../model/protocol/local-api.ts'
import { classifyQuery } from '../model/queries/specs.ts'
import type { QueryClass } from '../tables/core/table.ts'

/** Too much is asked; whoever asks may do so again after this many seconds. */
export class OverloadedError extends Error {
  readonly retryAfterSeconds: number

  constructor(reason: string, retryAfterSeconds: number) {
    super(`${reason} Retry in ${retryAfterSeconds} s, or use another server.`)
    this.retryAfterSeconds = retryAfterSeconds
  }
}

export interface QueueLimits {
  /** Answers that are made at a time, and questions that wait for that. */
  readonly maxRunning: number
  readonly maxWaiting: number
  /** Questions of one who asks, from when they come until their answers are sent. */
  readonly maxPerClient: number
}

/** Questions of the past, and SQL, take longest. */
const SLOW_QUERY_LIMITS = { maxWaiting: 20, maxPerClient: 4 }

/**
 * A gate for each lane of questions. What may take long is answered by threads, one at a time
 * (query/service/worker-client.ts): a second one at work there would only be in the way of who has the next turn.
 */
export class QueryQueues {
  private readonly queues: Readonly<Record<QueryClass, RequestQueue>>

  constructor(liveLimits: QueueLimits) {
    this.queues = {
      now: new RequestQueue(liveLimits),
      compared: new RequestQueue({ ...liveLimits, maxRunning: 1 }),
      past: new RequestQueue({ ...SLOW_QUERY_LIMITS, maxRunning: 1 }),
      queried: new RequestQueue({ ...SLOW_QUERY_LIMITS, maxRunning: 1 }),
    }
  }

  of(request: ShowRequest): RequestQueue {
    return this.queues[classifyQuery(request)]
  }
}

/**
 * Lets a few answers be made at a time, and some more questions wait for that; the others are refused. Who
 * has many of them waits behind who has few: each has its turn. An answer that nobody reads counts against
 * who asked, and holds up nobody else.
 */
export class RequestQueue {
  private readonly limits: QueueLimits
  /** By who asks, in the order of their turns. */
  private readonly waitersByClient = new Map<string, PromiseWithResolvers<void>[]>()
  private readonly pendingByClient = new Map<string, number>()
  private waitingCount = 0
  private runningCount = 0

  constructor(limits: QueueLimits) {
    this.limits = limits
  }

  /**
   * Rejects with TooMany if too many wait already, or `who` has asked too much.
   * @param clientId an address, or a name
   * @param deliver sends what was made; the next one is made meanwhile
   */
  async run<T>(
    clientId: string,
    execute: () => Promise<T>,
    deliver: (result: T) => Promise<void>,
  ): Promise<void> {
    const pending = this.pendingByClient.get(clientId) ?? 0
    if (pending >= this.limits.maxPerClient)
      throw new OverloadedError('This client has too many pending queries or unread responses.', 1)
    this.pendingByClient.set(clientId, pending + 1)
    try {
      await deliver(await this.executeInTurn(clientId, execute))
    } finally {
      const remaining = this.pendingByClient.get(clientId)! - 1
      if (remaining > 0) this.pendingByClient.set(clientId, remaining)
      else this.pendingByClient.delete(clientId)
    }
  }

  private async executeInTurn<T>(clientId: string, execute: () => Promise<T>): Promise<T> {
    if (this.runningCount < this.limits.maxRunning) this.runningCount++
    else await this.waitForSlot(clientId)
    try {
      return await execute()
    } finally {
      this.releaseSlot()
    }
  }

  private waitForSlot(clientId: string): Promise<void> {
    const waiters = this.waitersByClient.get(clientId) ?? []
    if (this.waitingCount >= this.limits.maxWaiting && !this.shedLongestBacklog(waiters.length + 1))
      throw createQueueFullError()
    const waiter = Promise.withResolvers<void>()
    waiters.push(waiter)
    this.waitersByClient.set(clientId, waiters)
    this.waitingCount++
    return waiter.promise
  }

  /**
   * Refuses the last question of who has most that wait, if those are more than so many: eight addresses
   * could have all the places for that.
   */
  private shedLongestBacklog(minLength: number): boolean {
    const [longest] = [...this.waitersByClient.values()].sort((a, b) => b.length - a.length)
    if (!longest || longest.length <= minLength) return false
    longest.pop()!.reject(createQueueFullError())
    this.waitingCount--
    return true
  }

  /** The place of one that is done is handed on: nobody who comes meanwhile takes it. */
  private releaseSlot(): void {
    const [first] = this.waitersByClient
    if (!first) {
      this.runningCount--
      return
    }
    const [clientId, waiters] = first
    const next = waiters.shift()!
    this.waitingCount--
    this.waitersByClient.delete(clientId)
    if (waiters.length > 0) this.waitersByClient.set(clientId, waiters)
    next.resolve()
  }
}

const createQueueFullError = () => new OverloadedError('The query queue on this server is full.', 1)
