import { randomBytes } from 'node:crypto'
import { zstdCompressSync } from 'node:zlib'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { compactHostLog } from '../../../../src/history/ingest/compactor.ts'
import { pruneBefore } from '../../../../src/history/maintenance/time-retention.ts'
import { readStateAt } from '../../../../src/history/read/point-in-time-reader.ts'
import { decodeChunk, encodeChunk, type RowChange } from '../../../../src/history/storage/chunk.ts'
import { HistoryDb } from '../../../../src/history/storage/history-db.ts'
import { HOSTS, recordSteps, steps, TABLES } from '../../../support/history/random.ts'
import { countRuns } from '../../../support/thorough.ts'

test('the state at every timestamp matches a replay of the log, however much is compacted', () => {
  fc.assert(
    fc.property(steps, (steps) => {
      const db = new HistoryDb(':memory:')
      for (const [at, state] of recordSteps(db, steps)) {
        const found = HOSTS.flatMap((host) =>
          TABLES.flatMap((table) =>
            [...readStateAt(db, host, table, at)].map(
              ([key, { row }]) => [`${host} ${table} ${key}`, row] as const,
            ),
          ),
        )
        expect(Object.fromEntries(found)).toEqual(Object.fromEntries(state))
      }
      db.close()
    }),
    { numRuns: countRuns(150) },
  )
})

test('splits a long history into chunks, of which the oldest can be pruned', () => {
  const db = new HistoryDb(':memory:')
  for (let ms = 1; ms <= 3000; ms++)
    db.appendEntry({
      id: `${ms}-0`,
      host: 'leaf01',
      seq: ms,
      changed: ms,
      text: `P\tlink\tswp1\t{"value":${ms}}`,
    })
  compactHostLog(db, 'leaf01', 2500)
  const valueAt = (ms: number) => readStateAt(db, 'leaf01', 'link', ms).get('swp1')?.row
  expect([1, 600, 2500, 2501, 3000].map(valueAt)).toEqual(
    [1, 600, 2500, 2501, 3000].map((ms) => `{"value":${ms}}`),
  )
  expect(pruneBefore(db, 1100)).toBe(2)
  expect(valueAt(1100)).toBe('{"value":1100}')
  expect(valueAt(900)).toBeUndefined()
  expect(pruneBefore(db, 10_000)).toBe(2)
  expect(valueAt(2600)).toBe('{"value":2600}')
  db.close()
})

test('limits the size of chunks with long rows', () => {
  const db = new HistoryDb(':memory:')
  const row = (ms: number) => `{"value":"${String(ms).repeat(100_000)}"}`
  for (let ms = 100; ms < 120; ms++)
    db.appendEntry({
      id: `${ms}-0`,
      host: 'leaf01',
      seq: ms,
      changed: ms,
      text: `P\tlink\tswp1\t${row(ms)}`,
    })
  compactHostLog(db, 'leaf01', 200)
  for (const ms of [100, 103, 119])
    expect(readStateAt(db, 'leaf01', 'link', ms).get('swp1')?.row === row(ms)).toBe(true)
  const chunks = [...db.readChunksBetween('leaf01', 'link', 0, 200)]
  const longest = Math.max(...chunks.map(({ chunk }) => chunk.changes.length))
  expect(longest * row(100).length).toBeLessThan(2 ** 20)
  db.close()
})

test('stores a repeated row once', () => {
  const rows = ['up', 'down'].map((state) =>
    JSON.stringify({ state, why: randomBytes(2000).toString('hex') }),
  )
  const changes = Array.from({ length: 500 }, (_, i): RowChange => {
    const isDeleted = i % 5 === 4
    return { at: 1000 + i, changed: 990 + i, key: 'swp1', ...(isDeleted ? {} : { row: rows[i % 2]! }) }
  })
  const base = new Map([['swp1', { taken: 7, changed: 5, row: rows[1]! }]])
  const bytes = encodeChunk({ base, changes })
  expect(decodeChunk(bytes)).toEqual({ base, changes })
  expect(bytes.length).toBeLessThan(6000)
})

test('throws on a corrupt chunk instead of returning wrong rows', () => {
  const db = new HistoryDb(':memory:')
  db.addChunk({ host: 'leaf01', table: 'link', ms: 1, bytes: new Uint8Array([40, 181, 47, 253, 4, 0, 1]) })
  expect(() => readStateAt(db, 'leaf01', 'link', 2)).toThrow()
  db.close()
})

test('preserves decreasing timestamps, and rejects a chunk with a wrong count', () => {
  const changes = [
    { at: 5000, changed: 2 ** 53 - 1, key: 'ü', row: '{}' },
    { at: 10, changed: 0, key: '' },
  ]
  for (const input of [changes, []])
    expect(decodeChunk(encodeChunk({ base: new Map(), changes: input })).changes).toEqual(input)
  expect(() => decodeChunk(zstdCompressSync('1 9000000000000\n0 0'))).toThrow('is corrupt')
})

test('a corrupt chunk error has the decoding error as its cause', () => {
  expect(() => decodeChunk(zstdCompressSync('1 1'), 7)).toThrow(
    expect.objectContaining({ id: 7, cause: new Error('the chunk is truncated') }),
  )
})
