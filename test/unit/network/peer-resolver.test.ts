import { expect, it } from 'vitest'
import { HostResolver } from '../../../src/base/text/net/neighbor-identity.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { listFindings } from '../../support/query/check-findings.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'

it.each([
  ['LEAF01.example.net.', ['leaf01'], [], 'leaf01'],
  ['leaf01', ['leaf01.example.net'], [], 'leaf01.example.net'],
  ['leaf01', ['leaf01', 'leaf01.example.net'], [], 'leaf01'],
  ['sw.1.example.net', ['sw', 'sw.1', 'sw.2'], [], 'sw.1'],
  ['core1', ['core1.pod1', 'core1.pod2'], [], undefined],
  ['core1.pod2.net', ['core1.pod1.net'], [], undefined],
  ['core1.pod2', ['core1'], ['core1.pod1'], undefined],
  ['core1.pod1', ['core1'], ['core1.pod1', 'core1.pod2'], undefined],
  ['core1.pod1', ['core1'], ['core1.pod1', 'core1.pod1.net', 'core1'], 'core1'],
  ['10.0.0.1', ['10'], [], undefined],
])('resolves %s among agents %j and LLDP names %j to %s', (name, agents, advertised, expected) => {
  expect(new HostResolver(agents, () => advertised).resolve(name)).toBe(expected)
})

const MAC = '02:aa:00:00:00:01'

/** leaf01 sees a neighbor. Only `Ethernet1` of `core1.pod1` has a different MTU. */
function createNetwork(neighbor: Row): FakeNetwork {
  const network = new FakeNetwork().node('leaf01').node('core1.pod1').node('core1.pod2')
  network.link('leaf01', 'swp1')
  network.link('core1.pod1', 'Ethernet1', { mtu: 1500, macAddress: MAC })
  network.link('core1.pod1', 'bridge', { type: 'bridge', macAddress: MAC })
  network.link('core1.pod1', 'Ethernet2')
  network.link('core1.pod2', 'Ethernet1')
  return network.put('lldp', 'leaf01', { interface: 'swp1', peerHostname: 'core1.pod1', ...neighbor })
}

it.each<Row>([
  { peerInterface: 'Eth1' },
  { peerInterface: MAC.toUpperCase() },
  { peerInterface: 'Uplink', peerPortId: MAC },
  { peerInterface: 'Ethernet2', peerPortId: MAC },
  { peerHostname: 'core1', peerInterface: 'Ethernet1', peerChassisId: MAC },
  { peerHostname: MAC, peerInterface: 'Ethernet1' },
])('finds the far end of a link from %j', async (neighbor) => {
  const network = createNetwork(neighbor)
  expect(await listFindings(network, 'mtu')).toEqual(['leaf01: MTU Mismatch (9216, 1500)'])
  const findings = await listFindings(network, 'topology', [['leaf01', 'swp1', 'core1.pod1', 'Ethernet1']])
  expect(findings).toEqual(['core1.pod1: no LLDP neighbor'])
})

it("identifies a port that has only a description by the peer's own LLDP table", async () => {
  const network = createNetwork({ peerInterface: 'to leaf01' })
  network.put('lldp', 'core1.pod1', { interface: 'Ethernet1', peerHostname: 'leaf01', peerInterface: 'swp1' })
  expect(await listFindings(network, 'topology', [['leaf01', 'swp1', 'core1.pod1', 'Eth1']])).toEqual([])
})

it('reports an ambiguous name as unknown', async () => {
  const network = createNetwork({ peerHostname: 'core1', peerInterface: 'Ethernet1' })
  const unknown = '? leaf01: core1 is ambiguous: it may or may not be core1.pod1, core1.pod2'
  expect(await listFindings(network, 'mtu')).toEqual([unknown])
  expect(await listFindings(network, 'topology', [['leaf01', 'swp1', 'core1.pod1', 'Eth1']])).toContain(
    unknown,
  )
})

it.each([
  ['isp.pod2.net', 'Gi0/1', ['leaf01: miscabled: connected to isp.pod2.net Gi0/1']],
  ['isp', 'Gi0/1', []],
  ['isp', 'Gi0/2', ['leaf01: miscabled: connected to isp Gi0/2']],
  ['isp', 'Uplink', ['? leaf01: isp identifies its port only as Uplink']],
])(
  'compares %s %s, which has no agent, with the blueprint',
  async (peerHostname, peerInterface, findings) => {
    const network = createNetwork({ peerHostname, peerInterface })
    const cable = ['leaf01', 'swp1', 'isp.pod1.net', 'GigabitEthernet0/1'] as const
    expect(await listFindings(network, 'topology', [cable])).toEqual(findings)
  },
)

it('resolves the former name of a renamed host, until another agent takes it', () => {
  const resolve = (...hostnames: string[]) =>
    new HostResolver(hostnames, () => [], new Map([['server03', 'web03']])).resolve('server03.example.net')
  expect([resolve('web03'), resolve('web03', 'server03')]).toEqual(['web03', 'server03'])
})
