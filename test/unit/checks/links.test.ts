import { describe, expect, it } from 'vitest'
import type { Row } from '../../../src/tables/core/table.ts'
import { listFindings } from '../../support/query/check-findings.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { NOW } from '../../support/query/fake-reader.ts'

const createLink = (port: Row = {}) =>
  new FakeNetwork().node('a').node('b').routed('a', 'p1', 'b', 'p1', port)

function addSubinterface(network: FakeNetwork, hostname: string, mtu: number, address: string): void {
  network.link(hostname, 'p1.20', { type: 'vlan', parent: 'p1', vlans: ['20'], mtu })
  network.address(hostname, 'p1.20', address)
}

it('compares the MTU and the subnet of subinterfaces in the same VLAN', async () => {
  const network = createLink()
  addSubinterface(network, 'a', 9216, '192.0.2.1/24')
  addSubinterface(network, 'b', 1500, '198.51.100.2/24')
  expect(await listFindings(network, 'mtu')).toContain('a: p1.20: MTU Mismatch (9216, 1500)')
  expect(await listFindings(network, 'vlan')).toContain(
    'a: p1.20: IP subnet mismatch (192.0.2.1/24, 198.51.100.2/24)',
  )
})

it('fails a link whose ends have different prefix lengths', async () => {
  const network = createLink().address('a', 'p1', '192.0.2.1/24').address('b', 'p1', '192.0.2.2/30')
  expect(await listFindings(network, 'vlan')).toContain(
    'a: prefix length mismatch (192.0.2.1/24, 192.0.2.2/30)',
  )
})

it('on a shared segment, compares only the MTU of ports in one subnet', async () => {
  const network = createLink().node('c').cable('a', 'p1', 'c', 'p1').cable('b', 'p1', 'c', 'p1')
  network.link('c', 'p1', { mtu: 1500 })
  for (const [name, speed] of Object.entries({ a: '10G', b: '1G', c: '1G' }))
    network.put('port', name, { interface: 'p1', speed })
  network.address('a', 'p1', '192.0.2.1/24').address('c', 'p1', '198.51.100.3/24')
  for (const name of ['mtu', 'vlan']) expect(await listFindings(network, name)).toEqual([])
  expect((await listFindings(network, 'interfaces')).join()).not.toContain('Speed')
  network.address('c', 'p1', '192.0.2.3/24')
  expect(await listFindings(network, 'mtu')).toContain('a: MTU Mismatch (9216, 1500)')
})

describe('one-way LLDP', () => {
  const reason = 'a: one-way LLDP: b p1 does not hear this port'
  const deafen = (network: FakeNetwork) =>
    network.drop('lldp', ({ hostname, row }) => hostname === 'b' && row.interface === 'p1')

  it('fails if LLDP works in that direction on another link, and is otherwise unknown', async () => {
    expect(await listFindings(deafen(createLink().routed('a', 'p2', 'b', 'p2')), 'interfaces')).toContain(
      reason,
    )
    expect(await listFindings(deafen(createLink()), 'interfaces')).toContain(`? ${reason}`)
  })

  it("is not evaluated if the name of the peer's port is mistyped", async () => {
    const network = deafen(createLink()).change('b', 'p1', { interface: 1 })
    Object.assign(network.rows('lldp')[0]!.row, { peerInterface: '1' })
    expect((await listFindings(network, 'interfaces')).join()).not.toContain('one-way')
  })

  it('is expected on a new link', async () => {
    const network = deafen(createLink())
    Object.assign(network.rows('lldp')[0]!, { agentTime: NOW - 30_000 })
    expect((await listFindings(network, 'interfaces')).join()).not.toContain('one-way')
  })
})

it('a switch port without a neighbor is unknown if a monitored host has no LLDP', async () => {
  const network = createLink()
  network.link('a', 'swp2')
  expect(await listFindings(network, 'mtu')).toEqual([])
  network.node('server').link('server', 'eth1', { type: 'eth' })
  expect(await listFindings(network, 'mtu')).toEqual([
    '? a: no LLDP neighbor; LLDP reports nothing on server',
  ])
})

