import { describe, expect, it } from 'vitest'
import type { Row, StoredRow } from '../../../src/tables/core/table.ts'
import { linkTable } from '../../../src/tables/link/link.ts'
import { agent, FakeReader, HOUR, NOW, SECOND, show, stored } from '../../support/query/fake-reader.ts'

const MINUTE = 60 * SECOND
const silent = { seen: NOW - 10 * MINUTE }

async function check(reader: FakeReader, name: string, args = {}, hostname?: string) {
  const request = { question: `check-${name}`, args, ...(hostname === undefined ? {} : { hostname }) }
  const { body, exit = 0, warnings } = await show(request, reader, NOW)
  // Drop the trailing table of tests, which test-and-host-selection.test.ts covers.
  const [found = ''] = body.split('\nTest  ')
  return { lines: found.split('\n'), exit, notes: warnings }
}
const json = async (reader: FakeReader, name: string) =>
  JSON.parse((await check(reader, name, { json: true })).lines.join('\n'))

const session = (hostname: string, peerName: string, state = 'established', vrf = 'default') =>
  stored(hostname, { vrf, peerName, peerHostname: 'spine01', asn: 65011, peerAsn: 65020, state })

const cable = (hostname: string, localPort: string, peerHostname: string, peerInterface: string) =>
  stored(hostname, { interface: localPort, peerHostname, peerInterface })

/** Returns a complete link row with defaults. */
function linkRow(hostname: string, name: string, changed: Partial<Row> = {}): StoredRow {
  const row = Object.fromEntries(linkTable.fields.map((field) => [field, null]))
  const defaults = {
    type: 'swp',
    state: 'up',
    adminState: 'up',
    vrf: 'default',
    mtu: 9216,
    vlans: [],
    members: [],
  }
  return stored(hostname, { ...row, ...defaults, interface: name, ...changed } as Row)
}

/** Two switches connected on swp1. */
function pair(local: Partial<Row>, remote: Partial<Row>, changed = {}): FakeReader {
  return new FakeReader([agent('leaf01'), agent('leaf02', changed)], {
    lldp: [cable('leaf01', 'swp1', 'leaf02.example.com', 'swp1'), cable('leaf02', 'swp1', 'leaf01', 'swp1')],
    link: [linkRow('leaf01', 'swp1', local), linkRow('leaf02', 'swp1', remote)],
  })
}

describe('netq check bgp', () => {
  it('passes if every session is established, and counts them', async () => {
    const reader = new FakeReader([agent('leaf01')], { bgp: [session('leaf01', 'swp51')] })
    expect(await check(reader, 'bgp')).toEqual({
      lines: ['Total Nodes: 1, Failed Nodes: 0, Unknown Nodes: 0, Total Sessions: 1, Failed Sessions: 0', ''],
      exit: 0,
      notes: [],
    })
  })

  it('reports a host with too many rows as unknown', async () => {
    const name = 'x'.repeat(2 ** 20)
    const reader = new FakeReader([agent('leaf01')], { bgp: Array(65).fill(session('leaf01', name)) })
    const { lines, exit } = await check(reader, 'bgp')
    expect(lines).toContainEqual(expect.stringMatching(/^leaf01 +table bgp has too many rows to check/))
    expect(exit).toBe(2)
  })

  it('lists the failed sessions and their age', async () => {
    const reader = new FakeReader([agent('leaf01'), agent('leaf02')], {
      bgp: [
        session('leaf01', 'swp51'),
        session('leaf02', 'swp51', 'failed'),
        session('leaf02', 'swp52', 'shut down'),
      ],
    })
    expect(await check(reader, 'bgp')).toEqual({
      lines: [
        'Total Nodes: 2, Failed Nodes: 1, Unknown Nodes: 0, Total Sessions: 3, Failed Sessions: 2',
        '',
        'Hostname    VRF      Peer Name    Peer Hostname    Reason                 Last Changed',
        '----------  -------  -----------  ---------------  ---------------------  --------------',
        'leaf02      default  swp51        spine01          not established        1h:0m:0s',
        'leaf02      default  swp52        spine01          administratively down  1h:0m:0s',
        '',
      ],
      exit: 1,
      notes: [],
    })
    expect((await check(reader, 'bgp', {}, 'leaf01')).exit).toBe(0)
    expect((await check(reader, 'bgp', { vrf: 'red' })).lines[0]).toContain('Total Sessions: 0')
  })

  it.each([
    ['is silent', agent('leaf02', silent), 'agent is Rotten: no heartbeat for 10m:0s'],
    [
      'cannot read its sessions',
      agent('leaf02', {}, { unreadable: { bgp: { since: NOW - HOUR, why: 'bgpd does not answer' } } }),
      'table bgp cannot be read: bgpd does not answer',
    ],
  ])('does not pass a host that %s, however healthy its last rows look', async (_, other, reason) => {
    const reader = new FakeReader([agent('leaf01'), other], {
      bgp: [session('leaf01', 'swp51'), session('leaf02', 'swp51')],
    })
    const { lines, exit } = await check(reader, 'bgp')
    expect(exit).toBe(2)
    expect(lines[0]).toBe(
      'Total Nodes: 2, Failed Nodes: 0, Unknown Nodes: 1, Total Sessions: 1, Failed Sessions: 0',
    )
    expect(lines[2]).toBe('Not checked:')
    expect(lines[5]).toMatch(new RegExp(`^leaf02 +${reason} +-$`))
    expect(await json(reader, 'bgp')).toMatchObject({
      verdict: 'unknown',
      failedNodes: [],
      unknownNodes: [{ hostname: 'leaf02', reason }],
      summary: { checkedNodeCount: 2, failedNodeCount: 0, unknownNodeCount: 1, totalSessionCount: 1 },
      tests: expect.arrayContaining([
        { number: 0, name: 'Session Establishment', verdict: 'unknown', judged: 1, failed: 0, unknown: 1 },
      ]),
    })
  })

  it('does not pass if there is nothing to check', async () => {
    const { lines, exit } = await check(new FakeReader([agent('leaf01')]), 'bgp')
    expect(exit).toBe(2)
    expect(lines[1]).toBe('Nothing to check.')
  })
})

