import { describe, expect, test, vi } from 'vitest'
import { Clos } from '../../../bench/clos.ts'
import { RoutedClos } from '../../../bench/routed-clos.ts'
import { expectedRoutesTest } from '../../../src/checks/reachability/expected-routes.ts'
import { countPairs, listDestinations } from '../../../src/checks/reachability/failed-pairs.ts'
import { evaluatePairs, forwardingTest } from '../../../src/checks/reachability/forwarding-paths.ts'
import { NextHopSender } from '../../../src/network/forwarding/next-hop.ts'
import { Flow } from '../../../src/network/graph/flow.ts'
import { findPaths } from '../../../src/network/graph/path-model.ts'
import { trackByHost } from '../../../src/network/state/result-cache.ts'
import { loadReachability } from '../../../src/query/checks/baseline-handler.ts'
import { lldpTable } from '../../../src/tables/link/lldp.ts'
import { listNumbers, readLimit } from '../../support/limits.ts'
import { FakeNetwork, linkLocal } from '../../support/query/fake-network.ts'
import { agent, NOW } from '../../support/query/fake-reader.ts'
import { SharedModel } from '../../support/query/shared-model.ts'
import { suspendDeadlines } from '../../support/thorough.ts'
import { leafSpine } from '../query/trace/helpers.ts'

const LEAF_COUNT = 6
const HOSTS_PER_LEAF = 8

const clos = new RoutedClos({
  pods: 1,
  leavesPerPod: LEAF_COUNT,
  supersPerPlane: 0,
  hostsPerLeaf: HOSTS_PER_LEAF,
})

/** Returns a lookup of the rows of a generated node. */
function indexRows(generator) {
  const tablesByNode = new Map(generator.generateTables())
  return (hostname) =>
    [...tablesByNode.get(hostname)].flatMap(([table, rows]) => rows.map((row) => [table, hostname, row]))
}

const listRows = indexRows(clos)

function createNetwork(hostnames = clos.hostnames, findRows = listRows) {
  const network = new FakeNetwork()
  for (const hostname of hostnames) {
    network.agents.set(hostname, agent(hostname))
    for (const row of findRows(hostname)) network.put(...row)
  }
  return network
}

/** Evaluates all pairs. A walk follows one class of packets through a graph. */
async function evaluate(model, checkTest = forwardingTest) {
  suspendDeadlines()
  using run = vi.spyOn(Flow.prototype, 'run')
  using send = vi.spyOn(NextHopSender.prototype, 'send')
  const outcomes = await model.run(async (sources) => {
    const snapshot = await loadReachability(sources, NOW)
    const evaluateHost = checkTest.createEvaluator(snapshot)
    return snapshot.hostnames.toSorted().map((hostname) => evaluateHost(hostname))
  })
  return {
    walks: run.mock.calls.length,
    hops: send.mock.calls.length,
    pairs: outcomes.reduce((sum, { checked }) => sum + checked, 0),
    reasons: outcomes.flatMap(({ findings }) => findings.map(({ reason }) => reason)),
  }
}

async function start(network = createNetwork()) {
  const model = new SharedModel(await network.learn())
  return { network, model, first: await evaluate(model) }
}

const toChanges = (fault) =>
  clos
    .listChanges(fault, 2)
    .map(({ table, hostname, healthy, broken }) => [table, hostname, broken ?? healthy, !broken])

describe('the walks of an evaluation', () => {
  test('grow with the addresses, not with the pairs', async () => {
    const { first } = await start()
    expect(first.walks).toBeLessThan(first.pairs / 10)
  })

  test('are none without a change', async () => {
    const { model } = await start()
    expect((await evaluate(model)).walks).toBe(0)
  })

  test('are none after a route that no address uses', async () => {
    const { model } = await start()
    const [table, hostname, route] = listRows('spine1-1').findLast(([name]) => name === 'route')
    model.write([[table, hostname, { ...route, prefix: '198.18.0.0/24' }]])
    expect((await evaluate(model)).walks).toBe(0)
  })

  test.for(['blackhole', 'dead switch'])('are only for the addresses that a %s touches', async (fault) => {
    const { network, model, first } = await start()
    model.write(toChanges(fault))
    const { walks, reasons } = await evaluate(model)
    expect(walks).toBeLessThan(first.walks / 2)
    expect(reasons).not.toEqual([])
    expect(reasons).toEqual((await evaluate(new SharedModel(network))).reasons)
  })

  test('are none after an empty node has joined or left', async () => {
    const { network, model } = await start()
    network.agents.set('new', agent('new'))
    expect((await evaluate(model)).walks).toBe(0)
    network.agents.delete('new')
    expect((await evaluate(model)).walks).toBe(0)
  })
})

