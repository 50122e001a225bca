import fc from 'fast-check'
import { expect, it } from 'vitest'
import { loadHostTables, SNAPSHOT_LIMITS, toStoredRows } from '../../../src/network/state/host-tables.ts'
import { RowPacker } from '../../../src/network/state/packed-rows.ts'
import { createRowIndex } from '../../../src/network/state/row-index.ts'
import { routeTable } from '../../../src/tables/l3/route.ts'
import { linkTable } from '../../../src/tables/link/link.ts'
import { listSides } from '../../support/limits.ts'
import { FakeReader, stored } from '../../support/query/fake-reader.ts'

const text = fc.constantFrom('a', 'b', '1', '["a"]', 'null')
const value = fc.oneof(text, fc.nat(2), fc.boolean(), fc.constant(null), fc.array(text, { maxLength: 10 }))
const row = fc.dictionary(fc.constantFrom(...routeTable.fields), value, { noNullPrototype: true })

it('returns the rows that it was given, whatever their types', () => {
  fc.assert(
    fc.property(fc.array(fc.tuple(row, fc.nat(2), fc.nat())), (inputs) => {
      const rows = inputs.map((input) => stored('leaf01', ...input))
      const packer = new RowPacker()
      expect(packer.pack(routeTable, 'leaf01', rows).toRows()).toEqual(rows)
      expect(packer.share(rows).toRows()).toEqual(rows)
    }),
  )
})

const buildRoutes = (hostname: string, count: number) =>
  Array.from({ length: count }, (_, i) =>
    stored(hostname, {
      vrf: 'red',
      prefix: `10.${i >> 8}.${i & 255}.0/24`,
      nexthops: [`10.0.0.${i % 9}: vlan1`],
    }),
  )

it('holds the routes that leaves share in under 50 bytes each', async () => {
  const hosts = Array.from({ length: 20 }, (_, i) => `leaf${i}`)
  const reader = new FakeReader([], { route: hosts.flatMap((host) => buildRoutes(host, 1000)) })
  const limits = { totalBytes: 50 * 20_000, hostTableBytes: 2 ** 20 }
  const loaded = (await loadHostTables(reader, [routeTable], hosts, {}, limits)).get('route')!
  for (const [host, pages] of loaded)
    expect(pages === 'oversized' ? pages : toStoredRows(pages)).toEqual(buildRoutes(host, 1000))
  expect(loaded.size).toBe(20)
})

it('drops only the largest table on overflow, even if it was read first', async () => {
  const link = (hostname: string, chars: number) => stored(hostname, { interface: 'x'.repeat(chars) })
  const reader = new FakeReader([], {
    link: [link('rogue', 9000), link('leaf01', 3000)],
    route: buildRoutes('rogue', 1),
  })
  const limits = { totalBytes: 10_000, hostTableBytes: 10_000 }
  const loaded = await loadHostTables(reader, [linkTable, routeTable], ['rogue', 'leaf01'], {}, limits)
  expect(Object.fromEntries(loaded.get('link')!)).toEqual({ rogue: 'oversized', leaf01: [expect.anything()] })
  expect(loaded.get('route')!.get('rogue')).toHaveLength(1)
})

it("drops one host's table at its own limit, long before the total is reached", async () => {
  const name = 'x'.repeat(2 ** 20)
  const listLinks = (hostname: string, mebibytes: number) =>
    Array.from({ length: mebibytes }, () => stored(hostname, { interface: name }))
  const limitMib = SNAPSHOT_LIMITS.hostTableBytes / 2 ** 20
  const reader = new FakeReader([], { link: [...listLinks('rogue', limitMib), ...listLinks('leaf01', 2)] })
  const loaded = (await loadHostTables(reader, [linkTable], ['rogue', 'leaf01'], {})).get('link')!
  expect([...loaded].filter(([, table]) => table === 'oversized').map(([host]) => host)).toEqual(['rogue'])
})

it.for(listSides('MAX_DICTIONARY_VALUES'))('finds the routes of each host among %i prefixes', (count) => {
  const packer = new RowPacker()
  const routes = Array.from({ length: count }, (_, i) => stored('leaf01', { prefix: String(i) }))
  const pages = [routes.slice(0, -20), routes.slice(-20)].map((rows) =>
    packer.pack(routeTable, 'leaf01', rows),
  )
  const find = (prefix: number) => pages.map((page) => page.findRows('prefix', String(prefix)))
  expect(find(0)).toEqual([[routes[0]], []])
  expect(find(count - 1)).toEqual([[], [routes.at(-1)]])
  expect(pages[1]!.toRows()).toEqual(routes.slice(-20))
})

it.for(listSides('MAX_UNINDEXED_ROWS'))('finds none, one or several of %i rows', (count) => {
  const rows = Array.from({ length: count }, (_, i) => stored('leaf01', { vlan: Math.min(i, 1) }))
  const find = createRowIndex(({ vlan }) => vlan)
  expect([0, 1, 2].map((vlan) => find(rows, vlan))).toEqual([[rows[0]], rows.slice(1), []])
})
