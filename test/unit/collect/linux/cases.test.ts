import { describe, expect, it } from 'vitest'
import { JsonArrayStream } from '../../../../src/collect/linux/core/json-stream.ts'
import type { NetlinkSource } from '../../../../src/tables/core/source-definitions.ts'
import type { Row } from '../../../../src/tables/core/table.ts'
import { captured, caseFixture, getLinuxTable, renderRows } from '../../../support/tables/fixtures.ts'

/**
 * Inputs modeled on public bug reports, covering tool versions and systems that the captured fixtures lack.
 * The number in a title identifies the fixture in test/fixtures/cases.
 */
const parseRows = (name: string, outputs: readonly (string | undefined)[]) =>
  getLinuxTable(name).parse(outputs)
const parseFields = (name: string, outputs: readonly (string | undefined)[], ...fields: string[]) =>
  parseRows(name, outputs).map((row) => fields.map((field) => String(row[field])).join(' | '))
const interfaces = captured('addr')

describe('BGP sessions', () => {
  const sessions = (output: string) => parseFields('bgp', [output], 'vrf', 'peerName', 'asn', 'state')
  const prefixes = (output: string) => parseFields('bgp-prefixes', [output], 'vrf', 'peerName', 'pfxRx')

  it('parses an instance with only VPN address families alongside a normal VRF', () => {
    expect(sessions(caseFixture('01-bgp-vpn-only'))).toEqual([
      'default | 192.0.2.101 | 65000 | established',
      'default | 2001:db8::101 | 65000 | established',
      'red | 198.51.100.254 | 65000 | established',
    ])
  })

  it.each([
    ...['ipv4Unicast', 'ipv4Multicast', 'ipv4LabeledUnicast', 'ipv4Vpn', 'ipv4Encap', 'ipv4Flowspec'],
    ...['ipv6Unicast', 'ipv6Multicast', 'ipv6LabeledUnicast', 'ipv6Vpn', 'ipv6Encap', 'ipv6Flowspec'],
    ...['l2VpnEvpn', 'bgpLsUnicast', 'oneThatDoesNotExistYet'],
  ])('parses address family %s', (family) => {
    const output = caseFixture('01-bgp-vpn-only').replace('ipv6Vpn', 'other').replace('ipv4Vpn', family)
    expect(sessions(output)).toContain('default | 192.0.2.101 | 65000 | established')
  })

  it('throws only if no VRF has an address family', () => {
    const nonsense = '"blue": {"warning": "no such thing"}'
    expect(sessions(caseFixture('01-bgp-vpn-only').replace('{', `{${nonsense},`))).toHaveLength(3)
    expect(() => sessions(`{${nonsense}}`)).toThrow('VRF "blue" has no address families')
  })

  it('falls back to the instance AS number on FRR 7.5', () => {
    expect(sessions(caseFixture('03-bgp-frr75-no-localas'))).toEqual([
      'default | 192.0.2.1 | 65002 | established',
    ])
  })

  it('reads the FRR 6 prefix count field', () => {
    expect(prefixes(caseFixture('04-bgp-frr6-prefixreceivedcount'))).toEqual(['default | swp51 | 7/-/-'])
  })

  it('parses dotted AS numbers', () => {
    const output = caseFixture('03-bgp-frr75-no-localas').replace('"as":65002', '"as":"1.10"')
    expect(sessions(output)).toEqual(['default | 192.0.2.1 | 65546 | established'])
  })

  it('keeps pathspace sessions separate from host sessions with the same name', () => {
    const own = caseFixture('03-bgp-frr75-no-localas').replace('"Established"', '"Active"')
    expect(sessions(`${own}\npathspace ns1\n${caseFixture('12-bgp-pathspace')}`)).toEqual([
      'default | 192.0.2.1 | 65002 | failed',
      'ns1 | 192.0.2.1 | 65002 | established',
    ])
  })
})

