import { describe, expect, it } from 'vitest'
import { JsonArrayStream } from '../../../src/tables/core/json-stream.ts'
import type { Row } from '../../../src/tables/core/table.ts'
import { findTable } from '../../../src/tables/index.ts'
import { captured, inCase, screen } from '../../support/tables/fixtures.ts'

/**
 * Inputs after public bug reports of the programs that the tables are read from: other versions of them,
 * other systems than those that captured the fixtures. Each has the value that is right beside it.
 */
const rowsOf = (name: string, outputs: readonly (string | undefined)[]) => findTable(name)!.parse(outputs)
const said = (name: string, outputs: readonly (string | undefined)[], ...fields: string[]) =>
  rowsOf(name, outputs).map((row) => fields.map((field) => String(row[field])).join(' | '))
const interfaces = captured('addr')

describe('BGP sessions', () => {
  const sessions = (output: string) => said('bgp', [output], 'vrf', 'peerName', 'asn', 'state')
  const prefixes = (output: string) => said('bgp-prefixes', [output], 'vrf', 'peerName', 'pfxRx')

  it('01: of an instance with VPN families only are read, and those beside it', () => {
    expect(sessions(inCase('01-bgp-vpn-only'))).toEqual([
      'default | 192.0.2.101 | 65000 | established',
      'default | 2001:db8::101 | 65000 | established',
      'red | 198.51.100.254 | 65000 | established',
    ])
  })

  it.each([
    ...['ipv4Unicast', 'ipv4Multicast', 'ipv4LabeledUnicast', 'ipv4Vpn', 'ipv4Encap', 'ipv4Flowspec'],
    ...['ipv6Unicast', 'ipv6Multicast', 'ipv6LabeledUnicast', 'ipv6Vpn', 'ipv6Encap', 'ipv6Flowspec'],
    ...['l2VpnEvpn', 'bgpLsUnicast', 'oneThatDoesNotExistYet'],
  ])('01: of the family %s are read', (family) => {
    const output = inCase('01-bgp-vpn-only').replace('ipv6Vpn', 'other').replace('ipv4Vpn', family)
    expect(sessions(output)).toContain('default | 192.0.2.101 | 65000 | established')
  })

  it('01: are refused only if no VRF has an address family', () => {
    const nonsense = '"blue": {"warning": "no such thing"}'
    expect(sessions(inCase('01-bgp-vpn-only').replace('{', `{${nonsense},`))).toHaveLength(3)
    expect(() => sessions(`{${nonsense}}`)).toThrow('a VRF "blue" without address families')
  })

  it('03: of FRR 7.5, which tells its own AS number once for all peers', () => {
    expect(sessions(inCase('03-bgp-frr75-no-localas'))).toEqual(['default | 192.0.2.1 | 65002 | established'])
  })

  it('04: of FRR 6, which calls the prefixes otherwise', () => {
    expect(prefixes(inCase('04-bgp-frr6-prefixreceivedcount'))).toEqual(['default | swp51 | 7/-/-'])
  })

  it('with AS numbers that are written with a dot', () => {
    const output = inCase('03-bgp-frr75-no-localas').replace('"as":65002', '"as":"1.10"')
    expect(sessions(output)).toEqual(['default | 192.0.2.1 | 65546 | established'])
  })

  it('12: of a pathspace are not those of the host, even where they have the same names', () => {
    const own = inCase('03-bgp-frr75-no-localas').replace('"Established"', '"Active"')
    expect(sessions(`${own}\npathspace ns1\n${inCase('12-bgp-pathspace')}`)).toEqual([
      'default | 192.0.2.1 | 65002 | failed',
      'ns1 | 192.0.2.1 | 65002 | established',
    ])
  })
})

