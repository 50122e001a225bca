import { describe, expect, it } from 'vitest'
import { buildPathGraph, type PathGraph } from '../../../web/pages/trace/path-graph.ts'
import {
  describeAsymmetry,
  formatHeadline,
  listFindings,
  type TraceJson,
} from '../../../web/pages/trace/trace-result.ts'
import { type FakeNetwork, linkLocal } from '../../support/query/fake-network.ts'
import { centralGateway, leafSpine, overlay, traceJson, wideLeafSpine } from '../query/trace/helpers.ts'

const FAR = '10.1.2.101'

const runTrace = (network: FakeNetwork, to = FAR, from = 'server01'): Promise<TraceJson> =>
  traceJson(network, to, from, { bidir: true })

const dropRoute = (network: FakeNetwork, host: string, prefix = '10.1.2.0/24') =>
  network.drop('route', ({ hostname, row }) => hostname === host && row.prefix === prefix)

const blackhole = (network: FakeNetwork, host: string, ip = FAR) =>
  network.route(host, `${ip}/32`, [], { type: 'blackhole' })

/** Lists everything that is drawn as a problem. */
function listMarks({ stages, links }: PathGraph): string[] {
  const marks = stages.flat().flatMap(({ hostnames, level, inPorts, outPorts, problems }) => {
    const name = hostnames.join(' ') || 'outside'
    return [
      level && `${level} node ${name}`,
      ...[...inPorts, ...outPorts].map((port) => port.level && `${port.level} port ${name} ${port.names}`),
      ...problems.map((problem) => `${problem.level} reason at ${name}`),
    ]
  })
  const faulty = links.filter(({ state }) => state !== 'delivered' && state !== 'used')
  return [...marks, ...faulty.map(({ state }) => `${state} link`)].filter((mark) => mark !== undefined)
}

const listNames = ({ stages }: PathGraph) =>
  stages.map((nodes) => nodes.map(({ hostnames }) => hostnames.join(' ')))

it.each<[string, (network: FakeNetwork) => FakeNetwork, string, string[]]>([
  ['a healthy network', (network) => network, 'Delivered', []],
  [
    'a blackhole',
    (network) => blackhole(network, 'spine01'),
    'Dropped at spine01 on 1 of 2 paths',
    ['bad node spine01', 'bad reason at spine01'],
  ],
  [
    'a drop on all paths',
    (network) => blackhole(network, 'leaf02'),
    'Dropped at leaf02',
    ['bad node leaf02', 'bad reason at leaf02'],
  ],
  [
    'an egress port of a node that a healthy path shares',
    (network) => network.change('leaf01', 'swp51', { state: 'down' }),
    'Dropped at leaf01 on 1 of 2 paths',
    ['bad reason at leaf01'],
  ],
  [
    'an ingress port of a node that a healthy path shares',
    (network) => network.change('leaf02', 'swp51', { state: 'down' }),
    'Dropped at leaf02 on 1 of 2 paths',
    ['bad port leaf02 swp51', 'bad reason at leaf02', 'bad link'],
  ],
  [
    'a silent agent',
    (network) => network.silent('spine01'),
    'Delivery unknown',
    ['unknown node spine01', 'unknown reason at spine01', 'unknown link'],
  ],
  [
    'an MTU mismatch',
    (network) => network.change('leaf01', 'swp51', { mtu: 1400 }),
    'Delivered, with warnings',
    ['warning port leaf01 swp51', 'warning port spine01 swp1', 'warning link'],
  ],
  [
    'a drop on the way back',
    (network) => blackhole(network, 'leaf02', '10.1.1.101'),
    'Reply dropped at leaf02',
    [],
  ],
])('marks only the culprit: %s', async (_, change, headline, marks) => {
  const result = await runTrace(change(leafSpine()))
  expect(formatHeadline(result)).toBe(headline)
  expect(listMarks(buildPathGraph(result, 5))).toEqual(marks)
})

it('unrolls a loop, and marks the second visit', async () => {
  const network = dropRoute(leafSpine(), 'spine01')
  network.route('spine01', '10.1.2.0/24', [`${linkLocal('leaf01', 'swp51')}: swp1`])
  const { stages } = buildPathGraph(await runTrace(network), 5)
  expect([stages[1]![0], stages[3]![0]]).toMatchObject([
    { hostnames: ['leaf01'], level: undefined },
    { hostnames: ['leaf01'], level: 'bad' },
  ])
})

