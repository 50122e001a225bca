import fc from 'fast-check'
import { expect, test } from 'vitest'
import { COMPACTION_DELAY_MS } from '../../../../src/history/ingest/compactor.ts'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'
import { findBackfillRange, HistoryBackfill } from '../../../../src/history/sync/backfill.ts'
import { readExportableRanges } from '../../../../src/history/sync/export.ts'
import { createLog } from '../../../support/format-fixtures.ts'
import { backfillFrom, readChanges, readRowsAt } from '../../../support/history/backfill.ts'
import { recordSteps, steps } from '../../../support/history/random.ts'
import { countRuns } from '../../../support/thorough.ts'

const scenario = fc.tuple(steps, fc.nat(), fc.nat(), fc.constantFrom(1, 2 ** 20))

test('restores every missed state and change from a peer', async () => {
  await fc.assert(
    fc.asyncProperty(scenario, async ([steps, a, b, maxBytes]) => {
      const [left = 0, back = 0] = [a, b].map((n) => n % (steps.length + 1)).sort((x, y) => x - y)
      const complete = new HistoryDb(':memory:')
      const incomplete = new HistoryDb(':memory:')
      const states = recordSteps(complete, steps)
      const end = states.at(-1)![0]
      complete.metadata.setCheckpoint({ cursor: '0-0', replid: '', restored: '', tables: '', until: end })
      recordSteps(incomplete, steps, [left, back])
      // In the milliseconds at the edges of the gap only the resulting state is restored, not each change.
      const edges = [left, back].map((n) => steps.slice(0, n).reduce((ms, { after }) => ms + after, 1))
      const changes = (db: HistoryDb) => readChanges(db, end).filter(({ at }) => !edges.includes(at))
      const expected = changes(complete)
      await backfillFrom(incomplete, complete, end, maxBytes)
      expect([incomplete.metadata.readStartTime(), incomplete.metadata.readGaps()]).toEqual([0, []])
      for (const [at, state] of states)
        expect(readRowsAt(incomplete, at), `at ${at}`).toEqual(Object.fromEntries(state))
      expect(changes(incomplete)).toEqual(expected)
      for (const db of [complete, incomplete]) db.close()
    }),
    { numRuns: countRuns(200) },
  )
})

test('a gap that is filled in parts keeps every change outside what is still missing', async () => {
  await fc.assert(
    fc.asyncProperty(scenario, fc.nat(), async ([steps, a, b, maxBytes], c) => {
      const [left = 0, back = 0] = [a, b].map((n) => n % (steps.length + 1)).sort((x, y) => x - y)
      const complete = new HistoryDb(':memory:')
      const incomplete = new HistoryDb(':memory:')
      const end = recordSteps(complete, steps).at(-1)![0]
      complete.metadata.setCheckpoint({ cursor: '0-0', replid: '', restored: '', tables: '', until: end })
      // History from a backup is transferred however short it is.
      complete.metadata.setRestoredUntil(end)
      recordSteps(incomplete, steps, [left, back])
      const edges = [left, back].map((n) => steps.slice(0, n).reduce((ms, { after }) => ms + after, 1))
      const middle = c % (end + 1)
      const expected = readChanges(complete, end)
      for (const settled of [middle, end]) {
        await backfillFrom(incomplete, complete, settled, maxBytes)
        const missing = [
          { from: 0, until: incomplete.metadata.readStartTime() },
          ...incomplete.metadata.readGaps(),
        ]
        const isKnown = ({ at }) =>
          ![middle, ...edges].includes(at) && !missing.some(({ from, until }) => at >= from && at <= until)
        expect(readChanges(incomplete, end).filter(isKnown)).toEqual(expected.filter(isKnown))
      }
      expect(incomplete.metadata.readGaps()).toEqual([])
      for (const db of [complete, incomplete]) db.close()
    }),
    { numRuns: countRuns(100) },
  )
})

