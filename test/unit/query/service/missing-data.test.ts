import { expect, it, onTestFinished } from 'vitest'
import type { Row } from '../../../../src/tables/core/table.ts'
import { agent, FakeReader, HOUR, NOW, show, stored } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

/* What is not known has not passed, is not healed, and is not the same. */

const session = { vrf: 'default', peerName: 'swp1', peerHostname: 'leaf02', state: 'established' }
const port = (changed: Row = {}): Row => ({
  ...{ interface: 'swp1', type: 'swp', state: 'up', adminState: 'up', vrf: 'default', mtu: 9216, ...changed },
})
const heard = (peerHostname: string) => ({ interface: 'swp1', peerHostname, peerInterface: 'swp1' })
const both = [agent('leaf01'), agent('leaf02')]

function pastMade(): HistoryFixture {
  const past = new HistoryFixture(NOW - 5 * HOUR)
  onTestFinished(() => past.close())
  return past
}

it('a moment in a gap of the past is not judged by the rows of before', async () => {
  const past = pastMade()
  past.add(NOW - 4 * HOUR, 'leaf01', { bgp: session })
  past.file.addGap({ from: NOW - 3 * HOUR, until: NOW - HOUR, why: 'it was away' })
  for (const question of ['check-bgp', 'check-agents']) {
    const around = (at: number) =>
      show({ question, args: {} }, past.history.openAt(at, NOW), at, past.history)
    expect((await around(NOW - 3.5 * HOUR)).exit).toBe(0)
    expect(await around(NOW - 2 * HOUR)).toMatchObject({
      exit: 2,
      body: expect.stringContaining('nothing is known of'),
    })
  }
})

it('a table of which rows are left out is no evidence: the route may be among those', async () => {
  const reader = new FakeReader([agent('exit01', {}, { leftOut: { route: 900_000 } })])
  const traced = await show({ question: 'trace', args: { ip: '192.0.2.1', source: 'exit01' } }, reader, NOW)
  expect(traced).toMatchObject({ exit: 2, body: expect.stringContaining('leaves out 900000 rows of route') })
  const { body } = await show({ question: 'check-coverage', args: {} }, reader, NOW)
  expect(body).toMatch(/^exit01 .* route +900000 rows not collected/m)
})

it('a cable that is cut has failed, and what was wrong with it has not healed', async () => {
  const past = pastMade()
  past.add(NOW - 4 * HOUR, 'leaf01', { link: port({ mtu: 1500 }), lldp: heard('leaf02') })
  past.add(NOW - 4 * HOUR, 'leaf02', { link: port(), lldp: heard('leaf01') })
  past.add(NOW - 2 * HOUR, 'leaf01', { link: port({ mtu: 1500, state: 'down' }), lldp: 'swp1 leaf02 swp1' })
  past.add(NOW - 2 * HOUR, 'leaf02', {
    link: port({ state: 'down', adminState: 'down' }),
    lldp: 'swp1 leaf01 swp1',
  })
  const args = { against: true, 'text-endtime': '3h' } as const
  const { body } = await show(
    { question: 'check-all', args },
    past.history.openAt(NOW, NOW),
    NOW,
    past.history,
  )
  expect(body).toContain('1 new, 2 not judged any more, 0 still failing, 0 healed')
  expect(body).toMatch(/^new +interfaces +leaf01 +swp1 +it has no link/m)
})

it('a speed that one end alone tells is not the same', async () => {
  const reader = new FakeReader(both, {
    link: both.map(({ hostname }) => stored(hostname, port())),
    lldp: [stored('leaf01', heard('leaf02'))],
    port: [stored('leaf01', { interface: 'swp1', speed: '100G' })],
  })
  const answer = await show(
    { question: 'check-interfaces', args: { include: true, tests: '2' } },
    reader,
    NOW,
  )
  expect(answer).toMatchObject({ exit: 2, body: expect.stringContaining('leaf02 tells no speed of swp1') })
})

it('cables that are swapped within a bond are not the same, though their MAC addresses are', async () => {
  const members = ['swp1', 'swp2'].map((name) => port({ interface: name, macAddress: '44:38:39:00:00:01' }))
  const link = members.map((row) => stored('leaf02', row))
  const reader = new FakeReader(both, { link, lldp: [stored('leaf01', heard('leaf02'))] })
  const blueprint = async () => [['leaf01', 'swp1', 'leaf02', 'swp2'] as const]
  const asked = { question: 'check-topology', args: {} }
  const { body } = await show(asked, reader, NOW, undefined, [], undefined, { blueprint })
  expect(body).toContain('it leads to leaf02 swp1')
})

it('two moments are not the same where a table could not be read at the first', async () => {
  const past = pastMade()
  past.add(NOW - 4 * HOUR, 'leaf01', { bgp: session })
  const unreadable = { bgp: { since: NOW - 3 * HOUR, why: 'bgpd does not answer' } }
  const record = (more: object) =>
    JSON.stringify({ skew: 0, initialized: 0, info: { ...both[0]!.info, ...more } })
  past.file.addAgent('leaf01', NOW - 3 * HOUR, record({ unreadable }))
  past.file.addAgent('leaf01', NOW - HOUR, record({}))
  const since = (time: string) =>
    past.query({ question: 'diff', args: { 'text-time': time, 'text-endtime': 'now' } })
  expect((await since('30m')).exit).toBe(0)
  expect(await since('2h')).toMatchObject({ exit: 2, body: 'Nothing is different, as far as is known.\n' })
})

it('of BGP sessions those are compared, and counted, whose other end is known', async () => {
  const end = (own: number, peer: number, peerName: string) =>
    stored(`leaf0${own}`, {
      ...{ vrf: 'default', peerName, routerId: `10.0.0.${own}`, peerRouterId: `10.0.0.${peer}` },
      ...{ localAddress: `10.1.0.${own}`, peerAddress: `10.1.0.${peer}` },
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

it('but a network without OSPF is known: all its checks can pass', async () => {
  const ntp = [stored('leaf01', { ntpSync: 'yes' })]
  const all = async (...agents: typeof both) =>
    (await show({ question: 'check-all', hostname: '*', args: {} }, new FakeReader(agents, { ntp }), NOW))
      .exit
  expect(await all(agent('leaf01'))).toBe(0)
  expect(await all()).not.toBe(0)
  const withoutLldp = new FakeReader([agent('leaf01')], { ntp, link: [stored('leaf01', port())] })
  expect((await show({ question: 'check-all', hostname: '*', args: {} }, withoutLldp, NOW)).exit).toBe(2)
})
