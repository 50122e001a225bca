import fc from 'fast-check'
import { expect, test } from 'vitest'
import { FINALITY_DELAY_MS } from '../../../../src/history/ingest/compactor.ts'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'
import { findBackfillRange } from '../../../../src/history/sync/backfill.ts'
import { readAvailability } from '../../../../src/history/sync/export.ts'
import { changesOf, filled, rowsAt } from '../../../support/history/copies.ts'
import { steps, written } from '../../../support/history/random.ts'

const about = fc.tuple(steps, fc.nat(), fc.nat(), fc.constantFrom(1, 2 ** 20))

test('what a server missed it has of another one, for every moment and to the change', async () => {
  await fc.assert(
    fc.asyncProperty(about, async ([steps, one, other, most]) => {
      const [left = 0, back = 0] = [one, other].map((n) => n % (steps.length + 1)).sort((a, b) => a - b)
      const [whole, lacking] = [new HistoryDb(':memory:'), new HistoryDb(':memory:')]
      const moments = written(whole, steps)
      const end = moments.at(-1)![0]
      whole.setCheckpoint({ cursor: '0-0', replid: '', restored: '', tables: '', until: end })
      written(lacking, steps, [left, back])
      // Of the millisecond in which it left or came back it has what came of it, and not each change.
      const edges = [left, back].map((n) => steps.slice(0, n).reduce((ms, { after }) => ms + after, 1))
      const changes = (file: HistoryDb) => changesOf(file, end).filter(({ at }) => !edges.includes(at))
      const expected = changes(whole)
      await filled(lacking, whole, end, most)
      expect([lacking.readStartTime(), lacking.readGaps()]).toEqual([0, []])
      for (const [at, state] of moments)
        expect(rowsAt(lacking, at), `at ${at}`).toEqual(Object.fromEntries(state))
      expect(changes(lacking)).toEqual(expected)
      for (const file of [whole, lacking]) file.close()
    }),
    { numRuns: 200 },
  )
})

test('it has what was known of the agents, too, and what this server knows itself stays', async () => {
  const [whole, lacking] = [new HistoryDb(':memory:'), new HistoryDb(':memory:')]
  whole.setStartTime(0)
  whole.setCheckpoint({ cursor: '0-0', replid: '', restored: '', tables: '', until: 3000 })
  for (let ms = 1; ms <= 1200; ms++) whole.addAgent('leaf01', ms, `{"n":${ms}}`)
  whole.addAgent('leaf02', 700, '{}')
  whole.addAgent('leaf02', 800, '')
  lacking.setStartTime(2000)
  lacking.addAgent('leaf01', 2000, '{"n":"here"}')
  await filled(lacking, whole, 3000)
  for (const ms of [0, 1, 500, 501, 750, 900, 1200, 1999])
    expect(lacking.readAgentsAt(ms)).toEqual(whole.readAgentsAt(ms))
  expect(lacking.readAgentsAt(2000)).toEqual(new Map([['leaf01', '{"n":"here"}']]))
})

test('a lost master that is back gives nothing out of what it had last', () => {
  const file = new HistoryDb(':memory:')
  file.setStartTime(0)
  // The time now is no matter: it was off for a day.
  file.setCheckpoint({ cursor: '9-0', replid: '', restored: '', tables: '', until: FINALITY_DELAY_MS + 1000 })
  expect(readAvailability(file)).toMatchObject({ begin: 0, settled: 1000 })
})

test('of a gap that is had, which another server knows; what it will know soon is waited for', () => {
  const HOUR_MS = 3_600_000
  const gap = { from: 10 * HOUR_MS, until: 20 * HOUR_MS, why: '' }
  const span = { begin: 0, settled: 30 * HOUR_MS, gaps: [], shortened: [], tables: [], damages: [] }
  const of = (other: Partial<typeof span>, oldest = 0) => {
    const range = findBackfillRange(gap, { ...span, ...other }, oldest)
    return range && [range.from / HOUR_MS, range.until / HOUR_MS]
  }
  expect(of({})).toEqual([10, 20])
  expect(of({ begin: 12 * HOUR_MS })).toEqual([12, 20])
  expect(of({}, 15 * HOUR_MS)).toEqual([15, 20])
  expect(of({ settled: 19 * HOUR_MS })).toEqual([10, 19])
  expect(of({ settled: 10.5 * HOUR_MS })).toBeUndefined()
  expect(of({ begin: 20 * HOUR_MS - 1000 })).toBeUndefined()
  expect(findBackfillRange(gap, { ...span, gaps: [{ from: 12 * HOUR_MS, until: 13 * HOUR_MS }] }, 0)).toEqual(
    {
      from: 13 * HOUR_MS,
      until: 20 * HOUR_MS,
    },
  )
})
