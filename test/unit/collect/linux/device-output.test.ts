import { describe, expect, it } from 'vitest'
import { JsonArrayStream } from '../../../../src/collect/linux/core/json-stream.ts'
import { trackSkippedEntries } from '../../../../src/collect/linux/core/skipped-entries.ts'
import { linuxTables } from '../../../../src/collect/linux/index.ts'
import type { NetlinkSource } from '../../../../src/tables/core/source-definitions.ts'
import { getLinuxTable } from '../../../support/tables/fixtures.ts'
import {
  getFixtureOutputs,
  parseFixtureRows,
  readFixtureSections,
  screenFixtureFiles,
} from '../../tables/shown.ts'

/** All inputs are synthetic, in the formats of the tools. */
type Outputs = readonly (string | undefined)[]
const json = JSON.stringify
const parseFields = (name: string, outputs: Outputs, ...fields: string[]) =>
  getLinuxTable(name)
    .parse(outputs)
    .map((row) => fields.map((field) => String(row[field])).join(' | '))
const chip = (name: string, files: string) =>
  [`name:${name}`, ...files.split(' ')].map((line) => `hwmon/hwmon0/${line}\n`).join('')

describe('values that mean unknown', () => {
  it.each([-1, 0, 65535, 4294967295])('speed %i', (speed) => {
    expect(parseFields('port', [`swp1/carrier:1\nswp1/speed:${speed}\n`], 'speed')).toEqual(['null'])
  })

  it('a module with a blank EEPROM', () => {
    const module =
      'port swp1\n\tIdentifier : 0x00 (no module present)\n\tConnector : 0x00 (unknown)\n\tVendor SN : ______\n'
    expect(parseFields('port', ['swp1/carrier:1\n', module], 'module', 'connector', 'serial')).toEqual([
      'null | null | null',
    ])
  })

  it.each([
    ...[-273150, -128000, 127000, 127500, 255000, 3892313987].map((value) => [
      'it8728',
      `temp1_input:${value} temp1_max:80000`,
      'absent | the sensor has no valid reading',
    ]),
    ...[-273150, 0, 127000, 255000, 65261850].map((value) => [
      'it8728',
      `temp1_input:40000 temp1_max:${value}`,
      'ok | null',
    ]),
    ['coretemp', 'temp1_input:127000 temp1_crit:100000', 'crit | crit 100 C'],
    ['nct6776', 'temp1_input:40000 temp1_max:0 temp1_alarm:1', 'ok | null'],
    [
      'nct6776',
      'temp1_input:40000 temp1_max:80000 temp1_alarm:1',
      'bad | the sensor reports an alarm (max 80 C)',
    ],
    ['it8728', 'fan1_input:65535', 'absent | the fan has no valid reading'],
    ['it8728', 'fan1_input:65535 fan1_alarm:1', 'bad | null'],
    ...[-1, 0, 65535].map((value) => ['it8728', `fan1_input:900 fan1_min:${value}`, 'ok | null']),
  ])('%s with %s', (name, files, expected) => {
    expect(parseFields('sensors', [chip(name, files)], 'state', 'message')).toEqual([expected])
  })

  it.each([
    'To Be Filled By O.E.M.',
    'Default string',
    '0123456789',
    'Chassis Serial Number',
    'FFFFFFFF',
    'OEM',
  ])('the serial number %s', (serial) => {
    const output = `dmi sys_vendor:Example\ndmi product_serial:${serial}\n`
    expect(parseFields('board', [output], 'vendor', 'serialNo')).toEqual(['Example | null'])
  })

  it('AS 0', () => {
    const summary = {
      default: { ipv4Unicast: { as: 65001, peers: { swp1: { remoteAs: 0, state: 'Idle' } } } },
    }
    expect(parseFields('bgp', [json(summary)], 'asn', 'peerAsn')).toEqual(['65001 | null'])
  })

  it('router ID 0.0.0.0', () => {
    const output = json({ default: { interfaces: { swp1: { ospfEnabled: true, routerId: '0.0.0.0' } } } })
    expect(parseFields('ospf', [output], 'routerId')).toEqual(['null'])
  })

  it('an all-zero MAC address', () => {
    const address = '00:00:00:00:00:00'
    const links = json([{ ifname: 'br0', link_type: 'ether', address }])
    expect(parseFields('link', [links], 'macAddress')).toEqual(['null'])
    const neighbors = json([{ dst: '192.0.2.1', dev: 'br0', lladdr: address, state: ['STALE'] }])
    expect(parseFields('neighbor', [neighbors, links])).toEqual([])
  })

  it.each(['0.0.0.0', '::'])('the local address %s of a BFD session', (local) => {
    const output = json([{ peer: '192.0.2.1', local, status: 'down' }])
    expect(parseFields('bfd', [output], 'peer', 'localAddress')).toEqual(['192.0.2.1 | null'])
  })

  it('the unset addresses of clagd', () => {
    const status = { sysMac: '44:38:39:ff:00:01', peerIp: '0.0.0.0', backupIp: '0.0.0.0', vxlanAnycast: '' }
    expect(
      parseFields('clag', [json({ status })], 'peer', 'peerIp', 'backup', 'backupIp', 'anycastIp'),
    ).toEqual(['null | null | null | null | null'])
  })

  it('an all-zero bridge ID', () => {
    const links = json([{ ifname: 'br0', linkinfo: { info_kind: 'bridge', info_data: { stp_state: 2 } } }])
    const trees = json([
      { bridge: 'br0', 'bridge-id': '0.000.02:00:00:00:00:01', 'designated-root': '0.000.00:00:00:00:00:00' },
    ])
    expect(parseFields('stp', [links, trees], 'bridgeId', 'rootId')).toEqual([
      '0000.02:00:00:00:00:01 | null',
    ])
  })

  it('the unset addresses of a VTEP', () => {
    const info_data = { id: 10, local: '0.0.0.0', remote: 'any' }
    const links = json([{ ifname: 'vni10', linkinfo: { info_kind: 'vxlan', info_data } }])
    expect(getLinuxTable('vxlan').parse([links])).toMatchObject([
      { vni: 10, vtepIp: null, replicationList: [] },
    ])
  })

  it('takes the flood list from the FDB, and from the device only without the bridge program', () => {
    const linkinfo = { info_kind: 'vxlan', info_data: { id: 10, remote: '10.0.0.2' } }
    const parseWith = (flooding: string) =>
      getLinuxTable('vxlan').parse([json([{ ifname: 'vni10', linkinfo }]), undefined, undefined, flooding])[0]
        .replicationList
    const entry = '00:00:00:00:00:00 dev vni10 dst 10.0.0.2 self permanent'
    expect(['', 'listed\n', `listed\n${entry}\n`].map(parseWith)).toEqual([['10.0.0.2'], [], ['10.0.0.2']])
  })

  it('the unset limits of smonctl', () => {
    const sensors = json([
      { name: 'Temp1', type: 'temp', state: 'OK', max: 85, crit: 65261.85 },
      { name: 'Fan1', type: 'fan', state: 'OK', min: 2500, max: 65535 },
    ])
    expect(parseFields('sensors', ['', sensors], 'message')).toEqual(['min 2500 RPM', 'max 85 C'])
  })

  it('stratum 16 from timesyncd', () => {
    const output = 'timesyncd\nSynchronized ServerAddress=192.0.2.1\nNTPMessage={ Stratum=16 }\nAge=1\n'
    expect(parseFields('ntp', [output], 'ntpSync', 'stratum')).toEqual(['no | null'])
  })
})

