import { PROMISE_MS } from './tally.ts'

/**
 * Requires one page for a port that went down at the instant that a server was lost.
 * @param pages the arrival of each distinct notification since then, in ms after writes resumed
 */
export function findDetectionViolation(pages: readonly number[]): string | undefined {
  const fault = 'a port that went down with the lost server'
  if (pages.length > 1) return `${fault} paged ${pages.length} times`
  return pages[0]! <= PROMISE_MS ? undefined : `${fault} did not page within ${PROMISE_MS / 1000} s`
}
