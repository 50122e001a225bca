import type { Alert, Recurrence } from './alert.ts'
import { FLAP_HOLD_MS, OUTAGE_WAIT_MS, SKEW_MS, STABLE_MS } from './timing.ts'

/** A loss of carrier that is no longer than this may end before it pages. */
export const BOUNCE_MS = OUTAGE_WAIT_MS + SKEW_MS
/** A fault that has returned this often is flapping, so it pages at most three times. */
export const FLAPPING_RETURNS = 2
const MAX_COUNTED_RETURNS = 60

export const isFlapping = (recurrence?: Recurrence): boolean => (recurrence?.returns ?? 0) >= FLAPPING_RETURNS

/** A flapping fault must stay away for twice its longest pause. */
export function getResolveWaitMs(recurrence: Recurrence | undefined): number {
  if (!recurrence || !isFlapping(recurrence)) return STABLE_MS
  const { returns, longestPauseMs, holdMs = FLAP_HOLD_MS } = recurrence
  return Math.min(holdMs, 2 * longestPauseMs + STABLE_MS * Math.min(returns, MAX_COUNTED_RETURNS))
}

/** Returns when an open alert resolves unless its fault returns; undefined while any condition holds. */
export function predictResolution({ state, clearedAt, recurrence, conditions }: Alert): number | undefined {
  if (state === 'resolved' || clearedAt === undefined) return undefined
  const ends = conditions.map((condition) => (condition.clearedAt ?? Infinity) + STABLE_MS)
  const time = Math.max(clearedAt + getResolveWaitMs(recurrence), ...ends)
  return Number.isFinite(time) ? time : undefined
}
