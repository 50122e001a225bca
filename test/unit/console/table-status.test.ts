import { expect, it } from 'vitest'
import { VRRP_FAULTS } from '../../../src/tables/routing/vrrp.ts'
import { findProblemLevel } from '../../../web/lib/table/status.ts'

it('marks the VRRP states that fail the check as problems', () => {
  for (const state of VRRP_FAULTS.keys()) expect(findProblemLevel({ vrid: 7, state })).toBe('bad')
  for (const state of ['master', 'backup', 'shutdown'])
    expect(findProblemLevel({ vrid: 7, state })).toBeUndefined()
})
