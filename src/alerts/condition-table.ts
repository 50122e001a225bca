import { isDeepStrictEqual } from 'node:util'
import type { AlertCondition, ConditionSource } from '../protocol/alerts/condition.ts'
import { isMeasuredLoss } from '../protocol/alerts/diagnosis.ts'
import { CONVERGENCE_MS, ONSET_MS, OUTAGE_WAIT_MS, SKEW_MS, STABLE_MS } from '../protocol/alerts/timing.ts'
import { CutFinder, listFailedEdges } from './cuts.ts'
import { inferDeadNodes } from './dead-nodes.ts'
import { splitGap } from './gap-parts.ts'
import { type LagContext, restsOnLaggingTables } from './lagging-views.ts'
import type { NetworkGraph } from './network-graph.ts'
import { findQuietConditions } from './quiet-ports.ts'
import { compareConditions } from './titles.ts'
import {
  formatConditionId,
  getDiagnosis,
  getKind,
  isOpen,
  isWorse,
  type TrackedCondition,
} from './tracked-condition.ts'
import { getMaxLagMs } from './watermarks.ts'

export const MAX_CONDITIONS = 20_000
/** Bounds the size of one write to the store. */
const MAX_NEW_CONDITIONS_PER_STEP = 2000

export interface PolledSource extends Pick<ConditionSource, 'name' | 'listActive' | 'isCleared'> {
  /** Returns the brief losses of carrier that have ended since the last call. */
  takeBounces?(): readonly AlertCondition[]
}

export interface TableContext extends LagContext {
  hasAgent(hostname: string): boolean
  /** Returns true for a member of a firing alert, and for an accepted one. */
  isPlaced(member: TrackedCondition): boolean
  /** Returns true if the member is silenced itself, or its alert was silenced or accepted. */
  isExemptFromPaging(member: TrackedCondition): boolean
  isNodeSilenced(hostname: string): boolean
}

/** Follows what the sources report, and adds the conditions that follow from it. */
export class ConditionTable {
  /** By `formatConditionId`. */
  readonly members: Map<string, TrackedCondition>
  /** The number of active conditions that exceeded a limit in the last update. */
  untrackedCount = 0
  private readonly activeIds = new Set<string>()
  private addedCount = 0
  private cuts: CutFinder | undefined
  /** Valid for the graph and the edges of `cuts`. */
  private partsByGap = new WeakMap<AlertCondition, readonly AlertCondition[]>()

  constructor(members: ReadonlyMap<string, TrackedCondition>) {
    this.members = new Map(members)
  }

  list(): TrackedCondition[] {
    return [...this.members.values()]
  }

  /** A member that has not changed keeps its identity. */
  put(member: TrackedCondition): void {
    const id = formatConditionId(member.condition)
    if (!isDeepStrictEqual(member, this.members.get(id))) this.members.set(id, member)
  }

  delete({ condition }: TrackedCondition): void {
    this.members.delete(formatConditionId(condition))
  }

  /** Returns true if a source reported the condition in the last update. */
  isActive({ condition }: TrackedCondition): boolean {
    return this.activeIds.has(formatConditionId(condition))
  }

  /** Returns the graph with the links and sessions that have failed. */
  update(sources: readonly PolledSource[], context: TableContext): CutFinder {
    const { graph, now } = context
    this.activeIds.clear()
    this.addedCount = this.untrackedCount = 0
    const reported = sources.flatMap((source) => source.listActive())
    const isCleared = (condition: AlertCondition) =>
      sources.find(({ name }) => name === condition.source)?.isCleared(condition) === true
    const located = reported
      .filter((condition) => !isDerived(condition))
      .map((condition) => graph.locate(condition))
    const held = this.list().flatMap((member) =>
      isOpen(member) && !isCleared(member.condition) ? member.condition : [],
    )
    const quiet = findQuietConditions([...located, ...held], graph)
    this.follow(
      located.filter((condition) => !quiet.has(condition)),
      (condition) => quiet.has(condition) || (!isDerived(condition) && isCleared(condition)),
      context,
    )
    this.followBounces(
      sources.flatMap((source) => source.takeBounces?.() ?? []),
      context,
    )

    for (const member of this.members.values())
      if (
        (isOpen(member) || getDiagnosis(member.condition).isBounce) &&
        ['link-down', 'link-flaps'].includes(getKind(member)) &&
        !(member.hasLostHost ?? member.isHostOff) &&
        graph.hasLostHost(member.condition)
      )
        this.put({ ...member, hasLostHost: true })

    const edges = listFailedEdges(this.members.values(), graph, context.isExemptFromPaging, now)
    const gaps = new Map(reported.filter(isDerived).map((gap) => [gap.key, gap]))
    const loopbacks = [...gaps.values()].flatMap(({ diagnosis }) =>
      diagnosis!.kind === 'loopback-gap' ? diagnosis!.gap! : [],
    )
    const isSame = this.cuts?.graph === graph && isDeepStrictEqual(edges, this.cuts.edges)
    if (!isSame) this.partsByGap = new WeakMap()
    if (!this.cuts || !isSame || !isDeepStrictEqual(loopbacks, this.cuts.gaps))
      this.cuts = new CutFinder(graph, edges, loopbacks)
    const open = this.list().flatMap((member) => (isOpen(member) && !member.isMasked ? member.condition : []))
    const hasEnded = (condition: AlertCondition) => {
      const key = getDiagnosis(condition).partOf
      return key === undefined ? isDerived(condition) : gaps.has(key) || isCleared({ ...condition, key })
    }
    // A polled neighbor still reports a link as down after the node itself has reported the repair.
    const repaired = this.list().flatMap(({ condition, clearedAt = Number.NEGATIVE_INFINITY }) =>
      now - clearedAt < getMaxLagMs('state') && context.watermarks.lags(condition.peer ?? '')
        ? condition
        : [],
    )
    const derived = [
      ...inferDeadNodes(open, repaired, context, context.hasAgent),
      ...this.splitGaps([...gaps.values()], open, context),
    ]
    this.follow(derived, hasEnded, context)
    this.holdMaskedFaults(graph, now)
    return this.cuts
  }

