import { describe, expect, it } from 'vitest'
import {
  E,
  hex,
  M,
  PolledDevice,
  pollDevice,
  port,
  system,
  table,
  text,
} from '../../../support/snmp-objects.ts'

const LAG = '1.2.840.10006.300.43.1.2.1.1'
const LLDP = '1.0.8802.1.1.2.1'
const Q = `${M}.17.7.1`

describe('interfaces', () => {
  it.each([
    ['Ethernet1', 6, 'swp'],
    ['17', 117, 'swp'],
    ['Management1', 6, 'eth'],
    ['fxp0', 6, 'eth'],
    ['port-channel3', 53, 'bond'],
    ['Route-Aggregation2', 161, 'bond'],
    ['Vlanif30', 53, 'vlan'],
    ['Loopback0', 24, 'loopback'],
    ['Null0', 1, 'other'],
  ])('gives %s of ifType %i the type %s', async (name, type, expected) => {
    expect((await pollDevice(system(1), port(1, name, { type }))).pick('link', 'type')).toEqual([[expected]])
  })

  it('knows the type of a Linux interface only from a usual name', async () => {
    const ports = ['swp1', 'eth0', 'swp1.10', 'peerlink'].map((name, i) => port(i + 2, name))
    const device = await pollDevice(system(8072), port(1, 'lo', { type: 24 }), ...ports)
    expect(device.pick('link', 'type').flat()).toEqual(['loopback', 'swp', 'eth', 'vlan', null])
  })

  it('numbers repeated names, and drops the padding of a name', async () => {
    const device = await pollDevice(
      system(1),
      port(20, 'lo0'),
      port(3, 'lo0'),
      port(4, 'e1\0\0x'),
      port(5, ''),
    )
    expect(device.pick('link', 'interface').flat()).toEqual(['lo0#2', 'lo0', 'e1', '5'])
  })

  it('does not show an unknown state as up', async () => {
    const device = await pollDevice(
      system(1),
      ...[4, 5, 6, 7].map((oper) => port(oper, `p${oper}`, { oper })),
    )
    expect(device.pick('link', 'state').flat()).toEqual(['unknown', 'dormant', 'down', 'down'])
  })

  it('removes the Ethernet header from the MTUs of Junos', async () => {
    const mtus = {
      'xe-0': 9214,
      'xe-0.0': 9200,
      'xe-1': 9022,
      'xe-1.5': 9000,
      'xe-2': 1514,
      'xe-2.0': 1514,
      'xe-3': 1518,
    }
    const ports = Object.entries(mtus).map(([name, mtu], i) =>
      port(i + 1, name, { mtu, type: /\./.test(name) ? 53 : 6 }),
    )
    const device = await pollDevice(system(2636), ...ports, port(9, 'lo0', { type: 24, mtu: 2 ** 31 - 1 }))
    expect(device.pick('link', 'mtu').flat()).toEqual([9200, 9200, 9000, 9000, 1500, 1500, 1500, null])
  })
})

describe('counters', () => {
  const narrowPort = (index: number, bits: number) =>
    table(`${M}.2.2.1`, {
      [index]: { 2: text(`p${index}`), 3: 6, 5: bits, 7: 1, 8: 1, 10: 5, 11: 2 ** 32 - 1, 12: 3, 16: 7 },
    })

  it('prefers 64 bits, and ifHighSpeed', async () => {
    const wide = table(`${M}.31.1.1.1`, { 1: { 6: 2n ** 40n, 7: 4n, 8: 2n, 9: 1n, 10: 9n, 15: 100_000 } })
    const device = new PolledDevice(system(1), narrowPort(1, 2 ** 32 - 1), wide, { [`${M}.2.2.1.14.1`]: 6 })
    const expected = {
      rx_bytes: 2 ** 40,
      rx_packets: 7,
      rx_multicast: 2,
      rx_errs: 6,
      tx_bytes: 9,
      speed_mbps: 100_000,
    }
    expect((await device.poll('state')).counters?.get('p1')).toMatchObject(expected)
    expect(device.pick('port', 'speed')).toEqual([['100G']])
    expect((await device.poll('tables')).hardwareCounters?.get('p1')).toEqual({ rx_broadcast: 1 })
  })

  it('uses 32 bits only on a port that is slow enough', async () => {
    const ports = [narrowPort(1, 1e8), narrowPort(2, 2.5e9), narrowPort(3, 2 ** 32 - 1)]
    const device = new PolledDevice(system(1), ...ports)
    const { counters } = await device.poll('state')
    expect(device.pick('port', 'speed').flat()).toEqual(['100M', '2.5G', null])
    expect([...counters!.keys()]).toEqual(['p1'])
    expect(counters!.get('p1')).toMatchObject({ rx_bytes: 5, rx_packets: 2, tx_bytes: 7, speed_mbps: 100 })
  })

  it('omits a port with a malformed counter, and what is not a port', async () => {
    const ports = [port(1, 'p1'), port(2, 'p2'), port(3, 'Vlan3', { type: 53 })]
    const device = new PolledDevice(system(1), ...ports, { [`${M}.2.2.1.14.1`]: text('7') })
    expect([...(await device.poll('state')).counters!.keys()]).toEqual(['p2'])
  })
})

