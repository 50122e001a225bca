import { describe, expect, it } from 'vitest'
import { planLearning } from '../../../../src/checks/monitor/baseline-edits.ts'
import { evaluatePairs } from '../../../../src/checks/reachability/forwarding-paths.ts'
import { listBaselineWarnings } from '../../../../src/checks/reachability.ts'
import { Baseline } from '../../../../src/network/expectations/baseline.ts'
import { BaselineLearner } from '../../../../src/network/expectations/baseline-learner.ts'
import { countHostSlots, HostCensus } from '../../../../src/network/expectations/host-census.ts'
import { NetworkModel } from '../../../../src/network/state/network-model.ts'
import { loadReachability } from '../../../../src/query/checks/baseline-handler.ts'
import type { QueryDataSources } from '../../../../src/query/core/handler.ts'
import { addressTable } from '../../../../src/tables/l3/address.ts'
import { linkTable } from '../../../../src/tables/link/link.ts'
import { listNumbers, listSides, readLimit, runCheck } from '../../../support/limits.ts'
import { createPipeline, listPages } from '../../../support/notifier/change-pages.ts'
import {
  ageOut,
  attachHost,
  createEdgeNetwork,
  createSites,
  DB,
  PROVIDER,
} from '../../../support/query/edge-network.ts'
import { type FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { healthy, NOW, show } from '../../../support/query/fake-reader.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { suspendDeadlines, testAtScale } from '../../../support/thorough.ts'
import { getMac, overlay, traceJson } from '../../query/trace/helpers.ts'

type Change = (network: FakeNetwork) => FakeNetwork

const check = (network: FakeNetwork) => runCheck(network, 'reachability')
const getBaseline = (network: FakeNetwork) => Baseline.of(network.baseline)
const showEndpoints = async (network: FakeNetwork, args = {}) =>
  JSON.parse(
    (await show({ question: 'endpoints', args: { json: true, ...args } }, network.reader(), NOW)).body,
  )
const getState = async (network: FakeNetwork, name: string) =>
  (await showEndpoints(network)).endpoints.find((one) => one.name === name)?.state

async function traceBoth(network: FakeNetwork, to: string, from: string): Promise<string> {
  const { verdict, paths, back } = await traceJson(network, to, from, { bidir: true })
  return [...paths, ...back.paths].some(({ unverified }) => unverified) && verdict === 'delivered'
    ? 'not verified'
    : verdict
}

const dropForwarded =
  (rule: string): Change =>
  (network) =>
    putChain(network, 'leaf02', 'forward', [rule])
const setEntryState = (network: FakeNetwork, ip: string, name: string, state: string) =>
  network.put('neighbor-state', 'leaf02', { ipAddress: ip, interface: name, state })
const toHost = (n: number) => ({
  ip: `172.17.${n >> 8}.${n & 255}`,
  mac: `02:98:00:00:0${(n >> 8).toString(16)}:${(n & 255).toString(16).padStart(2, '0')}`,
})

describe('a host without an agent', () => {
  it('is reached at its port, and is a source', async () => {
    const network = await createEdgeNetwork().learn()
    expect(await traceBoth(network, DB.ip, 'server01')).toBe('delivered')
    expect(await traceBoth(network, '10.1.1.101', DB.ip)).toBe('delivered')
    expect((await showEndpoints(network, { 'ip/prefixlen': '172.16.10.0/25' })).endpoints).toContainEqual(
      expect.objectContaining({ name: DB.ip, mac: DB.mac, attachedTo: ['leaf02 swp7'], state: 'verified' }),
    )
    expect(await traceBoth(ageOut(network), DB.ip, 'server01')).toBe('not verified')
  })

  it.for([
    ['was open', false, 'failed'],
    ['has always been locked', true, 'passed'],
    ['was not reported', null, 'passed'],
  ])('loses its entry on a locked port that %s', async ([, locked, verdict]) => {
    const network = await createEdgeNetwork().settings('leaf02', 'swp7', { locked }).learn()
    network.drop('forwarding', () => true).settings('leaf02', 'swp7', { locked: true })
    expect((await check(ageOut(network))).verdict).toBe(verdict)
  })

  it('is lost when the uplink of its access switch leaves the bridge', async () => {
    const network = ageOut(createEdgeNetwork()).node('access')
    network.link('access', 'br10', { type: 'bridge' })
    for (const name of ['swp1', 'swp2']) network.link('access', name, { master: 'br10' })
    network
      .cable('leaf02', 'swp7', 'access', 'swp1')
      .learned('access', DB.mac, 'swp2', { bridge: 'br10', vlan: null })
    expect((await check(await attachHost(network).learn())).verdict).toBe('passed')
    network.change('access', 'swp1', { master: null })
    expect(await traceBoth(network, DB.ip, 'server01')).toBe('dropped')
    expect((await check(network)).reasons).toEqual([expect.stringMatching(/access swp2, the port of/)])
  })

  it.for<[string, Change, RegExp]>([
    [
      'its port joins another bridge',
      (one) => ageOut(one).change('leaf02', 'swp7', { master: 'br20' }),
      /leaf02 swp7/,
    ],
    [
      'its port is shut down',
      (one) => ageOut(one).change('leaf02', 'swp7', { state: 'down', adminState: 'down' }),
      /leaf02 swp7/,
    ],
    ['a filter drops what it gets', dropForwarded(`ip daddr ${DB.ip} drop`), /packet filter on leaf02/],
    [
      'a filter drops only what it asks',
      dropForwarded(`ip saddr ${DB.ip} ct state new drop`),
      /packet filter on leaf02/,
    ],
    [
      'a route discards it',
      (one) => one.route('spine01', `${DB.ip}/32`, [], { type: 'blackhole' }),
      /spine01 drops/,
    ],
  ])('pages, and is named, when %s', async ([, change, title]) => {
    const pages = await listPages(createEdgeNetwork, change)
    expect(pages).toEqual([expect.stringMatching(title)])
    expect(pages[0]).toMatch(/^CRITICAL .*172\.16\.10\.50/)
  })

  it.for<[string, Change]>([
    ['ages out', ageOut],
    ['moves', (one) => attachHost(ageOut(one), DB, 'swp8').change('leaf02', 'swp7', { master: 'br20' })],
    ['gets another MAC address', (one) => attachHost(ageOut(one), { ...DB, mac: '02:99:00:00:00:51' })],
    [
      'gets a neighbor that a filter keeps apart',
      (one) =>
        dropForwarded('ip daddr 172.16.10.60 drop')(
          attachHost(one, { ip: '172.16.10.60', mac: '02:99:00:00:00:60' }),
        ),
    ],
  ])('pages no one when it %s', async ([, change]) => {
    expect(await listPages(createEdgeNetwork, change)).toEqual([])
    expect((await check(await change(await createEdgeNetwork().learn()).learn())).outcome).toBe('passed')
  })

  it('is one warning if it is off before its paths are learned, and through a failover', async () => {
    const off = () => ageOut(createEdgeNetwork()).change('leaf02', 'swp7', { state: 'down' })
    const pipeline = await createPipeline(createEdgeNetwork()).run(20)
    expect(getBaseline(pipeline.network).edges.hosts).toEqual([])
    await pipeline.report(off()).run(300)
    const { pages } = await pipeline.failOver().run(30)
    expect(pages).toEqual(['WARNING leaf02 swp7 is down'])
  })

  it.for([
    [8, []],
    [90, ['WARNING leaf02 swp7 is down']],
  ] as const)(
    'is no outage if it restarts while the checks are %d s behind',
    async ([lagSeconds, expected]) => {
      const pipeline = await createPipeline(await createEdgeNetwork().learn()).run(20)
      await pipeline.report(createEdgeNetwork().change('leaf02', 'swp7', { state: 'down' })).run(2)
      pipeline.checksStoppedAt = pipeline.now
      await pipeline.report(createEdgeNetwork()).run(lagSeconds)
      pipeline.checksStoppedAt = undefined
      const { pages } = await pipeline.run(40)
      expect(pages).toEqual(expected)
    },
  )

  it('may lose its EVPN host route while it is idle, but not while its switch has its entries', async () => {
    const network = createEdgeNetwork()
    network.link('leaf02', 'vni10', { type: 'vxlan', master: 'br10', vni: 10 })
    network.put('vxlan', 'leaf02', {
      vni: 10,
      interface: 'vni10',
      protocol: 'EVPN',
      vtepIp: '10.0.0.12',
      vlan: null,
      replicationList: [],
    })
    network.drop('route', ({ hostname, row }) => hostname === 'spine01' && row.prefix === '0.0.0.0/0')
    network.route('spine01', `${DB.ip}/32`, [`${linkLocal('leaf02', 'swp51')}: swp2`])
    await network.learn()
    network.drop('route', ({ row }) => row.prefix === `${DB.ip}/32`)
    expect((await check(network)).outcome).toBe('failed')
    expect((await check(ageOut(network))).outcome).toBe('passed')
  })

  it('is not verified once a permanent entry has another MAC address', async () => {
    const network = await createEdgeNetwork().learn()
    expect((await check(setEntryState(network, DB.ip, 'br10', 'permanent'))).outcome).toBe('passed')
    await ageOut(network).neighbor('leaf02', 'br10', DB.ip, '02:de:ad:00:00:01').learn()
    expect((await check(network)).unknownNodes).toMatchObject([
      { reason: expect.stringContaining('permanent ARP entry') },
    ])
  })

  it('stays lost until that is accepted', async () => {
    const network = ageOut(await createEdgeNetwork().learn()).change('leaf02', 'swp7', { master: 'br20' })
    expect(await getState(await network.learn(), DB.ip)).toBe('lost')
    await network.editBaseline({ accept: 'all' })
    expect((await check(await network.learn())).outcome).toBe('passed')
  })

  it('is forgotten after MAX_ABSENCE_MS, unless it is cut off', async () => {
    const countAfter = async (absenceMs: number, change: Change = ageOut) => {
      const network = change(await createEdgeNetwork().learn())
      const learner = new BaselineLearner()
      for (const now of [0, absenceMs])
        network.save(planLearning(await loadReachability({ store: network.reader() }, NOW), learner, now))
      return getBaseline(network).edges.listHosts(DB.ip).length
    }
    const limitMs = readLimit('MAX_ABSENCE_MS')
    const cutOff: Change = (one) => ageOut(one).change('leaf02', 'swp7', { master: 'br20' })
    expect([
      await countAfter(limitMs - 1),
      await countAfter(limitMs),
      await countAfter(limitMs, cutOff),
    ]).toEqual([1, 0, 1])
  })

  it('keeps its place when its switch is renamed', async () => {
    const network = await createEdgeNetwork().learn()
    network.save(getBaseline(network).planRename('leaf02', 'border'))
    expect(getBaseline(network).edges.listPorts(DB.mac)).toEqual([{ hostname: 'border', interface: 'swp7' }])
  })

  it('is remembered at up to MAX_PORTS_PER_HOST ports', async () => {
    const network = ageOut(createEdgeNetwork())
    const limit = readLimit('MAX_PORTS_PER_HOST')
    for (const n of listNumbers(limit + 1)) {
      network.link('leaf02', `swp2${n}`, { master: 'br10' })
      network.learned('leaf02', DB.mac, `swp2${n}`, { bridge: 'br10', vlan: n + 1 })
    }
    await network.neighbor('leaf02', 'br10', DB.ip, DB.mac).learn()
    expect(getBaseline(network).edges.listPorts(DB.mac)).toHaveLength(limit)
  })

  it('is never a container whose address other hosts have too', async () => {
    const network = createEdgeNetwork()
    for (const [n, host] of ['server01', 'server02'].entries()) {
      network.link(host, 'docker0', { type: 'bridge' })
      network.address(host, 'docker0', '172.17.0.1/16').neighbor(host, 'docker0', '172.17.0.2', toHost(n).mac)
    }
    expect(getBaseline(await network.learn()).edges.listHosts('172.17.0.2')).toEqual([])
  })

  it('is learned by the live checks, and pages no one while hosts come and go', async () => {
    const pipeline = Object.assign(createPipeline(createEdgeNetwork()), { isDated: true })
    for (const minute of listNumbers(30)) {
      const network = createEdgeNetwork()
      for (const n of listNumbers(8).filter((n) => (minute + n) % 7 < 4))
        attachHost(
          network,
          { ip: `172.16.10.${100 + n}`, mac: toHost(n).mac },
          (minute + n) % 5 < 2 ? 'swp7' : 'swp8',
        )
      await pipeline.report(network).run(60, () => (pipeline.isChanged = true))
    }
    expect(getBaseline(pipeline.network).edges.hosts).toHaveLength(9)
    expect(pipeline.pages).toEqual([])
  })
})

it("a server in the wrong VLAN is not reported as a missing route to its switch's loopback", async () => {
  const create = () => {
    const network = createEdgeNetwork().node('server03')
    const nic = network.link('server03', 'eth1')
    const gateway = getMac(network, 'leaf02', 'br10')
    network.address('server03', 'eth1', '172.16.10.3/24').neighbor('server03', 'eth1', '172.16.10.1', gateway)
    network.cable('leaf02', 'swp8', 'server03', 'eth1').route('server03', '0.0.0.0/0', ['172.16.10.1: eth1'])
    return attachHost(network, { ip: '172.16.10.3', mac: nic }, 'swp8')
  }
  const pages = await listPages(create, (network) => network.change('leaf02', 'swp8', { master: 'br20' }))
  expect(pages).toEqual(['CRITICAL the Internet is unreachable from server03'])
})

describe('the census', () => {
  async function takeCensus(network: FakeNetwork, updates: number): Promise<readonly string[]> {
    const model = new NetworkModel()
    const store = network.reader()
    const census = new HostCensus()
    const context = { agents: [...network.agents.values()], health: healthy, at: NOW }
    for (const _ of listNumbers(updates))
      await census.update(
        await model.takeSnapshot(store, [addressTable, linkTable], context),
        model.createSelector(store),
      )
    return census.addresses
  }

  it('finds a host that only a virtual gateway with a /32 address has resolved', async () => {
    const network = ageOut(createEdgeNetwork())
    network.link('leaf02', 'br10-v0', { type: 'macvlan', parent: 'br10' })
    network.address('leaf02', 'br10-v0', '172.16.10.254/32').neighbor('leaf02', 'br10-v0', DB.ip, DB.mac)
    expect(await takeCensus(network, 1)).toContain(DB.ip)
  })

  it('gives every subnet a host before its bound is reached', async () => {
    const network = createEdgeNetwork().address('leaf01', 'swp1', '172.17.0.1/16')
    for (const n of listNumbers(countHostSlots(6)))
      network.neighbor('leaf01', 'swp1', toHost(n + 2).ip, toHost(n).mac)
    const addresses = await takeCensus(network, 1)
    expect([addresses.length, addresses.includes(DB.ip)]).toEqual([countHostSlots(6), true])
    expect([countHostSlots(100), countHostSlots(400), countHostSlots(5000)]).toEqual([2000, 500, 250])
    const lastFullSize = readLimit('MAX_HOST_DECISIONS') / readLimit('MAX_HOST_SLOTS')
    expect([countHostSlots(lastFullSize - 1), countHostSlots(lastFullSize + 1)]).toEqual([2000, 1980])
  })

  it('gives no slot to a known gateway', async () => {
    expect(await takeCensus(createEdgeNetwork(), 1)).toContain(PROVIDER.ip)
    expect(await takeCensus(await createEdgeNetwork().learn(), 1)).not.toContain(PROVIDER.ip)
  })

  it('says that its bound is reached, although the addresses are not remembered', async () => {
    const network = createEdgeNetwork().address('leaf01', 'swp1', '172.17.0.1/16')
    const listCodes = async () => {
      const sources = { store: network.reader() } as unknown as QueryDataSources
      const snapshot = await loadReachability(sources, NOW, { findsHosts: true })
      return listBaselineWarnings(getBaseline(network), snapshot).map(({ code }) => code)
    }
    expect(await listCodes()).not.toContain('hosts-bounded')
    for (const n of listNumbers(countHostSlots(6)))
      network.neighbor('leaf01', 'swp1', toHost(n + 2).ip, toHost(n).mac)
    expect(await listCodes()).toContain('hosts-bounded')
  })

  testAtScale('leaves the nodes past MAX_ROWS_PER_UPDATE to its next update', async () => {
    const network = createEdgeNetwork()
    for (const n of listNumbers(readLimit('MAX_ROWS_PER_UPDATE')))
      network.neighbor('leaf01', 'swp1', `10.9.${n >> 8}.${n & 255}`, DB.mac, true)
    expect([
      (await takeCensus(network, 1)).includes(DB.ip),
      (await takeCensus(network, 2)).includes(DB.ip),
    ]).toEqual([false, true])
  })
})

describe('the outside', () => {
  const createWithNat = () => createEdgeNetwork({ hasNat: true })

  it('is reached at the exit, and a private source without NAT is not verified', async () => {
    expect(await traceBoth(await createWithNat().learn(), '198.51.100.7', 'server01')).toBe('delivered')
    expect(await traceBoth(await createEdgeNetwork().learn(), '198.51.100.7', 'server01')).toBe(
      'not verified',
    )
    expect(await getState(await createWithNat().learn(), 'Internet')).toBe('verified')
  })

  it.for([
    ['server01', 'leaf01 leaf02 server02'],
    ['server02', 'leaf01 leaf02 server01'],
    ['leaf01', 'leaf02 server02'],
  ])(
    'is lost without NAT for all but the sources behind the unreadable rules of %s',
    async ([node, lost]) => {
      const network = (await createWithNat().learn()).drop('ruleset', () => true)
      network.silent(node, { ruleset: { since: 1, why: 'timeout' } })
      const snapshot = await loadReachability({ store: network.reader() } as QueryDataSources, NOW)
      const senders = evaluatePairs(snapshot)
        .flows.filter(({ end }) => end.stop.reason.code === 'untranslated')
        .flatMap(({ sources, members }) => members.list().map((i) => sources[i].hostname))
      expect([...new Set(senders)].sort().join(' ')).toBe(lost)
    },
  )

  it.for<[string, Change, RegExp]>([
    ['the exit drops what leaves', dropForwarded('oifname "swp9" drop'), /packet filter on leaf02/],
    ['the exit drops the replies', dropForwarded('iifname "swp9" drop'), /packet filter on leaf02/],
    ['the NAT rule is gone', () => createEdgeNetwork(), /private source address/],
    [
      'the next hop stops answering',
      (one) => setEntryState(ageOut(one, PROVIDER), PROVIDER.ip, 'swp9', 'failed'),
      /203\.0\.113\.1 .* does not answer ARP/,
    ],
  ])('pages when %s', async ([, change, title]) => {
    const pages = await listPages(createWithNat, change)
    expect(pages).toEqual([expect.stringMatching(title)])
    expect(pages[0]).toMatch(/^CRITICAL .*Internet/)
  })

  it.for<[string, Change]>([
    ['the entry of an idle next hop ages out', (one) => ageOut(one, PROVIDER)],
    ['a scanner is banned', dropForwarded('ip saddr 198.51.100.1 drop')],
    ['the exit refuses new connections from outside', dropForwarded('iifname "swp9" ct state new drop')],
  ])('pages no one when %s', async ([, change]) => {
    expect(await listPages(createWithNat, change)).toEqual([])
  })

  const addPrefixes = (network: FakeNetwork, count: number) => {
    for (const n of listNumbers(count))
      network.route('leaf02', `11.${n >> 8}.${n & 255}.0/24`, [`${PROVIDER.ip}: swp9`])
    return network
  }

  it('fails if a filter drops the last of many prefixes', async () => {
    const network = await addPrefixes(createEdgeNetwork(), 150).learn()
    expect((await check(network)).outcome).toBe('passed')
    putChain(network, 'leaf02', 'forward', ['ip daddr 11.0.149.0/24 drop'])
    expect((await check(network)).reasons).toEqual([expect.stringMatching('^a packet filter on leaf02')])
  })

  testAtScale('a large network with too many prefixes is unknown, says so, and pages no one', async () => {
    suspendDeadlines()
    const create = (prefixes: number) => {
      const network = addPrefixes(createEdgeNetwork(), prefixes)
      for (const n of listNumbers(200 - network.agents.size)) network.node(`node${n}`)
      return network.learn()
    }
    // The default route takes a slot too.
    const slots = readLimit('MAX_OUTSIDE_PAIRS') / 200
    expect(slots).toBe(500)
    expect((await check(await create(slots - 1))).outcome).toBe('passed')
    const network = await create(slots)
    expect(await check(network)).toMatchObject({
      outcome: 'unknown',
      unknownNodes: [{ hostname: 'leaf02', reason: expect.stringMatching('too many outside prefixes') }],
    })
    expect((await showEndpoints(network)).notes).toMatchObject([{ code: 'prefixes-bounded' }])
    expect((await createPipeline(network).run(25)).pages).toEqual([])
  })

  testAtScale('has only the default route of a table past MAX_OUTSIDE_PREFIXES, and says so', async () => {
    suspendDeadlines()
    const describeWith = async (count: number) => {
      const { endpoints, notes = [] } = await showEndpoints(
        await addPrefixes(createEdgeNetwork(), count).learn(),
      )
      const outside = endpoints.filter(({ kind }) => kind === 'outside')
      return [outside.length, notes.some(({ code }) => code === 'prefixes-counted')]
    }
    const [at, past] = listSides('MAX_OUTSIDE_PREFIXES')
    expect(await describeWith(at)).toEqual([at + 1, false])
    expect(await describeWith(past)).toEqual([1, true])
  })
})

describe('across a router without an agent', () => {
  it('a trace resumes where the packet comes back, and marks the gap', async () => {
    const network = await createSites().learn()
    const { paths } = await traceJson(network, '192.168.2.10', 'h1')
    expect(paths.map(({ hops }) => hops.map(({ hostname }) => hostname))).toEqual([
      ['h1', 'r1', '10.0.1.1', 'r2', 'h2'],
    ])
    expect(await traceBoth(network, '192.168.2.10', 'h1')).toBe('not verified')
    expect([(await check(network)).outcome, await getState(network, 'h2')]).toEqual([
      'passed',
      'partly verified',
    ])
  })

  it.for(['r1', 'r2'])('a drop on %s is certain, and pages', async (router) => {
    const change: Change = (network) => putChain(network, router, 'forward', ['ip daddr 192.168.2.10 drop'])
    expect(await traceBoth(change(await createSites().learn()), '192.168.2.10', 'h1')).toBe('dropped')
    expect(await listPages(createSites, change)).toEqual([
      expect.stringMatching(`^CRITICAL a packet filter on ${router}`),
    ])
  })

  it('a VXLAN tunnel is not verified, and a drop behind it fails', async () => {
    const network = overlay()
    for (const spine of ['spine01', 'spine02']) network.agents.delete(spine)
    for (const table of ['link', 'address', 'route', 'neighbor', 'lldp'])
      network.drop(table, ({ hostname }) => !network.agents.has(hostname))
    // The live learner stores the gateways at once, and the tunnels past them in later steps.
    await (await network.learn()).learn()
    expect(await traceBoth(network, '172.16.10.102', 'server01')).toBe('not verified')
    expect((await check(network)).outcome).toBe('passed')
    putChain(network, 'server02', 'input', ['icmp type echo-request drop'])
    expect((await check(network)).reasons).toEqual([expect.stringMatching('^a packet filter on server02')])
  })

  it('a path that no longer comes back is unknown, and warns', async () => {
    const change: Change = (network) =>
      network.route('r2', '192.168.2.10/32', ['10.0.2.1: swp1'], { protocol: 'static' })
    expect((await listPages(createSites, change)).join()).toMatch(/WARNING cannot verify/)
  })

  testAtScale('no gap is crossed among more than MAX_REENTRIES gateways', async () => {
    suspendDeadlines()
    const [at, past] = listSides('MAX_REENTRIES')
    const traceAmong = async (count: number) =>
      traceBoth(await createSites(count).learn(), '192.168.2.10', 'h1')
    expect([await traceAmong(at), await traceAmong(past)]).toEqual(['not verified', 'unknown'])
  })

  testAtScale('past MAX_REENTRIES gateways, the check is unknown, and pages no one', async () => {
    suspendDeadlines()
    const [at, past] = listSides('MAX_REENTRIES')
    expect((await check(await createSites(at).learn())).outcome).toBe('passed')
    const network = await createSites(past).learn()
    expect(await check(network)).toMatchObject({
      outcome: 'unknown',
      unknownNodes: [{ reason: expect.stringMatching(`^over ${at} gateways have no agent`) }],
    })
    expect(await getState(network, 'h2')).toBe('partly verified')
    expect((await createPipeline(network).run(25)).pages).toEqual([])
  })
})

it('a host without an agent is not verified once a sticky FDB entry has another port', async () => {
  const pin =
    (egressPort: string): Change =>
    (network) =>
      network
        .drop('mac', ({ row }) => row.macAddress === DB.mac)
        .learned('leaf02', DB.mac, egressPort, { bridge: 'br10', vlan: null, sticky: true })
  expect(await listPages(createEdgeNetwork, pin('swp7'))).toEqual([])
  const pipeline = await createPipeline(await createEdgeNetwork().learn()).run(5)
  const { pages, network } = await pipeline.report(pin('swp8')(createEdgeNetwork())).run(300)
  expect(pages).toEqual([expect.stringMatching(/^WARNING cannot verify .* sticky FDB entry on leaf02/)])
  expect(await getState(network, DB.ip)).toBe('unknown')
  await network.editBaseline({ accept: 'all' })
  const relearned = createPipeline(network)
  await relearned.run(400, () => (relearned.isChanged = true))
  expect([relearned.pages, await getState(relearned.network, DB.ip)]).toEqual([[], 'verified'])
})

it('a bridge that is down drops what an idle host sends to its neighbor', async () => {
  const network = createEdgeNetwork().node('server03')
  network.link('server03', 'eth1')
  await network.address('server03', 'eth1', '172.16.10.3/24').learn()
  ageOut(network).change('leaf02', 'br10', { state: 'down', adminState: 'down' })
  expect((await traceJson(network, '172.16.10.3', DB.ip)).verdict).toBe('dropped')
})

it('a switch without an agent is a gap, which hides no fault of the next hop', async () => {
  const network = createEdgeNetwork()
  const ends = [
    ['server01', 'eth1'],
    ['leaf01', 'swp1'],
  ]
  for (const [i, [node, port]] of ends.entries())
    network
      .drop('lldp', ({ hostname, row }) => hostname === node && row.interface === port)
      .put('lldp', node, { interface: port, peerHostname: 'unmanaged', peerInterface: `port${i}` })
  expect((await check(await network.learn())).verdict).toBe('passed')
  expect(await traceBoth(network, DB.ip, 'server01')).toBe('not verified')
  network.link('leaf01', 'br99', { type: 'bridge' })
  expect((await check(network.change('leaf01', 'swp1', { master: 'br99' }))).verdict).toBe('unknown')
})

it('the only exit may not lose its NAT, even if its gateway also leads to another site', async () => {
  const network = createSites()
    .drop('route', ({ hostname, row }) => hostname === 'r2' && row.prefix === '0.0.0.0/0')
    .route('r2', '192.168.1.0/24', ['10.0.2.1: swp1'], { protocol: 'static' })
    .route('r1', '192.168.2.0/24', ['10.0.1.1: swp1'], { protocol: 'static' })
  await putChain(network, 'r1', 'postrouting', ['ip daddr != 192.168.0.0/16 masquerade'], 'nat').learn()
  const { reasons } = await check(network.drop('ruleset', () => true))
  expect(reasons).toEqual([expect.stringMatching(/NAT used to replace/)])
})
