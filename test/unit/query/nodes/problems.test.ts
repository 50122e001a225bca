import { expect, it } from 'vitest'
import { listLivenessProblems } from '../../../../src/query/nodes/problems.ts'

it('gives the command of an advice as a field, so that the console need not search for it', () => {
  expect(listLivenessProblems({ status: 'Waiting', reason: 'no master' })).toMatchObject([
    { advice: 'Check the telemetry servers: netq config ts check', command: 'netq config ts check' },
  ])
  const device = { status: 'Rotten', reason: 'timeout', deviceState: 'unreachable' }
  expect(listLivenessProblems(device)).toMatchObject([{ command: null }])
})
