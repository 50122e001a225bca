/** Sums up who lost whom in an alert, so that a failed trace or flow can be matched with it. */

import type { StoredAlert } from '../protocol/alerts/alert.ts'
import type { LostTraffic } from '../protocol/alerts/alert-losses.ts'
import { isMeasuredLoss, limitFlowNames, type TrafficLoss } from '../protocol/alerts/diagnosis.ts'
import { memoizeByMembers } from './member-cache.ts'
import { getDiagnosis, isOpen, type TrackedCondition } from './tracked-condition.ts'

/** One host that is cut off has lost every other node, and each open console polls all alerts. */
const MAX_NAMES_IN_LONGER_END = 100
const MAX_LOSSES = 50
/** The shorter end of each loss is kept whole, so a few losses may still have half of the nodes each. */
const MAX_NAMES = 2000

type End = LostTraffic['from']

/** A loss with all names at both ends. */
export interface ExactLoss extends LostTraffic {
  readonly from: readonly string[]
  readonly to: readonly string[]
}

export const listLostTraffic = memoizeByMembers(sumUpLosses)

function sumUpLosses(members: readonly TrackedCondition[]): Pick<StoredAlert, 'losses' | 'flows'> {
  const open = members.filter(isOpen)
  const losses = condenseLosses(open.flatMap(listExactLosses))
  const flows = limitFlowNames(open.flatMap(({ condition }) => getDiagnosis(condition).flows ?? []))
  return { ...(losses.length > 0 && { losses }), ...(flows.length > 0 && { flows }) }
}

/** Returns losses that fit into a row, and have at least the pairs of these. */
export function condenseLosses(losses: readonly LostTraffic[]): LostTraffic[] {
  const merged = mergeEnds(mergeEnds(losses.map(shortenEnds), 'to'), 'from')
  const nameCount = merged.reduce((sum, { from, to }) => sum + (from?.length ?? 0) + (to?.length ?? 0), 0)
  return merged.length > MAX_LOSSES || nameCount > MAX_NAMES ? generalize(merged) : merged
}

export function listExactLosses({ condition }: TrackedCondition): ExactLoss[] {
  const { kind, loss, hasPorts, isSizeDependent, isUnanswered, isSevered } = getDiagnosis(condition)
  if (!loss) return []
  const protocol = hasPorts && condition.examplePath?.protocol
  const isMeasured = isMeasuredLoss(kind)
  const isPartial = isSizeDependent || (isMeasured && !isUnanswered && !isSevered)
  const traits = {
    ...(loss.prefix !== undefined && { prefix: loss.prefix }),
    ...(protocol && { protocol }),
    ...(isMeasured && { measured: true as const }),
    ...(isPartial && { partial: true as const }),
  }
  return listPairs(loss).map(({ from, to }) => ({ from, to, ...traits }))
}

function listPairs(loss: TrafficLoss): readonly Pick<TrafficLoss, 'from' | 'to'>[] {
  const { from, to, parts, victims, senders = {}, receivers = [] } = loss
  if (loss.prefix !== undefined) {
    const hosts = from.flatMap((node) => (Object.hasOwn(senders, node) ? senders[node]! : []))
    return [{ from: [...hosts, ...from], to: [...receivers, ...to] }]
  }
  // With victims, both lists also have nodes that still reach each other.
  if (parts || !victims) return parts ?? [loss]
  return [{ from: [...new Set([...from, ...to]).difference(new Set(victims))], to: victims }]
}

/** Sorts the names, so that the row changes only if the loss does. */
function shortenEnds(loss: LostTraffic): LostTraffic {
  const from = loss.from && new Set(loss.from)
  const to = loss.to && new Set(loss.to)
  const isTooLong = (end: Set<string> | null, other: Set<string> | null) =>
    end && other && end.size > Math.max(other.size, MAX_NAMES_IN_LONGER_END)
  return {
    ...loss,
    from: !from || isTooLong(from, to) ? null : [...from].sort(),
    to: !to || isTooLong(to, from) ? null : [...to].sort(),
  }
}

const uniteEnds = (ends: readonly End[]): End =>
  ends.includes(null) ? null : ends.flatMap((end) => end ?? [])

/** Joins the losses that differ only in one end. */
function mergeEnds(losses: readonly LostTraffic[], end: 'from' | 'to'): LostTraffic[] {
  const groups = Map.groupBy(losses, (loss) => JSON.stringify({ ...loss, [end]: loss[end] === null }))
  return [...groups.values()].map((group) =>
    shortenEnds({ ...group[0]!, [end]: uniteEnds(group.map((loss) => loss[end])) }),
  )
}

/** Gives up the exact pairs of a fault that has too many, but none of its ends. */
function generalize(losses: readonly LostTraffic[]): LostTraffic[] {
  const plain = losses.map(({ prefix, ...loss }) =>
    prefix === undefined || !loss.to ? loss : { ...loss, to: [...loss.to, prefix] },
  )
  const groups = Map.groupBy(plain, (loss) => JSON.stringify({ ...loss, from: !loss.from, to: !loss.to }))
  return [...groups.values()].map((group) =>
    shortenEnds({
      ...group[0]!,
      from: uniteEnds(group.map(({ from }) => from)),
      to: uniteEnds(group.map(({ to }) => to)),
    }),
  )
}
