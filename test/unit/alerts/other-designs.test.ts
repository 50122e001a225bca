/** Designs that are unusual but healthy, and faults in them that must page once. */

import { describe, expect, test } from 'vitest'
import { simulateCluster } from '../../support/notifier/simulated-cluster.ts'
import { listFindings } from '../../support/query/check-findings.ts'
import { FakeNetwork, linkLocal } from '../../support/query/fake-network.ts'
import { centralGateway, getMac, leafSpine, overlay } from '../query/trace/helpers.ts'

/** Returns the pages of a network, and then those of a change to it. */
async function listPages(network, changed = network) {
  const { pages, change } = await simulateCluster(network)
  const take = () => pages.splice(0).map(({ alert }) => `${alert.severity} ${alert.summary}`)
  const healthy = take()
  await change(changed, 30)
  return { healthy, later: take() }
}

describe('one subnet in two VLANs', () => {
  /** pc1 is in the first VLAN, pc2 in the second, and so on. */
  function createNetwork(...vlans) {
    const network = new FakeNetwork().node('sw')
    network.link('sw', 'bridge', { type: 'bridge', vlans: ['1'], pvid: 1 })
    for (const [i, vlan] of vlans.entries()) {
      const pc = `pc${i + 1}`
      const port = `swp${i + 1}`
      network.link('sw', port, { master: 'bridge', vlans: [String(vlan)], pvid: vlan })
      const mac = network.node(pc).link(pc, 'eth1', { type: 'eth' })
      network.address(pc, 'eth1', `192.168.7.${i + 1}/24`).cable('sw', port, pc, 'eth1')
      network.learned('sw', mac, port, { vlan })
    }
    return network
  }

  test('is no fault, but a host that moves to the other is', async () => {
    expect(await listPages(createNetwork(7, 7, 7, 8, 8), createNetwork(7, 7, 8, 8, 8))).toEqual({
      healthy: [],
      later: [expect.stringMatching(/^CRITICAL .*pc3/)],
    })
  })

  describe('with a gateway in the first', () => {
    function addGateway(network, ...users) {
      network.link('sw', 'vlan7', { type: 'vlan', parent: 'bridge', vlans: ['7'] })
      network.change('sw', 'bridge', { vlans: ['1', '7'] }).address('sw', 'vlan7', '192.168.7.254/24')
      for (const pc of users) network.route(pc, '0.0.0.0/0', ['192.168.7.254: eth1'])
      return network
    }

    test('is no fault if only its own hosts use it', async () => {
      expect(await listFindings(addGateway(createNetwork(7, 7, 8, 8), 'pc1', 'pc2'), 'reachability')).toEqual(
        [],
      )
    })

    test('is a fault if those of the second use it too', async () => {
      const network = addGateway(createNetwork(7, 7, 8, 8), 'pc1', 'pc2', 'pc3', 'pc4')
      expect(await listFindings(network, 'reachability')).not.toEqual([])
    })
  })

  test('is a fault if one host is alone in its VLAN', async () => {
    expect(await listFindings(createNetwork(7, 7, 7, 8), 'reachability')).not.toEqual([])
  })

  test('does not join the VLANs when a cable is no longer known', async () => {
    const network = createNetwork(7, 7, 8, 8).drop('lldp', (one) => /pc4/.test(JSON.stringify(one)))
    const before = await createNetwork(7, 7, 8, 8).learn()
    const findings = await listFindings(Object.assign(network, { baseline: before.baseline }), 'reachability')
    expect(findings.filter((text) => !text.startsWith('?'))).toEqual([])
  })
})

