import { describe, expect, it, onTestFinished } from 'vitest'
import type { TraceHop } from '../../../../src/network/forwarding/path.ts'
import { parseNexthop } from '../../../../src/tables/l3/route.ts'
import { BEGIN, RecordedNetwork } from '../../../support/history/recorded-network.ts'
import type { FakeNetwork } from '../../../support/query/fake-network.ts'
import { poll } from '../../../support/query/polled-network.ts'
import {
  createVendorFabric,
  editRows,
  putRow,
  toRouterMac,
  VENDOR_TABLES,
} from '../../../support/query/vendor-fabric.ts'
import { trace, traceJson } from './helpers.ts'

/** Lists each path as its nodes and, unless it is delivered for certain, its end. */
async function follow(network: FakeNetwork, to: string, from: string, args = {}): Promise<string[]> {
  const { paths } = await traceJson(network, to, from, args)
  return paths
    .map(({ hops, errors, unknown, unverified, verdict }: never) => {
      const reason = ([...errors, ...unknown][0] as { sentence: string } | undefined)?.sentence ?? unverified
      const nodes = (hops as TraceHop[]).map(({ hostname }) => hostname).join(' ')
      return reason ? `${nodes}: ${verdict}: ${reason}` : nodes
    })
    .sort()
}

const TO_LEAF3 = (host: string) => [`h1 leaf1 spine leaf3 ${host}`, `h1 leaf2 spine leaf3 ${host}`]
const dropRows = (network: FakeNetwork, table: string, hostname: string, field?: string, value?: unknown) =>
  network.drop(table, (one) => one.hostname === hostname && (!field || one.row[field] === value))

it.each([
  ['bme0.0', '128.0.0.1/2', false],
  ['em1.0', '169.254.0.2/24', false],
  ['em1.0', '10.7.0.2/24', true],
])('the address of %s, %s, is reached only if it is not internal', async (name, address, isReached) => {
  const network = createVendorFabric()
  const ip = address.split('/')[0]!
  network.link('leaf3', name, { type: 'vlan' })
  network.address('leaf3', name, address)
  network.route('leaf3', `${ip}/32`, [name], { type: 'local' }).route('spine', `${ip}/32`, ['via 10.9.3.2'])
  expect((await follow(network, ip, 'spine')).includes('spine leaf3')).toBe(isReached)
})

it('an interface named vtep is no overlay next hop', () => {
  expect(parseNexthop('vtep (mtu 1400)')).toMatchObject({ interface: 'vtep', mtu: 1400 })
})

describe('a VLAN across vendors', () => {
  it('follows remote MAC addresses, to both switches of an anycast VTEP', async () => {
    expect(await follow(createVendorFabric(), '10.1.10.3', 'h1')).toEqual(TO_LEAF3('h3'))
    expect(await follow(createVendorFabric(), '10.1.10.11', 'h3')).toEqual([
      'h3 leaf3 spine leaf1 h1',
      'h3 leaf3 spine leaf2 h1',
    ])
  })

  it('floods by the list, and not a second time behind the peer link', async () => {
    const network = createVendorFabric().drop('mac', () => true)
    expect(await follow(network, '10.1.10.3', 'h1')).toEqual(TO_LEAF3('h3'))
  })

  it.each([[null], [['239.1.1.1']]])('is unknown beyond the flood list %j', async (replicationList) => {
    const network = dropRows(createVendorFabric(), 'mac', 'leaf3')
    editRows(network, 'vxlan', 'leaf3', { vni: 10 }, { replicationList })
    expect(await follow(network, '10.1.10.11', 'h3')).toEqual([
      'h3 leaf3: unknown: leaf3 is polled, and does not provide the VTEPs to which it floods VNI 10',
    ])
  })

  it('is dropped at a VTEP without the VNI', async () => {
    const network = dropRows(createVendorFabric(), 'vxlan', 'leaf2', 'vni', 10)
    expect(await follow(network, '10.1.10.11', 'h3')).toEqual([
      'h3 leaf3 spine leaf1 h1',
      'h3 leaf3 spine leaf2: dropped: leaf2 has no VNI 10',
    ])
  })
})

