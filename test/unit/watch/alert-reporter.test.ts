import { expect, it } from 'vitest'
import { AlertReporter } from '../../../src/watch/alert-reporter.ts'

const PENDING = {
  id: '7',
  state: 'pending',
  severity: 'ERROR',
  hostname: 'r1',
  summary: 'r1 eth1 is down',
  since: 0,
  conditions: [],
}
const FIRING = { ...PENDING, state: 'firing', notification: { count: 1, severity: 'ERROR' } }
const RESOLVED = { ...FIRING, state: 'resolved', resolvedAt: 15_000 }

function listLines(...states: object[]): string[][] {
  const reporter = new AlertReporter()
  return states.map((alert) => reporter.update([alert], 20_000))
}

it('reports a page, its correction and its resolution once each', () => {
  const explained = { ...FIRING, cause: { hostname: 'r2', text: 'link eth1: up -> down' } }
  expect(listLines(PENDING, FIRING, FIRING, explained, RESOLVED, RESOLVED)).toEqual([
    [],
    ['ERROR ALERT 7: r1 eth1 is down'],
    [],
    ['ERROR ALERT 7: correction: r1 eth1 is down; probable cause: r2 link eth1: up -> down'],
    ['RESOLVED ALERT 7: resolved after 15s: r1 eth1 is down'],
    [],
  ])
})

it('omits what an earlier run has resolved, and what is silenced', () => {
  expect(listLines(RESOLVED)).toEqual([[]])
  expect(listLines({ ...FIRING, notification: { ...FIRING.notification, silenced: true } })).toEqual([[]])
})

it("keeps a node's control characters from the terminal", () => {
  expect(listLines({ ...FIRING, summary: 'a\x1b[2Jb' })).toEqual([['ERROR ALERT 7: a?[2Jb']])
})
