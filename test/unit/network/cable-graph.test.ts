import { describe, expect, it } from 'vitest'
import { formatPort, PortMap } from '../../../src/network/analysis/port-map.ts'
import { CableGraph } from '../../../src/network/cabling/cable-graph.ts'
import { WIRING_TABLES } from '../../../src/network/cabling/data-ports.ts'
import { NeighborMemory } from '../../../src/network/cabling/neighbor-memory.ts'
import { describeWiring } from '../../../src/network/cabling/wiring.ts'
import { NetworkState } from '../../../src/network/state/network-state.ts'
import { lldpTable } from '../../../src/tables/link/lldp.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { healthy, NOW, stored } from '../../support/query/fake-reader.ts'

const load = (network: FakeNetwork) =>
  NetworkState.load(WIRING_TABLES, network.reader(), [...network.agents.values()], healthy, NOW)

/** Builds the routers r1, r2 and so on, each with one of these addresses on its port swp1. */
function createRouters(...addresses: (string | undefined)[]): FakeNetwork {
  const network = new FakeNetwork()
  for (const [i, address] of addresses.entries()) {
    network.node(`r${i + 1}`).link(`r${i + 1}`, 'swp1')
    if (address) network.address(`r${i + 1}`, 'swp1', address)
  }
  return network
}

const addSession = (network: FakeNetwork, port = 'swp1') =>
  network
    .put('bgp', 'r1', { vrf: 'default', peerName: port, peerHostname: 'r2' })
    .put('bgp', 'r2', { vrf: 'default', peerName: port, peerHostname: 'r1' })

const listPeers = (snapshot: NetworkState) =>
  PortMap.of(snapshot).all.flatMap((port) =>
    port.peer && port.hostname < port.peer.hostname ? `${formatPort(port)} ${formatPort(port.peer)}` : [],
  )
const listLinks = (snapshot: NetworkState) => describeWiring(snapshot).links.map((link) => link.join(' '))

const CABLE = 'r1 swp1 r2 swp1'
const unnumbered = () => createRouters(undefined, undefined)
const hear = (network: FakeNetwork, hostname: string, peerHostname: string, peerInterface: string) =>
  network.put('lldp', hostname, { interface: 'swp1', peerHostname, peerInterface })

describe('impact and alerting agree', () => {
  it.each([
    ['LLDP', unnumbered().cable('r1', 'swp1', 'r2', 'swp1')],
    ['LLDP at one end', hear(unnumbered(), 'r2', 'R1.example.net', 'swp1')],
    ['LLDP with a MAC address for a port', hear(unnumbered(), 'r1', 'r2', '02:00:00:00:00:04')],
    [
      'LLDP with a description for a port',
      hear(hear(unnumbered(), 'r1', 'r2', 'uplink'), 'r2', 'r1', 'swp1'),
    ],
    ['a /31', createRouters('10.1.0.0/31', '10.1.0.1/31')],
    ['a /30', createRouters('10.1.0.1/30', '10.1.0.2/30')],
    ['a /127', createRouters('2001:db8::a/127', '2001:db8::b/127')],
    ['an unnumbered session', addSession(unnumbered())],
  ])('on a cable that %s shows', async (_, network) => {
    const snapshot = await load(network)
    expect([listPeers(snapshot), listLinks(snapshot)]).toEqual([[CABLE], [CABLE]])
  })

  it('that three routers on one subnet share a LAN, although two of them hear each other', async () => {
    const network = createRouters('10.1.0.1/24', '10.1.0.2/24', '10.1.0.3/24')
    const snapshot = await load(network.cable('r1', 'swp1', 'r2', 'swp1'))
    expect(listPeers(snapshot)).toEqual([])
    expect(listLinks(snapshot)).toEqual(['r1', 'r2', 'r3'].map((name) => `${name} swp1 10.1.0.0/24 ${name}`))
  })

  it('that a /30 which several pairs use is not a LAN', async () => {
    const network = createRouters('10.1.0.1/30', '10.1.0.2/30', '10.1.0.1/30', '10.1.0.2/30')
    const snapshot = await load(network.cable('r1', 'swp1', 'r2', 'swp1').cable('r3', 'swp1', 'r4', 'swp1'))
    const cables = [CABLE, 'r3 swp1 r4 swp1']
    expect([listPeers(snapshot), listLinks(snapshot)]).toEqual([cables, cables])
  })
})