describe('the device of a sensor', () => {
  it.each([
    ['tps53679', 'in1_label:vin in1_input:0', ['regulator | ok']],
    ['tps53679', 'in1_label:vin in1_input:0 in1_lcrit_alarm:1', ['regulator | bad']],
    ['tps53679', 'in1_label:vin', ['regulator | absent']],
    ['xdpe12284', 'in1_label:vin1 in1_input:12000 curr3_crit_alarm:1', ['regulator | bad']],
    ['ina219', 'in1_input:12000', []],
    ['mp2975', 'in1_label:vin in1_input:12000', ['regulator | ok']],
    ['pmbus', 'in1_label:vin in1_input:12000', ['regulator | ok']],
    ['pmbus', 'in1_label:vin in1_input:230000', ['psu | ok']],
    ['pmbus', 'in1_label:vin in1_input:0', ['psu | bad']],
    ['pmbus', 'in1_label:vin in1_input:48000', ['psu | ok']],
    ['pmbus', 'in1_label:vin', ['psu | absent']],
    ['pmbus', 'in1_label:vin in1_input:1250', ['psu | bad']],
    ['pmbus', 'in1_label:vin in1_input:21000 in1_lcrit_alarm:1', ['psu | bad']],
    ['pmbus', 'in1_label:vin in1_input:21000 in1_min:85000 in1_alarm:1', ['psu | bad']],
    ['pmbus', 'in1_label:vin in1_input:12000 in1_min:10000 in1_min_alarm:0', ['regulator | ok']],
    ['ym2651', 'in1_input:0', ['psu | bad']],
    ['mlxsw', 'temp2_input:0 temp2_crit:0 temp2_emergency:0', []],
  ])('%s with %s', (name, files, expected) => {
    expect(parseFields('sensors', [chip(name, files)], 'type', 'state')).toEqual(expected)
  })
})

