/** Recognizes a second fault on paths that an older alert already reports as lost. */

import { isInSubnet } from '../base/text/net/ip.ts'
import { formatScope, type LostPairs } from '../protocol/alerts/diagnosis.ts'
import { ONSET_MS, STABLE_MS } from '../protocol/alerts/timing.ts'
import type { AlertTable } from './alert-table.ts'
import type { ConditionTable } from './condition-table.ts'
import { findUserLoss } from './impact.ts'
import type { LagContext } from './lagging-views.ts'
import type { NetworkGraph } from './network-graph.ts'
import { listObjects } from './relations.ts'
import { getDiagnosis, isOpen, type TrackedCondition } from './tracked-condition.ts'

/**
 * leaf03 is cut off, and has paged. A discard route for it now repeats that loss, and so is not CRITICAL,
 * until leaf03 is repaired or its alert is accepted.
 * @param paged the members of the paging alerts before this step, because a fault that comes first on a path
 * takes it over
 */
export function markRepeats(
  conditions: ConditionTable,
  alerts: AlertTable,
  paged: readonly TrackedCondition[],
  { now, graph }: LagContext,
): void {
  const members = conditions.list()
  const lasting = new Set(
    members
      .filter(({ isOriginal, clearedAt = now }) => isOriginal && now - clearedAt < STABLE_MS)
      .filter(({ alertId }) => !alerts.isPageWithheld(alertId))
      .flatMap(({ condition }) => listObjects(condition)),
  )
  for (const member of members.filter(isOpen)) {
    const isNew = member.detectedAt === now && lasting.size > 0
    const repeats = isNew ? findEarlierFaults(member, paged, graph) : member.repeats
    if (!repeats) continue
    const { repeats: _, ...plain } = member
    conditions.put(repeats.every((name) => lasting.has(name)) ? { ...plain, repeats } : plain)
  }
}

/** Returns the failed objects that had lost every path of a new member before it began, if there are such. */
function findEarlierFaults(
  member: TrackedCondition,
  paged: readonly TrackedCondition[],
  graph: NetworkGraph,
): string[] | undefined {
  const lostNow = listLostPairs({ ...member, isOriginal: true }, graph)
  if (lostNow.length === 0) return undefined
  const { prefix } = getDiagnosis(member.condition).loss!
  // A host may have an address in both of two prefixes.
  const mayCover = ({ condition: { diagnosis } }: TrackedCondition) => {
    const outer = diagnosis?.loss?.prefix
    return outer === undefined || (prefix !== undefined && isInSubnet(outer, prefix))
  }
  const earlier = paged
    .filter(mayCover)
    .filter((other) => member.detectedAt - other.detectedAt > ONSET_MS)
    .flatMap((other) =>
      listLostRoundTrips({ ...other, isOriginal: true }, graph).map((lost) => ({ ...lost, other })),
    )
  const covering = new Set<TrackedCondition>()
  for (const { from, to, scope } of lostNow)
    for (const target of to) {
      const related = earlier.filter((lost) => lost.scope === scope && lost.to.includes(target))
      const senders = new Set(related.flatMap((lost) => lost.from))
      if (from.some((source) => source !== target && !senders.has(source))) return undefined
      for (const { other } of related) covering.add(other)
    }
  const objects = [...covering].flatMap(({ causes, condition }) => causes ?? listObjects(condition))
  return objects.length > 0 ? [...new Set(objects)] : undefined
}

function listLostPairs(member: TrackedCondition, graph: NetworkGraph): readonly LostPairs[] {
  const { loss } = getDiagnosis(member.condition)
  const path = member.condition.examplePath
  if (!loss || !path) return []
  const scope = formatScope(path.to, path.vrf)
  if (loss.prefix === undefined) return (loss.parts ?? [loss]).map((part) => ({ scope, ...part }))
  // A router has an address in many subnets, so the hosts of a prefix stand for it, or else it does itself.
  const hosts = (loss.receivers ?? []).filter((name) => name !== loss.prefix && !loss.to.includes(name))
  const { from } = findUserLoss(member, graph) ?? loss
  return [{ from, to: hosts.length > 0 ? hosts : [loss.prefix], scope }]
}

function listLostRoundTrips(member: TrackedCondition, graph: NetworkGraph): readonly LostPairs[] {
  const { loss, isFilter, hasPorts } = getDiagnosis(member.condition)
  // A filter may drop only pings, or only one direction. With `victims`, the lists have pairs that work.
  if (!findUserLoss(member, graph) || isFilter || hasPorts || (loss!.victims && !loss!.parts)) return []
  return listLostPairs(member, graph).flatMap((part) => [part, { ...part, from: part.to, to: part.from }])
}
