import { runToEnd } from '../../base/steps.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { containsSubnet, type IpPrefix, parsePrefix } from '../../base/text/net/ip.ts'
import type { SenderList } from '../evaluate/expectation.ts'
import { selectRoutedSources } from '../evaluate/one-way.ts'
import { Baseline } from '../expectations/baseline.ts'
import { toOutsideKey } from '../expectations/baseline-keys.ts'
import type { VrfPrefix } from '../expectations/route-holdings.ts'
import { getExampleAddress } from '../expectations/route-paths.ts'
import type { RoutingTables } from '../forwarding/route-lookup.ts'
import type { RouteAction, RoutePrefix } from '../forwarding/route-registry.ts'
import { getTraits } from '../forwarding/stop-traits.ts'
import { type Decision, State } from '../graph/elements.ts'
import { findSubnetOwners, listInterfaceSubnets } from '../graph/endpoints.ts'
import type { GraphStore } from '../graph/graph-store.ts'
import { PING } from '../graph/packet-kinds.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import { Memo } from '../memo/memo.ts'
import { OUTSIDE } from './cabling-islands.ts'
import { FATE, isDoubtful, uniteEnds } from './failed-graph.ts'
import type { ImpactFinding } from './failure.ts'
import type { ImpactContext } from './impact-context.ts'
import { listAssessedSenders } from './impact-expectations.ts'
import type { Port } from './port-map.ts'
import { getKnownLinks } from './port-roles.ts'
import type { TripChange } from './trip-changes.ts'
import { CHANGE, compareRoundTrips } from './trip-changes.ts'

const ANY_ADDRESSES = { 4: '0.0.0.0', 6: '::' }

const ROUTE_CHANGES = [
  ['cut', 'cut', 'route', (names: string) => `no path is left to ${names}`],
  ['lost', 'reconvergence', 'route', (names: string) => `a new route is needed for ${names}`],
  [
    'doubtful',
    'unknown',
    'doubtful-path',
    (names: string) => `the remaining path to ${names} drops packets, or cannot be traced`,
  ],
] as const
type RouteChange = (typeof ROUTE_CHANGES)[number][0]

/**
 * Assesses every route to a gateway that the failure touches, in all tables. This covers the prefixes that
 * have no agent in them, and the routes that only policy rules select.
 * @param reportedIps the addresses whose loss is already reported
 */
export function* assessRoutes(
  context: ImpactContext,
  reportedIps: ReadonlySet<string>,
): Generator<void, ImpactFinding[]> {
  const { snapshot, network, failure, failed, findIsland } = context
  const assessor = new RouteAssessor(context, reportedIps)
  const findings: ImpactFinding[] = []
  for (const hostname of snapshot.hostnames) {
    const isGone =
      failure.nodes.has(hostname) || (failed.isAdjacent(hostname) && findIsland(hostname).size === 1)
    if (isGone || network.findRoutingBlocker('', hostname)) continue
    findings.push(...assessor.assess(hostname, network.getRoutes(hostname)!))
    yield
  }
  return findings
}

/** A node's routes to a gateway, without those through an L3 VNI, of which a leaf has a thousand. */
const directRoutes = new IdentityCache<State, { tables: RoutingTables; decisions: Memo<DirectRoutes> }>()
type DirectRoutes = ReadonlyMap<RouteAction, Decision>

class RouteAssessor {
  private readonly context: ImpactContext
  private readonly reportedIps: ReadonlySet<string>
  /** The routes of any node that have the address of a failed VTEP as a gateway. */
  private readonly orphaned: ReadonlySet<RouteAction>
  private readonly linkSubnets: ReadonlySet<string>
  private readonly lostSubnets: readonly IpPrefix[]
  private readonly examples = new Map<RoutePrefix, string | undefined>()
  private readonly filtered = new Map<RoutePrefix, boolean>()
  private readonly senders: Partial<Record<4 | 6, SenderList>> = {}

  constructor(context: ImpactContext, reportedIps: ReadonlySet<string>) {
    const { network, endpoints, ownIps } = context
    this.context = context
    this.reportedIps = reportedIps
    this.linkSubnets = listLinkSubnets(context)
    this.lostSubnets = listLostSubnets(context)
    const vteps = new Set(
      endpoints.routers.flatMap(({ ip, vnis }) =>
        vnis.length > 0 && ownIps.has(ip) ? [ip, `::ffff:${ip}`] : [],
      ),
    )
    this.orphaned = new Set(
      network.routes.registry.actions.flatMap((action) =>
        action?.nextHops.some((hop) => vteps.has(hop?.gateway ?? '')) ? action : [],
      ),
    )
  }

