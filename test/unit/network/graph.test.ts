import { describe, expect, it } from 'vitest'
import { findLastEdges } from '../../../src/network/graph/last-edges.ts'
import { findPaths } from '../../../src/network/graph/path-model.ts'
import { loadReachability } from '../../../src/query/checks/baseline-handler.ts'
import type { IntentRule } from '../../../src/settings/intent/schema.ts'
import { runCheck } from '../../support/limits.ts'
import { type FakeNetwork, linkLocal } from '../../support/query/fake-network.ts'
import { NOW, show } from '../../support/query/fake-reader.ts'
import { putChain, toChainRow } from '../../support/query/fake-rulesets.ts'
import { SharedModel } from '../../support/query/shared-model.ts'
import { getMac, leafSpine, overlay } from '../query/trace/helpers.ts'

const via = (peer: string, peerPort: string, port: string) => `${linkLocal(peer, peerPort)}: ${port}`
const STATEFUL = ['ct state established,related accept', 'ct state invalid drop']
const SNAT = ['ip saddr 10.1.1.0/24 snat ip to 10.0.0.11']
const REACH: IntentRule[] = [{ name: 'r', kind: 'reach', sources: ['server01'], targets: ['server02'] }]

const checkPaths = (network: FakeNetwork) => runCheck(network, 'reachability')
const checkIntent = (network: FakeNetwork) => runCheck(network, 'reachability', { tests: '3' }, REACH)

function createRouters(): FakeNetwork {
  const network = leafSpine()
  for (const hostname of ['leaf01', 'leaf02', 'spine01', 'spine02'])
    network.put('bgp', hostname, { vrf: 'default', peerName: '192.0.2.1', state: 'established' })
  return network
}

function reroute(network: FakeNetwork, hostname: string, prefix: string, nexthops: string[], fields = {}) {
  network.drop('route', (one) => one.hostname === hostname && one.row.prefix === prefix)
  return network.route(hostname, prefix, nexthops, fields)
}

const blackhole = (network: FakeNetwork, hostname: string, prefix: string) =>
  reroute(network, hostname, prefix, [], { type: 'blackhole' })

describe('sources', () => {
  it('keep an end that others come to past a filter', async () => {
    const network = createRouters().change('spine02', 'swp2', { state: 'down' })
    // leaf01 is a junction, so only spine02 shares its end with the subnet.
    putChain(network, 'leaf01', 'output', ['ip saddr 10.0.0.11 ip daddr 10.1.2.7 drop'])
    putChain(network, 'leaf01', 'forward', ['ip daddr 10.1.2.7 drop'])
    const { graphs } = findPaths(await new SharedModel(network).run((all) => loadReachability(all, NOW)))
    const sources = [
      { hostname: 'server01', vrf: 'default', ip: '10.1.1.101' },
      { hostname: 'spine02', vrf: 'default', ip: '10.0.0.22' },
    ]
    const { ends } = graphs.getSolver(sources, 4).solve('10.1.2.101')
    expect([...ends].flatMap(([{ stop }, members]) => (stop ? members.list() : [])).sort()).toEqual([0, 1])
  })

  it('are rejected by rp_filter if a `from` rule discards the way back', async () => {
    const network = (await createRouters().learn()).settings('leaf01', 'swp1', { rpFilter: 1 })
    network.rules('leaf01', ['from 10.1.2.101', 'blackhole'])
    expect((await checkIntent(network)).reasons).toContainEqual(
      expect.stringContaining('rp_filter on leaf01'),
    )
  })
})

describe('a tunnel is followed again while its underlay changes', () => {
  const PORT_CHAIN = toChainRow('ingress', ['ip saddr 10.9.9.9 drop'], 'filter', ['swp1'])

  it.each([
    [
      'a node with rp_filter loses its links',
      (network) => network.silent('spine01', { link: { since: 1, why: 'broken' } }),
      'delivered,unknown',
    ],
    [
      'a port loses its filter',
      (_, model) => model.write([['ruleset', 'spine01', PORT_CHAIN, true]]),
      'delivered',
    ],
  ])('when %s', async (_, change, expected) => {
    const network = overlay()
      .settings('spine01', 'swp1', { rpFilter: 1 })
      .put('ruleset', 'spine01', PORT_CHAIN)
    // The chain then belongs to a port beneath the routed interface.
    network.change('spine01', 'swp1', { master: 'bond1' }).settings('spine01', 'bond1', { rpFilter: 1 })
    const bond = {
      type: 'bond',
      members: ['swp1'],
      active: ['swp1'],
      macAddress: getMac(network, 'spine01', 'swp1'),
    }
    network.link('spine01', 'bond1', bond)
    network.drop('route', ({ hostname, row }) => hostname === 'spine01' && row.prefix === '10.0.0.11/32')
    network.route('spine01', '10.0.0.11/32', [via('leaf01', 'swp51', 'bond1')])
    const model = new SharedModel(network)
    const listVerdicts = () =>
      model.run(async (sources) => {
        const { graphs } = findPaths(await loadReachability(sources, NOW))
        const source = { hostname: 'server01', vrf: 'default', ip: '172.16.10.101' }
        const { ends } = graphs.getSolver([source], 4).solve('172.16.10.102')
        return `${[...ends.keys()].map(({ stop }) => stop?.verdict ?? 'delivered').sort()}`
      })
    expect(await listVerdicts()).toBe('delivered')
    change(network, model)
    model.write([['forwarding', 'server01', { interface: 'eth1', rpFilter: 0 }]])
    expect(await listVerdicts()).toBe(expected)
  })
})

