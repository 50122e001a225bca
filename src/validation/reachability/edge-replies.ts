import { isHandedOver } from '../../network/forwarding/gaps.ts'
import type { FlowEnd, FlowStop } from '../../network/graph/elements.ts'
import { getEndpointName } from '../../network/graph/endpoints.ts'
import { crossGap, type EndedSources } from '../../network/graph/gap-crossing.ts'
import { mayTrackRequest } from '../../network/graph/round-trip.ts'
import type { SourceSet } from '../../network/graph/source-set.ts'
import type { PairContext } from './pair-context.ts'
import type { PairEnd, PairGroup, Requests } from './pair-groups.ts'

/** The sources to which the replies from one place stop in one way. */
export interface UnansweredRequests {
  readonly requests: Requests
  readonly replier: PairEnd
  readonly end: FlowStop
  readonly sources: SourceSet
}

/** Follows the replies to the requests that arrive, and adds the sources to `gapped` if they cross a gap. */
export function listUnanswered(
  context: PairContext,
  from: PairGroup,
  to: PairGroup,
  all: readonly Requests[],
): UnansweredRequests[] {
  const { solver } = to
  const repliers = new Map(
    all.flatMap((requests) =>
      requests.target.repliers.map(
        (i) => [i, { requests, arrived: listArrived(requests, to.ends[i]!, from) }] as const,
      ),
    ),
  )
  const reached = repliers
    .entries()
    .reduce((set, [i, { arrived }]) => (arrived.isEmpty ? set : set.add(i)), solver.createSet())
  const unanswered = new Map<string, UnansweredRequests>()
  for (const [source, only] of listRepliers(to, repliers).entries()) {
    if (!only || !context.hasTime()) continue
    const sender = from.ends[source]!
    const graph = context.graphs.getGraph(sender.ip)
    /** Between a subnet's hosts, no router sees the reply. */
    const listAsked = (some: SourceSet) =>
      some
        .intersect(reached)
        .subtract(solver.listOwn(getEndpointName(sender)))
        .list()
        .filter(
          (i) =>
            repliers.get(i)!.arrived.has(source) &&
            !(to.ends[i]!.name && sender.subnet && to.ends[i]!.subnet === sender.subnet),
        )
    const ends = [...solver.solveReplies(graph, only).ends].flatMap(([end, some]): EndedSources[] => {
      if (!isHandedOver(end.stop) && !end.stop?.isLinkGap) return [[end, some]]
      const asked = listAsked(some)
      for (const i of asked) repliers.get(i)!.requests.gapped.add(source)
      return asked.length > 0 && end.stop!.exit
        ? crossGap(context, solver, graph, [end, some], solver.replyKind)
        : []
    })
    for (const [{ hostname, stop, needsRequest }, some] of ends)
      for (const i of stop && !stop.exit?.isHost && !stop.isLinkGap ? listAsked(some) : []) {
        const { requests } = repliers.get(i)!
        if (needsRequest && mayTrackRequest(from.solver, requests.graph, requests.outcome, hostname, source))
          continue
        const id = `${i} ${stop!.reason.sentence}`
        if (!unanswered.has(id))
          unanswered.set(id, {
            requests,
            replier: to.ends[i]!,
            end: { hostname, stop: stop! },
            sources: from.solver.createSet(),
          })
        unanswered.get(id)!.sources.add(source)
      }
  }
  return [...unanswered.values()]
}

/** Of several exits, the one that a request leaves by gets its reply. */
function listArrived(
  { target, arrivals }: Requests,
  { hostname, ingress }: PairEnd,
  from: PairGroup,
): SourceSet {
  const isOwn = ({ stop }: FlowEnd) =>
    target.agentless?.isAttached !== false ||
    (stop?.exit?.hostname === hostname && stop.exit.interface === ingress)
  return arrivals.reduce(
    (set, [end, sources]) => (isOwn(end) ? set.addAll(sources) : set),
    from.solver.createSet(),
  )
}

/** By source. Only the exits depend on the paths, so that a fault leaves most kept results as they are. */
function listRepliers(
  { solver }: PairGroup,
  repliers: ReadonlyMap<number, { readonly requests: Requests; readonly arrived: SourceSet }>,
): (SourceSet | undefined)[] {
  const asking = [...repliers].map(([index, { requests, arrived }]) => ({
    index,
    sources: requests.target.agentless?.isAttached === false ? arrived : requests.attempted,
  }))
  const bySource: (SourceSet | undefined)[] = []
  for (const same of Map.groupBy(asking, ({ sources }) => sources.key).values()) {
    const some = same.reduce((set, { index }) => set.add(index), solver.createSet())
    for (const source of same[0]!.sources.list())
      bySource[source] = bySource[source]?.clone().addAll(some) ?? some
  }
  return bySource
}