test('the graphs start over once more than MAX_DEPARTED_SHARE of the nodes have left', async () => {
  const { network, model, first } = await start()
  const share = readLimit('MAX_DEPARTED_SHARE')
  const limit = Math.floor((clos.hostnames.length * share) / (1 - share))
  const names = Array.from({ length: limit + 1 }, (_, i) => `empty${i}`)
  for (const name of names) network.agents.set(name, agent(name))
  await evaluate(model)
  for (const name of names.slice(1)) network.agents.delete(name)
  expect((await evaluate(model)).walks).toBe(0)
  network.agents.delete(names[0])
  expect((await evaluate(model)).walks).toBe(first.walks)
})

test('a host that leaves or joins renews only the hops of its own leaf', async () => {
  const { network, model, first } = await start()
  const hostname = 'host1-3-4'
  network.agents.delete(hostname)
  model.write(listRows(hostname).map((change) => [...change, true]))
  expect((await evaluate(model)).hops).toBeLessThan((1.5 * first.hops) / LEAF_COUNT)
  network.agents.set(hostname, agent(hostname))
  model.write(listRows(hostname))
  const { hops, pairs } = await evaluate(model)
  expect(hops).toBeLessThan((1.5 * first.hops) / LEAF_COUNT)
  expect(pairs).toBe(first.pairs)
})

test('hosts that join one by one leave no solver behind for each', async () => {
  const newcomers = ['host1-3-4', 'host1-3-5']
  const { network, model } = await start(
    createNetwork(clos.hostnames.filter((name) => !newcomers.includes(name))),
  )
  const idle = { hostname: 'host1-1-1', vrf: 'default', ip: '192.0.2.1' }
  const findList = () =>
    model.run(async (sources) =>
      findPaths(await loadReachability(sources, NOW)).graphs.getSourceList([idle], 4),
    )
  const first = await findList()
  for (const hostname of newcomers) {
    network.agents.set(hostname, agent(hostname))
    model.write(listRows(hostname))
    await evaluate(model)
  }
  expect((await findList()) === first).toBe(false)
})

test('the learner gets one set of sources for all hosts of an IP version', async () => {
  const observations = new Map()
  evaluatePairs(await loadReachability({ store: createNetwork().reader() }, NOW), { observations })
  const sets = [...observations].filter(([{ kind }]) => kind === 'host').map(([, { working }]) => working)
  expect(new Set(sets).size).toBe(2)
})

test('a host that joins gets the results of a full evaluation', async () => {
  const newcomer = 'host1-3-4'
  const { network, model } = await start(createNetwork(clos.hostnames.filter((name) => name !== newcomer)))
  network.agents.set(newcomer, agent(newcomer))
  model.write([...listRows(newcomer), ...toChanges('blackhole')])
  const { pairs, reasons } = await evaluate(model)
  expect(reasons).not.toEqual([])
  expect(await evaluate(new SharedModel(network))).toMatchObject({ pairs, reasons })
})

test('the hosts of a dead switch lose all their destinations in a few flows', async () => {
  const { model } = await start()
  model.write(toChanges('dead switch'))
  const { flows } = await model.run(async (sources) => evaluatePairs(await loadReachability(sources, NOW)))
  const lost = flows.filter(({ end, isReply }) => end.hostname === 'host1-3-1' && !isReply)
  const destinations = lost.flatMap(listDestinations)
  expect(new Set(destinations.map(({ ip }) => ip)).size).toBeGreaterThan(2 * LEAF_COUNT * HOSTS_PER_LEAF)
  expect(lost.length).toBeLessThan(2 * LEAF_COUNT)
})

test('a default route that all leaves lose is the only prefix that is followed again', async () => {
  const fabric = new Clos({ leaves: 4, leavesPerPod: 2, vlans: 3, learnedPerVlan: 0 })
  const findRows = indexRows(fabric)
  const network = createNetwork(fabric.hostnames, findRows)
  const model = new SharedModel(await network.learn())
  await evaluate(model, expectedRoutesTest)
  const defaults = fabric.leaves
    .flatMap(({ name }) => findRows(name))
    .filter(([table, , row]) => table === 'route' && row.vrf === 'red' && row.prefix === '0.0.0.0/0')
  model.write(defaults.map((change) => [...change, true]))
  const { walks, reasons } = await evaluate(model, expectedRoutesTest)
  expect(walks).toBe(1)
  expect(reasons).toEqual([expect.stringContaining('the default route')])
  expect(reasons).toEqual((await evaluate(new SharedModel(network), expectedRoutesTest)).reasons)
})

