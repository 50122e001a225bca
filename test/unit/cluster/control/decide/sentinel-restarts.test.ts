import { describe, expect, test } from 'vitest'
import { decideNextAction } from '../../../../../src/cluster/control/decide/decide.ts'
import { A, B, C, healthy, sentinel, view } from '../../../../support/server/model/reports.ts'

describe('a Sentinel that monitors a different master than the others', () => {
  const disagreeing = healthy(A, { [B]: { sentinel: sentinel(C) } })
  const decide = (overrides: Parameters<typeof view>[1], reports = disagreeing) =>
    decideNextAction(view(reports(B), overrides)).action.do
  test('is restarted after a grace period, at a limited rate', () => {
    expect(decide({ sentinelDisagreesMs: 3000 })).toBe('nothing')
    expect(decide({ sentinelDisagreesMs: 9000 })).toBe('stop-sentinel')
    expect(decide({ sentinelDisagreesMs: 9000, sinceSentinelRestartMs: 5000 })).toBe('nothing')
  })
  test('is left alone during a failover, in TILT mode, and while it agrees with the others', () => {
    const decideWith = (overrides: Parameters<typeof healthy>[1]) =>
      decide({ sentinelDisagreesMs: 9000 }, healthy(A, overrides))
    expect(
      decideWith({ [B]: { sentinel: sentinel(C) }, [C]: { sentinel: sentinel(A, { failover: true }) } }),
    ).toBe('nothing')
    expect(decideWith({ [B]: { sentinel: sentinel(C, { tilt: true }) } })).toBe('nothing')
    expect(decideWith({ [B]: { sentinel: sentinel(A) } })).toBe('nothing')
  })
})
