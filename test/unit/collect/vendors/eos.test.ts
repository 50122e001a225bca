import { describe, expect, it } from 'vitest'
import { pollOnce } from '../../../../lab/replay/poll-once.ts'
import { type RecordedCommands, RecordedRunner } from '../../../../lab/replay/recorded-runner.ts'
import { eosVendor } from '../../../../src/collect/eos/eos.ts'
import { CommandSession } from '../../../../src/poller/commands/session.ts'

async function poll(commands: RecordedCommands) {
  const session = new CommandSession(eosVendor, new RecordedRunner(commands))
  const [state, rest] = await pollOnce(session)
  const tables = [...state.tables, ...rest.tables]
  const get = (name: string) => tables.find(([table]) => table.name === name)![1]
  const rows = (name: string) => {
    const reading = get(name)
    if (reading.state !== 'read') throw new Error(`${name}: ${JSON.stringify(reading)}`)
    return reading.rows
  }
  return { state, rest, tables, get, rows }
}

const UP = { lineProtocolStatus: 'up', interfaceStatus: 'connected', mtu: 1500 }
const inDefaultVrf = (fields: object) => ({ vrfs: { default: fields } })
const withInterfaces = (interfaces: object) => ({ 'show interfaces': { interfaces } })
const linkLocalIp6 = { address: 'fe80::1', subnet: 'fe80::/64' }

const CONFIG = `! device: a
hostname a
snmp-server community hunter2 ro
vlan 30
   trunk group peer
interface Port-Channel1
   switchport access vlan 10
   mlag 7
interface Ethernet1
   channel-group 1 mode active
interface Ethernet2
   channel-group 1 mode active
interface Ethernet3
   switchport mode trunk
   switchport trunk native vlan 20
   switchport trunk allowed vlan 10
   switchport trunk allowed vlan add 20-40
interface Ethernet4.5
   encapsulation dot1q vlan 50
   vrf blue
   ip access-group EDGE in
interface Vlan10
   ip virtual-router address 10.1.0.254
ip virtual-router mac-address 00:00:5e:00:01:01
router bgp 65001
   vlan-aware-bundle all
      rd 10.0.0.1:1
      route-target both 1.10:1
      vlan 10-20
   address-family evpn
   vrf red
      route-target export auto
      route-target import evpn 65001:9
end
`

const LEAF = {
  ...withInterfaces({
    Ethernet1: {
      ...UP,
      bandwidth: 25e9,
      interfaceCounters: {
        inOctets: '900',
        inUcastPkts: 2,
        inBroadcastPkts: 1,
        inputErrorsDetail: { fcsErrors: 4 },
      },
    },
    Ethernet2: { ...UP, interfaceCounters: { inOctets: 'many' } },
    Ethernet3: { lineProtocolStatus: 'notPresent', interfaceStatus: 'disabled', forwardingModel: 'bridged' },
    'Ethernet4.5': UP,
    'Port-Channel1': {
      ...UP,
      forwardingModel: 'bridged',
      memberInterfaces: { Ethernet1: {}, PeerEthernet1: {} },
    },
    Vlan10: {
      ...UP,
      interfaceAddress: {
        primaryIp: { address: '10.1.0.1', maskLen: 24 },
        virtualIp: { address: '0.0.0.0', maskLen: 0 },
      },
    },
    Vxlan1: {
      ...{ ...UP, mtu: 0, srcIpAddr: '10.0.0.1', vrfToVniMap: { red: 900 } },
      vlanToVniMap: {
        10: { vni: 100 },
        4000: { vni: 900, source: 'evpn' },
        4001: { vni: 901, source: 'evpn' },
      },
      vlanToVtepList: { 10: { remoteVtepAddr: ['10.0.0.10', '10.0.0.9'] } },
    },
  }),
  'show running-config': { output: CONFIG },
  'show version': {
    version: '4.30.1F',
    modelName: 'vEOS',
    uptime: 1.5,
    systemMacAddress: '02:00:00:00:00:01',
  },
  'show vrf': {
    vrfs: { default: {}, red: { interfaces: ['Vl10'], protocols: { ipv4: { routingState: 'up' } } } },
  },
  'show vlan': { vlans: { 10: { interfaces: { 'Port-Channel1': {}, Cpu: {} } }, 20: {}, 30: {} } },
}

