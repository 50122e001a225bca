import { expect, test } from 'vitest'
import { evaluatePairs } from '../../../src/checks/reachability/forwarding-paths.ts'
import { toEndpointKey } from '../../../src/checks/reachability/gateways.ts'
import { createFailure } from '../../../src/network/analysis/failure.ts'
import { assessImpact } from '../../../src/network/analysis/impact.ts'
import { formatPort, PortMap } from '../../../src/network/analysis/port-map.ts'
import { findRedundancy } from '../../../src/network/analysis/redundancy.ts'
import { toRouterKey, toVtepSource } from '../../../src/network/expectations/baseline-keys.ts'
import { RuleEvaluator } from '../../../src/network/expectations/intent/rule-evaluator.ts'
import { RulePlanner } from '../../../src/network/expectations/intent/rule-plan.ts'
import { createPrefixFateLookup } from '../../../src/network/expectations/prefix-fates.ts'
import {
  createRouterLookup,
  getExampleAddress,
  RoutePathFollower,
} from '../../../src/network/expectations/route-paths.ts'
import { getIpVersion } from '../../../src/network/forwarding/packet.ts'
import { getLastHop, type PathStop, type TracePath } from '../../../src/network/forwarding/path.ts'
import { UNBOUND_SOURCE } from '../../../src/network/forwarding/policy-rules.ts'
import { type FlowEndpoint, listRouterSources } from '../../../src/network/graph/endpoints.ts'
import { findPaths } from '../../../src/network/graph/path-model.ts'
import { SourceSet } from '../../../src/network/graph/source-set.ts'
import type { NetworkState } from '../../../src/network/state/network-state.ts'
import { loadReachability } from '../../../src/query/checks/baseline-handler.ts'
import type { QueryDataSources } from '../../../src/query/core/handler.ts'
import { FakeNetwork } from '../../support/query/fake-network.ts'
import { NOW } from '../../support/query/fake-reader.ts'
import { listCarrierLosses, pickChange } from '../../support/query/generated-faults.ts'
import { GeneratedNetwork, listSeeds, OUTSIDE_PREFIXES } from '../../support/query/generated-network.ts'
import { applyChange, SharedModel } from '../../support/query/shared-model.ts'
import { isDelivered, isDropped, TraceOracle } from '../../support/query/trace-oracle.ts'

const SEED_COUNT = 40
const SEEDS = listSeeds(SEED_COUNT)
const TABLES = 'link address route neighbor mac lldp vxlan bgp rule ruleset forwarding'.split(' ')

/** The features of the networks, and the results that have been compared. */
const covered = new Set<string>()

interface Comparison {
  readonly network: GeneratedNetwork
  readonly snapshot: NetworkState
  readonly oracle: TraceOracle
  /** Notes a result, and a difference unless the trace agrees with it. */
  verify(result: string, agrees: boolean, describe: () => string): void
}

const load = (network: FakeNetwork) => loadReachability({ store: network.reader() } as QueryDataSources, NOW)
const formatPair = (source: FlowEndpoint, ip: string) => `${source.hostname} ${source.ip} to ${ip}`
/** One of the sources that `rp_filter` rejects stands for all. */
const formatEnd = (hostname: string, stop?: PathStop) =>
  stop
    ? `${stop.verdict} ${stop.reason.sentence.replace(/rejects the source .*/, 'rejects')}`
    : `delivered ${hostname}`
const formatPath = (path: TracePath) =>
  formatEnd(getLastHop(path).hostname, isDelivered(path) ? undefined : (path.end as PathStop))
const formatSet = (items: Iterable<string>) => [...new Set(items)].sort().join('; ')
const hasCode = ({ end }: TracePath, ...codes: string[]) => 'reason' in end && codes.includes(end.reason.code)
const isTranslated = ({ packet }: TracePath) => Boolean(packet?.translations?.length)
const describeTrace = ({ requests, replies }) =>
  `${formatSet(requests.map(formatPath))}, and back: ${formatSet(replies.map(formatPath))}`

function listEndpoints(snapshot: NetworkState, version: 4 | 6): FlowEndpoint[] {
  const { routers, hosts } = findPaths(snapshot).endpoints
  return [...routers, ...hosts].filter(({ ip }) => getIpVersion(ip) === version)
}

