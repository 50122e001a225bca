import { isDeepStrictEqual } from 'node:util'
import { truncatePrintable } from '../../base/text/format/table.ts'
import type { ProbableCause, StoredAlert } from '../../protocol/alerts/alert.ts'
import { MAX_NAMED_FLOWS, UNNAMED_FLOWS } from '../../protocol/alerts/diagnosis.ts'
import { OUTAGE_WAIT_MS } from '../../protocol/alerts/timing.ts'
import { mayIncludeNode, shortenNodes, toNodeList, uniteNodes } from '../../protocol/outages/node-list.ts'
import {
  type Boundary,
  type FlowSpan,
  type LostPaths,
  MIN_OUTAGE_MS,
  type Outage,
} from '../../protocol/outages/outage.ts'
import { measureExtent } from '../impact.ts'
import type { NetworkGraph } from '../network-graph.ts'
import { listOwnFaults } from '../own-faults.ts'
import { describeSubject } from '../titles.ts'
import { formatConditionId, getCausalRank, isOpen, type TrackedCondition } from '../tracked-condition.ts'
import { isMeasured, type LossSelector, type UserLoss } from './loss-selection.ts'

/** Bounds a row. The names beyond it become `UNNAMED_FLOWS`. */
const MAX_SPANS = 20

const MAX_PATH_GROUPS = 6
const MAX_TITLE_CHARS = 200

export interface OutageContext {
  readonly now: number
  readonly graph: NetworkGraph
  hasAgent(hostname: string): boolean
}

/** Follows one outage. Until it has an ID it is a draft, which the regrouping of alerts may discard. */
export class OutageBuilder {
  outage: Outage
  /** The alert that has its losses at present, even if that is pending. */
  alertId: string | undefined
  /** The losses that go on, by `formatConditionId`. */
  losses: ReadonlyMap<string, UserLoss> = new Map()
  /** The last step in which it had losses. */
  seenAt: number
  /** When its first loss was reported. For probes, that is long after the start. */
  readonly createdAt: number
  /** The causal rank of the fault in the title. */
  private rank: number
  private peakPairs: number

  constructor(outage: Outage, now: number) {
    this.outage = outage
    this.alertId = outage.alertId
    this.createdAt = this.seenAt = now
    this.peakPairs = countPairs(outage.paths)
    this.rank = this.isDraft ? Infinity : -Infinity
  }

  static begin(start: Boundary, now: number): OutageBuilder {
    const blank = { id: '', hostname: '', title: '', affected: toNodeList([]), paths: [] }
    return new OutageBuilder({ ...blank, start, isSampled: true }, now)
  }

  get isDraft(): boolean {
    return this.outage.id === ''
  }

  /** True if it has a part that its present losses do not account for. */
  get hasOutlivedLosses(): boolean {
    return this.losses.values().every(({ member }) => member.detectedAt - this.createdAt > MIN_OUTAGE_MS)
  }

  /** Returns true if a loss that starts at this time follows without a pause. */
  lastsUntil(start: Boundary): boolean {
    const { end, isAccepted } = this.outage
    return !end || (!isAccepted && Math.abs(start.time - end.time) < MIN_OUTAGE_MS)
  }

  sharesPaths(losses: readonly UserLoss[]): boolean {
    return losses.some(({ loss }) =>
      this.outage.paths.some(
        ({ from, to }) =>
          mayIncludeNode(to, (node) => loss.to.includes(node)) &&
          mayIncludeNode(from, (node) => loss.from.includes(node)),
      ),
    )
  }

