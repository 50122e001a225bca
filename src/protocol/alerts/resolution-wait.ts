import type { Alert, Recurrence } from './alert.ts'
import { FLAPPING_PAUSE_MS, OUTAGE_WAIT_MS, SKEW_MS, STABLE_MS } from './timing.ts'

/** A loss of carrier that is no longer than this may end before it pages. */
export const BOUNCE_MS = OUTAGE_WAIT_MS + SKEW_MS
/** The check finds a link flapping until this long after its last bounce. */
export const MAX_BOUNCE_PAUSE_MS = 300_000
/** A fault that has returned this often is flapping, so its third alert stays open. */
export const FLAPPING_RETURNS = 2

export const isFlapping = (recurrence?: Recurrence): boolean => (recurrence?.returns ?? 0) >= FLAPPING_RETURNS

/** Returns how long a fault must be absent before its alert resolves. */
export const getResolveWaitMs = (recurrence: Recurrence | undefined): number =>
  isFlapping(recurrence) ? FLAPPING_PAUSE_MS : STABLE_MS

/** Returns when an open alert resolves unless its fault returns; undefined while any condition holds. */
export function predictResolution({ state, clearedAt, recurrence, conditions }: Alert): number | undefined {
  if (state === 'resolved' || clearedAt === undefined) return undefined
  const ends = conditions.map((condition) => (condition.clearedAt ?? Infinity) + STABLE_MS)
  const time = Math.max(clearedAt + getResolveWaitMs(recurrence), ...ends)
  return Number.isFinite(time) ? time : undefined
}