it('the MTU of a bridge matters only if it has an address', async () => {
  const network = createLink({ mtu: 9000 }).change('a', 'p1', { master: 'br0' })
  network.link('a', 'br0', { type: 'bridge' })
  expect(await listFindings(network.address('a', 'br0', 'fe80::1/64'), 'mtu')).toEqual([])
  expect(await listFindings(network.address('a', 'br0', '192.0.2.1/24'), 'mtu')).toEqual([
    'a: MTU 9216 exceeds that of member p1 (9000)',
  ])
})

it('OSPF neighbors that are adjacent have an area in common', async () => {
  const network = createLink()
  for (const [name, other, area] of [
    ['a', 'b', '0.0.0.1'],
    ['b', 'a', '0.0.0.0'],
  ] as const)
    network.put('ospf', name, {
      interface: 'p1',
      area,
      routerId: name,
      neighbors: [other],
      neighborStates: ['Full'],
    })
  expect(await listFindings(network, 'ospf')).toEqual([])
})

it.each<[Row, string[]]>([
  [{ activeFamilies: [] }, ['a: not established: no address family is activated']],
  [
    { receivedFamilies: ['ipv6Unicast'], missingPolicies: ['ipv4Unicast in', 'ipv6Unicast in'] },
    ['a: eBGP discards all routes for lack of a policy: ipv6Unicast in'],
  ],
  [{}, []],
])('check bgp on a neighbor with %j', async (details, findings) => {
  const network = createLink().put('bgp-details', 'a', { vrf: 'default', peerName: 'p1', ...details })
  expect(await listFindings(network, 'bgp')).toEqual(findings)
})

it.each([
  ['weave', 'bridge', ['a: duplicate address: also on b weave', 'b: duplicate address: also on a weave']],
  ['vrr', 'macvlan', []],
  ['kube-ipvs0', 'dummy', []],
])('the same address on %s of two hosts', async (name, type, findings) => {
  const network = createLink({ type: 'eth', master: 'weave' })
  for (const host of ['a', 'b']) {
    network.link(host, name, { type, ...(type !== 'dummy' && { macAddress: '02:00:00:00:00:77' }) })
    network.address(host, name, '192.0.2.1/24')
  }
  expect(await listFindings(network, 'addresses')).toEqual(findings)
})

describe('the peerlink', () => {
  async function check(peerlink: Row, vniVlan: number) {
    const network = new FakeNetwork().node('a')
    network.link('a', 'bridge', { type: 'bridge' })
    network.link('a', 'peerlink', { type: 'bond', master: 'bridge', vlans: ['10'], ...peerlink })
    network.link('a', 'peerlink.4094', { type: 'vlan', parent: 'peerlink' })
    network.link('a', 'bond1', { type: 'bond', master: 'bridge', vlans: ['10'] })
    network.link('a', 'swp2', { master: 'bridge', vlans: ['20'] })
    network.link('a', 'vni', { type: 'vxlan', master: 'bridge', vlans: [String(vniVlan)] })
    network.put('clag', 'a', {
      state: 'up',
      backup: 'up',
      peerInterface: 'peerlink.4094',
      dual: ['bond1', 'vni'],
    })
    return (await listFindings(network, 'clag')).filter((finding) => !finding.startsWith('?'))
  }

  it("must carry a VNI's VLAN only if that has local ports", async () => {
    expect(await check({}, 4001)).toEqual([])
    expect(await check({}, 20)).toEqual(['a: peerlink.4094 does not carry all VLANs of vni'])
  })

  it('must be a port of the bridge', async () => {
    expect(await check({ master: null, vlans: [] }, 10)).toEqual(['a: peerlink is not a port of bridge'])
  })
})

it('does not pass the members of a team whose state is unknown', async () => {
  const network = createLink().change('a', 'p1', { master: 'team0' })
  network.link('a', 'team0', { type: 'team', mode: null, members: ['p1'], active: null })
  expect((await listFindings(network, 'interfaces')).join()).toContain(
    'teamd does not report the state of team0',
  )
  network.change('a', 'team0', { mode: 'loadbalance', active: ['p1'] })
  expect((await listFindings(network, 'interfaces')).join()).not.toContain('teamd')
})
