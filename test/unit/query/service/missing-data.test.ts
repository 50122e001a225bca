import { expect, it, onTestFinished } from 'vitest'
import type { Row } from '../../../../src/tables/core/table.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

/* Missing data must never be reported as passed, resolved or unchanged. */

const session = { vrf: 'default', peerName: 'swp1', peerHostname: 'leaf02', state: 'established' }
const port = (overrides: Row = {}): Row => ({
  interface: 'swp1',
  type: 'swp',
  state: 'up',
  adminState: 'up',
  vrf: 'default',
  mtu: 9216,
  ...overrides,
})
const lldpRow = (peerHostname: string) => ({ interface: 'swp1', peerHostname, peerInterface: 'swp1' })
const both = [agent('leaf01'), agent('leaf02')]

function createFixture(): HistoryFixture {
  const history = new HistoryFixture(NOW - 5 * HOUR)
  onTestFinished(() => history.close())
  return history
}

it('a check at a time inside a history gap is unknown, not based on earlier rows', async () => {
  const history = createFixture()
  history.add(NOW - 4 * HOUR, 'leaf01', { bgp: session })
  history.file.metadata.addGap({ from: NOW - 3 * HOUR, until: NOW - HOUR, why: 'it was away' })
  for (const question of ['check-bgp', 'check-agents']) {
    const around = (at: number) =>
      show({ question, args: {} }, history.history.openAt(at, NOW), at, history.history)
    expect((await around(NOW - 3.5 * HOUR)).exit).toBe(0)
    expect(await around(NOW - 2 * HOUR)).toMatchObject({
      exit: 2,
      body: expect.stringContaining('no history for that time'),
    })
  }
})

it('a trace is unknown if the route table is only partly collected', async () => {
  const reader = new FakeReader([agent('exit01', {}, { leftOut: { route: 900_000 } })])
  const traced = await show({ question: 'trace', args: { ip: '192.0.2.1', source: 'exit01' } }, reader, NOW)
  expect(traced).toMatchObject({
    exit: 2,
    body: expect.stringContaining('omitted 900000 rows of table route'),
  })
  const { body } = await show({ question: 'check-coverage', args: {} }, reader, NOW)
  expect(body).toMatch(/^exit01 .* route +900000 rows not collected/m)
})

it('a cut cable is a failure, and its earlier failures are not reported as resolved', async () => {
  const history = createFixture()
  history.add(NOW - 4 * HOUR, 'leaf01', { link: port({ mtu: 1500 }), lldp: lldpRow('leaf02') })
  history.add(NOW - 4 * HOUR, 'leaf02', { link: port(), lldp: lldpRow('leaf01') })
  history.add(NOW - 2 * HOUR, 'leaf01', {
    link: port({ mtu: 1500, state: 'down' }),
    lldp: 'swp1 leaf02 swp1',
  })
  history.add(NOW - 2 * HOUR, 'leaf02', {
    link: port({ state: 'down', adminState: 'down' }),
    lldp: 'swp1 leaf01 swp1',
  })
  const args = { against: true, 'text-endtime': '3h' } as const
  const { body } = await show(
    { question: 'check-all', args },
    history.history.openAt(NOW, NOW),
    NOW,
    history.history,
  )
  expect(body).toContain('1 new, 2 not judged any more, 0 still failing, 0 healed')
  expect(body).toMatch(/^new +interfaces +leaf01 +swp1 +no carrier/m)
})

it('link speeds are unknown, not equal, if only one end reports its speed', async () => {
  const reader = new FakeReader(both, {
    link: both.map(({ hostname }) => stored(hostname, port())),
    lldp: [stored('leaf01', lldpRow('leaf02'))],
    port: [stored('leaf01', { interface: 'swp1', speed: '100G' })],
  })
  const result = await show(
    { question: 'check-interfaces', args: { include: true, tests: '2' } },
    reader,
    NOW,
  )
  expect(result).toMatchObject({ exit: 2, body: expect.stringContaining('leaf02 reports no speed for swp1') })
})

