import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { Watermarks } from '../../../src/alerts/watermarks.ts'
import * as timing from '../../../src/protocol/alerts/timing.ts'
import { agent, NOW, polledDevice } from '../../support/query/fake-reader.ts'

test('a watermark counts once the checks have seen its rows, and a schedule stands in for a missing one', () => {
  const watermarks = new Watermarks()
  const observed = { state: NOW - 4000, tables: NOW - 6000 }
  watermarks.offer(
    [agent('leaf01'), polledDevice('new', { observed }, { skew: 1000 }), polledDevice('old')],
    NOW,
  )
  const listLags = (input) =>
    ['leaf01', 'new', 'old'].map((name) => NOW - watermarks.findEarliest(input, NOW, [name]))
  watermarks.advance(NOW - 1)
  expect(listLags('tables')).toEqual([0, 70_000, 70_000])
  watermarks.advance(NOW)
  expect(listLags('tables')).toEqual([0, 15_000, 70_000])
  expect(listLags('state')).toEqual([0, 5000, 17_000])
})

test('the manual has a row for each of at most 15 times', () => {
  const section = readFileSync('docs/reference/alert-rules.md', 'utf8')
    .split('\n## Times\n')[1]
    .split('\n## ')[0]
  const units = { s: 1000, minutes: 60_000, days: 86_400_000 }
  const listed = [...section.matchAll(/^\| ([\d.]+) (\w+) \|/gm)].map(
    ([, count, unit]) => count * units[unit],
  )
  expect(listed).toEqual(Object.values(timing).sort((a, b) => a - b))
  expect(listed.length).toBeLessThanOrEqual(15)
})

test('a replica that takes over knows the devices that were added since its first reading', () => {
  const watermarks = new Watermarks()
  watermarks.offer([], NOW)
  watermarks.offer([polledDevice('fw1')], NOW + 2000)
  watermarks.advance(NOW + 3000)
  expect(watermarks.lags('fw1')).toBe(true)
})
