import { expect, it, onTestFinished } from 'vitest'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { HOUR, NOW, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'

/** Two switches, and a monitored server without lldpd on a's swp2. */
function createNetwork(): FakeNetwork {
  const network = new FakeNetwork().node('a').node('b').node('server').routed('a', 'swp1', 'b', 'swp1')
  network.link('a', 'swp2')
  network.link('server', 'eth1', { type: 'eth' })
  return network
}

async function check(network: FakeNetwork, name: string, args = {}) {
  const { body, exit } = await show(
    { question: `check-${name}`, args: { json: true, ...args } },
    network.reader(),
    NOW,
  )
  return { exit, ...JSON.parse(body) }
}

it('passes beside a host without lldpd, and shows its link as unverified', async () => {
  const result = await check(createNetwork(), 'mtu')
  expect(result).toMatchObject({
    exit: 0,
    verdict: 'passed',
    notes: [{ code: 'unverified', facts: { check: 'mtu', items: 1 } }],
    unknownNodes: [{ hostname: 'a', interface: 'swp2' }],
    summary: { totalLinkCount: 2, unverifiedLinkCount: 1 },
  })
  expect(result.tests[5]).toMatchObject({
    name: 'Links Without LLDP',
    verdict: 'unknown',
    judged: 2,
    unknown: 1,
  })
  expect(await check(createNetwork(), 'all', { checks: 'ntp' })).toMatchObject({
    exit: 0,
    notes: [{ code: 'unverified' }, { code: 'checks-excluded' }],
  })
})

it('still fails on a fault, and is still unknown if data is missing', async () => {
  expect((await check(createNetwork().change('b', 'swp1', { mtu: 1500 }), 'mtu')).exit).toBe(1)
  expect((await check(createNetwork().silent('b'), 'mtu')).exit).toBe(2)
})

it('passes beside a host that only sends LLDP, but not if that is all that was selected', async () => {
  const network = createNetwork().put('lldp', 'a', {
    interface: 'swp2',
    peerHostname: 'server',
    peerInterface: 'eth1',
  })
  expect(await check(network, 'interfaces')).toMatchObject({
    exit: 0,
    notes: [{ code: 'unverified' }],
    unknownNodes: [{ test: 'LLDP Symmetry' }],
  })
  network.drop('lldp', ({ row }) => row.interface === 'swp1')
  expect((await check(network, 'interfaces', { include: true, tests: '7' })).exit).toBe(2)
})

it('does not pass beside a team if teamd is silent', async () => {
  const network = createNetwork().change('a', 'swp1', { master: 'team0' })
  network.link('a', 'team0', { type: 'team', mode: null, members: ['swp1'], active: null })
  expect(await check(network, 'interfaces')).toMatchObject({ exit: 2, unknownNodes: [{ test: 'LACP' }] })
})

const AGAINST = { against: true, 'text-endtime': '1h', json: true } as const

function recordNetwork(history: HistoryFixture, network: FakeNetwork, getTime: (host: string) => number) {
  for (const host of network.agents.keys()) {
    const list = (table: string) =>
      network.rows(table).flatMap(({ hostname, row }) => (hostname === host ? [row] : []))
    history.add(getTime(host), host, {
      link: list('link'),
      lldp: list('lldp'),
    })
  }
}

it('lists a new host without lldpd in a comparison, and exits with 0', async () => {
  const history = new HistoryFixture(NOW - 2 * HOUR)
  onTestFinished(() => history.close())
  const network = createNetwork()
  recordNetwork(history, network, (host) => (host === 'server' ? NOW - HOUR / 2 : NOW - 2 * HOUR))
  const { body, exit } = await history.query({ question: 'check-mtu', args: AGAINST }, network.reader())
  expect(JSON.parse(body).against).toMatchObject([{ change: 'not judged any more', what: 'swp2' }])
  expect(exit).toBe(0)
})

it('exits with 2 in a comparison if LLDP to a single-homed host has become one-way', async () => {
  const history = new HistoryFixture(NOW - 2 * HOUR)
  onTestFinished(() => history.close())
  const network = createNetwork()
    .put('lldp', 'a', { interface: 'swp2', peerHostname: 'server', peerInterface: 'eth1' })
    .put('lldp', 'server', { interface: 'eth1', peerHostname: 'a', peerInterface: 'swp2' })
  recordNetwork(history, network, () => NOW - 2 * HOUR)
  network.drop('lldp', ({ hostname }) => hostname === 'server')
  const { body, exit } = await history.query(
    { question: 'check-interfaces', args: AGAINST },
    network.reader(),
  )
  expect(JSON.parse(body).against).toMatchObject([
    { change: 'not judged any more', what: 'swp2 server eth1' },
  ])
  expect(exit).toBe(2)
})