function compareEnds({ network, snapshot, oracle, verify }: Comparison): void {
  for (const version of network.versions) {
    const sources = listEndpoints(snapshot, version)
    const solver = findPaths(snapshot).graphs.getSolver(sources, version)
    const some = SourceSet.of(sources, (_, i) => i % 3 > 0)
    for (const { ip } of sources)
      for (const only of [undefined, some]) {
        const { ends } = solver.solve(ip, only)
        for (const [i, source] of sources.entries()) {
          if (source.ip === ip) continue
          const traced = only?.has(i) === false ? [] : oracle.ping(source, ip).requests
          const own = [...ends.keys()].filter((end) => ends.get(end)!.has(i))
          // The trace ends a loop at the first node that it sees again, and the graph follows it once more.
          // It also looks up the route before `rp_filter`, and the graph after it.
          const mayDiffer =
            traced.some((path) => hasCode(path, 'routing-loop')) ||
            own.some(({ stop }) => stop?.reason.code === 'rp-filter')
          const formatTexts = (texts) =>
            formatSet(texts.map((text) => (mayDiffer ? text.replace(/^dropped.*/, 'dropped') : text)))
          const found = formatTexts(own.map((end) => formatEnd(end.hostname, end.stop)))
          const expected = formatTexts(traced.map(formatPath))
          for (const { stop, isTranslated } of own)
            covered.add(`end ${stop?.reason.code ?? (isTranslated ? 'translated' : 'delivered')}`)
          verify('ends', found === expected, () => `${formatPair(source, ip)}: ${found}, not ${expected}`)
        }
      }
  }
}

/** Lists the pairs that the baseline can hold, with the names that it has for them. */
function listPairs({ network, snapshot }: Comparison) {
  const { endpoints } = findPaths(snapshot)
  const routers = network.versions
    .flatMap((version) => listRouterSources(endpoints, version))
    .map((one) => ({
      ...one,
      key: toRouterKey(one.ip),
      name: one.isPrimary ? one.hostname : toVtepSource(one.hostname),
    }))
  const hosts = endpoints.hosts.map((one) => ({ ...one, key: toEndpointKey(one), name: toEndpointKey(one) }))
  return [routers, hosts].flatMap((group) =>
    group.flatMap((from) =>
      group
        .filter((to) => to.hostname !== from.hostname && getIpVersion(to.ip) === getIpVersion(from.ip))
        .map((to) => ({ from, to })),
    ),
  )
}

/** @param learned the pairs of the baseline. Returns those that would be learned now. */
function compareReachability(comparison: Comparison, learned: ReadonlySet<string>): Set<string> {
  const { network, snapshot, oracle, verify } = comparison
  const observations = new Map()
  evaluatePairs(snapshot, { observations })
  const reported = new Set<string>()
  for (const { end, sources, members, destination, peers = [] } of evaluatePairs(snapshot).flows)
    for (const { ip } of [destination, ...peers.map((peer) => peer.destination)])
      for (const source of members.list().map((i) => sources[i])) {
        if (end.stop.verdict !== 'dropped' || source.ip === ip) continue
        reported.add(formatPair(source, ip))
        const traced = oracle.ping(source, ip)
        const describe = () =>
          `${formatPair(source, ip)}: ${end.stop.reason.sentence}; ${describeTrace(traced)}`
        verify('reported', traced.isDropped, describe)
      }
  const working = new Set<string>()
  const findVlan = (hostname: string) => network.hosts.find((host) => host.hostname === hostname)?.vlan
  for (const { from, to } of listPairs(comparison)) {
    const pair = formatPair(from, to.ip)
    const traced = oracle.ping(from, to.ip)
    const describe = () => `${pair}: ${describeTrace(traced)}`
    const isUnanswered = traced.requests.every(isDelivered) && traced.isDropped
    if (isUnanswered && oracle.ping(to, from.ip).requests.every(isDelivered)) covered.add('untracked reply')
    if (observations.get(to.key)?.working.has(from.name)) {
      working.add(pair)
      verify('learned', !traced.isDropped, describe)
    } else if (
      [from, to].every(({ key }) => observations.has(key)) &&
      findVlan(from.hostname) === findVlan(to.hostname)
    )
      verify(isUnanswered ? 'unanswered' : 'not learned', !traced.works, describe)
    // `Expected Routes` reports a missing route back to a loopback.
    const isCovered = isUnanswered && findVlan(from.hostname) === undefined
    if (learned.has(pair) && traced.isDropped && !isCovered)
      verify('lost', reported.has(pair) || reported.has(formatPair(to, from.ip)), describe)
  }
  return working
}

