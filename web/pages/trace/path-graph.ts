import { naturalCompare } from '../../../src/base/text/format/natural-sort.ts'
import {
  findUnreachedHost,
  formatPortErrors,
  getStopReason,
  isNote,
  LEVELS_WORST_FIRST,
  listDistinct,
  type OneWayTrace,
  type ProblemLevel,
  type TracedPath,
  toStopLevel,
} from './trace-result.ts'

type Level = ProblemLevel | undefined

export interface GraphPort {
  /** Identifies the end of a link in the diagram. */
  readonly id: string
  /** Several if the ports lead to a group of nodes; none if the port is unknown. */
  readonly names: readonly string[]
  readonly level: Level
  /** Set if the other end of the link has a different MTU. */
  readonly mtu: number | undefined
}

/** A node at one position of the paths, or a group of nodes that did not fit. */
export interface HopNode {
  readonly id: string
  /** Empty beyond the monitored network. */
  readonly hostnames: readonly string[]
  readonly isMonitored: boolean
  /** The best outcome of the paths through the node: it is `bad` only if the node drops them all. */
  readonly level: Level
  readonly isDestination: boolean
  /** A path through the node is delivered, but not verified. */
  readonly isUnverified: boolean
  readonly inPorts: readonly GraphPort[]
  readonly outPorts: readonly GraphPort[]
  /** Routes, VRFs, VLANs and VTEPs. */
  readonly details: readonly string[]
  readonly problems: readonly Problem[]
}

export interface GraphLink {
  readonly from: string
  readonly to: string
  /** `used` carries only packets that stop later, or may; the link itself is not at fault. */
  readonly state: ProblemLevel | 'delivered' | 'used'
}

export interface GraphTunnel {
  readonly vni: number
  readonly fromVteps: readonly string[]
  readonly toVteps: readonly string[]
  readonly fromStage: number
  readonly toStage: number
  /** No path reaches the far VTEP. */
  readonly isOpen: boolean
}

/** Stage n holds hop n of every path, so links join only adjacent stages, even in a loop. */
export interface PathGraph {
  readonly stages: readonly (readonly HopNode[])[]
  readonly links: readonly GraphLink[]
  readonly tunnels: readonly GraphTunnel[]
}

interface Problem {
  readonly level: ProblemLevel
  readonly text: string
  readonly port?: string | null | undefined
}

/** One path at one node. */
interface Visit {
  readonly path: TracedPath
  readonly stage: number
  readonly hostname: string
  readonly isMonitored: boolean
  readonly inPort: string | null
  readonly outPort: string | null
  readonly details: readonly string[]
  /** Set if the path stops here. */
  readonly stop?: ProblemLevel
  readonly problems: readonly Problem[]
  /** Set if the packet was sent toward this node, but the trace did not enter it. */
  readonly isUnreached?: true
}

/** The trace did not start, and its only hop is whatever was given as the source. */
const NOT_STARTED_CODES = [
  'no-source',
  'several-sources',
  'no-way-back',
  'no-target',
  'no-service',
  'no-agent',
]
/** The MTU is shown on the two ports instead. */
const LINK_WARNING_CODE = 'mtu-differs'

const pickWorst = (levels: readonly Level[]) => LEVELS_WORST_FIRST.find((level) => levels.includes(level))

function hasStarted(path: TracedPath): boolean {
  const isAtSource = path.hops.length === 1 && path.hops[0]!.outPort === null
  return !isAtSource || !NOT_STARTED_CODES.includes(getStopReason(path)?.code ?? '')
}

