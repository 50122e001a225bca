import { expect, it, onTestFinished } from 'vitest'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { withBuiltinValidations } from '../../../../src/settings/validations/schema.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { agent, FakeReader, HOUR, NOW, SECOND, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const reader = new FakeReader([])
const of = (name: string, check: string) => ({ name, check, every: HOUR })
reader.scheduled = [
  {
    ...of('peering', 'bgp'),
    result: {
      check: 'bgp',
      every: HOUR,
      verdict: 'failed',
      at: NOW - 30 * SECOND,
      judged: 8,
      failed: 1,
      unknown: 2,
      since: NOW - HOUR,
      what: 'leaf01 swp51: not established',
    },
  },
  of('mtu', 'mtu'),
]

it('shows the latest result of each scheduled check, and unknown for one that has not run', async () => {
  const { body } = await show({ question: 'validation', args: {} }, reader, NOW)
  expect(body.split('\n')).toEqual([
    'Matching validation records:',
    expect.stringMatching(/^Name +Type +Verdict +When +Judged +Failed +Unknown +Failing For +First$/),
    expect.stringMatching(/^[- ]+$/),
    expect.stringMatching(/^mtu +mtu +unknown +- +0 +0 +0 +- +not run yet$/),
    expect.stringMatching(/^peering +bgp +failed +30s ago +8 +1 +2 +59m:30s +leaf01 swp51: not established$/),
    '',
  ])
})

it('selects a check by name, and warns about an unknown name', async () => {
  const runQuery = async (name: string) =>
    show({ question: 'validation', args: { name, json: true } }, reader, NOW)
  expect(JSON.parse((await runQuery('mtu')).body).validation).toMatchObject([
    { name: 'mtu', verdict: 'unknown', time: null, judged: 0 },
  ])
  expect((await runQuery('nothing')).warnings).toEqual([
    { code: 'no-validation', facts: { name: 'nothing', instead: ['mtu', 'peering'] } },
  ])
})

it('shows past results, and reports a changed result as an event', async () => {
  const history = new HistoryFixture(NOW - 3 * HOUR)
  onTestFinished(() => history.close())
  const recordRun = (at: number, overrides: object) => {
    const result = { check: 'bgp', every: HOUR, at, judged: 8, failed: 0, unknown: 0, verdict: 'passed' }
    history.observe(at, 'cluster', 'cluster', 'validation peering', { ...result, ...overrides } as never)
  }
  recordRun(NOW - 2 * HOUR, {})
  recordRun(NOW - HOUR, {
    verdict: 'failed',
    failed: 1,
    since: NOW - HOUR,
    what: 'leaf01 swp51: not established',
  })
  recordRun(NOW - 60 * SECOND, {})
  const at = async (time: number) => {
    const { body } = await show({ question: 'validation', args: {} }, history.history.openAt(time, NOW), time)
    return body.split('\n').filter((line) => line.startsWith('peering'))
  }
  expect(await at(NOW - 90 * 60 * SECOND)).toEqual([expect.stringMatching(/ passed +30m:0s ago +8 /)])
  expect(await at(NOW - HOUR / 2)).toEqual([
    expect.stringMatching(/ failed +30m:0s ago +8 +1 .*not established$/),
  ])
  expect(await at(NOW - 150 * 60 * SECOND)).toEqual([])

  const { body } = await history.query({
    question: 'events',
    args: { validation: true, json: true, 'text-time': '3h', 'text-endtime': 'now' },
  })
  expect(JSON.parse(body).events).toMatchObject([
    {
      type: 'Validation',
      severity: 'INFO',
      recovers: true,
      message: 'VALIDATION: peering: passed again: 8 checked',
    },
    {
      type: 'Validation',
      severity: 'ERROR',
      time: (NOW - HOUR) / 1000,
      subject: 'Validation cluster peering',
    },
  ])
})

it('filters and counts by name or glob', async () => {
  const reader = new FakeReader([agent('leaf01')])
  reader.scheduled = ['bfd', 'bgp', 'mtu'].map((name) => ({ name, check: name, every: HOUR }))
  const body = async (name: string, count = {}) =>
    (await show({ question: 'validation', args: { name, ...count } }, reader, NOW)).body
  expect(await body('b*', { count: true })).toBe('Count of matching validation records: 2\n')
  expect(await body('mtu')).toMatch(/^mtu +mtu +unknown /m)
  expect(await body('nosuch')).toBe('No matching validation records found\n')
})

it('every built-in scheduled check is a valid query', async () => {
  const agentReader = new FakeReader([agent('leaf01')])
  for (const { name, check, args } of withBuiltinValidations([])) {
    const { body } = await show(
      { question: `check-${check}`, args: { ...args, json: true } },
      agentReader,
      NOW,
    )
    const { tests } = JSON.parse(body) as { tests: { name: string; verdict: string }[] }
    const recordRun = tests.filter(({ verdict }) => verdict !== 'skipped')
    // No event reports these conditions, so the schedule must cover them.
    if (name === 'upkeep')
      expect(recordRun.map((item) => item.name)).toEqual(['Certificate', 'Backups', 'Clock'])
  }
})

it('validation-history lists every run, newest first', async () => {
  const history = new HistoryFixture(NOW - 48 * HOUR)
  onTestFinished(() => history.close())
  const results = ['passed', 'failed', 'failed', 'passed'] as const
  for (const [i, verdict] of results.entries()) {
    const at = NOW - (4 - i) * HOUR
    const counts = { judged: 8, failed: verdict === 'failed' ? 1 : 0, unknown: 0 }
    const row = { check: 'bgp', every: HOUR, verdict, at, ...counts }
    history.observe(at, 'cluster', 'cluster', 'validation bgp', row)
    history.observe(at, 'cluster', 'cluster', 'validation mtu', { ...row, check: 'mtu', verdict: 'passed' })
  }
  const runQuery = async (args: QueryRequest['args']) =>
    history.query({ question: 'validation-history', args })
  const all = JSON.parse((await runQuery({ name: 'bgp', json: true })).body)['validation-history'] as Row[]
  expect(all.map(({ verdict, time }) => [verdict, (NOW / 1000 - Number(time)) / 3600])).toEqual([
    ...[
      ['passed', 1],
      ['failed', 2],
      ['failed', 3],
      ['passed', 4],
    ],
  ])
  expect((await runQuery({ count: true })).body).toBe('Count of matching validation-history records: 8\n')
  const recent = await runQuery({ between: true, 'text-time': '90m', 'text-endtime': 'now' })
  expect(recent.body.split('\n').slice(3, -1)).toEqual([
    expect.stringMatching(/^mtu .* 1h:0m:0s ago /),
    expect.stringMatching(/^bgp .* 1h:0m:0s ago /),
  ])
  expect((await runQuery({ name: 'nothing' })).warnings.map(({ code }) => code)).toContain('no-validation')
})
