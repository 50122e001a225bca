import { type FaultKind, isMeasuredLoss, type TrafficLoss } from '../protocol/alerts/diagnosis.ts'
import { AFTERMATH_MS, AGENT_CYCLE_MS, CONVERGENCE_MS, ONSET_MS, SKEW_MS } from '../protocol/alerts/timing.ts'
import type { AlertRouter } from './alert-router.ts'
import { connect } from './connected-sets.ts'
import type { CutFinder } from './cuts.ts'
import { isEarlierSign, isSeenByPoll, type LagContext, restsOnLaggingTables } from './lagging-views.ts'
import { listFlapKeys, listObjects, type Relations, relate } from './relations.ts'
import {
  getCausalRank,
  getDiagnosis,
  getDueTime,
  getKind,
  isOpen,
  isWorse,
  type TrackedCondition,
} from './tracked-condition.ts'
import { getMaxLagMs } from './watermarks.ts'

/** These kinds show a fault later: after a hold time, a minute of lost probes, or three failed polls. */
const DETECTION_DELAYS_MS: Partial<Record<FaultKind, number>> = {
  'session-down': 200_000,
  daemon: 90_000,
  probe: 60_000,
  'link-loss': 120_000,
}
/** LLDP keeps a neighbor for 120 s by default, and a poll then shows that it is gone. */
const LLDP_EXPIRY_MS = 180_000
/** Links and routes are seen immediately, and so cannot be the cause of something earlier. These can. */
const POLLED_KINDS: readonly FaultKind[] = [
  'daemon',
  'session-setting',
  'session-down',
  'overlay',
  'overlay-gap',
]

export interface GroupingContext extends LagContext {
  readonly cuts: CutFinder
  readonly router: AlertRouter
  /** Returns true if a firing alert is silenced, or was accepted. */
  isSilencedOrAccepted(alertId: string): boolean
}

/** A firing alert, or a new one. */
interface Group {
  readonly alertId?: string
  readonly isSilencedOrAccepted: boolean
  /** Only those that this grouping has added. */
  readonly members: TrackedCondition[]
  /** The new groups that are the same mistake. */
  readonly twins: Group[]
}

interface Placed {
  readonly member: TrackedCondition
  readonly group: Group
  /** The objects of the alert's fault that this member shows, or is an effect of. */
  readonly causes: readonly string[]
}

/** The conditions that show one failed object. */
interface Fault {
  readonly members: readonly TrackedCondition[]
  readonly kind: FaultKind
  readonly rank: number
  readonly detectedAt: number
  readonly isSilenced: boolean
  listKeys(role: Role): string[]
}

type Role = Exclude<keyof Relations, 'minBurst'> | 'objects'

const listRelated = (relations: Relations, role: Exclude<Role, 'objects'>): readonly string[] =>
  role === 'suspects' ? [...(relations.suspects?.keys() ?? [])] : (relations[role] ?? [])

export const splitIntoFaults = (members: readonly TrackedCondition[]): TrackedCondition[][] =>
  connect(members, ({ condition }) => listObjects(condition))

/**
 * Puts each condition with the fault that explains it, by the rules of relations.ts. What nothing explains is
 * a fault of its own: a duplicate page is better than a missed one.
 */
export class CauseGrouper {
  private readonly context: GroupingContext
  private readonly index = new Map<string, Placed[]>()
  /** The missing routes that no firing alert explains yet. */
  private looseGaps: readonly TrackedCondition[] = []

  /** @param members of the firing alerts, and the accepted conditions */
  constructor(members: readonly TrackedCondition[], context: GroupingContext) {
    this.context = context
    for (const [alertId, own] of Map.groupBy(members, (member) => member.alertId)) {
      const group = {
        alertId,
        isSilencedOrAccepted: context.isSilencedOrAccepted(alertId),
        members: [],
        twins: [],
      }
      for (const member of own)
        this.add({ member, group, causes: member.causes ?? listObjects(member.condition) })
    }
  }