test('restores agent records without overwriting local ones', async () => {
  const complete = new HistoryDb(':memory:')
  const incomplete = new HistoryDb(':memory:')
  complete.metadata.setStartTime(0)
  complete.metadata.setCheckpoint({ cursor: '0-0', replid: '', restored: '', tables: '', until: 3000 })
  for (let ms = 1; ms <= 1200; ms++) complete.agents.add('leaf01', ms, `{"n":${ms}}`)
  complete.agents.add('leaf02', 700, '{}')
  complete.agents.add('leaf02', 800, '')
  incomplete.metadata.setStartTime(2000)
  incomplete.agents.add('leaf01', 2000, '{"n":"here"}')
  await backfillFrom(incomplete, complete, 3000)
  for (const ms of [0, 1, 500, 501, 750, 900, 1200, 1999])
    expect(incomplete.agents.readAllAt(ms)).toEqual(complete.agents.readAllAt(ms))
  expect(incomplete.agents.readAllAt(2000)).toEqual(new Map([['leaf01', '{"n":"here"}']]))
})

test('a returning master does not export its last, possibly unreplicated writes', () => {
  const db = new HistoryDb(':memory:')
  db.metadata.setStartTime(0)
  // The current time is irrelevant: the server may have been down for a day.
  db.metadata.setCheckpoint({
    cursor: '9-0',
    replid: '',
    restored: '',
    tables: '',
    until: COMPACTION_DELAY_MS + 1000,
  })
  expect(readExportableRanges(db)).toMatchObject({ begin: 0, settled: 1000 })
})

test('selects the part of a gap that the peer has, and waits for history that is almost final', () => {
  const HOUR_MS = 3_600_000
  const gap = { from: 10 * HOUR_MS, until: 20 * HOUR_MS, why: '' }
  const availability = { begin: 0, settled: 30 * HOUR_MS, gaps: [], shortened: [], tables: [], damages: [] }
  const findRange = (other: Partial<typeof availability>, oldest = 0) => {
    const range = findBackfillRange(gap, { ...availability, ...other }, oldest)
    return range && [range.from / HOUR_MS, range.until / HOUR_MS]
  }
  expect(findRange({})).toEqual([10, 20])
  expect(findRange({ begin: 12 * HOUR_MS })).toEqual([12, 20])
  expect(findRange({}, 15 * HOUR_MS)).toEqual([15, 20])
  expect(findRange({ settled: 19 * HOUR_MS })).toEqual([10, 19])
  expect(findRange({ settled: 10.5 * HOUR_MS })).toBeUndefined()
  expect(findRange({ begin: 20 * HOUR_MS - 1000 })).toBeUndefined()
  expect(
    findBackfillRange(gap, { ...availability, gaps: [{ from: 12 * HOUR_MS, until: 13 * HOUR_MS }] }, 0),
  ).toEqual({
    from: 13 * HOUR_MS,
    until: 20 * HOUR_MS,
  })
})

test.each([
  ['an outage', new Error('timed out'), /^backfill from ts02 failed: timed out$/],
  [
    'a bug',
    new TypeError('not a function'),
    /^backfill from ts02 failed: not a function \[at .*backfill\.test/,
  ],
])(
  'a transfer that fails because of %s keeps its cause, with a stack only for a bug',
  async (_, cause, message) => {
    const db = new HistoryDb(':memory:')
    db.metadata.setStartTime(2000)
    const peers = {
      listServers: async () => ['ts02'],
      fetchAvailability: async () => ({
        begin: 0,
        settled: 3000,
        gaps: [],
        shortened: [],
        tables: [],
        damages: [],
      }),
      fetchPage: () => Promise.reject(cause),
    }
    const error = await new HistoryBackfill(peers, createLog()).step(db, 0).catch((failure) => failure)
    db.close()
    expect(error.cause).toBe(cause)
    expect(error.message).toMatch(message)
  },
)
