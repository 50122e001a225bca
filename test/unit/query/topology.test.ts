import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { afterAll, describe, expect, it } from 'vitest'
import { buildLeafSpine, type FabricSizes } from '../../../lab/fabric/topology.ts'
import { LiveModel } from '../../../src/checks/monitor/live-model.ts'
import type { StoredAlert, StoredCondition } from '../../../src/protocol/alerts/alert.ts'
import type { QueryRequest } from '../../../src/protocol/cluster/local-api.ts'
import type { FullTopology, SummarizedTopology } from '../../../src/protocol/query/topology.ts'
import type { QueryDataSources } from '../../../src/query/core/handler.ts'
import { LocalHistory } from '../../../src/query/core/time-range.ts'
import { MAX_AGENTS_OF_SMALL_NETWORK } from '../../../src/query/topology/cache.ts'
import { toFault } from '../../../src/query/topology/faults.ts'
import type { Row, StoredRow } from '../../../src/tables/core/table.ts'
import { createPipeline } from '../../support/notifier/change-pages.ts'
import {
  agent,
  FakeReader,
  HOUR,
  healthy,
  NOW,
  SECOND,
  show,
  stored,
} from '../../support/query/fake-reader.ts'
import { buildInterfaceSample, createFakeSamples } from '../../support/query/fake-samples.ts'
import { HistoryFixture } from '../../support/query/history-fixture.ts'
import { createAlert, createAlertingStatus, createCondition } from '../../support/query/sample-alerts.ts'
import { leafSpine } from './trace/helpers.ts'

type Result = FullTopology & SummarizedTopology & { readonly notes?: readonly { code: string }[] }

const fixture = new HistoryFixture(NOW - 48 * HOUR)
afterAll(() => fixture.close())

/** A healthy leaf-spine fabric in a fake store, which a test then breaks. */
class FakeFabric {
  readonly tables: Record<string, StoredRow[]> = { link: [], bgp: [], probe: [] }
  readonly hostnames: readonly string[]
  alerts: StoredAlert[] = []
  status = createAlertingStatus(NOW)
  rotten: string[] = []
  history = fixture.history
  sources: Partial<QueryDataSources> = { samples: createFakeSamples() }
  scanCount = 0

  constructor(sizes: FabricSizes = { spines: 2, leaves: 4, servers: 4, exits: 0 }) {
    const { nodes, cables } = buildLeafSpine(sizes)
    this.hostnames = nodes.map(({ name }) => name)
    this.tables.lldp = cables
      .flatMap(([a, b]) => [[a, b] as const, [b, a] as const])
      .map(([a, b]) => stored(a.node, { interface: a.port, peerHostname: b.node, peerInterface: b.port }))
  }

  add(table: string, hostname: string, row: Row): this {
    this.tables[table]!.push(stored(hostname, row))
    return this
  }

  fail(...conditions: Partial<StoredCondition>[]): this {
    const id = String(this.alerts.length + 1)
    this.alerts.push(
      createAlert(id, NOW, { conditions: conditions.map((fields) => createCondition(NOW, fields)) }),
    )
    return this
  }

  /** Takes leaf01 swp51 down, and has LLDP forget both of its ends. */
  cutUplink(): void {
    this.add('link', 'leaf01', { interface: 'swp51', state: 'down' })
    this.tables.lldp = this.tables.lldp!.filter(
      ({ hostname, row }) => !['leaf01 swp51', 'spine01 swp1'].includes(`${hostname} ${row.interface}`),
    )
  }

  async run(request: Omit<QueryRequest, 'question'>, at = NOW) {
    const agents = this.hostnames.map((name) =>
      agent(name, { seen: this.rotten.includes(name) ? NOW - HOUR : at }),
    )
    const store = new FakeReader(agents, this.tables, { ...healthy, markerTime: at })
    const live = { status: this.status }
    store.alertOverview = { alerts: this.alerts, live }
    const scan = store.scan.bind(store)
    store.scan = (...args) => {
      this.scanCount++
      return scan(...args)
    }
    return show({ question: 'topology', ...request }, store, at, this.history, [], undefined, this.sources)
  }

  async query(args: QueryRequest['args'] = {}, at = NOW): Promise<Result> {
    return JSON.parse((await this.run({ args: { ...args, json: true } }, at)).body)
  }
}