  /** Returns the members that join a firing alert, and those of each new alert, oldest first. */
  group(loose: readonly TrackedCondition[]): { joined: TrackedCondition[]; groups: TrackedCondition[][] } {
    const faults = splitIntoFaults(loose).map((members) => this.toFault(members))
    const groups = new Map<Group, Fault>()
    this.looseGaps = loose.filter(
      ({ condition }) => getDiagnosis(condition).gap && !restsOnLaggingTables(condition, this.context),
    )
    for (const fault of sortCausesFirst(faults)) {
      const group = this.place(fault)
      if (!groups.has(group)) groups.set(group, fault)
    }
    const created = [...groups].filter(([{ alertId }]) => alertId === undefined)
    return {
      joined: [...groups.keys()].flatMap(({ alertId, members }) => (alertId === undefined ? [] : members)),
      groups: this.mergeNewGroups(created.sort(([, a], [, b]) => a.detectedAt - b.detectedAt)),
    }
  }

  /** Moves an effect whose fault has ended to another alert, whose fault goes on and explains it too. */
  adopt(member: TrackedCondition): TrackedCondition | undefined {
    const fault = this.toFault([member])
    const doubtful = this.find('impairs', fault.listKeys('suspects')).filter(
      ({ group }) => !group.isSilencedOrAccepted,
    )
    const cause = [...this.listCertainCauses(fault), ...doubtful].find(
      (other) =>
        other.member.alertId !== member.alertId &&
        precedes(other, fault) &&
        isOpen(other.member) &&
        this.find('objects', other.causes).some((root) => isOpen(root.member)),
    )
    return cause && toMember(member, cause.group, cause.causes)
  }

  private place(fault: Fault): Group {
    const same = this.find('objects', fault.listKeys('objects')).find(
      ({ member }) =>
        !member.isAccepted ||
        (isOpen(member) && !fault.members.some(({ condition }) => isWorse(condition, member.condition))),
    )
    if (same) return this.join(fault, same.group, same.member.isOriginal ? undefined : same.causes)
    const { isUnanswered } = getDiagnosis(fault.members[0]!.condition)
    const isCurrent = ({ member: { clearedAt = Infinity } }: Placed) =>
      !isUnanswered || fault.detectedAt - clearedAt < AGENT_CYCLE_MS
    const cause =
      choose(this.listCertainCauses(fault).filter(isCurrent)) ??
      choose(this.listLikelyCauses(fault).filter(isCurrent))
    if (cause) return this.join(fault, cause.group, cause.causes)
    const twins = this.find('twins', fault.listKeys('twins')).filter(
      (other) => other.group.isSilencedOrAccepted === fault.isSilenced && this.beginsWith(fault, other),
    )
    // A polled table can show a fault after its effects have paged.
    const effects = this.find('suspects', fault.listKeys('impairs')).concat(this.listSymptoms(fault))
    const firing = [...twins, ...effects.filter((other) => this.isLateCause(fault, other))].find(
      ({ group }) => group.alertId !== undefined,
    )
    if (firing) return this.join(fault, firing.group, firing.member.isOriginal ? undefined : firing.causes)
    const sign = this.findEarlierSign(fault)
    if (sign) return this.join(fault, sign.group)
    return this.join(fault, {
      isSilencedOrAccepted: fault.isSilenced,
      members: [],
      twins: twins.map(({ group }) => group),
    })
  }

  /** Finds the alert that paged for a fault before a poll revealed it. */
  private findEarlierSign(fault: Fault): Placed | undefined {
    const views = fault.members.map(({ condition }) => condition)
    if (!isSeenByPoll(views, this.context)) return undefined
    const breaks = fault.listKeys('breaks')
    return this.find('paged', ['']).find(
      ({ member, group }) =>
        (!group.isSilencedOrAccepted || fault.isSilenced) &&
        fault.detectedAt - member.detectedAt <= ONSET_MS &&
        isEarlierSign(member.condition, views, breaks, this.context.cuts),
    )
  }

  private listCertainCauses(fault: Fault): Placed[] {
    const broken = this.find('breaks', fault.listKeys('needs')).filter(({ member }) =>
      canBreak(member, fault),
    )
    const loss = isSymptom(fault.kind) ? getLoss(fault.members[0]!) : undefined
    // A rule's target has only its address once the subnet of its host has gone with a routed port.
    const predicted = loss ? this.find('losses', [loss.from[0]!, loss.to[0] ?? loss.prefix ?? '']) : []
    const covering = predicted.filter(
      ({ member }) =>
        coversPackets(member, fault.members[0]!) && coversLoss(getLoss(member)!, loss!, fault.kind),
    )
    return broken.length > 0 ? broken : covering.filter((other) => precedes(other, fault))
  }

