import { describe, expect, it } from 'vitest'
import { buildLeafSpine, type FabricSizes } from '../../../lab/fabric/topology.ts'
import type { NodeGroup, TopologyLink } from '../../../src/protocol/query/topology.ts'
import { routeLinks } from '../../../web/pages/topology/curves.ts'
import { markFaults, selectFaultArea } from '../../../web/pages/topology/fault-view.ts'
import type { Area } from '../../../web/pages/topology/geometry.ts'
import { toGraph } from '../../../web/pages/topology/graph.ts'
import { layOutTopology } from '../../../web/pages/topology/layout.ts'
import { annotateLines } from '../../../web/pages/topology/port-labels.ts'
import { listCaveats, listDestinations } from '../../../web/pages/topology/problems.ts'
import { layOutSummary } from '../../../web/pages/topology/summary-layout.ts'

const overlaps = (a: Area, b: Area) =>
  a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height
const findOverlaps = (areas: readonly Area[]) =>
  areas.filter((a, i) => areas.slice(i + 1).some((b) => overlaps(a, b)))

describe('port labels', () => {
  function annotate(sizes: FabricSizes, width: number, scale: number, selected?: string) {
    const { nodes, cables } = buildLeafSpine(sizes)
    const links = cables.map(
      ([a, b]): TopologyLink => ({
        hostname: a.node,
        interface: a.port,
        peerHostname: b.node,
        peerInterface: b.port,
        state: 'up',
        reason: '',
        since: null,
        bitsPerSecond: null,
        utilization: null,
        problems: [],
      }),
    )
    const { bundles } = toGraph({ nodes: [], links })
    const tiers = new Map(
      nodes.map(({ name, role }) => [name, role === 'spine' ? 2 : role === 'server' ? 0 : 1]),
    )
    const layout = layOutTopology(tiers, bundles, width)
    const { labels } = annotateLines(routeLinks(bundles, layout), layout, scale, selected)
    expect(findOverlaps([...labels, ...layout.boxes.values()])).toEqual([])
    return { labels, portCount: 2 * bundles.length }
  }
  const CROWDED = { spines: 4, leaves: 16, servers: 0, exits: 0 }

  it('name every port of a small network', () => {
    const { labels, portCount } = annotate({ spines: 2, leaves: 4, servers: 4, exits: 1 }, 1232, 1)
    expect(labels).toHaveLength(portCount)
  })

  it('appear on zooming in, if there was no room', () => {
    const before = annotate(CROWDED, 1232, 1).labels.length
    const after = annotate(CROWDED, 1232, 4).labels.length
    expect(after).toBeGreaterThan(1.5 * before)
  })

  it("name both ends of the selected node's links, even on a phone", () => {
    const { labels } = annotate(CROWDED, 358, 1, 'leaf02')
    const uplinks = labels.filter(
      ({ bundle: { hosts } }) => hosts.includes('leaf02') && hosts.includes('spine01'),
    )
    expect(uplinks.map(({ text }) => text).sort()).toEqual(['swp2', 'swp51'])
  })
})

it.each([310, 600])('fits the largest summary in a card of %d pixels', (width) => {
  const levels = { good: 1, unknown: 0, warning: 0, bad: 0 }
  const groups = [null, 0, 1, 2, 3].flatMap((tier) =>
    (tier === 2 ? [...'abcdef'] : [...'abc', null]).map(
      (hostname): NodeGroup => ({ tier, hostname, levels, worstHostname: 'a', reason: '' }),
    ),
  )
  const { boxes, height } = layOutSummary(groups, width)
  const areas = [...boxes.values()]
  expect(findOverlaps(areas)).toEqual([])
  for (const area of areas) {
    expect(area.x).toBeGreaterThanOrEqual(-0.001)
    expect(area.x + area.width).toBeLessThanOrEqual(width + 0.001)
    expect(area.y + area.height).toBeLessThanOrEqual(height)
  }
})

