import type { AgentlessNetwork } from '../../network/expectations/agentless-endpoints.ts'
import type { Baseline, Loss } from '../../network/expectations/baseline.ts'
import type { Observations } from '../../network/expectations/baseline-learner.ts'
import { isHandedOver } from '../../network/forwarding/gaps.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { getFact, isFilterDrop } from '../../network/forwarding/stop-traits.ts'
import type { NetworkPaths } from '../../network/graph/path-model.ts'
import type { SourceSet } from '../../network/graph/source-set.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { hasOldAgent } from '../engine/old-agents.ts'
import { type CulpritTally, type FailedFlow, listLosses, type PairMemory } from './culprits.ts'

/** True if a node asks for the MAC address of a destination that is not on that link. */
const isUnresolved = (stop: PathStop, ip: string): boolean =>
  stop.reason.code === 'no-neighbor' && getFact(stop, 'ip') === ip

/** What the checks of all kinds of pairs share. */
export interface PairContext extends NetworkPaths {
  readonly snapshot: NetworkState
  readonly baseline: Baseline
  readonly tally: CulpritTally
  readonly agentless: AgentlessNetwork
  /** The destinations to which some packets leave for a router without an agent. */
  readonly handedOver: Set<string>
  /** If set, it receives what works. */
  readonly observations?: Observations | undefined
  /** If set, it receives the dropped pairs that are no failure. */
  readonly neverWorked?: CulpritTally | undefined
  /** If set, it receives the pairs of the baseline that the first rules of an upgraded agent drop. */
  readonly mislearned?: Loss[] | undefined
  /** Called for a pair that is left out, because its replies are the requests of one that is reported. */
  readonly onMirroredLoss?: ((reported: Loss, mirrored: Loss) => void) | undefined
  /** Returns false, which makes the result incomplete, once the check has used up its time. */
  hasTime(): boolean
}

/**
 * Reports the pairs of a flow that must work: those that are required, and those in the baseline.
 * @returns the reported sources
 */
export function judgeFlow(
  { snapshot, baseline, tally, neverWorked, mislearned, handedOver }: PairContext,
  flow: FailedFlow,
  offered: SourceSet,
  memory?: PairMemory,
): SourceSet {
  const { hostname, stop } = flow.end
  const isGap = isHandedOver(stop) || stop.isLinkGap === true
  // What has worked on both sides of a gap is checked by `evaluateEdgePairs`, and stated as not verified.
  const required = stop.isLinkGap
    ? offered.subtract(offered)
    : isGap && memory
      ? offered.subtract(memory.names.toSources(baseline.getQualified(memory.key, 'gap')))
      : offered
  if (isGap) for (const { destination } of [flow, ...(flow.peers ?? [])]) handedOver.add(destination.ip)
  const isRevealed =
    isFilterDrop(stop) && baseline.oldAgents.has(hostname) && !hasOldAgent(snapshot, hostname)
  const wrong = memory && isRevealed ? flow.members.intersect(memory.remembered) : undefined
  if (memory && wrong?.size)
    mislearned?.push(...listLosses({ ...flow, memory: { ...memory, remembered: wrong } }))
  // A pair that a limit has kept from being followed may be one that must work.
  const expected = stop.reason.code === 'not-read' ? flow.members : memory?.remembered
  const members = flow.members.intersect(
    expected && !isRevealed ? expected.clone().addAll(required) : required,
  )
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
