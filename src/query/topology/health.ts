import { formatShortList } from '../../base/text/format/short-list.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { BRIDGE_ROLE } from '../../base/text/net/labels.ts'
import { isManagementPort } from '../../base/text/net/management-port.ts'
import { locateLoss } from '../../network/loss/locate.ts'
import { PlaceIndex } from '../../network/loss/places.ts'
import { listProbeEnds } from '../../network/loss/probe-pairs.ts'
import type { Alert, StoredCondition } from '../../protocol/alerts/alert.ts'
import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import {
  findWorstState,
  type LinkState,
  type LossyPath,
  type NodeLevel,
  type TopologyFault,
  type TopologyLink,
  type TopologyNode,
  type TopologyProblem,
} from '../../protocol/query/topology.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { bindAlertFinder, bindLossExplainer, toFault, withAllVictims } from './faults.ts'
import {
  type CabledNode,
  joinKey,
  type TopologyCable,
  type TopologyGraph,
  toHostPairKey,
  toPortKey,
} from './graph.ts'
import type { PortCounterRates, TopologyState, Traffic } from './inputs.ts'
import { findTierOfRole, inferTiers } from './tiers.ts'

const HIGH_UTILIZATION_PERCENT = 90
/** Linux counts frames of unknown protocols as drops, so a healthy port has a few. */
const MIN_DROPS_PER_SECOND = 10
const MIN_DROP_FRACTION = 0.001
const MAX_PROBLEMS_PER_ITEM = 6

export interface AssessedTopology {
  /** In natural order. */
  readonly nodes: readonly TopologyNode[]
  readonly links: readonly TopologyLink[]
  /** Ports without a known cable: those with a problem, and the busiest of each node. */
  readonly loosePorts: readonly TopologyLink[]
  readonly lossyPaths: readonly LossyPath[]
  /** Worst first. */
  readonly faults: readonly TopologyFault[]
  /** True if an open alert accounts for the loss. */
  readonly isExplained: (path: LossyPath) => boolean
  readonly findAlertId: (link: TopologyLink) => string | null
  /** The conditions and affected nodes that did not fit in their alerts, and so cannot be placed. */
  readonly omittedConditions: number
  readonly truncatedHosts: readonly string[]
}

interface Finding {
  readonly problem: TopologyProblem
  /** Epoch seconds. */
  readonly since: number | null
  /** True if the problem is about the interface itself, and not about a session or a path over it. */
  readonly concernsPort?: boolean
}

/** Places the alerts' conditions, probe loss and interface counters on the nodes and links. */
export function assessTopology(
  graph: TopologyGraph,
  state: TopologyState,
  traffic: Traffic,
): AssessedTopology {
  const cables = graph.bundles.flatMap((bundle) => bundle.cables)
  const placer = new FindingPlacer(graph, cables, state)
  const alerts = state.alerts.alerts.filter((alert) => alert.state !== 'resolved').map(withAllVictims)
  for (const alert of alerts) placer.addAlert(alert)
  const current = new Map([...traffic].filter(([name]) => graph.nodes.get(name)?.agentStatus === 'Fresh'))
  for (const [hostname, ports] of current)
    for (const [port, rates] of ports)
      for (const problem of listCounterProblems(hostname, port, rates))
        placer.add({ problem, since: null, concernsPort: true }, placer.findCables(hostname, port))
  const lossyProbes = state.probes.filter(({ row }) => row.state !== 'ok')
  const lossByHost = groupByCommonEnd(lossyProbes)
  for (const [hostname, probes] of lossByHost) placer.add(toLossFinding(hostname, probes), [])

  const tiers = inferTiers(graph, (name) => state.labels.get(name)?.role === BRIDGE_ROLE)
  const deviceStates = new Map(
    state.agents.map((row) => [row.hostname, row.deviceState as TopologyNode['deviceState']]),
  )
  const getRates = (hostname: string, port: string) => current.get(hostname)?.get(port)
  return {
    nodes: [...graph.nodes.values()].map((node) => {
      const { name: hostname, agentStatus = null } = node
      const problems = selectProblems([...placer.list(hostname), ...listSessionFindings(node, placer)])
      const probes = lossByHost.get(hostname)
      const labels = state.labels.get(hostname)
      const deviceState = deviceStates.get(hostname)
      return {
        hostname,
        agentStatus,
        ...(deviceState && { deviceState }),
        tier: findTierOfRole(labels?.role) ?? tiers.get(hostname) ?? null,
        ...(labels && { labels }),
        level: toLevel(node, problems),
        utilization: findBusiest(current.get(hostname)?.values() ?? [])?.utilization ?? null,
        lossPercent: probes ? getLossPercent(findWorstProbe(probes)) : null,
        problems,
      }
    }),
    links: cables.map((cable) => {
      const rates = cable.state === 'missing' ? [] : cable.ends.map((end) => getRates(end.hostname, end.port))
      return toLink(cable, placer.list(cable), findBusiest(rates))
    }),
    loosePorts: [...graph.nodes.keys()].flatMap((name) => listLoosePorts(name, placer, current.get(name))),
    lossyPaths: listLossyPaths(lossyProbes),
    faults: alerts.toSorted(compareBySeverity).map(toFault),
    isExplained: bindLossExplainer(alerts),
    findAlertId: bindAlertFinder(alerts),
    omittedConditions: alerts.reduce(
      (sum, { omitted = 0, omittedNodes = 0 }) => sum + omitted + omittedNodes,
      0,
    ),
    truncatedHosts: graph.truncatedHosts,
  }
}