const listTroubledLinks = ({ links }: Result) =>
  links
    .filter(({ state }) => state !== 'up')
    .map((link) => `${link.hostname} ${link.interface} ${link.state}`)
const listTroubledNodes = ({ nodes }: Result) =>
  nodes.filter(({ level }) => level !== 'good').map(({ hostname, level }) => `${hostname} ${level}`)
const listCodes = ({ notes = [] }: Result) => notes.map(({ code }) => code)
const MTU = { name: 'mtu', scope: 'link', message: 'MTU Mismatch' } as const

describe('alert conditions', () => {
  it('mark the link that they name, once for both ends, and lead to their alert', async () => {
    const fabric = new FakeFabric().fail(MTU, {
      ...MTU,
      hostname: 'spine01',
      interface: 'swp1',
      peer: 'leaf01',
    })
    const result = await fabric.query()
    expect(listTroubledLinks(result)).toEqual(['leaf01 swp51 failing'])
    expect(listTroubledNodes(result)).toEqual([])
    expect(result.links.find(({ state }) => state === 'failing')).toMatchObject({
      reason: 'MTU Mismatch',
      problems: [{ source: 'check', name: 'mtu', alertId: '1' }],
    })
    expect(result).toMatchObject({ checksComplete: true, counts: { links: { up: 17, failing: 1 } } })
    expect((await fabric.run({ args: {} })).body).toMatch(
      /^Nodes: 10\. Links: 17 up, 1 failing\n\n.*\n.*\nleaf01 +swp51 +spine01 +swp1 +failing .* MTU Mismatch\n/,
    )
  })

  it('mark the nodes that their alert cuts off', async () => {
    const fabric = new FakeFabric()
    fabric.alerts.push(createAlert('1', NOW, { conditions: [], affected: ['leaf03'] }))
    expect(listTroubledNodes(await fabric.query())).toEqual(['leaf03 bad'])
  })

  it('are incomplete if an alert cuts off more nodes than it names', async () => {
    const fabric = new FakeFabric()
    fabric.alerts.push(createAlert('1', NOW, { affected: ['leaf03'], omittedNodes: 5 }))
    const result = await fabric.query()
    expect([result.checksComplete, listCodes(result)]).toEqual([false, ['topology-conditions-omitted']])
  })

  it('reach a cable through a subinterface or a bond', async () => {
    const result = await new FakeFabric()
      .add('link', 'leaf02', { interface: 'bond1', type: 'bond', state: 'up', members: ['swp1'] })
      .fail({ ...MTU, interface: 'swp51.10', severity: 'WARNING' })
      .fail({ ...MTU, hostname: 'leaf02', interface: 'bond1.20', peer: 'server01' })
      .query()
    expect(listTroubledLinks(result)).toEqual(['leaf01 swp51 degraded', 'leaf02 swp1 failing'])
  })

  it('mark the node if they concern a path, or a port without a cable', async () => {
    const fabric = new FakeFabric()
      .fail({ name: 'reachability', scope: 'path' })
      .fail({ ...MTU, hostname: 'leaf02', interface: 'swp9', severity: 'WARNING' })
    const result = await fabric.query()
    expect(listTroubledLinks(result)).toEqual([])
    expect(listTroubledNodes(result)).toEqual(['leaf01 bad', 'leaf02 warning'])
    expect((await fabric.query({ summary: true })).links).toMatchObject([
      { interface: 'swp9', peerHostname: null },
    ])
  })

  it.each([
    ['CRITICAL', { scope: 'node', interface: undefined }, 'bad'],
    ['INFO', { scope: 'link', interface: 'swp9' }, 'warning'],
  ])('of a %s alert color a node whose agent is fresh by their impact', async (severity, fields, level) => {
    const fabric = new FakeFabric()
    const conditions = [createCondition(NOW, { name: 'interfaces', ...fields })]
    fabric.alerts.push(createAlert('1', NOW, { severity, conditions }))
    expect((await fabric.query()).nodes.find(({ hostname }) => hostname === 'leaf01')).toMatchObject({
      level,
    })
  })

  it('are ignored once cleared or resolved', async () => {
    const fabric = new FakeFabric().fail({ ...MTU, clearedAt: NOW })
    fabric.alerts.push(createAlert('2', NOW, { state: 'resolved', omitted: 3 }))
    const result = await fabric.query()
    expect([listTroubledLinks(result), result.checksComplete]).toEqual([[], true])
  })

  it('are incomplete if the evaluation has stopped or only just begun, or an alert omits some', async () => {
    const fabric = new FakeFabric()
    fabric.status = createAlertingStatus(NOW - HOUR)
    const stopped = await fabric.query()
    expect([stopped.checksComplete, listCodes(stopped)]).toEqual([false, ['alerts-not-evaluated']])
    for (const fields of [{ checks: [] }, { pendingChecks: ['mtu'] }]) {
      fabric.status = createAlertingStatus(NOW, fields)
      const begun = await fabric.query()
      expect([begun.checksComplete, listCodes(begun)]).toEqual([false, ['alerts-incomplete']])
    }
    fabric.status = createAlertingStatus(NOW)
    fabric.alerts.push(createAlert('1', NOW, { omitted: 3 }))
    const omitted = await fabric.query()
    expect([omitted.checksComplete, listCodes(omitted)]).toEqual([false, ['topology-conditions-omitted']])
  })
})

