import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { forwardingTest } from '../../../src/checks/reachability/forwarding-paths.ts'
import { BridgedMacLister } from '../../../src/network/graph/next-hop-terms.ts'
import { findPaths } from '../../../src/network/graph/path-model.ts'
import { NetworkState } from '../../../src/network/state/network-state.ts'
import { loadReachability } from '../../../src/query/checks/baseline-handler.ts'
import { addressTable } from '../../../src/tables/l3/address.ts'
import { neighborTable } from '../../../src/tables/l3/neighbor.ts'
import { linkTable } from '../../../src/tables/link/link.ts'
import { lldpTable } from '../../../src/tables/link/lldp.ts'
import { listNumbers, listSides, readLimit, runCheck } from '../../support/limits.ts'
import { AlertPipeline } from '../../support/notifier/alert-pipeline.ts'
import { FakeNetwork, linkLocal } from '../../support/query/fake-network.ts'
import { healthy, NOW } from '../../support/query/fake-reader.ts'
import { putChain } from '../../support/query/fake-rulesets.ts'
import { SharedModel } from '../../support/query/shared-model.ts'
import { suspendDeadlines, testAtScale } from '../../support/thorough.ts'
import { leafSpine, overlay } from '../query/trace/helpers.ts'

const ROUTERS = ['leaf01', 'leaf02', 'spine01', 'spine02']
const SESSION = { vrf: 'default', peerName: '192.0.2.1', state: 'established' }
const BLACKHOLE = { type: 'blackhole' }

const load = (network: FakeNetwork) => new SharedModel(network).run((all) => loadReachability(all, NOW))
const check = (network: FakeNetwork) => runCheck(network, 'reachability')
const toMac = (n: number) => `02:01:${n.toString(16).padStart(8, '0').match(/../g)!.join(':')}`
const createRouters = (network = leafSpine()) =>
  ROUTERS.reduce((all, name) => all.put('bgp', name, SESSION), network)

/** Doubles a node's paths to a prefix at each stage, in which each VRF leaks into two others. */
function multiplyPaths(network: FakeNetwork, hostname: string, prefix: string, stages: number): FakeNetwork {
  const { row } = network.rows('route').find((one) => one.hostname === hostname && one.row.prefix === prefix)!
  const listVrfs = (stage: number) => (stage === 0 ? ['default'] : [`a${stage}`, `b${stage}`])
  network.drop('route', (one) => one.row === row)
  for (const stage of listNumbers(stages + 1))
    for (const vrf of listVrfs(stage)) {
      if (stage > 0) network.link(hostname, vrf, { type: 'vrf' })
      network.route(hostname, prefix, stage < stages ? listVrfs(stage + 1) : (row.nexthops as string[]), {
        vrf,
      })
    }
  return network
}

describe('a limit of the graph', () => {
  const countStages = (...limit: Parameters<typeof readLimit>) => Math.ceil(Math.log2(readLimit(...limit)))

  testAtScale('cuts the check short if a translated ping takes more than MAX_TRACE_STEPS', async () => {
    suspendDeadlines()
    const checkStages = async (stages: number) => {
      const network = putChain(
        createRouters(),
        'leaf01',
        'postrouting',
        ['oifname "swp5*" snat ip to 10.0.0.11'],
        'nat',
      )
      return (await check(multiplyPaths(await network.learn(), 'spine01', '10.1.2.0/24', stages))).outcome
    }
    const stages = countStages('MAX_TRACE_STEPS', 'trace-steps')
    expect([await checkStages(stages - 6), await checkStages(stages)]).toEqual(['passed', 'cut short'])
  })

  testAtScale('is unknown if a segment behind a clamp takes more than MAX_TRACE_STEPS', async () => {
    suspendDeadlines()
    const rules = [
      'tcp flags syn tcp option maxseg size set 1300',
      'ip saddr 10.1.1.101 ip daddr 10.1.2.101 meta length > 1400 drop',
    ]
    const checkStages = async (stages: number) => {
      const network = putChain(createRouters(), 'leaf01', 'forward', rules)
      return (await check(multiplyPaths(network, 'spine01', '10.1.2.0/24', stages))).outcome
    }
    const stages = countStages('MAX_TRACE_STEPS', 'trace-steps')
    expect([await checkStages(1), await checkStages(stages)]).toEqual(['passed', 'unknown'])
  })

  testAtScale('cuts the check short if one hop takes more than MAX_STEPS_PER_HOP', async () => {
    suspendDeadlines()
    const checkStages = async (stages: number) => {
      // A tunnel with a low TTL is traced path by path.
      const network = createRouters(overlay()).settings('leaf01', 'vni10', { ttl: 8 })
      return (await check(multiplyPaths(network, 'spine01', '10.0.0.12/32', stages))).outcome
    }
    const stages = countStages('MAX_STEPS_PER_HOP')
    expect([await checkStages(stages - 6), await checkStages(stages)]).toEqual(['passed', 'cut short'])
  })

  it('cuts the pairs short at MAX_DURATION_MS', async () => {
    const snapshot = await load(createRouters())
    const fakeClock = vi.spyOn(performance, 'now')
    onTestFinished(() => fakeClock.mockRestore())
    const listFindings = (elapsedMs: number) => {
      fakeClock.mockReturnValueOnce(0).mockReturnValue(elapsedMs)
      return forwardingTest.createEvaluator(snapshot)('leaf01').findings
    }
    const limitMs = readLimit('MAX_DURATION_MS', 'forwarding-paths')
    expect(listFindings(limitMs - 1)).toEqual([])
    expect(listFindings(limitMs)).toMatchObject([{ verdict: 'unknown', cutShortBy: 'deadline' }])
  })

  it.each([
    ['MAX_IDLE_SOLVER_UPDATES', readLimit('MAX_IDLE_SOLVER_UPDATES'), (graphs) => graphs.getSolver([], 4)],
    // Graphs are swept once in so many updates, and the first sweep comes one update too early for this one.
    [
      'MAX_IDLE_GRAPH_UPDATES',
      2 * readLimit('MAX_IDLE_GRAPH_UPDATES') - 2,
      (graphs) => graphs.getGraph('10.1.2.101'),
    ],
  ])('builds again what has been idle for %s', async (_, lastKept, get) => {
    const isKept = async (count: number) => {
      const { graphs, network } = findPaths(await load(createRouters()))
      const first = get(graphs)
      for (const _ of listNumbers(count)) {
        graphs.begin(network)
        graphs.refreshHops()
      }
      const isSame = get(graphs) === first
      const { ends } = graphs
        .getSolver([{ hostname: 'leaf01', vrf: 'default', ip: '10.0.0.11' }], 4)
        .solve('10.1.2.101')
      expect([...ends.keys()]).toEqual([{ hostname: 'server02' }])
      return isSame
    }
    expect([await isKept(lastKept), await isKept(lastKept + 1)]).toEqual([true, false])
  })

  testAtScale('forgets only former neighbors past MAX_CHURN_TERMS', async () => {
    suspendDeadlines()
    const countTerms = async (churn: number) => {
      const lister = new BridgedMacLister()
      const list = async (count: number) => {
        const network = new FakeNetwork().node('a')
        for (const n of listNumbers(count))
          network.neighbor('a', 'eth1', `10.0.${n >> 8}.${n & 255}`, toMac(n))
        const tables = [neighborTable, addressTable, linkTable, lldpTable]
        const agents = [...network.agents.values()]
        return lister.list(await NetworkState.load(tables, network.reader(), agents, healthy, NOW), new Set())
          .size
      }
      return [await list(1), await list(1 + churn), await list(1)]
    }
    const [at, past] = listSides('MAX_CHURN_TERMS')
    expect(await countTerms(at)).toEqual([1, at + 1, at + 1])
    expect(await countTerms(past)).toEqual([1, past + 1, 1])
  })
})