describe('an unknown outcome', () => {
  it('ends outside the monitored network, behind the last port', async () => {
    const network = leafSpine().address('leaf02', 'swp9', '192.0.2.1/24')
    network.link('leaf02', 'swp9')
    network.neighbor('leaf02', 'swp9', '192.0.2.9', '02:00:00:00:00:fe')
    network.route('leaf02', '10.1.1.101/32', ['192.0.2.9: swp9'])
    const graph = buildPathGraph(await runTrace(network, '10.1.1.101', 'leaf02'), 5)
    expect(listMarks(graph)).toEqual(['unknown node outside', 'unknown reason at outside', 'unknown link'])
    expect(graph.stages).toMatchObject([[{ outPorts: [{ names: ['swp9'] }] }], [{ isMonitored: false }]])
  })

  it('draws nothing if the source is not found', async () => {
    for (const from of ['server09', '10.9.9.9']) {
      const result = await runTrace(leafSpine(), FAR, from)
      expect(buildPathGraph(result, 5).stages).toEqual([])
      expect(listFindings(result)).toContainEqual({
        level: 'unknown',
        text: expect.stringContaining(from),
        scope: 'forward path',
      })
    }
  })

  it('blames no node, and shows no link as good, if only the probes fail', async () => {
    const probe = { source: '10.1.1.101', target: FAR, vrf: 'default', state: 'down', lossPercent: 100 }
    const graph = buildPathGraph(await runTrace(leafSpine().put('probe', 'server01', probe)), 5)
    expect(listMarks(graph)).toEqual(Array(6).fill('unknown link'))
    expect(graph.stages.flat().some(({ isDestination }) => isDestination)).toBe(false)
  })

  it('is reported if the search was cut short', async () => {
    const result = { ...(await runTrace(leafSpine())), truncatedResult: true }
    expect(listFindings(result)).toMatchObject([{ level: 'unknown' }])
  })
})

describe('a tunnel', () => {
  const tunnel = { vni: 10, fromVteps: ['10.0.0.11'], toVteps: ['10.0.0.12'], fromStage: 1 }

  it('spans its VTEPs as long as one path arrives, and is open otherwise', async () => {
    const network = dropRoute(overlay(), 'spine01', '10.0.0.12/32')
    const listTunnels = async () => buildPathGraph(await runTrace(network, '172.16.10.102'), 5).tunnels
    expect(await listTunnels()).toEqual([{ ...tunnel, toStage: 3, isOpen: false }])
    dropRoute(network, 'spine02', '10.0.0.12/32')
    expect(await listTunnels()).toEqual([{ ...tunnel, toStage: 2, isOpen: true }])
  })

  it('follows another at a gateway, over the same spines', async () => {
    const graph = buildPathGraph(await runTrace(centralGateway(), '172.16.20.103'), 5)
    const spines = ['spine01', 'spine02']
    expect(listNames(graph)).toEqual([
      ['server01'],
      ['leaf01'],
      spines,
      ['leaf02'],
      spines,
      ['leaf01'],
      ['server03'],
    ])
    expect(graph.tunnels).toEqual([
      { ...tunnel, toStage: 3, isOpen: false },
      { vni: 20, fromVteps: ['10.0.0.12'], toVteps: ['10.0.0.11'], fromStage: 3, toStage: 5, isOpen: false },
    ])
  })

  it('is a warning only if a standard frame no longer fits', async () => {
    expect(listFindings(await runTrace(overlay(), '172.16.10.102'))).toEqual([])
    const network = overlay()
      .change('spine01', 'swp2', { mtu: 1500 })
      .change('leaf02', 'swp51', { mtu: 1500 })
    expect(listFindings(await runTrace(network, '172.16.10.102'))).toMatchObject([
      { level: 'warning', text: expect.stringContaining('1450') },
    ])
  })
})

