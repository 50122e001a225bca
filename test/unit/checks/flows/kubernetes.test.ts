import { describe, expect, it } from 'vitest'
import { Baseline } from '../../../../src/network/expectations/baseline.ts'
import { findClusters } from '../../../../src/network/expectations/kubernetes/clusters.ts'
import { createServicePlanner } from '../../../../src/network/expectations/kubernetes/service-plans.ts'
import { NetworkModel } from '../../../../src/network/state/network-model.ts'
import { composeAlertTitle } from '../../../../src/notifier/page/title.ts'
import { loadReachability } from '../../../../src/query/checks/baseline-handler.ts'
import { listFlowItems } from '../../../../src/query/metrics/flow-metrics.ts'
import { formatRowKey } from '../../../../src/tables/core/table.ts'
import { kubeServiceTable } from '../../../../src/tables/l3/kube-service.ts'
import { collectKubeProxy, KUBE_PROXY_MODES, readKubeProxyRules } from '../../../support/kube-proxy.ts'
import { listNumbers, readLimit } from '../../../support/limits.ts'
import { createPipeline } from '../../../support/notifier/change-pages.ts'
import { NOW } from '../../../support/query/fake-reader.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { ask, listFlows } from '../../../support/query/flows.ts'
import {
  announce,
  createKubeNetwork,
  type FakeCluster,
  NODES,
  routePods,
  VIP,
} from '../../../support/query/kube-network.ts'

const WEB = 'default/web:http'
const LOCAL = { isLocal: true, pods: ['10.244.1.5'] }
const LOSS = { victims: [WEB], victimCount: 1, service: 'some connections' }
const withService = (service, rest: FakeCluster = {}) => createKubeNetwork({ services: [service], ...rest })
const countExpected = (network) => Baseline.of(network.baseline).list('kube').length

async function watch(network = createKubeNetwork()) {
  const pipeline = Object.assign(createPipeline(await network.learn()), { isDated: true })
  pipeline.tables.push('kube-service')
  expect(countExpected(network)).toBeGreaterThan(0)
  return pipeline.run(5)
}

const listPages = ({ pages }) => pages.filter((page) => !page.startsWith('INFO'))
const delayTables =
  (seconds, ...tables) =>
  (table) =>
    tables.includes(table) ? 1000 * seconds : 0
const LATE_RULES = delayTables(15, 'ruleset', 'kube-service')
const LATE_ROUTES = delayTables(15, 'route')

describe('show flows', () => {
  it('names the routed addresses, and leaves out the others', async () => {
    const { flows } = await ask(await createKubeNetwork().learn(), 'flows')
    expect(flows).toMatchObject([
      { name: WEB, origin: 'kubernetes', to: [VIP], service: 'tcp/80', state: 'delivered' },
    ])
  })

  it('shows a service without endpoints', async () => {
    expect(await listFlows(withService({ pods: [], announcers: [] }))).toEqual([
      `${WEB} no endpoints: no pod is ready, which raises no alert`,
    ])
  })

  it('shows an address that has never worked, and does not learn it', async () => {
    const network = await createKubeNetwork({ stale: { 1: [], 2: [] }, services: [{}] }).learn()
    expect(countExpected(network)).toBe(0)
    const dropping = createKubeNetwork()
    for (const node of NODES) putChain(dropping, `node${node}`, 'forward', ['tcp dport 8080 drop'])
    expect(await listFlows(await dropping.learn())).toEqual([
      expect.stringMatching(/dropped: .*not in the baseline/),
    ])
    expect(countExpected(dropping)).toBe(0)
  })

  it('follows the cluster IPs if their range is announced', async () => {
    const network = createKubeNetwork()
    announce(network, '10.96.0.0/24', [1])
    expect((await ask(network, 'flows')).flows.flatMap(({ to }) => to).sort()).toEqual([
      '10.96.0.1',
      '10.96.0.10',
      VIP,
    ])
  })

  it('is unknown while a node on the path is silent', async () => {
    const network = (await withService(LOCAL).learn()).silent('node1')
    expect(await listFlows(network)).toEqual([expect.stringContaining(`${WEB} unknown: `)])
  })

  it('ignores invalid rows', async () => {
    const network = createKubeNetwork()
    const { row } = network.rows('kube-service').at(-1)!
    for (const node of NODES)
      for (const [i, bad] of [
        { name: 'a b' },
        { port: 'x' },
        { protocol: 'x y' },
        { address: '10.0.0.0/8' },
      ].entries())
        network.put('kube-service', `node${node}`, { ...row, name: `default/bad${i}`, ...bad })
    expect(await listFlows(await network.learn())).toEqual([`${WEB} delivered: null`])
  })
})

