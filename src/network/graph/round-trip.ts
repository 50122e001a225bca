import { rulesetTable } from '../../tables/l3/ruleset.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { L3Forwarder } from '../forwarding/l3-forwarding.ts'
import type { Packet, RoutingPoint, Transport } from '../forwarding/packet.ts'
import { getLastHop, startPath, type TracePath } from '../forwarding/path.ts'
import { toUnknown, untraceableReasons } from '../forwarding/path-outcomes.ts'
import { listReplies } from '../forwarding/replies.ts'
import type { FlowStop } from './elements.ts'
import type { FlowEndpoint } from './endpoints.ts'
import type { PacketKind } from './filter-guards.ts'
import type { FlowOutcome, FlowSolver } from './flow-solver.ts'
import type { ForwardingGraph } from './forwarding-graph.ts'
import type { SourceSet } from './source-set.ts'

/** Bounds the paths of a ping and its replies, which ECMP multiplies. */
const MAX_TRACE_STEPS = 20_000

export const traceSteps = (
  network: ForwardingView,
  { hostname, vrf, ingress }: RoutingPoint,
  packet: Packet,
): IteratorObject<TracePath | undefined> =>
  new L3Forwarder(network).route(vrf, packet, startPath(hostname), ingress).take(MAX_TRACE_STEPS + 1)

/** Returns an unknown end at a node whose rules cannot be read now. */
export function findUnreadRules(network: ForwardingView, hostname: string): FlowStop | undefined {
  const blocker = network.provides(rulesetTable, hostname) && network.findBlocker(hostname, rulesetTable)
  return blocker ? { hostname, stop: toUnknown(blocker) } : undefined
}

/** Returns a router on the way of a ping whose rules cannot be read now, so that it may translate it. */
export function findUnreadRouter(
  network: ForwardingView,
  source: FlowEndpoint,
  destination: string,
): FlowStop | undefined {
  return traceSteps(network, source, { source: source.ip, destination })
    .flatMap((path) => path?.hops ?? [])
    .map(({ hostname, outRouterIf }) =>
      outRouterIf === null ? undefined : findUnreadRules(network, hostname),
    )
    .find(Boolean)
}

/**
 * Traces a request, and returns where its reply stops: a drop if there is one, and `not-read` at the limit.
 * One that is not delivered has no reply.
 * @param isJudged selects the paths of the request whose replies are followed
 */
export function findReplyStop(
  network: ForwardingView,
  source: FlowEndpoint,
  target: FlowEndpoint,
  isJudged: (request: TracePath) => boolean = () => true,
  transport?: Transport,
): FlowStop | undefined {
  let steps = 0
  const trace = (start: RoutingPoint, packet: Packet): TracePath[] => {
    const all = [...traceSteps(network, start, packet)]
    steps += all.length
    return all.filter((path) => path !== undefined)
  }
  const requests = trace(source, { source: source.ip, destination: target.ip, transport })
  let unknown: FlowStop | undefined
  for (const { from = target.ip, to = source.ip, packet, paths } of listReplies(
    { transport },
    requests,
    source.ip,
  )) {
    if (steps > MAX_TRACE_STEPS || !paths.some(isJudged)) continue
    const { hostname, inVrf } = getLastHop(paths[0]!)
    const vrf = hostname === target.hostname ? target.vrf : (inVrf ?? 'default')
    // A target without an agent is not the last node.
    for (const path of trace(target.name === undefined ? { hostname, vrf } : target, {
      ...packet,
      source: from,
      destination: to,
    })) {
      if (path.end.verdict === 'delivered') continue
      const found = { hostname: getLastHop(path).hostname, stop: path.end }
      if (path.end.verdict === 'dropped') return found
      unknown ??= found
    }
  }
  if (steps <= MAX_TRACE_STEPS) return unknown
  const { hostname } = target
  return { hostname, stop: toUnknown(untraceableReasons.create('not-read', { hostname })) }
}

/** The sources whose requests cross each node with rules. */
const crossedNodes = new WeakMap<FlowOutcome, ReadonlyMap<string, SourceSet>>()

/**
 * True if the request of a source may pass a node's connection tracking.
 * @param outcome that of the requests in the graph
 */
export function mayTrackRequest(
  solver: FlowSolver,
  graph: ForwardingGraph,
  outcome: FlowOutcome,
  hostname: string,
  source: number,
  kind?: PacketKind,
): boolean {
  if (!crossedNodes.has(outcome)) {
    const byHost = new Map<string, SourceSet>()
    for (const [{ node }, { arrived }] of solver.explore(graph, undefined, kind).flow.crossings)
      byHost.set(node.hostname, byHost.get(node.hostname)?.addAll(arrived) ?? arrived)
    crossedNodes.set(outcome, byHost)
  }
  // A request that the model loses sight of may come back anywhere.
  const mayEndThere = outcome.ends
    .entries()
    .some(([end, sources]) => (end.stop || end.hostname === hostname) && sources.has(source))
  const isSender = solver.sources[source]!.hostname === hostname
  return isSender || mayEndThere || crossedNodes.get(outcome)!.get(hostname)?.has(source) === true
}