it.each([
  ['a larger subnet', createRouters('10.1.0.1/24', '10.1.0.2/24')],
  ['a switch without an agent', hear(createRouters('10.1.0.0/31', '10.1.0.1/31'), 'r1', 'sw', 'Gi0/1')],
])('two routers on %s are neighbors, but do not share a carrier', async (_, network) => {
  const snapshot = await load(network)
  expect([listPeers(snapshot), listLinks(snapshot)]).toEqual([[], [CABLE]])
})

it('parallel unnumbered sessions do not tell which ports share a carrier', async () => {
  const network = addSession(addSession(unnumbered()), 'swp2')
  for (const hostname of ['r1', 'r2']) network.link(hostname, 'swp2')
  const snapshot = await load(network)
  expect([listPeers(snapshot), listLinks(snapshot)]).toEqual([[], [CABLE, 'r1 swp2 r2 swp2']])
})

it('follows a cable that moves, and answers for the earlier snapshot again', async () => {
  const network = hear(createRouters(undefined, undefined, undefined), 'r1', 'r2', 'swp1')
  const first = await load(network)
  const before = network.rows('lldp')[0]!
  const after = stored('r1', { ...before.row, peerHostname: 'r3' })
  const second = first.apply([
    { hostname: 'r1', table: lldpTable, before },
    { hostname: 'r1', table: lldpTable, after },
  ])
  const listListeners = (snapshot: NetworkState) =>
    ['r2', 'r3'].filter((hostname) => new CableGraph(snapshot).findPeer({ hostname, interface: 'swp1' }))
  expect([first, second, first].map(listListeners)).toEqual([['r2'], ['r3'], ['r2']])
  expect([first, second].map(listPeers)).toEqual([[CABLE], ['r1 swp1 r3 swp1']])
  expect(PortMap.of(second.apply([]))).toBe(PortMap.of(second))
  expect(listListeners(second.withAgents([...network.agents.values()].slice(1)))).toEqual([])
})

it('pairs the ends of a lost cable from the history, whatever they called each other', async () => {
  const cables = new CableGraph(await load(unnumbered()))
  const memory = new NeighborMemory()
  memory.recall('r1', 'swp1', { peerHostname: 'r2.example.net', peerInterface: 'uplink', lostAt: NOW })
  memory.recall('r2', 'swp1', { peerHostname: 'r1', peerInterface: 'swp1', lostAt: NOW })
  expect(cables.listNeighbors({ hostname: 'r1', interface: 'swp1' }, memory)).toEqual([
    { hostname: 'r2', interface: 'swp1', evidence: 'lost' },
  ])
})

it('a cable is current while one end reports it, and stale once both are silent', async () => {
  const network = unnumbered().cable('r1', 'swp1', 'r2', 'swp1')
  const listEvidence = async () =>
    new CableGraph(await load(network))
      .listReported({ hostname: 'r1', interface: 'swp1' })
      .map(({ evidence }) => evidence)
  network.silent('r2')
  expect(await listEvidence()).toEqual(['current'])
  network.silent('r1')
  expect(await listEvidence()).toEqual(['stale'])
})

it('does not wire the unnumbered ports of a router to each other', async () => {
  const network = createRouters('10.0.0.1/32')
  network.link('r1', 'swp2')
  expect(listLinks(await load(network.address('r1', 'swp2', '10.0.0.1/32')))).toEqual([])
})