describe('link checks', () => {
  it.each([
    ['mtu', {}, { mtu: 1500 }, 'MTU Mismatch (9216, 1500)'],
    ['vlan', { vlans: ['1', '10-20'], pvid: 1 }, { vlans: ['1'], pvid: 1 }, 'VLAN set mismatch (1 10-20, 1)'],
    ['vlan', { vlans: ['1'], pvid: 1 }, { vlans: ['1'], pvid: 10 }, 'PVID mismatch (1, 10)'],
    ['interfaces', {}, { adminState: 'down' }, 'Admin State mismatch (up, down)'],
  ])('%s: %j and %j', async (name, local, remote, reason) => {
    const { lines, exit } = await check(pair(local, remote), name)
    expect(exit).toBe(1)
    expect(lines.find((line) => /^leaf01 +swp1 +leaf02.example.com +swp1 /.test(line))).toContain(
      `  ${reason}  `,
    )
    expect(lines.filter((line) => line.startsWith('leaf0'))).toHaveLength(2)
    expect((await check(pair(local, local), name)).exit).toBe(0)
  })

  it.each(['bond', 'team'])('compares the VLANs of a %s instead of its members', async (type) => {
    const member = { master: 'bond1' }
    const trunk = { type, vlans: ['1', '10'], pvid: 1 }
    const reader = (remote: Partial<Row>) =>
      new FakeReader([agent('leaf01'), agent('leaf02')], {
        lldp: [cable('leaf01', 'swp1', 'leaf02', 'swp1')],
        link: [
          ...['leaf01', 'leaf02'].map((host) => linkRow(host, 'swp1', member)),
          linkRow('leaf01', 'bond1', trunk),
          linkRow('leaf02', 'bond1', { ...trunk, ...remote }),
        ],
      })
    expect((await check(reader({}), 'vlan')).exit).toBe(0)
    expect((await check(reader({ vlans: ['1'] }), 'vlan')).exit).toBe(1)
  })

  /** A server on port `swp1` of a switch that has 10.1.10.0/24 in VLAN 10. */
  const access = (swp1: Partial<Row>, serverAddress = '10.1.10.101/24') => {
    const address = (hostname: string, name: string, text: string) =>
      stored(hostname, { address: text, interface: name, vrf: 'default' })
    return new FakeReader([agent('leaf01'), agent('server01')], {
      lldp: [cable('leaf01', 'swp1', 'server01', 'eth1'), cable('server01', 'eth1', 'leaf01', 'swp1')],
      link: [
        linkRow('leaf01', 'swp1', swp1),
        linkRow('leaf01', 'br10', { type: 'bridge' }),
        linkRow('leaf01', 'br20', { type: 'bridge' }),
        linkRow('leaf01', 'bridge', { type: 'bridge', vlans: ['1'], pvid: 1 }),
        linkRow('leaf01', 'vlan10', { type: 'vlan', parent: 'bridge', vlans: ['10'] }),
        linkRow('leaf01', 'vlan20', { type: 'vlan', parent: 'bridge', vlans: ['20'] }),
        linkRow('server01', 'eth1'),
      ],
      address: [
        ...['br10', 'vlan10'].map((name) => address('leaf01', name, '10.1.10.2/24')),
        ...['br20', 'vlan20'].map((name) => address('leaf01', name, '10.1.20.2/24')),
        address('server01', 'eth1', serverAddress),
        address('server01', 'eth1', 'fe80::1/64'),
      ],
    })
  }

  it.each([
    [{ master: 'br10' }, { master: 'br20' }],
    [
      { master: 'bridge', vlans: ['10'], pvid: 10 },
      { master: 'bridge', vlans: ['20'], pvid: 20 },
    ],
  ])('detects a server port in the wrong VLAN by its subnet: %j passes, %j fails', async (right, wrong) => {
    expect((await check(access(right), 'vlan')).exit).toBe(0)
    expect((await check(access(wrong, '10.1.10.101/32'), 'vlan')).exit).toBe(0)
    expect((await json(access(wrong), 'vlan')).failedNodes).toMatchObject([
      { hostname: 'leaf01', reason: 'IP subnet mismatch (10.1.20.2/24, 10.1.10.101/24)' },
      { hostname: 'server01', reason: 'IP subnet mismatch (10.1.10.101/24, 10.1.20.2/24)' },
    ])
  })

  it('ignores links without OSPF in the OSPF check', async () => {
    expect((await check(pair({}, {}), 'ospf')).lines).toContain('Nothing to check.')
  })

  it('reports a link as unknown if the peer has no agent or a silent one', async () => {
    const alone = new FakeReader([agent('leaf01')], {
      lldp: [cable('leaf01', 'swp1', 'exit01', 'swp1')],
      link: [linkRow('leaf01', 'swp1')],
    })
    expect((await json(alone, 'mtu')).unknownNodes).toMatchObject([{ reason: 'exit01 has no agent' }])
    const { unknownNodes, verdict } = await json(pair({}, { mtu: 1500 }, silent), 'mtu')
    expect(verdict).toBe('unknown')
    expect(unknownNodes.map(({ hostname }: { hostname: string }) => hostname)).toEqual(['leaf01', 'leaf02'])
  })

  it('detects an MTU larger than that of the parent or of a bridge member', async () => {
    const reader = new FakeReader([agent('leaf01')], {
      link: [
        linkRow('leaf01', 'bridge', { type: 'bridge', mtu: 9216 }),
        linkRow('leaf01', 'swp1', { master: 'bridge', mtu: 1500 }),
        linkRow('leaf01', 'vlan10', { type: 'vlan', parent: 'bridge', mtu: 9300 }),
      ],
      address: [stored('leaf01', { address: '192.0.2.1/24', interface: 'bridge', vrf: 'default' })],
    })
    expect((await json(reader, 'mtu')).failedNodes.map(({ reason }: { reason: string }) => reason)).toEqual([
      'MTU 9300 exceeds that of parent bridge (9216)',
      'MTU 9216 exceeds that of member swp1 (1500)',
    ])
  })
})

