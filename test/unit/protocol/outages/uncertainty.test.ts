import { expect, test } from 'vitest'
import { linuxTables } from '../../../../src/collect/linux/index.ts'
import {
  EVENT_UNCERTAINTY_MS,
  getUncertaintyMs,
  ORDERING_MS,
} from '../../../../src/protocol/outages/uncertainty.ts'

test('a table counts as event-driven only if the agent subscribes to its changes', () => {
  const prompt = linuxTables.filter(({ name }) => getUncertaintyMs(name) === EVENT_UNCERTAINTY_MS)
  expect(prompt.map(({ name }) => name)).toEqual(expect.arrayContaining(['route', 'link', 'ruleset', 'rule']))
  const polled = prompt.filter(({ sources }) =>
    sources.every(({ kind, triggers, watch }) => kind !== 'netlink' && triggers.length === 0 && !watch),
  )
  expect(polled.map(({ name }) => name)).toEqual([])
  expect(EVENT_UNCERTAINTY_MS).toBeGreaterThan(ORDERING_MS)
})

test.each([
  ['ruleset', { after: { kind: 'nftables', type: 'filter' } }, 1000],
  ['ruleset', { before: { kind: 'iptables', type: 'filter' } }, 9000],
  ['ruleset', { after: { kind: 'nftables', type: 'set' } }, 16_000],
  ['forwarding', { before: { rpFilter: 0 }, after: { rpFilter: 1 } }, 1000],
  ['forwarding', { before: { arpIgnore: 0 }, after: { arpIgnore: 8 } }, 16_000],
  ['filter', { before: { kind: 'qdisc', drops: 'none' }, after: { kind: 'qdisc', drops: 'all' } }, 11_000],
  ['constructor', {}, 31_000],
])('a change to %s, %j, is known to %i ms', (table, change, ms) => {
  expect(getUncertaintyMs(table, change)).toBe(ms)
})