it('detects cables swapped within a bond, although their MAC addresses are equal', async () => {
  const members = ['swp1', 'swp2'].map((name) => port({ interface: name, macAddress: '44:38:39:00:00:01' }))
  const link = members.map((row) => stored('leaf02', row))
  const reader = new FakeReader(both, { link, lldp: [stored('leaf01', lldpRow('leaf02'))] })
  const blueprint = async () => [['leaf01', 'swp1', 'leaf02', 'swp2'] as const]
  const request = { question: 'check-topology', args: {} }
  const { body } = await show(request, reader, NOW, undefined, [], undefined, { blueprint })
  expect(body).toContain('miscabled: connected to leaf02 swp1')
})

it('a diff is incomplete if a table was unreadable at the earlier time', async () => {
  const history = createFixture()
  history.add(NOW - 4 * HOUR, 'leaf01', { bgp: session })
  const unreadable = { bgp: { since: NOW - 3 * HOUR, why: 'bgpd does not answer' } }
  const record = (extra: object) =>
    JSON.stringify({ skew: 0, initialized: 0, info: { ...both[0]!.info, ...extra } })
  history.file.agents.add('leaf01', NOW - 3 * HOUR, record({ unreadable }))
  history.file.agents.add('leaf01', NOW - HOUR, record({}))
  const since = (time: string) =>
    history.query({ question: 'diff', args: { 'text-time': time, 'text-endtime': 'now' } })
  expect((await since('30m')).exit).toBe(0)
  expect(await since('2h')).toMatchObject({ exit: 2, body: 'No differences in the available data.\n' })
})

it('a diff warns of what an agent never sees, and keeps its exit status', async () => {
  const history = createFixture()
  history.add(NOW - 4 * HOUR, 'leaf01', { bgp: session })
  const info = { ...both[0]!.info, unseen: { ntp: ['host'] } }
  history.file.agents.add('leaf01', NOW - 3 * HOUR, JSON.stringify({ skew: 0, initialized: 0, info }))
  const result = await history.query({ question: 'diff', args: { 'text-time': '2h', 'text-endtime': '1h' } })
  expect(result).toMatchObject({ exit: 0, body: 'No differences.\n' })
  expect(JSON.stringify(result)).toContain('an agent in a container')
})

it('compares and counts only the BGP sessions whose other end is known', async () => {
  const end = (own: number, peer: number, peerName: string) =>
    stored(`leaf0${own}`, {
      vrf: 'default',
      peerName,
      routerId: `10.0.0.${own}`,
      peerRouterId: `10.0.0.${peer}`,
      localAddress: `10.1.0.${own}`,
      peerAddress: `10.1.0.${peer}`,
    })
  const reader = new FakeReader(both, {
    'bgp-details': [end(1, 2, 'swp1'), end(2, 1, '10.1.0.1'), end(2, 9, '10.1.0.9')],
    link: [stored('leaf01', port({ mtu: 1500 })), stored('leaf02', port())],
    address: [stored('leaf02', { vrf: 'default', interface: 'swp1', address: '10.1.0.2/24' })],
  })
  const { body } = await show({ question: 'check-bgp', args: {} }, reader, NOW)
  expect(body).toMatch(/^leaf02 +default +10\.1\.0\.1 .* MTU mismatch \(9216, 1500\)/m)
  expect(body).toMatch(/^5 +Interface MTU +failed +2 +2 +0/m)
})

it('a network without OSPF can still pass all checks', async () => {
  const ntp = [stored('leaf01', { ntpSync: 'yes' })]
  const all = async (...agents: typeof both) =>
    (await show({ question: 'check-all', hostname: '*', args: {} }, new FakeReader(agents, { ntp }), NOW))
      .exit
  expect(await all(agent('leaf01'))).toBe(0)
  expect(await all()).not.toBe(0)
  const withoutLldp = new FakeReader([agent('leaf01')], { ntp, link: [stored('leaf01', port())] })
  expect((await show({ question: 'check-all', hostname: '*', args: {} }, withoutLldp, NOW)).exit).toBe(0)
})
