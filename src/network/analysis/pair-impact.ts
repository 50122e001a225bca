import { getIpVersion } from '../forwarding/packet.ts'
import { type FlowEndpoint, getEndpointName } from '../graph/endpoints.ts'
import type { PacketKind } from '../graph/filter-guards.ts'
import { type FlowSolver, PING } from '../graph/flow-solver.ts'
import type { ForwardingGraph } from '../graph/forwarding-graph.ts'
import { SourceSet } from '../graph/source-set.ts'
import type { HostGroup } from './agentless-impact.ts'
import { OUTSIDE } from './cabling-islands.ts'
import { FATE, isDoubtful } from './failed-graph.ts'
import type { ImpactFinding, PairResult } from './failure.ts'
import type { ImpactContext } from './impact-context.ts'

export const OUTCOMES = {
  'no-cabling': { result: 'cut', reason: 'no cabling is left' },
  'no-path': { result: 'cut', reason: 'no forwarding path is left' },
  'no-next-hop': { result: 'reconvergence', reason: 'no installed path is left' },
  withdrawal: { result: 'reconvergence', reason: 'some flows are lost until the failed path is withdrawn' },
  'doubtful-path': { result: 'unknown', reason: 'the remaining path drops packets, or cannot be traced' },
} as const
export type PairCode = keyof typeof OUTCOMES

/** What a failure does to the packets of one source. The first three bits are those of `FATE`, for now. */
export const CHANGE = { lost: 8, avoided: 16, doubtful: 32, cut: 64, translated: 128 } as const
export const SAFE = FATE.delivered | CHANGE.avoided
const MAY_ARRIVE = FATE.delivered | FATE.unknown

export type PairListener = (source: FlowEndpoint, destination: FlowEndpoint, result: PairResult) => void

export interface PairImpact {
  readonly counts: Readonly<Record<PairResult, number>>
  readonly findings: readonly ImpactFinding[]
  /** The destinations that the findings cover. */
  readonly reportedIps: ReadonlySet<string>
}

export interface PairSide {
  readonly endpoint: FlowEndpoint
  /** Its position among the solver's sources. */
  readonly index: number
  readonly isFailed: boolean
  /** Set for hosts without an agent. */
  readonly group: HostGroup | undefined
  /** The changes for the requests and the replies to it, by source. */
  requests: Uint8Array
  replies: Uint8Array
}

interface End extends PairSide {
  /** By source: 1 if its replies to that source are anything but `SAFE`. */
  hasOddReply?: Uint8Array
  /** The number of its pairs that do not survive. */
  losses: number
}

/** Lists the endpoints that the failure is assessed from. The management network is left out. */
export function listAssessedEndpoints(
  { endpoints, ports, ownIps, hostGroups }: ImpactContext,
  version: 4 | 6,
): FlowEndpoint[] {
  const hosts = endpoints.hosts.filter((host) => !ports.find(host)[0]?.isManagement)
  const agentless = hostGroups.flatMap(({ endpoint }) => endpoint ?? [])
  return [...endpoints.routers, ...hosts, ...agentless].filter(
    ({ ip }) => getIpVersion(ip) === version && !ownIps.has(ip),
  )
}