describe('pages once, and names the node', () => {
  it.each([
    [
      'a filter drops it',
      {},
      () => putChain(createKubeNetwork(), 'node3', 'forward', ['tcp dport 8080 drop']),
      `${WEB} (tcp/80) is dropped on node3 by rule tcp dport 8080 drop`,
    ],
    [
      'the node has lost the service',
      {},
      () => createKubeNetwork({ stale: { 3: [] } }),
      `${WEB}: node3 receives the packets for ${VIP}, and no rule sends them to an endpoint`,
    ],
    [
      'nothing leads to its rules',
      {},
      () => createKubeNetwork().drop('ruleset', ({ hostname }) => hostname === 'node3'),
      `${WEB}: node3 receives the packets for ${VIP}, and no rule sends them to an endpoint`,
    ],
    ...[{}, LOCAL].map((service) => [
      'the node has lost all its rules',
      service,
      () =>
        ['ruleset', 'kube-service'].reduce(
          (network, table) => network.drop(table, ({ hostname }) => hostname === 'node1'),
          withService(service),
        ),
      `${WEB}: node1 receives the packets for ${VIP}, and no rule sends them to an endpoint`,
    ]),
    [
      'a node without a local endpoint announces it',
      LOCAL,
      () => withService({ ...LOCAL, announcers: [1, 2] }),
      `${WEB}: node2 receives the packets for ${VIP}, and has no local endpoint`,
    ],
    [
      'it is withdrawn',
      LOCAL,
      () => withService({ ...LOCAL, announcers: [] }),
      `${WEB}: ${VIP} is no longer announced by node1`,
    ],
    [
      'its pod has moved to a node that does not announce it',
      LOCAL,
      () => withService({ isLocal: true, pods: ['10.244.3.5'], announcers: [] }),
      `${WEB}: ${VIP} is no longer announced by node3`,
    ],
  ])('if %s', async (_, service, createFault, title) => {
    const pipeline = await watch(withService(service))
    await pipeline.report(createFault()).run(200)
    expect(listPages(pipeline)).toEqual([expect.stringContaining(`CRITICAL ${title}`)])
    const [{ headline }] = pipeline.tracker.getState().alerts.values()
    expect(composeAlertTitle({ ...headline, loss: LOSS }, '').title).toContain(/node\d/.exec(title)![0])
    expect([...pipeline.recorder.getState().outages.values()]).toMatchObject([{ flows: [{ names: [WEB] }] }])
    await pipeline.report(withService(service)).run(45)
    expect(pipeline.alerts).toMatchObject([{ state: 'resolved' }])
  })

  it('if its outdated rules lead to where a pod was', async () => {
    const pipeline = await watch(routePods(createKubeNetwork()))
    await pipeline.report(routePods(withService({ pods: ['10.244.2.5'] }, { stale: { 3: [{}] } }))).run(200)
    expect(listPages(pipeline)).toEqual([
      expect.stringContaining(
        `CRITICAL ${WEB}: node3 has outdated rules, and sends the packets to 10.244.1.5`,
      ),
    ])
  })

  it('if the chains of the service are flushed on all nodes', async () => {
    const network = createKubeNetwork().drop('ruleset', () => true)
    for (const { row } of network.rows('kube-service')) if (row.name === WEB) row.endpoints = []
    const pipeline = await (await watch()).report(network).run(100)
    expect(listPages(pipeline)).toEqual([expect.stringContaining('and no rule sends them to an endpoint')])
  })

  it('if it withdraws many addresses', async () => {
    const create = (announcers) =>
      createKubeNetwork({
        services: Array.from({ length: 30 }, (_, i) => ({
          name: `shop/s${i}`,
          ip: `192.0.2.${20 + i}`,
          announcers,
        })),
      })
    const pipeline = await (await watch(create([2]))).report(create([])).run(120)
    expect(listPages(pipeline)).toEqual([expect.stringContaining('is no longer announced by node2')])
  })

  it('if the only route left leads to the Internet', async () => {
    const create = (announcers) => {
      const network = withService({ announcers })
      for (const leaf of ['leaf01', 'leaf02']) {
        network.link(leaf, 'swp9', { macAddress: `02:ff:00:00:00:${leaf.slice(-2)}` })
        network
          .address(leaf, 'swp9', `203.0.11${leaf.at(-1)}.2/24`)
          .route(leaf, '0.0.0.0/0', [`203.0.11${leaf.at(-1)}.1: swp9`])
        network.neighbor(leaf, 'swp9', `203.0.11${leaf.at(-1)}.1`, `02:99:00:00:00:${leaf.slice(-2)}`)
      }
      return network
    }
    const pipeline = await (await watch(create([2]))).report(create([])).run(120)
    expect(listPages(pipeline)).toEqual([expect.stringContaining('is no longer announced by node2')])
    expect(JSON.stringify(pipeline.alerts)).toContain('leaf01')
  })

  it('if its link fails, in the alert of that link', async () => {
    const network = withService({ ...LOCAL, announcers: [] }).change('leaf01', 'swp11', { state: 'down' })
    network.drop('route', ({ row }) => row.prefix === '10.244.1.0/24' || row.prefix === '10.2.1.0/24')
    const pipeline = await (await watch(withService(LOCAL))).report(network, ['node1']).run(200)
    expect(listPages(pipeline)).toEqual([expect.stringContaining('CRITICAL leaf01 swp11 to node1')])
    expect([...pipeline.recorder.getState().outages.values()]).toMatchObject([{ flows: [{ names: [WEB] }] }])
  })

  it('until the loss is accepted', async () => {
    const { baseline } = await withService(LOCAL).learn()
    const network = Object.assign(withService({ ...LOCAL, announcers: [] }), { baseline })
    expect((await network.editBaseline({ accept: 'all' })).accepted).not.toEqual([])
    expect(countExpected(network)).toBe(0)
  })
})

