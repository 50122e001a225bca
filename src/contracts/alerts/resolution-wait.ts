import type { Alert, Recurrence } from './alert.ts'

/** An alert resolves this long after its last condition, so that a bouncing link is one alert. */
export const RESOLVE_WAIT_MS = 10_000
/** A fault that returns within this time is the same one. It is also the longest wait for a resolution. */
export const MEMORY_MS = 2 * 86_400_000
/** A fault that has returned this often is flapping, so it pages at most three times. */
const FLAPPING_RETURNS = 2
const WAIT_PER_RETURN_MS = 10_000
const MAX_COUNTED_RETURNS = 60

export const isFlapping = (recurrence?: Recurrence): boolean => (recurrence?.returns ?? 0) >= FLAPPING_RETURNS

/** A flapping fault must stay away for twice its longest pause. */
export function getResolveWaitMs(recurrence: Recurrence | undefined): number {
  if (!recurrence || !isFlapping(recurrence)) return RESOLVE_WAIT_MS
  const { returns, longestPauseMs } = recurrence
  return Math.min(MEMORY_MS, 2 * longestPauseMs + WAIT_PER_RETURN_MS * Math.min(returns, MAX_COUNTED_RETURNS))
}

/** Returns when an open alert resolves unless its fault returns; undefined while any condition holds. */
export function predictResolution({ state, clearedAt, recurrence, conditions }: Alert): number | undefined {
  if (state === 'resolved' || clearedAt === undefined) return undefined
  const ends = conditions.map((condition) => (condition.clearedAt ?? Infinity) + RESOLVE_WAIT_MS)
  const time = Math.max(clearedAt + getResolveWaitMs(recurrence), ...ends)
  return Number.isFinite(time) ? time : undefined
}