/** Worst first, and then the newest. */
const compareBySeverity = (a: Alert, b: Alert): number =>
  SEVERITIES.indexOf(b.severity) - SEVERITIES.indexOf(a.severity) || Number(b.id) - Number(a.id)

/** Assigns each finding to the cables that it names, or else to its node. */
class FindingPlacer {
  private readonly findings = new Map<TopologyCable | string, Finding[]>()
  private readonly cablesByPort = new Map<string, TopologyCable[]>()
  private readonly cablesByPair: ReadonlyMap<string, readonly TopologyCable[]>
  private readonly membersByBond: ReadonlyMap<string, unknown>
  private readonly downPorts: ReadonlySet<string>

  constructor({ bundles }: TopologyGraph, cables: readonly TopologyCable[], { bonds, down }: TopologyState) {
    for (const cable of cables)
      for (const { hostname, port } of cable.ends) {
        const key = joinKey(hostname, port)
        if (!this.cablesByPort.get(key)?.push(cable)) this.cablesByPort.set(key, [cable])
      }
    this.cablesByPair = new Map(bundles.map((bundle) => [toHostPairKey(...bundle.hosts), bundle.cables]))
    this.membersByBond = new Map(bonds.map((row) => [toPortKey(row), row.members]))
    this.downPorts = new Set(down.filter(({ current }) => current !== false).map(toPortKey))
  }

  addAlert({ id: alertId, severity: impact, conditions, summary, affected = [] }: Alert): void {
    for (const condition of conditions) {
      const { source, name, severity, hostname, message, scope, clearedAt } = condition
      if (clearedAt !== undefined || severity === 'INFO') continue
      // The conditions of a spare port are errors, but its alert knows that nothing depends on it.
      const level = severity === 'WARNING' || impact === 'INFO' ? 'warning' : 'bad'
      const problem = {
        source,
        name,
        level,
        hostname,
        interface: condition.interface ?? null,
        message,
        alertId,
      } as const
      this.add(
        { problem, since: condition.since / 1000, concernsPort: scope === 'link' },
        this.locate(condition),
      )
    }
    const loss = { source: 'check', name: 'reachability', level: 'bad', interface: null, alertId } as const
    for (const hostname of affected)
      if (!this.list(hostname).some(({ problem }) => problem.alertId === alertId && problem.level === 'bad'))
        this.add({ problem: { ...loss, hostname, message: summary }, since: null }, [])
  }

  add(finding: Finding, cables: readonly TopologyCable[]): void {
    for (const owner of cables.length > 0 ? cables : [finding.problem.hostname])
      if (!this.findings.get(owner)?.push(finding)) this.findings.set(owner, [finding])
  }

  /** Lists the findings of a cable or a hostname. */
  list(owner: TopologyCable | string): readonly Finding[] {
    return this.findings.get(owner) ?? []
  }

  findCables(hostname: string, port: string): readonly TopologyCable[] {
    return this.cablesByPort.get(joinKey(hostname, port)) ?? []
  }

  isDown(hostname: string, port: string): boolean {
    return this.downPorts.has(joinKey(hostname, port))
  }