/** @param maxPerStage further nodes of a stage are grouped, healthy ones first */
export function buildPathGraph(trace: OneWayTrace, maxPerStage: number): PathGraph {
  const walks = trace.paths.filter(hasStarted).map((path) => listVisits(path, trace))
  const byStage = [...Map.groupBy(walks.flat(), ({ stage }) => stage).values()]
  const groups = byStage.map((visits) => groupVisits(visits, maxPerStage))
  const places = new Map<Visit, Place>()
  for (const [stage, inStage] of groups.entries())
    for (const [row, visits] of inStage.entries()) {
      const isGroup = visits.some(({ hostname }) => hostname !== visits[0]!.hostname)
      for (const visit of visits) places.set(visit, { id: `${stage}.${row}`, row, isGroup })
    }
  const crossings = walks.flatMap((walk) =>
    walk.slice(1).map((to, i) => ({
      from: toLinkEnd(walk[i]!, walk[i]!.outPort, 'out', places.get(walk[i]!)!, places.get(to)!),
      to: toLinkEnd(to, to.inPort, 'in', places.get(to)!, places.get(walk[i]!)!),
    })),
  )
  const outEnds = crossings.map(({ from }) => from)
  const inEnds = crossings.map(({ to }) => to)
  // A source without an agent enters through a port that no link leads to.
  for (const [first] of walks)
    if (first!.inPort !== null)
      inEnds.push(toLinkEnd(first!, first!.inPort, 'in', places.get(first!)!, places.get(first!)!))
  const outByNode = Map.groupBy(outEnds, ({ nodeId }) => nodeId)
  const inByNode = Map.groupBy(inEnds, ({ nodeId }) => nodeId)
  const stages = groups.map((inStage) =>
    inStage.map((visits) => {
      const { id } = places.get(visits[0]!)!
      return toNode(id, visits, inByNode.get(id) ?? [], outByNode.get(id) ?? [])
    }),
  )
  const links = [...Map.groupBy(crossings, ({ from, to }) => `${from.id}\t${to.id}`).values()].map(toLink)
  return { stages, links, tunnels: collectTunnels(walks) }
}

function listVisits(path: TracedPath, { linkErrors = [] }: OneWayTrace): Visit[] {
  const visits = path.hops.map(({ hostname, inPort, outPort, inRouterIf, outRouterIf }, stage): Visit => {
    const interfaces = [inPort, outPort, inRouterIf, outRouterIf]
    const warnings = path.warnings.filter(
      (warning) =>
        warning.facts.hostname === hostname && warning.code !== LINK_WARNING_CODE && !isNote(warning),
    )
    const counted = linkErrors.filter(
      (port) => port.hostname === hostname && interfaces.includes(port.interface),
    )
    const problems = [
      ...warnings.map(({ sentence, facts }) => ({ text: sentence, port: facts.interface })),
      ...counted.map((port) => ({ text: formatPortErrors(port), port: port.interface })),
    ].map((problem): Problem => ({ ...problem, level: 'warning' }))
    return {
      path,
      stage,
      hostname,
      isMonitored: true,
      inPort,
      outPort,
      details: listDetails(path, stage),
      problems,
    }
  })
  const reason = getStopReason(path)
  // Lost probes show that something drops packets, but not where.
  if (reason?.facts.hostname === undefined) return visits
  const last = visits.at(-1)!
  const stop = toStopLevel(path)
  const port = reason.facts.interface
  const problem = { level: stop, text: reason.sentence }
  if (last.outPort === null) {
    const isLocal = reason.facts.hostname === last.hostname
    const problems = [{ ...problem, port: isLocal ? port : undefined }, ...last.problems]
    return visits.with(-1, { ...last, stop, problems })
  }
  const hostname = findUnreachedHost(path)
  const inPort = hostname === undefined ? null : (port ?? null)
  const beyond: Visit = {
    path,
    stage: visits.length,
    hostname: hostname ?? '',
    inPort,
    outPort: null,
    details: [],
    stop,
    isMonitored: hostname !== undefined && reason.code !== 'no-agent',
    problems: [{ ...problem, port: inPort }],
    isUnreached: true,
  }
  return [...visits, beyond]
}

function listDetails({ hops, tunnels, interface: owner }: TracedPath, stage: number): string[] {
  const { route, outVrf, inVlan, outVlan } = hops[stage]!
  const entered = tunnels.find(({ fromHop }) => fromHop === stage + 1)
  const left = tunnels.find(({ toHop }) => toHop === stage + 1)
  return [
    left && `VTEP ${left.toVtep}`,
    entered?.fromVtep && `VTEP ${entered.fromVtep}`,
    outVrf !== null && outVrf !== 'default' && `VRF ${outVrf}`,
    route !== null && `Route ${route}`,
    ...[inVlan, outVlan].map((vlan) => vlan !== null && `VLAN ${vlan}`),
    stage === hops.length - 1 && owner !== null && `Delivered to ${owner}`,
  ].filter((line) => typeof line === 'string')
}

