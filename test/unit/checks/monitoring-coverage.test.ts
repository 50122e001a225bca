import { expect, it } from 'vitest'
import { type CheckResult, toCheckFinding } from '../../../src/checks/engine/evaluate.ts'
import { FindingLocator } from '../../../src/checks/monitor/finding-locator.ts'
import { buildTestReport } from '../../../src/checks/monitor/test-report.ts'
import { monitoringCoverageCheck } from '../../../src/checks/monitoring-coverage.ts'
import { NetworkState } from '../../../src/network/state/network-state.ts'
import { agent, healthy, NOW } from '../../support/query/fake-reader.ts'
import { leafSpine } from '../query/trace/helpers.ts'

it('fails for a table that was given up, and leaves its alert to the limit', async () => {
  const limitation = { code: 'rows', facts: { limit: 9 } } as const
  const tableGaps = [{ table: 'route', limitation, from: NOW, since: NOW }]
  const unreadable = { route: { since: NOW, why: 'given up' }, bgp: { since: NOW, why: 'vtysh hangs' } }
  const agents = [agent('leaf01', { tableGaps }, { unreadable })]
  const snapshot = await NetworkState.load([], leafSpine().reader(), agents, healthy, NOW)
  const test = monitoringCoverageCheck.tests.find(({ name }) => name === 'Tables Read')!
  const { findings } = await test.createEvaluator(snapshot)('leaf01')
  const failed = findings.map((finding) => toCheckFinding(monitoringCoverageCheck, test, 'leaf01', finding))
  expect(failed.map(({ verdict, about }) => `${verdict} ${about.table}`)).toEqual([
    'failed route',
    'failed bgp',
  ])
  const result = { failed, notes: [], undecided: [], unknownByTest: [] } as unknown as CheckResult
  const { report } = buildTestReport('coverage', test.name, result, snapshot, new FindingLocator(snapshot))
  expect(report.conditions.map(({ message }) => message)).toEqual([expect.stringContaining('vtysh hangs')])
})