it('leads from a problem to its alert first, and from a link without an alert to its check', () => {
  const problem = {
    source: 'check',
    level: 'bad',
    hostname: 'leaf01',
    interface: 'swp1',
    message: '',
  } as const
  const problems = ['mtu', 'bgp'].map((name) => ({ ...problem, name, alertId: '3' }))
  expect(listDestinations(problems, 'failed').map(({ path }) => path)).toEqual([
    ...['/alerts/3', '/validation/mtu', '/validation/bgp'],
  ])
  expect(listDestinations([], 'down').map(({ path }) => path)).toEqual(['/validation/interfaces'])
})

it('has a caveat for each input that is missing', () => {
  expect(listCaveats({ checksComplete: true, pending: [], unavailable: [] })).toEqual([])
  expect(listCaveats({ checksComplete: false, pending: ['traffic'], unavailable: ['history'] })).toEqual([
    ...['Failing checks may be missing.', 'Still reading traffic.', 'Cannot read lost links.'],
  ])
})

it('groups and names the racks by the labels site and rack', () => {
  const racks: Record<string, string> = { leaf1: 'r2', leaf2: 'r1', leaf3: 'R2', server1: 'r1' }
  const tiers = new Map(Object.keys(racks).map((name) => [name, Number(name.startsWith('leaf'))]))
  const layout = layOutTopology(tiers, [], 1200, (name) => ({ site: 'ams', rack: racks[name]! }))
  const listMembers = (area: Area) =>
    [...layout.boxes].flatMap(([name, box]) => (overlaps(area, box) ? name : []))
  expect(layout.racks.map((rack) => [rack.name, ...listMembers(rack)])).toEqual([
    ['ams / r1', 'leaf2', 'server1'],
    ['ams / r2', 'leaf1', 'leaf3'],
  ])
})

describe('a fault on the map', () => {
  const tiers = { spine01: 2, leaf01: 1, leaf02: 1, leaf03: 1, server01: 0, server02: 0, db: 0 }
  const nodes = Object.entries(tiers).map(([hostname, tier]) => ({
    hostname,
    tier,
    agentStatus: 'Fresh',
    problems: [],
  }))
  const uplinks = {
    leaf01: 'spine01',
    leaf02: 'spine01',
    leaf03: 'spine01',
    server01: 'leaf02',
    server02: 'leaf01',
  }
  const links = Object.entries(uplinks).map(([hostname, peerHostname]) => ({
    hostname,
    peerHostname,
    state: 'up',
    problems: [],
  }))
  const graph = toGraph({ nodes, links } as never)
  const host = { hostname: 'db', problems: [], endpoints: [{ name: 'db', address: '10.1.0.9' }] }
  const withHost = { ...graph, nodes: new Map([...graph.nodes, ['db', host as never]]) }
  const fault = {
    ...{ alertId: '1', summary: '', cause: null, isSevere: true },
    culprit: 'leaf01',
    victims: ['10.1.0.9', '10.9.9.9'],
    lostPaths: [
      ['server01', '10.1.0.9'],
      ['server01', '10.9.9.9'],
    ] as const,
  }

  it('marks an address on the node that stands for it, and a culprit as such even if it is also a victim', () => {
    const { roles, lostPaths } = markFaults(
      [fault, { ...fault, culprit: null, victims: ['leaf01'] }],
      withHost,
    )
    expect(Object.fromEntries(roles)).toEqual({ leaf01: 'culprit', db: 'victim' })
    expect(lostPaths.map(({ hosts }) => hosts)).toEqual([['db', 'server01']])
  })

  it("narrows a large network to the fault's nodes and the switches next to them", () => {
    const { nodes } = selectFaultArea(withHost, fault)
    expect([...nodes.keys()]).toEqual(['spine01', 'leaf01', 'leaf02', 'server01', 'db'])
  })
})