describe('netq check addresses', () => {
  const address = (hostname: string, text: string, name: string, vrf = 'default') =>
    stored(hostname, { address: text, interface: name, vrf })
  const two = (text: string, first: Partial<Row>, other: Partial<Row>, vrf?: string) =>
    new FakeReader([agent('leaf01'), agent('leaf02')], {
      address: [address('leaf01', text, 'vlan10'), address('leaf02', text, 'vlan10', vrf)],
      link: [linkRow('leaf01', 'vlan10', first), linkRow('leaf02', 'vlan10', other)],
    })

  it('detects a duplicate address', async () => {
    const { failedNodes } = await json(
      two('10.1.10.1/24', { macAddress: 'a' }, { macAddress: 'b' }),
      'addresses',
    )
    expect(failedNodes).toMatchObject([
      { hostname: 'leaf01', address: '10.1.10.1/24', reason: 'duplicate address: also on leaf02 vlan10' },
      { hostname: 'leaf02' },
    ])
  })

  it.each([
    ['in two VRFs', '10.1.10.1/24', {}, 'red'],
    ['of an anycast gateway', '10.1.10.1/24', { macAddress: '00:00:5e:00:01:01' }, undefined],
    ['of an anycast VTEP', '10.0.0.112/32', { vtep: '10.0.0.112' }, undefined],
    ['that is link-local', 'fe80::1/64', {}, undefined],
  ])('allows a repeated address %s', async (_, text, both, vrf) => {
    expect((await json(two(text, both, both, vrf), 'addresses')).failedNodes).toEqual([])
  })
})

