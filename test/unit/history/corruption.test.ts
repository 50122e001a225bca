import fc from 'fast-check'
import { expect, onTestFinished, test } from 'vitest'
import { compactHost } from '../../../src/history/ingest/compactor.ts'
import { CorruptFileError, Scrubber } from '../../../src/history/maintenance/scrub.ts'
import { readCorruptRangesAt, SnapshotReader } from '../../../src/history/read/snapshot-reader.ts'
import { encodeChunk } from '../../../src/history/storage/chunk.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { MAX_CORRUPT_RANGES, OPEN_END } from '../../../src/history/storage/metadata.ts'
import { formatWarnings } from '../../../src/model/messages/warnings.ts'
import { changesOf, filled, rowsAt, spoil } from '../../support/history/copies.ts'
import { HOSTS, steps, written } from '../../support/history/random.ts'
import { HOUR, NOW } from '../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'

const said: string[] = []
const tell = (text: string) => void said.push(text)
const log = { info: tell, warning: tell, error: tell, debug: tell }

function scrubbed(file: HistoryDb): void {
  const scrub = new Scrubber(log)
  while (scrub.step(file) < HOUR);
}

/** The pieces after which their table has another one. */
const olderOf = (file: HistoryDb) =>
  file
    .readChunksAfterId(0, Number.POSITIVE_INFINITY)
    .filter((piece) => file.readChunkEnd(piece) !== undefined)

test('damaged pieces cost their tables for their while, and another server gives that back to the change', async () => {
  let found = 0
  await fc.assert(
    fc.asyncProperty(steps, fc.array(fc.nat(), { minLength: 1, maxLength: 3 }), async (steps, which) => {
      const [whole, hurt, third] = [0, 1, 2].map(() => new HistoryDb(':memory:')) as [
        HistoryDb,
        HistoryDb,
        HistoryDb,
      ]
      const moments = written(whole, steps)
      const end = moments.at(-1)![0]
      written(hurt, steps)
      for (const file of [whole, hurt])
        file.setCheckpoint({ cursor: '0-0', replid: '', restored: '', tables: '', until: end })
      const older = olderOf(hurt)
      for (const { id } of new Set(which.flatMap((n) => older[n % older.length] ?? []))) spoil(hurt, id)
      scrubbed(hurt)
      found += hurt.readCorruptRanges().length
      // A new server that has its past from this one knows what that lacks.
      written(third, steps, [0, steps.length])
      await filled(third, hurt, end)
      for (const file of [hurt, third])
        for (const [at, state] of moments) {
          const lost = readCorruptRangesAt(file, at).map(({ host, table }) => `${host} ${table} `)
          const known = (rows: Iterable<[string, string]>) =>
            Object.fromEntries([...rows].filter(([name]) => !lost.some((of) => name.startsWith(of))))
          expect(known(Object.entries(rowsAt(file, at))), `at ${at}`).toEqual(known(state))
        }
      await filled(hurt, whole, end)
      expect(hurt.readCorruptRanges()).toEqual([])
      for (const [at, state] of moments)
        expect(rowsAt(hurt, at), `at ${at}`).toEqual(Object.fromEntries(state))
      // Of a millisecond in which a piece begins it has what came of it, and not each change.
      const edges = whole.readChunksAfterId(0, Number.POSITIVE_INFINITY).flatMap(({ ms }) => [ms - 1, ms])
      const changes = (file: HistoryDb) => changesOf(file, end).filter(({ at }) => !edges.includes(at))
      expect(changes(hurt)).toEqual(changes(whole))
      for (const file of [whole, hurt, third]) file.close()
    }),
    { numRuns: 200 },
  )
  expect(found).toBeGreaterThan(0)
})

/** A link whose MTU changes with each millisecond from 1 to 1500: pieces have 500 changes. */
function counting(first = 1): HistoryDb {
  const file = new HistoryDb(':memory:')
  onTestFinished(() => file.close())
  file.setStartTime(0)
  file.setCheckpoint({ cursor: '0-0', replid: '', restored: '', tables: '', until: 2000 })
  for (let ms = first; ms <= 1500; ms++)
    file.appendEntry({
      id: `${ms}-0`,
      host: 'leaf01',
      seq: ms,
      changed: ms,
      text: `P\tlink\tswp1\t{"mtu":${ms}}`,
    })
  compactHost(file, 'leaf01', 2000)
  return file
}