describe.each([
  ['rules lag', LATE_RULES, createKubeNetwork],
  ['routes lag', LATE_ROUTES, createKubeNetwork],
  ['rules lag behind the routes to pods', LATE_RULES, (cluster) => routePods(createKubeNetwork(cluster))],
])('sends nothing while the %s', (_, getDelayMs, create) => {
  it.each<[string, FakeCluster, FakeCluster]>([
    ['a rollout', {}, { services: [{ pods: ['10.244.2.6', '10.244.3.6'] }] }],
    [
      'a rollout with the local policy',
      { services: [LOCAL] },
      { services: [{ isLocal: true, pods: ['10.244.3.6'] }] },
    ],
    ['a deletion', {}, { services: [] }],
    ['scaling to zero', {}, { services: [{ pods: [] }] }],
    ['scaling to zero with a withdrawal', {}, { services: [{ pods: [], announcers: [] }] }],
    ['a drain', {}, { services: [{ pods: ['10.244.2.5'], announcers: [2, 3] }], drained: [1] }],
  ])('for %s, and its reversal', async (_, before, after) => {
    const pipeline = await watch(create(before))
    await pipeline.report(create(after), [], getDelayMs).run(200)
    // A node announces its prefix again before a new pod is ready.
    await pipeline.report(create({ ...after, drained: [] }), [], getDelayMs).run(20)
    await pipeline.report(create(before), [], getDelayMs).run(100)
    expect(listPages(pipeline)).toEqual([])
  })
})