describe('the interfaces of EOS', () => {
  it('joins state, bonds, VLANs and VRFs', async () => {
    expect((await poll(LEAF)).rows('link')).toMatchObject([
      { interface: 'Ethernet1', type: 'swp', master: 'Port-Channel1', lacp: 'up', vrf: 'default' },
      { interface: 'Ethernet2', lacp: 'not in sync' },
      { interface: 'Ethernet3', state: 'down', adminState: 'down', vlans: ['10', '20'], pvid: 20 },
      { interface: 'Ethernet4.5', type: 'vlan', parent: 'Ethernet4', vlans: ['50'], vrf: 'blue' },
      { members: ['Ethernet1', 'Ethernet2'], active: ['Ethernet1'], mode: '802.3ad', pvid: 10 },
      { interface: 'Vlan10', parent: null, vlans: ['10'], vrf: 'red' },
      { type: 'vxlan', vtep: '10.0.0.1', mtu: null },
    ])
  })

  it("gives each row exactly its table's fields", async () => {
    for (const [table, reading] of (await poll(LEAF)).tables) {
      expect(reading.state, table.name).not.toBe('unreadable')
      for (const row of reading.state === 'read' ? reading.rows : [])
        expect(Object.keys(row)).toEqual(table.fields)
    }
  })

  it('reads addresses, gateways, access lists and unused VLANs', async () => {
    const { rows } = await poll(LEAF)
    expect(rows('address').map(({ address }) => address)).toEqual(['10.1.0.1/24', '10.1.0.254/24'])
    expect(rows('link-details')).toMatchObject([
      { interface: 'Ethernet4.5', aclIn: 'EDGE', aclOut: null },
      { interface: 'Port-Channel1', mlagId: 7 },
      { anycastAddresses: ['10.1.0.254'], anycastMac: '00:00:5e:00:01:01' },
    ])
    expect(rows('vlan').at(-1)).toEqual({ interface: '-', vlans: ['30'], svis: [], ports: [] })
    expect(rows('forwarding')[5]).toMatchObject({ interface: 'Vlan10', ipv4Forwarding: true })
  })

  it('does not guess VRFs or access lists', async () => {
    const { rows, get } = await poll(withInterfaces({ Ethernet1: UP }))
    expect([rows('link')[0]!.vrf, get('link-details').state]).toEqual([null, 'not-provided'])
  })

  it('takes no sample of a malformed counter', async () => {
    const { state, rest } = await poll(LEAF)
    expect([...state.counters!]).toMatchObject([
      ['Ethernet1', { rx_bytes: 900, rx_packets: 3, speed_mbps: 25_000 }],
    ])
    expect(state.hardwareCounters!.get('Ethernet1')).toEqual({ rx_broadcast: 1, rx_crc_errors: 4 })
    expect([state.uptimeMs, rest.systemName, rest.counters]).toEqual([1500, 'a', undefined])
  })

  it('loses only the row of an odd entry', async () => {
    const { get } = await poll(withInterfaces({ Ethernet1: UP, Ethernet2: null }))
    expect(get('link')).toMatchObject({ rows: [{ interface: 'Ethernet1' }], leftOut: 1 })
  })

  it.each([{}, [], 7, { output: 'something else' }])('has no table for the output %j', async (output) => {
    const forms = Object.values(eosVendor.commands).flatMap((command) => command.forms)
    const { tables } = await poll(Object.fromEntries(forms.map(({ text }) => [text, output])))
    const read = tables.filter(([{ name }, { state }]) => state === 'read' && !name.startsWith('config'))
    expect(read.map(([{ name }]) => name)).toEqual([])
  })

  it('names an LLDP port by its description if its ID is no name', async () => {
    const neighbor = (interfaceId: string) => ({
      lldpNeighborInfo: [
        { chassisId: '200.0000.0009', neighborInterfaceInfo: { interfaceId, interfaceDescription: 'eth0' } },
      ],
    })
    const lldpNeighbors = {
      Ethernet1: neighbor('"Ethernet9"'),
      Ethernet2: neighbor('0200.0000.0001'),
      Ethernet3: neighbor('"517"'),
    }
    expect((await poll({ 'show lldp neighbors detail': { lldpNeighbors } })).rows('lldp')).toMatchObject([
      { peerHostname: '02:00:00:00:00:09', peerInterface: 'Ethernet9' },
      { peerInterface: 'eth0', peerPortId: '02:00:00:00:00:01' },
      { peerInterface: 'eth0', peerPortId: '517' },
    ])
  })

  it('stores the configuration by section, without secrets', async () => {
    const lines = (await poll(LEAF)).rows('config').map(({ section, line }) => `${section}: ${line}`)
    expect(lines.slice(0, 2)).toEqual([': hostname a', ': snmp-server community <masked>'])
    expect(lines.at(-1)).toBe('router bgp 65001 / vrf red: route-target import evpn 65001:9')
  })
})

