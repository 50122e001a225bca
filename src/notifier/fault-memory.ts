import type { Recurrence } from '../protocol/alerts/alert.ts'
import { FLAPPING_PAUSE_MS } from '../protocol/alerts/timing.ts'

const MAX_REMEMBERED_FAULTS = 500

/** What remains of a resolved alert. */
export interface PastFault extends Recurrence {
  readonly clearedAt: number
}

export const addReturn = ({ objects, returns }: Recurrence): Recurrence => ({ objects, returns: returns + 1 })

/** The faults that have paged and recently ended, by the ID of their last alert. */
export class FaultMemory extends Map<string, PastFault> {
  /** Returns the record of a fault that begins, and drops its predecessor. */
  recall(objects: readonly string[]): Recurrence {
    for (const [id, past] of this) {
      if (!past.objects.some((name) => objects.includes(name))) continue
      this.delete(id)
      return addReturn({ objects, returns: past.returns })
    }
    return { objects, returns: 0 }
  }

  /** Forgets the faults that have stayed away, so that their next failure is a first one. */
  expire(now: number): void {
    const newestFirst = [...this].sort(([, a], [, b]) => b.clearedAt - a.clearedAt)
    for (const [index, [id, { clearedAt }]] of newestFirst.entries())
      if (index >= MAX_REMEMBERED_FAULTS || now - clearedAt >= FLAPPING_PAUSE_MS) this.delete(id)
  }
}
