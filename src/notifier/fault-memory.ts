import type { Recurrence } from '../protocol/alerts/alert.ts'
import { FLAPPING_RETURNS } from '../protocol/alerts/resolution-wait.ts'
import { FLAP_HOLD_MS } from '../protocol/alerts/timing.ts'

const MAX_REMEMBERED_FAULTS = 500

/** What remains of a resolved alert. */
export interface PastFault extends Recurrence {
  readonly clearedAt: number
}

export const addReturn = ({ returns, longestPauseMs, ...rest }: Recurrence, pauseMs: number): Recurrence => ({
  ...rest,
  returns: returns + 1,
  longestPauseMs: Math.max(longestPauseMs, pauseMs),
})

/** For a fault whose returns were too brief to page. */
export const markFlapping = (recurrence: Recurrence): Recurrence => ({
  ...recurrence,
  returns: Math.max(recurrence.returns, FLAPPING_RETURNS),
})

/** The faults that have paged and ended, by the ID of their last alert. */
export class FaultMemory extends Map<string, PastFault> {
  /** Returns the record of a fault that begins, and drops its predecessor. */
  recall(objects: readonly string[], since: number): Recurrence {
    const [id, past] =
      this.entries().find(([, fault]) => fault.objects.some((name) => objects.includes(name))) ?? []
    if (!past) return { objects, returns: 0, longestPauseMs: 0 }
    this.delete(id!)
    const { clearedAt, ...recurrence } = past
    return addReturn({ ...recurrence, objects }, since - clearedAt)
  }

  expire(now: number, holdMs = FLAP_HOLD_MS): void {
    const newestFirst = [...this].sort(([, a], [, b]) => b.clearedAt - a.clearedAt)
    for (const [index, [id, { clearedAt }]] of newestFirst.entries())
      if (index >= MAX_REMEMBERED_FAULTS || now - clearedAt > holdMs) this.delete(id)
  }
}
