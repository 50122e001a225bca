import { expect, test } from 'vitest'
import { updateClusterResult, updateResult } from '../../../web/pages/validation/latest-results.ts'
import { createEvaluation } from '../../support/api-alerts.ts'

const RUN_SECONDS = 1000
const passed = { check: 'bgp', verdict: 'passed', judged: 8, failed: 0, unknown: 0 } as const
const failed = { ...passed, verdict: 'failed', failed: 2 } as const

test.each([
  ['a later continuous result', { checks: [{ ...failed, time: RUN_SECONDS + 5 }] }, 'failed'],
  ['an earlier one', { checks: [{ ...failed, time: RUN_SECONDS - 5 }] }, 'passed'],
  ['a check that is behind the changes', { checks: [], pendingChecks: ['bgp'] }, 'unknown'],
])('a passed check after %s', (_name, evaluation, verdict) => {
  expect(updateResult(passed, 1000 * RUN_SECONDS, createEvaluation(evaluation)).verdict).toBe(verdict)
})

test('the check of the cluster is unknown while it cannot be repeated', () => {
  expect(updateClusterResult(passed, { loading: false, error: new Error('down') }).verdict).toBe('unknown')
})
