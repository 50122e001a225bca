import type { EvaluationContext } from '../../network/evaluate/context.ts'
import type { AgentlessNetwork } from '../../network/expectations/agentless-endpoints.ts'
import type { Baseline, Loss } from '../../network/expectations/baseline.ts'
import type { BaselineSource } from '../../network/expectations/baseline-keys.ts'
import type { Observations } from '../../network/expectations/baseline-learner.ts'
import { SetAlgebra } from '../../network/expectations/set-algebra.ts'
import { isHandedOver } from '../../network/forwarding/gaps.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { getFact, getTraits, isFilterDrop } from '../../network/forwarding/stop-traits.ts'
import type { FlowStop } from '../../network/graph/elements.ts'
import type { NetworkPaths } from '../../network/graph/path-model.ts'
import { SourceSet } from '../../network/graph/source-set.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import type { CulpritTally } from './culprits.ts'
import { type FailedFlow, listLosses, type PairMemory } from './failed-pairs.ts'
import type { PairTarget, PairTrip } from './pair-groups.ts'
import { isGap } from './stop-diagnosis.ts'

/** True if a node asks for the MAC address of a destination that is not on that link. */
const isUnresolved = (stop: PathStop, ip: string): boolean =>
  stop.reason.code === 'no-neighbor' && getFact(stop, 'ip') === ip

/** What the checks of all kinds of pairs share. */
export interface PairContext extends NetworkPaths {
  readonly snapshot: NetworkState
  readonly baseline: Baseline
  readonly tally: CulpritTally
  readonly agentless: AgentlessNetwork
  readonly evaluation: EvaluationContext
  /** If set, it receives what works. */
  readonly observations?: Observations | undefined
  /** If set, it receives the dropped pairs that are no failure. */
  readonly neverWorked?: CulpritTally | undefined
  /** If set, it receives the pairs of the baseline that the first rules of an upgraded agent drop. */
  readonly mislearned?: Loss[] | undefined
  /** Called for a pair that is left out, because its replies are the requests of one that is reported. */
  readonly onMirroredLoss?: ((reported: Loss, mirrored: Loss) => void) | undefined
  /** Adds to `observations` that some sources reach a target. */
  observe(target: PairTarget, working: ReadonlySet<BaselineSource>): void
  /** Returns false, which makes the result incomplete, once the check has used up its time. */
  hasTime(): boolean
}

/** Returns `PairContext.observe`. */
export function createObserver(observations: Observations | undefined): PairContext['observe'] {
  const sets = new SetAlgebra()
  return ({ key, ip, owners, agentless }, working) => {
    const known = observations?.get(key)
    if (known)
      return observations!.set(key, { ...known, working: sets.apply('union', known.working, working) })
    const place = agentless
      ? { attachment: agentless.attachment, isAbsent: agentless.isAbsent ?? false }
      : key.kind === 'host' && { address: ip }
    return observations?.set(key, { working, findOrigins: () => agentless?.origins ?? owners, ...place })
  }
}

/** The sources of a round trip that stop in one way. */
interface PairFailure {
  readonly end: FlowStop
  readonly members: SourceSet
  /** The sources that fail even if they have never worked. */
  readonly required: SourceSet
  readonly memory: PairMemory | undefined
  readonly isReply?: true | undefined
}

/**
 * Reports the pairs that must work: those that are required, and those in the baseline.
 * @returns the reported sources
 */
export function reportPairs(
  context: PairContext,
  { expectation, targets }: PairTrip,
  { end, members, required, memory, isReply }: PairFailure,
): SourceSet {
  const { snapshot } = context
  const { list } = expectation.from
  // A gap is named by its address, and a polled device's verdict depends on that.
  const isReportedOnce = snapshot.polledHostnames.length === 0 && !isGap(end.stop, snapshot)
  const reported = new SourceSet()
  for (const [first, ...others] of isReportedOnce ? [targets] : targets.map((target) => [target])) {
    const flow = {
      end,
      destination: first!.end,
      peers: others.map(({ end: destination, key }) => ({ destination, key })),
      sources: list.items,
      members,
      ...(isReply && { isReply }),
    }
    reported.addAll(evaluateFlow(context, flow, required, memory && { ...memory, key: first!.key }))
  }
  return reported
}

function evaluateFlow(
  { snapshot, baseline, tally, neverWorked, mislearned }: PairContext,
  flow: FailedFlow,
  offered: SourceSet,
  memory?: PairMemory,
): SourceSet {
  const { hostname, stop } = flow.end
  const isAcrossGap = isHandedOver(stop)
  // What has worked on both sides of a gap is checked as a learned pair, and stated as not verified.
  const required = stop.isLinkGap
    ? new SourceSet()
    : isAcrossGap && memory
      ? offered.subtract(memory.names.toSources(baseline.getQualified(memory.key, 'gap')))
      : offered
  const isRevealed =
    isFilterDrop(stop) && baseline.oldAgents.has(hostname) && snapshot.provides([rulesetTable], hostname)
  const wrong = memory && isRevealed ? flow.members.intersect(memory.remembered) : undefined
  if (memory && wrong?.size)
    mislearned?.push(...listLosses({ ...flow, memory: { ...memory, remembered: wrong } }))
  // A pair that a limit has kept from being followed may be one that must work.
  const expected = getTraits(stop).isCutShort ? flow.members : memory?.remembered
  const members = flow.members.intersect(required)
  if (expected && !isRevealed) members.addAll(flow.members.intersect(expected))
  const remembered = members.findFirst(required) === undefined ? members : members.subtract(required)
  const isLoss = memory !== undefined && remembered.findFirst() !== undefined
  const verified = memory && members.restrictTo(memory.remembered)
  // Such a path has had a way there, and now ends at a next hop that does not exist.
  const isDead =
    verified?.size &&
    (flow.isReply || isUnresolved(stop, flow.destination.ip)) &&
    stop.reason.code === 'no-neighbor'
  const end = isDead ? { hostname, stop: { ...stop, verdict: 'dropped' as const } } : flow.end
  tally.add({ ...flow, end, members, verified, ...(isLoss && { memory: { ...memory, remembered } }) })
  if (memory && stop.verdict === 'dropped')
    neverWorked?.add({ ...flow, members: flow.members.subtract(members) })
  return members
}
