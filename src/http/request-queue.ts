/** The server or the client is over a limit. The client may retry after the given delay. */
export class OverloadedError extends Error {
  readonly retryAfterSeconds: number

  constructor(reason: string, retryAfterSeconds = 1) {
    super(`${reason} Retry in ${retryAfterSeconds} s, or use another server.`)
    this.retryAfterSeconds = retryAfterSeconds
  }
}

export interface QueueLimits {
  readonly maxWaiting: number
  /** Requests per client, counted from arrival until the response has been sent. */
  readonly maxPerClient: number
  /** A request that had to wait is rejected if it has no result this long after it arrived. */
  readonly deadlineMs: number
}

export interface QueuedRequest<T, R> {
  /** Called as soon as the request is accepted, whether it runs immediately or has to wait. */
  onAccepted?(): void
  execute(): Promise<T>
  /** Sends the result. The next request executes meanwhile. */
  deliver(result: T): Promise<R>
}

/** Limits how many requests execute at a time. Queues that share the slots take turns. */
export class ExecutionSlots {
  private freeCount: number
  /** One callback per queue with waiters, in round-robin order. It returns false if none is left. */
  private readonly rotation = new Set<() => boolean>()

  constructor(count: number) {
    this.freeCount = count
  }

  tryAcquire(): boolean {
    if (this.freeCount === 0) return false
    this.freeCount--
    return true
  }

  subscribe(wakeNext: () => boolean): void {
    this.rotation.add(wakeNext)
  }

  /** Passes the slot directly to the next waiter, so that a new arrival cannot take it first. */
  release(): void {
    for (const wakeNext of this.rotation) {
      this.rotation.delete(wakeNext)
      if (!wakeNext()) continue
      this.rotation.add(wakeNext)
      return
    }
    this.freeCount++
  }
}

type Waiter = PromiseWithResolvers<void>

/**
 * Holds requests until an execution slot is free, and rejects those over its limits. Waiting clients are
 * served round-robin. An unread response counts against its own client and delays no other.
 */
export class RequestQueue {
  private readonly slots: ExecutionSlots
  private readonly limits: QueueLimits
  /** Map order is the round-robin order. No list is empty. */
  private readonly waitersByClient = new Map<string, Waiter[]>()
  private readonly pendingByClient = new Map<string, number>()

  constructor(slots: ExecutionSlots, limits: QueueLimits) {
    this.slots = slots
    this.limits = limits
  }

  /** Rejects with OverloadedError if the queue is full, or the client's limit or the deadline is reached. */
  async run<T, R>(clientId: string, request: QueuedRequest<T, R>): Promise<R> {
    const pending = this.pendingByClient.get(clientId) ?? 0
    if (pending >= this.limits.maxPerClient)
      throw new OverloadedError('This client has too many pending queries or unread responses.')
    const waiter = this.slots.tryAcquire() ? undefined : this.enqueue(clientId)
    this.pendingByClient.set(clientId, pending + 1)
    try {
      request.onAccepted?.()
      const result = waiter ? this.waitAndExecute(clientId, waiter, request) : this.executeInSlot(request)
      return await request.deliver(await result)
    } finally {
      const remaining = this.pendingByClient.get(clientId)! - 1
      if (remaining > 0) this.pendingByClient.set(clientId, remaining)
      else this.pendingByClient.delete(clientId)
    }
  }

  private async executeInSlot<T>(request: QueuedRequest<T, unknown>): Promise<T> {
    try {
      return await request.execute()
    } finally {
      this.slots.release()
    }
  }

  /** A request that is already executing at its deadline keeps the slot until it ends. */
  private waitAndExecute<T>(
    clientId: string,
    waiter: Waiter,
    request: QueuedRequest<T, unknown>,
  ): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    const { deadlineMs } = this.limits
    const timer = setTimeout(() => {
      this.remove(clientId, waiter)
      reject(
        new OverloadedError(`This server is busy: the queued query timed out after ${deadlineMs / 1000} s.`),
      )
    }, deadlineMs).unref()
    waiter.promise.then(() => this.executeInSlot(request)).then(resolve, reject)
    return promise.finally(() => clearTimeout(timer))
  }

  /**
   * If the queue is full, rejects the newest waiter of the client with the longest backlog, provided that it
   * is longer than this client's would be. Otherwise eight clients could fill the whole queue.
   */
  private enqueue(clientId: string): Waiter {
    const waiters = this.waitersByClient.get(clientId) ?? []
    const backlogs = [...this.waitersByClient.values()]
    if (backlogs.flat().length >= this.limits.maxWaiting) {
      const error = new OverloadedError('The query queue on this server is full.')
      const [longest = []] = backlogs.sort((a, b) => b.length - a.length)
      if (longest.length <= waiters.length + 1) throw error
      longest.pop()!.reject(error)
    }
    const waiter = Promise.withResolvers<void>()
    this.waitersByClient.set(clientId, [...waiters, waiter])
    this.slots.subscribe(this.wakeNext)
    return waiter
  }

  private remove(clientId: string, waiter: Waiter): void {
    const others = this.waitersByClient.get(clientId)?.filter((other) => other !== waiter) ?? []
    if (others.length > 0) this.waitersByClient.set(clientId, others)
    else this.waitersByClient.delete(clientId)
  }

  private readonly wakeNext = (): boolean => {
    const [first] = this.waitersByClient
    if (!first) return false
    const [clientId, [next, ...others]] = first
    this.waitersByClient.delete(clientId)
    if (others.length > 0) this.waitersByClient.set(clientId, others)
    next!.resolve()
    return true
  }
}