/** Nodes with a lower rank keep their own box longer. */
const RANKS = { bad: 0, unknown: 1, lastLink: 2, warning: 3, healthy: 4 }

function rankVisit(visit: Visit): number {
  const { path, stage, inPort, outPort, problems } = visit
  const level = pickWorst(problems.map((problem) => problem.level))
  if (level === 'bad' || level === 'unknown') return RANKS[level]
  // In a group, a link that ends at a faulty port would be drawn like the healthy ones.
  const next = path.hops[stage + 1]
  const isNextPortFaulty =
    stage + 2 === path.hops.length && next!.inPort === getStopReason(path)?.facts.interface
  if (path.verdict !== 'delivered' && (next === undefined ? outPort !== null : isNextPortFaulty))
    return RANKS.lastLink
  const hasMismatch = [inPort, outPort].some((port) => findMismatchedMtu(visit, port) !== undefined)
  return level || hasMismatch ? RANKS.warning : RANKS.healthy
}

/** Groups the visits of a stage by node. Nodes that do not fit share one group per rank. */
function groupVisits(visits: readonly Visit[], limit: number): Visit[][] {
  const nodes = [...Map.groupBy(visits, ({ hostname }) => hostname)]
    .map(([hostname, atNode]) => ({ hostname, atNode, rank: Math.min(...atNode.map(rankVisit)) }))
    .sort((a, b) => a.rank - b.rank || naturalCompare(a.hostname, b.hostname))
  const groupRest = (kept: number) => [...Map.groupBy(nodes.slice(kept), ({ rank }) => rank).values()]
  let kept = Math.min(nodes.length, limit)
  while (kept > 0 && kept + groupRest(kept).length > limit) kept--
  const single = nodes.slice(0, kept).sort((a, b) => naturalCompare(a.hostname, b.hostname))
  const groups = [...single.map((node) => [node]), ...groupRest(kept)]
  // A phone has no room for one group per rank.
  const lastUrgentRank = Math.max(nodes[0]!.rank, RANKS.unknown)
  const fitted =
    groups.length <= limit ? groups : [...Map.groupBy(nodes, ({ rank }) => rank <= lastUrgentRank).values()]
  return fitted.map((group) => group.flatMap(({ atNode }) => atNode))
}

function findMismatchedMtu({ path, hostname }: Visit, port: string | null): number | undefined {
  for (const { code, facts } of path.warnings) {
    if (code !== LINK_WARNING_CODE) continue
    if (facts.hostname === hostname && facts.interface === port) return facts.mtu
    if (facts.peerHostname === hostname && facts.peerInterface === port) return facts.peerMtu
  }
  return undefined
}

interface Place {
  readonly id: string
  readonly row: number
  readonly isGroup: boolean
}

interface LinkEnd {
  readonly id: string
  readonly nodeId: string
  readonly peerRow: number
  readonly visit: Visit
  readonly port: string | null
}

/** The ports between a group and another node are drawn as one. */
function toLinkEnd(
  visit: Visit,
  port: string | null,
  side: 'in' | 'out',
  place: Place,
  peer: Place,
): LinkEnd {
  const name = place.isGroup || peer.isGroup ? `to ${peer.id}` : `port ${port}`
  return { id: `${place.id} ${side} ${name}`, nodeId: place.id, peerRow: peer.row, visit, port }
}