describe('netq check vxlan', () => {
  const vni = (hostname: string, vtepIp: string, replicationList: readonly string[], vlan = 10) =>
    stored(hostname, { vni: 10010, interface: 'vni10', protocol: 'evpn', vtepIp, vlan, replicationList })
  const leaves = ['leaf01', 'leaf02', 'leaf03']
  const fabric = (third: StoredRow) =>
    new FakeReader(
      leaves.map((name) => agent(name)),
      {
        vxlan: [
          vni('leaf01', '10.0.0.1', ['10.0.0.2', '10.0.0.3']),
          vni('leaf02', '10.0.0.2', ['10.0.0.1', '10.0.0.3']),
          third,
        ],
      },
    )

  it.each([
    [vni('leaf03', '10.0.0.3', ['10.0.0.1', '10.0.0.2']), []],
    [vni('leaf03', '10.0.0.3', ['239.1.1.1']), []],
    [vni('leaf03', '10.0.0.3', ['10.0.0.1']), ['replication list is missing VTEP 10.0.0.2']],
    [vni('leaf03', '10.0.0.3', ['10.0.0.1', '10.0.0.2'], 20), ['VLAN 20 (other nodes: 10)']],
  ])('%j: %j', async (third, reasons) => {
    const { failedNodes } = await json(fabric(third), 'vxlan')
    expect(failedNodes.map(({ reason }: { reason: string }) => reason)).toEqual(reasons)
  })

  it('detects a VNI in the wrong traditional bridge by its subnet', async () => {
    const addresses = ['10.1.20.2/24', '10.1.10.3/24', '10.1.10.4/24']
    const reader = new FakeReader(
      leaves.map((name) => agent(name)),
      {
        vxlan: leaves.map((name) => stored(name, { vni: 10, interface: 'vni10', vlan: null, vtepIp: null })),
        link: leaves.flatMap((name) => [
          linkRow(name, 'vni10', { type: 'vxlan', master: 'br0' }),
          linkRow(name, 'br0', { type: 'bridge' }),
        ]),
        address: leaves.map((name, i) => stored(name, { interface: 'br0', address: addresses[i]! })),
      },
    )
    expect((await json(reader, 'vxlan')).failedNodes).toMatchObject([
      { hostname: 'leaf01', reason: 'bridge subnet 10.1.20.2/24 (other nodes: 10.1.10.3/24)' },
    ])
  })

  it('expects no replication list for an L3 VNI', async () => {
    const vxlan = [vni('leaf01', '10.0.0.1', []), vni('leaf02', '10.0.0.2', [])]
    const overrides = (type: string) =>
      new FakeReader([agent('leaf01'), agent('leaf02')], {
        vxlan,
        evpn: [stored('leaf01', { vni: 10010, type })],
      })
    expect((await json(overrides('L2'), 'vxlan')).failedNodes).toHaveLength(2)
    expect((await json(overrides('L3'), 'vxlan')).failedNodes).toEqual([])
  })
})

/** Returns the failure reasons of leaf01 in a network with two healthy leaves. */
async function reasons(name: string, table: string, good: Row, changed: Partial<Row>): Promise<string[]> {
  const reader = new FakeReader([agent('leaf01'), agent('leaf02'), agent('leaf03')], {
    bgp: [session('leaf01', 'swp51')],
    [table]: [
      stored('leaf01', { ...good, ...changed } as Row),
      ...['leaf02', 'leaf03'].map((hostname) => stored(hostname, { ...good, ...uniqueIds(hostname) })),
    ],
  })
  const { failedNodes } = await json(reader, name)
  const found = failedNodes as { hostname: string; reason: string }[]
  return found.filter(({ hostname }) => hostname === 'leaf01').map(({ reason }) => reason)
}
const uniqueIds = (hostname: string) => ({ routerId: hostname, sysMac: hostname })