function compareIntent({ network, snapshot, oracle, verify }: Comparison): void {
  const paths = findPaths(snapshot)
  const planner = new RulePlanner(snapshot, paths.network)
  const names = network.hosts.map(({ hostname }) => hostname)
  const plans = (['reach', 'never'] as const).map((kind) =>
    planner.plan({ name: kind, kind, sources: names, targets: names }),
  )
  const evaluator = new RuleEvaluator(snapshot, paths, plans)
  for (const plan of plans) {
    const verdicts = new Map<string, string>()
    const { problems } = evaluator.evaluate(plan)
    // One source stands for the others that end as it does.
    for (const {
      verdict,
      entrance,
      example: {
        source,
        destination: { ip },
      },
    } of plan.rule.kind === 'never' ? problems : []) {
      const traced = oracle.ping(source, entrance ?? ip)
      if (verdict === 'failed' && source.interface)
        verify(
          'violation',
          traced.requests.some(isDelivered),
          () => `${formatPair(source, ip)}: ${describeTrace(traced)}`,
        )
    }
    for (const { verdict, listSources, listDestinations } of problems)
      for (const pair of listSources().flatMap((from) =>
        listDestinations().map(({ ip }) => formatPair(from, ip)),
      ))
        if (verdicts.get(pair) !== 'failed') verdicts.set(pair, verdict)
    for (const from of plan.sources.filter((source) => source.interface))
      for (const { ip, version, owner } of plan.destinations) {
        if (version !== from.version || owner!.hostname === from.hostname) continue
        const traced = oracle.ping(from, ip)
        const verdict = verdicts.get(formatPair(from, ip)) ?? 'passed'
        const arrives = traced.requests.some((path) => formatPath(path) === formatEnd(owner!.hostname))
        // A rule also fails for the return path of a request that is not known to arrive.
        const agrees =
          plan.rule.kind === 'reach'
            ? verdict === 'passed'
              ? !traced.isDropped && traced.mayWork
              : !traced.works
            : verdict !== 'passed' || !arrives
        verify(
          `${plan.rule.kind} ${verdict}`,
          agrees,
          () => `${formatPair(from, ip)}: ${describeTrace(traced)}`,
        )
      }
  }
}

function compareRoutes({ network, snapshot, oracle, verify }: Comparison): void {
  const paths = findPaths(snapshot)
  // The interface by which a packet comes back may drop it before it loops.
  const mayDropLoop = ['ruleset', 'forwarding'].some((table) => network.rows(table).length > 0)
  const certainCodes = ['rule-discards', ...(mayDropLoop ? [] : ['routing-loop'])]
  const follower = new RoutePathFollower(snapshot, paths)
  const getRouters = createRouterLookup(snapshot, paths)
  for (const version of network.versions)
    for (const text of new Set([
      OUTSIDE_PREFIXES[version],
      ...network.hosts.map((one) => one.subnets[version]),
    ])) {
      const prefix = paths.network.routes.registry.register(text)!
      const { failures } = follower.follow({ vrf: 'default', prefix })!
      const findFate = createPrefixFateLookup(paths, prefix, text !== OUTSIDE_PREFIXES[version])
      for (const source of getRouters('default', version).items) {
        const traced = oracle.trace(source, getExampleAddress(prefix))
        const describe = () => `${source.hostname} to ${text}: ${formatSet(traced.map(formatPath))}`
        if (failures.some(({ nodes }) => nodes.includes(source.hostname)))
          verify(
            'misrouted',
            traced.some((path) => hasCode(path, 'routing-loop', 'rule-discards')),
            describe,
          )
        else verify('routed', !traced.some((path) => hasCode(path, ...certainCodes)), describe)
        // The fate of a prefix is that of a packet without a source, and ends at a node with the exact route.
        const unbound = oracle.trace(source, getExampleAddress(prefix), { source: UNBOUND_SOURCE })
        const isUnrouted = (path: TracePath) =>
          hasCode(path, 'no-route') && path.hops.every(({ route }) => route !== text)
        const fate = findFate(source)
        verify(
          `prefix ${fate}`,
          fate === 'lost' ? unbound.some(isDropped) : !unbound.some(isUnrouted),
          describe,
        )
      }
    }
}

