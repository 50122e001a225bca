import { expect, it } from 'vitest'
import {
  keepWorstRuns,
  listContinuousRuns,
  toStripStart,
  toStrips,
} from '../../../web/pages/validation/hourly-results.ts'
import { createAlert, createCondition, createEvaluation } from '../../support/api-alerts.ts'

const run = (time: string, verdict: string, name = 'bgp') => ({
  name,
  verdict,
  time: Date.parse(`2026-11-${time}:00Z`) / 1000,
})
const START = toStripStart(Date.parse('2026-11-23T15:20:00Z'))

it('shows the worst run of each clock hour, and leaves an hour without a run empty', () => {
  const runs = [run('23T15:10', 'passed'), run('23T15:05', 'failed'), run('23T13:59', 'unknown')]
  const strip = toStrips([...runs, run('23T13:00', 'passed'), run('22T16:00', 'passed')], START).get('bgp')!
  expect(strip).toHaveLength(24)
  expect([strip[0], ...strip.slice(-3)]).toEqual(['passed', 'unknown', undefined, 'failed'])
})

it('has no strip for a check whose runs are all outside the day', () => {
  expect(toStrips([run('22T15:59', 'passed'), run('23T16:00', 'passed')], START).size).toBe(0)
})

it('keeps one run per check and hour, however often refreshes overlap', () => {
  const runs = [run('23T15:05', 'failed'), run('23T15:05', 'passed', 'mtu')]
  expect(
    keepWorstRuns([...runs, ...runs, run('23T15:06', 'passed'), run('21T15:00', 'failed')], START),
  ).toEqual(runs)
})

const toSeconds = (time: string) => run(time, '').time
const UNTIL = 1000 * toSeconds('23T15:20')

it('shows a failure between two passed runs in each hour that it lasted', () => {
  const conditions = [
    createCondition({ name: 'bgp', since: toSeconds('23T12:50'), clearedAt: toSeconds('23T13:10') }),
    createCondition({ name: 'mtu', since: toSeconds('23T13:30') }),
    createCondition({ name: 'Link', source: 'event' }),
  ]
  const alerts = [createAlert({ state: 'resolved', resolvedAt: toSeconds('23T14:05'), conditions })]
  const scheduled = ['12', '13', '14', '15'].map((hour) => run(`23T${hour}:15`, 'passed'))
  const continuous = listContinuousRuns({ alerts, evaluation: null }, START, UNTIL)
  expect(
    [...toStrips([...scheduled, ...continuous], START)].map(([name, all]) => [name, all.slice(-4)]),
  ).toEqual([
    ['bgp', ['failed', 'failed', 'passed', 'passed']],
    ['mtu', [undefined, 'failed', 'failed', undefined]],
  ])
})

it('shows an open condition from before the day in every hour', () => {
  const alerts = [createAlert({ conditions: [createCondition({ since: 0 })] })]
  const runs = listContinuousRuns({ alerts, evaluation: null }, START, UNTIL)
  expect(toStrips(runs, START).get('mtu')).toEqual(Array(24).fill('failed'))
})

it('shows the continuous result before the first scheduled run, unless it is outdated', () => {
  const listRuns = (current: boolean) =>
    listContinuousRuns({ alerts: [], evaluation: createEvaluation({ current }) }, START, UNTIL)
  expect([listRuns(true), listRuns(false)]).toEqual([[run('23T15:20', 'passed', 'mtu')], []])
})
