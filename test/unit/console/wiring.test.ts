import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { buildLeafSpine, type FabricSizes } from '../../../lab/fabric/topology.ts'
import { buildTopologyGraph, type TopologyRows } from '../../../web/pages/topology/graph.ts'
import { layOutTopology, NODE_HEIGHT_PX } from '../../../web/pages/topology/layout.ts'
import { inferTiers } from '../../../web/pages/topology/tiers.ts'

const nothing: TopologyRows = { agents: [], lldp: [], changes: [], down: [], bgp: [], misplaced: [] }
const agents = (...names: string[]) => names.map((hostname) => ({ hostname, status: 'Fresh' }))
const heard = (hostname: string, port: string, peerHostname: string, peerInterface: string) => ({
  ...{ hostname, interface: port, peerHostname, peerInterface },
})

/** What the agents of such a fabric tell. */
function fabric(sizes: FabricSizes) {
  const { nodes, cables } = buildLeafSpine(sizes)
  const lldp = cables.flatMap(([one, other]) => [
    heard(one.node, one.port, other.node, other.port),
    heard(other.node, other.port, one.node, one.port),
  ])
  return { ...nothing, agents: agents(...nodes.map(({ name }) => name)), lldp }
}

describe('who is wired to whom', () => {
  const states = (told: Partial<TopologyRows>) =>
    buildTopologyGraph({ ...nothing, ...told }).bundles.flatMap(({ hosts, cables, state }) => [
      `${hosts.join('-')} ${state}`,
      ...cables.map(({ ends, state, reason }) =>
        [...ends.map(({ hostname, port }) => `${hostname}:${port}`), state, reason].join(' ').trim(),
      ),
    ])

  it('is told once, whichever names the two ends have for each other', () => {
    const lldp = [
      heard('leaf01', 'swp1', 'WEB01.example.net.', '02:00:00:00:00:01'),
      heard('web01', 'eth0', 'leaf01.example.net', 'swp1'),
    ]
    expect(states({ agents: agents('leaf01', 'web01'), lldp })).toEqual([
      'leaf01-web01 up',
      'leaf01:swp1 web01:eth0 up',
    ])
  })

  it('is remembered where a cable breaks, and LLDP forgets it', () => {
    const before = heard('leaf01', 'swp51', 'spine01', 'swp1')
    const gone = { hostname: 'leaf01', interface: 'swp51', dbState: 'Del', before }
    const told = { agents: agents('leaf01', 'spine01'), changes: [gone] }
    const down = [{ hostname: 'spine01', interface: 'swp1', adminState: 'down', lastChanged: 7 }]
    const line = 'leaf01:swp51 spine01:swp1'
    expect(states({ ...told, down })).toContain(`${line} down spine01 swp1 is turned off`)
    expect(states(told)).toContain(`${line} unknown LLDP hears nobody there any more`)
    const lldp = [heard('leaf01', 'swp51', 'spine02', 'swp1')]
    expect(states({ ...told, lldp })).toEqual(['leaf01-spine02 up', 'leaf01:swp51 spine02:swp1 up'])
  })

  it('has the cables that the blueprint has and nobody hears, each once', () => {
    const lldp = [heard('leaf01', 'swp51', 'spine02', 'swp1')]
    const plan = heard('leaf01', 'swp51', 'spine01', 'swp1')
    const misplaced = [
      { ...plan, reason: 'it leads to spine02 swp1', lastChanged: 7 },
      { ...heard('spine01', 'swp1', 'leaf01', 'swp51'), reason: 'nobody is heard there by LLDP' },
    ]
    const told = { agents: agents('leaf01', 'spine01'), lldp, misplaced }
    expect(states(told)).toEqual([
      ...['leaf01-spine02 up', 'leaf01:swp51 spine02:swp1 up', 'leaf01-spine01 missing'],
      'leaf01:swp51 spine01:swp1 missing by the blueprint; it leads to spine02 swp1',
    ])
    expect(states({ ...told, lldp: [plan] })).toEqual(['leaf01-spine01 up', 'leaf01:swp51 spine01:swp1 up'])
  })

  it('is as bad as the worst between two nodes; what nobody vouches for is not known', () => {
    const lldp = [heard('leaf01', 'swp51', 'spine01', 'swp1'), heard('leaf01', 'swp52', 'spine01', 'swp2')]
    const session = { hostname: 'leaf01', peerName: 'swp51', state: 'failed', reason: 'Hold Timer Expired' }
    const told = { agents: agents('leaf01'), lldp, bgp: [session] }
    expect(states(told)).toEqual([
      'leaf01-spine01 failed',
      'leaf01:swp51 spine01:swp1 failed BGP of leaf01 with swp51 failed: Hold Timer Expired',
      'leaf01:swp52 spine01:swp2 up',
    ])
    const old = lldp.map((row) => ({ ...row, current: false }))
    expect(states({ ...told, bgp: [], lldp: old })[0]).toBe('leaf01-spine01 unknown')
    const { nodes } = buildTopologyGraph({ ...nothing, ...told, lldp: [] })
    expect(nodes.get('leaf01')!.failedSessions).toEqual([
      'BGP of leaf01 with swp51 failed: Hold Timer Expired',
    ])
  })

  it('is not decided by one host that makes up neighbours, nor by rows that make no sense', () => {
    const made = Array.from({ length: 100_000 }, (_, i) => heard('evil', `swp${i}`, `host${i}`, 'eth0'))
    const own = Array.from({ length: 100_000 }, (_, i) => heard('evil', `swp${i}`, 'leaf01', `swp${i}`))
    const odd = [{}, { hostname: 'leaf01', interface: 7, peerHostname: null }] as never[]
    const lldp = [...made, ...own, ...odd, heard('leaf01', 'swp1', 'leaf02', 'swp1')]
    const { nodes, truncatedHosts } = buildTopologyGraph({
      ...nothing,
      agents: agents('evil', 'leaf01', 'leaf02'),
      lldp,
    })
    expect(truncatedHosts).toEqual(['evil'])
    expect(nodes.size).toBeLessThan(600)
  })
})

