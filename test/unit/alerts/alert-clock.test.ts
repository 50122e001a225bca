import { expect, test } from 'vitest'
import { AlertClock, shiftTimes } from '../../../src/alerts/alert-clock.ts'

const NOW = 1_800_000_000_000
const YEAR_MS = 365 * 86_400_000
const toRecord = (start: number, end: number) => ({
  outages: new Map([['a', { start: { time: start, uncertaintyMs: 500 }, end: { time: end }, grewAt: end }]]),
  gaps: new Map([['b', { start, end }]]),
  recordedUntil: end,
})

test('an outage that ended while the clock was ahead gets its true length', () => {
  const clock = new AlertClock()
  for (const time of [NOW, NOW + YEAR_MS + 1000, NOW + YEAR_MS + 4000])
    expect(clock.follow(time)).toBeUndefined()
  const record = toRecord(NOW - 9000, NOW + YEAR_MS + 3000)
  expect(shiftTimes(record, NOW + 4000, clock.follow(NOW + 4000))).toEqual(toRecord(NOW - 9000, NOW + 3000))
})

test('times that an earlier release has left in the future become the present, and others stay', () => {
  expect(shiftTimes(toRecord(NOW - 9000, NOW + YEAR_MS), NOW)).toEqual(toRecord(NOW - 9000, NOW))
  const record = toRecord(NOW - 9000, NOW)
  expect(shiftTimes(record, NOW)).toBe(record)
})

test('what followed an outage has its true time again after a step back into that outage', () => {
  const clock = new AlertClock()
  const morning = NOW + 10 * 3_600_000
  const errorMs = 7_200_000
  for (const time of [NOW, morning, morning + 4000]) clock.follow(time)
  let record = toRecord(NOW - 9000, morning + 3000)
  for (const time of [morning + 4000 - errorMs, morning + 4000])
    record = shiftTimes(record, time, clock.follow(time))
  expect(record).toEqual(toRecord(NOW - 9000, morning + 3000))
})
