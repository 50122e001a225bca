import { describe, expect, it } from 'vitest'
import { LiveModel } from '../../../../src/checks/monitor/live-model.ts'
import { CheckMonitor } from '../../../../src/checks/monitor/monitor.ts'
import { MAX_LISTED_PREFIXES } from '../../../../src/checks/reachability/expected-routes.ts'
import { reachabilityCheck } from '../../../../src/checks/reachability.ts'
import { BASELINE_LIMITS, Baseline, type Expectation } from '../../../../src/network/expectations/baseline.ts'
import {
  type DestinationKey,
  parseStoredKey,
  toHostKey,
  toRedundancyKey,
  toRouteKey,
  toRouterKey,
} from '../../../../src/network/expectations/baseline-keys.ts'
import { isAbandoned, MAX_ORIGINS } from '../../../../src/network/expectations/baseline-learner.ts'
import { MAX_DISCARDS_PER_NODE } from '../../../../src/network/expectations/route-holdings.ts'
import { MAX_OUTSIDE_PREFIXES } from '../../../../src/network/state/route-overflow.ts'
import type { StoredRow } from '../../../../src/tables/core/table.ts'
import { listNumbers, listSides, readLimit } from '../../../support/limits.ts'
import { FakeNetwork, linkLocal } from '../../../support/query/fake-network.ts'
import { agent, NOW, SECOND, show } from '../../../support/query/fake-reader.ts'
import { putChain } from '../../../support/query/fake-rulesets.ts'
import { sample } from '../../../support/thorough.ts'
import { leafSpine } from '../../query/trace/helpers.ts'

const BLACKHOLE = { type: 'blackhole' }
const ROUTERS = ['leaf01', 'leaf02', 'spine01', 'spine02']

async function query(network: FakeNetwork, question: string, args = {}, hostname?: string) {
  const request = { question, args: { json: true as const, ...args }, ...(hostname && { hostname }) }
  return JSON.parse((await show(request, network.reader(), NOW)).body)
}

async function listFailures(network: FakeNetwork, hostname?: string): Promise<string[]> {
  const { failedNodes } = await query(network, 'check-reachability', {}, hostname)
  return failedNodes.map((row: Record<string, string>) => `${row.hostname}: ${row.reason}`)
}

const getVerdict = async (network: FakeNetwork) => (await query(network, 'check-reachability')).verdict

async function listWarnings(network: FakeNetwork): Promise<string[]> {
  const { warnings } = await show({ question: 'check-reachability', args: {} }, network.reader(), NOW)
  return warnings.map(({ code }) => code)
}

const toOutsidePrefix = (n: number) => `${64 + (n >> 16)}.${(n >> 8) & 255}.${n & 255}.0/24`

const isRoute =
  (prefix: string, ...hosts: string[]) =>
  ({ hostname, row }: StoredRow) =>
    row.prefix === prefix && row.origin !== true && (hosts.length === 0 || hosts.includes(hostname))

/** Has leaf02 announce a prefix to the other routers. */
function announce(network: FakeNetwork, prefix: string, vrf = 'default'): FakeNetwork {
  for (const n of [1, 2])
    network.route(`spine0${n}`, prefix, [`${linkLocal('leaf02', `swp5${n}`)}: swp2`], { vrf })
  const up = [1, 2].map((n) => `${linkLocal(`spine0${n}`, 'swp1')}: swp5${n}`)
  return network.route('leaf01', prefix, up, { vrf })
}

/** Has leaf02 learn a prefix from a provider without an agent, and announce it. */
const importPrefix = (network: FakeNetwork, prefix: string) =>
  announce(network, prefix).route('leaf02', prefix, ['192.0.2.1: swp9'])

function createNetwork(): FakeNetwork {
  const network = leafSpine()
  network.link('leaf02', 'swp9')
  for (const router of ROUTERS) network.put('bgp', router, { vrf: 'default', peerName: 'swp51' })
  for (const server of ['server01', 'server02']) {
    const own = network.rows('route').filter(isRoute('0.0.0.0/0', server))
    for (const { row } of own) Object.assign(row, { protocol: 'dhcp' })
  }
  return network
}

function decommission(network: FakeNetwork, hostname: string): FakeNetwork {
  network.agents.delete(hostname)
  return network
}

function startMonitor(network: FakeNetwork) {
  let now = 0
  let sequence = 0
  // The log of this fake is never continuous, so each poll reads the network again.
  const monitor = new CheckMonitor([reachabilityCheck], new LiveModel(async () => false), {
    now: () => now,
    cost: () => 0,
  })
  const none = async () => []
  return async (seconds: number) => {
    for (const end = now + seconds * SECOND; now < end; now += 20 * SECOND) {
      const sources = {
        store: network.reader(),
        acceptances: none,
        blueprint: none,
        customChecks: none,
        intent: none,
      }
      network.save((await monitor.poll(sequence++, sources as never, NOW)).baselineEdit)
    }
  }
}

