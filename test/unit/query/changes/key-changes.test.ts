import { expect, it, onTestFinished } from 'vitest'
import { MAX_CHANGES_PER_RESULT } from '../../../../src/query/changes/history-range-scan.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { findTable } from '../../../../src/tables/index.ts'
import { HOUR, NOW, SECOND } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

const MINUTE = 60 * SECOND
const toRow = (table: string, values: Row): Row =>
  Object.fromEntries(findTable(table)!.fields.map((field) => [field, values[field] ?? null]))
const link = (name: string, values: Row = {}) =>
  toRow('link', { interface: name, type: 'swp', state: 'up', adminState: 'up', mtu: 9216, ...values })
const session = (values: Row) =>
  toRow('bgp', {
    vrf: 'default',
    peerName: 'swp51',
    state: 'established',
    peerHostname: 'spine01',
    ...values,
  })

function createFixture(ports: readonly string[]): HistoryFixture {
  const history = new HistoryFixture(NOW - 48 * HOUR)
  onTestFinished(() => history.close())
  history.add(NOW - 9 * HOUR, 'leaf01', { link: ports.map((name) => link(name)), bgp: session({}) })
  return history
}

const query = async (history: HistoryFixture) =>
  JSON.parse((await history.query({ question: 'key-changes', args: { json: true } })).body)

it('lists edits and changes of state, collapses a burst, and leaves out the rest', async () => {
  const ports = ['swp1', 'swp2', 'swp3']
  const history = createFixture(ports)
  history.add(NOW - 30 * MINUTE, 'leaf01', { link: ports.map((name) => link(name, { state: 'down' })) })
  history.add(NOW - 20 * MINUTE, 'leaf01', { link: link('swp1', { state: 'down', mtu: 1500 }) })
  history.add(NOW - 10 * MINUTE, 'leaf01', { bgp: session({ state: 'failed', peerHostname: null }) })
  history.add(NOW - 5 * MINUTE, 'leaf01', {
    bgp: session({ state: 'failed', reason: 'Waiting for peer' }),
    link: link('veth1', { type: 'veth' }),
    neighbor: toRow('neighbor', { ipAddress: '10.0.0.9', interface: 'swp1' }),
  })
  history.add(NOW - 4 * MINUTE, 'new-leaf', { link: link('swp1') })
  const result = await query(history)
  expect(result['key-changes']).toMatchObject([
    {
      hostname: 'leaf01',
      table: 'bgp',
      change: 'state: established -> failed',
      layer: 'session',
      similar: 0,
    },
    { what: 'swp1', change: 'mtu: 9216 -> 1500', layer: 'configuration', similar: 0 },
    { change: 'state: up -> down', layer: 'link', similar: 2, lastChanged: (NOW - 30 * MINUTE) / 1000 },
  ])
  expect(result.truncatedResult).toBe(false)
  const { body } = await history.query({ question: 'key-changes', args: {} })
  expect(body).toMatch(/30m:0s +leaf01 +link +swp\d +state: up -> down \(and 2 similar\)/)
})

it('is not crowded out by the first report of a large node', async () => {
  const history = createFixture(['swp1'])
  history.add(NOW - 10 * MINUTE, 'leaf01', { link: link('swp1', { mtu: 1500 }) })
  const links = Array.from({ length: MAX_CHANGES_PER_RESULT + 1 }, (_, i) => link(`vlan${i}`))
  history.add(NOW - 5 * MINUTE, 'new-leaf', { link: links })
  expect(await query(history)).toMatchObject({ 'key-changes': [{ what: 'swp1' }], truncatedResult: false })
})

it('does not take the fields that an upgraded agent adds for edits', async () => {
  const history = createFixture([])
  const { kind: _, learning: __, ...released } = link('swp1')
  history.add(NOW - 2 * HOUR, 'leaf01', { link: released })
  history.add(NOW - 5 * MINUTE, 'leaf01', { link: link('swp1', { learning: true }) })
  expect((await query(history))['key-changes']).toEqual([])
})

it('skips the first report of a new agent, but not a change soon after it', async () => {
  const history = createFixture(['swp1'])
  history.add(NOW - MINUTE, 'new-leaf', { link: link('swp1', { state: 'down' }) })
  history.add(NOW - MINUTE + SECOND, 'new-leaf', { link: link('swp1') })
  history.add(NOW - MINUTE + 10 * SECOND, 'new-leaf', { link: link('swp1', { mtu: 1500 }) })
  expect((await query(history))['key-changes']).toMatchObject([{ change: 'mtu: 9216 -> 1500' }])
})

it('keeps the newest 50, and says where the list ends', async () => {
  const history = createFixture(['swp1'])
  for (let n = 55; n > 0; n--)
    history.add(NOW - n * MINUTE, 'leaf01', { link: link('swp1', { mtu: 2000 + n }) })
  const result = await query(history)
  expect([result['key-changes'].length, result.truncatedResult]).toEqual([50, true])
  expect(result.notes).toContainEqual(
    expect.objectContaining({
      code: 'changes-cut',
      facts: { time: new Date(NOW - 51 * MINUTE).toISOString() },
    }),
  )
})
