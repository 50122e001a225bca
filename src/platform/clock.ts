/** Time and timers, for code that also runs on simulated time. */
export interface Clock {
  /** Unix milliseconds. */
  now(): number
  /** Milliseconds that only increase, for durations and deadlines. */
  monotonicNow(): number
  /** Calls `callback` once after `ms` milliseconds. @returns a function that cancels the call */
  setTimer(ms: number, callback: () => void): () => void
}

export const SYSTEM_CLOCK: Clock = {
  now: () => Date.now(),
  monotonicNow: () => performance.now(),
  setTimer: (ms, callback) => {
    const timer = setTimeout(callback, ms)
    return () => clearTimeout(timer)
  },
}
