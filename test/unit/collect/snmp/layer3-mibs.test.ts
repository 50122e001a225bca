import { describe, expect, it } from 'vitest'
import { parseNexthop } from '../../../../src/tables/l3/route.ts'
import {
  address,
  E,
  hex,
  ipv6Arcs,
  M,
  PolledDevice,
  pollDevice,
  port,
  system,
  table,
} from '../../../support/snmp-objects.ts'

const ROUTER = {
  ...system(1),
  ...port(1, 'p1'),
  ...port(2, 'p2'),
  ...address('10.0.0.1', '255.255.255.0', 1),
}
const NOT_PROVIDED = { state: 'not-provided' }

describe('addresses and neighbors', () => {
  it('merges the tables of addresses', async () => {
    const pointer = (length: number) => `${M}.4.32.1.5.2.1.4.0.0.0.0.${length}`
    const current = table(`${M}.4.34.1`, {
      '1.4.10.0.0.1': { 3: 1, 4: 1, 5: '0.0' },
      '1.4.10.0.0.255': { 3: 1, 4: 3, 5: pointer(24) },
      '1.10.0.1.1': { 3: 2, 4: 1, 5: pointer(31) },
      '1.4.127.0.0.1': { 3: 2, 4: 1, 5: pointer(8) },
      [`2.16.${ipv6Arcs(1)}`]: { 3: 2, 4: 1, 5: pointer(64) },
      [`4.20.254.128.${'0.'.repeat(13)}1.0.0.0.2`]: { 3: 2, 4: 1, 5: '0.0' },
    })
    const device = await pollDevice(ROUTER, current)
    expect(device.readings.address).not.toHaveProperty('leftOut')
    expect(device.pick('address', 'address').flat()).toEqual([
      '10.0.0.1/24',
      '10.0.1.1/31',
      '2001:db8::1/64',
      'fe80::1/64',
    ])
  })

  it('reads IPV6-MIB if nothing else has IPv6', async () => {
    const device = await pollDevice(ROUTER, { [`${M}.55.1.8.1.2.2.16.${ipv6Arcs(1)}`]: 126 })
    expect(device.rows('address')[1]).toEqual({ address: '2001:db8::1/126', interface: 'p2', vrf: 'default' })
  })

  it('lists only resolved neighbors, from both tables', async () => {
    const mac = hex('020000000002')
    const device = await pollDevice(
      ROUTER,
      table(`${M}.4.35.1`, { [`2.2.16.${ipv6Arcs(2)}`]: { 4: mac, 6: 3 } }),
      table(`${M}.4.22.1`, {
        '1.10.0.0.2': { 2: mac, 4: 3 },
        '1.10.0.0.3': { 2: mac, 4: 2 },
        '1.10.0.0.4': { 2: hex('000000000000'), 4: 3 },
        '1.10.0.0.255': { 2: hex('ffffffffffff'), 4: 1 },
      }),
    )
    expect(device.pick('neighbor', 'ipAddress', 'interface')).toEqual([
      ['2001:db8::2', 'p2'],
      ['10.0.0.2', 'p1'],
    ])
  })

  it('gives each interface the forwarding setting', async () => {
    const device = await pollDevice(ROUTER, { [`${M}.4.1.0`]: 2 })
    expect(device.pick('forwarding', 'ipv4Forwarding', 'ipv6Forwarding')).toEqual([
      [false, null],
      [false, null],
    ])
  })
})