describe('LLDP neighbours', () => {
  const neighbours = (output: string) => said('lldp', [output], 'interface', 'peerHostname', 'peerInterface')

  it('13: whose port has an identity of its own making are not called by what an operator wrote', () => {
    expect(neighbours(inCase('13-lldp-sonic-local-portid'))).toEqual([
      'swp51 | spine01 | Ethernet30/1',
      'swp52 | core02 | 1/E8',
    ])
  })

  const chassis = { spine01: { id: { type: 'mac', value: '02:00:00:00:20:01' }, descr: 'Linux' } }
  const port = { id: { type: 'ifname', value: 'swp1' }, descr: 'swp1 of the spine' }
  it.each([
    ['one', { swp51: { chassis, port } }, ['swp51 | spine01 | swp1']],
    [
      'several',
      [{ swp51: { chassis, port } }, { swp52: { chassis, port } }],
      ['swp51 | spine01 | swp1', 'swp52 | spine01 | swp1'],
    ],
    [
      'one without a name',
      { swp51: { chassis: { id: chassis.spine01.id }, port: { id: { type: 'mac', value: 'x' } } } },
      ['swp51 | 02:00:00:00:20:01 | x'],
    ],
  ])('22: of an lldpcli that knows only the short JSON: %s', (_, heard, rows) => {
    expect(neighbours(JSON.stringify({ lldp: { interface: heard } }))).toEqual(rows)
  })

  it('22: are none in the short JSON of no neighbour', () => {
    expect(neighbours('{\n  "lldp": {\n  }\n}')).toEqual([])
  })
})