/** Assesses the round trips among loopbacks, VTEPs and hosts that work now. */
export function* assessPairs(context: ImpactContext, onPair?: PairListener): Generator<void, PairImpact> {
  const counts = { cut: 0, reconvergence: 0, unknown: 0, survives: 0 }
  const losses: { readonly to: End; readonly code: PairCode; readonly sources: End[] }[] = []
  for (const version of [4, 6] as const) {
    const { sources, destinations, hostIds } = yield* solveEnds(context, version)
    const indexes = sources.map(({ index }) => index)
    for (const owners of destinations) {
      const to = owners[0]!
      const byCode = new Map<PairCode, End[]>()
      const isPlain = owners.length === 1 && !to.isFailed && !to.group?.isDetached && !onPair
      for (let i = 0; i < sources.length; i++) {
        const index = indexes[i]!
        // Nearly all pairs end here, without a look at their objects.
        if (
          isPlain &&
          to.requests[index] === SAFE &&
          !to.hasOddReply?.[index] &&
          hostIds[index] !== hostIds[to.index]
        ) {
          counts.survives++
          continue
        }
        const from = sources[i]!
        const code = assessPair(context, from, owners)
        if (code === undefined) continue
        onPair?.(from.endpoint, to.endpoint, code === 'survives' ? code : OUTCOMES[code].result)
        if (code === 'survives') {
          counts.survives++
          continue
        }
        counts[OUTCOMES[code].result]++
        from.losses++
        to.losses++
        ;(byCode.get(code) ?? byCode.set(code, []).get(code)!).push(from)
      }
      for (const [code, lost] of byCode) losses.push({ to, code, sources: lost })
      yield
    }
  }
  const findings = [...Map.groupBy(losses, ({ code }) => code)].map(([code, group]): ImpactFinding => {
    // The end on the smaller island, or else the one that loses more, is the one behind the failure.
    const measure = ({ endpoint, group }: End) =>
      code === 'no-cabling' && !group?.isDetached ? context.findIsland(endpoint.hostname).size : 0
    const choose = (a: End, b: End) => ((measure(b) - measure(a) || a.losses - b.losses) > 0 ? a : b)
    const behind = new Set<End>()
    for (const { to, sources } of group) for (const from of sources) behind.add(choose(from, to))
    const nodes = new Set(behind.values().flatMap((end) => end.group?.names ?? [end.endpoint.hostname]))
    const pairs = group.reduce((sum, { sources }) => sum + sources.length, 0)
    const { to, sources } = group.at(-1)!
    const example = `${getEndpointName(sources.at(-1)!.endpoint)} to ${to.endpoint.ip}`
    return { ...OUTCOMES[code], code, nodes: [...nodes], pairs, example }
  })
  return { counts, findings, reportedIps: new Set(losses.map(({ to }) => to.endpoint.ip)) }
}

/** Returns undefined for a pair that does not work now. */
export function assessPair(
  { findIsland, mayReroute }: ImpactContext,
  from: Pick<PairSide, 'endpoint' | 'index' | 'replies'>,
  owners: readonly PairSide[],
): PairCode | 'survives' | undefined {
  const request = owners[0]!.requests[from.index]!
  if (!(request & MAY_ARRIVE)) return undefined
  let reply = 0
  let failedReply = 0
  let isReplyCut = true
  for (const { endpoint, index, isFailed } of owners) {
    if (getEndpointName(endpoint) === getEndpointName(from.endpoint)) return undefined
    if (isFailed) failedReply |= from.replies[index]!
    else reply |= from.replies[index]!
    isReplyCut &&= isFailed || (from.replies[index]! & CHANGE.cut) !== 0
  }
  // The other owners of an anycast address may have no return path.
  if (failedReply & FATE.delivered && (reply & FATE.dropped || !(reply & FATE.delivered)))
    reply |= FATE.delivered | CHANGE.doubtful
  // After NAT, the reply goes to another address. The routes to that are assessed on their own.
  if (!(reply & MAY_ARRIVE) && request & CHANGE.translated) reply = FATE.unknown | CHANGE.avoided
  if (!(reply & MAY_ARRIVE)) return undefined
  if (owners[0]!.group?.isDetached) return 'no-cabling'
  const both = request | reply
  if (both & CHANGE.lost) {
    const island = findIsland(from.endpoint.hostname)
    // A path that leaves the monitored network may end at another owner of the address.
    if (!(request & FATE.unknown) && !owners.some(({ endpoint }) => island.has(endpoint.hostname)))
      return 'no-cabling'
    const mayEndOutside = !(request & FATE.delivered) && mayReroute(from.endpoint.hostname, OUTSIDE)
    const isSevered = !mayEndOutside && !(request & reply & CHANGE.avoided)
    if (isSevered && !owners.some(({ endpoint }) => mayReroute(from.endpoint.hostname, endpoint.hostname)))
      return 'no-path'
  }
  if (request & CHANGE.cut || (isReplyCut && reply & CHANGE.cut)) return 'no-path'
  if (both & CHANGE.lost) return request & reply & CHANGE.avoided ? 'withdrawal' : 'no-next-hop'
  if (both & CHANGE.doubtful) return 'doubtful-path'
  return request & reply & FATE.delivered ? 'survives' : undefined
}

