import fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { buildLeafSpine, type FabricSizes } from '../../../lab/fabric/topology.ts'
import {
  buildTopologyGraph,
  type ReportedCable,
  type TopologyRows,
} from '../../../src/query/topology/graph.ts'
import { inferTiers } from '../../../src/query/topology/tiers.ts'
import { layOutTopology } from '../../../web/pages/topology/layout.ts'

const NO_ROWS: TopologyRows = {
  agents: [],
  cables: [],
  down: [],
  bgp: [],
  misplaced: [],
  resolveHost: (name) => name,
}
const agents = (...names: string[]) => names.map((hostname) => ({ hostname, status: 'Fresh' }))
const planRow = (hostname: string, port: string, peerHostname: string, peerInterface: string) => ({
  hostname,
  interface: port,
  peerHostname,
  peerInterface,
})

const cable = (hostname: string, port: string, peer: string, peerPort: string, evidence = 'current') =>
  ({
    ends: [
      { hostname, port },
      { hostname: peer, port: peerPort },
    ],
    evidence,
  }) as ReportedCable

/** Builds the rows that the agents of a leaf-spine fabric report. */
function fabric(sizes: FabricSizes) {
  const { nodes, cables: pairs } = buildLeafSpine(sizes)
  const cables = pairs.flatMap(([result, other]) => [
    cable(result.node, result.port, other.node, other.port),
    cable(other.node, other.port, result.node, result.port),
  ])
  return { ...NO_ROWS, agents: agents(...nodes.map(({ name }) => name)), cables }
}

describe('buildTopologyGraph', () => {
  const states = (rows: Partial<TopologyRows>) =>
    buildTopologyGraph({ ...NO_ROWS, ...rows }).bundles.flatMap(({ hosts, cables, state }) => [
      `${hosts.join('-')} ${state}`,
      ...cables.map(({ ends, state, reason }) =>
        [...ends.map(({ hostname, port }) => `${hostname}:${port}`), state, reason].join(' ').trim(),
      ),
    ])

  it('keeps a failed cable after LLDP has dropped the neighbor', () => {
    const before = cable('leaf01', 'swp51', 'spine01', 'swp1', 'lost')
    const rows = { agents: agents('leaf01', 'spine01'), cables: [before] }
    const down = [{ hostname: 'spine01', interface: 'swp1', adminState: 'down', lastChanged: 7 }]
    const line = 'leaf01:swp51 spine01:swp1'
    expect(states({ ...rows, down })).toContain(`${line} down spine01 swp1 is administratively down`)
    expect(states(rows)).toContain(`${line} unknown LLDP neighbor lost`)
  })

  it('adds each missing blueprint cable once', () => {
    const cables = [cable('leaf01', 'swp51', 'spine02', 'swp1')]
    const plan = planRow('leaf01', 'swp51', 'spine01', 'swp1')
    const misplaced = [
      { ...plan, reason: 'connected to spine02 swp1', lastChanged: 7 },
      { ...planRow('spine01', 'swp1', 'leaf01', 'swp51'), reason: 'no LLDP neighbor' },
    ]
    const rows = { agents: agents('leaf01', 'spine01'), cables, misplaced }
    expect(states(rows)).toEqual([
      ...['leaf01-spine02 up', 'leaf01:swp51 spine02:swp1 up', 'leaf01-spine01 missing'],
      'leaf01:swp51 spine01:swp1 missing expected by the blueprint; connected to spine02 swp1',
    ])
    expect(states({ ...rows, cables: [cable('leaf01', 'swp51', 'spine01', 'swp1')] })).toEqual([
      'leaf01-spine01 up',
      'leaf01:swp51 spine01:swp1 up',
    ])
  })

  it('gives a bundle the state of its worst cable, and marks stale cables as unknown', () => {
    const cables = [cable('leaf01', 'swp51', 'spine01', 'swp1'), cable('leaf01', 'swp52', 'spine01', 'swp2')]
    const session = { hostname: 'leaf01', peerName: 'swp51', state: 'failed', reason: 'Hold Timer Expired' }
    const rows = { agents: agents('leaf01'), cables, bgp: [session] }
    expect(states(rows)).toEqual([
      'leaf01-spine01 failed',
      'leaf01:swp51 spine01:swp1 failed BGP session from leaf01 to swp51 failed: Hold Timer Expired',
      'leaf01:swp52 spine01:swp2 up',
    ])
    const old = cables.map((row) => ({ ...row, evidence: 'stale' as const }))
    expect(states({ ...rows, bgp: [], cables: old })[0]).toBe('leaf01-spine01 unknown')
    const { nodes } = buildTopologyGraph({ ...NO_ROWS, ...rows, cables: [] })
    expect(nodes.get('leaf01')!.failedSessions).toEqual([
      'BGP session from leaf01 to swp51 failed: Hold Timer Expired',
    ])
  })

  it('limits the neighbors of one host, and ignores malformed rows', () => {
    const inventedNeighbors = Array.from({ length: 100_000 }, (_, i) =>
      cable('evil', `swp${i}`, `host${i}`, 'eth0'),
    )
    const repeatedNeighbors = Array.from({ length: 100_000 }, (_, i) =>
      cable('evil', `swp${i}`, 'leaf01', `swp${i}`),
    )
    const malformed = [cable('leaf01', '7', '', ''), cable('leaf01', 'swp2', 'leaf01', 'swp3')]
    const cables = [
      ...inventedNeighbors,
      ...repeatedNeighbors,
      ...malformed,
      cable('leaf01', 'swp1', 'leaf02', 'swp1'),
    ]
    const { nodes, truncatedHosts } = buildTopologyGraph({
      ...NO_ROWS,
      agents: agents('evil', 'leaf01', 'leaf02'),
      cables,
    })
    expect(truncatedHosts).toEqual(['evil'])
    expect(nodes.size).toBeLessThan(600)
  })
})

