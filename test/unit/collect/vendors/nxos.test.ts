import { describe, expect, it } from 'vitest'
import { RecordedRunner } from '../../../../lab/replay/recorded-runner.ts'
import { nxosVendor } from '../../../../src/collect/nxos/nxos.ts'
import { CommandSession } from '../../../../src/poller/commands/session.ts'
import { BGP_STATE_SHUT_DOWN } from '../../../../src/tables/routing/bgp.ts'

/** An object is the response to the command's JSON form. */
async function poll(outputs: Record<string, object | string>) {
  const commands = Object.entries({ 'show version': { nxos_ver_str: '10.2(1)' }, ...outputs }).map(
    ([text, output]) =>
      typeof output === 'string' ? [text, output] : [`${text} | json`, JSON.stringify(output)],
  )
  const session = new CommandSession(nxosVendor, new RecordedRunner(Object.fromEntries(commands)))
  const { signal } = new AbortController()
  const state = await session.poll('state', signal)
  const rest = await session.poll('tables', signal)
  const get = (name: string) => [...state.tables, ...rest.tables].find(([one]) => one.name === name)![1]
  const rows = (name: string) => {
    const reading = get(name)
    if (reading.state !== 'read') throw new Error(`${name}: ${JSON.stringify(reading)}`)
    return reading.rows
  }
  return { state, rest, get, rows }
}

/** As on a device, one row has no list around it. */
const table = (name: string, ...rows: object[]) => ({
  [`TABLE_${name}`]: { [`ROW_${name}`]: rows.length === 1 ? rows[0] : rows },
})
const up = (name: string, fields = {}) => ({ interface: name, state: 'up', admin_state: 'up', ...fields })
const config = (text: string) => ({ 'show running-config': `version 10.2(1)\n${text}` })
const route = (ipprefix: string, ...paths: object[]) => ({ ipprefix, ...table('path', ...paths) })
const routes = (...rows: object[]) => ({
  'show ip route vrf all': table('vrf', {
    'vrf-name-out': 'red',
    ...table('addrf', table('prefix', ...rows)),
  }),
})
const vni = (id: number, type: string, fields = {}) => ({
  ...{ 'if-name': 'nve1', vni: id, type, mode: 'CP', 'vni-state': 'Up', mcast: 'UnicastBGP' },
  ...fields,
})

const LEAF = {
  ...config(`fabric forwarding anycast-gateway-mac 0000.5e00.0101
vlan filter GUARD vlan-list 20
port-profile type ethernet EDGE
  ip port access-group HOSTS in
vrf context red
  address-family ipv4 unicast
    route-target both 1.10:9 evpn
    route-target import 1:1
interface Vlan10
  fabric forwarding mode anycast-gateway
interface port-channel3
  switchport access vlan 10
interface Ethernet1/1
  channel-group 3 mode active
interface Ethernet1/2
  channel-group 3 mode active
interface Ethernet1/3
  inherit port-profile EDGE
  switchport trunk native vlan 20
  switchport trunk allowed vlan 20-30
evpn
  vni 10010 l2
    route-target import auto
`),
  'show interface': table(
    'interface',
    up('Ethernet1/1', { eth_mtu: '9216', eth_inbytes: '18446744073709551615', eth_outbytes: 2 }),
    up('Ethernet1/2', { eth_speed: '25 Gb/s', eth_inbytes: 'many', eth_outbytes: 2 }),
    up('Ethernet1/3', { state: 'down', eth_mode: 'trunk' }),
    up('port-channel3', { eth_mode: 'access' }),
    { interface: 'Vlan10', svi_admin_state: 'up', svi_line_proto: 'down' },
    up('nve1'),
  ),
  'show port-channel summary': table(
    'channel',
    table('member', { port: 'Ethernet1/1', 'port-status': 'P' }, { port: 'Ethernet1/2', 'port-status': 'I' }),
  ),
  'show vlan brief': table(
    'vlanbriefxbrief',
    { 'vlanshowbr-vlanid': '10', 'vlanshowplist-ifidx': ['Po3', 'Ethernet1/1-2'] },
    { 'vlanshowbr-vlanid': '20' },
    { 'vlanshowbr-vlanid': '30', 'vlanshowbr-vlanstate': 'suspend' },
  ),
  'show ip interface vrf all': table('intf', {
    ...{ 'intf-name': 'Vlan10', 'vrf-name-out': 'red', prefix: '10.1.0.1', masklen: 24 },
  }),
  'show nve vni': table(
    'nve_vni',
    vni(10010, 'L2 [10]'),
    vni(10020, 'L2 [20]', { mcast: '239.1.1.1' }),
    vni(999, 'L3 [red]', { mcast: 'n/a', 'vni-state': 'Down' }),
  ),
  'show nve interface': table('nve_if', { 'primary-ip': '10.0.0.1', 'secondary-ip': '10.0.0.12' }),
  'show nve peers detail': table(
    'nve_peers',
    {
      'peer-ip': '10.0.0.3',
      'peer-state': 'Up',
      'router-mac': '0200.0000.0003',
      'cp-vni': '999,10009-10011',
    },
    { 'peer-ip': '10.0.0.4', 'peer-state': 'Up', 'cp-vni': 999 },
  ),
  'show vpc': {
    ...{ 'vpc-domain-id': '1', 'vpc-peer-status': 'peer-ok', 'vpc-role': 'primary-secondary' },
    ...table('peerlink', { 'peerlink-ifindex': 'Po1' }),
    ...table(
      'vpc',
      { 'vpc-id': 7, 'vpc-ifindex': 'Po3', 'vpc-port-state': '1' },
      { 'vpc-id': 8, 'vpc-ifindex': 'Po4', 'vpc-port-state': '0', 'vpc-consistency': 'inconsistent' },
    ),
  },
}