  assess(hostname: string, tables: RoutingTables): ImpactFinding[] {
    const { graphs, failed } = this.context
    const getState = (version: 4 | 6) => graphs.nodes.getState({ hostname, vrf: 'default' }, version)
    const follow = (action: RouteAction, version: 4 | 6) =>
      graphs.decider.follow(getState(version), { ip: ANY_ADDRESSES[version], isPrefix: false }, action)
    const direct = this.listDirectRoutes(getState(4), tables)
    const touched = new Set(
      direct.keys().filter((action) => failed.alter(getState(4), direct.get(action)!) !== direct.get(action)),
    )
    const names: Record<RouteChange, string[]> = { cut: [], lost: [], doubtful: [] }
    const ipv6 = new Map<RouteAction, Decision>()
    tables.forEachRoute(touched.union(this.orphaned), (table, prefix, action) => {
      const ip = this.findExample(prefix)
      if (ip === undefined) return
      if (prefix.version === 6 && direct.has(action) && !ipv6.has(action)) ipv6.set(action, follow(action, 6))
      const decision = (prefix.version === 4 ? direct : ipv6).get(action)
      const change = decision
        ? this.assessDecision(getState(prefix.version), decision, { vrf: table, prefix }, ip)
        : 'lost'
      const name = table === 'default' ? prefix.text : `${prefix.text} vrf ${table}`
      // No routing protocol replaces a static route that a policy rule selects.
      const isPinned =
        table.startsWith('table-') &&
        !action.isLearned &&
        action.nextHops.every((hop) => failed.isGone(hostname, hop))
      const isCut = change === 'lost' && (isPinned || this.hasNoOrigin(hostname, prefix))
      if (change) names[isCut ? 'cut' : change].push(name)
    })
    const nodes = [hostname]
    const blindSpot = this.findBlindSpot(hostname, direct.values())
    const findings = ROUTE_CHANGES.flatMap(([change, result, code, describe]): ImpactFinding | [] =>
      names[change].length > 0
        ? { result, code, nodes, reason: describe(formatShortList(names[change].sort())) }
        : [],
    )
    if (blindSpot) findings.push({ result: 'unknown', code: 'not-modeled', nodes, reason: blindSpot })
    return findings
  }

  /** True if the failure takes the only attachment of a subnet in a prefix, or the last way out. */
  private hasNoOrigin(hostname: string, prefix: RoutePrefix): boolean {
    const { snapshot, mayReroute } = this.context
    if (prefix.length === 0 || Baseline.of(snapshot.baseline).expectations.has(toOutsideKey(prefix.text)))
      return !mayReroute(hostname, OUTSIDE)
    return this.lostSubnets.some((subnet) => containsSubnet(prefix, subnet))
  }

  private assessDecision(
    state: State,
    decision: Decision,
    { vrf, prefix }: VrfPrefix,
    ip: string,
  ): RouteChange | undefined {
    const { graphs, failed } = this.context
    const graph = graphs.getGraph(ip, !prefix.isHost)
    const ends = [...failed.apply(graph).listRoutedEnds(failed.alter(state, decision))]
    const after = ends.reduce((fate, end) => fate | failed.resolveFate(end, ip), 0)
    if (after & (FATE.lost | FATE.stranded)) return after & FATE.stranded ? 'cut' : 'lost'
    const mayBeWorse = after & (FATE.dropped | FATE.unknown | FATE.doubtful)
    const isWorse = mayBeWorse && isDoubtful(uniteEnds(graph.listRoutedEnds(decision)), after)
    return isWorse || this.isFiltered({ vrf, prefix }, ip) ? 'doubtful' : undefined
  }