describe('LLDP neighbors', () => {
  const neighbors = (output: string) =>
    parseFields('lldp', [output], 'interface', 'peerHostname', 'peerInterface')

  it('prefers a locally assigned port ID to the description', () => {
    expect(neighbors(caseFixture('13-lldp-sonic-local-portid'))).toEqual([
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
  ])('parses the plain json format of an old lldpcli: %s', (_, lldpInterfaces, rows) => {
    expect(neighbors(JSON.stringify({ lldp: { interface: lldpInterfaces } }))).toEqual(rows)
  })

  it('returns no rows for empty plain json', () => {
    expect(neighbors('{\n  "lldp": {\n  }\n}')).toEqual([])
  })
})

describe('iproute2 output', () => {
  it('parses a route type without a key (before iproute2 5.0)', () => {
    const output = caseFixture('23-route-type-without-key.txt')
    expect(parseFields('route', [output, '[]', interfaces], 'prefix', 'type', 'nexthops')).toEqual([
      '0.0.0.0/0 | unicast | 192.0.2.1: eth0',
      '192.0.2.78/32 | local | eth0',
    ])
  })

  it('parses a control character in an interface name in every table', () => {
    const output = caseFixture('25-addr-control-character.txt')
    expect(output).toContain('\x01')
    expect(parseFields('link', [output, '[]'], 'interface', 'state')).toEqual([
      'ifb-pp\x01 | up',
      'lo | up',
      'swp1 | up',
    ])
    expect(parseFields('address', [output], 'address', 'interface')).toEqual(['192.0.2.1/31 | swp1'])
    const neigh = `[{"dst":"192.0.2.9","dev":"ifb-pp\x01","lladdr":"02:00:00:00:00:09","state":["STALE"]}]`
    expect(parseRows('neighbor', [neigh, output])).toHaveLength(1)
    const route = `[{"type":"unicast","dst":"198.51.100.0/24","dev":"ifb-pp\x01","flags":[]}]`
    expect(parseRows('route', [route, '[]', output])).toHaveLength(1)
    const fdb = `[{"mac":"02:00:00:00:00:09","ifname":"ifb-pp\x01","master":"br0","flags":[],"state":""}]`
    expect(parseRows('mac', [fdb, output])).toHaveLength(1)
    expect(renderRows(getLinuxTable('link').shows[0]!, parseRows('link', [output, '[]']))).toHaveLength(3)
  })

  it('parses a duplicate dst key in encapsulated routes (before iproute2 6.3)', () => {
    const output = caseFixture('27-route-encap-dst')
    expect(parseFields('route', [output, '[]', interfaces], 'prefix', 'nexthops')).toEqual([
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
    ['listed by ip', nexthops, '192.0.2.6: swp2 (weight 2)'],
    ['known only from the routes', '', 'nexthop 31 (weight 2)'],
    ['when ip lacks the command', undefined, 'nexthop 31 (weight 2)'],
  ])('resolves nexthop objects %s', (_, listed, second) => {
    const outputs = [caseFixture('28-route-nexthop-objects'), '[]', interfaces, listed]
    expect(renderRows(getLinuxTable('route').shows[0]!, parseRows('route', outputs))).toEqual([
      `no | default | 198.51.100.0/26 | 192.0.2.2: swp1, ${second}`,
      'no | default | 198.51.100.128/26 | 192.0.2.2: swp1',
      'no | default | 198.51.100.64/26 | Blackhole (metric 20)',
    ])
  })

  it('streams a full routing table in arbitrary chunks', () => {
    const line = caseFixture('31-route-full-table-line').trim()
    const stream = new JsonArrayStream(getLinuxTable('route').sources[0] as NetlinkSource)
    const items = [...`[${line},\n${line}]`].flatMap((char) => stream.push(Buffer.from(char)))
    stream.end()
    expect(items).toEqual([JSON.parse(line), JSON.parse(line)])
    expect(parseFields('route', [`[${line}]`, '[]', interfaces], 'prefix', 'nexthops')).toEqual([
      '198.51.100.0/24 | 192.0.2.2: swp1',
    ])
  })

  it('skips neighbors whose link-layer address is not a MAC address', () => {
    expect(parseFields('neighbor', [caseFixture('32-neigh-nhrp'), interfaces], 'ipAddress')).toEqual([
      '192.0.2.2',
    ])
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
    ['per VLAN', tunnels({ vlan: 10, tunid: 1010 }, { vlan: 20, tunid: 1020 }), each],
    ['as a range', tunnels({ vlan: 1, vlanEnd: 99, tunid: 1001, tunidEnd: 1099 }), each],
    ['crosswise', tunnels({ vlan: 20, tunid: 1010 }, { vlan: 10, tunid: 1020 }), crossed],
    ['only by the numbering convention', '[]', each],
  ])('maps VTEPs to VLANs on a single VXLAN device, with a VLAN map given %s', (_, output, rows) => {
    const outputs = [caseFixture('36-fdb-single-vxlan-device'), vxlan48, output]
    expect(parseFields('mac', outputs, 'vlan', 'vtep', 'remote')).toEqual(rows)
  })

  const unknown = ['10 | null', '20 | null', 'null | 203.0.113.1 203.0.113.2']
  it.each([
    ['the kernel maps other VNIs', '1020', tunnels({ vlan: 7, tunid: 1007 })],
    ['two VNIs end in the same number', '2010', '[]'],
    ['a VNI does not end in a VLAN ID', '1033', '[]'],
  ])('leaves the VLAN of a VTEP null if %s', (_, second, output) => {
    const fdb = caseFixture('36-fdb-single-vxlan-device').replaceAll('1020', second)
    expect(parseFields('mac', [fdb, vxlan48, output], 'vlan', 'vtep')).toEqual(unknown)
  })

  it('omits MAC address VLANs on a bridge without VLAN filtering', () => {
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
    const seen = (filtering: number) => parseFields('mac', [fdb, bridge(filtering), ''], 'macAddress', 'vlan')
    expect(seen(0)).toEqual(['02:00:00:00:40:04 | null', '02:00:00:00:40:05 | null'])
    expect(seen(1)).toEqual(['02:00:00:00:40:04 | 1', '02:00:00:00:40:05 | null'])
  })

  it('parses VLANs keyed by port (before iproute2 4.20)', () => {
    const addr = JSON.stringify([
      { ifname: 'br0', linkinfo: { info_kind: 'bridge', info_data: { vlan_filtering: 1 } } },
      { ifname: 'swp1', link_type: 'ether', master: 'br0' },
    ])
    const vlans = JSON.stringify({ swp1: [{ vlan: 1, flags: ['PVID', 'Egress Untagged'] }] })
    expect(parseFields('link', [addr, vlans], 'interface', 'vlans', 'pvid')).toEqual([
      'br0 |  | null',
      'swp1 | 1 | 1',
    ])
  })

  it.each([
    ['a missing comma', '[{"ifname":"a"}{"ifname":"b"}]'],
    ['an extra comma', '[{"ifname":"a",},{"ifname":"b"},]'],
    ['a missing value', '[{"ifname":"a","mtu":,"group":nan},{"ifname":"b"}]'],
    ['a non-JSON escape', '[{"ifname":"a","ifalias":"\\x41"},{"ifname":"b"}]'],
    ['an unrelated object', '[{"ifname":"a"},{"deleted":true},{"ifname":"b"}]'],
    ['a __proto__ key', '[{"ifname":"a","__proto__":{"ifname":1}},{"ifname":"b"}]'],
  ])('tolerates %s', (_, output) => {
    expect(parseFields('link', [output, '[]'], 'interface')).toEqual(['a', 'b'])
  })

  it.each(['[{"ifname":"a"},{"ifname":"b"}', '[{"ifname":"a"', '[{"ifname":"a"},', '[{"ifname":"a'])(
    'rejects truncated output: %s',
    (output) => {
      expect(() => parseRows('link', [output, '[]'])).toThrow('expected JSON, got')
    },
  )
})

describe('link events', () => {
  const rows = parseRows('link', [caseFixture('39-link-guest-interfaces'), '[]'])
  const eno1 = rows.find((row) => row.interface === 'eno1')!
  const toEvent = (before: Row, after?: Row) =>
    getLinuxTable('link').toEvent!({ hostname: 'hv1', before, ...(after && { after }) })!

  it('reports a removed guest interface as INFO and removed hardware as WARNING', () => {
    const severities = rows.map((row) => [row.interface, toEvent(row).severity])
    expect(severities).toEqual([
      ['eni5f8a0c1d2e3', 'INFO'],
      ['eno1', 'WARNING'],
      ['fwpr101p0', 'INFO'],
      ['genev_sys_6081', 'INFO'],
      ['qvo12ab34cd-56', 'INFO'],
    ])
  })

  it('reports carrier loss on a guest interface as INFO', () => {
    const severities = rows.map((row) => [row.interface, toEvent(row, { ...row, state: 'down' }).severity])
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
  ])('recognizes guest interface %s (%s)', (name, kind) => {
    expect(toEvent({ ...eno1, interface: name, kind }).severity).toBe('INFO')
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
  ])('recognizes physical port %s (%s)', (name, kind) => {
    expect(toEvent({ ...eno1, interface: name, kind }).severity).toBe('WARNING')
  })
})

describe('ports', () => {
  const up = 'swp1/operstate:up\nswp1/carrier:1\nswp2/operstate:up\nswp2/carrier:1\n'
  const modules = (links: string, output: string) =>
    parseFields('port', [links, output], 'interface', 'module')

  it('never reports a port with carrier as empty', () => {
    expect(modules(up, caseFixture('40-ethtool-dac-eio.txt'))).toEqual(['swp1 | null', 'swp2 | null'])
    const [before] = parseRows('port', [up, 'port swp1\n\tIdentifier : 0x11 (QSFP28)\n'])
    const [after] = parseRows('port', [up, caseFixture('40-ethtool-dac-eio.txt')])
    const change = { hostname: 'leaf01', before: before!, after: after! }
    expect(getLinuxTable('port').toEvent!(change)).toBeUndefined()
  })

  it('reports an unresponsive cage without carrier as empty', () => {
    const down = up.replaceAll(':1', ':0').replaceAll(':up', ':down')
    expect(modules(down, caseFixture('40-ethtool-dac-eio.txt'))).toEqual(['swp1 | empty', 'swp2 | empty'])
  })

  it.each(['Connection timed out', 'Device or resource busy', 'Resource temporarily unavailable'])(
    'leaves the module unknown on error "%s"',
    (errorText) => {
      const output = `port swp1\nCannot get Module EEPROM data: ${errorText}\n`
      expect(modules('swp1/operstate:down\nswp1/carrier:0\n', output)).toEqual(['swp1 | null'])
    },
  )

  it('parses a module identifier with nested parentheses', () => {
    expect(modules('swp11/carrier:1\n', caseFixture('43-ethtool-qsfp-dd.txt'))).toEqual([
      'swp11 | QSFP-DD Double Density 8X Pluggable Transceiver',
    ])
  })
})

describe('services', () => {
  const statuses = (...outputs: string[]) => parseFields('services', outputs, 'service', 'vrf', 'status')

  it('lists each instance of an FRR daemon', () => {
    const read = caseFixture('46-frr-ospf-instances.txt')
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

  it('distinguishes FRR daemons by pathspace', () => {
    const output = `pid ns1/bgpd 700\nsince /run/frr/ns1/bgpd.pid 1795459172\nns1/bgpd=yes\nns1/ospfd=yes\nbgpd=yes\n`
    expect(statuses('', output)).toEqual(['bgpd | default | error', 'bgpd | ns1 | ok', 'ospfd | ns1 | error'])
  })

  it('reports a unit skipped by a condition as ok', () => {
    const read = caseFixture('47-timesyncd-condition.txt')
    expect(statuses(read)).toEqual(['chrony | default | ok', 'systemd-timesyncd | default | ok'])
    expect(statuses(read.replace('ConditionResult=no', 'ConditionResult=yes'))).toContain(
      'systemd-timesyncd | default | error',
    )
  })

  it.each([
    ['that was never started', 'ConditionResult=no\nConditionTimestampMonotonic=0', 'error'],
    ['whose condition failed', 'ConditionResult=no\nConditionTimestampMonotonic=8123456', 'ok'],
    ['whose assertion failed', 'ConditionResult=yes\nAssertResult=no', 'error'],
    ['that is a finished oneshot', 'Type=oneshot\nResult=success', 'ok'],
    ['that is a failed oneshot', 'Type=oneshot\nResult=exit-code', 'error'],
    ['that is static', 'UnitFileState=static', 'ok'],
    ['that is enabled indirectly', 'UnitFileState=indirect', 'ok'],
  ])('derives the status of an inactive unit %s', (_, overrides, status) => {
    const base = 'Id=ptmd.service\nLoadState=loaded\nActiveState=inactive\nUnitFileState=enabled'
    expect(statuses(`${base}\n${overrides}\n`)).toEqual([`ptmd | default | ${status}`])
  })

  it('corrects start times recorded before the clock was set', () => {
    const boot = Date.UTC(2026, 10, 30) / 1000
    const unit =
      'Id=ssh.service\nLoadState=loaded\nActiveState=active\nActiveEnterTimestamp=Sat 2000-01-01 00:00:30 UTC\n' +
      'ActiveEnterTimestampMonotonic=12500000\n'
    const frr = `pid bgpd 700\nstart bgpd 1580\nBootTime=${boot}\nsince /run/frr/bgpd.pid 946684834\n`
    expect(parseFields('services', [`BootTime=${boot}\n\n${unit}`, frr], 'service', 'since')).toEqual([
      `bgpd | ${boot + 15}`,
      `ssh | ${boot + 12}`,
    ])
  })
})

describe('sensors', () => {
  const states = (output: string) => parseFields('sensors', [output], 'name', 'state', 'message')

  it('reports a generic alarm as bad', () => {
    expect(states(caseFixture('50-hwmon-temp-alarm.txt'))).toEqual([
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
  ])('maps %s to state %s', (file, state) => {
    const values = ['temp1_input:20000', 'fan1_input:9000', 'in1_input:229000', 'in1_label:vin', `${file}:1`]
    const output = values.map((value) => `hwmon/hwmon0/${value}\n`).join('')
    const rows = parseRows('sensors', [output])
    expect(rows.map((row) => row.state).filter((entry) => entry !== 'ok')).toEqual([state])
    const off = parseRows('sensors', [output.replace(`${file}:1`, `${file}:0`)])
    expect(off.map((row) => row.state)).toEqual(['ok', 'ok', 'ok'])
  })

  it('skips disabled sensors', () => {
    expect(states('hwmon/hwmon0/temp2_enable:0\nhwmon/hwmon0/temp2_label:CPU\n')).toEqual([])
  })
})

describe('NTP', () => {
  const clock = (output: string) => parseFields('ntp', [output], 'ntpSync', 'currentServer')[0]
  const head =
    'ntp\n     remote           refid      st t when poll reach   delay   offset  jitter\n' +
    '==============================================================================\n'

  it('parses a long IPv6 server address', () => {
    const wide = `${head}*2001:db8:149:a1::17\n                 .SHM.            1 u  316 1024  377   13.933   -1.412   3.140\n`
    expect(clock(wide)).toBe('yes | 2001:db8:149:a1::17')
    const entry = wide.replace('::17\n                ', '::17')
    expect(clock(entry)).toBe('yes | 2001:db8:149:a1::17')
  })

  it('marks an address truncated by an old ntpq', () => {
    expect(clock(caseFixture('52-ntpq-ipv6.txt'))).toBe('yes | 2001:db8:149:a1...')
  })

  const row = '1 u 316 1024  377   13.933   -1.412   3.140'
  it.each([
    ['a server', `*192.0.2.9 .GPS. ${row}`, 'yes | 192.0.2.9'],
    ['a server that missed 8 polls', `*192.0.2.9 .GPS. 1 u 3h 1024 0 13.9 -1.4 3.1`, 'no | null'],
    ['the local clock', `*127.127.1.0 .LOCL. ${row}`, 'no | null'],
    ['the local clock (ntpsec)', `*LOCAL(0) .LOCL. ${row}`, 'no | null'],
    ['an unsynchronized server', `*192.0.2.9 .INIT. 16 u - 64 1 0.0 0.0 0.0`, 'no | null'],
  ])('derives the sync state of ntpd using %s', (_, peer, expected) => {
    expect(clock(`${head}${peer}\n`)).toBe(expected)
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
  ])('chronyd updated %i s ago with interval %f s is in sync: %s', (age, interval, expected) => {
    expect(chrony(age, interval)?.split(' ')[0]).toBe(expected)
  })

  it.each([
    [60, '', 'yes'],
    [3 * 86_400, '', 'no'],
    [5 * 3600, 'PollIntervalMaxUSec=34min 8s', 'no'],
    [5 * 3600, 'PollIntervalMaxUSec=1h', 'yes'],
  ])('timesyncd updated %i s ago (%s) is in sync: %s', (age, poll, expected) => {
    const output = `timesyncd\nSynchronized ${caseFixture('56-timesyncd-stale.txt')}${poll}\nAge=${age}\n`
    expect(clock(output)?.split(' ')[0]).toBe(expected)
  })
})