  /** A guess puts nothing under a silence, unless it is about the silenced node. */
  private listLikelyCauses(fault: Fault): Placed[] {
    const suspects = fault.members.flatMap(({ condition }) => [
      ...(relate(condition, this.context.cuts).suspects ?? []),
    ])
    return [...new Map(suspects)].flatMap(([key, node]) => {
      const mayBeSilenced = () =>
        fault.isSilenced || (node !== undefined && this.context.router.isNodeSilenced(node))
      return this.find('impairs', [key]).filter(
        (other) =>
          precedes(other, fault) &&
          this.beginsWith(fault, other) &&
          !isAftermath(other, fault) &&
          !isTakenOver(other, fault) &&
          !followsRoute(other, fault) &&
          (!other.group.isSilencedOrAccepted || mayBeSilenced()),
      )
    })
  }

  private listSymptoms({ members }: Fault): Placed[] {
    return members
      .flatMap((member) => getLoss(member) ?? [])
      .flatMap((loss) =>
        this.find('symptoms', ['']).filter(({ member }) =>
          coversLoss(loss, getLoss(member)!, getKind(member)),
        ),
      )
  }

  private isLateCause(fault: Fault, effect: Placed): boolean {
    const { member, group } = effect
    const mayBeLate =
      POLLED_KINDS.includes(fault.kind) || (fault.kind === 'drop' && getKind(member) === 'probe')
    if (!mayBeLate || (group.isSilencedOrAccepted && !fault.isSilenced)) return false
    // A second fault can add a view of a route that was lost before, so the oldest view counts.
    const views = this.find('objects', listObjects(member.condition)).filter((view) => isOpen(view.member))
    const lostAt = Math.min(member.detectedAt, ...views.map((view) => view.member.detectedAt))
    // A fault that is only seen late has had its effects. One that takes further routes is a second fault.
    const isFurtherLoss = ({ detectedAt }: TrackedCondition) =>
      Math.min(detectedAt, fault.detectedAt) - lostAt > ONSET_MS
    if (this.looseGaps.some(isFurtherLoss)) return false
    return isOpen(member) && getCausalRank(member.condition) > fault.rank && this.beginsWith(fault, effect)
  }

  /** A repair counts too, because the network converges again. */
  private beginsWith({ kind, members, detectedAt }: Fault, { member, group }: Placed): boolean {
    const isOneWay = members.some(({ condition }) => getDiagnosis(condition).isOneWay)
    // A further sign on a cable whose loss has paged need not wait for a better cause.
    const isConfirmation =
      (isOneWay || kind === 'link-loss') && isOpen(member) && isMeasuredLoss(getKind(member))
    if (!isConfirmation && group.alertId !== undefined && this.context.now - detectedAt < SKEW_MS)
      return false
    const lateMs = detectedAt - (member.clearedAt ?? member.detectedAt)
    if (isConfirmation && isOneWay) return lateMs <= LLDP_EXPIRY_MS
    const isLagging = members.some(({ condition }) => restsOnLaggingTables(condition, this.context))
    const delayMs = (DETECTION_DELAYS_MS[kind] ?? ONSET_MS) + (isLagging ? getMaxLagMs('tables') : 0)
    return lateMs <= delayMs
  }

  /** @param causes undefined if the fault is the group's own */
  private join(fault: Fault, group: Group, causes?: readonly string[]): Group {
    for (const loose of fault.members) {
      const member = toMember(loose, group, causes)
      group.members.push(member)
      this.add({ member, group, causes: causes ?? fault.listKeys('objects') })
    }
    return group
  }

