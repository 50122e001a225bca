import fc from 'fast-check'
import { expect, onTestFinished, test } from 'vitest'
import { compactHostLog } from '../../../../src/history/ingest/compactor.ts'
import { ChunkScrubber } from '../../../../src/history/maintenance/chunk-scrubber.ts'
import { PointInTimeReader } from '../../../../src/history/read/point-in-time-reader.ts'
import { encodeChunk } from '../../../../src/history/storage/chunk.ts'
import { MAX_CORRUPT_RANGES, OPEN_RANGE_END } from '../../../../src/history/storage/coverage-metadata.ts'
import { CorruptFileError, HistoryDb } from '../../../../src/history/storage/history-db.ts'
import { formatWarnings } from '../../../../src/protocol/messages/query-warnings.ts'
import { backfillFrom, corruptChunk, readChanges, readRowsAt } from '../../../support/history/backfill.ts'
import { HOSTS, recordSteps, steps } from '../../../support/history/random.ts'
import { HOUR, NOW } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { countRuns } from '../../../support/thorough.ts'

const logged: string[] = []
const record = (text: string) => void logged.push(text)
const log = { info: record, warning: record, error: record, debug: record }

function runScrub(db: HistoryDb): void {
  const scrub = new ChunkScrubber(log)
  while (scrub.step(db) < HOUR);
}

/** Returns the chunks that have a successor. */
const listClosedChunks = (db: HistoryDb) =>
  db.readChunksAfterId(0, Number.POSITIVE_INFINITY).filter((chunk) => db.readChunkEnd(chunk) !== undefined)

test('a corrupt chunk affects only its table and time range, and backfill restores every change', async () => {
  let found = 0
  await fc.assert(
    fc.asyncProperty(steps, fc.array(fc.nat(), { minLength: 1, maxLength: 3 }), async (steps, indexes) => {
      const complete = new HistoryDb(':memory:')
      const corrupt = new HistoryDb(':memory:')
      const third = new HistoryDb(':memory:')
      const states = recordSteps(complete, steps)
      const end = states.at(-1)![0]
      recordSteps(corrupt, steps)
      for (const db of [complete, corrupt])
        db.metadata.setCheckpoint({ cursor: '0-0', replid: '', restored: '', tables: '', until: end })
      const older = listClosedChunks(corrupt)
      for (const { id } of new Set(indexes.flatMap((n) => older[n % older.length] ?? [])))
        corruptChunk(corrupt, id)
      runScrub(corrupt)
      found += corrupt.metadata.readCorruptRanges().length
      // A server that backfills from this one also learns of its corrupt ranges.
      recordSteps(third, steps, [0, steps.length])
      await backfillFrom(third, corrupt, end)
      for (const db of [corrupt, third])
        for (const [at, state] of states) {
          const lost = db.metadata.readCorruptRangesAt(at).map(({ host, table }) => `${host} ${table} `)
          const known = (rows: Iterable<[string, string]>) =>
            Object.fromEntries([...rows].filter(([name]) => !lost.some((prefix) => name.startsWith(prefix))))
          expect(known(Object.entries(readRowsAt(db, at))), `at ${at}`).toEqual(known(state))
        }
      await backfillFrom(corrupt, complete, end)
      expect(corrupt.metadata.readCorruptRanges()).toEqual([])
      for (const [at, state] of states)
        expect(readRowsAt(corrupt, at), `at ${at}`).toEqual(Object.fromEntries(state))
      // In the first millisecond of a chunk only the resulting state is restored, not each change.
      const edges = complete.readChunksAfterId(0, Number.POSITIVE_INFINITY).flatMap(({ ms }) => [ms - 1, ms])
      const changes = (db: HistoryDb) => readChanges(db, end).filter(({ at }) => !edges.includes(at))
      expect(changes(corrupt)).toEqual(changes(complete))
      for (const db of [complete, corrupt, third]) db.close()
    }),
    { numRuns: countRuns(200) },
  )
  expect(found).toBeGreaterThan(0)
})

