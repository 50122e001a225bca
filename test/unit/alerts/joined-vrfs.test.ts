/** Hosts that meet across VRFs or through an L3 VNI, and the routers that serve them. */

import { describe, expect, test } from 'vitest'
import { toLinkLocal } from '../../../src/base/text/net/ip.ts'
import { neighborStateTable } from '../../../src/tables/l3/neighbor.ts'
import { simulateCluster } from '../../support/notifier/simulated-cluster.ts'
import { listFindings } from '../../support/query/check-findings.ts'
import { FakeNetwork, linkLocal } from '../../support/query/fake-network.ts'
import { getMac, leafSpine, overlay, traceJson } from '../query/trace/helpers.ts'

/** Returns the pages and the victims of a change to a network that has sent no page. */
async function observe(network, changed) {
  const { server, pages, change } = await simulateCluster(network)
  const takePages = () => pages.splice(0).map(({ alert }) => `${alert.severity} ${alert.summary}`)
  expect(takePages()).toEqual([])
  await change(changed, 30)
  const { outages } = await server.ask('show', 'outages')
  return {
    pages: takePages(),
    victims: outages.flatMap(({ affected }) => affected).sort(),
  }
}

/** The router r1 has a host in each VRF. Subnet 1 is that of pc1 in red, and 2 that of dns in shared. */
function createRouter(...thirds) {
  const network = new FakeNetwork().node('r1')
  for (const [i, [host, vrf, subnet]] of [['pc1', 'red', 1], ['dns', 'shared', 2], ...thirds].entries()) {
    const port = `swp${i + 1}`
    network.link('r1', vrf, { type: 'vrf', vrf })
    network.link('r1', port, { vrf, master: vrf })
    network.node(host).link(host, 'eth1', { type: 'eth' })
    network.cable('r1', port, host, 'eth1').address('r1', port, `10.7.${subnet}.${i + 1}/24`, vrf)
    network.address(host, 'eth1', `10.7.${subnet}.${i + 101}/24`)
    network.route(host, '10.7.0.0/16', [`10.7.${subnet}.${i + 1}: eth1`], { protocol: 'static' })
  }
  return network
}

const leak = (network, protocol) =>
  network
    .route('r1', '10.7.2.0/24', ['swp2'], { vrf: 'red', protocol })
    .route('r1', '10.7.1.0/24', ['swp1'], { vrf: 'shared', protocol })

const removeLeak = (network) =>
  network.drop('route', ({ row }) => row.vrf === 'red' && row.prefix === '10.7.2.0/24')

describe('routes that leak between VRFs', () => {
  test.each(['bgp', 'static'])('page once if one of %s is lost, and name no router', async (protocol) => {
    const create = () => leak(createRouter(), protocol)
    expect(await observe(create(), removeLeak(create()))).toEqual({
      pages: [expect.stringMatching(/^CRITICAL .*10\.7\.2\./)],
      victims: ['dns'],
    })
  })

  test('page if the path breaks although the routes remain', async () => {
    const create = () => leak(createRouter(), 'bgp')
    const changed = create().route('pc1', '10.7.2.102/32', [], { type: 'blackhole', protocol: 'static' })
    expect((await observe(create(), changed)).pages).toEqual([expect.stringMatching(/^CRITICAL pc1 drops/)])
  })

  test('do not involve a VRF that has the same subnet', async () => {
    const create = () => leak(createRouter(['pc2', 'blue', 2]), 'bgp')
    expect((await observe(create(), removeLeak(create()))).victims).toEqual(['dns'])
  })
})

test('a static router may have one subnet in a VRF and in the default VRF', async () => {
  const network = createRouter()
  network.link('r1', 'swp3')
  network.node('pc3').link('pc3', 'eth1', { type: 'eth' })
  network.cable('r1', 'swp3', 'pc3', 'eth1').address('r1', 'swp3', '10.7.2.2/24')
  network.address('pc3', 'eth1', '10.7.2.103/24')
  network.route('pc3', '10.7.0.0/16', ['10.7.2.2: eth1'], { protocol: 'static' })
  expect(await listFindings(network, 'reachability')).toEqual([])
})

