import type { ShowRequest } from '../model/protocol/local-api.ts'
import { classifyQuery } from '../model/queries/specs.ts'
import type { QueryClass } from '../tables/core/table.ts'

/** Too much is asked; whoever asks may do so again after this many seconds. */
export class OverloadedError extends Error {
  readonly retryAfterSeconds: number

  constructor(why: string, seconds: number) {
    super(`${why} Retry in ${seconds} s, or use another server.`)
    this.retryAfterSeconds = seconds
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
const PAST = { maxWaiting: 20, maxPerClient: 4 }

/**
 * A gate for each lane of questions. What may take long is answered by threads, one at a time
 * (query/service/worker-client.ts): a second one at work there would only be in the way of who has the next turn.
 */
export class QueryQueues {
  private readonly gates: Readonly<Record<QueryClass, RequestQueue>>

  constructor(now: QueueLimits) {
    this.gates = {
      now: new RequestQueue(now),
      compared: new RequestQueue({ ...now, maxRunning: 1 }),
      past: new RequestQueue({ ...PAST, maxRunning: 1 }),
      queried: new RequestQueue({ ...PAST, maxRunning: 1 }),
    }
  }

  of(asked: ShowRequest): RequestQueue {
    return this.gates[classifyQuery(asked)]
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
  private readonly queues = new Map<string, PromiseWithResolvers<void>[]>()
  private readonly asked = new Map<string, number>()
  private waiting = 0
  private working = 0

  constructor(limits: QueueLimits) {
    this.limits = limits
  }

  /**
   * Rejects with TooMany if too many wait already, or `who` has asked too much.
   * @param who an address, or a name
   * @param use sends what was made; the next one is made meanwhile
   */
  async run<T>(who: string, make: () => Promise<T>, use: (made: T) => Promise<void>): Promise<void> {
    const before = this.asked.get(who) ?? 0
    if (before >= this.limits.maxPerClient)
      throw new OverloadedError('This client has too many pending queries or unread responses.', 1)
    this.asked.set(who, before + 1)
    try {
      await use(await this.made(who, make))
    } finally {
      const left = this.asked.get(who)! - 1
      if (left > 0) this.asked.set(who, left)
      else this.asked.delete(who)
    }
  }

  private async made<T>(who: string, make: () => Promise<T>): Promise<T> {
    if (this.working < this.limits.maxRunning) this.working++
    else await this.turn(who)
    try {
      return await make()
    } finally {
      this.handOn()
    }
  }

  private turn(who: string): Promise<void> {
    const queue = this.queues.get(who) ?? []
    if (this.waiting >= this.limits.maxWaiting && !this.sendAway(queue.length + 1)) throw busy()
    const turn = Promise.withResolvers<void>()
    queue.push(turn)
    this.queues.set(who, queue)
    this.waiting++
    return turn.promise
  }

  /**
   * Refuses the last question of who has most that wait, if those are more than so many: eight addresses
   * could have all the places for that.
   */
  private sendAway(than: number): boolean {
    const [most] = [...this.queues.values()].sort((a, b) => b.length - a.length)
    if (!most || most.length <= than) return false
    most.pop()!.reject(busy())
    this.waiting--
    return true
  }

  /** The place of one that is done is handed on: nobody who comes meanwhile takes it. */
  private handOn(): void {
    const [first] = this.queues
    if (!first) {
      this.working--
      return
    }
    const [who, queue] = first
    const next = queue.shift()!
    this.waiting--
    this.queues.delete(who)
    if (queue.length > 0) this.queues.set(who, queue)
    next.resolve()
  }
}

const busy = () => new OverloadedError('The query queue on this server is full.', 1)