  private locate({ scope, hostname, interface: name, peer }: StoredCondition): readonly TopologyCable[] {
    // A path that fails, and a probe in particular, does not show which of its links is at fault.
    if (scope === 'path' || scope === 'node' || name === undefined) return []
    const parent = name.replace(/\.\d+$/, '')
    const members = this.membersByBond.get(joinKey(hostname, parent))
    const ports = new Set([name, parent, ...(Array.isArray(members) ? members.map(String) : [])])
    const cables = [...ports].flatMap((port) => this.findCables(hostname, port))
    // A miscabled port has two cables: the expected one and the actual one.
    const toPeer = peer === undefined ? [] : (this.cablesByPair.get(toHostPairKey(hostname, peer)) ?? [])
    const matching = cables.filter((cable) => toPeer.includes(cable))
    return matching.length > 0 ? matching : cables
  }
}

function listCounterProblems(hostname: string, port: string, rates: PortCounterRates): TopologyProblem[] {
  const { utilization, errorsPerSecond, dropsPerSecond, packetsPerSecond } = rates
  const problems: TopologyProblem[] = []
  const add = (name: string, text: string) =>
    problems.push({
      source: 'counters',
      name,
      level: 'warning',
      hostname,
      interface: port,
      message: `${hostname} ${port}: ${text}`,
      alertId: null,
    })
  if (errorsPerSecond > 0) add('errors', `${Number(errorsPerSecond.toPrecision(2))} errors/s`)
  if (dropsPerSecond >= Math.max(MIN_DROPS_PER_SECOND, MIN_DROP_FRACTION * packetsPerSecond))
    add('drops', `${Number(dropsPerSecond.toPrecision(2))} drops/s`)
  if (utilization !== null && utilization >= HIGH_UTILIZATION_PERCENT)
    add('utilization', `${Math.round(utilization)}% utilization`)
  return problems
}

/** Lists the failed sessions that run over none of the node's cables, unless an alert has them. */
function listSessionFindings(
  { name: hostname, failedSessions }: CabledNode,
  placer: FindingPlacer,
): Finding[] {
  if (placer.list(hostname).some(({ problem }) => problem.name.toLowerCase() === 'bgp')) return []
  return failedSessions.map((message) => ({
    problem: {
      source: 'session',
      name: 'bgp',
      level: 'bad',
      hostname,
      interface: null,
      message,
      alertId: null,
    },
    since: null,
  }))
}

/** Keeps one problem per alert and rule, or per message if it has no alert. */
function selectProblems(findings: readonly Finding[]): TopologyProblem[] {
  const groups = Map.groupBy(
    findings
      .map(({ problem }) => problem)
      .sort((a, b) => Number(b.level === 'bad') - Number(a.level === 'bad')),
    ({ alertId, source, name, message }) =>
      alertId === null ? message : joinKey(alertId, joinKey(source, name)),
  )
  return [...groups.values()].slice(0, MAX_PROBLEMS_PER_ITEM).map(([first]) => first!)
}

function toLevel({ agentStatus }: CabledNode, [worst]: readonly TopologyProblem[]): NodeLevel {
  if (agentStatus === 'Rotten' || worst?.level === 'bad') return 'bad'
  if (agentStatus === 'Waiting' || worst) return 'warning'
  return agentStatus === undefined ? 'unknown' : 'good'
}

function findBusiest(ports: Iterable<PortCounterRates | undefined>): PortCounterRates | undefined {
  let busiest: PortCounterRates | undefined
  for (const rates of ports) if (rates && (!busiest || compareByLoad(rates, busiest) < 0)) busiest = rates
  return busiest
}

type Load = Pick<TopologyLink, 'utilization' | 'bitsPerSecond'>

/** Busiest first. */
export const compareByLoad = (a: Load, b: Load): number =>
  (b.utilization ?? 0) - (a.utilization ?? 0) || (b.bitsPerSecond ?? -1) - (a.bitsPerSecond ?? -1)

/** A cable, or a port whose far end is unknown. */
type Connection = Omit<TopologyCable, 'ends'> & {
  readonly ends: readonly [TopologyCable['ends'][0], TopologyCable['ends'][1]?]
}

