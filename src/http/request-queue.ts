import type { ShowRequest } from '../model/protocol/local-api.ts'
import { classifyQuery } from '../model/queries/specs.ts'
import type { QueryClass } from '../tables/core/table.ts'

/** The server or the client is over a limit. The client may retry after the given delay. */
export class OverloadedError extends Error {
  readonly retryAfterSeconds: number

  constructor(reason: string, retryAfterSeconds: number) {
    super(`${reason} Retry in ${retryAfterSeconds} s, or use another server.`)
    this.retryAfterSeconds = retryAfterSeconds
  }
}

export interface QueueLimits {
  /** Requests that execute concurrently, and requests that may wait. */
  readonly maxRunning: number
  readonly maxWaiting: number
  /** Requests per client, counted from arrival until the response has been sent. */
  readonly maxPerClient: number
}

/** History and SQL queries take longest. */
const SLOW_QUERY_LIMITS = { maxWaiting: 20, maxPerClient: 4 }

/** One queue per query class. */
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
 * Limits how many requests execute and wait, and rejects the rest. Waiting clients are served round-robin. An
 * unread response counts against its own client and delays no other.
 */
export class RequestQueue {
  private readonly limits: QueueLimits
  /** Map order is the round-robin order. */
  private readonly waitersByClient = new Map<string, PromiseWithResolvers<void>[]>()
  private readonly pendingByClient = new Map<string, number>()
  private waitingCount = 0
  private runningCount = 0

  constructor(limits: QueueLimits) {
    this.limits = limits
  }

  /**
   * Rejects with OverloadedError if the queue is full or the client is over its limit.
   * @param deliver sends the result; the next request executes meanwhile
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
   * Makes room by rejecting the newest waiter of the client with the longest backlog, if that exceeds
   * `minLength`. Otherwise eight clients could fill the whole queue.
   */
  private shedLongestBacklog(minLength: number): boolean {
    const [longest] = [...this.waitersByClient.values()].sort((a, b) => b.length - a.length)
    if (!longest || longest.length <= minLength) return false
    longest.pop()!.reject(createQueueFullError())
    this.waitingCount--
    return true
  }

  /** Passes the slot directly to the next waiter, so that a new arrival cannot take it first. */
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
