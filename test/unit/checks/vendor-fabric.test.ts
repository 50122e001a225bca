import { describe, expect, it } from 'vitest'
import { type BgpSession, findSessionPeer } from '../../../src/network/analysis/bgp-sessions.ts'
import { viewLoadedNetwork } from '../../../src/network/graph/loaded-network.ts'
import { NetworkModel } from '../../../src/network/state/network-model.ts'
import { NetworkState } from '../../../src/network/state/network-state.ts'
import { listUnreadableTables } from '../../../src/network/state/unreadable-tables.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { addressTable } from '../../../src/tables/l3/address.ts'
import { linkTable } from '../../../src/tables/link/link.ts'
import { listFindings } from '../../support/query/check-findings.ts'
import type { FakeNetwork } from '../../support/query/fake-network.ts'
import { agent, healthy, NOW, show } from '../../support/query/fake-reader.ts'
import { poll } from '../../support/query/polled-network.ts'
import { createVendorFabric, editRows, putRow, VENDOR_TABLES } from '../../support/query/vendor-fabric.ts'

it.each(['clag', 'addresses', 'vxlan', 'vlan', 'reachability'])(
  'check %s passes a healthy fabric',
  async (name) => {
    expect(await listFindings(await createVendorFabric().learn(), name)).toEqual([])
  },
)

describe("a vendor's MLAG pair", () => {
  it('pairs its bonds by their ID', async () => {
    const network = createVendorFabric().change('leaf2', 'Port-Channel20', { mtu: 1500 })
    expect(await listFindings(network, 'clag')).toEqual([
      'leaf1: Port-Channel10: MTU mismatch (9216, 1500)',
      'leaf2: Port-Channel20: MTU mismatch (1500, 9216)',
    ])
  })

  it('needs each ID and VNI on both switches, also without LLDP', async () => {
    const network = createVendorFabric().drop('lldp', () => true)
    network.drop('vxlan', ({ hostname, row }) => hostname === 'leaf2' && row.vni === 10)
    network.drop('link-details', ({ hostname, row }) => hostname === 'leaf1' && row.mlagId === 7)
    expect(await listFindings(network, 'clag')).toEqual([
      'leaf1: MLAG ID 7 is only on the peer',
      'leaf2: VNI 10 is only on the peer',
    ])
  })
})

it('a gateway address is a duplicate unless it is anycast', async () => {
  const network = editRows(
    createVendorFabric(),
    'link-details',
    'leaf3',
    { interface: 'irb.10' },
    { anycastAddresses: [] },
  )
  expect(await listFindings(network, 'addresses')).toContain('leaf3: duplicate address: also on leaf1 Vlan10')
})

it('a negotiated hold time is a note only between agents', async () => {
  const network = poll(createVendorFabric(), 'spine', [...VENDOR_TABLES, 'bgp', 'bgp-details'])
  const addSession = (hostname: string, routerId: string, peerRouterId: string, holdTime: number) =>
    putRow(network, 'bgp-details', hostname, {
      ...{ vrf: 'default', peerName: peerRouterId, routerId, peerRouterId },
      ...{ holdTime, configuredHoldTime: 180 },
    })
  addSession('spine', '10.0.0.99', '10.0.0.4', 90)
  addSession('leaf4', '10.0.0.4', '10.0.0.99', 90)
  addSession('leaf4', '10.0.0.4', '10.1.40.4', 9)
  // SNMP does not report the router ID.
  addSession('leaf4', '10.0.0.4', '10.0.0.98', 90)
  editRows(network, 'bgp-details', 'leaf4', { peerName: '10.0.0.98' }, { peerAddress: '10.9.4.1' })
  expect(await listFindings(network, 'bgp')).toEqual(['note leaf4: Hold time mismatch (180, 9)'])
})

it('a management address is a duplicate only on a port with a neighbor', async () => {
  const network = createVendorFabric()
  for (const leaf of ['leaf1', 'leaf3']) {
    network.link(leaf, 'mgmt0', { type: 'eth' })
    network.address(leaf, 'mgmt0', '10.0.2.15/24', 'management')
  }
  expect(await listFindings(network, 'addresses')).toEqual([])
  network.link('spine', 'Ethernet8', { type: 'eth' })
  network.cable('leaf1', 'mgmt0', 'spine', 'Ethernet8')
  expect(await listFindings(network, 'addresses')).toContain('leaf3: duplicate address: also on leaf1 mgmt0')
})