it('puts probe loss on the node that the probes have in common, and on no link', async () => {
  const fabric = new FakeFabric()
  const probe = { vrf: 'default', source: 'a', target: '10.0.0.3', targetHostname: 'leaf01', state: 'lossy' }
  fabric
    .add('probe', 'spine01', { ...probe, lossPercent: 10 })
    .add('probe', 'leaf03', { ...probe, lossPercent: 30 })
  fabric.add('probe', 'leaf04', { ...probe, state: 'unknown' })
  const result = await fabric.query()
  expect([listTroubledLinks(result), listTroubledNodes(result)]).toEqual([[], ['leaf01 warning']])
  expect(result.nodes[0]).toMatchObject({ hostname: 'leaf01', lossPercent: 30 })
  expect(result.lossyPaths.map(({ hostname, lossPercent }) => `${hostname} ${lossPercent}`)).toEqual([
    'leaf03 30',
    'spine01 10',
  ])
})

it('ranks errors and drops above load, and uses no stale sample', async () => {
  const fabric = new FakeFabric()
  const load = (percent: number) => ({ tx_bytes: percent * 1.875e7, tx_packets: 1e6, speed_mbps: 1000 })
  const interfaces = {
    leaf01: buildInterfaceSample(NOW, {
      swp51: load(95),
      swp52: { ...load(2), rx_errs: 30 },
      eth0: load(70),
    }),
    leaf02: buildInterfaceSample(NOW, {
      swp51: { ...load(1), rx_drop: 3000 },
      swp52: { ...load(40), rx_drop: 3 },
    }),
    leaf03: buildInterfaceSample(NOW - HOUR, { swp51: load(99) }),
    leaf04: buildInterfaceSample(NOW, { swp9: load(60) }),
  }
  fabric.sources = { samples: createFakeSamples({ interfaces }) }
  const { links, counts } = await fabric.query({ summary: true })
  expect(
    links.map((link) => link.reason || `${link.hostname} ${link.interface} ${link.utilization}`),
  ).toEqual([
    ...['leaf01 swp52: 2 errors/s', 'leaf02 swp51: 200 drops/s', 'leaf01 swp51: 95% utilization'],
    ...['leaf04 swp9 60', 'leaf02 swp52 40'],
  ])
  expect(counts.measuredLinks).toBe(4)
})

it('lists the worst link first, and the others by name', async () => {
  const fabric = new FakeFabric().fail({ ...MTU, interface: 'swp52', peer: 'spine02' })
  fabric.tables.lldp!.reverse()
  const { body } = await fabric.run({ hostname: 'leaf01', args: {} })
  expect(body.match(/(?<=^leaf01 +)swp\d+/gm)).toEqual(['swp52', 'swp1', 'swp2', 'swp49', 'swp51'])
})

