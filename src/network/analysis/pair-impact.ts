/** Decides what a failure means for each pair whose round trip works now. */
import type { Steps } from '../../base/steps.ts'
import type { FlowEndpoint } from '../graph/endpoints.ts'
import { OUTSIDE } from './cabling-islands.ts'
import { FATE } from './failed-graph.ts'
import type { PairResult } from './failure.ts'
import type { ImpactContext } from './impact-context.ts'
import type { ImpactExpectation, ImpactTarget } from './impact-expectations.ts'
import { CHANGE, compareRoundTrips, MAY_ARRIVE, SAFE, type TripChange } from './trip-changes.ts'

export const OUTCOMES = {
  'no-cabling': { result: 'cut', reason: 'no cabling is left' },
  'no-path': { result: 'cut', reason: 'no forwarding path is left' },
  'no-next-hop': { result: 'reconvergence', reason: 'no installed path is left' },
  withdrawal: {
    result: 'reconvergence',
    reason: 'part of the traffic is lost until the failed path is withdrawn',
  },
  'doubtful-path': { result: 'unknown', reason: 'the remaining path drops packets, or cannot be traced' },
} as const
export type PairCode = keyof typeof OUTCOMES

export type PairListener = (source: FlowEndpoint, destination: FlowEndpoint, result: PairResult) => void

/** The sources that lose one target for one reason. */
export interface LostPairs {
  readonly target: ImpactTarget
  readonly code: PairCode
  readonly sources: readonly FlowEndpoint[]
}

export interface PairAssessment {
  readonly survivors: number
  readonly losses: readonly LostPairs[]
}

export function* assessPairs(
  context: ImpactContext,
  expectations: readonly ImpactExpectation[],
  onPair?: PairListener,
): Steps<PairAssessment> {
  const changes = yield* compareRoundTrips(context, expectations)
  const losses: LostPairs[] = []
  let survivors = 0
  for (const expectation of expectations)
    for (const target of expectation.targets) {
      const assessed = assessTarget(context, expectation, target, changes.get(target)!, onPair)
      survivors += assessed.survivors
      losses.push(...assessed.losses)
      yield
    }
  return { survivors, losses }
}

function assessTarget(
  context: ImpactContext,
  { senders, detached }: ImpactExpectation,
  target: ImpactTarget,
  changes: readonly TripChange[],
  onPair: PairListener | undefined,
): PairAssessment {
  const { ends, owners, isDetached } = target
  const isIntact = !isDetached && !ends.some(({ hostname }) => context.failure.nodes.has(hostname))
  const mayCount = isIntact && !onPair && detached?.isEmpty !== false
  const pairs: (readonly [source: number, change: TripChange])[] = []
  let survivors = 0
  for (const change of changes) {
    const sources = senders.list.withoutOwn(change.sources, owners)
    const isSafe = change.request === SAFE && change.replies.every((reply) => reply === SAFE)
    // Nearly all pairs end here, without a look at each.
    if (mayCount && isSafe) survivors += sources.size
    else for (const index of sources.list()) pairs.push([index, change])
  }
  const lost = new Map<PairCode, FlowEndpoint[]>()
  for (const [index, change] of pairs.sort(([a], [b]) => a - b)) {
    const source = senders.endpoints[index]!
    const code = assessPair(context, source, target, change, isDetached || detached?.has(index) === true)
    if (code === undefined) continue
    onPair?.(source, ends[0]!, code === 'survives' ? code : OUTCOMES[code].result)
    if (code === 'survives') survivors++
    else if (lost.has(code)) lost.get(code)!.push(source)
    else lost.set(code, [source])
  }
  return { survivors, losses: [...lost].map(([code, sources]) => ({ target, code, sources })) }
}

/**
 * Returns undefined for a pair that does not work now.
 * @param isDetached true if one of its ends loses all its ports
 */
function assessPair(
  context: ImpactContext,
  { hostname }: FlowEndpoint,
  { ends }: ImpactTarget,
  change: TripChange,
  isDetached: boolean,
): PairCode | 'survives' | undefined {
  const { findIsland, mayReroute } = context
  const { request } = change
  if (!(request & MAY_ARRIVE)) return undefined
  const reply = uniteReplies(context, ends, change)
  if (!(reply & MAY_ARRIVE)) return undefined
  if (isDetached) return 'no-cabling'
  const both = request | reply
  if (both & FATE.unknown && isEnclosed(context, hostname, ends)) return 'no-cabling'
  if (both & CHANGE.lost) {
    const island = findIsland(hostname)
    // A path that leaves the monitored network may end at another owner of the address.
    if (!(request & FATE.unknown) && !ends.some((end) => island.has(end.hostname))) return 'no-cabling'
    const mayEndOutside = !(request & FATE.delivered) && mayReroute(hostname, OUTSIDE)
    const isSevered = !mayEndOutside && !(request & reply & CHANGE.avoided)
    if (isSevered && !ends.some((end) => mayReroute(hostname, end.hostname))) return 'no-path'
  }
  if (both & CHANGE.cut) return 'no-path'
  if (both & CHANGE.lost) return request & reply & CHANGE.avoided ? 'withdrawal' : 'no-next-hop'
  if (both & CHANGE.doubtful) return 'doubtful-path'
  return request & reply & FATE.delivered ? 'survives' : undefined
}

/**
 * True if the failure leaves a node no cable toward a target, and none out of the monitored network. That
 * also decides a path that cannot be traced, such as one over MPLS.
 */
function isEnclosed(
  { findIsland, mayReroute }: ImpactContext,
  hostname: string,
  ends: readonly FlowEndpoint[],
): boolean {
  const island = findIsland(hostname)
  return (
    !island.has(OUTSIDE) &&
    !ends.some((end) => island.has(end.hostname) || mayReroute(hostname, end.hostname))
  )
}

/** Sums up the replies of a target's owners that stay up. It is cut only if each of them is. */
function uniteReplies(
  { failure }: ImpactContext,
  ends: readonly FlowEndpoint[],
  { request, replies }: TripChange,
): number {
  if (replies.length === 0) return SAFE
  let reply = 0
  let failedReply = 0
  let isCut = true
  for (const [i, one] of replies.entries()) {
    const isFailed = failure.nodes.has(ends[i]!.hostname)
    if (isFailed) failedReply |= one
    else reply |= one
    isCut &&= isFailed || (one & CHANGE.cut) !== 0
  }
  // The other owners of an anycast address may have no return path.
  if (failedReply & FATE.delivered && (reply & FATE.dropped || !(reply & FATE.delivered)))
    reply |= FATE.delivered | CHANGE.doubtful
  // After NAT, the reply goes to another address. The routes to that are assessed on their own.
  if (!(reply & MAY_ARRIVE) && request & CHANGE.translated) return FATE.unknown | CHANGE.avoided
  return isCut ? reply : reply & ~CHANGE.cut
}
