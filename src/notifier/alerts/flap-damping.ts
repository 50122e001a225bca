import type { Recurrence } from '../../model/alerts/alert.ts'

/** An alert resolves this long after its last condition, so that a bouncing link is one alert. */
export const RESOLVE_WAIT_MS = 10_000
/** A fault that returns within this time is the same one. It is also the longest wait for a resolution. */
const MEMORY_MS = 2 * 86_400_000
/** A fault that has returned this often is flapping, so it pages at most three times. */
const FLAPPING_RETURNS = 2
const WAIT_PER_RETURN_MS = 10_000
const MAX_COUNTED_RETURNS = 60
const MAX_REMEMBERED_FAULTS = 500

/** What remains of a resolved alert. */
export interface PastFault extends Recurrence {
  readonly clearedAt: number
}

export const isFlapping = (recurrence?: Recurrence): boolean => (recurrence?.returns ?? 0) >= FLAPPING_RETURNS

/** A flapping fault must stay away for twice its longest pause. */
export function getResolveWaitMs(recurrence: Recurrence | undefined): number {
  if (!recurrence || !isFlapping(recurrence)) return RESOLVE_WAIT_MS
  const { returns, longestPauseMs } = recurrence
  return Math.min(MEMORY_MS, 2 * longestPauseMs + WAIT_PER_RETURN_MS * Math.min(returns, MAX_COUNTED_RETURNS))
}

export const addReturn = ({ objects, returns, longestPauseMs }: Recurrence, pauseMs: number): Recurrence => ({
  objects,
  returns: returns + 1,
  longestPauseMs: Math.max(longestPauseMs, pauseMs),
})

/** The faults that have paged and ended, by the ID of their last alert. */
export class FaultMemory extends Map<string, PastFault> {
  /** Returns the record of a fault that begins, and forgets its predecessor. */
  recall(objects: readonly string[], since: number): Recurrence {
    const [id, past] =
      this.entries().find(([, fault]) => fault.objects.some((name) => objects.includes(name))) ?? []
    if (!past) return { objects, returns: 0, longestPauseMs: 0 }
    this.delete(id!)
    return addReturn({ ...past, objects }, since - past.clearedAt)
  }

  expire(now: number): void {
    const newestFirst = [...this].sort(([, a], [, b]) => b.clearedAt - a.clearedAt)
    for (const [index, [id, { clearedAt }]] of newestFirst.entries())
      if (index >= MAX_REMEMBERED_FAULTS || now - clearedAt > MEMORY_MS) this.delete(id)
  }
}
