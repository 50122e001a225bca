/** Smaller differences between the two clocks are jitter. */
const MIN_SUSPENSION_MS = 1000

let suspendedMs = 0
let lastOffsetMs = Date.now() - performance.now()

/**
 * Like `performance.now()`, which on most systems stops while a laptop sleeps, but counts that time too.
 * Setting the clock forward looks like sleep, and setting it back has no effect.
 */
export function getElapsedMs(): number {
  const now = performance.now()
  const offsetMs = Date.now() - now
  if (offsetMs - lastOffsetMs > MIN_SUSPENSION_MS) suspendedMs += offsetMs - lastOffsetMs
  lastOffsetMs = offsetMs
  return now + suspendedMs
}