describe('one bad entry', () => {
  const neighbor = (name: string, peer: string) => ({ name, chassis: [{ name: [{ value: peer }] }] })
  const lldp = (...list: object[]) => json({ lldp: [{ interface: list }] }, null, 2)
  const link = (bad: string) =>
    `[{"ifindex":1,"ifname":"a"},{"ifindex":2,${bad}},{"ifindex":3,"ifname":"c"}]\n`

  it.each<[string, string, string, string[]]>([
    ['link', link('"ifname":"b","linkinfo":{erspan_dir ingress }'), 'interface', ['a', 'c']],
    ['link', link('"ifname":"b","ifalias":"19" rack"'), 'interface', ['a', 'c']],
    ['link', link('"ifname":"b","flags":["UP"'), 'interface', ['a', 'c']],
    ['link', link('"mtu":1500'), 'interface', ['a', 'c']],
    [
      'lldp',
      lldp(neighbor('a', 'BAD'), neighbor('b', 'spine01')).replace('BAD', '19" rack'),
      'interface',
      ['b'],
    ],
    ['lldp', lldp(neighbor('a', ''), neighbor('b', 'spine01')), 'interface', ['b']],
    ['bfd', json([{ status: 'down' }, { peer: '192.0.2.1' }]), 'peer', ['192.0.2.1']],
    ['sensors', chip('lm75', 'temp1_label:a\nb temp1_input:30000'), 'name', ['lm75-temp1']],
    [
      'containerd',
      '# bad\nnoise\n# k8s.io\nCONTAINER IMAGE RUNTIME\nweb nginx runc\nTASK PID STATUS\nweb 7 RUNNING\n',
      'name',
      ['web'],
    ],
    ['port', 'swp1/carrier:1\nnoise\n', 'interface', ['swp1']],
    [
      'services',
      'Id=frr.service\n\nId=ssh.service\nLoadState=loaded\nActiveState=active\n',
      'service',
      ['ssh'],
    ],
  ])('is skipped and reported: %s %#', (table, output, field, expected) => {
    const skipped = new Set<string>()
    expect(trackSkippedEntries(skipped, () => parseFields(table, [output], field))).toEqual(expected)
    expect(skipped.size).toBe(1)
  })

  it('does not make truncated LLDP output acceptable', () => {
    const output = lldp(neighbor('a', 'spine01'), neighbor('b', 'spine02'))
    expect(() => parseFields('lldp', [output.slice(0, -60)])).toThrow('expected JSON')
  })

  it.each(['"dst":"b" oops', '"dst":"b","dev":"x"y"'])('is skipped in a stream: %s', (bad) => {
    const stream = new JsonArrayStream(getLinuxTable('route').sources[0] as NetlinkSource)
    const items = [...`[{"dst":"a"},{${bad}},{"dst":"c"}]\n`].flatMap((char) =>
      stream.push(Buffer.from(char)),
    )
    expect([...items, ...stream.end()].map(({ dst }) => dst)).toEqual(['a', 'c'])
  })

  it('is never reported for the output of a healthy node', () => {
    const skipped = new Set<string>()
    // The smonctl fixture has an entry without a name on purpose.
    for (const file of screenFixtureFiles.filter((name) => !name.endsWith('smonctl.txt'))) {
      const outputs = getFixtureOutputs(readFixtureSections(file))
      for (const table of linuxTables) trackSkippedEntries(skipped, () => parseFixtureRows(table, outputs))
    }
    expect([...skipped]).toEqual([])
  })
})

describe('routing tables', () => {
  const vrfs = json(
    Object.entries({ red: 1001, blue: 1002 }).map(([ifname, table]) => ({
      ifname,
      linkinfo: { info_kind: 'vrf', info_data: { table } },
    })),
  )

  it.each([
    ['tenant-red', '1001 tenant-red # comment', 'red', 'red'],
    ['tenant-red', '\t0x3e9\ttenant-red', 'red', 'red'],
    ['blue', '1001 blue\n1002 red', 'red', 'red'],
    ['red', '100 red\n1001 red', 'red', 'red'],
    ['red', '100 red', 'table-100', '100'],
    ['red', '', 'red', 'red'],
    ['1002', '', 'blue', '1002'],
    ['isp', '200 isp\n#1001 isp', 'table-isp', 'isp'],
    ['global', '254 global', 'default', 'main'],
  ])('maps table %s with the names %j', (table, names, vrf, lookup) => {
    const routes = json([{ dst: 'default', dev: 'swp3', table }])
    expect(parseFields('route', [routes, '[]', vrfs, '', names], 'vrf')).toEqual([vrf])
    const rules = json([{ src: 'all', table }])
    expect(parseFields('rule', [rules, '[]', vrfs, names], 'action')).toEqual([`lookup ${lookup}`])
  })
})

describe('a tool with nothing to show', () => {
  it.each(["No association ID's returned", 'server=localhost No association IDs returned'])('%s', (text) => {
    expect(parseFields('ntp', [`ntp\n${text}\n`], 'ntpSync')).toEqual(['no'])
  })

  it.each([
    ['bgp', '% BGP instance not found\n'],
    ['bgp-details', '% No BGP process is configured\n'],
    ['ospf', '% OSPF instance not found\n'],
    ['ospf', '% OSPF is not enabled in vrf default\n'],
    ['lldp', '{}\n'],
    ['docker-container', 'null\n'],
    ['docker-service', 'null\n'],
  ])('%s: %j', (table, output) => {
    expect(parseFields(table, [output])).toEqual([])
  })

  it('is not confused with a failure', () => {
    expect(() => parseFields('bgp', ['% Command failed: out of memory\n'])).toThrow('expected JSON')
  })
})