describe('a null route for a host of its own subnet', () => {
  const createNetwork = () =>
    createRouter().route('r1', '10.7.1.101/32', [], { vrf: 'red', type: 'blackhole', protocol: 'static' })

  test('is no fault if it has always been there', async () => {
    expect(await listFindings(createNetwork(), 'reachability')).toEqual([])
  })

  test('pages if it is new', async () => {
    const { pages } = await observe(createRouter(), createNetwork())
    expect(pages).toEqual([expect.stringMatching(/^CRITICAL r1 drops 10\.7\.1\.101/)])
  })
})

test('an IPv6 gateway whose port on a switch is shut down is one page', async () => {
  function createNetwork(isUp) {
    const network = new FakeNetwork().node('sw').node('r1').node('r2').node('pc')
    network.link('sw', 'br0', { type: 'bridge' })
    for (const [i, name] of ['r1', 'r2', 'pc'].entries()) {
      const isShut = name === 'r1' && !isUp
      network.link('sw', `swp${i}`, { master: 'br0', ...(isShut && { state: 'down' }) })
      network.link(name, 'eth1', { type: 'eth', ...(isShut && { state: 'down', adminState: 'down' }) })
      network.cable('sw', `swp${i}`, name, 'eth1')
      if (!isShut) network.address(name, 'eth1', `2001:db8:7::${i + 1}/64`)
    }
    network.link('r1', 'eth2', { type: 'eth' })
    network.node('db').link('db', 'eth1', { type: 'eth' })
    network.address('r1', 'eth2', '2001:db8:8::1/64').address('db', 'eth1', '2001:db8:8::2/64')
    network.cable('r1', 'eth2', 'db', 'eth1').route('db', '::/0', ['2001:db8:8::1: eth1'])
    network.route('pc', '::/0', ['2001:db8:7::1: eth1']).route('r2', '::/0', ['2001:db8:7::1: eth1'])
    const failed = { ipAddress: '2001:db8:7::1', interface: 'eth1', state: 'failed' }
    return isUp ? network : network.put(neighborStateTable.name, 'pc', failed)
  }
  const { pages } = await observe(createNetwork(true), createNetwork(false))
  expect(pages).toEqual([expect.stringMatching(/^CRITICAL r1 eth1 .* is shut down/)])
})

describe('a PE router with two CE routers', () => {
  function createNetwork() {
    const network = new FakeNetwork().node('pe')
    network.link('pe', 'blue', { type: 'vrf', vrf: 'blue' })
    for (const i of [1, 2]) {
      const ce = `ce${i}`
      network.node(ce, `10.0.0.${i}`).routed('pe', `swp${i}`, ce, 'swp1')
      network.put('bgp', ce, { vrf: 'default', peerName: 'swp1', peerHostname: 'pe', state: 'established' })
      network.change('pe', `swp${i}`, { vrf: 'blue', master: 'blue' })
      network.route('pe', `10.0.0.${i}/32`, [`${linkLocal(ce, 'swp1')}: swp${i}`], { vrf: 'blue' })
      network.route(ce, `10.0.0.${3 - i}/32`, [`${linkLocal('pe', `swp${i}`)}: swp1`])
    }
    return network
  }

  test('a route that a PE and a CE router lose together is one page about its origin', async () => {
    const changed = createNetwork().drop('route', ({ row }) => row.prefix === '10.0.0.1/32' && !row.origin)
    expect(await observe(createNetwork(), changed)).toEqual({
      pages: [expect.stringMatching(/^CRITICAL the route to 10\.0\.0\.1 /)],
      victims: ['ce1'],
    })
  })

  test('a route is also one page if it seems to begin at a further node in the VRF', async () => {
    const create = () => {
      const network = createNetwork().node('pe2').routed('pe2', 'swp1', 'pe', 'swp3')
      network.link('pe2', 'blue', { type: 'vrf', vrf: 'blue' })
      network.change('pe2', 'swp1', { vrf: 'blue', master: 'blue' })
      network.put('bgp', 'pe2', { vrf: 'blue', peerName: 'swp1', state: 'established' })
      return network.route('pe2', '10.0.0.1/32', ['swp1 (encap mpls 17)'], { vrf: 'blue' })
    }
    const changed = create().drop('route', ({ row }) => row.prefix === '10.0.0.1/32' && !row.origin)
    expect((await observe(create(), changed)).pages).toHaveLength(1)
  })

  test('is named as the cause if a port leaves the VRF, which bounces the link', async () => {
    const { server, change } = await simulateCluster(createNetwork())
    const moved = createNetwork().change('pe', 'swp1', { vrf: 'default', master: null })
    for (const node of ['pe', 'ce1']) moved.put('carrier', node, { interface: 'swp1', missedLosses: 1 })
    moved.drop(
      'route',
      ({ hostname, row }) => !row.origin && (hostname === 'ce1' || row.prefix === '10.0.0.1/32'),
    )
    moved.put('bgp', 'ce1', { vrf: 'default', peerName: 'swp1', peerHostname: 'pe', state: 'failed' })
    await change(moved, 30)
    expect((await server.ask('show', 'alerts')).alerts).toMatchObject([
      { summary: expect.stringContaining('went down briefly'), cause: { hostname: 'pe' } },
    ])
  })
})