describe('a prefix that has worked', () => {
  it.for([
    ['0.0.0.0/0', 'default', 'the default route 0.0.0.0/0'],
    ['::/0', 'red', 'the default route ::/0 vrf red'],
    ['2001:db8:7::/48', 'default', '2001:db8:7::/48'],
  ] as const)(
    'fails on the node that announced %s in VRF %s when all lose it',
    async ([prefix, vrf, name]) => {
      const network = await announce(createNetwork(), prefix, vrf).learn()
      expect(await getVerdict(network)).toBe('passed')
      network.drop('route', isRoute(prefix, ...ROUTERS))
      expect(await listFailures(network)).toEqual([
        `leaf02: ${name} is no longer reachable from leaf01, spine01, spine02`,
      ])
      expect(await listFailures(network, 'leaf01')).toEqual([expect.stringMatching(/^leaf01: .* no longer/)])
      expect(await listFailures(network, 'server01')).toEqual([])
    },
  )

  it('keeps failing while more and more routers lose it', async () => {
    const network = await importPrefix(createNetwork(), '198.51.100.0/24').learn()
    for (const router of ROUTERS) {
      network.drop('route', isRoute('198.51.100.0/24', router))
      expect(await listFailures(await network.learn())).toHaveLength(1)
    }
  })

  it('fails when the loopback address behind it is removed, although a default route remains', async () => {
    const network = importPrefix(createNetwork(), '0.0.0.0/0').address('leaf02', 'lo', '203.0.113.1/32')
    await announce(network, '203.0.113.1/32').learn()
    for (const table of ['route', 'address'])
      network.drop(table, ({ row }) => (row.prefix ?? row.address) === '203.0.113.1/32')
    expect(await listFailures(await network.learn())).toEqual([
      expect.stringMatching(/^leaf02: 203.0.113.1\/32 is no longer .* only a shorter route out of/),
    ])
  })

  it('fails when a discard route takes a part or all of it, but not for one that was there', async () => {
    const network = importPrefix(createNetwork(), '198.51.100.0/24')
    await network.route('spine01', '198.51.100.128/25', [], { type: 'blackhole' }).learn()
    expect(await getVerdict(network)).toBe('passed')
    network.route('spine01', '198.51.100.7/32', [], { type: 'prohibit' })
    network.route('spine02', '198.51.100.0/24', [], { type: 'blackhole', metric: -1 })
    expect(await listFailures(await network.learn())).toEqual([
      'spine01: a new prohibit route for 198.51.100.7/32 on spine01 discards a part of 198.51.100.0/24',
      'spine02: 198.51.100.0/24 is no longer reachable from spine02',
    ])
    await network.editBaseline({ accept: 'all' })
    expect(await getVerdict(network)).toBe('passed')
  })

  it.for<[string, (network: FakeNetwork) => unknown]>([
    ['an aggregate', (network) => importPrefix(network, '198.51.0.0/16')],
    ['its halves', (network) => importPrefix(importPrefix(network, '198.51.100.0/25'), '198.51.100.128/25')],
    [
      'a default route to a router that has it',
      (network) => announce(network, '0.0.0.0/0').route('leaf02', '198.51.100.0/24', ['192.0.2.1: swp9']),
    ],
  ])('still works through %s', async ([, replace]) => {
    const network = await importPrefix(createNetwork(), '198.51.100.0/24').learn()
    replace(network.drop('route', isRoute('198.51.100.0/24')))
    expect(await getVerdict(network)).toBe('passed')
  })

  it('is lost although another router discards the same prefix, and its monitored parts work', async () => {
    const network = importPrefix(createNetwork(), '10.0.0.0/8').drop('route', isRoute('10.0.0.0/8', 'leaf01'))
    network
      .address('leaf02', 'swp9', '192.0.2.2/30')
      .neighbor('leaf02', 'swp9', '192.0.2.1', '02:99:00:00:00:01')
    await network.route('leaf01', '10.0.0.0/8', [], { type: 'blackhole', protocol: 'static' }).learn()
    expect(await getVerdict(network)).toBe('passed')
    network.drop('route', (one) => isRoute('10.0.0.0/8')(one) && one.hostname !== 'leaf01')
    expect(await listFailures(network)).toEqual([
      expect.stringContaining('10.0.0.0/8 is no longer reachable'),
    ])
  })

  it.for<[string, (network: FakeNetwork) => unknown, RegExp]>([
    [
      'loops',
      (network) =>
        network
          .drop('route', isRoute('0.0.0.0/0', 'leaf02'))
          .route('leaf02', '0.0.0.0/0', [`${linkLocal('spine01', 'swp2')}: swp51`]),
      /default route 0.0.0.0\/0 no longer works from .*leaf01.*: routing loop/,
    ],
    [
      'meets a policy rule',
      (network) => network.rules('leaf02', ['from all to 192.88.99.0/24', 'prohibit']),
      /^leaf02: 192.88.99.0\/24 no longer works from .*: leaf02 matched the policy rule/,
    ],
    [
      'falls back to the management port',
      (network) => network.drop('route', (one) => isRoute('0.0.0.0/0')(one) && one.row.protocol === 'bgp'),
      /no longer works from leaf01, leaf02, spine01, spine02: only the default route of the management port/,
    ],
  ])('fails when every router has a route that %s, unless it always did', async ([, damage, reason]) => {
    const create = () => {
      const network = importPrefix(importPrefix(createNetwork(), '0.0.0.0/0'), '192.88.99.0/24')
      for (const router of ROUTERS) {
        network.link(router, 'eth0', { type: 'eth' })
        network.route(router, '0.0.0.0/0', ['192.168.200.1: eth0'], { protocol: 'dhcp', metric: 1024 })
      }
      return network
    }
    const network = await create().learn()
    const born = create()
    for (const one of [network, born]) damage(one)
    expect(await listFailures(await network.learn())).toEqual([expect.stringMatching(reason)])
    expect(await getVerdict(await born.learn())).toBe('passed')
    await network.editBaseline({ accept: 'all' })
    expect(await getVerdict(await network.learn())).toBe('passed')
  })

  it('keeps failing for a discard route while the prefix around it flaps, or inside another', async () => {
    const network = await importPrefix(createNetwork(), '198.51.100.0/24').learn()
    for (const length of [25, 26]) network.route('spine01', `198.51.100.0/${length}`, [], BLACKHOLE)
    await network.drop('route', isRoute('198.51.100.0/24')).learn()
    await importPrefix(network, '198.51.100.0/24').drop('route', isRoute('198.51.100.0/25')).learn()
    expect(await listFailures(network)).toEqual([expect.stringContaining('route for 198.51.100.0/26')])
  })

  it('fails when half of the Internet is discarded', async () => {
    const network = await importPrefix(createNetwork(), '0.0.0.0/0').learn()
    expect(await getVerdict(network.route('leaf02', '0.0.0.0/1', [], BLACKHOLE))).toBe('failed')
  })

  it("fails when a monitored subnet is left to a provider's summary", async () => {
    const network = announce(createNetwork(), '172.16.5.0/24').address('leaf02', 'swp9', '172.16.5.1/24')
    network.link('leaf01', 'swp9')
    network
      .address('leaf01', 'swp9', '192.0.2.2/24')
      .neighbor('leaf01', 'swp9', '192.0.2.1', '02:aa:00:00:00:01')
    await network.route('leaf01', '172.16.0.0/12', ['192.0.2.1: swp9']).learn()
    expect(await listFailures(network.drop('route', isRoute('172.16.5.0/24', 'leaf01')))).toEqual([
      expect.stringMatching(/^leaf01: 172.16.5.0\/24 is no longer .* only a shorter route out of/),
    ])
  })

  it('is unknown, not passed, on a silent router, and fails on a silent origin', async () => {
    const network = await importPrefix(createNetwork(), '198.51.100.0/24').learn()
    expect(await getVerdict(await network.silent('leaf02').learn())).toBe('unknown')
    network.drop('route', isRoute('198.51.100.0/24', 'leaf01', 'spine01', 'spine02'))
    expect(await listFailures(network)).toEqual([expect.stringMatching(/^leaf02: 198.51.100.0\/24 is no/)])
  })

  it('is one of a few findings when a router loses hundreds', async () => {
    const network = createNetwork()
    for (let n = 0; n < 200; n++) importPrefix(network, `198.18.${n}.0/24`)
    await network.learn()
    network.drop('route', ({ hostname, row }) => hostname === 'leaf01' && `${row.prefix}`.startsWith('198'))
    const failures = await listFailures(network)
    expect([failures.length, failures.at(-1)]).toEqual([
      6,
      expect.stringContaining('(and 194 more prefixes)'),
    ])
  })
})