describe('VTEPs of one VNI that do not flood to each other', () => {
  /** Each leaf's import and export target. */
  function createNetwork(...targets) {
    const network = overlay()
      .drop('vxlan', () => true)
      .drop('mac', ({ row }) => row.remote === true)
    for (const [i, [imported, exported]] of targets.entries()) {
      const vni = { vni: 10, interface: 'vni10', vtepIp: `10.0.0.1${i + 1}` }
      network.put('vxlan', `leaf0${i + 1}`, { ...vni, protocol: 'EVPN', vlan: 10, replicationList: [] })
      network.put('evpn', `leaf0${i + 1}`, {
        ...{ ...vni, daemon: 'zebra', type: 'L2', inKernel: true, advertiseAll: true, remoteVteps: [] },
        ...{ importRt: [imported], exportRt: [exported] },
      })
    }
    return network
  }
  const countFindings = async (network) => ({
    vxlan: (await listFindings(network, 'vxlan')).length,
    reachability: (await listFindings(network, 'reachability')).length,
  })
  const spoke = ['65000:1', '65000:2']

  test('are no fault if they are the spokes of an E-Tree', async () => {
    expect(await countFindings(createNetwork(spoke, spoke))).toEqual({ vxlan: 0, reachability: 0 })
  })

  test.each([
    ['one has other route targets', ['65000:1', '65000:1'], ['65000:7', '65000:7']],
    ['one imports a wrong route target', ['65000:1', '65000:1'], ['65000:7', '65000:1']],
    ['one is the hub of the other', spoke, spoke.toReversed()],
  ])('are a fault if %s', async (_, ...targets) => {
    const { vxlan, reachability } = await countFindings(createNetwork(...targets))
    expect(vxlan).toBeGreaterThan(0)
    expect(reachability).toBe(2)
  })

  test('are a fault if their hosts used to reach each other', async () => {
    const { baseline } = await overlay().learn()
    const { reachability } = await countFindings(Object.assign(createNetwork(spoke, spoke), { baseline }))
    expect(reachability).toBe(2)
  })
})

describe('a BGP session on which only one end offers IPv4', () => {
  const createNetwork = (peerName, localAddress) =>
    leafSpine().put('bgp-details', 'leaf01', {
      ...{ vrf: 'default', peerName, localAddress, routerId: '10.0.0.11' },
      ...{ sentFamilies: ['ipv4Unicast', 'l2VpnEvpn'], receivedFamilies: ['l2VpnEvpn'] },
    })

  test('is a note, and does not page, if it carries EVPN between loopbacks', async () => {
    const network = createNetwork('10.0.0.12', '10.0.0.11')
    expect(await listFindings(network, 'bgp')).toEqual([
      expect.stringMatching(/^note .*ipv4Unicast \(local only\)/),
    ])
    expect((await listPages(network)).healthy).toEqual([])
  })

  test.each([
    ['2001:db8::2', 'is a note', 0],
    ['192.0.2.2', 'fails and pages', 1],
    ['swp51', 'fails and pages', 1],
  ])('to %s, with IPv6 in common, %s', async (peerName, _, pageCount) => {
    const network = leafSpine().put('bgp-details', 'leaf01', {
      ...{ vrf: 'default', peerName, routerId: '10.0.0.11' },
      ...{ sentFamilies: ['ipv4Unicast', 'ipv6Unicast'], receivedFamilies: ['ipv6Unicast'] },
    })
    expect(await listFindings(network, 'bgp')).toEqual([
      `${pageCount === 0 ? 'note ' : ''}leaf01: address family mismatch: ipv4Unicast (local only)`,
    ])
    expect((await listPages(network)).healthy).toHaveLength(pageCount)
  })

  test('pages if it is that of a link', async () => {
    const { healthy } = await listPages(createNetwork('swp51', null))
    expect(healthy).toEqual([expect.stringMatching(/^ERROR .*address family mismatch/)])
  })
})

test('hold times that differ are a note, and do not page', async () => {
  const session = { vrf: 'default', peerName: 'swp51', routerId: '10.0.0.11' }
  const network = leafSpine().put('bgp-details', 'leaf01', {
    ...session,
    holdTime: 9,
    configuredHoldTime: 30,
  })
  expect(await listFindings(network, 'bgp')).toEqual(['note leaf01: Hold time mismatch (30, 9)'])
  expect((await listPages(network)).healthy).toEqual([])
})