describe('routing across vendors', () => {
  it('goes from an anycast gateway through an L3 VNI, and shows only real interfaces', async () => {
    const { lines } = await trace(createVendorFabric(), '10.1.20.2', 'h1', { pretty: true })
    expect(lines.join(' ').replace(/ +/g, ' ')).toContain(
      'h1 <bond0> eth1 -- Ethernet2 leaf1 <Vlan10> <Vxlan1> vni: 999 Ethernet1 -- Ethernet1 spine Ethernet3 -- ' +
        'xe-0/0/0 vni: 999 leaf3 <Vxlan1> <irb.20> xe-0/0/2 -- eth1 h2',
    )
    expect(await follow(createVendorFabric(), '10.1.20.2', 'h1')).toEqual(TO_LEAF3('h2'))
  })

  it('bridges after routing, if it is asymmetric', async () => {
    expect(await follow(createVendorFabric(), '10.1.10.11', 'h2')).toEqual([
      'h2 leaf3 spine leaf1 h1',
      'h2 leaf3 spine leaf2 h1',
    ])
  })

  it('reaches a Linux VTEP, with or without its router MAC address', async () => {
    const network = createVendorFabric()
    expect(await follow(network, '10.1.40.4', 'h2')).toEqual(['h2 leaf3 spine leaf4 h4'])
    editRows(network, 'route', 'leaf3', { prefix: '10.1.40.0/24' }, { nexthops: ['via 10.1.41.1'] })
    network.route('leaf3', '10.1.41.0/24', ['vtep 10.0.0.4 vni 999'], { vrf: 'red' })
    expect(await follow(network, '10.1.40.4', 'h2')).toEqual(['h2 leaf3 spine leaf4 h4'])
  })

  it("comes from a Linux VTEP, and crosses the peer link for the peer's router MAC address", async () => {
    const network = createVendorFabric()
    expect(await follow(network, '10.1.20.2', 'h4')).toEqual(['h4 leaf4 spine leaf3 h2'])
    expect(await follow(network, '10.1.10.11', 'h4')).toEqual([
      'h4 leaf4 spine leaf1 h1',
      'h4 leaf4 spine leaf2 leaf1 h1',
    ])
    editRows(network, 'mac', 'leaf2', { vlan: 1006 }, { origin: true })
    expect(await follow(network, '10.1.10.11', 'h4')).toContain('h4 leaf4 spine leaf2 h1')
    expect(await follow(dropRows(network, 'mac', 'leaf2'), '10.1.10.11', 'h4')).toContain(
      `h4 leaf4 spine leaf2: unknown: leaf2 is polled, and does not provide the way to ${toRouterMac(1)}, the router MAC address of leaf1`,
    )
  })

  it('keeps a VRF apart from the global table', async () => {
    const network = createVendorFabric()
    expect(await follow(network, '10.0.0.4', 'leaf3')).toEqual(['leaf3 spine leaf4'])
    expect(await follow(network, '10.0.0.4', 'leaf3', { vrf: 'red' })).toEqual([
      'leaf3: dropped: leaf3 in VRF red has no route to 10.0.0.4',
    ])
    expect(await follow(dropRows(network, 'route', 'leaf3', 'vrf', 'red'), '10.1.40.4', 'h2')).toEqual([
      'h2 leaf3: unknown: leaf3 is polled, and does not provide the routes of VRF red',
    ])
  })

  it('is unknown if the receiver does not tell the VRF of the VNI', async () => {
    const network = poll(
      createVendorFabric(),
      'leaf3',
      VENDOR_TABLES.filter((name) => name !== 'evpn'),
    )
    expect(await follow(network, '10.1.20.2', 'h4')).toEqual([
      'h4 leaf4 spine leaf3: unknown: leaf3 is polled, and does not provide the VLAN or the VRF of VNI 999',
    ])
  })

  it('does not deliver to the address of an interface that is down', async () => {
    const network = createVendorFabric().change('leaf3', 'irb.20', { state: 'down' })
    expect(await follow(network, '10.1.20.1', 'h4')).toEqual([
      'h4 leaf4 spine leaf3: dropped: leaf3 irb.20 is down',
    ])
  })

  it('delivers to an IPv4 link-local address', async () => {
    const network = createVendorFabric().route('leaf4', '169.254.0.0/16', ['10.9.4.1: swp51'])
    network.put('address', 'spine', { address: '169.254.7.1/30', interface: 'Ethernet3', vrf: 'default' })
    expect(await follow(network, '169.254.7.1', 'leaf4')).toEqual(['leaf4 spine'])
  })

  it("does not start at an address that joins a device's own cards", async () => {
    const network = createVendorFabric().put('address', 'leaf3', {
      address: '10.0.0.4/8',
      interface: 'em1.0',
      vrf: null,
    })
    network.link('leaf3', 'em1.0', { type: 'eth', vrf: null })
    expect(await follow(network, '10.0.0.3', '10.0.0.4')).toEqual(['leaf4 spine leaf3'])
  })

  it('tells ports with one MAC address apart by their IP addresses, without LLDP', async () => {
    const network = createVendorFabric().drop('lldp', () => true)
    const { paths } = await traceJson(network, '10.0.0.4', 'leaf3')
    expect(paths.map(({ hops }: { hops: TraceHop[] }) => hops[1]!.inPort)).toEqual(['Ethernet3'])
  })

  it('starts at the port of a host without an agent', async () => {
    const network = createVendorFabric().neighbor('leaf3', 'irb.20', '10.1.20.9', '02:dd:00:00:00:09')
    network.link('leaf3', 'xe-0/0/9', { type: 'eth', vlans: ['20'], pvid: 20 })
    network.learned('leaf3', '02:dd:00:00:00:09', 'xe-0/0/9', { vlan: 20, bridge: null })
    expect(await follow(network, '10.1.40.4', '10.1.20.9')).toEqual(['leaf3 spine leaf4 h4'])
  })
})