  /** True if the packets of some source would move to a path on which a filter or a rule drops them. */
  private isFiltered({ vrf, prefix }: VrfPrefix, ip: string): boolean {
    const { context } = this
    const { failure, network } = context
    // The pairs cover the addresses of nodes.
    if (prefix.isHost && network.findPortsByIp(ip).length > 0) return false
    if (!this.filtered.has(prefix)) {
      const { version } = prefix
      this.senders[version] ??= listAssessedSenders(context, version)
      const senders = this.senders[version]
      const target = { ip, owners: [], repliers: [], isPrefix: !prefix.isHost }
      const sources = selectRoutedSources(context.evaluation, senders.list, target, vrf)
      const pings = {
        senders,
        sources,
        targets: [target],
        request: PING,
        reply: undefined,
        repliers: senders,
      }
      const changes = runToEnd(compareRoundTrips(context, [{ ...pings, isCompared: true }]))
      const staysUp = (index: number) => !failure.nodes.has(senders.endpoints[index]!.hostname)
      const isWorse = (change: TripChange) =>
        change.request & CHANGE.doubtful && change.sources.list().some(staysUp)
      this.filtered.set(prefix, changes.get(target)!.some(isWorse))
    }
    return this.filtered.get(prefix)!
  }

  /** Returns why the model cannot follow a next hop that starts at the failure. */
  private findBlindSpot(hostname: string, decisions: Iterable<Decision>): string | undefined {
    for (const { edges } of decisions)
      for (const { to, legs } of edges) {
        const stop = to instanceof State ? undefined : to.stop
        if (!stop || !getTraits(stop).isBlindSpot) continue
        if (this.context.failed.isAdjacent(legs.at(-1)?.to ?? hostname)) return stop.reason.sentence
      }
    return undefined
  }

  /** The pairs of VTEPs stand for the routes through an L3 VNI. */
  private listDirectRoutes(state: State, tables: RoutingTables): DirectRoutes {
    const { graphs } = this.context
    if (directRoutes.find(state)?.tables !== tables)
      directRoutes.set(state, {
        tables,
        decisions: new Memo(followDirectRoutes.bind(null, graphs, state, tables)),
      })
    return directRoutes.find(state)!.decisions.get()
  }

  /** Returns an address of a prefix; undefined if its loss needs no report. */
  private findExample(prefix: RoutePrefix): string | undefined {
    if (!this.examples.has(prefix)) {
      const ip = prefix.isHost ? prefix.text.split('/')[0]! : getExampleAddress(prefix)
      const isSkipped = prefix.isHost
        ? this.context.ownIps.has(ip) || this.reportedIps.has(ip)
        : this.linkSubnets.has(prefix.text)
      this.examples.set(prefix, isSkipped ? undefined : ip)
    }
    return this.examples.get(prefix)
  }
}

function followDirectRoutes(
  { hops, decider }: GraphStore,
  state: State,
  tables: RoutingTables,
): DirectRoutes {
  state.node.markRead()
  const actions = tables
    .listGatewayActions()
    .filter(
      (action) =>
        !decider.crossVni(state, action) && action.nextHops.some((hop) => hops.isFixed(state.node, hop)),
    )
  const destination = { ip: ANY_ADDRESSES[4], isPrefix: false }
  return new Map(actions.map((action) => [action, decider.follow(state, destination, action)]))
}

/** Lists the subnets that exist only on a failed cable. */
function listLinkSubnets({ snapshot, failure }: ImpactContext): Set<string> {
  const listSubnets = (port: Port | undefined) =>
    port && !port.isBridged ? listInterfaceSubnets(snapshot, port.hostname, port.bundle) : []
  return new Set(
    [...failure.ports].flatMap((port) =>
      listSubnets(port).filter((text) => listSubnets(port.peer).includes(text)),
    ),
  )
}

/** Lists the subnets that only the failed nodes are attached to, except their links to other routers. */
function listLostSubnets({ snapshot, network, failure, ownIps }: ImpactContext): IpPrefix[] {
  const owners = findSubnetOwners(snapshot)
  return [...failure.nodes]
    .flatMap((hostname) =>
      [...getKnownLinks(network, hostname).keys()]
        .filter((name) => !network.getRoutes(hostname)?.hasGatewayOn(name))
        .flatMap((name) => listInterfaceSubnets(snapshot, hostname, name)),
    )
    .filter((text) => owners.get(text)?.every((name) => failure.nodes.has(name)))
    .flatMap((text) => (ownIps.has(text.replace(/\/(32|128)$/, '')) ? [] : parsePrefix(text)!))
}