describe('single-row failures', () => {
  const families = { sentFamilies: ['ipv4Unicast'], receivedFamilies: ['ipv4Unicast'] }
  const details = {
    vrf: 'default',
    peerName: 'swp51',
    ...families,
    holdTime: 9,
    configuredHoldTime: 9,
    routerId: 'a',
  }
  const area = { area: '0.0.0.0', type: 'Point-to-point', passive: false, daemon: 'ospfd', routerId: 'a' }
  const adjacency = { interface: 'swp1', ...area, state: 'Full', neighborStates: ['Full'] }
  const vni = { vni: 10010, type: 'L3', vrf: 'red', inKernel: true, duplicates: [] }
  const mlag = { sysMac: 'a', peer: 'leaf09', state: 'up', backup: 'up', backupIp: '10.0.0.9', down: [] }
  const bfd = { vrf: 'default', peer: '10.0.0.1', interface: 'swp1', state: 'up', diagnostic: null }

  it.each<[string, string, Row, Partial<Row>, string[]]>([
    ['bgp', 'bgp-details', details, {}, []],
    [
      'bgp',
      'bgp-details',
      details,
      { receivedFamilies: [] },
      ['address family mismatch: ipv4Unicast (local only)'],
    ],
    ['bgp', 'bgp-details', details, { configuredHoldTime: 180 }, []],
    ['bgp', 'bgp-details', details, { routerId: 'leaf02' }, ['leaf02 (VRF default) is also used by leaf02']],
    ['ospf', 'ospf', adjacency, {}, []],
    ['ospf', 'ospf', adjacency, { state: 'ExStart', neighborStates: ['ExStart'] }, ['ExStart']],
    ['ospf', 'ospf', adjacency, { state: 'Passive', neighborStates: [], passive: true }, []],
    ['ospf', 'ospf', adjacency, { state: '2-Way', neighborStates: ['2-Way'] }, ['2-Way']],
    ['ospf', 'ospf', adjacency, { neighborStates: ['2-Way', 'Full'] }, []],
    ['clag', 'clag', mlag, { single: ['bond1'] }, ['singly attached: bond1']],
    ['bfd', 'bfd', bfd, { state: 'down', diagnostic: 'time expired' }, ['down: time expired']],
    ['evpn', 'evpn', vni, {}, []],
    ['evpn', 'evpn', vni, { type: 'L2' }, ['type L2 (other nodes: L3)']],
    ['evpn', 'evpn', vni, { vrf: 'blue' }, ['VRF blue (other nodes: red)']],
    ['evpn', 'evpn', vni, { inKernel: false }, ['VNI has no kernel interface']],
    [
      'evpn',
      'evpn',
      vni,
      { duplicates: ['00:00:00:00:00:01'] },
      ['duplicate address detected: 00:00:00:00:00:01'],
    ],
    ['evpn', 'evpn', vni, { advertiseAll: false }, ['not advertised: advertise-all-vni is off']],
    ['clag', 'clag', mlag, {}, []],
    [
      'clag',
      'clag',
      mlag,
      { state: 'down', backup: null },
      ['the peer is not alive', 'no backup IP is configured'],
    ],
    ['clag', 'clag', mlag, { down: ['bond1 conflict'] }, ['held down by clagd: bond1 conflict']],
  ])('netq check %s, %s: %j with %j', async (name, table, good, changed, found) => {
    expect(await reasons(name, table, good, changed)).toEqual(found)
  })
})

it('netq check coverage lists the blind spots of the other checks', async () => {
  const unreadable = { bgp: { since: NOW - HOUR, why: 'bgpd does not answer' } }
  const reader = new FakeReader([agent('leaf01', {}, { unreadable }), agent('leaf02', silent)], {
    lldp: [cable('leaf01', 'swp1', 'exit01', 'swp7')],
  })
  expect((await json(reader, 'coverage')).failedNodes).toMatchObject([
    { hostname: 'leaf02', reason: 'agent is Rotten: no heartbeat for 10m:0s' },
    { hostname: 'leaf01', table: 'bgp', reason: 'cannot be read: bgpd does not answer' },
    { hostname: 'leaf01', interface: 'swp1', reason: 'exit01 has no agent' },
  ])
  expect((await check(new FakeReader([agent('leaf01')]), 'coverage')).exit).toBe(0)
})

it('netq check agents distinguishes a silent agent from a store outage', async () => {
  const reader = new FakeReader([agent('leaf01'), agent('leaf02', silent)])
  const { lines, exit } = await check(reader, 'agents')
  expect(lines[0]).toBe('Checked nodes: 2, Rotten nodes: 1, Unknown nodes: 0')
  expect(exit).toBe(1)
  const late = new FakeReader([agent('leaf02', silent)], {}, { markerTime: NOW, writableSince: NOW - SECOND })
  expect((await check(late, 'agents')).exit).toBe(2)
})

it('netq check ntp and sensors evaluate the reported states', async () => {
  const reader = new FakeReader([agent('leaf01'), agent('leaf02')], {
    ntp: [stored('leaf01', { ntpApp: 'chrony', ntpSync: 'no', currentServer: null, stratum: null })],
    sensors: [
      stored('leaf01', {
        type: 'fan',
        name: 'fan1',
        description: null,
        state: 'bad',
        message: 'min 2000 RPM',
      }),
    ],
  })
  expect((await json(reader, 'ntp')).failedNodes).toMatchObject([{ hostname: 'leaf01', ntpApp: 'chrony' }])
  expect((await json(reader, 'ntp')).unknownNodes).toMatchObject([{ reason: 'no NTP daemon found' }])
  expect((await json(reader, 'sensors')).failedNodes).toMatchObject([
    { sensor: 'fan1', reason: 'bad: min 2000 RPM' },
  ])
})

