import { expect, it } from 'vitest'
import { FLOW_STATES } from '../../../src/checks/flows/flow-status.ts'
import { ENDPOINT_STATES } from '../../../src/checks/reachability/endpoint-coverage.ts'
import { IMPACT_RESULTS } from '../../../src/network/analysis/failure.ts'
import { VRRP_FAULTS } from '../../../src/tables/routing/vrrp.ts'
import { findProblemLevel } from '../../../web/lib/table/status.ts'

it('marks the VRRP states that fail the check as problems', () => {
  for (const state of VRRP_FAULTS.keys()) expect(findProblemLevel({ vrid: 7, state })).toBe('bad')
  for (const state of ['master', 'backup', 'shutdown'])
    expect(findProblemLevel({ vrid: 7, state })).toBeUndefined()
})

it('does not mark an agent as a problem for a time daemon that was never set up', () => {
  const agent = { status: 'Fresh', ntpSync: 'unknown' }
  expect(findProblemLevel({ ...agent, lacksTimeDaemon: true })).toBeUndefined()
  expect(findProblemLevel(agent)).toBe('unknown')
})

it('counts every endpoint, flow and impact that is not known to work as a problem', () => {
  const states = [...ENDPOINT_STATES, ...FLOW_STATES, ...IMPACT_RESULTS]
  const unmarked = states.filter((state) => !findProblemLevel({ state }))
  expect(unmarked).toEqual(['off', 'verified', 'gone', 'delivered', 'survives'])
})
