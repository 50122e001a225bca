import { expect, it } from 'vitest'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { NOW, show } from '../../support/query/fake-reader.ts'

/** Returns the reasons of the failed and unknown findings of leaf01. */
async function listReasons(network: FakeNetwork, name: string): Promise<string[]> {
  const request = { question: `check-${name}`, hostname: 'leaf01', args: { json: true } } as const
  const { failedNodes, unknownNodes } = JSON.parse((await show(request, network.reader(), NOW)).body)
  return [...failedNodes, ...unknownNodes].map(({ reason }) => reason)
}

function createPeering(state: string, families: readonly string[]): FakeNetwork {
  const session = { vrf: 'default', peerName: 'swp51' }
  return new FakeNetwork()
    .node('leaf01')
    .put('evpn', 'leaf01', { vni: 10, type: 'L2', inKernel: true, duplicates: [] })
    .put('bgp', 'leaf01', { ...session, peerHostname: 'spine01', state })
    .put('bgp-details', 'leaf01', { ...session, sentFamilies: families, receivedFamilies: families })
}

it('a session is unknown if the agent of its peer is silent, but passes if the peer has no agent', async () => {
  const network = createPeering('established', ['ipv4Unicast'])
  expect(await listReasons(network, 'bgp')).toEqual([])
  expect(await listReasons(network.silent('spine01'), 'bgp')).toEqual([
    expect.stringMatching(/^spine01: agent is Rotten/),
  ])
})

it('a VNI fails without an established EVPN session', async () => {
  const none = ['no BGP session with EVPN is established']
  expect(await listReasons(createPeering('established', ['l2VpnEvpn']), 'evpn')).toEqual([])
  expect(await listReasons(createPeering('failed', ['l2VpnEvpn']), 'evpn')).toEqual(none)
  expect(await listReasons(createPeering('established', ['ipv4Unicast']), 'evpn')).toEqual(none)
})

it.each([
  ['a', []],
  ['b', ['duplicate address: also on leaf02 lo']],
])('only the switches of one MLAG pair may share a VTEP address: a and %s', async (other, reasons) => {
  const network = new FakeNetwork()
  for (const [name, sysMac] of Object.entries({ leaf01: 'a', leaf02: other })) {
    network.node(name, '10.0.0.112').put('clag', name, { sysMac })
    network.link(name, 'vni10', { type: 'vxlan', vtep: '10.0.0.112' })
  }
  expect(await listReasons(network, 'addresses')).toEqual(reasons)
})

it('peerlink and Docker addresses may repeat across hosts', async () => {
  const network = new FakeNetwork()
  for (const name of ['leaf01', 'leaf03'])
    network
      .node(name)
      .address(name, 'peerlink.4094', '169.254.1.1/30')
      .address(name, 'docker0', '172.17.0.1/16')
  expect(await listReasons(network, 'addresses')).toEqual([])
})

it('an L3 VNI may use any VLAN, but must be up', async () => {
  const network = new FakeNetwork()
  for (const [name, vlan] of Object.entries({ leaf01: 4024, leaf02: 4036, leaf03: 4036 })) {
    network.node(name).put('evpn', name, { vni: 4001, type: 'L3' }).link(name, 'vxlan99', { type: 'vxlan' })
    network.put('vxlan', name, { vni: 4001, interface: 'vxlan99', vlan, vtepIp: name, replicationList: [] })
  }
  expect(await listReasons(network, 'vxlan')).toEqual([])
  expect(await listReasons(network.change('leaf01', 'vxlan99', { state: 'down' }), 'vxlan')).toEqual([
    'vxlan99 is down',
  ])
})

it('a port that is up fails if LACP does not aggregate it or autonegotiation differs', async () => {
  const network = new FakeNetwork().node('leaf01').node('leaf02').routed('leaf01', 'swp1', 'leaf02', 'swp1')
  network.change('leaf01', 'swp1', { master: 'bond1', lacp: 'not aggregated' })
  network
    .put('port', 'leaf01', { interface: 'swp1', autoneg: 'on' })
    .put('port', 'leaf02', { interface: 'swp1', autoneg: 'off' })
  expect(await listReasons(network, 'interfaces')).toEqual(
    expect.arrayContaining(['Autoneg mismatch (on, off)', 'LACP on bond1: not aggregated']),
  )
})