describe('the picture', () => {
  const drawn = (told: TopologyRows, width: number) => {
    const wiring = buildTopologyGraph(told)
    const levels = inferTiers(wiring)
    const inOrder = new Map([...wiring.nodes.keys()].map((name) => [name, levels.get(name)]))
    return { levels: inOrder, ...layOutTopology(inOrder, wiring.bundles, width) }
  }

  it.each([
    ['10 nodes', { spines: 2, leaves: 4, servers: 4, exits: 0 }, 1232],
    ['10 nodes on a phone', { spines: 2, leaves: 4, servers: 4, exits: 0 }, 358],
    ['250 nodes', { spines: 4, leaves: 40, servers: 205, exits: 1 }, 1232],
    ['250 nodes on a phone', { spines: 4, leaves: 40, servers: 205, exits: 1 }, 358],
    ['two pairs of switches', { spines: 2, leaves: 2, servers: 0, exits: 0 }, 1232],
    ['switches without a server', { spines: 2, leaves: 6, servers: 0, exits: 0 }, 1232],
  ])('of %s has spines above leaves above servers, and no box on another', (_, sizes, width) => {
    const { levels, positions, nodeWidth, height } = drawn(fabric(sizes), width)
    const roles = { spine: 2, leaf: 1, exit: 1, server: 0 }
    for (const [name, level] of levels)
      expect([name, level]).toEqual([name, roles[name.replace(/\d+/, '') as 'leaf']])
    const all = [...positions.values()]
    expect(all).toHaveLength(levels.size)
    for (const { x, y } of all) {
      expect(x).toBeGreaterThanOrEqual(0)
      expect(x + nodeWidth).toBeLessThanOrEqual(width)
      expect(y + NODE_HEIGHT_PX).toBeLessThanOrEqual(height)
    }
    const overlapping = all.filter((a, i) =>
      all.slice(i + 1).some((b) => Math.abs(a.x - b.x) < nodeWidth && Math.abs(a.y - b.y) < NODE_HEIGHT_PX),
    )
    expect(overlapping).toEqual([])
    const y = (name: string) => positions.get(name)!.y
    expect(y('spine01')).toBeLessThan(y('leaf01'))
    if (sizes.servers > 0) expect(y('leaf01')).toBeLessThan(y('server01'))
  })

  it('has superspines above the spines of pods without a server, also where a leaf has lost a cable', () => {
    const [pods, planes, leaves] = [
      [1, 2, 3],
      [1, 2],
      [1, 2, 3, 4],
    ]
    const lldp = pods.flatMap((pod) =>
      planes.flatMap((plane) => [
        heard(`spine${pod}${plane}`, 'swp51', `super${plane}`, `swp${pod}`),
        ...leaves.map((i) => heard(`spine${pod}${plane}`, `swp${i}`, `rack${pod}${i}`, `swp5${plane}`)),
      ]),
    )
    const { levels } = drawn({ ...nothing, lldp: lldp.slice(0, -1) }, 1232)
    const roles = new Set([...levels].map(([name, level]) => `${name.replace(/\d+/, '')} ${level}`))
    expect([...roles].sort()).toEqual(['rack 1', 'spine 2', 'super 3'])
  })

  it('has many leaves without servers stand together, where they have the same spines', () => {
    const { racks, height } = drawn(fabric({ spines: 4, leaves: 200, servers: 0, exits: 0 }), 1232)
    expect(racks).toHaveLength(1)
    expect(height).toBeLessThan(900)
  })

  it('has a place for every node, however they are wired, and before its width is known', () => {
    const [node, port] = [fc.nat(12).map((n) => `node${n}`), fc.constantFrom('swp1', 'swp2', 'eth0', 'eth1')]
    const cables = fc.array(fc.tuple(node, port, node, port), { maxLength: 30 })
    fc.assert(
      fc.property(cables, fc.constantFrom(0, 20, 358, 1232), (ends, width) => {
        const { levels, positions, height } = drawn(
          { ...nothing, lldp: ends.map((end) => heard(...end)) },
          width,
        )
        expect([...positions.keys()].sort()).toEqual([...levels.keys()].sort())
        for (const { x, y } of positions.values())
          expect(Math.min(x, y, height - y)).toBeGreaterThanOrEqual(0)
      }),
      { numRuns: 500, examples: [[[['node1', 'swp1', 'node2', 'swp1']], 0]] },
    )
  })

  it('has no line of a spine go through the box of another', () => {
    const { positions, nodeWidth } = drawn(fabric({ spines: 5, leaves: 8, servers: 8, exits: 0 }), 358)
    const spines = [...positions].flatMap(([name, place]) => (name.startsWith('spine') ? [place] : []))
    expect(new Set(spines.map(({ y }) => y)).size).toBe(2)
    const crossed = spines.flatMap((upper) =>
      spines.filter((lower) => lower.y > upper.y && Math.abs(lower.x - upper.x) < nodeWidth / 2),
    )
    expect(crossed).toEqual([])
  })

  it('knows the network by which switches are managed from the one that they make', () => {
    const told = fabric({ spines: 2, leaves: 4, servers: 4, exits: 0 })
    const managed = told.agents.map(({ hostname }, i) => heard(String(hostname), 'eth0', 'oob', `swp${i}`))
    const { levels } = drawn({ ...told, lldp: [...told.lldp, ...managed] }, 1232)
    expect(['oob', 'spine01', 'leaf01', 'server01'].map((name) => levels.get(name))).toEqual([
      undefined,
      2,
      1,
      0,
    ])
  })

  it('is there of a network of which nobody tells a cable', () => {
    const { positions } = drawn({ ...nothing, agents: agents('leaf01', 'leaf02') }, 1232)
    expect([...positions.keys()]).toEqual(['leaf01', 'leaf02'])
    expect(drawn(nothing, 1232).height).toBe(0)
  })
})
