import { expect, it, onTestFinished } from 'vitest'
import { formatRowKey, type Row } from '../../../../src/tables/core/table.ts'
import { findTable } from '../../../../src/tables/index.ts'
import { HOUR, NOW, SECOND } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const chain = { kind: 'nftables', name: 'inet filter input', hook: 'input', drops: 'none', dropped: 0 }
const qdisc = {
  kind: 'qdisc',
  name: 'fq_codel',
  interface: 'swp1',
  hook: 'egress',
  drops: 'some',
  dropped: 10,
}
const probe = {
  vrf: 'default',
  source: '10.0.0.1',
  target: '10.0.0.2',
  state: 'ok',
  lossPercent: 0,
  rttMs: 1,
}
const down = { ...probe, state: 'down', lossPercent: 100, rttMs: null }
const bridge = { bridge: 'br0', rootPort: 'swp1', topologyChanges: 3 }
const line = { source: 'nftables', section: 'input', line: 'drop', moves: 1 }

/** Compares the times before and after one row changed, and optionally another table. */
async function diff(table: string, before?: Row, after?: Row, others = {}) {
  const history = new HistoryFixture(NOW - 2 * HOUR)
  onTestFinished(() => history.close())
  history.add(NOW - 2 * HOUR, 'leaf01', { ntp: { ntpApp: 'chronyd' }, ...(before && { [table]: before }) })
  history.add(NOW - 60 * SECOND, 'leaf01', {
    [table]: after ?? formatRowKey(findTable(table)!, before!),
    ...others,
  })
  const run = (args: object) => history.query({ question: 'diff', args: { 'text-time': '5m', ...args } })
  const text = await run({})
  const json = await run({ json: true })
  expect(json.exit).toBe(text.exit)
  const flags = JSON.parse(json.body).differences.map(({ measurement }: Row) => measurement)
  return { exit: text.exit, flags, text: text.body }
}

it.each<[string, string, Row | undefined, Row | undefined]>([
  ['a firewall that starts to drop', 'filter', chain, { ...chain, drops: 'some', dropped: 100 }],
  ['a default qdisc that starts to drop', 'filter', undefined, qdisc],
  ['a default qdisc that stops dropping', 'filter', qdisc, undefined],
  ['a longer round trip', 'probe', probe, { ...probe, rttMs: 5 }],
  ['some loss', 'probe', probe, { ...probe, state: 'lossy', lossPercent: 10 }],
  ['a new probe', 'probe', undefined, probe],
  ['a topology change', 'stp', bridge, { ...bridge, topologyChanges: 4 }],
  ['a counter that the agent has reset', 'config', line, { ...line, moves: 0 }],
])('lists %s, and exits with 0', async (_, table, before, after) => {
  expect(await diff(table, before, after)).toEqual({
    exit: 0,
    flags: [true],
    text: expect.stringContaining('Not counted in the exit status: 1 change of counters'),
  })
})

it.each<[string, string, Row | undefined, Row | undefined]>([
  ['a new firewall', 'filter', undefined, { ...chain, drops: 'some' }],
  ['a configured qdisc', 'filter', undefined, { ...qdisc, name: 'netem' }],
  ['a configured qdisc of a default kind', 'filter', undefined, { ...qdisc, drops: 'none' }],
  ['a probe that goes down', 'probe', probe, down],
  ['a probe that recovers', 'probe', down, probe],
  ['a new root port', 'stp', bridge, { ...bridge, rootPort: 'swp2', topologyChanges: 4 }],
  ['a reordered rule', 'config', line, { ...line, moves: 2 }],
  ['a new line of configuration', 'config', undefined, { ...line, moves: 0 }],
])('exits with 1 for %s', async (_, table, before, after) => {
  expect(await diff(table, before, after)).toMatchObject({ exit: 1, flags: [false] })
})

it('exits with 1 if something else changed beside a counter', async () => {
  const result = await diff('filter', chain, { ...chain, dropped: 10 }, { stp: bridge })
  expect(result).toMatchObject({ exit: 1, flags: [false, true] })
})