it("a device's VNI that is not in service is down", async () => {
  const network = editRows(createVendorFabric(), 'evpn', 'leaf3', { vni: 10 }, { inKernel: false })
  expect(await listFindings(network, 'evpn')).toContain('leaf3: VNI is down')
})

it('a flood list is evaluated only if it is known', async () => {
  const withList = (replicationList: string[] | null) =>
    listFindings(editRows(createVendorFabric(), 'vxlan', 'leaf3', { vni: 10 }, { replicationList }), 'vxlan')
  expect(await withList([])).toEqual(['leaf3: replication list is missing VTEP 10.0.0.12'])
  expect(await withList(null)).toEqual([])
})

describe('a unit stands for its port', () => {
  const addOspf = (network: FakeNetwork, hostname: string, name: string, fields: Row = {}) =>
    putRow(poll(network, hostname, [...VENDOR_TABLES, 'ospf', 'bgp-details']), 'ospf', hostname, {
      ...{ daemon: 'ospfd', interface: name, vrf: 'default', helloInterval: 10, neighbors: ['10.0.0.9'] },
      ...fields,
    })

  it('in OSPF', async () => {
    const network = addOspf(addOspf(createVendorFabric(), 'spine', 'Ethernet3'), 'leaf3', 'xe-0/0/0.0', {
      helloInterval: 5,
    })
    expect(await listFindings(network, 'ospf')).toContain('leaf3: Hello interval mismatch (5, 10)')
  })

  it('in subnets', async () => {
    const network = editRows(
      createVendorFabric(),
      'address',
      'leaf3',
      { interface: 'xe-0/0/0.0' },
      { address: '10.9.7.2/24' },
    )
    expect(await listFindings(network, 'vlan')).toContain(
      'leaf3: IP subnet mismatch (10.9.7.2/24, 10.9.3.1/24)',
    )
  })

  it('in the underlay of a VTEP without an MTU', async () => {
    const network = addOspf(addOspf(createVendorFabric(), 'spine', 'Ethernet3'), 'leaf3', 'xe-0/0/0.0')
    for (const hostname of ['spine', 'leaf3'])
      putRow(network, 'bgp-details', hostname, {
        vrf: 'default',
        peerName: '10.0.0.9',
        sentFamilies: ['l2VpnEvpn'],
      })
    expect(await listFindings(network, 'mtu')).toContain(
      'leaf3: MTU 9216 is too small for VXLAN: packets of 9216 bytes need 9266',
    )
  })
})

it('a model notices that an L3 VNI has moved to another VRF', async () => {
  const model = new NetworkModel()
  const network = await createVendorFabric().learn()
  const sources = { model: async () => model } as never
  const check = async () =>
    (
      await show(
        { question: 'check-reachability', args: {} },
        network.reader(),
        NOW,
        undefined,
        [],
        undefined,
        sources,
      )
    ).body
  expect(await check()).not.toContain('VRF blue')
  editRows(network, 'evpn', 'leaf3', { vni: 999 }, { vrf: 'blue' })
  const changed = network.rows('evpn').find(({ row }) => row.vrf === 'blue')!
  model.apply('leaf3', 'evpn', ' 999', () => changed)
  expect(await check()).toContain('leaf3 in VRF blue has no route')
})

it("the impact of a failure knows a device's BGP peer by its loopback, and needs no backup IP", async () => {
  const network = createVendorFabric()
  for (const name of ['Ethernet1', 'Ethernet2'])
    network.put('address', 'spine', { address: '10.0.0.99/32', interface: name, vrf: 'default' })
  const session = {
    hostname: 'leaf3',
    vrf: 'default',
    peerName: '10.0.0.99',
    peerIp: '10.0.0.99',
    advertisedName: '',
  }
  const snapshot = await NetworkState.load(
    [linkTable, addressTable],
    network.reader(),
    [...network.agents.values()],
    healthy,
    NOW,
  )
  expect(
    findSessionPeer(viewLoadedNetwork(snapshot), { find: () => [] } as never, session as BgpSession),
  ).toBe('spine')
  const { body } = await show({ question: 'impact', args: {}, hostname: 'leaf1' }, network.reader(), NOW)
  expect(body).toContain('Pairs that survive')
  expect(body).not.toContain('backup IP')
})

it('link-details is named as unreadable only for a reason of its own', () => {
  const list = (why: string) => {
    const unreadable = { link: { since: 1, why: 'timeout' }, 'link-details': { since: 2, why } }
    return listUnreadableTables([agent('sw', {}, { unreadable })]).map(({ table }) => table)
  }
  expect(list('timeout')).toEqual(['link'])
  expect(list('malformed')).toEqual(['link', 'link-details'])
})