it('netq check sensors fails for a voltage regulator with an alarm', async () => {
  const row = { type: 'regulator', name: 'tps53679', description: null, state: 'bad', message: 'an alarm' }
  const reader = new FakeReader([agent('leaf01')], { sensors: [stored('leaf01', row)] })
  expect(await json(reader, 'sensors')).toMatchObject({
    verdict: 'failed',
    failedNodes: [{ test: 'PSU Sensors', sensor: 'tps53679', reason: 'bad: an alarm' }],
  })
})

it('netq check ntp is unknown for a daemon that does not respond', async () => {
  const reader = new FakeReader([agent('leaf01')], {
    ntp: [stored('leaf01', { ntpApp: 'ntp', ntpSync: 'unknown' })],
  })
  expect(await json(reader, 'ntp')).toMatchObject({ verdict: 'unknown', failedNodes: [] })
})

it('adds up the counts of tests that cover different items', async () => {
  const bad = (type: string, name: string) =>
    stored('leaf01', { type, name, description: null, state: 'bad', message: null })
  const reader = new FakeReader([agent('leaf01')], { sensors: [bad('fan', 'fan1'), bad('psu', 'psu1')] })
  expect((await check(reader, 'sensors')).lines[0]).toMatch(/Checked Sensors: 2, Failed Sensors: 2$/)
  expect(await json(reader, 'sensors')).toMatchObject({ judged: 2, verdict: 'failed' })
  const loopback = (address: string) => stored('leaf01', { address, interface: 'lo', vrf: 'default' })
  const both = new FakeReader([agent('leaf01')], {
    address: [loopback('10.0.0.11/32'), loopback('fd00::11/128')],
  })
  expect((await check(both, 'addresses')).lines[0]).toContain('Checked Addresses: 2,')
})

it('warns of an unknown VRF and lists the known ones', async () => {
  const reader = new FakeReader([agent('leaf01')], {
    bgp: [session('leaf01', 'swp51')],
    link: [linkRow('leaf01', 'swp1', { vrf: 'red' })],
  })
  const { notes, exit } = await check(reader, 'bgp', { vrf: 'rde' })
  expect(notes).toMatchObject([
    { code: 'unknown-value', facts: { value: 'rde', instead: ['default', 'red'] } },
  ])
  expect(exit).toBe(2)
  // A VRF that exists but has no sessions is not a typo.
  expect((await check(reader, 'bgp', { vrf: 'red' })).notes).toEqual([])
  const request = { question: 'resolve', args: { addresses: '10.0.0.11', vrf: 'rde' } }
  expect((await show(request, reader, NOW)).warnings).toMatchObject([{ code: 'unknown-value' }])
})

it('netq check all prints a line per check and exits with the worst verdict', async () => {
  const reader = new FakeReader([agent('leaf01')], { bgp: [session('leaf01', 'swp51', 'failed')] })
  const { lines, exit } = await check(reader, 'all')
  expect(exit).toBe(1)
  expect(lines[0]).toBe('Check         Verdict         Judged    Failed    Unknown')
  expect(lines).toContain('agents        passed          1         0         0')
  expect(lines).toContain('bgp           failed          1         1         0')
  expect(lines).toContain('mtu           not applicable  0         0         0')
})

it('an unknown host causes a warning, not a failure', async () => {
  const { notes, exit } = await check(new FakeReader([agent('leaf01')]), 'bgp', {}, 'leaf99')
  expect(notes).toEqual([{ code: 'unknown-host', facts: { hostname: 'leaf99' } }])
  expect(exit).toBe(2)
})

it('netq check os and license evaluate only the switches they apply to', async () => {
  const hosts = ['leaf01', 'leaf02', 'leaf03', 'leaf04', 'server01']
  const versions = ['5.9', '5.9', '5.8', null, '12.7']
  const reader = new FakeReader(
    hosts.map((host) => agent(host)),
    {
      os: hosts.map((host, i) => stored(host, { name: 'Cumulus Linux', version: versions[i]! })),
      inventory: hosts.map((host) => stored(host, { switch: host === 'server01' ? null : 'SN2700' })),
      license: ['ok', 'missing', null].map((state, i) => stored(hosts[i]!, { name: 'Cumulus Linux', state })),
    },
  )
  expect(await json(reader, 'os')).toMatchObject({
    failedNodes: [{ hostname: 'leaf03', reason: 'release 5.8 (other nodes: 5.9)' }],
    unknownNodes: [{ hostname: 'leaf04', reason: 'OS release unknown' }],
    summary: { checkedSwitchCount: 4 },
  })
  expect(await json(reader, 'license')).toMatchObject({
    failedNodes: [{ hostname: 'leaf02', reason: 'the license is missing' }],
    summary: { checkedLicenseCount: 2 },
  })
})

