import { describe, expect, it } from 'vitest'
import type { Row } from '../../../src/tables/core/table.ts'
import { listFindings } from '../../support/query/check-findings.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'

/** Overrides for the rows of one leaf. `null` omits its `evpn` rows. */
interface LeafChanges {
  readonly l2?: Row | null
  readonly l3?: Row
  readonly udpPort?: number
  /** Whether the leaf has the others in its replication list, and they have it. */
  readonly learns?: false
  readonly isLearned?: false
}

/** Leaves with L2 VNI 10 and L3 VNI 4001, FRR's derived route targets, and one spine. */
function createFabric(changes: Readonly<Record<number, LeafChanges>> = {}, leaves = 3): FakeNetwork {
  const network = new FakeNetwork().node('spine')
  const numbers = Array.from({ length: leaves }, (_, i) => i + 1)
  for (const n of numbers) {
    const name = `leaf${n}`
    const vtepIp = `10.0.0.${n}`
    const asn = 4_200_000_000 + n
    const { l2, l3, udpPort = 4789, learns } = changes[n] ?? {}
    const others = numbers.filter((m) => m !== n && learns !== false && changes[m]?.isLearned !== false)
    const remoteVteps = others.map((m) => `10.0.0.${m}`)
    network.node(name, vtepIp).routed(name, 'swp51', 'spine', `swp${n}`)
    for (const [host, peerName] of Object.entries({ [name]: 'swp51', spine: `swp${n}` })) {
      const session = { vrf: 'default', peerName }
      network.put('bgp', host, { ...session, asn, state: 'established' })
      network.put('bgp-details', host, {
        ...session,
        sentFamilies: ['l2VpnEvpn'],
        receivedFamilies: ['l2VpnEvpn'],
      })
    }
    network.link(name, 'bridge', { type: 'bridge' })
    network.link(name, 'vni10', { type: 'vxlan', master: 'bridge', vtep: vtepIp })
    network.put('forwarding', name, { interface: 'vni10', udpPort })
    network.put('vxlan', name, {
      vni: 10,
      interface: 'vni10',
      protocol: 'EVPN',
      vtepIp,
      replicationList: remoteVteps,
    })
    if (l2 === null) continue
    const toRow = (vni: number, type: string) => {
      const targets = [`${asn % 65536}:${vni}`]
      return { vni, type, vrf: 'default', vtepIp, inKernel: true, importRt: targets, exportRt: targets }
    }
    network.put('evpn', name, { ...toRow(10, 'L2'), remoteVteps, ...l2 })
    network.put('evpn', name, { ...toRow(4001, 'L3'), state: 'up', ...l3 })
  }
  return network
}

const ISOLATED = { learns: false, isLearned: false } as const
const ABSENT = 'leaf2: VTEP 10.0.0.2 is missing from the replication lists of other nodes'
const targets = (imported: string, exported = imported) => ({ importRt: [imported], exportRt: [exported] })

it.each(['evpn', 'vxlan', 'mtu'])('check %s passes a healthy fabric', async (name) => {
  expect(await listFindings(createFabric(), name)).toEqual([])
})

describe.each([2, 3])('among %i VTEPs, only the faulty one fails', (leaves) => {
  it.each<[string, LeafChanges, string]>([
    [
      'no advertise-all-vni',
      { ...ISOLATED, l2: null },
      'not advertised: FRR reports no VNIs, so advertise-all-vni is off or zebra is down',
    ],
    [
      'wrong L2 route targets',
      { ...ISOLATED, l2: targets('65000:999') },
      'route target mismatch: no other VTEP imports 65000:999; no other VTEP exports 65000:999',
    ],
    [
      'a removed VTEP address',
      { isLearned: false, l2: { vtepIp: '10.9.9.9' } },
      'VTEP address 10.9.9.9 is not assigned to any interface',
    ],
  ])('with %s', async (_, changes, reason) => {
    const network = createFabric({ 2: changes }, leaves)
    expect(await listFindings(network, 'evpn')).toEqual([`leaf2: ${reason}`])
    expect(await listFindings(network, 'vxlan')).toEqual([`${ABSENT}: ${reason}`])
  })

  it.each<[Row, string]>([
    [{ exportRt: ['65000:777'] }, 'route target mismatch: no other VTEP imports 65000:777'],
    [targets('65000:4001'), 'route target mismatch: no other VTEP exports 65000:4001'],
    [{ state: 'down', svi: null }, 'L3 VNI is down: it has no SVI'],
    [{ missingRouterMacs: ['10.0.0.1'] }, 'no router MAC for remote VTEP 10.0.0.1'],
  ])('with an L3 VNI that has %j', async (l3, reason) => {
    expect(await listFindings(createFabric({ 2: { l3 } }, leaves), 'evpn')).toEqual([`leaf2: ${reason}`])
  })

  it('with another UDP port', async () => {
    const findings = await listFindings(createFabric({ 1: { udpPort: 8472 } }, leaves), 'vxlan')
    expect(findings).toEqual(['leaf1: UDP port 8472 (other nodes: 4789)'])
  })
})

it('blames a VTEP that has learned the others while none has learned it', async () => {
  expect(await listFindings(createFabric({ 2: { isLearned: false } }), 'vxlan')).toEqual([
    `${ABSENT}: its EVPN routes or its address do not reach them`,
  ])
})

it('accepts hub-and-spoke route targets, also if the hub has no agent', async () => {
  const spoke = { l3: targets('1:1', '1:2') }
  const hub = { l3: targets('1:2', '1:1') }
  for (const third of [hub, spoke])
    expect(await listFindings(createFabric({ 1: spoke, 2: spoke, 3: third }), 'evpn')).toEqual([])
})

describe('the underlay MTU', () => {
  const withUplink = (mtu: number) =>
    createFabric().change('leaf1', 'swp51', { mtu }).change('spine', 'swp1', { mtu })

  it('must leave room for the VXLAN headers', async () => {
    const reason = 'MTU 1549 is too small for VXLAN: packets of 1500 bytes need 1550'
    expect(await listFindings(withUplink(1549), 'mtu')).toEqual([`leaf1: ${reason}`, `spine: ${reason}`])
    expect(await listFindings(withUplink(1550), 'mtu')).toEqual([])
  })

  it('does not apply to a routed host that has an overlay of its own', async () => {
    const network = withUplink(9000).node('server').routed('leaf1', 'swp1', 'server', 'eth1', { mtu: 1500 })
    network.link('server', 'cilium_vxlan', { type: 'vxlan', mtu: 1500 })
    network.put('bgp-details', 'leaf1', { vrf: 'default', peerName: 'swp1' })
    network.put('bgp-details', 'server', { vrf: 'default', peerName: 'eth1' })
    expect(await listFindings(network, 'mtu')).toEqual([])
    for (const host of ['leaf1', 'server']) network.link(host, 'vni7', { type: 'vxlan', mtu: 1500, vni: 7 })
    expect(await listFindings(network, 'mtu')).toHaveLength(2)
  })

  it('must fit the jumbo frames of an attached host, unless the VXLAN device is smaller', async () => {
    const network = withUplink(9000).node('server').routed('leaf1', 'swp1', 'server', 'eth1', { mtu: 9000 })
    network.change('leaf1', 'swp1', { master: 'bridge' })
    expect(await listFindings(network, 'mtu')).toEqual([
      'leaf1: MTU 9000 is too small for VXLAN: packets of 9000 bytes need 9050',
    ])
    expect(await listFindings(network.change('leaf1', 'vni10', { mtu: 8950 }), 'mtu')).toEqual([])
  })
})
