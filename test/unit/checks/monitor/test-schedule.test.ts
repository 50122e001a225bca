import { expect, test } from 'vitest'
import { MAX_WAIT_MS, TestSchedule } from '../../../../src/checks/monitor/test-schedule.ts'
import { readLimit } from '../../../support/limits.ts'

const HOUR_MS = 3_600_000
const INPUTS = new Set(['link'])

/** Simulates an hour in which the input of every test changes constantly. Returns the start times by test. */
function simulate(costs: Readonly<Record<string, number>>): Record<string, number[]> {
  const schedule = new TestSchedule()
  const starts = Object.fromEntries(Object.keys(costs).map((id) => [id, [] as number[]]))
  schedule.setTests(
    new Map(
      Object.keys(costs).map((id) => [id, ['paths', 'local', 'deferred'].includes(id) ? id : 'global']),
    ),
    0,
  )
  for (let now = 0; now < HOUR_MS; now += 1000) {
    schedule.markChanged(INPUTS, now)
    const findNext = () => schedule.findNext('quick', now) ?? schedule.findNext('slow', now)
    for (let id = findNext(); id !== undefined; id = findNext()) {
      starts[id]!.push(now)
      schedule.recordRun(
        id,
        { costMs: costs[id]!, inputs: INPUTS, refreshMs: HOUR_MS, settleMs: undefined },
        now,
      )
      now += costs[id]!
    }
  }
  return starts
}

const findLongestGap = (times: readonly number[]) =>
  Math.max(...times.map((time, i) => (times[i + 1] ?? HOUR_MS) - time))

const measureShare = (costs: Readonly<Record<string, number>>, starts: Record<string, number[]>) =>
  Object.entries(costs).reduce((sum, [id, cost]) => sum + cost * starts[id]!.length, 0) / HOUR_MS

test('repeats a partial run MAX_IMMEDIATE_RETRIES times at once, and then waits', () => {
  const schedule = new TestSchedule()
  schedule.setTests(new Map([['paths', 'paths']]), 0)
  const run = { costMs: 15_000, inputs: INPUTS, refreshMs: 60_000, settleMs: undefined, isPartial: true }
  let runs = 0
  for (; runs < 10 && schedule.findNext('quick', 0); runs++) schedule.recordRun('paths', run, 0)
  expect(runs).toBe(4)
  expect(runs).toBe(1 + readLimit('MAX_IMMEDIATE_RETRIES'))
  expect(schedule.findNext('quick', 60_000)).toBe('paths')
})

test('keeps the tests that start over within their budget, favors cheap ones and starves none', () => {
  const costs = { cheap: 5, medium: 50, costly: 500, slow: 1000 }
  const starts = simulate(costs)
  expect(measureShare(costs, starts)).toBeGreaterThan(0.025)
  expect(measureShare(costs, starts)).toBeLessThan(0.03)
  expect(findLongestGap(starts.cheap!)).toBeLessThan(6000)
  expect(findLongestGap(starts.medium!)).toBeLessThan(8000)
  expect(findLongestGap(starts.slow!)).toBeLessThan(400_000)
})

test('lets no other test delay an incremental one by more than its own run', () => {
  const starts = simulate({ local: 50, paths: 100, medium: 50, slow: 1000 })
  expect(Math.max(findLongestGap(starts.local!), findLongestGap(starts.paths!))).toBeLessThan(2300)
})

test('follows the paths immediately through an outage, and pauses only briefly in a storm that does not end', () => {
  const costs = { paths: 1500 }
  const starts = simulate(costs)
  expect(starts.paths!.slice(0, 8)).toEqual([0, 1, 2, 3, 4, 5, 6, 7].map((n) => 2500 * n))
  expect(findLongestGap(starts.paths!)).toBe(3500)
})

test('keeps the paths within their share in a storm of small changes', () => {
  const costs = { paths: 400 }
  expect(measureShare(costs, simulate(costs))).toBeCloseTo(0.2, 2)
})

test('a second fault waits MAX_WAIT_MS after a large one has spent the budget, and holds the watermark', () => {
  const schedule = new TestSchedule()
  const run = { costMs: 10_000, inputs: INPUTS, refreshMs: HOUR_MS, settleMs: undefined }
  schedule.setTests(new Map([['paths', 'paths']]), 0)
  for (const now of [0, 10_000, 20_000]) schedule.recordRun('paths', run, now)
  schedule.markChanged(new Set(), 29_500)
  schedule.markChanged(INPUTS, 30_000)
  expect(schedule.findNext('quick', 30_000)).toBeUndefined()
  expect(schedule.measureLagMs(30_000)).toBe(500)
  expect(MAX_WAIT_MS.incremental).toBe(1000)
  expect(schedule.findNext('quick', 30_000 + MAX_WAIT_MS.incremental)).toBe('paths')
  schedule.recordRun('paths', run, 31_000)
  expect(schedule.measureLagMs(41_000)).toBe(0)
})

test('gives a slow test the time that the quick ones do not use', () => {
  expect(findLongestGap(simulate({ cheap: 1, slow: 2000 }).slow!)).toBeLessThan(90_000)
})

test('runs a test once more when a change has settled, and then only to refresh it', () => {
  const schedule = new TestSchedule()
  const run = { costMs: 1, inputs: INPUTS, refreshMs: 60_000, settleMs: 3000 }
  schedule.setTests(new Map([['test', 'global']]), 0)
  const starts: number[] = []
  for (let now = 0; now < 70_000; now += 1000) {
    schedule.markChanged(new Set(['route']), now)
    if (schedule.findNext('quick', now) === undefined) continue
    starts.push(now)
    schedule.recordRun('test', run, now)
  }
  expect(starts).toEqual([0, 3000, 63_000])
})

test('runs a deferred test only after the alerts of a change, and within a budget of its own', () => {
  expect(findLongestGap(simulate({ deferred: 0 }).deferred!)).toBe(7000)
  const starts = simulate({ paths: 100, deferred: 500 })
  expect(measureShare({ deferred: 500 }, starts)).toBeLessThan(0.035)
  expect(findLongestGap(starts.paths!)).toBeLessThan(1700)
})

test('a periodic test that finds a new failure in every run takes at most 2 % of a core', () => {
  const schedule = new TestSchedule()
  const run = { costMs: 7000, inputs: INPUTS, refreshMs: 15_000, settleMs: undefined, isFailing: true }
  const starts: number[] = []
  schedule.setTests(new Map([['macs', 'periodic']]), 0)
  for (let now = schedule.findDueTime(); now < 10 * HOUR_MS; now = schedule.findDueTime()) {
    starts.push(now)
    schedule.recordRun('macs', { ...run, confirmAt: now + 60_000 }, now)
  }
  expect(starts.slice(0, 4)).toEqual([60_000, 120_000, 820_000, 880_000])
  expect((starts.length * run.costMs) / (10 * HOUR_MS)).toBeLessThan(0.02)
})
