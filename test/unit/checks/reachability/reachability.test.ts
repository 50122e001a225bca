import fc from 'fast-check'
import { describe, expect, it, vi } from 'vitest'
import type { StoredRow } from '../../../../src/tables/core/table.ts'
import { FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { NOW, show } from '../../../support/query/fake-reader.ts'
import { countRuns } from '../../../support/thorough.ts'
import { getMac, leafSpine, overlay, traceJson } from '../../query/trace/helpers.ts'

async function check(network: FakeNetwork, hostname?: string) {
  const request = {
    question: 'check-reachability',
    args: { json: true as const },
    ...(hostname && { hostname }),
  }
  const { verdict, judged, failedNodes, unknownNodes } = JSON.parse(
    (await show(request, network.reader(), NOW)).body,
  )
  const toLine = (row: Record<string, string>) => `${row.hostname} ${row.pairs}: ${row.reason}`
  return { verdict, judged, failed: failedNodes.map(toLine), unknown: unknownNodes.map(toLine) }
}

const isRoute =
  (prefix: string, ...hosts: string[]) =>
  (item: StoredRow) =>
    item.row.prefix === prefix &&
    item.row.type === 'unicast' &&
    (hosts.length === 0 || hosts.includes(item.hostname))

/** Four VTEPs that share a VNI, and two spines with one ASN. */
function createFabric(): FakeNetwork {
  const network = new FakeNetwork()
  const leaves = [1, 2, 3, 4] as const
  const spines = [1, 2] as const
  for (const s of spines) network.node(`spine${s}`, `10.0.1.${s}`)
  for (const l of leaves) {
    const leaf = `leaf${l}`
    network
      .node(leaf, `10.0.0.${l}`)
      .put('vxlan', leaf, { vni: 10, interface: 'vni10', vtepIp: `10.0.0.${l}` })
    const up = spines.map((s) => `${linkLocal(`spine${s}`, `swp${l}`)}: swp5${s}`)
    for (const other of leaves) if (other !== l) network.route(leaf, `10.0.0.${other}/32`, up)
    for (const s of spines) {
      network.routed(leaf, `swp5${s}`, `spine${s}`, `swp${l}`).route(leaf, `10.0.1.${s}/32`, [up[s - 1]!])
      network.route(`spine${s}`, `10.0.0.${l}/32`, [`${linkLocal(leaf, `swp5${s}`)}: swp${l}`])
      network.put('bgp', `spine${s}`, { vrf: 'default', peerName: `swp${l}`, asn: 65000, peerAsn: 65100 + l })
      network.put('bgp', leaf, { vrf: 'default', peerName: `swp5${s}`, asn: 65100 + l, peerAsn: 65000 })
    }
  }
  return network
}

describe('loopbacks and VTEPs', () => {
  it('pass, although spines with one ASN do not reach each other', async () => {
    expect(await check(createFabric())).toEqual({ verdict: 'passed', judged: 28, failed: [], unknown: [] })
  })

  it('pass if the leaves have only a default route, which also leads to the other spine', async () => {
    const network = createFabric().drop(
      'route',
      ({ hostname, row }) => hostname.startsWith('leaf') && row.type === 'unicast',
    )
    for (const l of [1, 2, 3, 4]) {
      const up = [1, 2].map((s) => `${linkLocal(`spine${s}`, `swp${l}`)}: swp5${s}`)
      network.route(`leaf${l}`, '0.0.0.0/0', up)
    }
    expect(await check(network)).toMatchObject({ verdict: 'passed', failed: [] })
    network.drop('route', isRoute('10.0.0.3/32', 'spine1'))
    expect((await check(network)).failed).toEqual(['spine1 3: spine1 has no route to 10.0.0.3'])
  })

  it('fail with one row for a spine that does not forward', async () => {
    const network = createFabric()
    for (const l of [1, 2, 3, 4]) network.settings('spine1', `swp${l}`, { ipv4Forwarding: false })
    expect((await check(network)).failed).toEqual([
      'spine1 12: IPv4 forwarding is disabled on spine1 swp1 (and similar)',
    ])
  })

  it('blame the owner of an address that no other node has a route to', async () => {
    expect((await check(createFabric().drop('route', isRoute('10.0.0.3/32')))).failed).toEqual([
      'leaf3 3: no route to 10.0.0.3 on leaf1, leaf2, leaf4: not advertised, or filtered',
    ])
  })

  it('blame the one node that lacks routes', async () => {
    const network = createFabric().drop('route', isRoute('10.0.0.3/32', 'leaf1'))
    expect((await check(network)).failed).toEqual(['leaf1 1: leaf1 has no route to 10.0.0.3'])
  })

  it('find a loop, and a rule for one source', async () => {
    const loop = createFabric().route('spine1', '10.0.0.3/32', [`${linkLocal('leaf1', 'swp51')}: swp1`], {
      metric: -1,
    })
    expect((await check(loop)).failed).toEqual([expect.stringMatching(/^(leaf1|spine1) 4: routing loop at/)])
    const rule = createFabric().rules('spine2', ['from 10.0.0.1', 'prohibit'])
    expect((await check(rule)).failed).toEqual([
      'spine2 3: spine2 matched the policy rule 100: from 10.0.0.1 prohibit',
    ])
  })

  it("follow a rule for the tunnels' UDP port", async () => {
    const network = createFabric().rules('spine1', ['from all ipproto udp dport 4789', 'blackhole'])
    expect((await check(network)).failed).toEqual([expect.stringMatching(/^spine1 12: .* policy rule/)])
  })

  it('do not expect a loopback that is advertised to few, but follow the routes that exist', async () => {
    const network = createFabric().address('leaf1', 'lo', '192.0.2.1/32')
    expect((await check(network)).verdict).toBe('passed')
    network.route('leaf2', '192.0.2.1/32', [`${linkLocal('spine1', 'swp2')}: swp51`])
    network.route('spine1', '192.0.2.1/32', [], { type: 'blackhole' })
    expect((await check(network)).failed).toEqual([expect.stringMatching(/^spine1 1: .* blackhole route/)])
  })

  it('tolerate a loop toward a further loopback only while its routes converge', async () => {
    const withLoop = (ageMs: number) => {
      const network = createFabric()
        .address('leaf1', 'lo', '192.0.2.1/32')
        .route('leaf2', '192.0.2.1/32', [`${linkLocal('spine1', 'swp2')}: swp51`])
        .route('spine1', '192.0.2.1/32', [`${linkLocal('leaf2', 'swp51')}: swp2`])
      for (const route of network.rows('route').filter(isRoute('192.0.2.1/32')))
        Object.assign(route, { agentTime: NOW - ageMs })
      return network
    }
    expect((await check(withLoop(100))).verdict).toBe('passed')
    expect((await check(withLoop(5000))).verdict).toBe('failed')
  })

  it('are unknown beyond a node with stale data', async () => {
    const { verdict, failed } = await check(createFabric().silent('spine1'))
    expect([verdict, failed]).toEqual(['unknown', []])
    expect((await check(createFabric().silent('spine1'), 'leaf1')).verdict).toBe('unknown')
  })

  it('fail a selected host for its own pairs, even at another node', async () => {
    const network = createFabric().rules('spine2', ['from 10.0.0.1 to 10.0.0.2', 'prohibit'])
    expect((await check(network, 'leaf1')).failed).toEqual([
      expect.stringMatching(/^leaf1 1: spine2 matched/),
    ])
    expect((await check(network, 'leaf4')).verdict).toBe('passed')
  })
})

describe('hosts', () => {
  it('pass in a routed and in a bridged network', async () => {
    expect(await check(leafSpine())).toMatchObject({ verdict: 'passed', failed: [] })
    expect(await check(overlay())).toMatchObject({ verdict: 'passed', judged: 8 })
  })

  it('fail at a bridge port, in both directions', async () => {
    expect((await check(overlay().settings('leaf02', 'swp1', { portState: 'disabled' }))).failed).toEqual([
      'leaf02 2: bridge port leaf02 swp1 is in the state disabled',
    ])
  })

  it('count toward the row of a fault in the underlay', async () => {
    const network = overlay().route('spine01', '10.0.0.12/32', [], { type: 'blackhole', metric: -1 })
    expect((await check(network)).failed).toEqual([expect.stringMatching(/^spine01 2: .* blackhole/)])
  })

  it('fail if one direction between two subnets loses its route', async () => {
    const network = (await leafSpine().learn()).drop('route', isRoute('10.1.2.0/24', 'leaf01'))
    expect((await check(network)).failed).toEqual([
      'leaf01 3: leaf01 has no route to 10.1.2.101',
      'leaf01 1: 10.1.2.0/24 is no longer reachable from leaf01',
    ])
  })

  it('fail with a gateway that is down, or that no node has', async () => {
    const down = leafSpine().change('leaf01', 'swp1', { state: 'down' })
    expect((await check(down)).failed).toEqual([expect.stringMatching(/^leaf01 \d: leaf01 swp1 is down/)])
    const network = overlay()
    network.link('leaf01', 'vlan10', { type: 'vlan', parent: 'bridge', vlans: ['10'] })
    network
      .address('leaf01', 'vlan10', '172.16.10.1/24')
      .route('server01', '0.0.0.0/0', ['172.16.10.1: eth1'])
    network.route('server02', '0.0.0.0/0', ['172.16.10.254: eth1'])
    expect((await check(network)).failed).toEqual([
      expect.stringMatching(/^server02 1: gateway 172\.16\.10\.254 /),
    ])
  })

  it('check the path to a gateway outside their prefix', async () => {
    const network = leafSpine().node('cloud')
    network.routed('cloud', 'eth1', 'leaf01', 'swp9').address('leaf01', 'swp9', '203.0.113.1/32')
    network.address('cloud', 'eth1', '192.0.2.77/32').route('cloud', '0.0.0.0/0', ['203.0.113.1: eth1'])
    network.route('leaf01', '192.0.2.77/32', ['swp9'])
    expect(await check(network)).toMatchObject({ verdict: 'passed', failed: [] })
    network.settings('cloud', 'eth1', { arp: false })
    expect((await check(network)).failed).toEqual([expect.stringMatching(/^cloud \d: .*cloud eth1/)])
  })

  it('ignore the gateway of a backup route', async () => {
    const network = leafSpine().route('server01', '0.0.0.0/0', ['10.1.1.254: eth1'], { metric: 200 })
    expect(await check(network)).toMatchObject({ verdict: 'passed', failed: [] })
  })

  it('are not expected to send from a management address through the fabric', async () => {
    const network = leafSpine().node('oob')
    for (const i of [1, 2]) {
      const server = `server0${i}`
      network
        .routed(server, 'eth0', 'oob', `swp${i}`)
        .put('bgp', 'oob', { vrf: 'default', peerName: `p${i}` })
      network.address(server, 'eth0', `192.168.${i}.2/24`).address('oob', `swp${i}`, `192.168.${i}.1/24`)
      network.route(server, '192.168.0.0/16', [`192.168.${i}.1: eth0`])
      network.settings(`leaf0${i}`, 'swp1', { rpFilter: 2 })
    }
    expect(await check(await network.learn())).toMatchObject({ verdict: 'passed', failed: [] })
    network.drop('route', isRoute('10.1.2.0/24', 'leaf01'))
    expect((await check(network)).verdict).toBe('failed')
  })

  it('are hosts although they run a container overlay, whose VNI other clusters use too', async () => {
    const network = leafSpine()
    for (const i of [1, 2]) {
      network.link(`server0${i}`, 'flannel.1', { type: 'vxlan', parent: 'eth1' })
      const tunnel = { vni: 1, interface: 'flannel.1', protocol: 'static', replicationList: [] }
      network.put('vxlan', `server0${i}`, { ...tunnel, vtepIp: `10.1.${i}.101` })
      network.drop('route', isRoute(`10.1.${3 - i}.0/24`, `leaf0${i}`))
    }
    expect(await check(network)).toMatchObject({ verdict: 'passed', failed: [] })
    expect((await check(network.change('leaf01', 'swp1', { state: 'down' }))).verdict).toBe('failed')
  })

  it.each([
    { type: 'vlan', parent: 'eth1', vlans: ['10'] },
    { type: 'macvlan', parent: 'eth1' },
    { type: 'bond', master: 'eth1', members: ['eth1'], active: ['eth1'] },
  ])('survive an interface that is stacked on itself: %j', async (fields) => {
    const network = leafSpine().change('server01', 'eth1', fields)
    expect((await check(network)).verdict).toBeDefined()
    expect((await traceJson(network, '10.1.2.101', 'server01', { bidir: true })).verdict).toBeDefined()
  })

  it('ignore a management network without agents, and local bridges', async () => {
    const network = overlay()
    for (const i of [1, 2]) {
      const server = `server0${i}`
      for (const name of ['eth0', 'docker0']) network.link(server, name, { type: 'eth' })
      network.address(server, 'eth0', `192.168.0.${i}/24`).address(server, 'docker0', '172.17.0.1/16')
      network.route(server, '0.0.0.0/0', ['192.168.0.254: eth0'])
    }
    expect(await check(network)).toMatchObject({ verdict: 'passed', judged: 8 })
  })
})

it('is unknown on a network whose nodes have addresses and no links', async () => {
  const network = new FakeNetwork()
  for (const i of [1, 2])
    network
      .node(`r${i}`)
      .put('address', `r${i}`, { address: `10.0.0.${i}/32`, interface: 'lo', vrf: 'default' })
  expect(await check(network)).toMatchObject({ verdict: 'unknown', judged: 0, failed: [] })
})

it('reads the neighbors and the FDB only by key, and only the FDB entries that it needs', async () => {
  const network = overlay().learned('leaf01', '02:00:00:00:be:ef', 'swp1')
  const reader = network.reader()
  const scan = vi.spyOn(reader, 'scan')
  await show({ question: 'check-reachability', args: {} }, reader, NOW)
  const large = scan.mock.calls.filter(([[table = '']]) => ['route', 'neighbor', 'mac'].includes(table))
  expect(large.map(([, , options]) => typeof options?.isWanted)).toEqual([
    'undefined',
    'function',
    'function',
  ])
  const isWanted = (mac: string) => large[2]![2]!.isWanted!(`${mac} 10 bridge`, 'mac')
  expect([isWanted(getMac(network, 'server02', 'eth1')), isWanted('02:00:00:00:be:ef')]).toEqual([
    true,
    false,
  ])
})

it('fails exactly when a trace between two VTEPs is dropped, under random faults', async () => {
  const leaf = fc.constantFrom(1, 2, 3, 4)
  const fault = fc.record({ kind: fc.nat(7), spine: fc.constantFrom(1, 2), a: leaf, b: leaf })
  await fc.assert(
    fc.asyncProperty(fc.array(fault, { maxLength: 3 }), async (faults) => {
      // Without loopbacks on the spines, the VTEPs are the only endpoints.
      const network = createFabric().drop('address', ({ hostname }) => hostname.startsWith('spine'))
      for (const { kind, spine: s, a, b } of faults) {
        const spine = `spine${s}`
        const towardA = [`${linkLocal(`leaf${a}`, `swp5${s}`)}: swp${a}`]
        if (kind === 0) network.settings(spine, `swp${a}`, { rpFilter: 1 })
        if (kind === 1) network.route(spine, `10.0.0.${b}/32`, towardA, { metric: -1 })
        if (kind === 2)
          network
            .rules(spine, [`from 10.0.0.${b}`, 'lookup 7'])
            .route(spine, '0.0.0.0/0', towardA, { vrf: 'table-7' })
        if (kind === 3) network.rules(spine, [`from all to 10.0.0.${b} iif swp${a}`, 'blackhole'])
        if (kind === 4) network.drop('route', isRoute(`10.0.0.${b}/32`, spine))
        if (kind === 5) network.settings(`leaf${a}`, `swp5${s}`, { ipv4Forwarding: false, rpFilter: 1 })
        if (kind === 6) network.rules(spine, [`from all iif swp${a}`, 'lookup 8'])
        if (kind >= 6)
          network.route(spine, `10.0.0.${b}/32`, towardA, {
            vrf: 'table-8',
            type: a < b ? 'unicast' : 'throw',
          })
      }
      const verdicts = new Set<string>()
      for (const from of [1, 2, 3, 4])
        for (const to of [1, 2, 3, 4])
          verdicts.add((await traceJson(network, `10.0.0.${to}`, `10.0.0.${from}`)).verdict)
      expect((await check(network)).verdict).toBe(verdicts.has('dropped') ? 'failed' : 'passed')
    }),
    { numRuns: countRuns(40) },
  )
})

it('survives missing and mistyped fields', async () => {
  const value = fc.constantFrom(undefined, null, -1, true, '', 'x y', 'bridge', '10.0.0.12/99', [], ['x'])
  const damage = fc.record({ row: fc.nat(), field: fc.nat(), value })
  await fc.assert(
    fc.asyncProperty(fc.array(damage, { minLength: 1, maxLength: 12 }), async (damages) => {
      const network = overlay().rules('spine01', ['from 10.0.0.11 iif swp1', 'lookup 7'])
      network
        .settings('leaf02', 'swp51', { rpFilter: 2 })
        .settings('leaf01', 'vni10', { ttl: 3, udpPort: 4789 })
      const tables = ['link', 'address', 'route', 'neighbor', 'mac', 'vxlan', 'lldp', 'rule', 'forwarding']
      const rows = tables.flatMap((table) => network.rows(table).map(({ row }) => row))
      for (const { row: i, field, value } of damages) {
        const row = rows[i % rows.length]!
        Object.assign(row, { [Object.keys(row)[field % Object.keys(row).length]!]: value })
      }
      await check(network)
      await traceJson(network, '172.16.10.102', 'server01', { bidir: true })
    }),
    { numRuns: countRuns(40) },
  )
})
