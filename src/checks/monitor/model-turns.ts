import { setImmediate } from 'node:timers/promises'

/** A query looks for a waiting poll once it has held the model for this long. */
const SLICE_MS = 10

/** Gives the live model to one task of its thread at a time, in the order of their requests. */
export class ModelTurns {
  readonly sliceMs: number
  /** The number of turns that have begun. */
  count = 0
  private last: Promise<void> = Promise.resolve()

  constructor(sliceMs = SLICE_MS) {
    this.sliceMs = sliceMs
  }

  /** Waits for a turn, and returns the function that ends it. */
  async acquire(): Promise<() => void> {
    const previous = this.last
    const { promise, resolve } = Promise.withResolvers<void>()
    this.last = promise
    await previous
    this.count++
    return resolve
  }
}

/**
 * The access of one poll or query to the live model. A poll keeps its turn until it ends. A query gives way
 * between its steps and while it waits, so it must detach its snapshot from the model.
 */
export class ModelLease {
  /** The number of times that another task has had the model in between. */
  interruptions = 0
  private readonly turns: ModelTurns
  private endTurn: (() => void) | undefined
  private lastTurn: number | undefined
  private takenAt = 0
  private isClosed = false

  constructor(turns: ModelTurns) {
    this.turns = turns
  }

  /** Calls must not overlap. */
  async take(): Promise<void> {
    if (this.endTurn) return
    this.endTurn = await this.turns.acquire()
    if (this.isClosed) {
      this.release()
      throw new Error('the query has ended')
    }
    const { count } = this.turns
    if (this.lastTurn !== undefined && count > this.lastTurn + 1) this.interruptions++
    this.lastTurn = count
    this.takenAt = performance.now()
  }

  release(): void {
    this.endTurn?.()
    this.endTurn = undefined
  }

  /** Refuses further turns: work that outlives its task would keep one forever, and stop the checks. */
  close(): void {
    this.isClosed = true
    this.release()
  }

  /** Leaves the model to others during work that does not use it. */
  async releaseDuring<T>(work: () => Promise<T>): Promise<T> {
    this.release()
    const result = await work()
    await this.take()
    return result
  }

  /** Lets a poll that has arrived run to its end. */
  async giveWay(): Promise<void> {
    if (performance.now() - this.takenAt >= this.turns.sliceMs) await this.releaseDuring(setImmediate)
  }
}
