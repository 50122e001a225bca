/** Servers' clocks may differ by this much. */
const MAX_SKEW_MS = 5000

/** True if `time` is less than `ms` ago. One far in the future is from a wrong clock, and is not recent. */
export const isRecent = (time: number, now: number, ms: number): boolean =>
  now - time < ms && time - now <= Math.max(ms, MAX_SKEW_MS)