describe('link aggregation', () => {
  it('reports the LACP state of each member', async () => {
    const member = (actor: string, partner: string) => ({ 13: 9, 21: hex(actor), 23: hex(partner) })
    const ports = [1, 2, 3, 4, 5, 6].map((i) => port(i, `p${i}`, { oper: i === 4 ? 2 : 1 }))
    const members = {
      1: member('bc', 'bc'),
      2: member('a2', '00'),
      3: member('bc', 'a0'),
      4: member('bc', 'bc'),
    }
    const others = { 5: member('3d', '3f'), 6: { 13: 6 } }
    const device = await pollDevice(
      system(1),
      ...ports,
      port(9, 'Po1', { type: 53 }),
      table(LAG, { ...members, ...others }),
    )
    expect(device.pick('link', 'lacp').flat()).toEqual([
      'up',
      'no partner',
      'not in sync',
      'down',
      'up',
      null,
      null,
    ])
    expect(device.rows('link')[6]).toMatchObject({
      mode: '802.3ad',
      members: ['p1', 'p2', 'p3', 'p4', 'p5'],
      active: ['p1', 'p5'],
    })
  })

  it('finds members in the interface stack, but not the ports of a VLAN', async () => {
    const ports = Object.entries({ 'xe-0': 6, 'xe-0.0': 53, ae0: 161, 'ae0.0': 161, Vlan5: 53, ae1: 161 })
    const stack = table(`${M}.31.1.2.1`, {
      '2.1': { 3: 1 },
      '4.2': { 3: 1 },
      '4.3': { 3: 1 },
      '5.1': { 3: 1 },
    })
    const device = await pollDevice(
      system(1),
      ...ports.map(([name, type], i) => port(i + 1, name, { type })),
      stack,
    )
    expect(device.pick('link', 'master').flat()).toEqual(['ae0', null, null, null, null, null])
    expect(device.pick('link', 'active').flat()).toEqual([[], [], ['xe-0'], [], [], null])
  })
})

describe('bridges', () => {
  const PORTS = {
    ...port(101, 'p1'),
    ...port(102, 'p2'),
    ...table(`${M}.17.1.4.1`, { 1: { 2: 101 }, 2: { 2: 102 } }),
  }
  const PVIDS = table(`${Q}.4.5.1`, { 1: { 1: 10 }, 2: { 1: 1 } })

  it('maps bridge ports to interfaces, and databases to VLANs', async () => {
    const device = await pollDevice(
      system(11),
      PORTS,
      port(200, 'VLAN10', { type: 53 }),
      PVIDS,
      table(`${Q}.4.2.1`, { '77.10': { 3: 2, 4: hex('40') }, '99.11': { 3: 3, 4: hex('40') } }),
      table(`${Q}.4.3.1`, { 10: { 2: hex('c0') } }),
      table(`${Q}.2.2.1`, {
        '2.2.0.0.0.0.1': { 2: 2, 3: 3 },
        '2.2.0.0.0.0.2': { 2: 0, 3: 3 },
        '2.2.0.0.0.0.3': { 2: 1, 3: 2 },
        '2.1.0.94.0.0.1': { 2: 1, 3: 3 },
      }),
    )
    expect(device.pick('link', 'vlans', 'pvid')).toEqual([
      [['10'], 10],
      [['10-11'], null],
      [['10'], null],
    ])
    expect(device.pick('vlan', 'interface', 'svis', 'ports')).toEqual([
      ['p1', [], ['p1 10']],
      ['p2', [], ['p2 10-11']],
      ['VLAN10', ['10'], []],
    ])
    expect(device.pick('mac', 'macAddress', 'vlan', 'egressPort')).toEqual([['02:00:00:00:00:01', 10, 'p2']])
  })

  it("reads Junos's port lists and database numbers", async () => {
    const device = await pollDevice(
      system(2636),
      PORTS,
      table(`${Q}.4.3.1`, { 30: { 2: text('2,7') } }),
      table(`${E}.2636.3.48.1.3.1.1`, { 2: { 3: 30, 5: 131_072 } }),
      table(`${Q}.2.2.1`, { '131072.2.0.0.0.0.1': { 2: 2 }, '196608.2.0.0.0.0.2': { 2: 2 } }),
    )
    expect(device.pick('link', 'vlans').flat()).toEqual([[], ['30']])
    expect(device.pick('mac', 'vlan').flat()).toEqual([30, null])
  })

  it('distrusts port lists in which no port has its own VLAN', async () => {
    const device = await pollDevice(system(1), PORTS, PVIDS, table(`${Q}.4.3.1`, { 1: { 2: hex('80') } }))
    expect(device.pick('link', 'vlans').flat()).toEqual([[], []])
    expect(device.readings.vlan).toEqual({ state: 'not-provided' })
  })

  it('does not provide MAC addresses that all lack a port', async () => {
    const device = await pollDevice(system(9), PORTS, { [`${Q}.2.2.1.2.10.2.0.0.0.0.1`]: 0 })
    expect(device.readings.mac).toEqual({ state: 'not-provided' })
  })

  const CATALYST = {
    ...system(9),
    ...PORTS,
    ...table(`${E}.9.9.46.1.3.1.1`, {
      '1.1': { 2: 1 },
      '1.10': { 2: 1 },
      '1.1002': { 2: 1 },
      '1.1025': { 2: 1 },
    }),
    [`${E}.9.9.68.1.2.2.1.2.101`]: 10,
    ...table(`${E}.9.9.46.1.6.1.1`, { 102: { 4: hex('7f00'), 5: 1, 13: 1, 14: 2, 17: hex('40') } }),
    [`${M}.17.4.3.1.2.2.0.0.0.0.1`]: 2,
  }

  it('reads each VLAN of a Catalyst', async () => {
    const device = new PolledDevice(CATALYST)
    device.reader.vlans.set(1, CATALYST).set(1025, {})
    device.reader.vlans.set(10, { [`${M}.17.1.4.1.2.7`]: 101, [`${M}.17.4.3.1.2.2.0.0.0.0.2`]: 7 })
    await device.pollAll()
    expect(device.pick('link', 'vlans', 'pvid')).toEqual([
      [['10'], 10],
      [['1', '1025'], 1],
    ])
    expect(device.pick('mac', 'vlan', 'egressPort')).toEqual([
      [1, 'p2'],
      [10, 'p1'],
    ])
  })

  it("does not pass VLAN 1 off as a Catalyst's whole table, and seldom tries again", async () => {
    const device = new PolledDevice(CATALYST)
    device.reader.vlans.set(1, CATALYST)
    expect((await device.pollAll()).readings.mac).toEqual({ state: 'not-provided' })
    device.reader.requested.length = 0
    await device.pollAll()
    expect(device.reader.requested).not.toContain(`${M}.17.4.3.1.2`)
  })
})

