import fc from 'fast-check'
import { expect, it } from 'vitest'
import { RowDiffer } from '../../../../src/agent/diff/differ.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { sampleTable } from '../../../support/agent/helpers.ts'

const table = sampleTable('port', ['true'])
const row = (name: string, size: number): Row => ({ size, name })

it('a full sync has a begin line, every row in declared field order, and an end line', () => {
  expect(new RowDiffer().full(table, [row('swp1', 1), row('swp2', 2)])).toEqual([
    'B\tport\nS\tport\tswp1\t{"name":"swp1","size":1}\nS\tport\tswp2\t{"name":"swp2","size":2}\nE\tport',
  ])
  expect(new RowDiffer().full(table, [])).toEqual(['B\tport\nE\tport'])
})

it('emits only added, changed and removed rows', () => {
  const differ = new RowDiffer()
  differ.full(table, [row('a', 1), row('b', 2), row('c', 3)])
  expect(differ.changes(table, [row('c', 3), row('a', 1), row('b', 2)])).toEqual([])
  expect(differ.changes(table, [row('a', 1), row('b', 9), row('d', 4)])).toEqual([
    'D\tport\tc\nP\tport\tb\t{"name":"b","size":9}\nP\tport\td\t{"name":"d","size":4}',
  ])
  expect(differ.changes(table, [])).toEqual(['D\tport\ta\nD\tport\tb\nD\tport\td'])
})

it('the first snapshot of a table is a full sync', () => {
  expect(new RowDiffer().changes(table, [row('a', 1)])).toEqual(new RowDiffer().full(table, [row('a', 1)]))
})

it('the last of two rows with the same key wins', () => {
  const differ = new RowDiffer()
  expect(differ.full(table, [row('a', 1), row('a', 2)])[0]).toContain('\t{"name":"a","size":2}\nE')
  expect(differ.changes(table, [row('a', 2)])).toEqual([])
})

it('splits a large snapshot at 500 lines and 256 KB, with the end line in the last payload', () => {
  const many = Array.from({ length: 1200 }, (_, i) => row(`p${i}`, i))
  const payloads = new RowDiffer().full(table, many)
  expect(payloads.map((payload) => payload.split('\n').length)).toEqual([500, 500, 202])
  expect(payloads[0]).toMatch(/^B\tport\n/)
  expect(payloads.map((payload) => payload.endsWith('E\tport'))).toEqual([false, false, true])
  const wide = { ...table, keys: ['size'] }
  const heavy = Array.from({ length: 20 }, (_, i) => row('ä'.repeat(30_000), i))
  for (const payload of new RowDiffer().full(wide, heavy))
    expect(Buffer.byteLength(payload)).toBeLessThanOrEqual(256 * 1024)
})

it.each([
  [{ name: 'a' }, 'the row "a" has a missing or invalid size'],
  [{ name: 'a', size: 'x'.repeat(2 ** 20) }, 'has more than the 1 MiB'],
  [{ name: 'a', size: Number.NaN }, 'has a missing or invalid size'],
  [{ name: 'a', size: 1, speed: 2 }, 'has the undeclared field speed'],
  [{ name: '', size: 1 }, 'has a key of 0 characters'],
])('rejects bad row %#, keeps its stored version and sends the other rows', (bad, message) => {
  const differ = new RowDiffer()
  differ.full(table, [row('a', 1)])
  const rows = [row('z', 1), ...(bad.name === 'a' ? [] : [row('a', 1)]), bad as unknown as Row]
  expect(differ.changes(table, rows)).toEqual(['P\tport\tz\t{"name":"z","size":1}'])
  expect(differ.diffRows(table, [bad as unknown as Row], [bad as unknown as Row])).toEqual([])
  expect(differ.listRejected('port')).toEqual([expect.stringContaining(message)])
  expect(differ.changes(table, [row('a', 1), row('z', 1)])).toEqual([])
  expect(differ.listRejected('port')).toEqual([])
})

it('for arbitrary names, lines are well formed and replaying them reproduces the rows', () => {
  const rows = fc.array(
    fc.record({ name: fc.string({ unit: 'binary', minLength: 1, maxLength: 8 }), size: fc.nat(3) }),
  )
  fc.assert(
    fc.property(fc.array(rows, { maxLength: 6 }), (snapshots) => {
      const differ = new RowDiffer()
      const state = new Map<string, string>()
      for (const snapshot of snapshots) {
        for (const line of differ.changes(table, snapshot).flatMap((payload) => payload.split('\n'))) {
          const [op, name, key, json, ...rest] = line.split('\t')
          expect([name, rest]).toEqual(['port', []])
          if (op === 'B') state.clear()
          if (op === 'D') state.delete(key!)
          if (op === 'P' || op === 'S') state.set(key!, json!)
        }
        const last = new Map(
          snapshot.map(({ name, size }) => [name.replace(/[\x00-\x1f]/g, '?'), { name, size }]),
        )
        expect(new Map([...state].map(([key, json]) => [key, JSON.parse(json)]))).toEqual(last)
      }
    }),
  )
})

it('sends a flag only with the rows that have it', () => {
  const differ = new RowDiffer()
  const flagged = { ...table, flags: ['sticky'] }
  differ.full(table, [row('a', 1), row('b', 2)])
  expect(differ.changes(flagged, [row('a', 1), { ...row('b', 2), sticky: true }])).toEqual([
    'P\tport\tb\t{"name":"b","size":2,"sticky":true}',
  ])
})