describe('subnets', () => {
  const isolate = (network: FakeNetwork) =>
    network.drop('route', isRoute('10.1.1.0/24')).drop('route', isRoute('10.1.2.0/24'))

  it.for<[string, (network: FakeNetwork) => unknown]>([
    ['missing routes', isolate],
    ['a missing route in one direction', (network) => network.drop('route', isRoute('10.1.2.0/24'))],
    ['a discard route', (network) => network.route('leaf01', '10.1.2.0/25', [], { type: 'blackhole' })],
    ['a policy rule', (network) => network.rules('leaf02', ['from 10.1.1.0/24', 'prohibit'])],
  ])('that are kept apart by %s fail only if they once met', async ([, separate]) => {
    const network = createNetwork()
    separate(network)
    expect(await getVerdict(await network.learn())).toBe('passed')
    const { baseline } = await query(network, 'baseline', { 'never-worked': true })
    expect(baseline).toContainEqual(
      expect.objectContaining({ kind: 'never worked', destination: '10.1.2.101' }),
    )
    const connected = await createNetwork().learn()
    separate(connected)
    expect(await getVerdict(connected)).toBe('failed')
  })

  it('fail when a host that is not resolved yet ignores ARP', async () => {
    const network = (await createNetwork().learn()).drop(
      'neighbor',
      ({ row }) => row.ipAddress === '10.1.2.101',
    )
    expect(await getVerdict(network)).toBe('passed')
    network.settings('server02', 'eth1', { arpIgnore: 8 })
    expect(await listFailures(network)).toEqual([expect.stringContaining('ignores ARP requests')])
  })

  it('fail when a host loses its default route', async () => {
    const network = (await createNetwork().learn()).drop('route', isRoute('0.0.0.0/0', 'server01'))
    expect(await listFailures(network)).toContain(
      'server01: server01 has no route to 10.0.0.11 (and similar)',
    )
  })

  it('fail for as long as a host has no address, unless that has moved', async () => {
    const network = (await createNetwork().learn()).drop('address', ({ hostname }) => hostname === 'server02')
    await startMonitor(network)(300)
    expect(await listFailures(network)).toEqual([
      'server02: server02 eth1 has lost its address 10.1.2.101, and has no other',
    ])
    expect(await getVerdict(network.address('leaf02', 'swp9', '10.1.2.101/32'))).toBe('passed')
    await network.drop('address', ({ row }) => row.interface === 'swp9').editBaseline({ accept: 'all' })
    expect(await getVerdict(network)).toBe('passed')
  })

  it('stay expected for a host whose lease changes its address', async () => {
    const network = await createNetwork().learn()
    network
      .drop('address', ({ hostname }) => hostname === 'server02')
      .address('server02', 'eth1', '10.1.2.77/24')
    expect(await getVerdict(network)).toBe('passed')
    expect(await listFailures(isolate(network))).toContain('leaf01: leaf01 has no route to 10.1.2.77')
  })
})