  /** A link that has bounced remains as a cleared member, until routing has had time to converge. */
  private followBounces(bounces: readonly AlertCondition[], { graph, now, isPlaced }: TableContext): void {
    for (const bounce of bounces) {
      const known = this.members.get(formatConditionId(bounce))
      if (known) {
        if (!isOpen(known)) this.put({ ...known, clearedAt: now })
      } else if (this.members.size < MAX_CONDITIONS)
        this.put({ condition: graph.locate(bounce), alertId: '', detectedAt: now, clearedAt: now })
    }
    for (const member of this.members.values())
      if (now - (member.clearedAt ?? now) > CONVERGENCE_MS && !isPlaced(member)) this.delete(member)
  }

  private splitGaps(
    gaps: readonly AlertCondition[],
    open: readonly AlertCondition[],
    context: TableContext,
  ): AlertCondition[] {
    const previous = Map.groupBy(open, (condition) => getDiagnosis(condition).gap?.target)
    const findPagedSince = (part: AlertCondition) => {
      const member = this.members.get(formatConditionId(part))!
      return context.isPlaced(member) && !context.isExemptFromPaging(member) ? member.detectedAt : undefined
    }
    const gapContext = { ...context, findPagedSince }
    for (const gap of gaps)
      if (!this.partsByGap.has(gap))
        this.partsByGap.set(
          gap,
          splitGap(gap, previous.get(gap.diagnosis!.gap!.target) ?? [], this.cuts!, gapContext),
        )
    return gaps.flatMap((gap) => this.partsByGap.get(gap)!)
  }

  private follow(
    reported: readonly AlertCondition[],
    isCleared: (condition: AlertCondition) => boolean,
    context: TableContext,
  ): void {
    const { now, isPlaced } = context
    const active = new Map(reported.map((condition) => [formatConditionId(condition), condition]))
    for (const [id, member] of this.members) {
      const condition = active.get(id)
      if (condition) this.renew(id, member, condition, context)
      else if (isOpen(member) && !member.isMasked && isCleared(member.condition)) {
        if (isPlaced(member)) this.members.set(id, { ...member, clearedAt: now })
        else this.members.delete(id)
      }
    }
    for (const id of active.keys()) this.activeIds.add(id)
    const added = [...active].filter(([id]) => !this.members.has(id))
    const room = Math.max(
      0,
      Math.min(MAX_NEW_CONDITIONS_PER_STEP - this.addedCount, MAX_CONDITIONS - this.members.size),
    )
    if (added.length > room) added.sort(([, a], [, b]) => compareConditions(a, b))
    for (const [id, condition] of added.slice(0, room))
      this.members.set(id, { condition, alertId: '', detectedAt: now })
    this.addedCount += Math.min(room, added.length)
    this.untrackedCount += Math.max(0, added.length - room)
  }

