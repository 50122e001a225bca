import { afterEach, expect, test, vi } from 'vitest'
import { CollectionHealth } from '../../../../src/agent/collect/collection-health.ts'
import { linuxTables } from '../../../../src/collect/linux/index.ts'
import { listUnreadableTables } from '../../../../src/network/state/unreadable-tables.ts'
import { NOT_COLLECTED_YET } from '../../../../src/protocol/read-model.ts'
import { tables } from '../../../../src/tables/index.ts'
import { agent } from '../../../support/query/fake-reader.ts'

afterEach(() => {
  vi.useRealTimers()
})

const getTable = (name: string) => tables.find((table) => table.name === name)!

test('reports an auxiliary table once, as the table it completes', () => {
  let changes = 0
  const health = new CollectionHealth([getTable('bgp'), getTable('bgp-prefixes')], () => changes++)
  const reason = 'vtysh timed out after 10 s and was killed'
  health.recordSuccess(getTable('bgp'), 5)
  health.recordSuccess(getTable('bgp-prefixes'), 5)
  expect(health.unreadable).toEqual({})
  expect(changes).toBe(2)
  health.recordFailure(getTable('bgp'), 20, reason)
  health.recordFailure(getTable('bgp-prefixes'), 20, reason)
  health.recordFailure(getTable('bgp'), 40, reason)
  expect(health.unreadable).toEqual({
    bgp: { since: expect.any(Number), read: expect.any(Number), why: reason },
  })
  const { since, read } = health.unreadable.bgp!
  expect(since - read!).toBe(15)
  expect(changes).toBe(4)
})

test('timestamps follow a clock step and are otherwise stable', () => {
  vi.useFakeTimers({ now: Date.UTC(2000, 0, 1) })
  const health = new CollectionHealth([getTable('lldp')], () => {})
  health.recordFailure(getTable('lldp'), performance.now(), 'no lldpd')
  const before = health.unreadable.lldp!.since
  vi.advanceTimersByTime(60_000)
  expect(health.unreadable.lldp!.since).toBe(before)
  vi.setSystemTime(Date.UTC(2026, 10, 30))
  const now = health.unreadable.lldp!.since
  expect(now).toBeGreaterThan(Date.UTC(2026, 10, 30) - 61_000)
  expect(now).toBeLessThanOrEqual(Date.UTC(2026, 10, 30))
})

test('the failures of all tables fit in a heartbeat, as terminal-safe single lines', () => {
  const health = new CollectionHealth(tables, () => {})
  for (const table of tables) health.recordFailure(table, 0, `\x1b[2J${'é'.repeat(5000)}`)
  const { unreadable } = health
  expect(Object.keys(unreadable).length).toBeGreaterThan(9)
  expect(Buffer.byteLength(JSON.stringify(unreadable))).toBeLessThanOrEqual(3000)
  for (const { why: reason } of Object.values(unreadable)) expect(reason).toMatch(/^\?\[2Jé+\.\.\.$/)
})

test('no table is left out of the heartbeat when all fail after they were read', () => {
  const health = new CollectionHealth(tables, () => {})
  const titles = Object.keys(health.unreadable)
  for (const table of tables) {
    health.recordSuccess(table, 0)
    health.recordFailure(table, 1, 'broken')
  }
  expect(Object.keys(health.unreadable)).toEqual(titles)
  expect(Buffer.byteLength(JSON.stringify(health.unreadable))).toBeLessThanOrEqual(2500)
})

test('shows that a starting agent has collected nothing yet, although its heartbeat cuts the reason short', () => {
  const { unreadable } = new CollectionHealth(linuxTables, () => {})
  expect(unreadable.bgp.why).not.toBe(NOT_COLLECTED_YET)
  const reasons = listUnreadableTables([agent('leaf01', {}, { unreadable })]).map(({ reason }) => reason)
  expect(new Set(reasons)).toEqual(new Set([NOT_COLLECTED_YET]))
})
