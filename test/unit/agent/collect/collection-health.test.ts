import { afterEach, expect, test, vi } from 'vitest'
import { CollectionHealth } from '../../../../src/agent/collect/collection-health.ts'
import { tables } from '../../../../src/tables/index.ts'

afterEach(() => {
  vi.useRealTimers()
})

const named = (name: string) => tables.find((table) => table.name === name)!

test('a table that only completes another is told of as that one, once', () => {
  let changes = 0
  const readability = new CollectionHealth([named('bgp'), named('bgp-prefixes')], () => changes++)
  const why = 'vtysh did not end within 10 s and was killed'
  readability.recordSuccess(named('bgp'), 5)
  readability.recordSuccess(named('bgp-prefixes'), 5)
  expect(readability.unreadable).toEqual({})
  expect(changes).toBe(2)
  readability.recordFailure(named('bgp'), 20, why)
  readability.recordFailure(named('bgp-prefixes'), 20, why)
  readability.recordFailure(named('bgp'), 40, why)
  expect(readability.unreadable).toEqual({
    bgp: { since: expect.any(Number), read: expect.any(Number), why },
  })
  const { since, read } = readability.unreadable.bgp!
  expect(since - read!).toBe(15)
  expect(changes).toBe(4)
})

test('the times are by the clock of now, however it was set, and stay as they are while it is not', () => {
  vi.useFakeTimers({ now: Date.UTC(2000, 0, 1) })
  const readability = new CollectionHealth([named('lldp')], () => {})
  readability.recordFailure(named('lldp'), performance.now(), 'no lldpd')
  const then = readability.unreadable.lldp!.since
  vi.advanceTimersByTime(60_000)
  expect(readability.unreadable.lldp!.since).toBe(then)
  vi.setSystemTime(Date.UTC(2026, 10, 30))
  const now = readability.unreadable.lldp!.since
  expect(now).toBeGreaterThan(Date.UTC(2026, 10, 30) - 61_000)
  expect(now).toBeLessThanOrEqual(Date.UTC(2026, 10, 30))
})

test('what no table of a node can be read for has room in a heartbeat, as one line that a terminal bears', () => {
  const readability = new CollectionHealth(tables, () => {})
  for (const table of tables) readability.recordFailure(table, 0, `\x1b[2J${'é'.repeat(5000)}`)
  const { unreadable } = readability
  expect(Object.keys(unreadable).length).toBeGreaterThan(9)
  expect(Buffer.byteLength(JSON.stringify(unreadable))).toBeLessThanOrEqual(3000)
  for (const { why } of Object.values(unreadable)) expect(why).toMatch(/^\?\[2Jé+\.\.\.$/)
})
