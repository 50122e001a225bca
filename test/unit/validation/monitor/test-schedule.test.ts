import { expect, test } from 'vitest'
import { TestSchedule } from '../../../../src/validation/monitor/test-schedule.ts'

const HOUR_MS = 3_600_000
const INPUTS = new Set(['link'])

/** Simulates an hour in which the input of every test changes constantly. Returns the start times by test. */
function simulate(costs: Readonly<Record<string, number>>, overheadShare = 0): Record<string, number[]> {
  const schedule = new TestSchedule()
  const starts = Object.fromEntries(Object.keys(costs).map((id) => [id, [] as number[]]))
  schedule.setTests(new Map(Object.keys(costs).map((id) => [id, id === 'paths' ? 'paths' : 'global'])), 0)
  for (let now = 0; now < HOUR_MS; now += 1000) {
    schedule.markChanged(INPUTS, now)
    schedule.recordOverhead(overheadShare * 1000)
    const findNext = () => schedule.findNext('quick', now) ?? schedule.findNext('slow', now)
    for (let id = findNext(); id !== undefined; id = findNext()) {
      starts[id]!.push(now)
      schedule.recordRun(
        id,
        { costMs: costs[id]!, inputs: INPUTS, refreshMs: HOUR_MS, settleMs: undefined },
        now,
      )
      now += costs[id]!
      schedule.recordOverhead(overheadShare * costs[id]!)
    }
  }
  return starts
}

const findLongestGap = (times: readonly number[]) =>
  Math.max(...times.map((time, i) => (times[i + 1] ?? HOUR_MS) - time))

test('stays within the budget under constant change, favors cheap tests and starves none', () => {
  const costs = { cheap: 10, medium: 50, paths: 300, costly: 500, slow: 1000, slower: 2000 }
  const starts = simulate(costs)
  const totalMs = Object.entries(costs).reduce((sum, [id, cost]) => sum + cost * starts[id]!.length, 0)
  expect(totalMs / HOUR_MS).toBeGreaterThan(0.07)
  expect(totalMs / HOUR_MS).toBeLessThan(0.08)
  expect(findLongestGap(starts.cheap!)).toBeLessThan(6000)
  expect(findLongestGap(starts.paths!)).toBeLessThan(20_000)
  expect(findLongestGap(starts.costly!)).toBeLessThan(180_000)
  expect(findLongestGap(starts.slower!)).toBeLessThan(400_000)
})

test.for([
  [0.02, 0.055],
  [0.5, 0.038],
] as const)('with an overhead of %f of a core, the tests get %f', ([overheadShare, expected]) => {
  const starts = simulate({ quick: 200, slow: 3000 }, overheadShare)
  expect((200 * starts.quick!.length + 3000 * starts.slow!.length) / HOUR_MS).toBeCloseTo(expected, 2)
})

test('gives a slow test the time that the quick ones do not use', () => {
  expect(findLongestGap(simulate({ cheap: 1, slow: 2000 }).slow!)).toBeLessThan(30_000)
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