describe('an OSPF port without a neighbor', () => {
  const port = { type: 'Broadcast', daemon: 'ospfd', area: '0.0.0.0', passive: false }
  const lonely = { ...port, state: 'No neighbor', neighbors: [], neighborStates: [], neighborAddresses: [] }
  const createNetwork = (row) =>
    leafSpine().put('ospf', 'leaf01', { interface: 'swp1', routerId: '10.0.0.11', ...row })

  test('is a note, and does not page, if its peer runs no OSPF', async () => {
    expect(await listFindings(createNetwork(lonely), 'ospf')).toEqual(['note leaf01: No neighbor'])
    expect((await listPages(createNetwork(lonely))).healthy).toEqual([])
  })

  test('pages if its peer runs OSPF', async () => {
    const loopback = { ...lonely, interface: 'lo', type: 'Loopback', routerId: '10.1.1.101' }
    const { healthy } = await listPages(createNetwork(lonely).put('ospf', 'server01', loopback))
    expect(healthy).toEqual([expect.stringMatching(/^ERROR leaf01 swp1/)])
  })

  test('does not page if its peer runs only the other version of OSPF', async () => {
    const loopback = { ...lonely, interface: 'lo', type: 'Loopback', daemon: 'ospf6d' }
    expect((await listPages(createNetwork(lonely).put('ospf', 'server01', loopback))).healthy).toEqual([])
  })

  test('does not page if the port has a neighbor in another protocol', async () => {
    const neighbors = { neighbors: ['10.1.1.101'], neighborAddresses: ['fe80::1'], neighborStates: ['Full'] }
    const adjacent = { ...port, ...neighbors, interface: 'swp1', daemon: 'ospf6d', state: 'Full' }
    expect((await listPages(createNetwork(lonely).put('ospf', 'leaf01', adjacent))).healthy).toEqual([])
  })

  test('keeps its alert if it had one, whose OSPF was removed', async () => {
    const neighbors = { neighbors: ['10.1.1.101'], neighborAddresses: ['10.1.1.101'] }
    const { server, change } = await simulateCluster(
      createNetwork({ ...port, ...neighbors, state: 'Full', neighborStates: ['Full'] }),
    )
    await change(createNetwork(lonely), 60)
    const { alerts } = await server.ask('show', 'alerts')
    expect(alerts.flatMap(({ conditions }) => conditions.map(({ name }) => name))).toContain('ospf')
  })
})

describe('a discard route for an IPv6 subnet of its own node', () => {
  function createNetwork(name, type) {
    const network = leafSpine()
    const prefix = '2001:db8:7::/64'
    network.link('leaf02', 'swp7')
    network.put('address', 'leaf02', { address: '2001:db8:7::1/64', interface: name, vrf: 'default' })
    network.route('leaf02', '2001:db8:7::1/128', [name], { type: 'local', origin: true })
    network.route('leaf02', prefix, type === 'unicast' ? [name] : [], { type, origin: true })
    network.route('spine01', prefix, [`${linkLocal('leaf02', 'swp51')}: swp2`])
    for (const router of ['leaf02', 'spine01'])
      network.put('bgp', router, { vrf: 'default', peerName: 'swp51', state: 'established' })
    return network
  }
  const discard = (name) => listPages(createNetwork(name, 'unicast'), createNetwork(name, 'blackhole'))

  test('loses nothing on a loopback', async () => {
    expect(await discard('lo')).toEqual({ healthy: [], later: [] })
  })

  test('pages on a port', async () => {
    expect((await discard('swp7')).later).toEqual([expect.stringContaining('leaf02 drops 2001:db8:7::/64')])
  })
})

