/**
 * Evaluates the same round trips with and without a failure, and compares them.
 *
 * Example: 10.1.1.0/24 reaches 10.1.2.7 over spine01 and spine02. Without the cable from spine01 to leaf02,
 * one path of each request is lost and the other arrives. That is one change for all 30 sources.
 */
import type { Steps } from '../../base/steps.ts'
import type { PathExpectation, PathVerdict, RoundTrip, Target } from '../evaluate/expectation.ts'
import { evaluateInSteps } from '../evaluate/round-trip.ts'
import { partition, SourceSet } from '../graph/source-set.ts'
import { FATE, isDoubtful } from './failed-graph.ts'
import type { ImpactContext } from './impact-context.ts'

/** What a failure does to the packets of one source. The first three bits are those of `FATE` without it. */
export const CHANGE = { lost: 8, avoided: 16, doubtful: 32, cut: 64, translated: 128 } as const
export const SAFE = FATE.delivered | CHANGE.avoided
export const MAY_ARRIVE = FATE.delivered | FATE.unknown

/** Sources whose round trips to a target change alike, with the bits of `CHANGE`. */
export interface TripChange {
  readonly sources: SourceSet
  readonly request: number
  /** In the order of the target's repliers. */
  readonly replies: readonly number[]
}

type Trip = RoundTrip<PathExpectation>

/** The sources that have a path with each fate. */
type SourcesByFate = ReadonlyMap<number, SourceSet>

/** @param expectations must be `isCompared`, and share no target */
export function* compareRoundTrips(
  context: ImpactContext,
  expectations: readonly PathExpectation[],
): Steps<ReadonlyMap<Target, readonly TripChange[]>> {
  const before = new Map<Target, Trip>()
  for (const trip of yield* evaluateInSteps(context.evaluation, expectations))
    for (const target of trip.targets) before.set(target, trip)
  const changes = new Map<Target, readonly TripChange[]>()
  for (const after of yield* evaluateInSteps(context.failed.evaluation, expectations)) {
    for (const target of after.targets)
      changes.set(target, compare(context, target, before.get(target)!, after))
    yield
  }
  return changes
}

function compare(context: ImpactContext, target: Target, before: Trip, after: Trip): TripChange[] {
  const { answered = before.expectation.sources } = before.expectation
  const now = listFates(context, target, before)
  const then = listFates(context, target, after)
  const sets = [...now, ...then].flatMap((byFate) => [...byFate.values()])
  return partition(sets.map((set) => set.restrictTo(answered))).map((sources) => {
    const first = sources.findFirst()!
    const request = toChange(findFate(now[0]!, first), findFate(then[0]!, first))
    // A reply that is not listed arrives.
    const findReply = (fates: readonly SourcesByFate[], i: number) =>
      findFate(fates[i + 1]!, first) || FATE.delivered
    const replies = target.repliers.map((_, i) => toChange(findReply(now, i), findReply(then, i)))
    return { sources, request, replies }
  })
}

/** Returns those of the requests, and then those of each replier's replies. */
function listFates({ failed }: ImpactContext, target: Target, trip: Trip): SourcesByFate[] {
  const { endpoints } = trip.expectation.senders
  const fates = Array.from({ length: 1 + target.repliers.length }, () => new Map<number, SourceSet>())
  const add = (position: number, { end, sources }: Pick<PathVerdict, 'end' | 'sources'>, ip: string) => {
    // Whether the node would see the request is not known.
    if (end.needsRequest) return
    const fate = failed.resolveFate(end, ip) | (end.isTranslated ? CHANGE.translated : 0)
    const byFate = fates[position]!
    byFate.set(fate, byFate.get(fate)?.addAll(sources) ?? sources.clone())
  }
  for (const request of trip.requests) add(0, request, target.ip)
  for (const { replier, end, sources } of trip.replies) {
    if (end.mark !== FATE.stranded) add(1 + replier, { end, sources }, target.ip)
    // A stranded node may have a spare route to some of the sources.
    else
      for (const i of sources.list())
        add(1 + replier, { end, sources: new SourceSet().add(i) }, endpoints[i]!.ip)
  }
  return fates
}

function findFate(byFate: SourcesByFate, source: number): number {
  let united = 0
  for (const [fate, sources] of byFate) if (sources.has(source)) united |= fate
  return united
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
