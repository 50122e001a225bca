import { expect, it } from 'vitest'
import { ConditionTimers } from '../../../../../src/cluster/control/observe/condition-timers.ts'
import { A, asMaster, healthy } from '../../../../support/server/model/reports.ts'

/** The cases are the offset of the staging master's clock, in milliseconds. */
it.each([0, 3_600_000, -3_600_000])(
  'detects an abandoned staged backup within seconds, with a clock skew of %d ms',
  (skewMs) => {
    let now = 0
    const timers = new ConditionTimers(() => now)
    const at = Date.now() + skewMs
    const orphanMs = (progressAt: number) => {
      const staged = { id: 'x', ready: false, fenced: false, at: progressAt }
      const [mine] = healthy(A, { [A]: { redis: asMaster({ staged }) } })(A)
      return timers.buildView(A, mine!, new Map()).stagedOrphanMs
    }
    expect(orphanMs(at)).toBeUndefined()
    now += 4000
    expect(orphanMs(at + 4000)).toBeUndefined()
    now += 4000
    expect(orphanMs(at + 4000)).toBeUndefined()
    now += 2000
    expect(orphanMs(at + 4000)).toBe(0)
    now += 3000
    expect(orphanMs(at + 4000)).toBe(3000)
  },
)