  private mergeNewGroups(created: readonly (readonly [Group, Fault])[]): TrackedCondition[][] {
    const mistakes = connect(created, ([group]) => [group, ...group.twins]).map((parts) => {
      const { condition } = parts[0]![1].members[0]!
      const audience =
        condition.scope === 'local'
          ? this.context.router.getRoutingKey(condition)
          : parts[0]![0].isSilencedOrAccepted
      const keys = new Set(parts.flatMap(([, fault]) => fault.listKeys('bursts')))
      const views = parts[0]![1].members.map(
        (member) => relate(member.condition, this.context.cuts).minBurst ?? 2,
      )
      return {
        members: parts.flatMap(([group]) => group.members),
        keys: [...keys].map((key) => `${key} ${audience}`),
        minBurst: Math.min(...views),
      }
    })
    const sizes = Map.groupBy(
      mistakes.flatMap(({ keys }) => keys),
      (key) => key,
    )
    return connect(mistakes, ({ keys, minBurst }) =>
      keys.filter((key) => sizes.get(key)!.length >= minBurst),
    ).map((parts) => parts.flatMap(({ members }) => members))
  }

  private toFault(members: readonly TrackedCondition[]): Fault {
    const lead = members.reduce((a, b) => (getCausalRank(b.condition) < getCausalRank(a.condition) ? b : a))
    const alike = members.filter((member) => getKind(member) === getKind(lead))
    return {
      members,
      kind: getKind(lead),
      rank: Math.max(...alike.map(({ condition }) => getCausalRank(condition))),
      detectedAt: Math.min(...members.map(getDueTime)),
      isSilenced: members.some(({ condition }) => this.context.router.isSilenced(condition)),
      listKeys: (role) => [
        ...new Set(
          members.flatMap(({ condition }) =>
            role === 'objects'
              ? listObjects(condition)
              : listRelated(relate(condition, this.context.cuts), role),
          ),
        ),
      ],
    }
  }

  private add(placed: Placed): void {
    const { member } = placed
    const { condition, clearedAt = this.context.now, isOriginal } = member
    const put = (role: string, keys: readonly string[] = []) => {
      for (const key of keys)
        this.index.get(`${role} ${key}`)?.push(placed) ?? this.index.set(`${role} ${key}`, [placed])
    }
    if (isOriginal || isOpen(member)) put('objects', listObjects(condition))
    if (member.isAccepted && !isOpen(member) && condition.scope !== 'node') return
    if (this.context.now - clearedAt > (condition.scope === 'node' ? AFTERMATH_MS : CONVERGENCE_MS)) return
    const { breaks, impairs, suspects, twins } = relate(condition, this.context.cuts)
    const hasReturned = getKind(member) === 'silent' && !isOpen(member)
    put('breaks', hasReturned ? [`boot ${condition.hostname}`] : breaks)
    put('impairs', hasReturned ? [] : impairs)
    if (member.hasBounced || getDiagnosis(condition).isBounce) put('impairs', listFlapKeys(condition))
    if (!isMeasuredLoss(getKind(member))) put('losses', getLoss(member)?.to)
    if (!isOriginal) return
    put('twins', twins)
    if (placed.group.alertId !== undefined) put('paged', [''])
    // A fault that follows one of these warnings may be the outage, and pages under its own name.
    if (!['single-path', 'unverified'].includes(getKind(member)))
      put('suspects', [...(suspects?.keys() ?? [])])
    if (isSymptom(getKind(member))) put('symptoms', [''])
  }

  private find(role: Role | 'losses' | 'symptoms' | 'paged', keys: readonly string[]): Placed[] {
    return keys.flatMap((key) => this.index.get(`${role} ${key}`) ?? [])
  }
}

/** An interface follows its carriers. Its rank only counts them: a VLAN has one, and its bond two. */
function sortCausesFirst(faults: readonly Fault[]): Set<Fault> {
  const links = new Map(
    faults
      .filter(({ kind }) => kind === 'link-down')
      .flatMap((fault) => fault.listKeys('objects').map((key) => [key, fault] as const)),
  )
  const sorted = new Set<Fault>()
  const seen = new Set<Fault>()
  const visit = (fault: Fault | undefined) => {
    if (!fault || seen.has(fault)) return
    seen.add(fault)
    if (fault.kind === 'link-down') for (const key of fault.listKeys('needs')) visit(links.get(key))
    sorted.add(fault)
  }
  for (const fault of faults.toSorted((a, b) => a.rank - b.rank || a.detectedAt - b.detectedAt)) visit(fault)
  return sorted
}