describe('what ip and bridge print', () => {
  it('23: is read with a type that has no key (before iproute2 5.0)', () => {
    const output = inCase('23-route-type-without-key.txt')
    expect(said('route', [output, '[]', interfaces], 'prefix', 'type', 'nexthops')).toEqual([
      '0.0.0.0/0 | unicast | 192.0.2.1: eth0',
      '192.0.2.78/32 | local | eth0',
    ])
  })

  it('25: is read with a control character in a name, in every table', () => {
    const output = inCase('25-addr-control-character.txt')
    expect(output).toContain('\x01')
    expect(said('link', [output, '[]'], 'interface', 'state')).toEqual([
      'ifb-pp\x01 | up',
      'lo | up',
      'swp1 | up',
    ])
    expect(said('address', [output], 'address', 'interface')).toEqual(['192.0.2.1/31 | swp1'])
    const neigh = `[{"dst":"192.0.2.9","dev":"ifb-pp\x01","lladdr":"02:00:00:00:00:09","state":["STALE"]}]`
    expect(rowsOf('neighbor', [neigh, output])).toHaveLength(1)
    const route = `[{"type":"unicast","dst":"198.51.100.0/24","dev":"ifb-pp\x01","flags":[]}]`
    expect(rowsOf('route', [route, '[]', output])).toHaveLength(1)
    const fdb = `[{"mac":"02:00:00:00:00:09","ifname":"ifb-pp\x01","master":"br0","flags":[],"state":""}]`
    expect(rowsOf('mac', [fdb, output])).toHaveLength(1)
    expect(screen(findTable('link')!.shows[0]!, rowsOf('link', [output, '[]']))).toHaveLength(3)
  })

  it('27: is read with the end of a tunnel or labels under the key of the prefix (before iproute2 6.3)', () => {
    const output = inCase('27-route-encap-dst')
    expect(said('route', [output, '[]', interfaces], 'prefix', 'nexthops')).toEqual([
      '192.0.2.0/24 | eth0',
      '198.51.100.0/25 | 192.0.2.2: eth0 (encap ip 203.0.113.5)',
      '198.51.100.128/25 | 192.0.2.2: eth0 (encap mpls 100/200)',
    ])
  })

  const nexthops = JSON.stringify([
    { id: 30, gateway: '192.0.2.2', dev: 'swp1' },
    { id: 31, gateway: '192.0.2.6', dev: 'swp2' },
    { id: 32, group: [{ id: 30 }, { id: 31, weight: 2 }] },
    { id: 33, blackhole: null },
  ])
  it.each([
    ['that ip lists', nexthops, '192.0.2.6: swp2 (weight 2)'],
    ['that only the routes tell of', '', 'nexthop 31 (weight 2)'],
    ['of an ip that does not know them', undefined, 'nexthop 31 (weight 2)'],
  ])('28: is read with next hops that are objects %s', (_, listed, second) => {
    const outputs = [inCase('28-route-nexthop-objects'), '[]', interfaces, listed]
    expect(screen(findTable('route')!.shows[0]!, rowsOf('route', outputs))).toEqual([
      `no | default | 198.51.100.0/26 | 192.0.2.2: swp1, ${second}`,
      'no | default | 198.51.100.128/26 | 192.0.2.2: swp1',
      'no | default | 198.51.100.64/26 | Blackhole (metric 20)',
    ])
  })

  it('31: is read of a full table as it comes, in whatever pieces', () => {
    const line = inCase('31-route-full-table-line').trim()
    const stream = new JsonArrayStream(['ip', 'route'], ['dst'])
    const items = [...`[${line},\n${line}]`].flatMap((letter) => stream.push(Buffer.from(letter)))
    stream.end()
    expect(items).toEqual([JSON.parse(line), JSON.parse(line)])
    expect(said('route', [`[${line}]`, '[]', interfaces], 'prefix', 'nexthops')).toEqual([
      '198.51.100.0/24 | 192.0.2.2: swp1',
    ])
  })

  it('32: has no neighbour whose address below is no MAC address', () => {
    expect(said('neighbor', [inCase('32-neigh-nhrp'), interfaces], 'ipAddress')).toEqual(['192.0.2.2'])
  })

  const vxlan48 = JSON.stringify([
    {
      ifname: 'vxlan48',
      master: 'br_default',
      linkinfo: { info_kind: 'vxlan', info_data: { external: true } },
    },
  ])
  const tunnels = (...ranges: object[]) => JSON.stringify([{ ifname: 'vxlan48', tunnels: ranges }])
  const each = ['10 | 203.0.113.1 | true', '20 | 203.0.113.2 | true']
  const crossed = ['10 | 203.0.113.2 | true', '20 | 203.0.113.1 | true']
  it.each([
    ['one by one', tunnels({ vlan: 10, tunid: 1010 }, { vlan: 20, tunid: 1020 }), each],
    ['as a range', tunnels({ vlan: 1, vlanEnd: 99, tunid: 1001, tunidEnd: 1099 }), each],
    ['crosswise', tunnels({ vlan: 20, tunid: 1010 }, { vlan: 10, tunid: 1020 }), crossed],
    ['not at all, and the numbers tell it', '[]', each],
  ])('36: has the VTEPs of each VLAN where one VXLAN device carries all, told %s', (_, output, rows) => {
    const outputs = [inCase('36-fdb-single-vxlan-device'), vxlan48, output]
    expect(said('mac', outputs, 'vlan', 'vtep', 'remote')).toEqual(rows)
  })

  const unknown = ['10 | null', '20 | null', 'null | 203.0.113.1 203.0.113.2']
  it.each([
    ['the kernel has others', '1020', tunnels({ vlan: 7, tunid: 1007 })],
    ['two VNIs end in the same number', '2010', '[]'],
    ['one VNI ends in no number of a VLAN', '1033', '[]'],
  ])('36: says of a VTEP whose VLAN is not known no VLAN: %s', (_, second, output) => {
    const fdb = inCase('36-fdb-single-vxlan-device').replaceAll('1020', second)
    expect(said('mac', [fdb, vxlan48, output], 'vlan', 'vtep')).toEqual(unknown)
  })

  it('has no VLANs of MAC addresses in a bridge that does not filter by them', () => {
    const bridge = (filtering: number) =>
      JSON.stringify([
        { ifname: 'br4001', linkinfo: { info_kind: 'bridge', info_data: { vlan_filtering: filtering } } },
        { ifname: 'swp4', master: 'br4001' },
      ])
    const own = { ifname: 'swp4', master: 'br4001', state: 'permanent', flags: [] }
    const fdb = JSON.stringify([
      { ...own, mac: '02:00:00:00:40:04', vlan: 1 },
      { ...own, mac: '02:00:00:00:40:04' },
      { ...own, mac: '02:00:00:00:40:05', state: '' },
    ])
    const seen = (filtering: number) => said('mac', [fdb, bridge(filtering), ''], 'macAddress', 'vlan')
    expect(seen(0)).toEqual(['02:00:00:00:40:04 | null', '02:00:00:00:40:05 | null'])
    expect(seen(1)).toEqual(['02:00:00:00:40:04 | 1', '02:00:00:00:40:05 | null'])
  })

  it('has VLANs by port, as before iproute2 4.20', () => {
    const addr = JSON.stringify([
      { ifname: 'br0', linkinfo: { info_kind: 'bridge', info_data: { vlan_filtering: 1 } } },
      { ifname: 'swp1', link_type: 'ether', master: 'br0' },
    ])
    const vlans = JSON.stringify({ swp1: [{ vlan: 1, flags: ['PVID', 'Egress Untagged'] }] })
    expect(said('link', [addr, vlans], 'interface', 'vlans', 'pvid')).toEqual([
      'br0 |  | null',
      'swp1 | 1 | 1',
    ])
  })

  it.each([
    ['a comma too few', '[{"ifname":"a"}{"ifname":"b"}]'],
    ['a comma too many', '[{"ifname":"a",},{"ifname":"b"},]'],
    ['a value that is missing', '[{"ifname":"a","mtu":,"group":nan},{"ifname":"b"}]'],
    ['an escape that JSON does not have', '[{"ifname":"a","ifalias":"\\x41"},{"ifname":"b"}]'],
    ['an object of something else', '[{"ifname":"a"},{"deleted":true},{"ifname":"b"}]'],
    ['a name that every object has', '[{"ifname":"a","__proto__":{"ifname":1}},{"ifname":"b"}]'],
  ])('is read with %s', (_, output) => {
    expect(said('link', [output, '[]'], 'interface')).toEqual(['a', 'b'])
  })

  it.each(['[{"ifname":"a"},{"ifname":"b"}', '[{"ifname":"a"', '[{"ifname":"a"},', '[{"ifname":"a'])(
    'is refused if it ends early: %s',
    (output) => {
      expect(() => rowsOf('link', [output, '[]'])).toThrow('no JSON but')
    },
  )
})

