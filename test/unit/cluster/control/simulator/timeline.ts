interface Timer {
  readonly at: number
  readonly callback: () => void
}

/** Node runs this callback only after every promise reaction, including those that others cause. */
const settlePromises = () => new Promise((resolve) => process.nextTick(resolve))

/** Simulated time. It jumps from one timer to the next, once the code under test is waiting again. */
export class Timeline {
  now = 1_000_000
  /** The next timer is last. */
  private readonly timers: Timer[] = []

  setTimer(ms: number, callback: () => void): () => void {
    const timer = { at: this.now + ms, callback }
    const { timers } = this
    let index = timers.push(timer) - 1
    for (; index > 0 && timers[index - 1]!.at <= timer.at; index--) timers[index] = timers[index - 1]!
    timers[index] = timer
    return () => {
      if (timers.includes(timer)) timers.splice(timers.indexOf(timer), 1)
    }
  }

  async advance(ms: number): Promise<void> {
    const end = this.now + ms
    while ((this.timers.at(-1)?.at ?? Number.POSITIVE_INFINITY) <= end) {
      const { at, callback } = this.timers.pop()!
      this.now = at
      callback()
      await settlePromises()
    }
    this.now = end
  }
}
