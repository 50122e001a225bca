import { afterEach, beforeEach, expect, test } from 'vitest'
import { VERDICT_SERIES, type VerdictState } from '../../../../src/protocol/checks/verdict-record.ts'
import type { QueryRequest } from '../../../../src/protocol/cluster/local-api.ts'
import { FakeReader, HOUR, NOW, SECOND, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const MINUTE = 60 * SECOND
const EVERY = 10 * MINUTE
/** The start of an interval, about an hour ago. */
const START = NOW - HOUR - (NOW % EVERY)
const minute = (count: number) => START + count * MINUTE

let fixture: HistoryFixture
let state: VerdictState

beforeEach(() => {
  fixture = new HistoryFixture(NOW - 72 * HOUR)
  state = { records: new Map(), recordedUntil: NOW }
})
afterEach(() => fixture.close())

function record(
  at: number,
  verdict: string | undefined,
  subject = 'validation peering',
  every = EVERY,
): void {
  const counts = { judged: 8, failed: verdict === 'failed' ? 1 : 0, unknown: 0 }
  const row = verdict ? { check: 'bgp', every, at, verdict, ...counts } : undefined
  fixture.observe(at, 'cluster', VERDICT_SERIES.host, `verdict ${subject}`, row)
}

function recordGap(from: number, until: number): void {
  fixture.observe(until, 'cluster', VERDICT_SERIES.host, 'verdict-gap', { from, until })
  state = { ...state, gap: { from, until } }
}

async function ask(request: QueryRequest, store = new FakeReader([]), at = NOW) {
  const args = { ...request.args, json: true as const }
  const sources = { verdicts: async () => state }
  const { body } = await show({ ...request, args }, store, at, fixture.history, [], undefined, sources)
  return JSON.parse(body)
}

/** The verdicts of the intervals in the hour after `START`, oldest first. */
async function listHour(): Promise<string[]> {
  const rows = (await ask({ question: 'validation-history', args: {} }))['validation-history']
  return rows.flatMap(({ time, verdict }) => (time * 1000 < minute(60) ? verdict : [])).reverse()
}

async function showAround(at: number) {
  return (await ask({ question: 'validation', args: {} }, fixture.history.openAt(at, NOW), at)).validation
}

test('has a row for each interval with its worst result, and hides no short failure', async () => {
  record(minute(0), 'passed')
  record(minute(12), 'failed')
  record(minute(12.2), 'passed')
  record(minute(25), 'unknown')
  record(minute(25.2), 'passed')
  record(minute(35), 'unknown')
  record(minute(37), 'passed')
  expect(await listHour()).toEqual(['passed', 'failed', 'passed', 'unknown', 'passed', 'passed'])
  expect(await showAround(minute(12.1))).toMatchObject([{ name: 'peering', verdict: 'failed', failed: 1 }])
  expect(await showAround(minute(20))).toMatchObject([{ verdict: 'passed', time: minute(20) / 1000 }])
})

test('shows a time without evaluation as unknown, although that is recorded only at its end', async () => {
  record(minute(0), 'passed')
  recordGap(minute(8), minute(22))
  recordGap(minute(41), minute(42))
  expect(await listHour()).toEqual(['unknown', 'unknown', 'unknown', 'passed', 'unknown', 'passed'])
  expect(await showAround(minute(15))).toMatchObject([
    { verdict: 'unknown', judged: 0, first: 'the checks were not evaluated' },
  ])
  expect(await showAround(minute(30))).toMatchObject([{ verdict: 'passed' }])
})

test('does not continue the last verdict while nothing evaluates', async () => {
  record(minute(0), 'passed')
  state = { ...state, recordedUntil: minute(25) }
  expect(await listHour()).toEqual(['passed', 'passed', 'unknown', 'unknown', 'unknown', 'unknown'])
  expect(await showAround(minute(40))).toMatchObject([{ verdict: 'unknown' }])
})

test('keeps the rows of a deleted validation, after the runs that an earlier release stored', async () => {
  const run = {
    check: 'bgp',
    every: EVERY,
    at: minute(1),
    verdict: 'failed',
    judged: 8,
    failed: 1,
    unknown: 0,
  }
  fixture.observe(minute(1), 'cluster', 'cluster', 'validation peering', run)
  fixture.observe(minute(11), 'cluster', 'cluster', 'validation peering', undefined)
  record(minute(12), 'passed')
  record(minute(25), undefined)
  expect(await listHour()).toEqual(['failed', 'passed', 'passed'])
  expect(await showAround(minute(5))).toMatchObject([{ verdict: 'failed', time: minute(1) / 1000 }])
  expect(await showAround(minute(30))).toEqual([])
})

test('counts every interval, and lists only the newest of too many', async () => {
  for (const subject of ['validation a', 'rule b']) record(NOW - 48 * HOUR, 'passed', subject, MINUTE)
  const listed = await ask({ question: 'validation-history', args: {} })
  expect(listed['validation-history']).toHaveLength(2000)
  expect(listed.notes.map(({ code }) => code)).toContain('changes-cut')
  const { count } = await ask({ question: 'validation-history', args: { name: 'b', count: true } })
  expect(count).toBe(1440)
})