describe('links', () => {
  const rows = rowsOf('link', [inCase('39-link-guest-interfaces'), '[]'])
  const eno1 = rows.find((row) => row.interface === 'eno1')!
  const happening = (before: Row, after?: Row) =>
    findTable('link')!.toEvent!({ hostname: 'hv1', before, ...(after && { after }) })!

  it('39: that go with their guests are no trouble; one of hardware is', () => {
    const severities = rows.map((row) => [row.interface, happening(row).severity])
    expect(severities).toEqual([
      ['eni5f8a0c1d2e3', 'INFO'],
      ['eno1', 'WARNING'],
      ['fwpr101p0', 'INFO'],
      ['genev_sys_6081', 'INFO'],
      ['qvo12ab34cd-56', 'INFO'],
    ])
  })

  it('39: lose their carrier a moment before they go', () => {
    const severities = rows.map((row) => [row.interface, happening(row, { ...row, state: 'down' }).severity])
    expect(severities.filter(([, severity]) => severity !== 'INFO')).toEqual([['eno1', 'ERROR']])
  })

  it.each([
    ['tap101i0', 'tun'],
    ['vnet3', null],
    ['vif12.0', null],
    ['macvtap0', 'macvtap'],
    ['cali12345', 'veth'],
    ['lxc_health', 'veth'],
    ['ovn-k8s-mp0', 'openvswitch'],
    ['tunl0', 'ipip'],
    ['vmnet8', null],
    ['vboxnet0', null],
    ['azv1234', null],
    ['gke0123456789a', 'veth'],
    ['podman-x', 'veth'],
    ['ve-guest', 'veth'],
    ['h2eth3', 'veth'],
  ])('39: of guests by their name or kind: %s (%s)', (name, kind) => {
    expect(happening({ ...eno1, interface: name, kind }).severity).toBe('INFO')
  })

  it.each([
    ['eth0', null],
    ['eth0', 'veth'],
    ['swp1', 'veth'],
    ['swp1', 'tun'],
    ['enp3s0f1', null],
    ['ens3', null],
    ['enx020000000001', null],
    ['em1', null],
    ['Ethernet4', null],
    ['lan1', 'dsa'],
    ['team0', 'team'],
    ['bond0', 'bond'],
  ])('39: of hardware, or of a node that is a guest itself: %s (%s)', (name, kind) => {
    expect(happening({ ...eno1, interface: name, kind }).severity).toBe('WARNING')
  })
})

describe('ports', () => {
  const up = 'swp1/operstate:up\nswp1/carrier:1\nswp2/operstate:up\nswp2/carrier:1\n'
  const modules = (links: string, output: string) => said('port', [links, output], 'interface', 'module')

  it('40: with a link are not empty, whatever the module does not say', () => {
    expect(modules(up, inCase('40-ethtool-dac-eio.txt'))).toEqual(['swp1 | null', 'swp2 | null'])
    const [before] = rowsOf('port', [up, 'port swp1\n\tIdentifier : 0x11 (QSFP28)\n'])
    const [after] = rowsOf('port', [up, inCase('40-ethtool-dac-eio.txt')])
    const change = { hostname: 'leaf01', before: before!, after: after! }
    expect(findTable('port')!.toEvent!(change)).toBeUndefined()
  })

  it('40: without a link that do not answer are empty', () => {
    const down = up.replaceAll(':1', ':0').replaceAll(':up', ':down')
    expect(modules(down, inCase('40-ethtool-dac-eio.txt'))).toEqual(['swp1 | empty', 'swp2 | empty'])
  })

  it.each(['Connection timed out', 'Device or resource busy', 'Resource temporarily unavailable'])(
    '40: without a link that answer "%s" may be empty or not',
    (words) => {
      const output = `port swp1\nCannot get Module EEPROM data: ${words}\n`
      expect(modules('swp1/operstate:down\nswp1/carrier:0\n', output)).toEqual(['swp1 | null'])
    },
  )

  it('43: show the kind of a module whose name has parentheses in parentheses', () => {
    expect(modules('swp11/carrier:1\n', inCase('43-ethtool-qsfp-dd.txt'))).toEqual([
      'swp11 | QSFP-DD Double Density 8X Pluggable Transceiver',
    ])
  })
})