  /** An effect that returns may have another cause now, so it is deleted, to be grouped again. */
  private renew(
    id: string,
    member: TrackedCondition,
    condition: AlertCondition,
    context: TableContext,
  ): void {
    const { now } = context
    const { clearedAt, isMasked, repeats, ...open } = member
    const hasReturned = clearedAt !== undefined
    // Release 0.2.0 stored no diagnosis, so the effects of its conditions are only now being placed.
    const isNew = hasReturned || isMasked || (condition.diagnosis && !member.condition.diagnosis)
    if (hasReturned && (member.isAccepted ? now - clearedAt >= STABLE_MS : !member.isOriginal))
      this.members.delete(id)
    else if (hasReturned && condition.forMs && now - condition.since < condition.forMs) return
    else if (member.isAccepted && isWorse(condition, member.condition)) this.members.delete(id)
    else if (hasNewDoubt(member, condition, now)) this.members.delete(id)
    else if (isNew) {
      const { hasLostHost: _, isHostOff: __, removedAt: ___, ...returned } = open
      const bounced = getDiagnosis(member.condition).isBounce && { hasBounced: true as const }
      this.members.set(id, { ...returned, ...bounced, condition, detectedAt: now })
    } else if (!isSameCondition(condition, member.condition)) {
      const isSameLoss = isDeepStrictEqual(getDiagnosis(condition).loss, getDiagnosis(member.condition).loss)
      const isRevised = !isSameLoss && restsOnLaggingTables(condition, context)
      const kept = isRevised ? { revisedAt: now } : isSameLoss && repeats && { repeats }
      this.members.set(id, { ...open, condition, ...kept })
    }
  }

  /** A fault that vanishes because its packets are now lost earlier has not been seen to end. */
  private holdMaskedFaults(graph: NetworkGraph, now: number): void {
    const paths = this.list().filter(
      (member) => getDiagnosis(member.condition).loss && !isMeasuredLoss(getKind(member)),
    )
    for (const member of paths) {
      const { clearedAt, isMasked, ...open } = member
      const isCandidate =
        isMasked ||
        (member.isOriginal && clearedAt !== undefined && now - clearedAt <= OUTAGE_WAIT_MS + SKEW_MS)
      if (!isCandidate) continue
      const successors = paths.filter(
        (other) =>
          isOpen(other) &&
          !other.isMasked &&
          !other.isAccepted &&
          other.alertId !== member.alertId &&
          (isMasked || clearedAt! - other.detectedAt <= OUTAGE_WAIT_MS + SKEW_MS),
      )
      if (
        isMaskedBy(
          member.condition,
          successors.map(({ condition }) => condition),
          graph,
        )
      )
        this.put({ ...open, isMasked: true })
      else if (isMasked) this.put({ ...open, clearedAt: now })
    }
  }
}

/** A fault has had its effects once all tables are polled, so further unknown paths have another cause. */
function hasNewDoubt(member: TrackedCondition, condition: AlertCondition, now: number): boolean {
  const before = getDiagnosis(member.condition).doubt
  const after = getDiagnosis(condition).doubt
  if (!member.causes || !before || !after || before === after) return false
  return now - member.detectedAt > ONSET_MS && !new Set(after.to).isSubsetOf(new Set(before.to))
}

function isMaskedBy(fault: AlertCondition, others: readonly AlertCondition[], graph: NetworkGraph): boolean {
  const { loss, gap } = getDiagnosis(fault)
  const parts = others.flatMap(({ diagnosis }) =>
    gap && diagnosis?.gap?.target === gap.target ? diagnosis.gap.nodes : [],
  )
  if (gap && parts.length > 0) return new Set(gap.nodes).isSubsetOf(new Set(parts))
  const source = loss!.from[0] ?? ''
  const target = loss!.to[0] ?? ''
  const measureProgress = ({ hostname, diagnosis }: AlertCondition) =>
    Math.min(
      ...(diagnosis?.gap?.nodes ?? [hostname]).map(
        (node) => graph.rankDistance(source, node) - graph.rankDistance(target, node),
      ),
    )
  return others.some((other) => {
    const { from, to } = getDiagnosis(other).loss!
    return from.includes(source) && to.includes(target) && measureProgress(other) <= measureProgress(fault)
  })
}

function isDerived(condition: AlertCondition): boolean {
  const { kind, gap } = getDiagnosis(condition)
  return kind === 'node-down' || gap !== undefined
}

/** By tracked condition, the last report that equaled it. A source repeats that object in every step. */
const equalReports = new WeakMap<AlertCondition, AlertCondition>()

/** A source may build a new object, with a new `since`, for a condition that has not changed. */
function isSameCondition(report: AlertCondition, tracked: AlertCondition): boolean {
  if (report === tracked || report === equalReports.get(tracked)) return true
  const isSame = isDeepStrictEqual(report.forMs ? report : { ...report, since: tracked.since }, tracked)
  if (isSame) equalReports.set(tracked, report)
  return isSame
}