it('detects MAC learning on an EVPN interface, and a peerlink missing the VLANs of a bond', async () => {
  const mlag = { sysMac: 'a', peer: 'leaf02', state: 'up', backup: 'up', backupIp: '10.0.0.9', down: [] }
  const vlans = { bond1: ['10', '20-22'], bond2: ['10'], peerlink: ['10-21'] }
  const reader = new FakeReader([agent('leaf01')], {
    bgp: [session('leaf01', 'swp51')],
    evpn: [stored('leaf01', { vni: 10, type: 'L2', interface: 'vni10', inKernel: true, duplicates: [] })],
    clag: [stored('leaf01', { ...mlag, peerInterface: 'peerlink.4094', dual: ['bond1', 'bond2'] })],
    link: [
      linkRow('leaf01', 'vni10', { type: 'vxlan', learning: true }),
      linkRow('leaf01', 'peerlink.4094', { type: 'vlan', parent: 'peerlink' }),
      ...Object.entries(vlans).map(([name, ids]) => linkRow('leaf01', name, { type: 'bond', vlans: ids })),
    ],
  })
  expect((await json(reader, 'evpn')).failedNodes).toMatchObject([
    { vni: '10', reason: 'vni10 has MAC learning enabled alongside EVPN' },
  ])
  expect((await json(reader, 'clag')).failedNodes).toMatchObject([
    { hostname: 'leaf01', reason: 'peerlink.4094 does not carry all VLANs of bond1' },
  ])
})

it('detects mismatched stale-path times', async () => {
  const end = (routerId: string, peerRouterId: string, ipv4: number) => ({
    vrf: 'default',
    peerName: 'swp1',
    routerId,
    peerRouterId,
    localAddress: 'fe80::1',
    peerAddress: 'fe80::1',
    stalePathTimes: [`ipv4Unicast: ${ipv4}`, `${routerId}: 1`],
  })
  const reader = new FakeReader([agent('leaf01'), agent('spine01')], {
    'bgp-details': [
      stored('leaf01', end('10.0.0.1', '10.0.0.9', 360)),
      stored('leaf01', { ...end('10.0.0.1', '10.0.0.8', 360), peerName: 'swp2' }),
      stored('spine01', end('10.0.0.9', '10.0.0.1', 120)),
    ],
  })
  expect((await json(reader, 'bgp')).failedNodes).toMatchObject([
    { hostname: 'leaf01', peerName: 'swp1', reason: 'ipv4Unicast: Stale-path time mismatch (360, 120)' },
    { hostname: 'spine01', reason: 'ipv4Unicast: Stale-path time mismatch (120, 360)' },
  ])
})

it('detects inconsistent neighbor MACs across VTEPs, only with mac-consistency', async () => {
  const leaf = (hostname: string, macAddress: string) => ({
    bgp: session(hostname, 'swp51'),
    evpn: stored(hostname, { vni: 10, type: 'L2', inKernel: true, duplicates: [], svi: 'vlan10' }),
    vxlan: stored(hostname, { vni: 10, interface: 'vni10', vtepIp: hostname, vlan: 10, replicationList: [] }),
    link: linkRow(hostname, 'vni10', { type: 'vxlan', master: 'bridge' }),
    neighbor: stored(hostname, { ipAddress: '10.1.10.101', interface: 'vlan10', macAddress }),
  })
  const leaves = [leaf('leaf01', '02:aa'), leaf('leaf02', '02:bb'), leaf('leaf03', '02:aa')]
  const tables = Object.fromEntries(
    (['bgp', 'evpn', 'vxlan', 'link', 'neighbor'] as const).map((name) => [
      name,
      leaves.map((item) => item[name]),
    ]),
  )
  const reader = new FakeReader([agent('leaf01'), agent('leaf02'), agent('leaf03')], tables)
  expect(await json(reader, 'evpn')).toMatchObject({ verdict: 'passed', failedNodes: [] })
  const { lines, exit } = await check(reader, 'evpn', { 'mac-consistency': true })
  expect(exit).toBe(1)
  expect(lines.filter((line) => line.startsWith('leaf'))).toEqual([
    expect.stringMatching(/^leaf02 +10 +10\.1\.10\.101 resolves to 02:bb \(other nodes: 02:aa\) /),
  ])
})