function canBreak(cause: TrackedCondition, { kind, rank, members, detectedAt }: Fault): boolean {
  const isShut = members.some(({ condition }) => getDiagnosis(condition).isShut)
  if (getKind(cause) === 'silent') return !isShut
  // An event's session that is gone may be a dynamic one, which the link takes with it.
  const isConfigured = members.some(
    ({ condition }) => condition.source === 'check' && getDiagnosis(condition).isShut,
  )
  if (getDiagnosis(cause.condition).isBounce && isConfigured) return false
  // A bond or a bridge that has outlived one of its ports does not depend on it.
  if (kind === 'link-down' && getKind(cause) === kind) return detectedAt - cause.detectedAt <= ONSET_MS
  return getCausalRank(cause.condition) <= rank
}

/** Lost redundancy is pending for so long that an unrelated link or route may fail in the meantime. */
const isAftermath = ({ member }: Placed, { kind, detectedAt }: Fault) =>
  kind === 'single-path' &&
  !POLLED_KINDS.includes(getKind(member)) &&
  member.detectedAt - detectedAt > SKEW_MS

/** No MAC address or VTEP goes missing with the end of an old filter drop, unless a new fault hides that. */
const isTakenOver = ({ member }: Placed, { kind, detectedAt }: Fault) =>
  (kind === 'host-gap' || kind === 'overlay-gap') &&
  getDiagnosis(member.condition).isFilter === true &&
  detectedAt - member.detectedAt > ONSET_MS

/** `rp_filter` rejects a source because its node has lost the route to it, and not the other way around. */
const followsRoute = ({ member: { condition } }: Placed, { members }: Fault) =>
  getDiagnosis(condition).isReversePath === true &&
  members.some((member) => getDiagnosis(member.condition).gap?.nodes.includes(condition.hostname))

const precedes = ({ member }: Placed, { rank }: Fault) => getCausalRank(member.condition) < rank
const getLoss = ({ condition }: TrackedCondition) => getDiagnosis(condition).loss
/** These show that a pair fails, which another condition may have predicted. */
const isSymptom = (kind: FaultKind) => kind === 'probe' || kind === 'host-gap'

/** The loss of a port explains only the probes of the same flow. */
function coversPackets({ condition }: TrackedCondition, effect: TrackedCondition): boolean {
  const { hasPorts, flows = [] } = getDiagnosis(condition)
  return !hasPorts || flows.some((name) => getDiagnosis(effect.condition).flows?.includes(name))
}

/** A probe needs both directions. One without a monitored target is for a gateway. */
function coversLoss(outer: TrafficLoss, { from, to }: TrafficLoss, kind: FaultKind): boolean {
  const covers = (sources: readonly string[], targets: readonly string[]) =>
    sources.every((node) => outer.from.includes(node)) && targets.every((node) => outer.to.includes(node))
  if (kind === 'probe') return covers(from, to) || covers(to, from)
  // A node that is cut off both ways puts all others into both lists, although they still reach each other.
  const { victims } = outer
  return (
    covers(from, to) &&
    (!victims ||
      [from, to].some((end) => end.every((node) => victims.includes(node))) ||
      hasPairs(outer, from, to))
  )
}

function hasPairs({ parts }: TrafficLoss, from: readonly string[], to: readonly string[]): boolean {
  const isLost = (source: string, target: string) =>
    parts!.some((part) => part.from.includes(source) && part.to.includes(target))
  return parts !== undefined && from.every((source) => to.every((target) => isLost(source, target)))
}

/** Prefers a fault that goes on, then the deepest, then the latest. */
function choose(candidates: readonly Placed[]): Placed | undefined {
  const compare = ({ member: a }: Placed, { member: b }: Placed) =>
    Number(isOpen(b)) - Number(isOpen(a)) ||
    getCausalRank(a.condition) - getCausalRank(b.condition) ||
    b.detectedAt - a.detectedAt
  return candidates.reduce<Placed | undefined>(
    (best, next) => (!best || compare(next, best) < 0 ? next : best),
    undefined,
  )
}

function toMember(
  { isOriginal: _, causes: __, ...member }: TrackedCondition,
  { alertId = member.alertId }: Group,
  causes: readonly string[] | undefined,
): TrackedCondition {
  return { ...member, alertId, ...(causes ? { causes } : { isOriginal: true }) }
}