describe('an access list', () => {
  it.each([
    ['xe-0/0/2', 'aclIn', true],
    ['xe-0/0/2', 'aclOut', false],
    ['xe-0/0/1', 'aclIn', false],
    ['irb.10', 'aclIn', false],
    ['xe-0/0/0.0', 'aclOut', true],
    ['Vxlan1', 'aclOut', true],
    ['Loopback1', 'aclIn', false],
  ])('on %s as %s leaves a trace unverified: %s', async (name, field, isOnPath) => {
    const network = dropRows(createVendorFabric(), 'link-details', 'leaf3', 'interface', name)
    putRow(network, 'link-details', 'leaf3', { interface: name, [field]: 'EDGE' })
    const warning = `: delivered: leaf3 has a packet filter, which the trace does not evaluate: access list EDGE on ${name}`
    expect(await follow(network, '10.1.40.4', 'h2')).toEqual([
      `h2 leaf3 spine leaf4 h4${isOnPath ? warning : ''}`,
    ])
  })

  it('on a bond applies to its members, and on a loopback to packets for the device', async () => {
    const network = editRows(createVendorFabric(), 'link-details', 'leaf1', { mlagId: 7 }, { aclIn: 'EDGE' })
    expect((await follow(network, '10.1.10.3', 'h1'))[0]).toContain('EDGE on Port-Channel10')
    putRow(network, 'link-details', 'leaf3', { interface: 'Loopback1', aclIn: 'GUARD' })
    expect((await follow(network, '10.0.0.3', 'leaf4'))[0]).toContain('GUARD on Loopback1')
  })
})

it('a trace over time sees the interface of its destination go down', async () => {
  const network = createVendorFabric()
  const recorded = new RecordedNetwork(network)
  onTestFinished(() => recorded.close())
  for (const [hostname, { info }] of network.agents) {
    const { answered: _, ...device } = info.device ?? { answered: 0 }
    if (info.device) recorded.setStatus(BEGIN, hostname, {}, { ...info, device: device as never })
  }
  const { row } = network.rows('link').find((one) => one.row.interface === 'irb.20')!
  recorded.put(BEGIN + 600_000, 'leaf3', 'link', { ...row, state: 'down' })
  const args = {
    json: true,
    'text-time': '1h',
    'text-endtime': 'now',
    ip: '10.1.20.1',
    source: 'h4',
  } as const
  const { intervals } = JSON.parse((await recorded.query({ question: 'trace-history', args })).body)
  expect([intervals[0].state, intervals.at(-1).state]).toEqual(['delivered', 'dropped'])
})