describe('churn is not remembered', () => {
  const listPrefixes = (network: FakeNetwork) => Baseline.of(network.baseline).prefixes.toSorted()
  const USUAL = ['10.0.0.11/32', '10.0.0.12/32', '10.1.1.0/24', '10.1.2.0/24']

  it("a workload's host route, and the routes of a host", async () => {
    const network = announce(announce(createNetwork(), '10.1.2.50/32'), '2001:db8::50/128')
    await network.address('server02', 'eth1', '10.1.2.50/32').learn()
    expect(listPrefixes(network)).toEqual(USUAL)
  })

  it.for([MAX_OUTSIDE_PREFIXES + 1, 20_001])(
    'an Internet table of %i routes, apart from its default',
    async (count) => {
      const network = importPrefix(createNetwork(), '0.0.0.0/0')
      for (let n = 0; n < count; n++)
        network.route('leaf02', `64.${n >> 8}.${n & 255}.0/24`, ['192.0.2.1: swp9'])
      expect(listPrefixes(await network.learn())).toEqual(['0.0.0.0/0', ...USUAL])
      expect(await getVerdict(network)).toBe('passed')
      expect(await getVerdict(network.drop('route', isRoute('0.0.0.0/0', 'leaf02')))).toBe('failed')
    },
  )

  it("Calico's blocks, also under a summary", async () => {
    const network = await importPrefix(createNetwork(), '10.0.0.0/8').learn()
    announce(network, '10.244.1.0/26')
      .route('leaf02', '10.244.1.0/26', [], { ...BLACKHOLE, protocol: 'bird' })
      .route('leaf02', '10.244.1.5/32', ['swp9'])
    expect(await listFailures(network)).toEqual([])
    await network.learn()
    expect(await listFailures(network.drop('route', ({ row }) => /^10.244/.test(`${row.prefix}`)))).toEqual(
      [],
    )
  })

  it('a server that gives up an anycast address, until the last one does', async () => {
    const network = announce(createNetwork(), '10.53.0.1/32').drop('route', isRoute('10.53.0.1/32', 'leaf01'))
    for (const leaf of ['leaf01', 'leaf02']) network.address(leaf, 'lo', '10.53.0.1/32')
    await network.learn()
    const drain = (leaf: string) => {
      for (const table of ['route', 'address'])
        network.drop(
          table,
          ({ hostname, row }) => hostname === leaf && (row.prefix ?? row.address) === '10.53.0.1/32',
        )
      return network
    }
    expect(await listFailures(drain('leaf01'))).toEqual([])
    expect(await getVerdict(drain('leaf02').drop('route', isRoute('10.53.0.1/32')))).toBe('failed')
  })

  async function addDiscards(count: number) {
    const network = await importPrefix(createNetwork(), '0.0.0.0/0').learn()
    for (let n = 0; n < count; n++) network.route('leaf02', toOutsidePrefix(n), [], BLACKHOLE)
    return network
  }

  it('a feed of discard routes, and the check says so', async () => {
    expect(await getVerdict(await addDiscards(MAX_DISCARDS_PER_NODE))).toBe('failed')
    const network = await addDiscards(MAX_DISCARDS_PER_NODE + 1)
    const { baseline } = network
    expect([await getVerdict(network), (await network.learn()).baseline]).toEqual(['passed', baseline])
    expect(await listWarnings(network)).toEqual(['discard-feed'])
  })

  it('a feed hides no static discard route in a monitored subnet', async () => {
    const network = await addDiscards(MAX_DISCARDS_PER_NODE + 1)
    expect(await listFailures(network.route('leaf02', '10.1.1.201/32', [], BLACKHOLE))).toEqual([])
    network.route('leaf02', '10.1.1.202/32', [], { ...BLACKHOLE, protocol: 'static' })
    expect(await listFailures(network)).toEqual([
      'leaf02: a new blackhole route for 10.1.1.202/32 on leaf02 discards a part of 10.1.1.0/24',
    ])
  })

  it('the discard route of a new aggregate under the default route', async () => {
    const network = await importPrefix(createNetwork(), '0.0.0.0/0').learn()
    network
      .route('leaf01', '10.244.1.0/26', [], { type: 'blackhole' })
      .route('leaf01', '10.244.1.5/32', ['swp1'])
    expect(await getVerdict(network)).toBe('passed')
  })
})