function toNode(id: string, visits: readonly Visit[], inEnds: LinkEnd[], outEnds: LinkEnd[]): HopNode {
  const hostnames = listDistinct(visits.map(({ hostname }) => hostname))
    .filter(Boolean)
    .sort(naturalCompare)
  const problems = new Map(
    visits.flatMap((visit) => visit.problems).map((problem) => [problem.text, problem]),
  )
  const stops = visits.map(({ stop }) => stop)
  return {
    id,
    hostnames,
    isMonitored: visits.every(({ isMonitored }) => isMonitored),
    level: LEVELS_WORST_FIRST.findLast((level) => stops.includes(level)),
    isDestination: visits.some(
      ({ path, stage }) => path.verdict === 'delivered' && stage === path.hops.length - 1,
    ),
    isUnverified: visits.some(({ path }) => path.unverified),
    inPorts: toPorts(inEnds),
    outPorts: toPorts(outEnds),
    details: hostnames.length > 1 ? [] : listDistinct(visits.flatMap(({ details }) => details)),
    problems: [...problems.values()].sort(
      (a, b) => LEVELS_WORST_FIRST.indexOf(a.level) - LEVELS_WORST_FIRST.indexOf(b.level),
    ),
  }
}

/** Orders the ports like the nodes that they lead to, so that few links cross. */
function toPorts(ends: readonly LinkEnd[]): GraphPort[] {
  const sorted = ends.toSorted((a, b) => a.peerRow - b.peerRow || naturalCompare(a.port ?? '', b.port ?? ''))
  return [...Map.groupBy(sorted, ({ id }) => id)].map(([id, group]) => {
    const names = listDistinct(group.flatMap(({ port }) => port ?? []))
    const mtus = listDistinct(group.flatMap(({ visit, port }) => findMismatchedMtu(visit, port) ?? []))
    const isHealthy = group.some(({ visit }) => visit.stop === undefined)
    const levels = group
      .flatMap(({ visit, port }) =>
        visit.problems.filter((problem) => port !== null && problem.port === port),
      )
      .map(({ level }) => (isHealthy && level !== 'warning' ? undefined : level))
    const level = pickWorst([...levels, mtus.length > 0 ? 'warning' : undefined])
    return { id, names, level, mtu: mtus.length === 1 ? mtus[0] : undefined }
  })
}

function toLink(crossings: readonly { readonly from: LinkEnd; readonly to: LinkEnd }[]): GraphLink {
  const visits = crossings.map(({ to }) => to.visit)
  const ids = { from: crossings[0]!.from.id, to: crossings[0]!.to.id }
  if (visits.every(({ isUnreached }) => isUnreached))
    return { ...ids, state: pickWorst(visits.map(({ stop }) => stop))! }
  if (crossings.some(({ to }) => findMismatchedMtu(to.visit, to.port) !== undefined))
    return { ...ids, state: 'warning' }
  const delivered = visits.filter(({ path }) => path.verdict === 'delivered')
  if (delivered.length > 0)
    return { ...ids, state: delivered.every(({ path }) => path.unverified) ? 'used' : 'delivered' }
  const isUnlocated = visits.every(({ path }) => getStopReason(path)!.facts.hostname === undefined)
  return { ...ids, state: isUnlocated ? 'unknown' : 'used' }
}

function collectTunnels(walks: readonly Visit[][]): GraphTunnel[] {
  const spans = walks.flatMap((walk) =>
    walk[0]!.path.tunnels.map((tunnel) => ({ ...tunnel, lastHop: tunnel.toHop ?? walk.length })),
  )
  return [...Map.groupBy(spans, ({ vni, fromHop }) => `${vni} ${fromHop}`).values()]
    .map((group): GraphTunnel => {
      const closed = group.filter(({ toHop }) => toHop !== null)
      return {
        vni: group[0]!.vni,
        fromVteps: listDistinct(group.flatMap(({ fromVtep }) => fromVtep ?? [])),
        toVteps: listDistinct(group.map(({ toVtep }) => toVtep)),
        fromStage: group[0]!.fromHop - 1,
        toStage: Math.max(...(closed.length > 0 ? closed : group).map(({ lastHop }) => lastHop)) - 1,
        isOpen: closed.length === 0,
      }
    })
    .sort((a, b) => a.fromStage - b.fromStage)
}

/** Counts the stages of the graph without building it. A path may add one beyond its last hop. */
export const countStages = ({ paths }: OneWayTrace) =>
  Math.max(0, ...paths.map(({ hops }) => hops.length + Number(hops.at(-1)!.outPort !== null)))