/** Records a link whose MTU changes every millisecond up to 1500. A chunk holds 500 changes. */
function createCountingDb(first = 1): HistoryDb {
  const db = new HistoryDb(':memory:')
  onTestFinished(() => db.close())
  db.metadata.setStartTime(0)
  db.metadata.setCheckpoint({ cursor: '0-0', replid: '', restored: '', tables: '', until: 2000 })
  for (let ms = first; ms <= 1500; ms++)
    db.appendEntry({
      id: `${ms}-0`,
      host: 'leaf01',
      seq: ms,
      changed: ms,
      text: `P\tlink\tswp1\t{"mtu":${ms}}`,
    })
  compactHostLog(db, 'leaf01', 2000)
  return db
}

test('backfill duplicates no change when the chunk boundaries of the peer differ', async () => {
  const corrupt = createCountingDb()
  const other = createCountingDb(100)
  const changes = readChanges(corrupt, 2000)
  corruptChunk(corrupt, listClosedChunks(corrupt)[1]!.id)
  runScrub(corrupt)
  await backfillFrom(corrupt, other, 2000)
  expect([corrupt.metadata.readCorruptRanges(), readChanges(corrupt, 2000)]).toEqual([[], changes])
})

test('backfill records a range that the peer finds corrupt during the transfer', async () => {
  const other = createCountingDb()
  const empty = createCountingDb(2000)
  empty.metadata.setStartTime(2000)
  await backfillFrom(empty, other, 2000, 1, () => {
    if (other.metadata.readCorruptRanges().length === 0) corruptChunk(other, listClosedChunks(other)[1]!.id)
    runScrub(other)
  })
  expect(empty.metadata.readCorruptRanges()).toEqual([
    { host: 'leaf01', table: 'link', from: 500, until: 1001 },
  ])
})

test('rejects a query for check results in a corrupt range instead of returning older ones', async () => {
  const db = createCountingDb()
  db.metadata.setCorruptRanges([{ host: 'cluster', table: 'cluster', from: 500, until: 1000 }])
  await expect(new PointInTimeReader(db, 700).validations()).rejects.toThrow('is corrupt on this server')
  expect(await new PointInTimeReader(db, 1000).validations()).toEqual([])
})

test('queries over a corrupt range warn about it and still return the other hosts', async () => {
  const history = new HistoryFixture(NOW - 5 * HOUR)
  onTestFinished(() => history.close())
  for (const host of HOSTS) {
    // One chunk of 500 changes per hour.
    for (let n = 0; n < 1500; n++) {
      const at = NOW - (4 - Math.floor(n / 500)) * HOUR + n
      history.add(at, host, { link: { interface: 'swp1', state: 'up', mtu: 1000 + n } })
    }
    compactHostLog(history.file, host, NOW)
  }
  corruptChunk(history.file, listClosedChunks(history.file)[1]!.id)
  runScrub(history.file)
  expect(logged.at(-1)).toMatch(
    /^the history of table link of leaf01 is corrupt from 2026-11-23T12:00:00Z on/,
  )

  const reader = history.history.openAt(NOW - 2.5 * HOUR, NOW)
  const { body, warnings } = await history.query(
    { question: 'interfaces', args: { json: true } },
    reader,
    NOW - 2.5 * HOUR,
  )
  expect(JSON.parse(body).link).toMatchObject([{ mtu: 1499, current: false }, { mtu: 1999 }])
  expect(formatWarnings(warnings)).toContain(
    'UNREADABLE: cannot collect link on leaf01 (for 29m:59s): its history is corrupt on this server',
  )

  const over = { 'text-time': '150m', 'text-endtime': '90m' }
  const diff = await history.query({ question: 'diff', args: { ...over, json: true } })
  expect(JSON.parse(diff.body)).toMatchObject({ complete: false, differences: [{ hostname: 'leaf02' }] })
  for (const question of ['changes', 'past'])
    expect(formatWarnings((await history.query({ question, args: over })).warnings)).toContain(
      '(the history of table link of leaf01 is corrupt)',
    )
})

test('gives up on a file with too many corrupt chunks', () => {
  const db = new HistoryDb(':memory:')
  onTestFinished(() => db.close())
  db.metadata.setCorruptRanges(
    Array(MAX_CORRUPT_RANGES).fill({ host: 'leaf02', table: 'link', from: 0, until: OPEN_RANGE_END }),
  )
  db.addChunk({
    host: 'leaf01',
    table: 'link',
    ms: 5,
    bytes: encodeChunk({ base: new Map(), changes: [] }),
  })
  runScrub(db)
  corruptChunk(db, 1)
  expect(() => runScrub(db)).toThrow(CorruptFileError)
})