describe('an IPv6 subnet that is no longer routed, while a loopback has an address in it', () => {
  function createNetwork(name, subnet, address) {
    const network = leafSpine()
    network.link('leaf02', 'swp7')
    network.put('address', 'leaf02', { address, interface: name, vrf: 'default' })
    network.route('leaf02', '2001:db8:7::1/128', [name], { type: 'local', origin: true })
    network.route('leaf02', subnet, [name], { origin: true })
    network.route('spine01', subnet, [`${linkLocal('leaf02', 'swp51')}: swp2`])
    for (const router of ['leaf02', 'spine01'])
      network.put('bgp', router, { vrf: 'default', peerName: 'swp51', state: 'established' })
    return network
  }
  const createOriginal = (name) => createNetwork(name, '2001:db8:7::/64', '2001:db8:7::1/64')

  test('loses nothing if the loopback has only got a longer prefix', async () => {
    const changed = createNetwork('lo', '2001:db8:7::/65', '2001:db8:7::1/65')
    expect(await listPages(createOriginal('lo'), changed)).toEqual({ healthy: [], later: [] })
  })

  test("pages if it was a port's subnet", async () => {
    const changed = createNetwork('lo', '2001:db8:7::1/128', '2001:db8:7::1/128')
    expect((await listPages(createOriginal('swp7'), changed)).later).toEqual([
      expect.stringContaining('2001:db8:7::/64'),
    ])
  })
})

test('a lost OSPF session explains a default route whose origin is unknown', async () => {
  function createNetwork(isUp) {
    const network = new FakeNetwork().node('r1', '10.0.0.1').node('r2', '10.0.0.2').node('r3', '10.0.0.3')
    network.routed('r1', 'swp1', 'r2', 'swp1').routed('r2', 'swp2', 'r3', 'swp1')
    const port = { type: 'Point-to-point', daemon: 'ospfd', area: '0.0.0.0', passive: false }
    const alone = { state: 'No neighbor', neighbors: [], neighborStates: [], neighborAddresses: [] }
    for (const [own, peer] of ['12', '21']) {
      const ids = [`10.0.0.${peer}`]
      const full = { state: 'Full', neighbors: ids, neighborStates: ['Full'], neighborAddresses: ids }
      const row = { ...port, interface: 'swp1', routerId: `10.0.0.${own}`, ...(isUp ? full : alone) }
      network.put('ospf', `r${own}`, row)
    }
    network.put('ospf', 'r3', { ...port, ...alone, interface: 'lo', type: 'Loopback', routerId: '10.0.0.3' })
    if (!isUp) return network
    // r2 and r3 each announce a default route while they have the other's.
    const learned = { protocol: 'ospf' }
    network.route('r1', '0.0.0.0/0', [`${linkLocal('r2', 'swp1')}: swp1`], learned)
    network.route('r2', '0.0.0.0/0', [`${linkLocal('r3', 'swp1')}: swp2`], learned)
    return network.route('r3', '0.0.0.0/0', [`${linkLocal('r2', 'swp2')}: swp1`], learned)
  }
  const { later } = await listPages(createNetwork(true), createNetwork(false))
  expect(later).toEqual([expect.stringMatching(/^CRITICAL .*OSPF session/)])
})

test('a node that loses sessions of two protocols is not said to lose those of one', async () => {
  function createNetwork(isUp) {
    const state = isUp ? 'established' : 'failed'
    const ids = isUp ? ['10.0.0.12'] : []
    return leafSpine()
      .put('bgp', 'spine01', { vrf: 'default', peerName: 'swp1', peerHostname: 'leaf01', state })
      .put('ospf', 'leaf02', { interface: 'lo', type: 'Loopback', daemon: 'ospfd', routerId: '10.0.0.12' })
      .put('ospf', 'spine01', {
        ...{ interface: 'swp2', type: 'Point-to-point', daemon: 'ospfd', area: '0.0.0.0', passive: false },
        ...{ state: isUp ? 'Full' : 'No neighbor', neighborStates: ids.map(() => 'Full') },
        ...{ routerId: '10.0.0.21', neighbors: ids, neighborAddresses: ids },
      })
  }
  expect((await listPages(createNetwork(true), createNetwork(false))).later).toEqual([
    expect.stringContaining('spine01 lost its routing sessions to'),
  ])
})

