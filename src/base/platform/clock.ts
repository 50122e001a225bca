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

/** A jump of a clock is trusted once it has lasted this long. */
export const CLOCK_SETTLE_MS = 3_600_000
/** Clocks that differ by no more than this agree. */
export const CLOCK_TOLERANCE_MS = 5000

const readStartTime = () => Date.now() - 1000 * process.uptime()
/** When this process started, by the clock as it was last trusted. */
let settledStartTime = readStartTime()
let jump = { sizeMs: 0, seenAt: 0 }

/**
 * Takes a recent jump of this server's clock out of a reading. Use the result to delete what has expired, so
 * that a clock that is briefly ahead deletes nothing.
 */
export function toSettledTime(now: number): number {
  const sizeMs = readStartTime() - settledStartTime
  const uptimeMs = 1000 * process.uptime()
  if (Math.abs(sizeMs - jump.sizeMs) > CLOCK_TOLERANCE_MS) jump = { sizeMs, seenAt: uptimeMs }
  if (uptimeMs - jump.seenAt < CLOCK_SETTLE_MS) return sizeMs > CLOCK_TOLERANCE_MS ? now - sizeMs : now
  settledStartTime += sizeMs
  jump = { ...jump, sizeMs: 0 }
  return now
}
