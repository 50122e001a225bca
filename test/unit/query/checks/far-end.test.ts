import { expect, it } from 'vitest'
import { FakeNetwork } from '../../../support/query/fake-network.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'

/** What a check has against leaf01, or cannot judge of it. */
async function found(network: FakeNetwork, name: string): Promise<string[]> {
  const asked = { question: `check-${name}`, hostname: 'leaf01', args: { json: true } } as const
  const { failedNodes, unknownNodes } = JSON.parse((await show(asked, network.reader(), NOW)).body)
  return [...failedNodes, ...unknownNodes].map(({ reason }) => reason)
}

function peering(state: string, families: readonly string[]): FakeNetwork {
  const session = { vrf: 'default', peerName: 'swp51' }
  return new FakeNetwork()
    .node('leaf01')
    .put('evpn', 'leaf01', { vni: 10, type: 'L2', inKernel: true, duplicates: [] })
    .put('bgp', 'leaf01', { ...session, peerHostname: 'spine01', state })
    .put('bgp-details', 'leaf01', { ...session, sentFamilies: families, receivedFamilies: families })
}

it('a session with a node whose agent is silent has not passed; one with a provider has', async () => {
  const network = peering('established', ['ipv4Unicast'])
  expect(await found(network, 'bgp')).toEqual([])
  expect(await found(network.silent('spine01'), 'bgp')).toEqual([
    expect.stringMatching(/^spine01: its agent is Rotten/),
  ])
})

it('a VNI has failed of which no session tells', async () => {
  const none = ['no BGP session with EVPN is established']
  expect(await found(peering('established', ['l2VpnEvpn']), 'evpn')).toEqual([])
  expect(await found(peering('failed', ['l2VpnEvpn']), 'evpn')).toEqual(none)
  expect(await found(peering('established', ['ipv4Unicast']), 'evpn')).toEqual(none)
})

it.each([
  ['a', []],
  ['b', ['leaf02 has it too, on lo']],
])('only the switches of one pair share the address of a VTEP: a and %s', async (other, reasons) => {
  const network = new FakeNetwork()
  for (const [name, sysMac] of Object.entries({ leaf01: 'a', leaf02: other })) {
    network.node(name, '10.0.0.112').put('clag', name, { sysMac })
    network.link(name, 'vni10', { type: 'vxlan', vtep: '10.0.0.112' })
  }
  expect(await found(network, 'addresses')).toEqual(reasons)
})

it('each pair, and each host with Docker, may have the addresses that all have', async () => {
  const network = new FakeNetwork()
  for (const name of ['leaf01', 'leaf03'])
    network
      .node(name)
      .address(name, 'peerlink.4094', '169.254.1.1/30')
      .address(name, 'docker0', '172.17.0.1/16')
  expect(await found(network, 'addresses')).toEqual([])
})

it('an L3 VNI may be in any VLAN, and has to be up', async () => {
  const network = new FakeNetwork()
  for (const [name, vlan] of Object.entries({ leaf01: 4024, leaf02: 4036, leaf03: 4036 })) {
    network.node(name).put('evpn', name, { vni: 4001, type: 'L3' }).link(name, 'vxlan99', { type: 'vxlan' })
    network.put('vxlan', name, { vni: 4001, interface: 'vxlan99', vlan, vtepIp: name, replicationList: [] })
  }
  expect(await found(network, 'vxlan')).toEqual([])
  expect(await found(network.change('leaf01', 'vxlan99', { state: 'down' }), 'vxlan')).toEqual([
    'vxlan99 is down',
  ])
})

it('a port that is up has failed where LACP does not use it, or one end alone negotiates', async () => {
  const network = new FakeNetwork().node('leaf01').node('leaf02').routed('leaf01', 'swp1', 'leaf02', 'swp1')
  network.change('leaf01', 'swp1', { master: 'bond1', lacp: 'not aggregated' })
  network
    .put('port', 'leaf01', { interface: 'swp1', autoneg: 'on' })
    .put('port', 'leaf02', { interface: 'swp1', autoneg: 'off' })
  expect(await found(network, 'interfaces')).toEqual(
    expect.arrayContaining(['Autoneg mismatch (on, off)', 'LACP of bond1: not aggregated']),
  )
})