function* solveEnds(
  context: ImpactContext,
  version: 4 | 6,
): Generator<void, { sources: End[]; destinations: End[][]; hostIds: number[] }> {
  const { graphs, failure } = context
  const solver = graphs.getSolver(listAssessedEndpoints(context, version), version)
  const [none, all] = [new Uint8Array(), SourceSet.of(solver.sources, () => true)]
  const groups = new Map(context.hostGroups.map((group) => [group.endpoint?.name, group]))
  const ends = solver.sources.map((endpoint, index): End => {
    const isFailed = failure.nodes.has(endpoint.hostname)
    const group = endpoint.name === undefined ? undefined : groups.get(endpoint.name)
    return { endpoint, index, isFailed, group, requests: none, replies: none, losses: 0 }
  })
  const destinations = [...Map.groupBy(ends, ({ endpoint }) => endpoint.ip).values()]
  for (const owners of destinations) {
    const graph = graphs.getGraph(owners[0]!.endpoint.ip)
    const routed = solver.selectRouted(graph, owners[0]!.endpoint.vrf)
    const requests = listChanges(context, solver, graph, PING, routed)
    const replies =
      solver.replyKind === PING ? requests : listChanges(context, solver, graph, solver.replyKind, routed)
    if (routed) all.subtract(routed).mark(replies, FATE.dropped)
    for (const owner of owners) Object.assign(owner, { requests, replies })
    for (let i = 0; i < replies.length; i++) {
      if (replies[i] === SAFE) continue
      const replier = ends[i]!
      replier.hasOddReply ??= new Uint8Array(ends.length)
      for (const { index } of owners) replier.hasOddReply[index] = 1
    }
    yield
  }
  const secondary = new Set<FlowEndpoint>(
    context.endpoints.routers.filter(({ isPrimary, vnis }) => !isPrimary && vnis.length === 0),
  )
  const names = new Set(secondary.values().map(({ hostname, ip }) => `${hostname} ${ip}`))
  const sources = ends.filter(
    ({ endpoint, isFailed, group }) =>
      !isFailed && !group?.isDetached && !names.has(`${endpoint.hostname} ${endpoint.ip}`),
  )
  const ids = new Map(ends.map(({ endpoint, index }) => [getEndpointName(endpoint), index]))
  return { sources, destinations, hostIds: ends.map(({ endpoint }) => ids.get(getEndpointName(endpoint))!) }
}

/** Returns the bits of `CHANGE` for each source of a solver. */
export function listChanges(
  { failed }: ImpactContext,
  solver: FlowSolver,
  graph: ForwardingGraph,
  kind: PacketKind,
  only?: SourceSet,
): Uint8Array {
  const { length } = solver.sources
  const toFates = (solved: ForwardingGraph) => {
    const fates = new Uint8Array(length)
    for (const [end, sources] of solver.solve(solved, only, kind).ends) {
      const fate = failed.resolveFate(end, graph.destination.ip) | (end.isTranslated ? CHANGE.translated : 0)
      // Whether the node would see the request is not known.
      sources.mark(fates, end.needsRequest ? 0 : fate)
    }
    return fates
  }
  const [before, changes] = [toFates(graph), toFates(failed.apply(graph))]
  for (let i = 0; i < length; i++) changes[i] = toChange(before[i]!, changes[i]!)
  return changes
}

function toChange(before: number, after: number): number {
  const isLost = (after & (FATE.lost | FATE.stranded)) !== 0
  // Routing may find a way around what is lost, but it would choose the installed one that drops.
  const mayRecover = after & FATE.lost && !(after & FATE.dropped)
  const isDead = before & FATE.delivered && !(after & (MAY_ARRIVE | FATE.doubtful)) && !mayRecover
  // The flows that reach a stranded node stay lost, even if others take another path.
  const isCut = isDead || (before & MAY_ARRIVE && after & FATE.stranded)
  return (
    before |
    (isLost ? CHANGE.lost : 0) |
    (after & FATE.delivered ? CHANGE.avoided : 0) |
    (isDoubtful(before, after) ? CHANGE.doubtful : 0) |
    (isCut ? CHANGE.cut : 0)
  )
}