describe('routes', () => {
  const FIELDS = ['prefix', 'type', 'origin', 'protocol', 'nexthops']
  const route = (prefix: string, gateway: string, ifIndex: number, type: number, protocol: number) =>
    table(`${M}.4.24.7.1`, {
      [`1.4.${prefix.replace('/', '.')}.2.0.0.1.4.${gateway}`]: { 7: ifIndex, 8: type, 9: protocol, 12: -1 },
    })
  const CONNECTED = route('10.0.0.0/24', '10.0.0.1', 1, 3, 2)
  const EXPECTED = [
    ['10.0.0.0/24', 'unicast', true, 'connected', ['p1']],
    ['0.0.0.0/0', 'unicast', false, 'static', ['10.0.0.2: p1']],
  ]

  it.each([
    ['inetCidrRouteTable', { ...CONNECTED, ...route('0.0.0.0/0', '10.0.0.2', 1, 4, 3) }],
    [
      'ipCidrRouteTable, with a reversed mask',
      table(`${M}.4.24.4.1`, {
        '10.0.0.0.0.255.255.255.0.0.0.0.0': { 5: 1, 6: 3, 7: 2 },
        '0.0.0.0.0.0.0.0.0.10.0.0.2': { 5: 1, 6: 4, 7: 3 },
      }),
    ],
    [
      'ipRouteTable, despite a huge count',
      {
        [`${M}.4.24.6.0`]: 2 ** 25,
        ...table(`${M}.4.21.1`, {
          '10.0.0.0': { 2: 1, 7: '10.0.0.1', 8: 3, 9: 2, 11: '255.255.255.0' },
          '0.0.0.0': { 2: 0, 7: '10.0.0.2', 8: 4, 9: 3, 11: '0.0.0.0' },
          '10.5.0.0': { 2: 1, 7: '10.0.0.2', 8: 2, 9: 3, 11: '255.255.0.0' },
        }),
      },
    ],
  ])('reads %s', async (_, routes) => {
    expect((await pollDevice(ROUTER, routes)).pick('route', ...FIELDS)).toEqual(EXPECTED)
  })

  it('reads each kind of route', async () => {
    const device = await pollDevice(
      ROUTER,
      port(3, 'Null0', { type: 1 }),
      CONNECTED,
      route('10.0.0.1/32', '127.0.0.1', 1, 3, 2),
      route('10.1.0.0/16', '10.0.0.10', 0, 4, 14),
      route('10.1.0.0/16', '10.0.0.9', 1, 4, 14),
      route('10.2.0.0/16', '10.9.9.9', 0, 4, 14),
      route('10.3.0.0/16', '0.0.0.0', 3, 3, 3),
      route('10.4.0.0/16', '0.0.0.0', 0, 2, 3),
      route('224.0.0.0/4', '0.0.0.0', 0, 1, 2),
      route('127.0.0.0/8', '127.0.0.1', 0, 3, 2),
      table(`${M}.4.24.7.1`, { [`2.16.${ipv6Arcs(0)}.48.1.7.2.16.${ipv6Arcs(2)}`]: { 7: 2, 8: 4, 9: 13 } }),
    )
    expect(device.pick('route', ...FIELDS).slice(1)).toEqual([
      ['10.0.0.1/32', 'local', true, 'connected', ['p1']],
      ['10.1.0.0/16', 'unicast', false, 'bgp', ['10.0.0.9: p1', '10.0.0.10: p1']],
      ['10.2.0.0/16', 'unicast', false, 'bgp', ['via 10.9.9.9']],
      ['10.3.0.0/16', 'blackhole', false, 'static', []],
      ['10.4.0.0/16', 'unreachable', false, 'static', []],
      ['2001:db8::/48', 'unicast', false, 'ospf', ['2001:db8::2: p2']],
    ])
    expect(parseNexthop('via 10.9.9.9')).toBeUndefined()
  })

  it("does not take snmpd's routes without a gateway for connected ones", async () => {
    const device = await pollDevice(
      ROUTER,
      port(9, 'lo', { type: 24 }),
      route('10.0.0.0/24', '0.0.0.0', 1, 3, 2),
      route('10.1.0.0/16', '0.0.0.0', 0, 3, 2),
      route('10.2.0.0/16', '0.0.0.0', 1, 4, 2),
      table(`${M}.4.24.7.1`, { [`2.16.${ipv6Arcs(0)}.128.1.7.0.0`]: { 7: 2, 8: 3, 9: 2, 12: 0 } }),
    )
    expect(device.pick('route', ...FIELDS)).toEqual([
      ['10.0.0.0/24', 'unicast', true, 'kernel', ['p1']],
      ['10.1.0.0/16', 'blackhole', false, null, []],
      ['10.2.0.0/16', 'unicast', false, null, ['unreported gateway on p1']],
    ])
  })

  it.each([
    ['no routes', {}],
    ['only its default route', route('0.0.0.0/0', '10.0.0.2', 1, 4, 3)],
    [
      'an Internet table',
      { ...CONNECTED, ...route('0.0.0.0/0', '10.0.0.2', 1, 4, 3), [`${M}.4.24.6.0`]: 900_000 },
    ],
  ])('does not provide the table of a device that shows %s', async (_, routes) => {
    expect((await pollDevice(ROUTER, routes)).readings.route).toEqual(NOT_PROVIDED)
  })

  it('has an empty table while no interface with an address is up', async () => {
    expect((await pollDevice(ROUTER, port(1, 'p1', { oper: 2 }))).rows('route')).toEqual([])
  })
})

