import { expect, it } from 'vitest'
import { type OutageSample, PagingChecker } from '../../../../../lab/faults/checkers/paging.ts'
import { CheckTally } from '../../../../../lab/faults/checkers/tally.ts'
import { received } from './recordings.ts'

const LAST_ACK_S = 100
const page = (second: number, recovers = false) =>
  received(second, { subject: 'Cluster cluster writes', recovers })

/** Samples an outage once a second. */
function evaluate(
  seconds: number,
  pages: ReturnType<typeof page>[],
  vary: (second: number) => Partial<OutageSample> = () => ({}),
) {
  const tally = new CheckTally(() => {})
  const checker = new PagingChecker(tally, pages)
  for (let second = 0; second <= seconds; second++) {
    const time = (LAST_ACK_S + second) * 1000
    const lastAckTime = LAST_ACK_S * 1000
    checker.observe({ time, lastAckTime, notifiers: [1], areAgentsBlocked: false, ...vary(second) })
  }
  return tally.listUnapplied().includes('paging') ? 'not applied' : tally.takeViolations()
}

it('reports an outage of 30 s without a page, once', () => {
  expect(evaluate(29, [])).toBe('not applied')
  expect(evaluate(90, [])).toEqual(['paging: no write for 30 s and no page, although a notifier runs'])
})

it('accepts a new page, or an incident that is still open', () => {
  expect(evaluate(30, [page(110)])).toEqual([])
  expect(evaluate(30, [page(90)])).toEqual([])
})

it('does not accept the page of an incident that was closed', () => {
  expect(evaluate(30, [page(80), page(90, true)])).toHaveLength(1)
  expect(evaluate(30, [page(90), page(101, true)])).toHaveLength(1)
})

it('does not accept another event, or the page of an earlier outage that comes with its recovery', () => {
  expect(evaluate(30, [received(110, { subject: 'Link leaf01 swp1' })])).toHaveLength(1)
  expect(evaluate(30, [{ ...page(110), isWithRecovery: true }, page(110, true)])).toHaveLength(1)
})

it('applies only once one notifier has run for 30 s', () => {
  expect(evaluate(90, [], () => ({ notifiers: [] }))).toBe('not applied')
  const restarts = (second: number) => ({ notifiers: [second < 20 ? 1 : 2] })
  expect(evaluate(49, [], restarts)).toBe('not applied')
  expect(evaluate(50, [], restarts)).toHaveLength(1)
})

it('does not count the time in which the agents were blocked', () => {
  const blocked = (second: number) => ({ areAgentsBlocked: second <= 20 })
  expect(evaluate(49, [], blocked)).toBe('not applied')
  expect(evaluate(50, [], blocked)).toHaveLength(1)
})