describe('LLDP', () => {
  const PORTS = {
    ...system(1),
    ...port(1, 'p1'),
    ...port(2, 'p2'),
    ...port(3, 'p3'),
    [`${M}.2.2.1.6.3`]: hex('020000000003'),
  }
  const NEIGHBOR = { 4: 4, 5: hex('020000000009'), 6: 5, 7: text('swp1'), 9: text('spine01') }
  const BRIDGED = { [`${M}.17.1.4.1.2.1`]: 2 }

  it.each([
    ['name', { 2: 5, 3: text('p3') }, BRIDGED, 'p3'],
    ['ifIndex as text', { 2: 7, 3: text('1'), 4: text('p3') }, BRIDGED, 'p1'],
    ['MAC address', { 2: 3, 3: text('02:00:00:00:00:03') }, {}, 'p3'],
    ['description and number', { 2: 3, 3: hex('020000000077'), 4: text('p1') }, BRIDGED, 'p1'],
    ['bridge port', { 2: 7, 3: text('x'), 4: text('p3') }, BRIDGED, 'p2'],
    ['ifIndex', {}, {}, 'p1'],
  ])('finds the local port by its %s', async (_, local, bridge, name) => {
    const lldp = [
      table(`${LLDP}.3.7.1`, { 1: local }),
      table(`${LLDP}.4.1.1`, { '5.1.1': NEIGHBOR, '9.1.1': NEIGHBOR }),
    ]
    expect((await pollDevice(PORTS, bridge, ...lldp)).pick('lldp', 'interface')).toEqual([[name]])
  })

  it.each([
    [
      { 6: 3, 7: hex('020000000008'), 8: text('eth0'), 9: text('') },
      ['02:00:00:00:00:09', 'eth0', '02:00:00:00:00:08'],
    ],
    [{ 6: 7, 7: text('517'), 8: text('xe-0/0/0') }, ['spine01', 'xe-0/0/0', '517']],
    [{ 6: 7, 7: text('Eth1/2\0\0'), 8: text('uplink') }, ['spine01', 'Eth1/2', 'Eth1/2']],
    [
      { 7: text('Ten-GigabitEther'), 8: text('Ten-GigabitEthernet1/0/49 Interface') },
      ['spine01', 'Ten-GigabitEthernet1/0/49', 'Ten-GigabitEther'],
    ],
  ])('names neighbor %#', async (neighbor, expected) => {
    const device = await pollDevice(PORTS, table(`${LLDP}.4.1.1`, { '0.1.1': { ...NEIGHBOR, ...neighbor } }))
    expect(device.pick('lldp', 'peerHostname', 'peerInterface', 'peerPortId')).toEqual([expected])
  })
})