describe('the baseline', () => {
  it('forgets a deleted service, and keeps one without endpoints', async () => {
    const countAfter = async (network) =>
      countExpected((await (await watch()).report(network).run(150)).network)
    expect(await countAfter(createKubeNetwork({ services: [] }))).toBe(0)
    expect(await countAfter(withService({ pods: [], announcers: [] }))).toBe(1)
  })

  it('does not expect a service address that a node has on its loopback', async () => {
    const pipeline = await watch(withService(LOCAL).address('node1', 'lo', `${VIP}/32`))
    expect(listPages(await pipeline.report(createKubeNetwork({ services: [] })).run(200))).toEqual([])
  })

  it('still expects a pod prefix that has endpoints', async () => {
    const network = createKubeNetwork().drop(
      'route',
      ({ row }) => row.prefix === '10.244.2.0/24' && !row.origin,
    )
    const pipeline = await (await watch()).report(network).run(100)
    expect(listPages(pipeline)).toEqual([expect.stringContaining('10.244.2.0/24')])
  })
})

describe('a node that stays behind', () => {
  const OTHER = { name: 'shop/cart', ip: '192.0.2.11', announcers: [] }

  it.each<[string, FakeCluster, FakeCluster]>([
    ['lacks shop/cart', {}, { services: [{}, OTHER], stale: { 3: [{}] } }],
    ['still has shop/cart', { services: [{}, OTHER] }, { stale: { 3: [{}, OTHER] } }],
    [`has outdated rules for ${WEB}`, {}, { services: [{ pods: ['10.244.1.5'] }], stale: { 3: [{}] } }],
  ])('is named if it %s', async (what, before, after) => {
    const pipeline = await (await watch(createKubeNetwork(before))).report(createKubeNetwork(after)).run(30)
    expect(listPages(pipeline)).toEqual([])
    expect(listPages(await pipeline.run(90))).toEqual([
      `WARNING kube-proxy on node3 is behind the other nodes: it ${what}`,
    ])
    await pipeline.report(createKubeNetwork({ ...after, stale: {} })).run(20)
    expect(pipeline.alerts).toMatchObject([{ state: 'resolved' }])
  })

  it.each<[string, FakeCluster, FakeCluster]>([
    ['creation', {}, { services: [{}, OTHER] }],
    ['deletion', { services: [{}, OTHER] }, {}],
    ['rollout', {}, { services: [{ pods: ['10.244.1.5'] }] }],
  ])('is not the first or the last to apply a %s', async (_, before, after) => {
    const pipeline = await watch(createKubeNetwork(before))
    const { services: old = [{}] } = before
    for (const stale of [{ 2: old, 3: old }, { 3: old }, {}])
      await pipeline.report(createKubeNetwork({ ...after, stale })).run(20)
    expect(listPages(await pipeline.run(100))).toEqual([])
  })

  it('is not one of another cluster', async () => {
    const network = createKubeNetwork({ services: [{ ...LOCAL, announcers: [1] }], stale: { 3: [OTHER] } })
    const isApi = ({ hostname, row }) => hostname === 'node3' && row.port === 443
    const { row } = network.rows('kube-service').find(isApi)!
    network.drop('kube-service', isApi).put('kube-service', 'node3', { ...row, endpoints: ['10.9.0.2:6443'] })
    expect(listPages(await (await watch(network)).run(120))).toEqual([])
  })
})

it('an autoscaled node leaves quietly in a silence', async () => {
  const pipeline = await watch()
  const drained = { services: [{ announcers: [1, 2] }], drained: [3] }
  await pipeline.report(createKubeNetwork(drained)).run(30)
  pipeline.silenced.add('node3')
  const gone = createKubeNetwork(drained).change('leaf02', 'swp13', { state: 'down' })
  await pipeline
    .report(
      gone.drop('lldp', ({ row }) => row.peerHostname === 'node3'),
      ['node3'],
    )
    .run(100)
  pipeline.decommission('node3').silenced.clear()
  expect(listPages(await pipeline.run(300))).toEqual([])
})