async function compareImpact({ network, snapshot, oracle, verify }: Comparison): Promise<void> {
  const { random } = network
  const ports = PortMap.of(snapshot)
  const cabled = ports.all.filter(({ peer }) => peer)
  for (const [nodeCount, linkCount] of [
    [1, 0],
    [0, 1],
    random.pick([
      [0, 2],
      [1, 1],
    ]),
  ]) {
    const nodes = random.shuffle(network.routers).slice(0, nodeCount)
    const links = Array.from({ length: linkCount }, () =>
      random.pickWeighted(cabled, ({ isBridged, peer }) => (isBridged || peer!.isBridged ? 1 : 4)),
    )
    const failure = createFailure(ports, nodes, links)
    const results = new Map<string, string>()
    const steps = assessImpact(snapshot, failure, (from, to, result) =>
      results.set(formatPair(from, to.ip), result),
    )
    let step = steps.next()
    while (!step.done) step = steps.next()
    const isSafe = step.value.result === 'survives'
    const failed = new FakeNetwork()
    for (const [hostname, agent] of network.agents) failed.agents.set(hostname, agent)
    for (const table of TABLES)
      for (const { hostname, row } of network.rows(table)) failed.put(table, hostname, row)
    for (const change of listCarrierLosses(network, new Set([...failure.ports].map(formatPort))))
      applyChange(failed, change)
    const after = new TraceOracle(await load(failed))
    for (const version of network.versions) {
      const ends = listEndpoints(snapshot, version).filter(({ hostname }) => !nodes.includes(hostname))
      for (const from of ends)
        for (const { ip } of ends.filter(({ hostname }) => hostname !== from.hostname)) {
          const result = results.get(formatPair(from, ip)) ?? 'left out'
          const before = oracle.ping(from, ip)
          // A pair's result leaves out where NAT sends its reply. The routes to that address cover it.
          const isPlain = !before.requests.some(isTranslated)
          const mustWork = before.works && (isSafe || (isPlain && ['survives', 'left out'].includes(result)))
          covered.add(`impact ${result}`)
          if (!mustWork && !(isPlain && result === 'cut')) continue
          const traced = after.ping(from, ip)
          if (isSafe) covered.add('safe failure')
          verify(
            `impact ${result}`,
            result === 'cut' ? !traced.mayWork : traced.works,
            () =>
              `without ${[...nodes, ...links.map(formatPort)]}, ${formatPair(from, ip)}: ${describeTrace(traced)}; before: ${describeTrace(before)}`,
          )
        }
    }
  }
}

function compareRedundancy({ snapshot, oracle, verify }: Comparison): void {
  const { routers } = findPaths(snapshot).endpoints
  const ports = PortMap.of(snapshot)
  const formatCable = (port) => formatSet([port, port.peer ?? port].map(formatPort))
  const loopbacks = findRedundancy(snapshot).filter(({ title }) => routers.some(({ ip }) => ip === title))
  const edges = routers.filter(({ hostname }) => loopbacks.some(({ owners }) => owners.includes(hostname)))
  for (const { title: ip, owners, redundant, dependent, unknown } of loopbacks) {
    for (const source of edges) {
      const { hostname } = source
      if (owners.includes(hostname) || getIpVersion(source.ip) !== getIpVersion(ip)) continue
      const traced = oracle.ping(source, ip).requests.filter((path) => !isDropped(path))
      if (!redundant.has(hostname) && !dependent.has(hostname)) {
        const isUnknown = unknown.includes(hostname)
        verify(
          'no path',
          isUnknown ? !traced.every(isDelivered) : traced.length === 0,
          () => `${formatPair(source, ip)}: ${traced.map(formatPath)}`,
        )
        continue
      }
      const crossed = traced.map(({ hops }) =>
        hops.flatMap((hop) => {
          const [port] = ports.find({ hostname: hop.hostname, interface: hop.outPort ?? '' })
          return [hop.hostname, ...(port && ports.listBundle(port).length === 1 ? [formatCable(port)] : [])]
        }),
      )
      const common = crossed[0]?.filter(
        (point) => ![hostname, ...owners].includes(point) && crossed.every((all) => all.includes(point)),
      )
      const points = (dependent.get(hostname) ?? []).map((one) =>
        typeof one === 'string' ? one : formatCable(one),
      )
      verify(
        points.length > 0 ? 'single point' : 'redundant',
        common !== undefined && formatSet(points) === formatSet(common),
        () => `${formatPair(source, ip)}: ${points}, not ${common}`,
      )
    }
  }
}

