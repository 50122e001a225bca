import { randomBytes } from 'node:crypto'
import { zstdCompressSync } from 'node:zlib'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { compactHost } from '../../../src/history/ingest/compactor.ts'
import { pruneBefore } from '../../../src/history/maintenance/time-retention.ts'
import { readStateAt } from '../../../src/history/read/snapshot-reader.ts'
import { decodeChunk, encodeChunk, type RowChange } from '../../../src/history/storage/chunk.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { HOSTS, steps, TABLES, written } from '../../support/history/random.ts'

test('at every moment the rows are those that the log had made by then, however much of it is packed', () => {
  fc.assert(
    fc.property(steps, (steps) => {
      const file = new HistoryDb(':memory:')
      for (const [at, state] of written(file, steps)) {
        const found = HOSTS.flatMap((host) =>
          TABLES.flatMap((table) =>
            [...readStateAt(file, host, table, at)].map(
              ([key, { row }]) => [`${host} ${table} ${key}`, row] as const,
            ),
          ),
        )
        expect(Object.fromEntries(found)).toEqual(Object.fromEntries(state))
      }
      file.close()
    }),
    { numRuns: 150 },
  )
})

test('long histories are cut into pieces, of which the oldest can be forgotten', () => {
  const file = new HistoryDb(':memory:')
  for (let ms = 1; ms <= 3000; ms++)
    file.appendEntry({
      id: `${ms}-0`,
      host: 'leaf01',
      seq: ms,
      changed: ms,
      text: `P\tlink\tswp1\t{"value":${ms}}`,
    })
  compactHost(file, 'leaf01', 2500)
  const valueAt = (ms: number) => readStateAt(file, 'leaf01', 'link', ms).get('swp1')?.row
  expect([1, 600, 2500, 2501, 3000].map(valueAt)).toEqual(
    [1, 600, 2500, 2501, 3000].map((ms) => `{"value":${ms}}`),
  )
  expect(pruneBefore(file, 1100)).toBe(2)
  expect(valueAt(1100)).toBe('{"value":1100}')
  expect(valueAt(900)).toBeUndefined()
  expect(pruneBefore(file, 10_000)).toBe(2)
  expect(valueAt(2600)).toBe('{"value":2600}')
  file.close()
})

test('long rows are packed in pieces that can be read at once', () => {
  const file = new HistoryDb(':memory:')
  const row = (ms: number) => `{"value":"${String(ms).repeat(100_000)}"}`
  for (let ms = 100; ms < 120; ms++)
    file.appendEntry({
      id: `${ms}-0`,
      host: 'leaf01',
      seq: ms,
      changed: ms,
      text: `P\tlink\tswp1\t${row(ms)}`,
    })
  compactHost(file, 'leaf01', 200)
  for (const ms of [100, 103, 119])
    expect(readStateAt(file, 'leaf01', 'link', ms).get('swp1')?.row === row(ms)).toBe(true)
  const pieces = [...file.readChunksBetween('leaf01', 'link', 0, 200)]
  const longest = Math.max(...pieces.map(({ piece }) => piece.changes.length))
  expect(longest * row(100).length).toBeLessThan(2 ** 20)
  file.close()
})

test('what comes again and again is kept once', () => {
  const rows = ['up', 'down'].map((state) =>
    JSON.stringify({ state, why: randomBytes(2000).toString('hex') }),
  )
  const turns = Array.from({ length: 500 }, (_, i): RowChange => {
    const gone = i % 5 === 4
    return { at: 1000 + i, changed: 990 + i, key: 'swp1', ...(gone ? {} : { row: rows[i % 2]! }) }
  })
  const base = new Map([['swp1', { taken: 7, changed: 5, row: rows[1]! }]])
  const bytes = encodeChunk({ base, changes: turns })
  expect(decodeChunk(bytes)).toEqual({ base, turns })
  expect(bytes.length).toBeLessThan(6000)
})

test('a damaged piece is an error, and no wrong row', () => {
  const file = new HistoryDb(':memory:')
  file.addChunk({ host: 'leaf01', table: 'link', ms: 1, bytes: new Uint8Array([40, 181, 47, 253, 4, 0, 1]) })
  expect(() => readStateAt(file, 'leaf01', 'link', 2)).toThrow()
  file.close()
})

test('a piece keeps times that go back, and one that says it has more than it has is damaged', () => {
  const turns = [
    { at: 5000, changed: 2 ** 53 - 1, key: 'ü', row: '{}' },
    { at: 10, changed: 0, key: '' },
  ]
  for (const some of [turns, []])
    expect(decodeChunk(encodeChunk({ base: new Map(), changes: some })).changes).toEqual(some)
  expect(() => decodeChunk(zstdCompressSync('1 9000000000000\n0 0'))).toThrow('is damaged')
})