it('the services follow the changes of a node as if they were read again', async () => {
  const model = new NetworkModel()
  const network = createKubeNetwork()
  const read = async (own = new NetworkModel()) => {
    const { services, lags } = findClusters(
      await loadReachability({ store: network.reader(), model: async () => own }, NOW),
    )
    return [services.map(({ name, endpoints }) => `${name} ${endpoints}`).sort(), lags]
  }
  await read(model)
  const moved = [{ pods: ['10.244.3.7'] }]
  for (const cluster of [
    { services: moved, stale: { 1: [{}] } },
    { stale: { 2: [] } },
    { services: [] },
    {},
  ]) {
    const rows = createKubeNetwork(cluster).rows('kube-service')
    for (const { hostname, row } of network.rows('kube-service'))
      model.apply(hostname, 'kube-service', formatRowKey(kubeServiceTable, row), () => undefined)
    network.drop('kube-service', () => true)
    for (const one of rows) {
      model.apply(one.hostname, 'kube-service', formatRowKey(kubeServiceTable, one.row), () => one)
      network.put('kube-service', one.hostname, one.row)
    }
    expect(await read(model)).toEqual(await read())
  }
})

describe('the name', () => {
  const trace = (source, target = WEB) => ask(createKubeNetwork(), 'trace', [], { target, source })

  it('is a destination of a trace', async () => {
    expect(await trace('server01')).toMatchObject({ to: VIP, verdict: 'delivered' })
    expect(await trace('node1')).toMatchObject({ to: '10.96.0.10' })
    expect(await trace('server01', 'default/web')).toMatchObject({
      paths: [{ unknown: [{ code: 'no-service' }] }],
    })
  })

  it('is what an address and an endpoint resolve to', async () => {
    const { owners } = await ask(createKubeNetwork(), 'resolve', [], {
      addresses: `${VIP},10.244.2.5,10.2.1.2`,
    })
    expect(owners).toMatchObject([
      { address: VIP, service: WEB, role: 'address' },
      { address: '10.244.2.5', service: WEB, role: 'endpoint' },
      { hostname: 'node1' },
    ])
  })

  it('labels one series of the metrics', async () => {
    const network = createKubeNetwork()
    announce(network, '10.96.0.10/32', [1])
    putChain(network, 'node1', 'prerouting', ['ip daddr 10.96.0.10 dnat ip to 10.244.1.5:8080'], 'nat')
    const baseline = Baseline.of((await network.learn()).baseline)
    const items = listFlowItems(
      [],
      baseline,
      { outages: new Map(), gaps: new Map(), recordedUntil: NOW },
      NOW,
    )
    expect(items).toEqual([{ name: WEB, origin: 'kubernetes', service: 'tcp/80', isLost: false }])
  })

  it('is in the impact of the node that it depends on', async () => {
    const network = await withService(LOCAL).learn()
    const listLost = async (hostname) =>
      (await ask(network, 'impact', [], {}, hostname)).impact.flatMap(({ flows = [] }) => flows)
    expect([await listLost('node1'), await listLost('node3')]).toEqual([[WEB], []])
  })
})

describe.each(KUBE_PROXY_MODES)('the real rules of the mode %s', (mode) => {
  /** The rules are those of node1, which has no pod of `local-away`. */
  function create(...ips: string[]) {
    const network = createKubeNetwork({ services: [] })
    const { ruleset, services } = collectKubeProxy(mode, readKubeProxyRules(mode))
    for (const [table, rows] of Object.entries({ ruleset, 'kube-service': services })) {
      network.drop(table, () => true)
      for (const node of NODES) for (const row of rows) network.put(table, `node${node}`, row)
    }
    for (const ip of ips) announce(network, `${ip}/32`, [1])
    return network
  }

  it('become flows', async () => {
    const network = await create('192.0.2.10', '192.0.2.12', '192.0.2.13', '192.0.2.14').learn()
    const { flows } = await ask(network, 'flows')
    expect(flows.map(({ name, to, state }) => `${name} ${to} ${state}`)).toEqual([
      'default/local-away:http 192.0.2.13 dropped',
      'default/empty:http 192.0.2.15 no endpoints',
      'default/empty:http 192.0.2.51 no endpoints',
      'default/sticky:http 192.0.2.14 unverified',
      'default/local-here:http 192.0.2.12 delivered',
      'default/web:http 192.0.2.10 delivered',
      'default/web:https 192.0.2.10 delivered',
    ])
    expect(countExpected(network)).toBe(4)
  })

  it('follow a service that is added later', async () => {
    const without = create('192.0.2.12').drop('kube-service', ({ row }) => row.name === 'default/web:http')
    const pipeline = await (await watch(without)).report(create('192.0.2.10', '192.0.2.12')).run(130)
    expect([countExpected(pipeline.network), listPages(pipeline)]).toEqual([3, []])
  })

  it('page for a withdrawal', async () => {
    const pipeline = await (await watch(create('192.0.2.12'))).report(create()).run(60)
    expect(listPages(pipeline)).toEqual([
      expect.stringContaining('default/local-here:http: 192.0.2.12 is no'),
    ])
  })
})