test('a new default route is followed behind a table that throws', async () => {
  const toRoute = (table, prefix, type, ...nexthops) => [
    'route',
    'leaf01',
    { vrf: `table-${table}`, prefix, metric: 0, type, protocol: 'static', nexthops },
  ]
  const toDefault = (n) =>
    toRoute(100, '0.0.0.0/0', 'unicast', `${linkLocal(`spine0${n}`, 'swp1')}: swp5${n}`)
  const network = leafSpine().rules('leaf01', ['from all', 'lookup 100'], ['from all', 'lookup 200'])
  const { model } = await start(network.put(...toDefault(1)).put(...toRoute(100, '10.0.0.0/8', 'throw')))
  model.write([toDefault(2), toRoute(200, '0.0.0.0/0', 'blackhole')])
  const countLost = (one) =>
    one.run(async (sources) => countPairs(evaluatePairs(await loadReachability(sources, NOW)).flows))
  expect(await countLost(model)).toBe(await countLost(new SharedModel(network)))
})

describe('a local test', () => {
  /** Returns a function that lists the hosts for which a computation has to run. */
  function trackHosts(model, compute) {
    const computed = []
    const track = trackByHost((snapshot, hostname) => {
      computed.push(hostname)
      return compute(snapshot, hostname)
    })
    return () =>
      model.run(async (sources) => {
        const snapshot = await loadReachability(sources, NOW)
        const results = Object.fromEntries(snapshot.hostnames.map((name) => [name, track(snapshot)(name)]))
        return { computed: computed.splice(0).sort(), results }
      })
  }
  const readNeighbors = (snapshot, hostname) => snapshot.rows(lldpTable, hostname).map(({ row }) => row)

  test('runs again only for a host that joins or leaves, and for its neighbor', async () => {
    const newcomer = 'host1-3-4'
    const network = createNetwork(clos.hostnames.filter((name) => name !== newcomer))
    const model = new SharedModel(network)
    const run = trackHosts(model, (snapshot, hostname) =>
      readNeighbors(snapshot, hostname).map((row) => snapshot.peers.resolveHost(row)),
    )
    await run()
    network.agents.set(newcomer, agent(newcomer))
    model.write(listRows(newcomer))
    const joined = await run()
    expect(joined.computed).toEqual([newcomer, 'leaf1-3'])
    expect(joined.results['leaf1-3']).toContain(newcomer)
    network.agents.delete(newcomer)
    const left = await run()
    expect(left.computed).toEqual(['leaf1-3'])
    expect(left.results['leaf1-3']).not.toContain(newcomer)
  })

  test('follows a name that a joining node takes', async () => {
    const network = leafSpine()
    const run = trackHosts(new SharedModel(network), (snapshot, hostname) => {
      readNeighbors(snapshot, hostname)
      return snapshot.resolveHost('peer')
    })
    expect((await run()).results.leaf01).toBeUndefined()
    network.node('peer.example.org')
    expect((await run()).results.leaf01).toBe('peer.example.org')
  })

  test('follows a neighbor whose name becomes ambiguous', async () => {
    const network = leafSpine()
    network.put('lldp', 'leaf01', { interface: 'swp9', peerHostname: 'core', peerInterface: 'swp1' })
    const run = trackHosts(new SharedModel(network), (snapshot, hostname) => {
      readNeighbors(snapshot, hostname)
      return snapshot.peers.explainUnresolved('core')
    })
    expect((await run()).results.leaf01).toBe('core has no agent')
    network.node('core.pod1').node('core.pod2')
    expect((await run()).results.leaf01).toContain('core is ambiguous')
  })

  test('starts over once the departed nodes have filled MAX_NUMBERS_PER_NODE', async () => {
    const network = leafSpine()
    const run = trackHosts(new SharedModel(network), readNeighbors)
    const { length } = (await run()).computed
    const visit = async (hostname) => {
      network.agents.set(hostname, agent(hostname))
      await run()
      network.agents.delete(hostname)
      return (await run()).computed.length
    }
    const spareCount = (readLimit('MAX_NUMBERS_PER_NODE') - 1) * length
    for (const n of listNumbers(spareCount)) expect(await visit(`guest${n}`)).toBe(0)
    expect(await visit('last')).toBe(length)
  })
})