describe('many outside prefixes', () => {
  /** Leaves leaf02, and the other given routers, with exactly the prefixes from `first` to before `end`. */
  function carry(network: FakeNetwork, first: number, end: number, spines: readonly string[] = []) {
    network.drop('route', ({ row }) => String(row.prefix).startsWith('64.'))
    for (let n = first; n < end; n++) {
      network.route('leaf02', toOutsidePrefix(n), ['192.0.2.1: swp9'])
      for (const spine of spines)
        network.route(spine, toOutsidePrefix(n), [`${linkLocal('leaf02', `swp5${spine.at(-1)}`)}: swp2`])
    }
    return network
  }
  const learnTable = (count: number, spines?: readonly string[]) =>
    carry(createNetwork(), 0, count, spines).learn()

  it('are remembered one by one up to the limit', async () => {
    const network = await learnTable(MAX_OUTSIDE_PREFIXES)
    expect(await listWarnings(network)).toEqual([])
    expect(await listFailures(carry(network, 1, MAX_OUTSIDE_PREFIXES))).toEqual([
      'leaf02: 64.0.0.0/24 is no longer reachable from leaf02',
    ])
    expect(await getVerdict(carry(network, 0, 0))).toBe('failed')
  })

  it.for([
    [MAX_OUTSIDE_PREFIXES + 1, 1000],
    [20_001, 20_000],
  ] as const)('%i fail once more than half are gone, until that is accepted', async ([count, about]) => {
    const network = await learnTable(count)
    expect(await listWarnings(network)).toEqual(['prefixes-counted'])
    // A third is withdrawn, and another third replaced.
    const third = Math.floor(count / 3)
    expect(await getVerdict(carry(network, 2 * third, 4 * third))).toBe('passed')
    await network.learn()
    for (const end of [Math.floor(0.45 * count), 0]) {
      const [failure, ...others] = await listFailures(await carry(network, 0, end).learn())
      const [, size] =
        /^leaf02: more than half of about (\d+) outside IPv4 prefixes are gone from leaf02$/.exec(failure!)!
      expect([Math.abs(Number(size) / about - 1) <= 0.1, others]).toEqual([true, []])
    }
    await network.editBaseline({ accept: (await query(network, 'check-reachability')).failedNodes[0].lossId })
    expect([await getVerdict(network), await listWarnings(network)]).toEqual(['passed', []])
  })

  it('are one failure on their origin, and are stored where 0.3.0 does not look', async () => {
    const network = await learnTable(1200, ['spine01', 'spine02'])
    const rows = [...network.baseline.values()].map((text) => JSON.parse(text))
    expect(rows.find(({ sources }) => `${sources}` === 'spine01').tables).toEqual([
      ['table spine01 default 4', { outside: 1200, total: 1202 }, 'leaf02'],
    ])
    expect(JSON.stringify(rows.map(({ destinations }) => destinations))).not.toContain('table')
    expect((await query(network, 'baseline')).baseline).toContainEqual(
      expect.objectContaining({
        kind: 'table',
        destination: '1200 outside IPv4 prefixes',
        detail: 'spine01',
      }),
    )
    expect(await listFailures(carry(network, 0, 0))).toEqual([
      'leaf02: more than half of about 1200 outside IPv4 prefixes are gone from leaf02, spine01, spine02',
    ])
    expect(await listFailures(network.silent('spine02'), 'spine01')).toEqual([
      expect.stringMatching(/^spine01: .* gone from leaf02, spine01$/),
    ])
    expect((await listFailures(decommission(network, 'leaf02'))).join()).not.toContain('more than half')
  })

  it('are expected in the size that they have grown to for two minutes', async () => {
    const network = await learnTable(1100)
    const wait = startMonitor(carry(network, 0, 3000))
    await wait(100)
    expect(await getVerdict(carry(network, 0, 1100))).toBe('passed')
    carry(network, 0, 3000)
    await wait(60)
    expect(await getVerdict(carry(network, 0, 1100))).toBe('failed')
  })

  it('are no loss when they turn out to be the subnets of a monitored node', async () => {
    const network = await learnTable(1100)
    for (let n = 0; n < 700; n++) network.address('leaf01', 'swp1', toOutsidePrefix(n).replace('.0/', '.1/'))
    expect((await listFailures(network)).join()).not.toContain('more than half')
    await startMonitor(network)(160)
    expect(Baseline.of(network.baseline).list('table')).toEqual([])
  })

  it('hide no small table of a node whose routes are not all held', async () => {
    const network = carry(createNetwork(), 0, 20_001).route('leaf02', '2001:db8:7::/48', ['fe80::1: swp9'])
    await network.learn()
    expect(await listFailures(network.drop('route', isRoute('2001:db8:7::/48')))).toEqual([
      'leaf02: 2001:db8:7::/48 is no longer reachable from leaf02',
    ])
  })

  it.for([
    [MAX_LISTED_PREFIXES + 1, /^leaf02: 64.0.5.0\/24 is no longer reachable from leaf02$/],
    [MAX_LISTED_PREFIXES + 2, /^leaf02: 64.0.5.0\/24 .* \(and 1 more prefix\)$/],
  ] as const)('%i lost ones are all reported and accepted', async ([count, last]) => {
    const network = carry(await learnTable(count), 0, 0)
    const failures = await listFailures(network)
    expect([failures.length, failures.at(-1)]).toEqual([MAX_LISTED_PREFIXES + 1, expect.stringMatching(last)])
    await network.editBaseline({ accept: 'all' })
    expect(await getVerdict(network)).toBe('passed')
  })
})

describe('the origins of a prefix', () => {
  /** Each border has the prefix from its own provider. */
  function createBorders(count: number): Promise<FakeNetwork> {
    const network = createNetwork()
    for (let n = 10; n < 10 + count; n++) {
      network.node(`border${n}`, `10.0.1.${n}`).link(`border${n}`, 'swp9')
      network.route(`border${n}`, '198.51.100.0/24', ['192.0.2.1: swp9'])
    }
    return importPrefix(network, '198.51.100.0/24').learn()
  }

  it.for([
    [MAX_ORIGINS - 1, true],
    [MAX_ORIGINS, false],
    [MAX_ORIGINS + 4, false],
  ] as const)(
    'with %i further ones, take a loss with them only if all are known',
    async ([count, isForgotten]) => {
      const network = await createBorders(count)
      const { origins } = Baseline.of(network.baseline).expectations.get(
        toRouteKey('default', '198.51.100.0/24'),
      )!
      expect(origins).toHaveLength(Math.min(count, MAX_ORIGINS) + 1)
      for (const origin of origins) decommission(network, origin)
      const failures = await listFailures(network.drop('route', isRoute('198.51.100.0/24')))
      expect(failures.some((failure) => failure.includes('198.51.100.0/24'))).toBe(!isForgotten)
    },
  )
})

/** Hosts on one router, each on its own subnet. Host `a` has the second address of the first subnet. */
function createStar(version: 4 | 6, length: number, hosts = ['a', 'b']) {
  const network = new FakeNetwork().node('r1', '10.0.0.1')
  const toIp = (i: number, last: number | '') =>
    version === 4 ? `${11 + i}.0.0.${last || 0}` : `fd0${i}::${last || ''}`
  const bits = version === 4 ? 32 : 128
  const first = length === bits - 1 ? 0 : 1
  for (const [i, host] of hosts.entries()) {
    const gateway = toIp(i, first)
    const ip = toIp(i, first + 1)
    const port = `swp${i}`
    const portMac = network.link('r1', port)
    const nic = network.node(host).link(host, 'eth1', { type: 'eth' })
    network.address('r1', port, `${gateway}/${length}`).address(host, 'eth1', `${ip}/${length}`)
    network.neighbor('r1', port, ip, nic).neighbor(host, 'eth1', gateway, portMac)
    network.cable('r1', port, host, 'eth1')
    network.route(host, version === 4 ? '0.0.0.0/0' : '::/0', [`${gateway}: eth1`], { protocol: 'dhcp' })
  }
  return { network, ip: toIp(0, first + 1), key: `host a eth1 ${toIp(0, '')}/${length}` }
}