describe('limits', () => {
  const listServices = (count) =>
    listNumbers(count).map((_, i) => ({ name: `shop/s${i}`, ip: `192.0.2.${20 + i}`, announcers: [] }))

  /** Adds cluster IPs that these nodes announce. */
  function createRange(count: number, announcers: number[]) {
    const network = withService({ announcers })
    announce(network, '10.100.0.0/16', announcers)
    const { row } = network.rows('kube-service')[1]!
    for (const node of NODES)
      for (const i of listNumbers(count))
        network.put('kube-service', `node${node}`, {
          ...row,
          name: `z/s${i}`,
          address: `10.100.${i >> 8}.${i & 255}`,
        })
    return network
  }
  const plan = async (network) =>
    createServicePlanner(await loadReachability({ store: network.reader() }, NOW))!

  it('the check names the routed addresses that it does not follow', async () => {
    const count = readLimit('MAX_SERVICE_PATHS') / 2
    const network = createRange(count, [2, 3])
    const { flows } = await plan(network)
    expect([flows.length, flows[0]!.key.ip]).toEqual([count, VIP])
    for (const question of ['check-reachability', 'flows'])
      expect(JSON.stringify(await ask(network, question, [], { count: question === 'flows' }))).toContain(
        'leaves out 1 routed service address',
      )
  })

  it('the check is unknown while addresses are left out, and nothing pages', async () => {
    const network = createRange(readLimit('MAX_SERVICE_PATHS') / 2, [2, 3])
    const pipeline = await (await watch(network)).run(100)
    expect(await ask(network, 'check-reachability')).toMatchObject({ verdict: 'unknown' })
    expect(pipeline.alerts).toEqual([])
  })

  it('further addresses are followed from one gateway each, in turn', async () => {
    const count = readLimit('MAX_COMPLETE_PATHS') / NODES.length
    const network = createRange(count + 1, NODES)
    const planner = await plan(network)
    const sources = planner.flows.slice(count - 1).map((flow) => planner.listSources(flow))
    expect(sources).toEqual([expect.arrayContaining(['leaf01', 'leaf02']), ['leaf01'], ['leaf02']])
    expect(JSON.stringify(await ask(network, 'check-reachability'))).toContain('only one source for 2 routed')
  })

  it('a flow is learned from its gateways, and from a few other routers and hosts', async () => {
    const routers = readLimit('MAX_FURTHER_ROUTERS')
    const hosts = readLimit('MAX_SOURCE_HOSTS')
    const network = createKubeNetwork()
    for (let i = 0; i <= routers + hosts; i++) {
      network.node(`border${i}`, `10.0.1.${i}`).route(`border${i}`, `${VIP}/32`, ['10.8.0.1: lo'])
      network.node(`web${i}`).link(`web${i}`, 'eth1')
      network.address(`web${i}`, 'eth1', `10.7.${i}.2/24`)
    }
    const [{ from }] = (await ask(network, 'flows')).flows
    expect(from).toEqual(expect.arrayContaining(['leaf01', 'leaf02']))
    expect(from).toHaveLength(2 + routers + hosts)
  })

  it('a node that lacks many services has one alert, with a few conditions', async () => {
    const max = readLimit('MAX_LAG_PARTS')
    const network = createKubeNetwork({ services: [{}, ...listServices(max + 1)], stale: { 3: [{}] } })
    const pipeline = await (await watch()).report(network).run(100)
    expect([pipeline.alerts.length, pipeline.tracker.getState().conditions.size]).toEqual([1, max])
  })
})