  /** @param members all conditions of the alert */
  extend(
    alert: StoredAlert,
    members: readonly TrackedCondition[],
    losses: readonly UserLoss[],
    start: Boundary,
    { now, graph, hasAgent }: OutageContext,
  ): void {
    const hasNews = losses.some(
      ({ member }) => this.losses.get(formatConditionId(member.condition))?.member !== member,
    )
    this.losses = new Map(losses.map((one) => [formatConditionId(one.member.condition), one]))
    this.alertId = alert.id
    this.seenAt = now
    if (alert.state === 'firing' && this.outage.alertId !== alert.id)
      this.outage = { ...this.outage, alertId: alert.id }
    // A session is polled, and so may be reported well after its routes.
    const timeoutMs = members.reduce(
      (most, { isOriginal, condition }) =>
        Math.max(most, (isOriginal && condition.diagnosis?.timeoutMs) || 0),
      0,
    )
    if (timeoutMs > (this.outage.timeoutMs ?? 0)) this.outage = { ...this.outage, timeoutMs }
    const isOnset = this.isDraft || now - this.createdAt <= OUTAGE_WAIT_MS
    const lostFlows = new Set(losses.flatMap(({ member }) => member.condition.diagnosis?.flows ?? []))
    const flows = followFlows(this.outage.flows ?? [], lostFlows, isOnset ? undefined : now, now)
    if (!isDeepStrictEqual(flows, this.outage.flows ?? [])) this.outage = { ...this.outage, flows }
    if (!hasNews && !isOnset) return
    const { end: _, isSampled, ...outage } = this.outage
    const faults = listOwnFaults(members)
    const rank = getCausalRank(faults[0]![0]!)
    const current = mergePaths(
      losses.map(({ loss }) => ({ from: toNodeList(loss.from), to: toNodeList(loss.to) })),
    )
    const hasGrown = countPairs(current) > this.peakPairs
    this.peakPairs = Math.max(this.peakPairs, countPairs(current))
    // During a repair, the conditions that remain describe less than the fault.
    const isBetter = rank < this.rank || (rank === this.rank && isOnset && hasGrown)
    const subject = isBetter ? describeSubject(faults, alert.cause, hasAgent) : outage
    this.rank = Math.min(this.rank, rank)
    const examplePath =
      outage.examplePath ??
      losses.find(({ member }) => member.condition.examplePath)?.member.condition.examplePath
    this.outage = {
      ...outage,
      start: isOnset && start.time < outage.start.time ? start : outage.start,
      ...(isSampled && losses.every(isMeasured) && { isSampled }),
      hostname: subject.hostname,
      title: truncatePrintable(subject.title, MAX_TITLE_CHARS),
      ...(isBetter && { namedNodes: subject.namedNodes ?? [] }),
      // While routes are still being withdrawn, either end of a path may look like the one that is cut off.
      ...((hasGrown || (isBetter && isOnset)) && {
        affected: toNodeList(measureExtent(members.filter(isOpen), graph).affected),
      }),
      ...(!isOnset && (hasGrown || flows.some((span) => span.start === now)) && { grewAt: now }),
      paths: mergePaths([...outage.paths, ...current]),
      ...(examplePath && { examplePath }),
    }
  }

  /** Returns the time at which the last of its losses ended, given that they all have. */
  findEnd(selector: LossSelector, now: number): Boundary {
    const ends = [...this.losses.values()].map(({ member }) => selector.findEnd(member, now))
    return ends.sort((a, b) => b.time - a.time)[0] ?? { time: now }
  }

  end(end: Boundary, isAccepted: boolean): void {
    this.outage = { ...this.outage, end, ...(isAccepted && { isAccepted }) }
    this.losses = new Map()
  }

  setCause(cause: ProbableCause): void {
    if (cause !== this.outage.cause) this.outage = { ...this.outage, cause }
  }
}

export const toOutageRow = (outage: Outage): Outage => ({
  ...outage,
  affected: shortenNodes(outage.affected),
  paths: outage.paths.map(({ from, to }) => ({ from: shortenNodes(from), to: shortenNodes(to) })),
})

const countPairs = (paths: readonly LostPaths[]): number =>
  paths.reduce((sum, { from, to }) => sum + from.count * Math.max(1, to.count), 0)

/** Unites the groups that have the same sources or destinations. Those beyond the limit become one. */
function mergePaths(paths: readonly LostPaths[]): LostPaths[] {
  const unite = (some: readonly LostPaths[]) => ({
    from: uniteNodes(some.map(({ from }) => from)),
    to: uniteNodes(some.map(({ to }) => to)),
  })
  const mergeBy = (all: readonly LostPaths[], end: keyof LostPaths) => {
    const toKey = (one: LostPaths) => `${one.to.count > 0} ${one[end].count} ${one[end].names.toSorted()}`
    return [...Map.groupBy(all, toKey).values()].map(unite)
  }
  const groups = mergeBy(mergeBy(paths, 'to'), 'from')
  const rest = groups.splice(MAX_PATH_GROUPS - 1)
  return rest.length > 0 ? [...groups, unite(rest)] : groups
}

/**
 * Follows which flows an outage has.
 * @param startTime for those that join; undefined if they are there from its start
 */
export function followFlows(
  spans: readonly FlowSpan[],
  lost: ReadonlySet<string>,
  startTime: number | undefined,
  now: number,
): FlowSpan[] {
  if (spans.length > MAX_SPANS) return [...spans]
  const open = new Set(spans.flatMap(({ names, end }) => (end === undefined ? names : [])))
  const next = spans.flatMap((span): FlowSpan[] => {
    if (span.end !== undefined || span.names.includes(UNNAMED_FLOWS)) return [span]
    return [
      { ...span, names: span.names.filter((name) => lost.has(name)) },
      { ...span, names: span.names.filter((name) => !lost.has(name)), end: now },
    ].filter(({ names }) => names.length > 0)
  })
  const room = Math.max(0, MAX_NAMED_FLOWS - next.reduce((sum, { names }) => sum + names.length, 0))
  const added = [...lost.difference(open)]
  const names = added.filter((name) => name !== UNNAMED_FLOWS).slice(0, room)
  const start = startTime !== undefined && { start: startTime }
  if (names.length > 0) next.push({ names, ...start })
  const isFull = names.length < added.length || next.length > MAX_SPANS
  if (isFull && !open.has(UNNAMED_FLOWS)) next.push({ names: [UNNAMED_FLOWS], ...start })
  return next
}
