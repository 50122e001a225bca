import { expect, onTestFinished, test } from 'vitest'
import { HeldTable } from '../../../src/network/state/held-table.ts'
import { toStoredRows } from '../../../src/network/state/host-tables.ts'
import {
  MAX_OUTSIDE_PREFIXES,
  MAX_SPARE_ROUTES_PER_NODE,
  RouteOverflow,
} from '../../../src/network/state/route-overflow.ts'
import { formatRowKey } from '../../../src/tables/core/table.ts'
import { routeTable } from '../../../src/tables/l3/route.ts'
import { listSides } from '../../support/limits.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { HOUR, NOW, SECOND } from '../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'

const toPrefix = (n: number) => `${64 + (n >> 16)}.${(n >> 8) & 255}.${n & 255}.0/24`
const toKey = (n: number, vrf = 'default') => `${vrf} ${toPrefix(n)} unicast 0`
const countUnheld = (overflow: RouteOverflow) =>
  (overflow.listUnheld().get('a') ?? []).reduce((sum, { count }) => sum + count, 0)

function place(overflow: RouteOverflow, count: number, exists: boolean, vrf?: string) {
  const results = Array.from({ length: count }, (_, n) => overflow.place('a', toKey(n, vrf), () => exists))
  return Object.groupBy(results, String)
}

test('holds a table up to the limit, and counts what is beyond', () => {
  const overflow = new RouteOverflow()
  expect(place(overflow, MAX_OUTSIDE_PREFIXES, true).held).toHaveLength(MAX_OUTSIDE_PREFIXES)
  expect(countUnheld(overflow)).toBe(0)
  expect(place(overflow, MAX_OUTSIDE_PREFIXES + 1, true).counted).toHaveLength(1)
  expect(countUnheld(overflow)).toBe(1)
})

test('counts exactly up to the size of its sample, and estimates beyond', () => {
  const [exact, estimated] = listSides('MAX_SAMPLE_SIZE').map((count) => {
    const overflow = new RouteOverflow()
    place(overflow, MAX_OUTSIDE_PREFIXES + count, true)
    return countUnheld(overflow) / count
  })
  expect(exact).toBe(1)
  expect(estimated).toBeCloseTo(1, 1)
})

test('counts the small tables of a node that has no room left', () => {
  const overflow = new RouteOverflow()
  for (let n = 0; n < MAX_SPARE_ROUTES_PER_NODE / 100; n++) place(overflow, 100, true, `vrf${n}`)
  expect(countUnheld(overflow)).toBe(0)
  place(overflow, 100, true)
  expect(countUnheld(overflow)).toBe(100)
})

test('follows the size of a large table, of which few changes need an evaluation', () => {
  const overflow = new RouteOverflow()
  place(overflow, 101_000, true)
  expect(countUnheld(overflow) / 100_000).toBeCloseTo(1, 1)
  expect(place(overflow, 51_000, false).counted!.length).toBeLessThan(1000)
  expect(countUnheld(overflow) / 50_000).toBeCloseTo(1, 1)
})

function createTable() {
  const table = new HeldTable(routeTable)
  const overflow = new RouteOverflow()
  const whole = { maxRows: 10, isRelevant: () => true, overflow }
  const countHeld = async (store: Parameters<HeldTable['read']>[0]) => {
    const held = await table.read(store, ['a'], { terms: [], createFilter: () => () => false, whole })
    return toStoredRows(held.get('a') as never).length
  }
  const network = new FakeNetwork()
  for (let n = 0; n < MAX_OUTSIDE_PREFIXES + 50; n++) network.route('a', toPrefix(n), ['192.0.2.1: swp1'])
  return { table, overflow, countHeld, network }
}

test('a model applies changes to the held and the counted routes', async () => {
  const { table, overflow, countHeld, network } = createTable()
  expect([await countHeld(network.reader()), countUnheld(overflow)]).toEqual([MAX_OUTSIDE_PREFIXES, 50])
  for (const n of [0, MAX_OUTSIDE_PREFIXES]) expect(table.apply('a', toKey(n), () => undefined)).toBe(true)
  expect(table.apply('a', toKey(MAX_OUTSIDE_PREFIXES + 1), () => network.rows('route').at(-49))).toBe(false)
  expect([await countHeld(network.reader()), countUnheld(overflow)]).toEqual([MAX_OUTSIDE_PREFIXES - 1, 49])
})

test('a model of a past time does not count the routes that were gone by then', async () => {
  const { overflow, countHeld, network } = createTable()
  const fixture = new HistoryFixture(NOW - 2 * HOUR)
  onTestFinished(() => fixture.close())
  for (const { row } of network.rows('route')) fixture.add(NOW - HOUR, 'a', { route: row })
  for (const { row } of network.rows('route').slice(0, 30))
    fixture.add(NOW - HOUR + SECOND, 'a', { route: formatRowKey(routeTable, row) })
  const held = await countHeld(fixture.history.openAt(NOW - SECOND, NOW))
  expect([held, countUnheld(overflow)]).toEqual([MAX_OUTSIDE_PREFIXES, 20])
})