test('a gateway that two hosts lose is one page', async () => {
  function createNetwork(gateway) {
    const network = new FakeNetwork().node('r1')
    network.link('r1', 'br0', { type: 'bridge' })
    network.address('r1', 'br0', `${gateway}/24`).address('r1', 'lo', '10.0.0.1/32')
    network.put('bgp', 'r1', { vrf: 'default', peerName: 'swp9', state: 'established' })
    for (const i of [1, 2]) {
      const pc = `pc${i}`
      network.link('r1', `swp${i}`, { master: 'br0' })
      network.node(pc).link(pc, 'eth1', { type: 'eth' })
      network.cable('r1', `swp${i}`, pc, 'eth1').address(pc, 'eth1', `10.7.1.10${i}/24`)
      network.route(pc, '10.0.0.0/8', ['10.7.1.1: eth1'], { protocol: 'static' })
      if (gateway !== '10.7.1.1')
        network.put(neighborStateTable.name, pc, {
          ipAddress: '10.7.1.1',
          interface: 'eth1',
          state: 'failed',
        })
    }
    return network
  }
  const { pages } = await observe(createNetwork('10.7.1.1'), createNetwork('10.7.1.9'))
  expect(pages).toEqual([expect.stringMatching(/^CRITICAL the next hop 10\.7\.1\.1 /)])
})

test('OSPF across a VNI that fails with the underlay is no page of its own', async () => {
  function createNetwork(isUp) {
    const network = overlay()
    const port = { interface: 'vni10', type: 'Broadcast', daemon: 'ospfd', passive: false }
    if (!isUp)
      network
        .drop('route', ({ hostname, row }) => hostname === 'leaf02' && row.prefix === '10.0.0.11/32')
        .route('leaf02', '10.0.0.11/32', [], { type: 'blackhole', protocol: 'static' })
    return network.put('ospf', 'leaf01', {
      ...port,
      ...(isUp
        ? { state: 'Full', neighbors: ['10.0.0.12'], neighborStates: ['Full'] }
        : { state: 'No neighbor', neighbors: [], neighborStates: [] }),
    })
  }
  const { pages } = await observe(createNetwork(true), createNetwork(false))
  expect(pages).toEqual([expect.stringMatching(/^CRITICAL leaf02 drops 10\.0\.0\.11/)])
})

test('OSPF on the dummy interface of a VRF needs no neighbor', async () => {
  function createNetwork(type) {
    const network = createRouter()
    const port = { interface: 'lo1', vrf: 'red', type: 'Broadcast', daemon: 'ospfd', passive: false }
    network.link('r1', 'lo1', { type, vrf: 'red', master: 'red' })
    return network.put('ospf', 'r1', { ...port, state: 'No neighbor', neighbors: [], neighborStates: [] })
  }
  expect(await listFindings(createNetwork('dummy'), 'ospf')).toEqual([])
  expect(await listFindings(createNetwork('swp'), 'ospf')).toEqual(['r1: No neighbor'])
})

