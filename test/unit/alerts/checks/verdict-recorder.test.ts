import { expect, test } from 'vitest'
import { recordVerdicts } from '../../../../src/alerts/checks/verdict-recorder.ts'
import type { Verdict, VerdictState } from '../../../../src/protocol/checks/verdict-record.ts'

const SUBJECT = 'validation bgp'
const START = 1_000_000
const passed: Verdict = { check: 'bgp', every: 60_000, verdict: 'passed', judged: 8, failed: 0, unknown: 0 }
const failed: Verdict = { ...passed, verdict: 'failed', failed: 1, what: 'leaf01 swp51: not established' }
const unknown: Verdict = { ...passed, verdict: 'unknown', unknown: 1 }

/** Evaluates once a second, and returns the records that would be written, with their times in seconds. */
function play(seconds: number, getVerdict: (second: number) => Verdict) {
  let state: VerdictState = { records: new Map() }
  const written = []
  for (let second = 0; second < seconds; second++) {
    const next = recordVerdicts(state, { [SUBJECT]: getVerdict(second) }, START + 1000 * second)
    const record = next.records.get(SUBJECT)!
    if (record !== state.records.get(SUBJECT)) written.push({ ...record, second })
    state = next
  }
  return { state, written }
}

test('writes only changes: a failure at once, and its end when it is ten seconds old', () => {
  const { written, state } = play(3600, (second) => (second === 2 ? failed : passed))
  expect(written.map(({ second, verdict }) => [second, verdict])).toEqual([
    [0, 'passed'],
    [2, 'failed'],
    [12, 'passed'],
  ])
  expect(state).toMatchObject({ gap: undefined, recordedUntil: START + 3_599_000 })
})

test.each<[string, (second: number) => Verdict, number]>([
  ['the verdict', (second) => [passed, unknown, failed][second % 3]!, 3 * 360],
  ['a count', (second) => ({ ...passed, judged: second + 1 }), 120],
  ['the reason', (second) => ({ ...failed, what: ['down', 'idle', 'shut'][second % 3] }), 360],
  ['an age', (second) => ({ ...failed, what: `silent for ${second}s` }), 6],
])('bounds the records of an hour in which %s changes every second', (_, getVerdict, limit) => {
  const { length } = play(3600, getVerdict).written
  expect(length).toBeLessThanOrEqual(limit)
  expect(length).toBeGreaterThan(limit / 3)
})

test('only a pass or other arguments end a failure', () => {
  const verdicts = [failed, unknown, failed, { ...failed, asked: 'include 0' }, passed]
  const { written } = play(100, (second) => verdicts[Math.floor(second / 20)]!)
  expect(written.map(({ since }) => since)).toEqual([START, START, START, START + 60_000, undefined])
})

test('records a time without verdicts as a gap, unless it is as short as a failover', () => {
  const { state } = play(1, () => passed)
  expect(recordVerdicts(state, undefined, START + 20_000)).toBe(state)
  expect(recordVerdicts(state, { [SUBJECT]: passed }, START + 20_000).gap).toBeUndefined()
  const resumed = recordVerdicts(state, { [SUBJECT]: passed }, START + 40_000)
  expect(resumed.gap).toEqual({ from: START, until: START + 40_000 })
  expect(resumed.records.get(SUBJECT)).toBe(state.records.get(SUBJECT))
})

test('a step of the clock that is undone leaves no time in the future', () => {
  const ahead = recordVerdicts(play(1, () => passed).state, { [SUBJECT]: failed }, 100 * START)
  const { gap, records } = recordVerdicts(ahead, { [SUBJECT]: failed }, START + 5000)
  expect(gap).toEqual({ from: START, until: START + 5000 })
  expect(records.get(SUBJECT)).toMatchObject({ at: START + 5000, since: START + 5000 })
})

test('drops the record of a subject that is gone', () => {
  expect(recordVerdicts(play(1, () => passed).state, {}, START + 1000).records.size).toBe(0)
})