describe('services', () => {
  const statuses = (...outputs: string[]) => said('services', outputs, 'service', 'vrf', 'status')

  it('46: of FRR that run several times are not missed under the name of one', () => {
    const read = inCase('46-frr-ospf-instances.txt')
    const pids = 'pid ospfd-1 680\npid ospfd-2 681\n'
    const ok = ['watchfrr', 'zebra'].map((name) => `${name} | default | ok`)
    expect(statuses('', `${pids}${read}`)).toEqual([
      'ospfd-1 | default | ok',
      'ospfd-2 | default | ok',
      ...ok,
    ])
    expect(statuses('', `${pids}${read}ospfd_instances=1,2,3\n`)).toEqual([
      'ospfd-1 | default | ok',
      'ospfd-2 | default | ok',
      'ospfd-3 | default | error',
      ...ok,
    ])
  })

  it('46: of FRR with a pathspace are told apart by it', () => {
    const output = `pid ns1/bgpd 700\nsince /run/frr/ns1/bgpd.pid 1795459172\nns1/bgpd=yes\nns1/ospfd=yes\nbgpd=yes\n`
    expect(statuses('', output)).toEqual(['bgpd | default | error', 'bgpd | ns1 | ok', 'ospfd | ns1 | error'])
  })

  it('47: that a condition keeps from running are as they were configured', () => {
    const read = inCase('47-timesyncd-condition.txt')
    expect(statuses(read)).toEqual(['chrony | default | ok', 'systemd-timesyncd | default | ok'])
    expect(statuses(read.replace('ConditionResult=no', 'ConditionResult=yes'))).toContain(
      'systemd-timesyncd | default | error',
    )
  })

  it.each([
    ['that was never to start yet', 'ConditionResult=no\nConditionTimestampMonotonic=0', 'error'],
    ['whose condition was looked at', 'ConditionResult=no\nConditionTimestampMonotonic=8123456', 'ok'],
    ['whose assertion failed', 'ConditionResult=yes\nAssertResult=no', 'error'],
    ['that does its work and ends', 'Type=oneshot\nResult=success', 'ok'],
    ['that did its work badly', 'Type=oneshot\nResult=exit-code', 'error'],
    ['that others start', 'UnitFileState=static', 'ok'],
    ['that is enabled by another name', 'UnitFileState=indirect', 'ok'],
  ])('47: %s', (_, more, status) => {
    const given = 'Id=ptmd.service\nLoadState=loaded\nActiveState=inactive\nUnitFileState=enabled'
    expect(statuses(`${given}\n${more}\n`)).toEqual([`ptmd | default | ${status}`])
  })

  it('79: that were started before the clock was set run since they were started', () => {
    const boot = Date.UTC(2026, 10, 30) / 1000
    const unit =
      'Id=ssh.service\nLoadState=loaded\nActiveState=active\nActiveEnterTimestamp=Sat 2000-01-01 00:00:30 UTC\n' +
      'ActiveEnterTimestampMonotonic=12500000\n'
    const frr = `pid bgpd 700\nstart bgpd 1580\nBootTime=${boot}\nsince /run/frr/bgpd.pid 946684834\n`
    expect(said('services', [`BootTime=${boot}\n\n${unit}`, frr], 'service', 'since')).toEqual([
      `bgpd | ${boot + 15}`,
      `ssh | ${boot + 12}`,
    ])
  })
})

