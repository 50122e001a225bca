import { expect, it } from 'vitest'
import { keepWorstRuns, toStripStart, toStrips } from '../../../web/pages/validation/hourly-results.ts'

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