describe('a host that has worked', () => {
  const listLengths = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i)
  const toSubnets = (version: 4 | 6, lengths: number[]) => lengths.map((length) => [version, length] as const)
  const SUBNETS = [
    ...sample(
      'prefix lengths',
      [...toSubnets(4, listLengths(8, 29)), ...toSubnets(6, listLengths(16, 125))],
      6,
    ),
    ...toSubnets(4, [29, 30, 31]),
    ...toSubnets(6, [125, 126, 127]),
  ]

  it.for(SUBNETS)('stays lost behind a filter, on an IPv%i /%i', async ([version, length]) => {
    const { network, ip } = createStar(version, length)
    const wait = startMonitor(await network.learn())
    expect(await getVerdict(network)).toBe('passed')
    putChain(network, 'r1', 'forward', [`${version === 4 ? 'ip' : 'ip6'} daddr ${ip} drop`])
    const failures = await listFailures(network)
    expect(failures).toEqual([expect.stringMatching(/^r1: /)])
    for (const seconds of [20, 20, 140]) {
      await wait(seconds)
      expect(await listFailures(network)).toEqual(failures)
    }
  })

  it.for(SUBNETS)('stays lost without its address, on an IPv%i /%i', async ([version, length]) => {
    const { network, ip, key } = createStar(version, length)
    const wait = startMonitor(await network.learn())
    for (const table of ['address', 'route']) network.drop(table, ({ hostname }) => hostname === 'a')
    await wait(180)
    expect(await listFailures(network)).toContain(`a: a eth1 has lost its address ${ip}, and has no other`)
    decommission(network, 'a')
    await wait(160)
    expect(Baseline.of(network.baseline).expectations.has(parseStoredKey(key)!)).toBe(false)
  })

  it('is abandoned only with its node, at every prefix length', () => {
    const subnets = [
      ...listLengths(0, 33).map((length) => `10.0.0.0/${length}`),
      ...listLengths(0, 129).map((length) => `fd00::/${length}`),
    ]
    const expected = { sources: new Set<string>(), origins: ['a'], address: '10.0.0.1' }
    const listAbandoned = (agent: string) =>
      subnets.filter((subnet) =>
        isAbandoned(toHostKey('a', 'eth1', subnet), expected, (name) => name === agent),
      )
    expect([listAbandoned('a'), listAbandoned('b')]).toEqual([[], subnets])
  })
})

describe('accepting', () => {
  it('takes nothing by the ID of other sources in the same position', async () => {
    const findId = async (source: string) => {
      const { network, ip } = createStar(4, 24, ['a', source])
      putChain(await network.learn(), 'r1', 'forward', [`ip daddr ${ip} drop`])
      const { expectations } = Baseline.of(network.baseline)
      const towardA = [...expectations].filter(([key]) => key.kind !== 'host' || key.hostname !== source)
      network.save(Baseline.of(network.baseline).planEdit(new Map(towardA), false))
      return (await query(network, 'check-reachability')).failedNodes[0].lossId
    }
    const ids = [await findId('b'), await findId('b'), await findId('c')]
    expect(ids.map((id) => id === ids[0])).toEqual([true, true, false])
  })

  it('takes nothing by the ID of a lost address that fewer hosts had reached', async () => {
    const findId = async (...hosts: string[]) => {
      const network = await createStar(4, 24, hosts).network.learn()
      for (const table of ['address', 'route']) network.drop(table, ({ hostname }) => hostname === 'a')
      const { failedNodes } = await query(network, 'check-reachability')
      return failedNodes.find(({ reason }) => reason.includes('has lost its address')).lossId
    }
    expect(await findId('a', 'b')).not.toBe(await findId('a', 'b', 'c'))
  })

  it('one loss leaves the others, and what works', async () => {
    const network = await importPrefix(importPrefix(createNetwork(), '0.0.0.0/0'), '198.51.100.0/24').learn()
    network
      .drop('route', isRoute('0.0.0.0/0', ...ROUTERS))
      .drop('route', isRoute('198.51.100.0/24', 'leaf01'))
    const [first, second] = (await query(network, 'check-reachability')).failedNodes
    expect(await network.editBaseline({ accept: 'ffffff' })).toMatchObject({ accepted: [] })
    const { accepted } = await network.editBaseline({ accept: first.lossId })
    expect(accepted).toEqual([{ id: first.lossId, hostname: first.hostname, reason: first.reason }])
    expect((await query(network, 'check-reachability')).failedNodes).toEqual([second])
    expect(await getVerdict(network.drop('route', isRoute('198.51.100.0/24', 'spine01')))).toBe('failed')
  })

  it.for([
    ['0.0.0.0/0', ['leaf01', 'spine01'], '0.0.0.0/0'],
    ['10.0.0.12/32', ['leaf01'], '10.1.2.0/24'],
  ] as const)('the loss of %s takes nothing once more is lost', async ([prefix, hosts, next]) => {
    const network = await importPrefix(createNetwork(), '0.0.0.0/0').learn()
    if (prefix !== next)
      await network.drop('route', isRoute('0.0.0.0/0', ...ROUTERS)).editBaseline({ accept: 'all' })
    network.drop('route', isRoute(prefix, ...hosts))
    const [{ lossId }] = (await query(network, 'check-reachability')).failedNodes
    network.drop('route', isRoute(next, 'leaf01', 'leaf02'))
    expect(await network.editBaseline({ accept: lossId })).toMatchObject({ accepted: [] })
  })

  it("is implied for a link's subnet when one end is decommissioned", async () => {
    const network = createNetwork()
      .address('leaf02', 'swp51', '10.9.1.1/30')
      .address('spine01', 'swp2', '10.9.1.2/30')
    await network.route('leaf01', '10.9.1.0/30', [`${linkLocal('spine01', 'swp1')}: swp51`]).learn()
    network.drop('route', ({ row }) => /^(10.1.2|10.0.0.12|10.9.1.0)/.test(`${row.prefix}`))
    expect(await listFailures(decommission(decommission(network, 'leaf02'), 'server02'))).toEqual([])
  })

  it('a lost loopback also accepts the route to it', async () => {
    const network = createNetwork()
    for (const n of [1, 2])
      network.route('leaf02', `10.0.0.2${n}/32`, [`${linkLocal(`spine0${n}`, 'swp2')}: swp5${n}`])
    await network.learn()
    expect(await listFailures(network.drop('route', isRoute('10.0.0.12/32')))).toEqual([
      expect.stringMatching(/^leaf02: no route to 10.0.0.12 on leaf01/),
    ])
    await network.editBaseline({ accept: 'all' })
    expect(await getVerdict(network)).toBe('passed')
  })

  it('does not cover what is certain by construction', async () => {
    const network = (await createNetwork().learn()).change('leaf01', 'swp1', { state: 'down' })
    await network.editBaseline({ accept: 'all' })
    expect(await getVerdict(network)).toBe('failed')
  })

  it('is implied for what a decommissioned node took with it, and for nothing else', async () => {
    const network = await importPrefix(createNetwork(), '198.51.100.0/24').learn()
    network.drop('route', ({ row }) => /^(198.51|10.1.2|10.0.0.12)/.test(`${row.prefix}`))
    network.drop('route', isRoute('10.1.1.0/24', 'spine01'))
    decommission(decommission(network, 'leaf02'), 'server02')
    const rest = ['spine01: 10.1.1.0/24 is no longer reachable from spine01']
    expect(await listFailures(network)).toEqual(rest)
    await startMonitor(network)(160)
    network.agents.set('leaf02', agent('leaf02'))
    expect(await listFailures(network.silent('leaf02'))).toEqual(rest)
  })
})