test.for(SEEDS)('every consumer of the graph agrees with the trace, with seed %i', async (seed) => {
  const network = new GeneratedNetwork(seed)
  const model = new SharedModel(network)
  const differences = new Map<string, string>()
  let learned = new Set<string>()
  for (const round of [0, 1, 2]) {
    const changes = Array.from({ length: network.random.between(round > 0 ? 1 : 0, 3) }, () =>
      pickChange(network),
    )
    // The later rounds see what the graph has kept from the earlier ones.
    model.write(changes.flat())
    const oracle = new TraceOracle(await load(network))
    await model.run(async (sources) => {
      const verify: Comparison['verify'] = (result, agrees, describe) => {
        covered.add(result)
        if (!agrees && !differences.has(result)) differences.set(result, `round ${round}, ${describe()}`)
      }
      const comparison = { network, snapshot: await loadReachability(sources, NOW), oracle, verify }
      compareEnds(comparison)
      const working = compareReachability(comparison, learned)
      if (round === 0) learned = working
      compareIntent(comparison)
      compareRoutes(comparison)
      compareRedundancy(comparison)
      await compareImpact(comparison)
    })
    if (round === 0) await network.learn()
  }
  for (const feature of network.features) covered.add(feature)
  expect(Object.fromEntries(differences)).toEqual({})
})

const FEATURES = [
  ...['Clos', 'ring', 'chain', 'static routes', 'asymmetric routes', 'ECMP', 'IPv4', 'IPv6'],
  ...['/24 link', '/30 link', '/31 link', 'unnumbered link', 'host route', 'aggregate', 'default route'],
  ...[
    'second VLAN',
    'access switch',
    'bond',
    'no LLDP',
    'isolated ports',
    'wrong neighbor',
    'wrong FDB entry',
  ],
  ...['L2 VNI', 'L3 VNI', 'route leak', 'from rule', 'iif rule', 'to rule', 'rp_filter', 'SNAT', 'DNAT'],
  ...['address filter', 'interface filter', 'port filter', 'stateful filter', 'host firewall'],
  ...[
    'mark rule',
    'undecided mark',
    'connection mark',
    'random filter',
    'reverse path filter',
    'bridged filter',
  ],
]
const ENDS = [
  ...[
    'delivered',
    'translated',
    'no-route',
    'route-to-nowhere',
    'routing-loop',
    'rule-discards',
    'rp-filter',
  ],
  ...['filter-rule', 'forwarding-off', 'interface-down', 'ports-isolated', 'vlan-missing', 'wrong-neighbor'],
]
const RESULTS = [
  ...['learned', 'not learned', 'unanswered', 'untracked reply', 'reported', 'lost'],
  ...['reach passed', 'reach failed', 'never passed', 'violation'],
  ...['routed', 'misrouted', 'prefix lost', 'prefix default', 'prefix routed'],
  ...['impact survives', 'impact reconvergence', 'impact unknown', 'impact cut', 'safe failure'],
  ...['redundant', 'single point', 'no path'],
]

if (SEEDS.length >= SEED_COUNT)
  test('the seeds cover every feature and every result', () => {
    const expected = [...FEATURES, ...ENDS.map((code) => `end ${code}`), ...RESULTS]
    expect(expected.filter((name) => !covered.has(name))).toEqual([])
  })