it('selects a host with its neighbors, and reports an unknown one', async () => {
  const fabric = new FakeFabric()
  const { nodes } = JSON.parse(
    (await fabric.run({ hostname: 'server01', args: { json: true } })).body,
  ) as Result
  expect(nodes.map(({ hostname }) => hostname)).toEqual(['leaf01', 'leaf02', 'server01'])
  expect((await fabric.run({ hostname: 'nobody', args: {} })).warnings).toMatchObject([
    { code: 'unknown-host' },
  ])
})

it('merges both ends into one cable, whatever names they use for each other', async () => {
  const fabric = new FakeFabric({ spines: 1, leaves: 1, servers: 0, exits: 0 })
  const name = { peerHostname: 'SPINE01.example.net.', peerInterface: '02:00:00:00:00:01' }
  fabric.tables.lldp![0] = stored('leaf01', { interface: 'swp51', ...name })
  expect((await fabric.query()).links).toMatchObject([
    { hostname: 'leaf01', interface: 'swp51', peerHostname: 'spine01', peerInterface: 'swp1', state: 'up' },
  ])
})

it('still shows the links if the history cannot be read, and says so', async () => {
  const fabric = new FakeFabric()
  fabric.history = new LocalHistory('/nowhere', 'ts01')
  const result = await fabric.query()
  expect(result).toMatchObject({ unavailable: ['history'], counts: { links: { up: 18 } } })
  expect(listCodes(result)).toEqual(['topology-unavailable'])
})

it('summarizes 1,000 nodes in a few groups, with the troubled ones singly', async () => {
  const fabric = new FakeFabric({ spines: 4, leaves: 200, servers: 796, exits: 0 }).fail(MTU)
  fabric.rotten = fabric.hostnames.filter((name) => name.startsWith('server')).slice(0, 5)
  const result = await fabric.query({ summary: true })
  const names = result.groups.map(
    ({ hostname, levels }) => hostname ?? `${levels.good} good, ${levels.bad} bad`,
  )
  expect(names).toEqual([
    ...['leaf01', '199 good, 0 bad', ...fabric.rotten.slice(0, 3), '791 good, 2 bad'],
    ...['spine01', 'spine02', 'spine03', 'spine04'],
  ])
  const troubled = result.groupLinks.filter(({ state }) => state !== 'up')
  expect(troubled.map(({ from, to, links }) => [names[from], names[to], links])).toEqual([
    ['leaf01', 'spine01', 1],
  ])
  expect(JSON.stringify(result).length).toBeLessThan(10_000)
})