describe('BGP', () => {
  it('reads states, and 4-byte AS numbers', async () => {
    const peers = table(`${M}.15.3.1`, {
      '10.0.0.2': { 2: 6, 3: 2, 9: -94_967_294 },
      '10.0.0.3': { 2: 3, 3: 2, 9: 23_456 },
      '10.0.0.4': { 2: 1, 3: 1, 9: 0 },
    })
    const device = await pollDevice(ROUTER, { [`${M}.15.2.0`]: -94_967_295 }, peers)
    expect(device.pick('bgp', 'peerName', 'asn', 'peerAsn', 'state')).toEqual([
      ['10.0.0.2', 4_200_000_001, 4_200_000_002, 'established'],
      ['10.0.0.3', 4_200_000_001, null, 'failed'],
      ['10.0.0.4', 4_200_000_001, null, 'shut down'],
    ])
  })

  const DRAFT_ROW = { 7: 65001, 10: 65002, 12: 2, 13: 6 }
  const juniperRow = { 2: 6, 3: 2, 9: 65001, 11: hex(`20010db8${'00'.repeat(11)}02`), 13: 65002 }
  it.each([
    ['Cisco', 9, table(`${E}.9.9.187.1.2.5.1`, { [`2.16.${ipv6Arcs(2)}`]: { 3: 6, 4: 2, 8: 0, 11: 65002 } })],
    ['Arista', 30065, table(`${E}.30065.4.1.1.2.1`, { [`1.2.16.${ipv6Arcs(2)}`]: DRAFT_ROW })],
    ['FRR', 8072, table('1.3.6.1.3.5.1.1.2.1', { [`1.2.${ipv6Arcs(2)}`]: DRAFT_ROW })],
    [
      'Juniper',
      2636,
      table(`${E}.2636.5.1.1.2.1.1.1`, { [`0.2.${ipv6Arcs(1)}.2.${ipv6Arcs(2)}`]: juniperRow }),
    ],
  ])("reads an IPv6 peer from %s's table", async (_, vendor, peers) => {
    const device = await pollDevice(system(vendor), { [`${M}.15.2.0`]: 65001 }, peers)
    const expected = ['default', '2001:db8::2', 65001, 65002, 'established']
    expect(device.pick('bgp', 'vrf', 'peerName', 'asn', 'peerAsn', 'state')).toEqual([expected])
  })
})

describe('OSPF', () => {
  const settings = { 3: '0.0.0.1', 4: 1, 5: 1, 9: 10, 10: 40, 12: 5 }
  const OSPF = {
    [`${M}.14.1.1.0`]: '10.9.9.1',
    ...table(`${M}.14.7.1`, {
      '10.0.0.1.0': settings,
      '0.0.0.0.2': { ...settings, 4: 3 },
      '10.7.0.1.0': { ...settings, 5: 2 },
    }),
    [`${M}.14.8.1.4.10.0.0.1.0.0`]: 20,
    ...table(`${M}.14.10.1`, {
      '10.0.0.2.0': { 3: '10.9.9.2', 6: 8 },
      '10.0.0.3.0': { 3: '10.9.9.3', 6: 4 },
      '10.0.0.4.0': { 3: '10.9.9.4', 6: 1 },
      '10.9.9.5.2': { 3: '10.9.9.5', 6: 5 },
    }),
  }

  it('places neighbors by subnet, or by the index of an unnumbered interface', async () => {
    expect((await pollDevice(ROUTER, OSPF)).rows('ospf')).toMatchObject([
      {
        interface: 'p1',
        area: '0.0.0.1',
        type: 'Broadcast',
        state: 'Full, 2-Way',
        cost: 20,
        mtu: 1500,
        passive: null,
      },
      { interface: 'p2', type: 'Point-to-point', state: 'ExStart', neighbors: ['10.9.9.5'], address: null },
    ])
  })

  it("does not trust FRR's network type", async () => {
    const device = await pollDevice(ROUTER, port(9, 'lo', { type: 24 }), OSPF)
    expect(device.pick('ospf', 'type').flat()).toEqual([null, null])
  })

  it('names a new interface in its first poll', async () => {
    const device = new PolledDevice(ROUTER, OSPF)
    await device.poll('state')
    device.reader.set({
      ...address('10.3.0.1', '255.255.255.0', 2),
      ...table(`${M}.14.7.1`, { '10.3.0.1.0': settings }),
    })
    device.reader.delete(`${M}.14.7.1.12.0.0.0.0.2`)
    device.reader.delete(`${M}.14.10.1.6.10.9.9.5.2`)
    await device.poll('state')
    expect(device.rows('ospf')[1]).toMatchObject({ interface: 'p2', state: 'No neighbor', helloInterval: 10 })
  })
})

it.each([
  ['bgp', `${M}.15`, { [`${M}.15.2.0`]: 65001, ...table(`${M}.15.3.1`, { '10.0.0.2': { 2: 6 } }) }],
  ['ospf', `${M}.14`, { [`${M}.14.1.1.0`]: 1, ...table(`${M}.14.7.1`, { '10.0.0.1.0': { 12: 4 } }) }],
])(
  'a daemon that leaves the agent during a poll makes %s unreadable, not empty',
  async (name, mib, objects) => {
    const device = await pollDevice(ROUTER, objects)
    expect(device.readings[name]).toMatchObject({ state: 'read', rows: [{}] })
    const { reader } = device
    const walk = reader.walk.bind(reader)
    reader.walk = (columns, ...rest) => {
      if (columns[0]!.startsWith(`${mib}.`)) reader.delete(mib)
      return walk(columns, ...rest)
    }
    await device.poll('state')
    expect(device.readings[name]).toEqual({ state: 'unreadable', reason: 'it vanished during the poll' })
  },
)