describe('at any size, check reachability', () => {
  const OUTSIDE = '203.0.113.0/24'

  /** Routes a prefix out of leaf02. */
  function importPrefix(network: FakeNetwork, prefix: string): FakeNetwork {
    for (const { hostname, row } of network.rows('route').filter((one) => one.row.prefix === '10.1.2.0/24'))
      network.route(
        hostname,
        prefix,
        hostname === 'leaf02' ? ['192.0.2.1: swp9'] : (row.nexthops as string[]),
      )
    return network
  }

  it.each([100, 101])('fails for a loop of an outside prefix among %i nodes', async (count) => {
    const network = importPrefix(createRouters(), OUTSIDE)
    network.link('leaf02', 'swp9')
    for (const n of listNumbers(count - network.agents.size)) network.node(`host${n}`)
    expect((await check(await network.learn())).outcome).toBe('passed')
    network.drop('route', ({ hostname, row }) => hostname === 'leaf02' && row.prefix === OUTSIDE)
    network.route('leaf02', OUTSIDE, [`${linkLocal('spine01', 'swp2')}: swp51`])
    expect((await check(network)).reasons).toEqual([expect.stringContaining('routing loop')])
  })

  it('takes 32 parts of a prefix for the whole, and not 31', async () => {
    const network = importPrefix(createRouters(), OUTSIDE)
    network.link('leaf02', 'swp9')
    ;(await network.learn()).drop('route', ({ row }) => row.prefix === OUTSIDE)
    for (const n of listNumbers(31)) importPrefix(network, `203.0.113.${8 * n}/29`)
    expect((await check(network)).reasons).toEqual([expect.stringContaining(OUTSIDE)])
    expect((await check(importPrefix(network, '203.0.113.248/29'))).outcome).toBe('passed')
  })

  it('fails for the 65th address of a node', async () => {
    const network = createRouters()
    for (const n of listNumbers(64)) network.address('leaf02', 'lo', `10.0.1.${n + 1}/32`)
    network.route('leaf01', '10.0.1.64/32', [`${linkLocal('spine01', 'swp1')}: swp51`])
    network.route('spine01', '10.0.1.64/32', [], BLACKHOLE)
    expect((await check(network)).failedNodes).toContainEqual(
      expect.objectContaining({ example: 'leaf01 to 10.0.1.64' }),
    )
  })

  testAtScale('pages for a blackhole among more than 1,500,000 pairs of routers', async () => {
    suspendDeadlines()
    const network = new FakeNetwork().node('hub', '10.9.0.1').put('bgp', 'hub', SESSION)
    const toIp = (n: number) => `10.0.${n >> 7}.${1 + (n & 127)}`
    for (const n of listNumbers(1230)) {
      const name = `r${n}`
      const port = `swp${n}`
      network.node(name, toIp(n)).put('bgp', name, SESSION).cable(name, 'swp1', 'hub', port)
      network.neighbor(name, 'swp1', 'fe80::1', network.link('hub', port, { macAddress: toMac(2 * n) }))
      network.neighbor('hub', port, 'fe80::2', network.link(name, 'swp1', { macAddress: toMac(2 * n + 1) }))
      network.route(name, '0.0.0.0/0', ['fe80::1: swp1'])
      network.route('hub', `${toIp(n)}/32`, n < 1229 ? [`fe80::2: ${port}`] : [], n < 1229 ? {} : BLACKHOLE)
    }
    network.route('r0', `${toIp(1229)}/32`, ['fe80::1: swp1'])
    const { pages } = await new AlertPipeline(network).run(20)
    expect(pages).toEqual([expect.stringContaining('blackhole')])
  })
})