describe('faults', () => {
  const PATH = { name: 'reachability', scope: 'path', interface: undefined } as const
  const outage = createAlert('7', NOW, {
    hostname: 'leaf03',
    summary: 'leaf03 advertises no VNI; affects server03',
    cause: { hostname: 'leaf03', text: 'removed: advertise-all-vni', time: NOW },
    affected: ['server03', 'server04', 'leaf03'],
    losses: [{ from: ['server01', 'server02'], to: ['server03', 'server04'] }],
    conditions: [createCondition(NOW, { ...PATH, hostname: 'leaf01' })],
  })

  it('have a culprit, victims and lost paths, and a healthy node that drops packets is a victim', async () => {
    const fabric = new FakeFabric()
    fabric.alerts.push(outage)
    expect((await fabric.query()).faults).toMatchObject([
      {
        culprit: 'leaf03',
        cause: 'leaf03 removed: advertise-all-vni',
        victims: ['server03', 'server04', 'leaf01'],
        lostPaths: [
          ['server01', 'server03'],
          ['server01', 'server04'],
          ['server02', 'server03'],
          ['server02', 'server04'],
        ],
      },
    ])
  })

  it.each([
    [['server03', 'server04'], ['server03', 'server04'], false],
    [['server02', 'server03', 'server04'], ['server03'], true],
  ])('have the victims that their alert omits, if its losses tell them: %j', async (to, victims, warns) => {
    const fabric = new FakeFabric()
    const omission = { affected: ['server03'], omittedNodes: 1, losses: [{ from: null, to }] }
    fabric.alerts.push({ ...outage, ...omission, conditions: [] })
    const result = await fabric.query()
    expect(result.faults).toMatchObject([{ victims }])
    expect(listTroubledNodes(result)).toEqual(victims.map((name) => `${name} bad`))
    expect(JSON.stringify(result.notes ?? []).includes('omit')).toBe(warns)
  })

  it('take the source of an example if a victim has lost too many nodes to list', () => {
    const examplePath = { from: 'server99', to: '10.1.0.3', vrf: 'default' }
    const conditions = [createCondition(NOW, { ...PATH, examplePath })]
    const losses = [{ from: null, to: ['server03'] }]
    expect(toFault({ ...outage, conditions, losses }).lostPaths).toEqual([['server99', 'server03']])
  })

  it('are drawn from what the alert engine stores', async () => {
    const pipeline = createPipeline(await leafSpine().learn())
    await pipeline.run(5)
    const isWithdrawn = ({ hostname, row }: StoredRow) =>
      row.prefix === '10.1.2.0/24' && hostname !== 'leaf02'
    await pipeline.report(leafSpine().drop('route', isWithdrawn)).run(40)
    const lostPaths = ['leaf01', 'server01', 'spine01', 'spine02'].map((source) => [source, 'server02'])
    expect(pipeline.alerts.map(toFault)).toMatchObject([{ culprit: null, victims: ['server02'], lostPaths }])
  })

  it.each([
    ['only a path has failed', { cause: undefined, conditions: [createCondition(NOW, PATH)] }],
    ['the fault has ended', { clearedAt: NOW }],
  ])('blame no node if %s', async (_, fields) => {
    const fabric = new FakeFabric()
    fabric.alerts.push(createAlert('1', NOW, fields))
    expect((await fabric.query()).faults).toMatchObject([{ culprit: null }])
  })

  it('show their culprit singly in the summary of a large tier, however many victims it has', async () => {
    const fabric = new FakeFabric({ spines: 2, leaves: 20, servers: 20, exits: 0 })
    const affected = ['leaf01', 'leaf02', 'leaf04', 'leaf05', 'leaf06']
    fabric.alerts.push({ ...outage, affected, losses: [{ from: ['server20'], to: affected }] })
    const { groups, groupPaths } = await fabric.query({ summary: true })
    const names = groups.map(({ hostname, tier }) => hostname ?? `tier ${tier}`)
    expect(
      groups.flatMap(({ roles }, i) => (roles!.culprit + roles!.victim > 0 ? [[names[i], roles]] : [])),
    ).toEqual([
      ['leaf01', { culprit: 0, victim: 1 }],
      ['leaf02', { culprit: 0, victim: 1 }],
      ['leaf03', { culprit: 1, victim: 0 }],
      ['tier 1', { culprit: 0, victim: 3 }],
    ])
    expect(groupPaths!.map(({ from, to }) => `${names[from]}, ${names[to]}`)).toEqual([
      ...['leaf01, tier 0', 'leaf02, tier 0', 'tier 1, tier 0'],
    ])
  })

  it.each([
    ['a filter for some ports', { from: ['server01'], to: ['server02'], protocol: 'tcp' }, ['server02'], 1],
    ['a lost default route', { from: ['server01'], to: ['server02'], prefix: '0.0.0.0/0' }, ['server01'], 1],
    [
      'another prefix behind the peer',
      { from: ['server01'], to: ['server02'], prefix: '10.9.0.0/24' },
      [],
      1,
    ],
    ["the target's prefix", { from: ['server01'], to: [], prefix: '10.1.0.0/24' }, [], 0],
    ["the target's address", { from: ['server01'], to: [], prefix: '10.1.0.2' }, [], 0],
  ])('hide the loss of a probe only if they have lost it: %s', async (_, loss, affected, count) => {
    const fabric = new FakeFabric()
    fabric.alerts.push({ ...outage, affected, losses: [loss] })
    fabric.add('probe', 'server01', { target: '10.1.0.2', targetHostname: 'server02', state: 'down' })
    expect((await fabric.query({ summary: true })).unexplained!.lossyPathCount).toBe(count)
  })

  it.each([
    ['interfaces', 0],
    ['agents', 1],
  ])('account for the unlisted links of a dead node, and not of a silent one: %s', async (name, count) => {
    const fabric = new FakeFabric().fail({ name, scope: 'node', hostname: 'spine01', interface: undefined })
    fabric.add('link', 'leaf01', { interface: 'swp51', state: 'down' })
    expect((await fabric.query({ summary: true })).unexplained!.linkCount).toBe(count)
  })

  it('do not hide the links and the probe loss that none of them accounts for', async () => {
    const fabric = new FakeFabric()
    for (const hostname of ['leaf01', 'leaf02', 'leaf03'])
      for (const port of ['swp51', 'swp52'])
        fabric.add('link', hostname, { interface: port, state: 'down' }).fail({ hostname, interface: port })
    fabric.alerts.push({ ...outage, id: '9' })
    fabric.add('bgp', 'leaf04', { peerName: 'swp52', state: 'failed' })
    for (const targetHostname of ['server03', 'server02'])
      fabric.add('probe', 'server01', { target: '10.1.0.1', targetHostname, state: 'down' })
    const { unexplained, groupLinks } = await fabric.query({ summary: true })
    expect(unexplained).toMatchObject({
      links: [{ hostname: 'leaf04', state: 'failed' }],
      linkCount: 1,
      lossyPaths: [{ peerHostname: 'server02' }],
      lossyPathCount: 1,
    })
    expect(groupLinks.filter(({ state }) => state === 'down').map(({ alertId }) => alertId)).toEqual([
      ...'123456',
    ])
  })
})