function toLink(
  cable: Connection,
  findings: readonly Finding[],
  rates: PortCounterRates | undefined,
): TopologyLink {
  const [local, remote] = cable.ends
  const problems = findings.length === 0 ? [] : selectProblems(findings)
  const [worst] = problems
  const implied: LinkState = !worst ? 'up' : worst.level === 'bad' ? 'failing' : 'degraded'
  // A missing cable fails `check topology`, which says no more than its state does.
  const state = cable.state === 'missing' ? cable.state : findWorstState([cable, { state: implied }])
  const cause = state === cable.state ? undefined : findings.find(({ problem }) => problem === worst)
  return {
    hostname: local.hostname,
    interface: local.port,
    peerHostname: remote?.hostname ?? null,
    peerInterface: remote?.port ?? null,
    state,
    reason: cause ? cause.problem.message : cable.reason,
    since: (cause ?? cable).since ?? null,
    bitsPerSecond: rates?.bitsPerSecond ?? null,
    utilization: rates?.utilization ?? null,
    problems,
  }
}

function listLoosePorts(
  hostname: string,
  placer: FindingPlacer,
  ports: ReadonlyMap<string, PortCounterRates> = new Map(),
): TopologyLink[] {
  const findings = placer
    .list(hostname)
    .filter(({ concernsPort, problem }) => concernsPort && problem.interface)
  const byPort = Map.groupBy(findings, ({ problem }) => problem.interface!)
  const uncabled = [...ports].filter(
    ([port]) => !isManagementPort(port) && placer.findCables(hostname, port).length === 0,
  )
  const busiest = findBusiest(uncabled.map(([, rates]) => rates))
  const busiestPort = uncabled.find(([, rates]) => rates === busiest && rates.bitsPerSecond > 0)?.[0]
  if (busiestPort !== undefined && !byPort.has(busiestPort)) byPort.set(busiestPort, [])
  return [...byPort].map(([port, items]) => {
    const isDown = items.length > 0 && placer.isDown(hostname, port)
    const status = isDown
      ? ({ state: 'down', reason: `${hostname} ${port} is down` } as const)
      : ({ state: 'up', reason: '' } as const)
    return toLink({ ends: [{ hostname, port }], ...status }, items, ports.get(port))
  })
}

/** The map has no routes, so it shows probes on their ends. An alert puts their loss on a cable. */
function groupByCommonEnd(probes: readonly StoredRow[]): Map<string, StoredRow[]> {
  const places = new PlaceIndex()
  const evidence = probes.map((probe) => ({
    probe,
    places: new Set(listProbeEnds(probe).map((hostname) => places.getNode(hostname))),
  }))
  return new Map(
    locateLoss(evidence).map((one) => [one.candidates[0]!.name, one.evidence.map(({ probe }) => probe)]),
  )
}

const getLossPercent = ({ row }: StoredRow): number =>
  row.state === 'down' ? 100 : Math.min(100, Math.max(0, Number(row.lossPercent) || 0))

const findWorstProbe = (probes: readonly StoredRow[]): StoredRow =>
  probes.reduce((worst, probe) => (getLossPercent(probe) > getLossPercent(worst) ? probe : worst))

function toLossyPath(probe: StoredRow): LossyPath {
  const { targetHostname, target } = probe.row
  return {
    hostname: probe.hostname,
    peerHostname: typeof targetHostname === 'string' ? truncatePrintable(targetHostname) : null,
    target: truncatePrintable(String(target)),
    lossPercent: getLossPercent(probe),
  }
}

/** Lists the worst probe between each two nodes. */
function listLossyPaths(probes: readonly StoredRow[]): LossyPath[] {
  const paths = probes.map(toLossyPath).sort((a, b) => b.lossPercent - a.lossPercent)
  const byPair = Map.groupBy(paths, (path) => toHostPairKey(path.hostname, path.peerHostname ?? path.target))
  return [...byPair.values()].map(([worst]) => worst!)
}

function toLossFinding(hostname: string, probes: readonly StoredRow[]): Finding {
  const peers = probes
    .map(toLossyPath)
    .map((path) =>
      path.hostname === hostname ? (path.peerHostname ?? `gateway ${path.target}`) : path.hostname,
    )
  const loss = getLossPercent(findWorstProbe(probes))
  const message = `${hostname}: probes lose up to ${loss}% end to end, between this node and ${formatShortList([...new Set(peers)].sort())}`
  return {
    problem: {
      source: 'probe',
      name: 'loss',
      level: 'warning',
      hostname,
      interface: null,
      message,
      alertId: null,
    },
    since: null,
  }
}
