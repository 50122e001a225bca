import { describe, expect, it } from 'vitest'
import type { Row } from '../../../src/tables/core/table.ts'
import { listFindings } from '../../support/query/check-findings.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'

const duplicates = (port: string) => [
  `a: duplicate address: also on b ${port}`,
  `b: duplicate address: also on a ${port}`,
]

function createPair(configure: (network: FakeNetwork, host: string, n: number) => unknown): FakeNetwork {
  const network = new FakeNetwork()
  for (const [i, host] of ['a', 'b'].entries()) {
    network.node(host).link(host, 'eth1', { type: 'eth' })
    configure(network.address(host, 'eth1', `10.1.${i}.2/24`), host, i)
  }
  return network
}

function addSessions(network: FakeNetwork, host: string, count: number, details: Row): FakeNetwork {
  for (let i = 0; i < count; i++) {
    const key = { vrf: 'default', peerName: `swp${i}` }
    network.put('bgp', host, key).put('bgp-details', host, { ...key, ...details })
  }
  return network
}

describe('an address on two loopbacks', () => {
  const SHARED = '10.9.9.9'

  it.each<[string, number, (n: number) => Row, boolean, string[]]>([
    ['is anycast on servers with one uplink', 1, (n) => ({ routerId: `0.0.0.${n}` }), true, []],
    ['is anycast on servers that do not forward', 2, (n) => ({ routerId: `0.0.0.${n}` }), false, []],
    ['is anycast on routers known by another address', 2, (n) => ({ routerId: `10.1.${n}.2` }), true, []],
    [
      'conflicts on routers with no other identity',
      2,
      (n) => ({ routerId: `0.0.0.${n}` }),
      true,
      duplicates('lo'),
    ],
    ['conflicts as a router ID', 1, (n) => ({ routerId: n ? SHARED : '10.1.0.2' }), false, duplicates('lo')],
    ['conflicts as the end of a session', 1, () => ({ localAddress: SHARED }), false, duplicates('lo')],
  ])('%s', async (_, sessions, toDetails, ipv4Forwarding, findings) => {
    const network = createPair((pair, host, n) =>
      addSessions(pair, host, sessions, toDetails(n))
        .address(host, 'lo', `${SHARED}/32`)
        .settings(host, 'eth1', { ipv4Forwarding }),
    )
    expect(await listFindings(network, 'addresses')).toEqual(findings)
  })

  it.each([
    ['fd00::1', []],
    ['10.0.0.1', duplicates('lo')],
  ])('of routers is anycast beside a unique loopback of its IP version: %s', async (own, findings) => {
    const network = createPair((pair, host, n) =>
      addSessions(pair, host, 2, { routerId: `10.0.0.1${n}` })
        .address(host, 'lo', `${own}${n}/${own.includes(':') ? 128 : 32}`)
        .address(host, 'lo', 'fd00::99/128'),
    )
    expect(await listFindings(network, 'addresses')).toEqual(findings)
  })

  it.each([
    [0, 2],
    [1, 0],
  ])('and on a port, with arp_ignore %i, has %i findings', async (arpIgnore, count) => {
    const network = createPair((pair, host) =>
      pair.settings(host, 'eth1', { ipv4Forwarding: false, arpIgnore }),
    )
    network.address('a', 'lo', `${SHARED}/32`).address('b', 'eth1', `${SHARED}/32`)
    expect(await listFindings(network, 'addresses')).toHaveLength(count)
  })
})

describe('an address on two bridges', () => {
  const createBridges = (member?: string) =>
    createPair((pair, host) => {
      pair.link(host, 'guests', { type: 'bridge' })
      if (member) pair.link(host, 'port', { type: member, master: 'guests' })
      pair.address(host, 'guests', '172.30.0.1/24')
    })

  it.each([
    [undefined, []],
    ['veth', []],
    ['tun', []],
    ['eth', duplicates('guests')],
    ['vlan', duplicates('guests')],
    ['vxlan', duplicates('guests')],
  ])('with a member of type %s', async (member, findings) => {
    expect(await listFindings(createBridges(member), 'addresses')).toEqual(findings)
  })

  it('conflicts if a veth leads to another node', async () => {
    const network = createBridges('veth').cable('a', 'port', 'b', 'port')
    expect(await listFindings(network, 'addresses')).toEqual(duplicates('guests'))
  })

  it('fails once routing announces the subnet', async () => {
    const network = createBridges('veth').node('c')
    for (const host of ['a', 'b', 'c']) addSessions(network, host, 1, {})
    expect(await listFindings(network, 'reachability')).toEqual([])
    network.link('c', 'swp1')
    network.route('c', '172.30.0.0/24', ['10.1.0.2: swp1'])
    expect(await listFindings(network, 'reachability')).toEqual(
      ['a', 'b'].map((host) => `${host}: 172.30.0.0/24 is announced, but is on separate bridges of a, b`),
    )
  })
})

it.each([
  [true, true, []],
  [true, false, ['b: No neighbor']],
])('OSPF ports with different timers, passive: %s and %s', async (first, second, findings) => {
  const network = createPair((pair, host, n) => {
    const passive = n === 0 ? first : second
    const state = passive ? 'Passive' : 'No neighbor'
    pair.put('ospf', host, {
      interface: 'eth1',
      daemon: 'ospfd',
      routerId: host,
      helloInterval: 1 + n,
      passive,
      state,
    })
  })
  expect(await listFindings(network.cable('a', 'eth1', 'b', 'eth1'), 'ospf')).toEqual(findings)
})