describe('the shared cache', () => {
  const share = (fabric: FakeFabric) => {
    // The log of this fake is never continuous, so each query reads the tables again.
    const live = new LiveModel(async () => false)
    fabric.sources = { ...fabric.sources, cacheKey: {}, model: () => live.update() }
    return fabric
  }
  const createLarge = () =>
    share(new FakeFabric({ spines: 2, leaves: MAX_AGENTS_OF_SMALL_NETWORK, servers: 0, exits: 0 }))

  it('keeps a link that failed after the history was read', async () => {
    const fabric = share(new FakeFabric())
    await fabric.query()
    fabric.cutUplink()
    expect(listTroubledLinks(await fabric.query({}, NOW + 2 * SECOND))).toEqual(['leaf01 swp51 down'])
  })

  it('shows only the new neighbor of a port that was cabled again', async () => {
    const fabric = share(new FakeFabric({ spines: 1, leaves: 1, servers: 0, exits: 0 }))
    await fabric.query()
    fabric.tables.lldp = [
      stored('leaf01', { interface: 'swp51', peerHostname: 'spine02', peerInterface: 'swp1' }),
    ]
    const { links } = await fabric.query({}, NOW + 2 * SECOND)
    expect(links.map(({ hostname, peerHostname, state }) => `${hostname} ${peerHostname} ${state}`)).toEqual([
      'leaf01 spine02 up',
      'spine01 leaf01 unknown',
    ])
  })

  it('does not wait for the slow inputs of a large network, and names them', async () => {
    const fabric = createLarge().fail(MTU).add('link', 'leaf02', { interface: 'swp51', state: 'down' })
    const first = await fabric.query()
    expect(listTroubledLinks(first)).toEqual(['leaf01 swp51 failing'])
    expect(first).toMatchObject({
      pending: ['ports', 'history', 'blueprint', 'traffic'],
      trafficAgeSeconds: null,
    })
    expect(listCodes(first)).toEqual(['topology-pending'])
    await expect.poll(async () => (await fabric.query()).pending).toEqual([])
    expect(listTroubledLinks(await fabric.query())).toEqual(['leaf01 swp51 failing', 'leaf02 swp51 down'])
    const { scanCount } = fabric
    await fabric.query()
    expect(fabric.scanCount).toBe(scanCount)
  })

  it('serves the previous state with its age while it reads the next, but never an old one', async () => {
    const fabric = createLarge()
    await expect.poll(async () => (await fabric.query()).pending).toEqual([])
    fabric.cutUplink()
    const cached = await fabric.query({}, NOW + 10 * SECOND)
    expect([cached.ageSeconds, listTroubledLinks(cached)]).toEqual([10, []])
    await yieldToEventLoop()
    const next = await fabric.query({}, NOW + 11 * SECOND)
    expect([next.ageSeconds, listTroubledLinks(next)]).toEqual([1, ['leaf01 swp51 down']])
    expect(await fabric.query({}, NOW + 100 * SECOND)).toMatchObject({
      ageSeconds: 0,
      trafficAgeSeconds: null,
    })
  })
})