describe('the monitor', () => {
  const isExpected = (network: FakeNetwork, key: string) =>
    Baseline.of(network.baseline).expectations.has(parseStoredKey(key)!)

  it('expects what has worked for two minutes without a break, and never lets a loss expire', async () => {
    const network = importPrefix(createNetwork(), '198.51.100.0/24')
    const wait = startMonitor(network)
    await wait(120)
    expect(
      (await show({ question: 'check-reachability', args: {} }, network.reader(), NOW)).warnings,
    ).toMatchObject([{ code: 'baseline-empty' }])
    network.drop('route', isRoute('198.51.100.0/24'))
    await wait(20)
    expect(isExpected(network, 'route default 10.1.2.0/24')).toBe(true)
    importPrefix(network, '198.51.100.0/24')
    await wait(120)
    expect(isExpected(network, 'route default 198.51.100.0/24')).toBe(false)
    await wait(20)
    network.drop('route', isRoute('198.51.100.0/24'))
    await wait(400)
    await startMonitor(network)(400)
    expect(await listFailures(network)).toEqual([expect.stringMatching(/^leaf02: 198.51.100.0\/24 is no/)])
  })

  it('removes a host whose interface is gone, but not one that is silent', async () => {
    const network = await createNetwork().learn()
    for (const table of ['address', 'link'])
      network.silent('server01').drop(table, ({ hostname }) => hostname === 'server02')
    await startMonitor(network)(160)
    const hosts = ['server01 eth1 10.1.1.0/24', 'server02 eth1 10.1.2.0/24']
    expect(hosts.map((name) => isExpected(network, `host ${name}`))).toEqual([true, false])
  })

  it('removes nothing about a node that is missing for a minute, or when instructed to learn', async () => {
    const network = await createNetwork().learn()
    const { baseline } = network
    decommission(network, 'leaf02').drop('address', ({ hostname }) => hostname === 'server01')
    await startMonitor(await network.learn())(60)
    for (const [key, { sources }] of Baseline.of(baseline).expectations)
      expect(
        sources.difference(Baseline.of(network.baseline).expectations.get(key)!.sources).size,
        key.text,
      ).toBe(0)
  })

  it('writes nothing while the network is steady', async () => {
    const network = await importPrefix(createNetwork(), '0.0.0.0/0').learn()
    const { baseline } = network
    await startMonitor(network)(300)
    expect(network.baseline).toBe(baseline)
  })
})