describe('sensors', () => {
  const states = (output: string) => said('sensors', [output], 'name', 'state', 'message')

  it('50: that report an alarm without saying which are not ok', () => {
    expect(states(inCase('50-hwmon-temp-alarm.txt'))).toEqual([
      'nvme-temp1 | bad | the sensor reports an alarm (crit 84.85 C)',
    ])
  })

  it.each([
    ['temp1_crit_alarm', 'crit'],
    ['temp1_emergency_alarm', 'crit'],
    ['temp1_max_alarm', 'high'],
    ['temp1_min_alarm', 'bad'],
    ['temp1_lcrit_alarm', 'bad'],
    ['temp1_alarm', 'bad'],
    ['temp1_fault', 'bad'],
    ['fan1_alarm', 'bad'],
    ['fan1_min_alarm', 'bad'],
    ['fan1_max_alarm', 'bad'],
    ['fan1_fault', 'bad'],
    ['in1_alarm', 'bad'],
    ['in1_crit_alarm', 'bad'],
    ['in2_lcrit_alarm', 'bad'],
    ['curr1_max_alarm', 'bad'],
    ['power1_alarm', 'bad'],
  ])('50: with %s are %s', (file, state) => {
    const values = ['temp1_input:20000', 'fan1_input:9000', 'in1_input:229000', 'in1_label:vin', `${file}:1`]
    const output = values.map((value) => `hwmon/hwmon0/${value}\n`).join('')
    const rows = rowsOf('sensors', [output])
    expect(rows.map((row) => row.state).filter((one) => one !== 'ok')).toEqual([state])
    const off = rowsOf('sensors', [output.replace(`${file}:1`, `${file}:0`)])
    expect(off.map((row) => row.state)).toEqual(['ok', 'ok', 'ok'])
  })

  it('50: that are switched off are not there', () => {
    expect(states('hwmon/hwmon0/temp2_enable:0\nhwmon/hwmon0/temp2_label:CPU\n')).toEqual([])
  })
})

describe('clocks', () => {
  const clock = (output: string) => said('ntp', [output], 'ntpSync', 'currentServer')[0]
  const head =
    'ntp\n     remote           refid      st t when poll reach   delay   offset  jitter\n' +
    '==============================================================================\n'

  it('52: follow a server with a long IPv6 address', () => {
    const wide = `${head}*2001:db8:149:a1::17\n                 .SHM.            1 u  316 1024  377   13.933   -1.412   3.140\n`
    expect(clock(wide)).toBe('yes | 2001:db8:149:a1::17')
    const one = wide.replace('::17\n                ', '::17')
    expect(clock(one)).toBe('yes | 2001:db8:149:a1::17')
  })

  it('52: show that an old ntpq has cut it', () => {
    expect(clock(inCase('52-ntpq-ipv6.txt'))).toBe('yes | 2001:db8:149:a1...')
  })

  const row = '1 u 316 1024  377   13.933   -1.412   3.140'
  it.each([
    ['a server', `*192.0.2.9 .GPS. ${row}`, 'yes | 192.0.2.9'],
    [
      'a server that has not answered for 8 polls',
      `*192.0.2.9 .GPS. 1 u 3h 1024 0 13.9 -1.4 3.1`,
      'no | null',
    ],
    ['itself', `*127.127.1.0 .LOCL. ${row}`, 'no | null'],
    ['itself, as ntpsec says', `*LOCAL(0) .LOCL. ${row}`, 'no | null'],
    ['a server that follows nothing', `*192.0.2.9 .INIT. 16 u - 64 1 0.0 0.0 0.0`, 'no | null'],
  ])('56: of ntpd that follow %s', (_, peer, right) => {
    expect(clock(`${head}${peer}\n`)).toBe(right)
  })

  const chrony = (age: number, interval: number) =>
    clock(
      `chrony\nC0000209,192.0.2.9,2,1795458792.5,0,0,0,0,0,0,0,0,${interval},Normal\nnow ${1795458792 + age}`,
    )
  it.each([
    [30, 64, 'yes'],
    [3500, 64, 'yes'],
    [3700, 64, 'no'],
    [3700, 1040.5, 'yes'],
    [3 * 86_400, 1040.5, 'no'],
    [-100, 64, 'yes'],
  ])('56: of chronyd that were set %i s ago, at intervals of %f s: %s', (age, interval, right) => {
    expect(chrony(age, interval)?.split(' ')[0]).toBe(right)
  })

  it.each([
    [60, '', 'yes'],
    [3 * 86_400, '', 'no'],
    [5 * 3600, 'PollIntervalMaxUSec=34min 8s', 'no'],
    [5 * 3600, 'PollIntervalMaxUSec=1h', 'yes'],
  ])('56: of timesyncd that were set %i s ago (%s): %s', (age, poll, right) => {
    const output = `timesyncd\nSynchronized ${inCase('56-timesyncd-stale.txt')}${poll}\nAge=${age}\n`
    expect(clock(output)?.split(' ')[0]).toBe(right)
  })
})