describe('the overlay of EOS', () => {
  it('reads VNIs and their route targets', async () => {
    const { rows } = await poll(LEAF)
    expect(rows('vxlan')).toMatchObject([
      { vni: 900, vlan: 4000 },
      { vni: 100, vlan: 10, protocol: 'EVPN', replicationList: ['10.0.0.9', '10.0.0.10'] },
    ])
    expect(rows('evpn')).toMatchObject([
      { type: 'L3', vrf: 'red', exportRt: null, importRt: ['65001:9'], routerMac: '02:00:00:00:00:01' },
      { type: 'L2', vrf: 'red', rd: '10.0.0.1:1', exportRt: ['65546:1'] },
    ])
  })

  it('floods to a multicast group', async () => {
    const Vxlan1 = {
      ...UP,
      hardware: 'vxlan',
      vlanToVniMap: { 10: { vni: 100 } },
      floodMcastGrp: '239.1.1.1',
    }
    const { rows } = await poll(withInterfaces({ Vxlan1 }))
    expect(rows('vxlan')).toMatchObject([{ replicationList: ['239.1.1.1'] }])
  })

  it('gives a remote MAC address its VTEP', async () => {
    const entry = { macAddress: '02:00:00:00:00:02', vlanId: 10 }
    const { rows } = await poll({
      'show mac address-table': { unicastTable: { tableEntries: [{ ...entry, interface: 'Vxlan1' }] } },
      'show vxlan address-table': { addresses: [{ ...entry, interface: 'Vx1', vtep: '10.0.0.9' }] },
    })
    expect(rows('mac')).toMatchObject([{ egressPort: 'Vxlan1', vtep: '10.0.0.9', remote: true }])
  })

  it.each([
    ['connected', 'up'],
    ['connecting', 'down'],
  ])('reads an MLAG pair that is %s', async (negStatus, state) => {
    const bond = (id: number, status: string, localInterfaceStatus: string) => ({
      localInterface: `Po${id}`,
      status,
      localInterfaceStatus,
    })
    const { rows } = await poll({
      'show mlag detail': {
        state: 'active',
        negStatus,
        systemId: '02:00:00:00:00:aa',
        detail: { mlagState: 'primary' },
      },
      'show mlag interfaces': {
        interfaces: {
          1: bond(1, 'active-full', 'up'),
          2: bond(2, 'active-partial', 'up'),
          3: bond(3, 'inactive', 'down'),
        },
      },
    })
    expect(rows('clag')).toMatchObject([
      {
        state,
        role: 'primary',
        dual: ['Port-Channel1'],
        single: ['Port-Channel2'],
        down: ['Port-Channel3 inactive'],
      },
    ])
  })
})