describe("a wrong entry for a router's global address", () => {
  function createNetwork(isNextHop, isWrong) {
    const network = new FakeNetwork().node('r1').node('pc1').node('pc2')
    for (const i of [1, 2]) {
      const pc = `pc${i}`
      const mac = network.link('r1', `swp${i}`)
      const gateway = isNextHop ? `2001:db8:${i}::1` : toLinkLocal(mac)
      network.link(pc, 'eth1', { type: 'eth' })
      network.cable('r1', `swp${i}`, pc, 'eth1').address('r1', `swp${i}`, `2001:db8:${i}::1/64`)
      network.put('address', 'r1', {
        address: `${toLinkLocal(mac)}/64`,
        interface: `swp${i}`,
        vrf: 'default',
      })
      network.address(pc, 'eth1', `2001:db8:${i}::2/64`)
      network.route(pc, '::/0', [`${gateway}: eth1`], { protocol: 'ra' })
    }
    return isWrong ? network.neighbor('pc1', 'eth1', '2001:db8:1::1', '02:de:ad:00:00:01') : network
  }

  test.each([
    ['is an ERROR if the host routes through the link-local one', false, 'ERROR'],
    ['is CRITICAL if the host routes through it', true, 'CRITICAL'],
  ])('%s', async (_, isNextHop, severity) => {
    const { pages } = await observe(createNetwork(isNextHop, false), createNetwork(isNextHop, true))
    expect(pages).toEqual([expect.stringMatching(`^${severity} pc1 eth1 has a wrong MAC address`)])
  })
})

describe('a missing router MAC', () => {
  /** The leaves route between their subnets through VNI 4001. */
  function createNetwork(...withoutEntry) {
    const network = leafSpine().drop(
      'route',
      ({ row }) => !row.origin && /^10\.1\.\d\.0\/24$/.test(String(row.prefix)),
    )
    for (const i of [1, 2]) {
      network.link(`leaf0${i}`, 'br4001', { type: 'bridge' })
      network.link(`leaf0${i}`, 'vni4001', { type: 'vxlan', master: 'br4001', vni: 4001 })
    }
    for (const i of [1, 2]) {
      const leaf = `leaf0${i}`
      const vtep = `10.0.0.1${3 - i}`
      const mac = getMac(network, `leaf0${3 - i}`, 'br4001')
      const tunnel = { vni: 4001, interface: 'vni4001', protocol: 'EVPN', vlan: null, replicationList: [] }
      network.put('vxlan', leaf, { ...tunnel, vtepIp: `10.0.0.1${i}` })
      network.put('evpn', leaf, { vni: 4001, type: 'L3', vtepIp: `10.0.0.1${i}`, inKernel: true })
      network.put('bgp', leaf, { vrf: 'default', peerName: 'swp51', state: 'established' })
      network.route(leaf, `10.1.${3 - i}.0/24`, [`${vtep}: br4001`])
      network.learned(leaf, mac, 'vni4001', { bridge: 'br4001', vlan: null, vtep, remote: true })
      if (!withoutEntry.includes(leaf)) network.neighbor(leaf, 'br4001', vtep, mac, true)
    }
    return network
  }

  test('drops a trace', async () => {
    expect((await traceJson(createNetwork(), '10.1.2.101', '10.1.1.101')).verdict).toBe('delivered')
    const { paths } = await traceJson(createNetwork('leaf01'), '10.1.2.101', '10.1.1.101')
    expect(paths.flatMap(({ errors }) => errors.map(({ sentence }) => sentence))).toEqual([
      'leaf01 has no router MAC for the VTEP 10.0.0.12 in VNI 4001',
    ])
  })

  test('at both ends is one page and one outage', async () => {
    expect(await observe(createNetwork(), createNetwork('leaf01', 'leaf02'))).toEqual({
      pages: [expect.stringMatching(/^CRITICAL leaf0\d has no router MAC/)],
      victims: ['server01', 'server02'],
    })
  })
})
