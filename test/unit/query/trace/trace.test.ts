import { describe, expect, it, onTestFinished, vi } from 'vitest'
import type { StoredRow } from '../../../../src/tables/core/table.ts'
import { FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { HOUR, NOW, SECOND, show } from '../../../support/query/fake-reader.ts'
import { HistoryFixture } from '../../../support/query/history-fixture.ts'
import { getMac, leafSpine, overlay, trace, traceJson, tracePaths } from './helpers.ts'

const FAR = '10.1.2.101'

describe('netq trace', () => {
  it('follows every ECMP path, and lists the nodes and ports', async () => {
    const { lines, exit } = await trace(leafSpine(), FAR, 'server01')
    expect(lines).toEqual([
      'Number of Paths: 2',
      'Number of Paths with Errors: 0',
      'Number of Paths with Warnings: 0',
      'Number of Paths Not Known: 0',
      'Path MTU: 9216',
      '',
      '1  server01 -- server01:eth1 -- leaf01:swp51 -- spine01:swp2 -- leaf02:swp1 --',
      '   server02:eth1',
      '2  server01 -- server01:eth1 -- leaf01:swp52 -- spine02:swp2 -- leaf02:swp1 --',
      '   server02:eth1',
      '',
    ])
    expect(exit).toBe(0)
  })

  it('shows both ports of each link with pretty, and one row per hop with detail', async () => {
    expect((await tracePaths(leafSpine(), FAR, 'server01', { pretty: true })).slice(0, 2)).toEqual([
      '1  server01 eth1 -- swp1 leaf01 swp51 -- swp1 spine01 swp2 -- swp51 leaf02 swp1',
      '   -- eth1 server02',
    ])
    expect((await tracePaths(leafSpine(), FAR, 'server01', { detail: true })).slice(0, 5)).toEqual([
      'Id    Hop    Hostname    InPort    InRtrIf    OutRtrIf    OutPort',
      '----  -----  ----------  --------  ---------  ----------  ---------',
      '1     1      server01    -         -          eth1        eth1',
      '1     2      leaf01      swp1      swp1       swp51       swp51',
      '1     3      spine01     swp1      swp1       swp2        swp2',
    ])
  })

  it('accepts a source address, and filters the paths by a host', async () => {
    expect(await tracePaths(leafSpine(), FAR, '10.1.1.101', {}, 'spine02')).toEqual([
      '1  server01 -- server01:eth1 -- leaf01:swp52 -- spine02:swp2 -- leaf02:swp1 --',
      '   server02:eth1',
      'exit 0',
    ])
    expect(await tracePaths(leafSpine(), FAR, 'server01', {}, 'spine03')).toEqual(['exit 2'])
  })

  it('returns the forward and return paths as JSON', async () => {
    const result = await traceJson(leafSpine(), FAR, 'server01', { bidir: true })
    expect(result).toMatchObject({
      verdict: 'delivered',
      asOf: NOW / SECOND,
      from: 'server01',
      to: FAR,
      vrf: null,
      vlan: null,
      pathCount: 2,
      errorCount: 0,
      unknownCount: 0,
      warningCount: 0,
      pathMtu: 9216,
      back: { from: FAR, to: '10.1.1.101', pathCount: 2, errorCount: 0, unknownCount: 0 },
      truncatedResult: false,
    })
    expect(result.paths[0]).toMatchObject({ id: 1, verdict: 'delivered', interface: 'eth1', errors: [] })
    expect(result.paths[0].hops[1]).toEqual({
      hostname: 'leaf01',
      inPort: 'swp1',
      inVlan: null,
      inTunnel: null,
      outTunnel: null,
      inRouterIf: 'swp1',
      inVrf: 'default',
      route: '10.1.2.0/24',
      via: linkLocal('spine01', 'swp1'),
      outRouterIf: 'swp51',
      outVrf: 'default',
      outPort: 'swp51',
      outVlan: null,
      mtu: 9216,
    })
  })

  it('accepts any spelling of an IPv6 address', async () => {
    const network = leafSpine().address('server02', 'eth1', 'fd00:2::101/64')
    const nextHop = linkLocal('leaf02', 'swp51')
    network.route('spine01', 'fd00:2::/64', [`${nextHop}: swp2`]).route('leaf02', 'fd00:2::/64', ['swp1'])
    network.neighbor('leaf02', 'swp1', 'fd00:2::101', getMac(network, 'server02', 'eth1'))
    for (const ip of ['fd00:2::101', 'FD00:2:0:0::0101'])
      expect(await tracePaths(network, ip, 'spine01')).toEqual([
        '1  spine01 -- spine01:swp2 -- leaf02:swp1 -- server02:eth1',
        'exit 0',
      ])
  })

  it('shows the path MTU and warns of an MTU mismatch', async () => {
    const network = leafSpine().change('spine01', 'swp2', { mtu: 1500 })
    const { lines } = await trace(network, FAR, 'server01')
    expect(lines).toContain('Path MTU: 1500')
    expect(lines).toContain('Number of Paths with Warnings: 1')
    expect(lines).toContain('  mtu-differs(spine01, swp2, 1500, leaf02, swp51, 9216)')
  })
})

describe('a path that is not delivered', () => {
  const up = '1  server01 -- server01:eth1 -- leaf01:swp51 -- spine01'
  const isRoute = (hostname: string, prefix: string) => (item: StoredRow) =>
    item.hostname === hostname && item.row.prefix === prefix

  it.each<[string, (network: FakeNetwork) => FakeNetwork, string[], number]>([
    [
      'without a route',
      (network) => network.drop('route', isRoute('spine01', '10.1.2.0/24')),
      [up, `   dropped: no-route(spine01, default, ${FAR})`],
      1,
    ],
    [
      'into a blackhole',
      (network) => network.route('spine01', `${FAR}/32`, [], { type: 'blackhole' }),
      [up, `   dropped: route-to-nowhere(spine01, default, ${FAR}/32, blackhole)`],
      1,
    ],
    [
      'at an interface that is down',
      (network) => network.change('spine01', 'swp2', { state: 'down' }),
      [up, '   dropped: interface-down(spine01, swp2)'],
      1,
    ],
    [
      'at the other end of a cable that is down',
      (network) => network.change('leaf02', 'swp51', { state: 'down' }),
      [`${up}:swp2`, '   dropped: interface-down(leaf02, swp51)'],
      1,
    ],
    [
      'in a loop',
      (network) =>
        network
          .drop('route', isRoute('spine01', '10.1.2.0/24'))
          .route('spine01', '10.1.2.0/24', [`${linkLocal('leaf01', 'swp51')}: swp1`]),
      [`${up}:swp1 -- leaf01`, '   dropped: routing-loop(leaf01, default)'],
      1,
    ],
    [
      'at a neighbor that has another MAC address',
      (network) => network.change('leaf02', 'swp51', { macAddress: '02:00:00:00:00:ff' }),
      [`${up}:swp2 -- leaf02`, '   dropped: mac-elsewhere(leaf02, swp51, MAC)'],
      1,
    ],
    [
      'at a node without an agent',
      (network) => {
        network.agents.delete('spine01')
        return network
      },
      ['1  server01 -- server01:eth1 -- leaf01:swp51', '   incomplete: no-agent(spine01)'],
      2,
    ],
    [
      'at a node whose agent is silent',
      (network) => network.silent('spine01'),
      [
        '1  server01 -- server01:eth1 -- leaf01:swp51',
        '   incomplete: not-current(spine01, agent is Rotten: no heartbeat for 1h:0m:0s)',
      ],
      2,
    ],
    [
      'at a node whose routes cannot be read',
      (network) => network.silent('spine01', { route: { since: NOW - HOUR, why: 'timeout' } }),
      [up, '   incomplete: not-current(spine01, table route cannot be read: timeout)'],
      2,
    ],
  ])('%s', async (_, change, lines, exit) => {
    const network = leafSpine()
    const mac = getMac(network, 'leaf02', 'swp51')
    const all = await tracePaths(change(network), FAR, 'server01')
    expect(all.map((line) => line.replace(mac, 'MAC')).slice(0, lines.length)).toEqual(lines)
    expect(all.at(-1)).toBe(`exit ${exit}`)
    // The path through the other spine is unaffected.
    expect(all.join('\n')).toContain('leaf01:swp52 -- spine02:swp2 -- leaf02:swp1')
  })

  it('at an address without an ARP entry', async () => {
    expect(await tracePaths(leafSpine(), '10.1.2.102', 'leaf02')).toEqual([
      '1  leaf02',
      '   incomplete: no-neighbor(leaf02, swp1, 10.1.2.102)',
      'exit 2',
    ])
  })

  it('with an unknown source host, address or VRF', async () => {
    const traceFrom = async (from: string, args = {}) =>
      (await tracePaths(leafSpine(), FAR, from, args)).slice(1).join(' ')
    expect(await traceFrom('server09')).toBe('   incomplete: no-agent(server09) exit 2')
    expect(await traceFrom('10.9.9.9')).toMatch('no-source(10.9.9.9)')
    expect(await traceFrom('leaf01', { vrf: 'red' })).toBe('   incomplete: no-vrf(leaf01, red) exit 2')
  })
})

it('warns of paths of unequal length', async () => {
  const detour = ({ hostname, row }: StoredRow) => hostname === 'spine02' && row.prefix === '10.1.2.0/24'
  const network = leafSpine().drop('route', detour).routed('spine02', 'swp9', 'spine01', 'swp9')
  network.route('spine02', '10.1.2.0/24', [`${linkLocal('spine01', 'swp9')}: swp9`])
  expect(await tracePaths(network, FAR, 'server01')).toContain('  longer(6, 5)')
  expect((await traceJson(network, FAR, 'server01')).warningCount).toBe(1)
})

describe('VRFs', () => {
  it('use their own routes, and fall through to the default VRF', async () => {
    const network = leafSpine()
    network.link('leaf01', 'red', { type: 'vrf', vrf: 'red' })
    expect((await tracePaths(network, FAR, 'leaf01', { vrf: 'red' })).at(-1)).toBe('exit 0')
    network.route('leaf01', '0.0.0.0/0', [], { vrf: 'red', type: 'unreachable', metric: 4278198272 })
    expect(await tracePaths(network, FAR, 'leaf01', { vrf: 'red' })).toEqual([
      '1  leaf01',
      '   dropped: route-to-nowhere(leaf01, red, 0.0.0.0/0, unreachable)',
      'exit 1',
    ])
    // A route leaked into another VRF.
    network.route('leaf01', '10.1.2.0/24', ['default'], { vrf: 'red' })
    network.link('leaf01', 'default', { type: 'vrf' })
    expect((await tracePaths(network, FAR, 'leaf01', { vrf: 'red' })).at(-1)).toBe('exit 0')
  })
})

describe('bridges', () => {
  const getServerMac = (network: FakeNetwork) => getMac(network, 'server02', 'eth1')
  const tunnel = '  tunnel-mtu(10, 9166)'

  it('forward through a VXLAN tunnel, which lowers the MTU', async () => {
    expect(await tracePaths(overlay(), '172.16.10.102', 'server01', { pretty: true })).toEqual([
      '1  server01 eth1 -- swp1 leaf01 vni: 10 swp51 -- swp1 spine01 swp2 -- swp51 vni:',
      '   10 leaf02 swp1 -- eth1 server02',
      '2  server01 eth1 -- swp1 leaf01 vni: 10 swp52 -- swp1 spine02 swp2 -- swp52 vni:',
      '   10 leaf02 swp1 -- eth1 server02',
      ...['', 'Warnings:', tunnel, 'exit 0'],
    ])
    expect((await traceJson(overlay(), '172.16.10.102', 'server01')).pathMtu).toBe(9166)
  })

  it('list the VTEPs and hops of a tunnel, also if the underlay drops the packet', async () => {
    const network = overlay().drop('route', ({ hostname }) => hostname === 'spine01')
    const { paths } = await traceJson(network, '172.16.10.102', 'server01')
    const tunnel = { vni: 10, fromVtep: '10.0.0.11', toVtep: '10.0.0.12', fromHop: 2 }
    expect(paths).toMatchObject([
      { verdict: 'dropped', tunnels: [{ ...tunnel, toHop: null }] },
      { verdict: 'delivered', tunnels: [{ ...tunnel, toHop: 4 }] },
    ])
  })

  it('are traced to a MAC address, in both directions', async () => {
    const network = overlay()
    const { verdict, paths, back } = await traceJson(network, getServerMac(network), 'server01', {
      bidir: true,
    })
    expect([verdict, paths.length, back.paths.length]).toEqual(['delivered', 2, 2])
    expect(back.to).toBe(getMac(network, 'server01', 'eth1'))
  })

  it('flood unknown MAC addresses, and deliver only if a node owns the address', async () => {
    const network = overlay().drop('mac', () => true)
    const floods = (leaf: string) => `  flooded(${leaf}, bridge, ${getServerMac(network)})`
    expect(await tracePaths(network, getServerMac(network), 'server01')).toEqual([
      '1  server01 -- server01:eth1 -- leaf01:swp51 -- spine01:swp2 -- leaf02:swp1 --',
      '   server02:eth1',
      ...['', 'Warnings:', floods('leaf01'), tunnel, floods('leaf02'), 'exit 0'],
    ])
    expect((await tracePaths(network, '02:00:00:00:00:fe', 'server01')).slice(0, 2)).toEqual([
      '1  server01 -- server01:eth1 -- leaf01',
      '   dropped: mac-nowhere(leaf01, bridge, 02:00:00:00:00:fe)',
    ])
  })

  it('drop frames for a missing VLAN or VNI', async () => {
    const port = overlay().change('leaf02', 'swp1', { vlans: ['20'], pvid: 20 })
    expect(await tracePaths(port, '172.16.10.102', 'server01')).toContain(
      '   dropped: vlan-missing(leaf02, swp1, 10)',
    )
    const vni = overlay().drop('vxlan', ({ hostname }) => hostname === 'leaf02')
    expect(await tracePaths(vni, '172.16.10.102', 'server01')).toContain(
      '   dropped: vni-missing(leaf02, 10)',
    )
  })

  it('route between VLANs through an anycast gateway and an L3 VNI', async () => {
    const network = overlay()
    const gateway = '00:00:5e:00:01:0a'
    for (const i of [1, 2]) {
      const leaf = `leaf0${i}`
      const other = `10.0.0.1${3 - i}`
      network.link(leaf, 'red', { type: 'vrf', vrf: 'red' })
      network.link(leaf, 'vlan10', { type: 'vlan', parent: 'bridge', vlans: ['10'], vrf: 'red' })
      network.link(leaf, 'vlan10-v0', { type: 'macvlan', parent: 'vlan10', macAddress: gateway, vrf: 'red' })
      network.link(leaf, 'vlan4001', { type: 'vlan', parent: 'bridge', vlans: ['4001'], vrf: 'red' })
      network.link(leaf, 'vni4001', { type: 'vxlan', master: 'bridge', vlans: ['4001'], pvid: 4001 })
      const vni = { vni: 4001, interface: 'vni4001', vlan: 4001, replicationList: [] }
      network.put('vxlan', leaf, { ...vni, protocol: 'EVPN', vtepIp: `10.0.0.1${i}` })
      network.address(leaf, 'vlan10-v0', '172.16.10.1/24', 'red')
      network.route(`server0${i}`, '0.0.0.0/0', ['172.16.10.1: eth1'])
      network.neighbor(`server0${i}`, 'eth1', '172.16.10.1', gateway)
      network.route(leaf, '192.0.2.0/24', i === 1 ? [`${other}: vlan4001`] : ['swp9'], { vrf: 'red' })
    }
    const router = getMac(network, 'leaf02', 'vlan4001')
    network.neighbor('leaf01', 'vlan4001', '10.0.0.12', router, true)
    network.learned('leaf01', router, 'vni4001', { vlan: 4001, vtep: '10.0.0.12', remote: true })
    network.node('exit01').routed('leaf02', 'swp9', 'exit01', 'swp1').change('leaf02', 'swp9', { vrf: 'red' })
    network.address('exit01', 'swp1', '192.0.2.9/24')
    network.neighbor('leaf02', 'swp9', '192.0.2.9', getMac(network, 'exit01', 'swp1'))
    expect((await tracePaths(network, '192.0.2.9', 'server01', { pretty: true })).slice(0, 2)).toEqual([
      '1  server01 eth1 -- swp1 leaf01 <vlan10-v0> <vlan4001> vni: 4001 swp51 -- swp1',
      '   spine01 swp2 -- swp51 vni: 4001 leaf02 <vlan4001> swp9 -- swp1 exit01',
    ])
    // The nearest anycast gateway responds.
    expect(await tracePaths(network, '172.16.10.1', 'server02')).toEqual([
      '1  server02 -- server02:eth1 -- leaf02:vlan10-v0',
      'exit 0',
    ])
  })
})

describe('a server with a bond to two switches', () => {
  /** An MLAG pair, with one link of the server on each switch. */
  function pair(): FakeNetwork {
    const network = new FakeNetwork().node('server01').node('leaf01').node('leaf02')
    const bond = network.link('server01', 'bond0', {
      type: 'bond',
      active: ['eth1', 'eth2'],
      members: ['eth1', 'eth2'],
    })
    for (const i of [1, 2]) {
      const leaf = `leaf0${i}`
      network.link('server01', `eth${i}`, { master: 'bond0', macAddress: bond })
      network.link(leaf, 'swp1', { master: 'bond1' })
      network.link(leaf, 'bond1', { type: 'bond', master: 'br10', active: ['swp1'], members: ['swp1'] })
      const gatewayMac = network.link(leaf, 'br10', { type: 'bridge', macAddress: '00:00:5e:00:01:0a' })
      network
        .address(leaf, 'br10', '172.16.10.1/24')
        .learned(leaf, bond, 'bond1', { vlan: null, bridge: 'br10' })
      network.neighbor(leaf, 'br10', '172.16.10.101', bond)
      network.neighbor('server01', 'bond0', '172.16.10.1', gatewayMac)
      network.cable('server01', `eth${i}`, leaf, 'swp1')
    }
    return network.address('server01', 'bond0', '172.16.10.101/24')
  }

  it('has one path per switch', async () => {
    expect(await tracePaths(pair(), '172.16.10.1', 'server01')).toEqual([
      '1  server01 -- server01:eth1 -- leaf01:br10',
      '2  server01 -- server01:eth2 -- leaf02:br10',
      'exit 0',
    ])
    expect(await tracePaths(pair(), '172.16.10.101', 'leaf02')).toEqual([
      '1  leaf02 -- leaf02:swp1 -- server01:bond0',
      'exit 0',
    ])
  })

  it('warns if the bond is degraded or singly attached', async () => {
    const half = pair().change('server01', 'bond0', { active: ['eth2'] })
    expect(await tracePaths(half, '172.16.10.1', 'server01')).toEqual([
      '1  server01 -- server01:eth2 -- leaf02:br10',
      '',
      'Warnings:',
      '  bond-part(server01, bond0, eth1)',
      'exit 0',
    ])
    const waiting = half.change('server01', 'bond0', { mode: 'active-backup' })
    expect(await tracePaths(waiting, '172.16.10.1', 'server01')).not.toContain('Warnings:')
    const single = pair().put('clag', 'leaf02', { sysMac: 'a', peer: 'leaf01', single: ['bond1'] })
    expect(await tracePaths(single, '172.16.10.101', 'leaf02')).toEqual([
      '1  leaf02 -- leaf02:swp1 -- server01:bond0',
      '',
      'Warnings:',
      '  single-homed(leaf02, bond1, leaf01)',
      'exit 0',
    ])
  })

  it('is followed if it is a team, unless its active members are unknown', async () => {
    const team = pair().change('server01', 'bond0', { type: 'team', mode: 'lacp', active: ['eth2'] })
    team.change('leaf02', 'bond1', { type: 'team', mode: 'lacp' })
    const paths = () => tracePaths(team, '172.16.10.1', 'server01')
    const path = '1  server01 -- server01:eth2 -- leaf02:br10'
    expect(await paths()).toEqual([path, '', 'Warnings:', '  bond-part(server01, bond0, eth1)', 'exit 0'])
    team.change('server01', 'bond0', { mode: 'activebackup' })
    expect(await paths()).toEqual([path, 'exit 0'])
    team.change('server01', 'bond0', { mode: null, active: null })
    expect((await paths()).slice(1)).toEqual([expect.stringMatching(/incomplete: .*team/), 'exit 2'])
  })

  it('is inferred from MAC addresses without LLDP, with a warning', async () => {
    const network = pair().drop('lldp', () => true)
    expect(await tracePaths(network, '172.16.10.101', 'leaf02')).toEqual([
      '1  leaf02 -- leaf02:swp1 -- server01:bond0',
      '',
      'Warnings:',
      '  no-lldp(leaf02, swp1)',
      'exit 0',
    ])
    expect((await tracePaths(network, '172.16.10.1', 'server01', {}, 'leaf02')).at(0)).toBe(
      '1  server01 -- server01:bond0 -- leaf02:br10',
    )
  })

  it('starts at the switches if the server has no agent', async () => {
    const network = pair()
    network.agents.delete('server01')
    expect((await tracePaths(network, '172.16.10.1', '172.16.10.101')).slice(0, 2)).toEqual([
      '1  leaf01 -- leaf01:br10',
      '2  leaf02 -- leaf02:br10',
    ])
    expect(await tracePaths(network, '172.16.10.101', 'leaf01')).toEqual([
      '1  leaf01 -- leaf01:swp1 -- 172.16.10.101',
      '',
      'Warnings:',
      '  target-without-agent(172.16.10.101, leaf01, swp1)',
      'exit 0',
    ])
  })
})

it('loads only the nodes on the path, and only their matching routes', async () => {
  const network = leafSpine().node('leaf99', '10.0.0.99')
  const reader = network.reader()
  const scan = vi.spyOn(reader, 'scan')
  const args = { ip: FAR, source: 'server01' }
  expect((await show({ question: 'trace', args }, reader, NOW)).exit).toBe(0)
  const routeScans = scan.mock.calls.filter(([tables]) => tables.includes('route'))
  const hosts = routeScans.flatMap(([, hostnames]) => hostnames).sort()
  expect(hosts).toEqual(['leaf01', 'leaf02', 'server01', 'server02', 'spine01', 'spine02'])
  const pages = (await Promise.all(routeScans.map((call) => Array.fromAsync(reader.scan(...call))))).flat()
  expect(new Set(pages.flatMap(({ rows }) => rows.map(({ row }) => row.prefix)))).toEqual(
    new Set(['0.0.0.0/0', '10.1.2.0/24', `${FAR}/32`]),
  )
})

it('reads neighbors and MAC addresses only by key, also to find a source without an agent', async () => {
  const reader = leafSpine().reader()
  const scan = vi.spyOn(reader, 'scan')
  for (const source of ['server01', '192.0.2.99'])
    await show({ question: 'trace', args: { ip: FAR, source } }, reader, NOW)
  const scans = scan.mock.calls.filter(([tables]) => tables.includes('neighbor') || tables.includes('mac'))
  expect(new Set(scans.map(([, , options]) => typeof options?.isWanted))).toEqual(new Set(['function']))
})

it('traces at a point in the history', async () => {
  const history = new HistoryFixture(NOW - HOUR)
  onTestFinished(() => history.close())
  const network = leafSpine()
  for (const host of network.agents.keys()) {
    const hostRows = (name: string) => network.rows(name).filter(({ hostname }) => hostname === host)
    const tables = ['link', 'address', 'lldp', 'route', 'neighbor']
    history.add(
      NOW - HOUR,
      host,
      Object.fromEntries(tables.map((name) => [name, hostRows(name).map(({ row }) => row)])),
    )
  }
  history.add(NOW - HOUR / 2, 'leaf01', { route: `default 10.1.2.0/24 unicast 0` })
  const at = async (time: number) => {
    const args = { ip: FAR, source: 'server01', json: true } as const
    const { body } = await show({ question: 'trace', args }, history.history.openAt(time, NOW), time)
    return JSON.parse(body)
  }
  expect(await at(NOW - 40 * 60 * SECOND)).toMatchObject({ verdict: 'delivered', pathCount: 2 })
  expect(await at(NOW - 60 * SECOND)).toMatchObject({
    verdict: 'dropped',
    asOf: NOW / 1000 - 60,
    paths: [{ errors: [{ code: 'no-route' }] }],
  })
})

describe('from a MAC address', () => {
  const MAC = '02:00:00:00:aa:01'
  const createNetworkWithMac = () => {
    const network = leafSpine()
    network.change('server01', 'eth1', { macAddress: MAC })
    return network
  }

  it('starts at the IP address of that MAC address, in both directions', async () => {
    const from = (source: string) => traceJson(createNetworkWithMac(), '10.1.2.101', source, { bidir: true })
    expect(await from(MAC.toUpperCase())).toEqual(await from('10.1.1.101'))
  })

  it('starts at the neighbor entry if the host has no agent', async () => {
    const network = leafSpine().neighbor('leaf01', 'swp1', '10.1.1.77', MAC)
    expect(await traceJson(network, '10.1.2.101', MAC)).toMatchObject({
      from: '10.1.1.77',
      verdict: 'delivered',
    })
  })

  it('is incomplete if the MAC address is ambiguous or unknown', async () => {
    const several = await trace(
      createNetworkWithMac().address('server01', 'eth1', '10.1.1.102/24'),
      '10.1.2.101',
      MAC,
    )
    expect(several).toMatchObject({
      exit: 2,
      body: expect.stringContaining(`several-sources(${MAC}, 10.1.1.101, 10.1.1.102)`),
    })
    const none = await trace(leafSpine(), '10.1.2.101', MAC, { bidir: true })
    expect(none).toMatchObject({
      exit: 2,
      body: expect.stringContaining(`no-source(${MAC})`),
    })
  })
})