describe('a reply', () => {
  it('fails an intent rule at a stateful firewall that has not seen its request', async () => {
    const network = putChain(createRouters(), 'spine02', 'forward', STATEFUL)
    expect((await checkIntent(network)).outcome).toBe('passed')
    reroute(network, 'leaf01', '10.1.2.0/24', [via('spine01', 'swp1', 'swp51')])
    expect((await checkIntent(network)).reasons).toEqual([
      expect.stringMatching(/on the return path, a packet filter on spine02/),
    ])
  })

  it('fails an intent rule if the address that NAT gave its request has no route', async () => {
    const network = putChain(createRouters(), 'leaf01', 'postrouting', SNAT, 'nat')
    expect((await checkIntent(network)).outcome).toBe('passed')
    expect((await checkIntent(blackhole(network, 'leaf02', '10.0.0.11/32'))).reasons).toEqual([
      expect.stringMatching(/on the return path, leaf02 matched the blackhole route/),
    ])
  })

  it('that one path drops fails, although another cannot be traced', async () => {
    const network = putChain(createRouters(), 'leaf01', 'postrouting', SNAT, 'nat')
    network.link('spine01', 'swp9')
    reroute(network, 'spine01', '10.0.0.11/32', ['192.0.2.1: swp9'])
    expect((await checkIntent(blackhole(network, 'spine02', '10.0.0.11/32'))).outcome).toBe('failed')
  })

  it('to a translated request is followed to each host that is routed differently', async () => {
    const network = createRouters().node('server03')
    const access = { master: 'bridge', vlans: ['10'], pvid: 10 }
    for (const table of ['address', 'route', 'neighbor'])
      network.drop(table, ({ row }) => /^10\.1\.1\.1(\/|$|01$)/.test(`${row.address ?? row.ipAddress}`))
    network.change('leaf01', 'swp1', access).link('leaf01', 'swp3', access)
    network.link('leaf01', 'bridge', { type: 'bridge', vlans: ['10'], pvid: 10 })
    network.drop('route', ({ hostname, row }) => hostname === 'leaf01' && `${row.nexthops}` === 'swp1')
    network.address('leaf01', 'bridge', '10.1.1.1/24').link('server03', 'eth1', { type: 'eth' })
    network.address('server03', 'eth1', '10.1.1.103/24').cable('leaf01', 'swp3', 'server03', 'eth1')
    putChain(network.route('server03', '0.0.0.0/0', ['10.1.1.1: eth1']), 'leaf01', 'postrouting', SNAT, 'nat')
    expect((await checkPaths(await network.learn())).outcome).toBe('passed')
    // Only the replies of server02 are dropped, and not its own requests.
    putChain(network, 'server03', 'input', ['ip saddr 10.1.2.101 ct state established drop'])
    expect((await checkPaths(network)).failedNodes).toMatchObject([
      { pairs: '1', example: 'server03 to 10.1.2.101' },
    ])
  })

  it('that never passed does not fail a baseline that was learned without replies', async () => {
    const network = await createRouters().learn()
    putChain(network, 'server01', 'input', ['ct state established drop'])
    expect((await checkPaths(network)).outcome).toBe('failed')
    network.baseline = new Map([...network.baseline, ['revision', '{"version":1,"id":"a"}']])
    expect((await checkPaths(network)).outcome).toBe('passed')
    expect((await checkPaths(await network.learn())).outcome).toBe('passed')
  })
})

describe.each([
  ['a policy rule', (network: FakeNetwork) => network.rules('spine02', ['from all iif swp1', 'blackhole'])],
  ['a firewall', (network: FakeNetwork) => putChain(network, 'spine02', 'forward', ['drop'])],
])('if %s drops what spine02 forwards', (_, change) => {
  it('the loss of spine01 is a cut', async () => {
    const request = { question: 'impact', args: { json: true }, hostname: 'spine01' } as const
    const { body, exit } = await show(request, change(createRouters()).reader(), NOW)
    expect([JSON.parse(body).result, exit]).toEqual(['cut', 1])
  })

  it('check redundancy fails', async () => {
    const network = await createRouters().learn()
    expect((await runCheck(network, 'redundancy')).outcome).toBe('passed')
    expect((await runCheck(change(network), 'redundancy')).reasons).toContainEqual(
      expect.stringMatching(/depends on .*spine01/),
    )
  })
})

it.each([
  ['no other route', false],
  ['a default route', true],
])("a dead leaf's subnet names the cables to that leaf, with %s", async (_, hasDefault) => {
  const network = createRouters()
  for (const spine of hasDefault ? ['spine01', 'spine02'] : [])
    network.route(spine, '0.0.0.0/0', ['192.0.2.1: swp9']).link(spine, 'swp9')
  if (hasDefault) network.route('leaf01', '0.0.0.0/0', [via('spine01', 'swp1', 'swp51')])
  const model = new SharedModel(network)
  const findEdges = () =>
    model.run(async (sources) => {
      const { graphs } = findPaths(await loadReachability(sources, NOW))
      const start = { hostname: 'leaf01', vrf: 'default' }
      graphs.getGraph('10.1.2.1', true).findFate(graphs.nodes.getState(start, 4))
      return findLastEdges(graphs, { ip: '10.1.2.1', isPrefix: true }, [start]).edges?.map(String).sort()
    })
  expect(await findEdges()).toBeUndefined()
  // The withdrawals arrive one by one.
  for (const name of ['spine01', 'spine02', 'leaf01']) {
    const { row } = network
      .rows('route')
      .find((one) => one.hostname === name && one.row.prefix === '10.1.2.0/24')!
    model.write([['route', name, row, true]])
    await findEdges()
  }
  expect(await findEdges()).toEqual(['spine01,leaf02', 'spine02,leaf02'])
})