test('each change is there once, though the pieces of the other server begin at other moments', async () => {
  const [hurt, other] = [counting(), counting(100)]
  const changes = changesOf(hurt, 2000)
  spoil(hurt, olderOf(hurt)[1]!.id)
  scrubbed(hurt)
  await filled(hurt, other, 2000)
  expect([hurt.readCorruptRanges(), changesOf(hurt, 2000)]).toEqual([[], changes])
})

test('what the other server cuts out while it gives its past is known to be missing', async () => {
  const [other, empty] = [counting(), counting(2000)]
  empty.setStartTime(2000)
  await filled(empty, other, 2000, 1, () => {
    if (other.readCorruptRanges().length === 0) spoil(other, olderOf(other)[1]!.id)
    scrubbed(other)
  })
  expect(empty.readCorruptRanges()).toEqual([{ host: 'leaf01', table: 'link', from: 500, until: 1001 }])
})

test('the verdicts of a damaged while are not those of before it', async () => {
  const file = counting()
  file.setCorruptRanges([{ host: 'cluster', table: 'cluster', from: 500, until: 1000 }])
  await expect(new SnapshotReader(file, 700).validations()).rejects.toThrow('is damaged on this server')
  expect(await new SnapshotReader(file, 1000).validations()).toEqual([])
})

test('every answer over a damaged while says so, and has the other hosts', async () => {
  const past = new HistoryFixture(NOW - 5 * HOUR)
  onTestFinished(() => past.close())
  for (const host of HOSTS) {
    // A piece has 500 changes: one of each hour.
    for (let n = 0; n < 1500; n++) {
      const at = NOW - (4 - Math.floor(n / 500)) * HOUR + n
      past.add(at, host, { link: { interface: 'swp1', state: 'up', mtu: 1000 + n } })
    }
    compactHost(past.file, host, NOW)
  }
  spoil(past.file, olderOf(past.file)[1]!.id)
  scrubbed(past.file)
  expect(said.at(-1)).toMatch(/^the past of the table link of leaf01 is damaged from 2026-11-23T12:00:00Z on/)

  const then = past.history.openAt(NOW - 2.5 * HOUR, NOW)
  const { body, warnings } = await past.query(
    { question: 'interfaces', args: { json: true } },
    then,
    NOW - 2.5 * HOUR,
  )
  expect(JSON.parse(body).link).toMatchObject([{ mtu: 1499, current: false }, { mtu: 1999 }])
  expect(formatWarnings(warnings)).toContain(
    'UNREADABLE: link of leaf01 (for 29m:59s): its past is damaged on this server',
  )

  const over = { 'text-time': '150m', 'text-endtime': '90m' }
  const diff = await past.query({ question: 'diff', args: { ...over, json: true } })
  expect(JSON.parse(diff.body)).toMatchObject({ complete: false, differences: [{ hostname: 'leaf02' }] })
  for (const question of ['changes', 'past'])
    expect(formatWarnings((await past.query({ question, args: over })).warnings)).toContain(
      'is not known on this server, as what it kept of the table link of leaf01 was damaged',
    )
})

test('a disk that damages piece after piece is not believed', () => {
  const file = new HistoryDb(':memory:')
  onTestFinished(() => file.close())
  file.setCorruptRanges(
    Array(MAX_CORRUPT_RANGES).fill({ host: 'leaf02', table: 'link', from: 0, until: OPEN_END }),
  )
  file.addChunk({
    host: 'leaf01',
    table: 'link',
    ms: 5,
    bytes: encodeChunk({ base: new Map(), changes: [] }),
  })
  scrubbed(file)
  spoil(file, 1)
  expect(() => scrubbed(file)).toThrow(CorruptFileError)
})