describe('the routing of EOS', () => {
  const BGP = 'show ip bgp neighbors vrf all'

  it('reads each kind of route', async () => {
    const routes = {
      '10.1.0.0/24': { routeType: 'connected', vias: [{ interface: 'Vlan10', nexthopAddr: '0.0.0.0' }] },
      '10.2.0.0/24': {
        routeType: 'OSPF',
        metric: '20',
        directlyConnected: true,
        vias: [{ interface: 'Ethernet2', nexthopAddr: '10.0.0.2' }, { nexthopAddr: '10.0.0.1' }],
      },
      '10.3.0.0/24': {
        routeType: 'eBGP',
        vias: [{ vtepAddr: '10.0.0.9', vni: 900, routerMac: '0200.0000.0009' }],
      },
      '10.4.0.0/16': { routeType: 'bgpAggregate', routeAction: 'drop', vias: [] },
      '10.5.0.0/16': { routeType: 'static', vias: [{ nexthopGroup: 'a' }] },
      '127.0.0.0/8': { routeType: 'martian' },
      nonsense: {},
    }
    expect((await poll({ 'show ip route vrf all': inDefaultVrf({ routes }) })).get('route')).toMatchObject({
      leftOut: 1,
      rows: [
        { origin: true, nexthops: ['Vlan10'] },
        { origin: false, metric: 20, nexthops: ['10.0.0.2: Ethernet2', 'via 10.0.0.1'] },
        { protocol: 'bgp', nexthops: ['vtep 10.0.0.9 vni 900 rmac 02:00:00:00:00:09'] },
        { type: 'blackhole', nexthops: [] },
        { nexthops: ['interface not reported'] },
      ],
    })
  })

  it('keeps the routes usable without the IPv6 command', async () => {
    const interfaceAddressIp6 = { globalUnicastIp6s: [{ address: '2001:db8::1', subnet: '2001:db8::/64' }] }
    const device = {
      ...withInterfaces({ Ethernet1: { ...UP, interfaceAddressIp6 } }),
      'show ip route vrf all': inDefaultVrf({ routes: {} }),
    }
    expect((await poll(device)).get('route')).toEqual({ state: 'read', rows: [] })
    const ipv6 = inDefaultVrf({
      routes: { '2001:DB8::/64': { routeType: 'connected', vias: { interface: 'Et1' } } },
    })
    expect((await poll({ ...device, 'show ipv6 route vrf all': ipv6 })).get('route')).toEqual({
      state: 'read',
      rows: [expect.objectContaining({ prefix: '2001:db8::/64', nexthops: ['Ethernet1'] })],
    })
  })

  it('reads ARP and NDP', async () => {
    const hwAddress = '0200.0000.0002'
    const { rows } = await poll({
      'show arp vrf all': inDefaultVrf({
        ipV4Neighbors: [{ address: '10.1.0.2', hwAddress, interface: 'Vlan10, Vxlan1' }],
      }),
      'show ipv6 neighbors vrf all': {
        ipV6Neighbors: [{ address: 'fe80::2', hwAddress, interface: 'Vl10, Po1' }],
      },
    })
    expect(rows('neighbor')).toMatchObject([
      { interface: 'Vlan10', remote: true },
      { interface: 'Vlan10', remote: false },
    ])
  })

  it('reads BGP as text', async () => {
    const output = `BGP neighbor is 10.0.0.2, remote AS 1.10, external link
  BGP version 4, remote router ID 10.0.0.2, VRF red
  Hold time is 9, keepalive interval is 3 seconds
  BGP state is Established, up for 1d
  Number of transitions to established: 3
    Multiprotocol L2VPN EVPN: advertised and received and negotiated
    IPv4 Unicast:    0    0
    EVPN:            1    5
Local AS is 65001, local router ID 10.0.0.1
BGP neighbor is 10.0.0.3, remote AS 65003, external link
  BGP state is Idle, Administratively shut down
BGP neighbor is 10.0.0.4, remote AS 65004, external link
  BGP state is Active
`
    const { rows } = await poll({ [BGP]: { output } })
    expect(rows('bgp')).toMatchObject([
      { vrf: 'red', asn: 65001, peerAsn: 65546, state: 'established' },
      { state: 'shut down' },
      { state: 'failed', reason: null },
    ])
    expect(rows('bgp-prefixes')[0]).toMatchObject({ pfxRx: '-/-/5' })
    expect(rows('bgp-details')[0]).toMatchObject({ routerId: '10.0.0.1', holdTime: 9, timesDropped: 2 })
  })

  it('finds a shutdown in the configuration', async () => {
    const peerList = ['10.0.0.2', '10.0.0.3'].map((peerAddress) => ({ peerAddress, state: 'Idle' }))
    const output = 'router bgp 1\n   neighbor 10.0.0.2 shutdown\n   vrf red\n      neighbor 10.0.0.3 shutdown'
    const { rows } = await poll({ [BGP]: inDefaultVrf({ peerList }), 'show running-config': { output } })
    expect(rows('bgp').map(({ state }) => state)).toEqual(['shut down', 'failed'])
  })

  it('never takes unlisted unnumbered sessions for none', async () => {
    const none = { [BGP]: inDefaultVrf({ peerList: [] }) }
    const ports = withInterfaces({ Ethernet1: { ...UP, interfaceAddressIp6: { linkLocalIp6 } } })
    const config = {
      'show running-config': { output: 'router bgp 1\n   neighbor interface Et1 peer-group A' },
    }
    expect((await poll(none)).rows('bgp')).toEqual([])
    for (const evidence of [ports, config])
      expect((await poll({ ...none, ...evidence })).get('bgp').state).toBe('not-provided')
    const ipv6 = inDefaultVrf({
      peerList: [{ peerAddress: 'fe80::2%Et1', asn: '65002', state: 'Established' }],
    })
    expect(
      (await poll({ ...none, ...config, 'show ipv6 bgp peers vrf all': ipv6 })).rows('bgp'),
    ).toMatchObject([{ peerName: 'Ethernet1', peerAsn: 65002, state: 'established' }])
  })

  it('reads OSPF with and without its interfaces', async () => {
    const inInstance = (fields: object) => inDefaultVrf({ instList: { 1: fields } })
    const entry = {
      routerId: '10.0.0.2',
      interfaceName: 'Ethernet1',
      adjacencyState: '2Ways',
      details: { areaId: '1' },
    }
    const neighbors = { 'show ip ospf neighbor': inInstance({ ospfNeighborEntries: [entry] }) }
    expect((await poll(neighbors)).rows('ospf')).toMatchObject([
      { state: '2-Way', area: '0.0.0.1', type: null },
    ])
    const interfaces = { Ethernet1: { interfaceType: 'p2p' }, Ethernet2: { passive: false } }
    const { rows } = await poll({
      ...neighbors,
      'show ip ospf interface vrf all': inInstance({ interfaces }),
    })
    expect(rows('ospf')).toMatchObject([
      { type: 'Point-to-point', neighbors: ['10.0.0.2'] },
      { state: 'No neighbor' },
    ])
  })
})

