import { expect, it } from 'vitest'
import { ConditionTimers } from '../../../../../src/server/control/observe/timers.ts'
import { A, asMaster, healthy } from '../../../../support/server/model/reports.ts'

/** What was staged by a master whose clock is this far from this server's, in milliseconds. */
it.each([0, 3_600_000, -3_600_000])(
  'a staging that nobody goes on with is found after seconds, with a clock %d ms off',
  (apart) => {
    let now = 0
    const durations = new ConditionTimers(() => now)
    const at = Date.now() + apart
    const orphanMs = (said: number) => {
      const staged = { id: 'x', ready: false, fenced: false, at: said }
      const [mine] = healthy(A, { [A]: { redis: asMaster({ staged }) } })(A)
      return durations.buildView(A, mine!, new Map()).stagedOrphanMs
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