it('groups the healthy nodes of a wide fabric, and keeps the one that drops', async () => {
  const graph = buildPathGraph(await runTrace(blackhole(wideLeafSpine(16), 'spine11')), 3)
  expect(graph.stages[2]!.map(({ hostnames }) => hostnames.length)).toEqual([1, 1, 14])
  expect(listMarks(graph)).toEqual(['bad node spine11', 'bad reason at spine11'])
  expect(graph.stages[1]![0]!.outPorts.map(({ names }) => names.length)).toEqual([1, 1, 14])
})

it('keeps a link to a faulty port out of the group', async () => {
  const graph = buildPathGraph(
    await runTrace(wideLeafSpine(16).change('leaf02', 'swp57', { state: 'down' })),
    2,
  )
  expect(graph.stages[2]![0]!.hostnames).toEqual(['spine07'])
  expect(listMarks(graph)).toEqual(['bad port leaf02 swp57', 'bad reason at leaf02', 'bad link'])
})

it('fits several kinds of problems into two boxes', async () => {
  const network = blackhole(wideLeafSpine(8), 'spine03')
    .silent('spine04')
    .change('spine05', 'swp1', { mtu: 1500 })
  expect(buildPathGraph(await runTrace(network), 2).stages[2]).toMatchObject([
    { hostnames: ['spine03', 'spine04'], problems: [{ level: 'bad' }, { level: 'unknown' }] },
    { hostnames: { length: 6 }, problems: [] },
  ])
})

it('never groups dropping nodes with healthy ones', async () => {
  const network = wideLeafSpine(8)
  for (const i of [1, 3, 5, 7]) blackhole(network, `spine0${i}`)
  expect(buildPathGraph(await runTrace(network), 2).stages[2]).toMatchObject([
    { level: 'bad', hostnames: ['spine01', 'spine03', 'spine05', 'spine07'] },
    { level: undefined, hostnames: ['spine02', 'spine04', 'spine06', 'spine08'] },
  ])
})

it('shows the errors of a port at that port', async () => {
  const counts = { seconds: 240, rxErrors: 12, rxDrops: 0, txErrors: 0, txDrops: 0 }
  const result = {
    ...(await runTrace(leafSpine())),
    linkErrors: [{ hostname: 'spine02', interface: 'swp1', ...counts }],
  }
  expect(listMarks(buildPathGraph(result, 5))).toEqual([
    'warning port spine02 swp1',
    'warning reason at spine02',
  ])
  expect(listFindings(result)).toMatchObject([{ text: 'spine02 swp1: 12 RX errors in the last 4m:0s' }])
})

it('warns of probe loss that is too small to change the verdict', async () => {
  const probe = { source: '10.1.1.101', target: FAR, state: 'lossy', lossPercent: 5, rttMs: 1 }
  const result = { ...(await runTrace(leafSpine())), probe }
  expect(formatHeadline(result)).toBe('Delivered, with warnings')
  expect(listFindings(result)).toMatchObject([
    { text: `5% of the probes from 10.1.1.101 to ${FAR} are lost` },
  ])
})

it('lists an MTU mismatch once for both directions', async () => {
  expect(listFindings(await runTrace(leafSpine().change('leaf01', 'swp51', { mtu: 1400 })))).toMatchObject([
    { scope: '1 of 2 forward paths, 1 of 2 return paths' },
  ])
})

it('names the nodes that only one direction uses', async () => {
  const symmetric = await runTrace(leafSpine())
  const wide = await runTrace(wideLeafSpine(3))
  expect(describeAsymmetry(symmetric, symmetric.back!)).toBeUndefined()
  expect(describeAsymmetry(wide, wide.back!)).toBe('Asymmetric routing: only the forward path uses spine03')
})

it('draws a path as good only if it is verified', async () => {
  const draw = async (network: FakeNetwork) => {
    const { stages, links } = buildPathGraph(await runTrace(network), 5)
    return [stages.at(-1)![0]!.isUnverified, ...new Set(links.map(({ state }) => state))]
  }
  const program = { kind: 'xdp', name: 'guard', interface: 'swp1', hook: 'ingress', family: 'any' }
  expect(await draw(leafSpine())).toEqual([false, 'delivered'])
  expect(await draw(leafSpine().put('filter', 'leaf01', program))).toEqual([true, 'used'])
})