describe('NX-OS', () => {
  it('reads links, bonds, VLANs and counters', async () => {
    const { rows, state } = await poll(LEAF)
    expect(rows('link')).toMatchObject([
      { interface: 'Ethernet1/1', mtu: 9216, master: 'port-channel3', lacp: 'up', vlans: [] },
      { lacp: 'not in sync' },
      { state: 'down', adminState: 'up', vlans: ['20'], pvid: 20 },
      { members: ['Ethernet1/1', 'Ethernet1/2'], active: ['Ethernet1/1'], vlans: ['10'], pvid: 10 },
      { type: 'vlan', state: 'down', vrf: 'red' },
      { type: 'vxlan', vtep: '10.0.0.12', vlans: ['10', '20'] },
    ])
    expect([...state.counters!]).toMatchObject([['Ethernet1/1', { rx_bytes: 2n ** 64n - 1n }]])
  })

  it('reads interfaces from text', async () => {
    const text = `Ethernet1/1 is down (Administratively down)
  Hardware: Ethernet, address: 0200.0000.0001 (bia 0200.0000.0002)
  MTU 9000 bytes, BW 1000000 Kbit
Vlan5 is up, line protocol is up
`
    const { rows } = await poll({ "show interface | egrep '^\\w|Hardware|MTU|reset'": text })
    expect(rows('link')).toMatchObject([
      { adminState: 'down', mtu: 9000, macAddress: '02:00:00:00:00:01', vrf: null },
      { interface: 'Vlan5', state: 'up', vlans: ['5'] },
    ])
  })

  it('reads anycast gateways, vPC IDs and access lists', async () => {
    expect((await poll(LEAF)).rows('link-details')).toMatchObject([
      { interface: 'Ethernet1/3', aclIn: 'GUARD, HOSTS', aclOut: null },
      { interface: 'port-channel3', mlagId: 7 },
      { interface: 'Vlan10', anycastAddresses: ['10.1.0.1'], anycastMac: '00:00:5e:00:01:01' },
      { interface: 'nve1', aclIn: 'GUARD' },
    ])
  })

  it('reads secondary, borrowed and IPv6 addresses, with VRFs in a parallel table', async () => {
    const secondary = table('secondary_address', { prefix1: '10.0.0.12', masklen1: '32' })
    const { rows, get } = await poll({
      'show ip interface vrf all': {
        TABLE_vrf: ['red', 'blue'].map((name) => ({ ROW_vrf: { 'vrf-name-out': name } })),
        TABLE_intf: [
          { ROW_intf: { 'intf-name': 'loopback0', prefix: '10.0.0.1', masklen: '32', ...secondary } },
          { ROW_intf: { 'intf-name': 'Ethernet1/1', 'unnum-intf': 'Lo0' } },
        ],
      },
      'show ipv6 interface vrf all': table('intf', { 'intf-name': 'Vlan5', addr: ['2001:db8::1/64'] }),
      ...routes(route('0.0.0.0/0', { ipnexthop: '10.0.0.2' })),
    })
    expect(rows('address')).toMatchObject([
      { address: '10.0.0.1/32', vrf: 'red' },
      { address: '10.0.0.12/32' },
      { address: '10.0.0.1/32', interface: 'Ethernet1/1', vrf: 'blue' },
      { address: '2001:db8::1/64' },
    ])
    // The IPv6 routes were not reported.
    expect(get('route')).toMatchObject({ leftOut: 1 })
  })

  it('tells connected, recursive, overlay, leaked and discard routes apart', async () => {
    const imported = { 'nexthop-vrf-name': 'default', clientname: 'bgp-1' }
    const { get } = await poll({
      ...LEAF,
      ...routes(
        route('10.1.0.0/24', { ipnexthop: '10.1.0.1', ifname: 'Vlan10', clientname: 'direct' }),
        route('10.1.0.1/32', { ipnexthop: '10.1.0.1', ifname: 'Vlan10', clientname: 'local' }),
        route('10.2.0.0/24', { ipnexthop: '10.1.0.2', ubest: 'true' }, { ifname: 'Null0', ubest: 'false' }),
        route('10.3.0.0/24', { ipnexthop: '10.0.0.3', ...imported }),
        route('10.4.0.0/24', { ipnexthop: '10.9.9.9', ...imported }),
        route('10.5.0.0/24', { ifname: 'Null0', clientname: 'static' }),
        route('odd'),
      ),
    })
    expect(get('route')).toMatchObject({
      leftOut: 1,
      rows: [
        { origin: true, type: 'unicast', nexthops: ['Vlan10'] },
        { type: 'local' },
        { nexthops: ['via 10.1.0.2'] },
        { protocol: 'bgp', nexthops: ['vtep 10.0.0.3 vni 999 rmac 02:00:00:00:00:03'] },
        { nexthops: ['10.9.9.9 in VRF default'] },
        { type: 'blackhole' },
      ],
    })
  })

  it('reads neighbors and MAC addresses', async () => {
    const entry = { 'intf-out': 'Vlan10', 'ip-addr-out': '10.1.0.2' }
    const ports = ['Po3', 'nve1(10.0.0.3)', 'vPC Peer-Link', 'vPC Peer-Link(R)']
    const { rows } = await poll({
      ...LEAF,
      'show ip arp vrf all': table('vrf', {
        'vrf-name-out': 'all',
        ...table('adj', { ...entry, mac: '0200.0000.0002' }, { ...entry, incomplete: 'true' }),
      }),
      'show mac address-table': table(
        'mac_address',
        ...ports.map((disp_port, i) => ({ disp_port, disp_vlan: '10', disp_mac_addr: `0200.0000.000${i}` })),
        { disp_port: 'sup-eth1(R)', disp_vlan: '-', disp_mac_addr: '0200.0000.0009' },
      ),
    })
    expect(rows('neighbor')).toMatchObject([{ vrf: 'red', macAddress: '02:00:00:00:00:02' }])
    expect(rows('mac')).toMatchObject([
      { egressPort: 'port-channel3', origin: false },
      { egressPort: 'nve1', vtep: '10.0.0.3', remote: true },
      { egressPort: 'port-channel1', origin: false },
      { origin: true },
    ])
  })

  it('reads VNIs and vPC', async () => {
    const { rows } = await poll(LEAF)
    expect(rows('vxlan').map((row) => row.replicationList)).toEqual([['10.0.0.3'], ['239.1.1.1'], []])
    expect(rows('evpn')).toMatchObject([
      { type: 'L2', vrf: 'red', svi: 'Vlan10', importRt: null, vtepIp: '10.0.0.12' },
      { multicastGroup: '239.1.1.1' },
      { type: 'L3', vrf: 'red', state: 'down', importRt: ['65546:9'] },
    ])
    expect(rows('clag')).toMatchObject([
      { role: 'secondary', state: 'up', dual: ['port-channel3'], down: ['port-channel4 inconsistent'] },
    ])
  })

  it('reads BGP sessions, whose rows do not follow the attempts to connect', async () => {
    const read = async (state: string, localaddr?: string) => {
      const { rows } = await poll({
        ...config('router bgp 1.10\n  neighbor 10.0.0.4\n    shutdown\n'),
        'show bgp all neighbors vrf all': table(
          'neighbor',
          {
            ...{ neighbor: 'fe80::2%Eth1/1', vrf: 'red', state: 'Established', localas: '7' },
            ...table('peraf', table('persaf', { 'per-af-name': 'L2VPN EVPN', pfxrecvd: '3' })),
          },
          { neighbor: '10.0.0.3', state, localaddr, resetreason: 'holdtimer expired error' },
          { neighbor: '10.0.0.4', state: 'Idle' },
          { neighbor: '10.0.1.0/24' },
        ),
      })
      return [rows('bgp'), rows('bgp-prefixes'), rows('bgp-details')]
    }
    const tables = await read('Idle')
    expect(tables[0]).toMatchObject([
      { vrf: 'red', peerName: 'Ethernet1/1', asn: 7, state: 'established' },
      { asn: 65546, state: 'failed', reason: 'last reset: holdtimer expired error' },
      { state: BGP_STATE_SHUT_DOWN },
    ])
    expect(tables[1]![0]!.prefixes).toEqual(['l2VpnEvpn: 3'])
    expect(await read('Active', '10.0.0.1')).toEqual(tables)
  })

  it('reads OSPF', async () => {
    const port = (ifname: string) => ({ ifname, area: 0, type_str: 'BROADCAST', state_str: 'DR' })
    const { rows } = await poll({
      'show ip ospf interface vrf all': table('ctx', table('intf', port('Ethernet1/1'), port('Vlan5'))),
      'show ip ospf neighbor detail vrf all': table(
        'ctx',
        table('nbr', { rid: '10.0.0.2', intf: 'Eth1/1', state: 'TWOWAY' }),
      ),
    })
    expect(rows('ospf')).toMatchObject([{ area: '0.0.0.0', state: '2-Way' }, { state: 'No neighbor' }])
  })

  it('reads LLDP from JSON and from text', async () => {
    const neighbor = {
      chassis_id: '0200.0000.0002',
      l_port_id: 'Eth1/1',
      port_id: 517,
      port_desc: 'xe-0/0/1',
    }
    const text = `Chassis id: 0200.0000.0002\nPort id: 517\nLocal Port id: Eth1/1
Port Description: xe-0/0/1\nSystem Name: null\nTotal entries displayed: 1`
    for (const output of [table('nbor_detail', neighbor), text])
      expect((await poll({ 'show lldp neighbors detail': output })).rows('lldp')).toMatchObject([
        { interface: 'Ethernet1/1', peerHostname: '02:00:00:00:00:02', peerInterface: 'xe-0/0/1' },
      ])
  })

  it('reads sensors that share a name, and the clock', async () => {
    const sensor = { tempmod: '1 ', sensor: 'ASIC', curtemp: '50 ' }
    const { rows, rest } = await poll({
      'show environment': {
        ...table('tempinfo', { ...sensor, alarmstatus: 'ok  ' }, { ...sensor, alarmstatus: 'MajorAlarm' }),
        powersup: table('psinfo', { psnum: 1, ps_status: 'Shutdown' }, { psnum: 2, ps_status: 'Absent' }),
      },
      'show ntp peer-status': table('peersstatus', { syncmode: '*', remote: '192.0.2.1', st: 2, reach: 377 }),
    })
    expect(rows('sensors').map(({ state }) => state)).toEqual(['ok', 'crit', 'bad'])
    expect(rest.sensors?.map(({ name }) => name)).toEqual(['Module1 ASIC', 'Module1 ASIC 2'])
    expect(rows('ntp')).toMatchObject([{ ntpSync: 'yes', stratum: 3 }])
  })

  it('gives an empty table only for a feature that is known to be off', async () => {
    const interfaces = (name: string) => ({ 'show interface': table('interface', up(name)) })
    const off = await poll({ ...config(''), ...interfaces('Ethernet1/1') })
    const silent = await poll({
      ...config('vpc domain 1\nrouter ospf 1\nrouter bgp 1\n  neighbor 10.0.0.2\n'),
      ...interfaces('nve1'),
      'show bgp all neighbors vrf all | json': '',
    })
    for (const name of ['bgp', 'ospf', 'clag', 'vxlan', 'evpn']) {
      expect(off.rows(name), name).toEqual([])
      expect(silent.get(name).state, name).toBe('not-provided')
    }
  })

  it.each([
    ['', 'read'],
    ['ERROR: No neighbour information\n', 'read'],
    ['Note: please wait\n{"neigh_count": 0}', 'read'],
    ['{"TABLE_other": {}}', 'unreadable'],
    ['Note: please wait\n', 'unreadable'],
    ['{"TABLE_nbor": {"ROW_nbor": [', 'unreadable'],
    ['% Permission denied for the role\n', 'unreadable'],
    ["      ^\n% Invalid command at '^' marker.\n", 'not-provided'],
    ["Syntax error while parsing 'show lldp'\n\nCmd exec error.\n", 'not-provided'],
    ['Note: process currently not running\n', 'not-provided'],
  ])('takes the response %j as %s', async (text, state) => {
    expect((await poll({ 'show lldp neighbors | json': text })).get('lldp').state).toBe(state)
  })
})