describe('netq check clag compares both switches of a pair', () => {
  const bridged = { type: 'vlan', parent: 'bridge', vlans: ['10'] }
  const links = {
    bridge: { type: 'bridge' },
    peerlink: { type: 'bond', master: 'bridge' },
    'peerlink.4094': { type: 'vlan', parent: 'peerlink' },
    bond1: { type: 'bond', vlans: ['10'], pvid: 10 },
    vlan10: bridged,
  }
  const paired = (
    changed: Partial<Row>,
    overrides: Record<string, Partial<Row> | null>,
    other = {},
    extraTables: Record<string, readonly StoredRow[]> = {},
  ) => {
    const mlag = { sysMac: 'a', state: 'up', backup: 'up', backupIp: '10.0.0.9', anycastIp: '10.0.0.112' }
    const common = { ...mlag, peerInterface: 'peerlink.4094', dual: ['bond1'], down: [] }
    const interfaces = (hostname: string, all: Record<string, Partial<Row> | null>) =>
      Object.entries(all).flatMap(([name, row]) => (row ? [linkRow(hostname, name, row)] : []))
    return new FakeReader([agent('leaf01'), agent('leaf02', other)], {
      clag: [
        stored('leaf01', { ...common, peer: 'leaf02' }),
        stored('leaf02', { ...common, peer: 'leaf01', ...changed } as Row),
      ],
      link: [...interfaces('leaf01', links), ...interfaces('leaf02', { ...links, ...overrides })],
      ...extraTables,
    })
  }

  it.each<[string, Partial<Row>, Record<string, Partial<Row> | null>, string[]]>([
    ['that are identical', {}, {}, []],
    [
      'with another anycast address',
      { anycastIp: null },
      {},
      ['Anycast address mismatch (10.0.0.112, none)', 'Anycast address mismatch (none, 10.0.0.112)'],
    ],
    [
      'with a bond that has another MTU, and other VLANs',
      {},
      { bond1: { type: 'bond', vlans: ['20', '30-32'], pvid: 10, mtu: 1500 } },
      [
        'bond1: MTU mismatch (9216, 1500), bond1: VLANs mismatch (10, 20 30-32)',
        'bond1: MTU mismatch (1500, 9216), bond1: VLANs mismatch (20 30-32, 10)',
      ],
    ],
    ['with an SVI missing on one', {}, { vlan10: null }, ['the peer has no interface for VLAN 10']],
    [
      'with a gateway in another VRF',
      {},
      { vlan10: { ...bridged, vrf: 'red' } },
      ['vlan10: VRF mismatch (default, red)', 'vlan10: VRF mismatch (red, default)'],
    ],
  ])('%s', async (_, changed, overrides, reasons) => {
    const { failedNodes, unknownNodes } = await json(paired(changed, overrides), 'clag')
    expect(failedNodes.map(({ reason }: { reason: string }) => reason)).toEqual(reasons)
    expect(unknownNodes).toEqual([])
  })

  it('detects mismatched spanning trees and releases', async () => {
    const tree = { bridge: 'bridge', protocol: 'rstp', bridgeId: '8000.a', rootId: '1000.b' }
    const release = { name: 'Cumulus Linux', version: '5.9' }
    const found = async (remote: Row | undefined, version: string) => {
      const extraTables = {
        stp: [stored('leaf01', tree), ...(remote ? [stored('leaf02', remote)] : [])],
        os: [stored('leaf01', release), stored('leaf02', { ...release, version })],
      }
      const { failedNodes } = await json(paired({}, {}, {}, extraTables), 'clag')
      return failedNodes.map(({ reason }: { reason: string }) => reason)
    }
    expect(await found(tree, '5.9')).toEqual([])
    expect(await found({ ...tree, rootId: '8000.a' }, '5.8')).toEqual([
      ...['Root bridge mismatch (1000.b, 8000.a)', 'Root bridge mismatch (8000.a, 1000.b)'],
      ...['Release mismatch (5.9, 5.8)', 'Release mismatch (5.8, 5.9)'],
    ])
    expect(await found(undefined, '5.9')).toEqual([
      ...['only this switch has a spanning tree', 'only the peer has a spanning tree'],
    ])
  })

  it('reports a silent peer as unknown', async () => {
    const { unknownNodes } = await json(paired({}, {}, silent), 'clag')
    const reason = expect.stringMatching('^leaf02: agent is Rotten')
    expect(unknownNodes).toContainEqual(
      expect.objectContaining({ hostname: 'leaf01', peer: 'leaf02', reason }),
    )
  })
})