describe('the topology layout', () => {
  const layOut = (rows: TopologyRows, width: number) => {
    const graph = buildTopologyGraph(rows)
    const tiers = inferTiers(graph)
    const ordered = new Map([...graph.nodes.keys()].map((name) => [name, tiers.get(name)]))
    return { levels: ordered, ...layOutTopology(ordered, graph.bundles, width) }
  }

  it.each([
    ['10 nodes', { spines: 2, leaves: 4, servers: 4, exits: 0 }, 1232],
    ['10 nodes on a phone', { spines: 2, leaves: 4, servers: 4, exits: 0 }, 358],
    ['250 nodes', { spines: 4, leaves: 40, servers: 205, exits: 1 }, 1232],
    ['250 nodes on a phone', { spines: 4, leaves: 40, servers: 205, exits: 1 }, 358],
    ['two pairs of switches', { spines: 2, leaves: 2, servers: 0, exits: 0 }, 1232],
    ['switches without a server', { spines: 2, leaves: 6, servers: 0, exits: 0 }, 1232],
  ])('of %s puts spines above leaves above servers, without overlaps', (_, sizes, width) => {
    const { levels: tiers, boxes, height } = layOut(fabric(sizes), width)
    const roles = { spine: 2, leaf: 1, exit: 1, server: 0 }
    for (const [name, tier] of tiers)
      expect([name, tier]).toEqual([name, roles[name.replace(/\d+/, '') as 'leaf']])
    const all = [...boxes.values()]
    expect(all).toHaveLength(tiers.size)
    for (const { x, y, ...size } of all) {
      expect(x).toBeGreaterThanOrEqual(0)
      expect(x + size.width).toBeLessThanOrEqual(width)
      expect(y + size.height).toBeLessThanOrEqual(height)
    }
    const overlapping = all.filter((a, i) =>
      all.slice(i + 1).some((b) => Math.abs(a.x - b.x) < a.width && Math.abs(a.y - b.y) < a.height),
    )
    expect(overlapping).toEqual([])
    const y = (name: string) => boxes.get(name)!.y
    expect(y('spine01')).toBeLessThan(y('leaf01'))
    if (sizes.servers > 0) expect(y('leaf01')).toBeLessThan(y('server01'))
  })

  it('puts superspines above the spines of serverless pods, even if a leaf has lost a cable', () => {
    const pods = [1, 2, 3]
    const planes = [1, 2]
    const leaves = [1, 2, 3, 4]
    const cables = pods.flatMap((pod) =>
      planes.flatMap((plane) => [
        cable(`spine${pod}${plane}`, 'swp51', `super${plane}`, `swp${pod}`),
        ...leaves.map((i) => cable(`spine${pod}${plane}`, `swp${i}`, `rack${pod}${i}`, `swp5${plane}`)),
      ]),
    )
    const { levels: tiers } = layOut({ ...NO_ROWS, cables: cables.slice(0, -1) }, 1232)
    const roles = new Set([...tiers].map(([name, tier]) => `${name.replace(/\d+/, '')} ${tier}`))
    expect([...roles].sort()).toEqual(['rack 1', 'spine 2', 'super 3'])
  })

  it('groups serverless leaves that share the same spines', () => {
    const { racks, height } = layOut(fabric({ spines: 4, leaves: 200, servers: 0, exits: 0 }), 1232)
    expect(racks).toHaveLength(1)
    expect(height).toBeLessThan(900)
  })

  it('positions every node, for any cabling and before the width is known', () => {
    const node = fc.nat(12).map((n) => `node${n}`)
    const port = fc.constantFrom('swp1', 'swp2', 'eth0', 'eth1')
    const cabling = fc.array(fc.tuple(node, port, node, port), { maxLength: 30 })
    fc.assert(
      fc.property(cabling, fc.constantFrom(0, 20, 358, 1232), (ends, width) => {
        const {
          levels: tiers,
          boxes,
          height,
        } = layOut({ ...NO_ROWS, cables: ends.map((end) => cable(...end)) }, width)
        expect([...boxes.keys()].sort()).toEqual([...tiers.keys()].sort())
        for (const { x, y } of boxes.values()) expect(Math.min(x, y, height - y)).toBeGreaterThanOrEqual(0)
      }),
      { numRuns: 500, examples: [[[['node1', 'swp1', 'node2', 'swp1']], 0]] },
    )
  })

  it('excludes the management network from the tiers', () => {
    const rows = fabric({ spines: 2, leaves: 4, servers: 4, exits: 0 })
    const managed = rows.agents.map(({ hostname }, i) => cable(String(hostname), 'eth0', 'oob', `swp${i}`))
    const { levels: tiers } = layOut({ ...rows, cables: [...rows.cables, ...managed] }, 1232)
    expect(['oob', 'spine01', 'leaf01', 'server01'].map((name) => tiers.get(name))).toEqual([
      undefined,
      2,
      1,
      0,
    ])
  })

  it('handles a network without cables', () => {
    const { boxes } = layOut({ ...NO_ROWS, agents: agents('leaf01', 'leaf02') }, 1232)
    expect([...boxes.keys()]).toEqual(['leaf01', 'leaf02'])
    expect(layOut(NO_ROWS, 1232).height).toBe(0)
  })
})