describe('the stored baseline', () => {
  const isFullWith = (entries: Iterable<readonly [DestinationKey, Expectation]>) =>
    Baseline.of(new Map(Baseline.of(new Map()).planEdit(new Map(entries), true)!.rows)).isFull

  it('is full only beyond its limits', () => {
    const expectation = { sources: new Set(['leaf01']), origins: [] }
    const many = Array.from(
      { length: BASELINE_LIMITS.destinations },
      (_, n) => [toRouterKey(`${n}`), expectation] as const,
    )
    expect(isFullWith(many)).toBe(false)
    const room = BASELINE_LIMITS.chars - '{"sources":[""],"destinations":[["router 0"]]}'.length
    const hasName = (length: number) => [
      [toRouterKey('0'), { sources: new Set(['a'.repeat(length)]), origins: [] }] as const,
    ]
    expect([isFullWith(hasName(room)), isFullWith(hasName(room + 1))]).toEqual([false, true])
  })

  it('keeps what it has, adds default routes first, and says so, when more would not fit', async () => {
    const network = await createNetwork().learn()
    const baseline = Baseline.of(network.baseline)
    const expectation = { sources: new Set(['leaf01']), origins: [] }
    const many = Array.from(
      { length: BASELINE_LIMITS.destinations },
      (_, n) => [toRouterKey(`${n}`), expectation] as const,
    )
    network.save(
      baseline.planEdit(
        new Map([
          ...many,
          ...baseline.expectations,
          [toRedundancyKey('red ::/0'), expectation],
          [toRouteKey('red', '::/0'), { ...expectation, origins: ['gone'] }],
        ]),
        true,
      ),
    )
    const { expectations } = Baseline.of(network.baseline)
    expect(expectations.size).toBe(BASELINE_LIMITS.destinations)
    expect(expectations.has(toRedundancyKey('red ::/0'))).toBe(false)
    expect(
      [...baseline.expectations.keys(), toRouteKey('red', '::/0')].filter((key) => !expectations.has(key)),
    ).toEqual([])
    expect(
      (await show({ question: 'check-reachability', args: {} }, network.reader(), NOW)).warnings,
    ).toMatchObject([{ code: 'baseline-full' }])
  })

  it.for([
    ['revision', '{"version":2}'],
    ['x 0', '{"sources":'],
    ['x 0', '{"sources":["leaf01"],"destinations":[["tunnel a"]]}'],
    ['x 0', '{"sources":["leaf01 a"],"destinations":[["router 10.0.0.1"]]}'],
  ] as const)('is unknown, and left alone, with the row %s %s', async ([key, text]) => {
    const network = await createNetwork().learn()
    network.baseline = new Map([...network.baseline, [key, text]])
    expect(await getVerdict(network)).toBe('unknown')
    const { edit, problem } = await importPrefix(network, '0.0.0.0/0').editBaseline({ learn: true })
    expect([edit, problem]).toEqual([undefined, expect.stringContaining('corrupt')])
  })

  it.for(listSides('MAX_DESTINATIONS_PER_ROW'))(
    'reads back %i destinations with the same sources',
    (count) => {
      const expectation = { sources: new Set(['leaf01']), origins: ['leaf02'] }
      const all = new Map(listNumbers(count).map((n) => [toRouterKey(`${n}`), expectation]))
      const { rows } = Baseline.of(new Map()).planEdit(all, true)!
      expect(rows).toHaveLength(1 + Math.ceil(count / readLimit('MAX_DESTINATIONS_PER_ROW')))
      expect(new Set(Baseline.of(new Map(rows)).expectations.keys()).symmetricDifference(all).size).toBe(0)
    },
  )

  it('holds 20,000 hosts that all reach each other, in rows that Redis accepts', () => {
    const hosts = listNumbers(20_000).map((n) => toHostKey(`server-${n}`, 'eth1', '10.100.200.0/24'))
    const sources = new Set(hosts)
    const all = new Map(hosts.map((key) => [key, { sources, origins: [key.hostname] }]))
    const { rows } = Baseline.of(new Map()).planEdit(all, true)!
    const { isFull, expectations } = Baseline.of(new Map(rows))
    expect([isFull, expectations.size]).toEqual([false, hosts.length])
    expect(Math.max(...rows.map(([, text]) => text.length))).toBeLessThan(4 * 2 ** 20)
  })

  it('includes replies once it has been learned, also after an edit by 0.3.0', async () => {
    const network = await createNetwork().learn()
    const includesReplies = () => Baseline.of(network.baseline).includesReplies
    const rename = (from: string, to: string) =>
      network.save(Baseline.of(network.baseline).planRename(from, to))
    const renameAndBack = () => [rename('leaf01', 'x'), rename('x', 'leaf01')].map(includesReplies)
    expect([Baseline.of(new Map()).includesReplies, ...renameAndBack()]).toEqual([true, true, true])
    network.baseline = new Map([...network.baseline, ['revision', '{"version":1,"id":"a"}']])
    expect(renameAndBack()).toEqual([false, false])
    const { edit } = await network.editBaseline({ learn: true })
    expect([edit!.rows.length, includesReplies()]).toEqual([1, true])
  })

  it('is listed with its origins', async () => {
    const { baseline } = await query(await importPrefix(createNetwork(), '0.0.0.0/0').learn(), 'baseline')
    expect(baseline).toContainEqual({
      kind: 'prefix',
      destination: '0.0.0.0/0',
      vrf: 'default',
      origins: ['leaf02'],
      sources: 4,
      detail: ROUTERS.join(', '),
    })
  })
})

describe.each(['server02', 'leaf02'])('after the upgrade of the agent on %s', (hostname) => {
  const dropPings = (network: FakeNetwork, node = hostname) =>
    putChain(network, node, 'input', ['icmp type echo-request drop'])
  async function upgrade() {
    const network = createNetwork()
    network.agents.set(hostname, agent(hostname, {}, { notProvided: ['ruleset'] }))
    const run = startMonitor(network)
    await run(200)
    // As releases 0.3.0 to 0.5.0 stored it, for an agent of 0.2.0.
    const learned = Baseline.of(network.baseline)
    network.save(learned.planEdit(learned.expectations, true, new Set([hostname])))
    await run(200)
    network.agents.set(hostname, agent(hostname))
    await run(40)
    return { network, run }
  }

  it('its first rules are no loss, but new rules elsewhere are', async () => {
    const { network, run } = await upgrade()
    expect(await listFailures(dropPings(network))).toEqual([])
    await run(200)
    expect(Baseline.of(network.baseline).oldAgents.size).toBe(0)
    expect(await listFailures(network)).toEqual([])
    expect(await listFailures(dropPings(network, 'server01'))).toEqual([
      expect.stringContaining('filter on server01'),
    ])
  })

  it('a later rule is a loss', async () => {
    const { network, run } = await upgrade()
    await run(200)
    expect(await listFailures(dropPings(network))).toEqual([expect.stringContaining(`filter on ${hostname}`)])
  })
})