test('a VTEP that loses the source address of two VNIs pages once', async () => {
  const changed = centralGateway()
    .drop('address', ({ row }) => row.address === '10.0.0.11/32')
    .drop('route', ({ row }) => row.prefix === '10.0.0.11/32')
  const { later } = await listPages(centralGateway(), changed)
  expect(later.filter((page) => page.includes('does not have the address'))).toHaveLength(1)
})

test("a VTEP's missing address explains the session that ran from it", async () => {
  function createNetwork(isAssigned) {
    const network = leafSpine()
    const vni = { daemon: 'zebra', vni: 10, type: 'L2', inKernel: true, advertiseAll: true }
    network.put('evpn', 'leaf01', { ...vni, vtepIp: '10.0.1.11' })
    const session = { vrf: 'default', state: isAssigned ? 'established' : 'failed' }
    network.put('bgp', 'spine01', { ...session, peerName: '10.0.1.11', peerHostname: 'leaf01' })
    network.put('bgp', 'leaf01', { ...session, peerName: '10.0.0.21', peerHostname: 'spine01' })
    return isAssigned ? network.address('leaf01', 'lo', '10.0.1.11/32') : network
  }
  const { later } = await listPages(createNetwork(true), createNetwork(false))
  expect(later).toEqual([expect.stringContaining('VTEP address 10.0.1.11 is not assigned')])
})

test('a discard route for a loopback explains the session to it, also between neighbors', async () => {
  const createNetwork = (state) => {
    const network = leafSpine().route('leaf02', '10.0.0.21/32', [`${linkLocal('spine01', 'swp2')}: swp51`])
    network.put('bgp', 'leaf02', { vrf: 'default', peerName: 'swp51', state: 'established' })
    const session = { vrf: 'default', state, reason: state === 'failed' ? 'Hold Timer Expired' : null }
    network.put('bgp', 'spine01', { ...session, peerName: '10.0.0.12', peerHostname: 'leaf02' })
    return network.put('bgp', 'leaf02', { ...session, peerName: '10.0.0.21', peerHostname: 'spine01' })
  }
  const changed = createNetwork('failed')
    .drop('route', ({ hostname, row }) => hostname === 'spine01' && row.prefix === '10.0.0.12/32')
    .route('spine01', '10.0.0.12/32', [], { type: 'unreachable', protocol: 'boot' })
  expect(await listPages(createNetwork('established'), changed)).toEqual({
    healthy: [],
    later: [expect.stringContaining('spine01 drops 10.0.0.12/32')],
  })
})

test("a gateway's switch port that leaves its bridge pages once", async () => {
  function createNetwork(isBridged) {
    const network = new FakeNetwork().node('gw', '10.0.0.1').node('near').node('far').node('pc').node('db')
    network.put('bgp', 'gw', { vrf: 'default', peerName: '192.0.2.1', state: 'established' })
    for (const name of ['near', 'far']) {
      network.link(name, 'bridge', { type: 'bridge' })
      network.link(name, 'swp1', { master: 'bridge' })
      network.link(name, 'swp2', { master: name === 'near' || isBridged ? 'bridge' : null })
    }
    for (const [i, host] of ['pc', 'db'].entries()) {
      const gateway = network.link('gw', `swp${i}`)
      const mac = network.link(host, 'eth1', { type: 'eth' })
      network.address('gw', `swp${i}`, `10.7.${i}.1/24`).address(host, 'eth1', `10.7.${i}.9/24`)
      network.neighbor('gw', `swp${i}`, `10.7.${i}.9`, mac).neighbor(host, 'eth1', `10.7.${i}.1`, gateway)
      network.route(host, '0.0.0.0/0', [`10.7.${i}.1: eth1`])
    }
    network.learned('near', getMac(network, 'pc', 'eth1'), 'swp2', { vlan: null })
    network.cable('near', 'swp1', 'far', 'swp1').cable('gw', 'swp1', 'db', 'eth1')
    return network.cable('near', 'swp2', 'pc', 'eth1').cable('far', 'swp2', 'gw', 'swp0')
  }
  expect(await listPages(createNetwork(true), createNetwork(false))).toEqual({
    healthy: [],
    later: [expect.stringContaining('far swp2')],
  })
})
