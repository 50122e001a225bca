/** The server's clock. Every timestamp comes from it, so a wrong browser clock must not enter an age. */

/** The `Date` header omits milliseconds. */
const HEADER_RESOLUTION_MS = 1000

let offsetMs = 0

/** Returns the current time on the server, in epoch milliseconds. */
export const getServerTime = (): number => Date.now() + offsetMs

/**
 * Corrects the clock if a response that has just arrived contradicts it. The correction errs toward the past,
 * because the server rejects times in its future.
 * @param elapsedMs the time since the request was sent
 */
export function syncServerClock(headers: Headers, elapsedMs: number): void {
  // A cached response carries the date of its first use.
  if (headers.get('cache-control') !== 'no-store') return
  const minOffsetMs = Date.parse(headers.get('date') ?? '') - Date.now()
  const maxOffsetMs = minOffsetMs + HEADER_RESOLUTION_MS + elapsedMs
  if (offsetMs < minOffsetMs || offsetMs > maxOffsetMs) offsetMs = minOffsetMs
}
