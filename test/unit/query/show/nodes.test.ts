import { expect, test } from 'vitest'
import {
  agent,
  FakeReader,
  HOUR,
  NOW,
  polledDevice,
  SECOND,
  show,
  stored,
} from '../../../support/query/fake-reader.ts'

const DIGEST = '3f0a915cd27708ee'.padEnd(40, '0')
const toRequest = (hostname, asked = NOW - SECOND) => ({
  hostname,
  since: NOW - HOUR,
  asked,
  digest: DIGEST,
  address: '10.0.0.77',
})

async function listNodes(reader, args = {}) {
  const reply = await show({ question: 'node-summary', args: { json: true, ...args } }, reader, NOW)
  return Object.fromEntries(JSON.parse(reply.body)['node-summary'].map((node) => [node.hostname, node]))
}

test('a router has its management and loopback addresses, and a server its others too', async () => {
  const toRows = (hostname, addresses) =>
    Object.entries(addresses).map(([address, name]) => stored(hostname, { address, interface: name }))
  const reader = new FakeReader([agent('leaf01'), agent('server01'), polledDevice('sw1')], {
    address: [
      ...toRows('leaf01', { '10.1.0.1/24': 'vlan10', '10.0.0.11/32': 'lo', '192.0.2.11/24': 'eth0' }),
      ...toRows('server01', { 'fe80::1/64': 'eth0', 'fd00::1/64': 'bond0', '10.1.0.9/24': 'bond0' }),
      ...toRows('sw1', { '10.0.0.12/32': 'Loopback0' }),
    ],
  })
  const nodes = await listNodes(reader)
  const listAddresses = (hostname) => nodes[hostname].addresses.map(({ address }) => address)
  expect(['leaf01', 'server01', 'sw1', 'edge1'].map(listAddresses)).toEqual([
    ['192.0.2.11', '10.0.0.11'],
    ['10.1.0.9', 'fd00::1'],
    ['192.0.2.7', '10.0.0.12'],
    ['10.0.0.21'],
  ])
})

test('each problem says why and what to do, and a missing time daemon is only a hint', async () => {
  const reader = new FakeReader([
    agent('bare', {}, { ntpSync: undefined }),
    agent('drifting', {}, { ntpSync: false }),
    agent('fine'),
    agent('late', { skew: 30 * SECOND }),
    polledDevice('locked', { state: 'login-refused' }),
    polledDevice('polled', {}, { skew: 30 * SECOND }),
    agent('silent', { seen: NOW - HOUR }, { ntpSync: false }),
    agent('unread', {}, { unreadable: { bgp: { since: NOW, why: 'vtysh timed out' } } }),
  ])
  const describe = ({ hostname, problems }) =>
    problems.map(({ level, reason, advice }) => `${hostname} ${level}: ${reason} ${advice}`)
  expect(Object.values(await listNodes(reader)).flatMap(describe)).toEqual([
    expect.stringMatching(/^bare hint: No time daemon runs.*apt-get install chrony$/),
    expect.stringMatching(/^drifting warning: .*not synchronized.*netq show ntp$/),
    expect.stringMatching(/^edge1 unknown: Not polled yet.*netq show devices$/),
    expect.stringMatching(/^late warning: Its clock is 30s behind/),
    expect.stringMatching(/^locked bad: Login refused.*Check its credential/),
    expect.stringMatching(/^silent bad: No heartbeat for 1h.*netq config show server$/),
    expect.stringMatching(/^unread warning: Cannot read bgp: vtysh timed out. Fix/),
  ])
})

test('pending selects the new and the reinstalled nodes that still ask', async () => {
  const reader = new FakeReader([agent('leaf01'), agent('leaf02')])
  reader.pendingAgents = [toRequest('leaf01'), toRequest('leaf07'), toRequest('gone', NOW - HOUR)]
  const asking = { fingerprint: '3F0A-915C-D277-08EE' }
  expect(Object.values(await listNodes(reader, { pending: true }))).toMatchObject([
    {
      hostname: 'leaf01',
      status: 'Fresh',
      asking,
      problems: [{ reason: expect.stringMatching(/^Another agent/) }],
    },
    { hostname: 'leaf07', status: 'Pending', asking, addresses: [{ address: '10.0.0.77' }] },
  ])
})

test('the text has a line for each node', async () => {
  const reader = new FakeReader([agent('leaf01', { labels: { role: 'leaf' }, seen: NOW - HOUR })], {
    address: [stored('leaf01', { address: '10.0.0.11/32', interface: 'lo' })],
    inventory: [stored('leaf01', { switch: 'SN2410', os: 'Cumulus Linux' })],
    os: [stored('leaf01', { name: 'Cumulus Linux', version: '5.9' })],
  })
  const { body } = await show({ question: 'node-summary', args: {} }, reader, NOW)
  expect(body).toMatch(/^leaf01 +Rotten +10.0.0.11 +SN2410 +Cumulus Linux 5.9 +role=leaf +Not reporting$/m)
})