describe('the hardware of EOS', () => {
  it('reads sensors and optics', async () => {
    const sensor = {
      name: 'T1',
      hwStatus: 'ok',
      currentTemperature: 80,
      overheatThreshold: 75,
      criticalThreshold: 90,
    }
    const { rows, rest } = await poll({
      'show environment temperature': { cardSlots: [{ tempSensors: [sensor] }] },
      'show environment cooling': {
        fanTraySlots: [{ fans: [{ label: '1/1', status: 'ok' }, { status: 'notInserted' }] }],
      },
      'show environment power': { powerSupplies: { 1: { state: 'powerLoss' } } },
      'show interfaces transceiver': { interfaces: { Ethernet1: { rxPower: -10 }, Ethernet2: {} } },
    })
    expect(rows('sensors').map(({ name, state }) => `${name} ${state}`)).toEqual([
      'T1 high',
      '1/1 ok',
      'PowerSupply1 bad',
    ])
    expect(rest.sensors).toEqual([{ name: 'T1', quantity: 'temperature', value: 80 }])
    expect([...rest.optics!]).toEqual([['Ethernet1', { rxPower: { values: [expect.closeTo(0.1)] } }]])
  })

  it.each([
    ['*', 'yes', 3],
    [' ', 'no', null],
  ])('reads an NTP server marked "%s"', async (mark, ntpSync, stratum) => {
    const output = `  remote  refid  st t when poll reach\n${mark}192.0.2.1 192.0.2.2 2 u 5 64 377 0.1\n`
    expect((await poll({ 'show ntp associations': { output } })).rows('ntp')).toMatchObject([
      { ntpSync, stratum },
    ])
  })
})
