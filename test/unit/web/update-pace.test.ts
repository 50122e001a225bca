import { expect, test } from 'vitest'
import { endsNow, getUpdateDelayMs } from '../../../web/lib/update-pace.ts'

test.each([
  ['a quick query', '/api/v1/trace?from=a', 50, 2000, 5000],
  ['a slow query', '/api/v1/events', 3000, 2000, 60_000],
  ['a large result', '/api/v1/ip-routes', 200, 12_000_000, 120_000],
  ['a quick check', '/api/v1/check-bgp', 50, 2000, 15_000],
  ['a slow query on the thread of the alerts', '/api/v1/flows', 3000, 2000, 150_000],
])('waits in proportion to the cost of %s', (_name, path, durationMs, chars, delayMs) => {
  expect(getUpdateDelayMs({ paths: [path], durationMs, chars })).toBe(delayMs)
})

test('a range that has ended needs no update', () => {
  const paths = ['bgp', 'events?between=1h&and=now', 'events?between=2h&and=1h', 'diff?text-endtime=1h']
  expect(paths.map(endsNow)).toEqual([true, true, false, false])
})
