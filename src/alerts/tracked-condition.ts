import { memoizeByIdentity } from '../network/memo/identity-cache.ts'
import type { AlertCondition, ConditionScope } from '../protocol/alerts/condition.ts'
import {
  type Diagnosis,
  FAULT_KINDS,
  type FaultKind,
  type TrafficLoss,
} from '../protocol/alerts/diagnosis.ts'
import { getSeverityRank } from '../protocol/alerts/notifications.ts'

/** A condition as a member of an alert. Times are in epoch milliseconds. */
export interface TrackedCondition {
  readonly condition: AlertCondition
  /** Empty until the condition has been grouped. */
  readonly alertId: string
  readonly detectedAt: number
  readonly clearedAt?: number
  /** When its loss last changed, if that rests on the rows of a polled device. */
  readonly revisedAt?: number
  /** Set if it shows the alert's own fault. The other members are effects. */
  readonly isOriginal?: true
  /** For an effect: the failed objects that explain it. */
  readonly causes?: readonly string[]
  /** Set while packets no longer get as far as this fault, so that nothing shows whether it has ended. */
  readonly isMasked?: true
  /** Set for a port that has lost its one host, which has no agent. */
  readonly hasLostHost?: true
  /** For stored alerts: release 0.5.0 set this instead. Such an alert stays `INFO`, so no upgrade pages. */
  readonly isHostOff?: true
  /** Set for a link that is down again while routing still converges on its last bounce. */
  readonly hasBounced?: true
  /** When the node that it is about was decommissioned. */
  readonly removedAt?: number
  /** The failed objects of older alerts that had lost all its paths when it began. */
  readonly repeats?: readonly string[]
  /** Set if an operator has accepted it. It outlives its alert, and raises no other until it has cleared. */
  readonly isAccepted?: true
  /** The name of that acceptance. The remains of a decommissioned node have none. */
  readonly acceptedBy?: string
}

/**
 * Identifies a condition across all sources. Cached, because every step looks each condition up several
 * times, and V8 hashes each new string.
 */
export const formatConditionId = memoizeByIdentity(({ source, key }: AlertCondition) => `${source} ${key}`)

export const isOpen = ({ clearedAt }: TrackedCondition): boolean => clearedAt === undefined

/** Returns the time from which a condition counts: its detection, or else the end of its duration. */
export function getDueTime({ condition: { since, forMs }, detectedAt }: TrackedCondition): number {
  return forMs ? Math.max(detectedAt, Math.min(since, detectedAt) + forMs) : detectedAt
}

/** A check's `since` is the last change of a row, which may long precede the failure. */
export function getStartTime({ condition, detectedAt }: TrackedCondition): number {
  return condition.source === 'check' ? detectedAt : Math.min(condition.since, detectedAt)
}

/** For thresholds, and for the conditions that release 0.2.0 stored. */
const DIAGNOSIS_BY_SCOPE: Readonly<Record<ConditionScope, Diagnosis>> = {
  node: { kind: 'silent' },
  link: { kind: 'link-down' },
  session: { kind: 'session-down' },
  path: { kind: 'drop' },
  local: { kind: 'other' },
}

export const getDiagnosis = ({ diagnosis, scope }: AlertCondition): Diagnosis =>
  diagnosis ?? DIAGNOSIS_BY_SCOPE[scope]

export const getKind = ({ condition }: TrackedCondition): FaultKind => getDiagnosis(condition).kind

export const selectSmallerEnd = ({ from, to }: TrafficLoss): readonly string[] =>
  from.length < to.length ? from : to

/**
 * Causes rank lower than their effects. An interface ranks above those that it runs over, an
 * OSPF port above its neighbors, and a gap that a cut explains ranks below the others.
 */
export function getCausalRank(condition: AlertCondition): number {
  const { kind, carriers = [], cutBy, isVtepMissing } = getDiagnosis(condition)
  // The sessions of a VTEP usually run from the same address.
  if (isVtepMissing) return FAULT_KINDS.indexOf('drop')
  if (condition.name === 'OSPF' && condition.peer === undefined) return FAULT_KINDS.indexOf(kind) + 0.5
  if (cutBy !== undefined) return FAULT_KINDS.indexOf(kind) - 0.5
  return FAULT_KINDS.indexOf(kind) + carriers.length / (carriers.length + 1)
}

/** Lists the open conditions of one source, under the keys by which it knows them. */
export function listReported(members: Iterable<TrackedCondition>, source: string): AlertCondition[] {
  return [...members]
    .filter((member) => isOpen(member) && member.condition.source === source)
    .map(({ condition }) => ({ ...condition, key: condition.diagnosis?.partOf ?? condition.key }))
}

/** The same rule may later drop the packets of a further sender, to a further host, or of a further flow. */
const listFilterVictims = ({ loss, flows = [] }: Diagnosis): Set<string> =>
  new Set([
    ...(loss?.from ?? []).map((name) => `from ${name}`),
    ...(loss?.to ?? []).map((name) => `to ${name}`),
    ...(loss?.victims ?? []).map((name) => `victim ${name}`),
    ...flows,
  ])

/** An operator accepts what the alert showed, and no more. */
export function isWorse(current: AlertCondition, accepted: AlertCondition): boolean {
  const now = getDiagnosis(current)
  const then = getDiagnosis(accepted)
  if (now.kind !== then.kind) return getCausalRank(current) < getCausalRank(accepted)
  if (current.scope === 'local') return getSeverityRank(current.severity) > getSeverityRank(accepted.severity)
  if (now.isFilter) return !listFilterVictims(now).isSubsetOf(listFilterVictims(then))
  const listVictims = ({ kind, loss, doubt, gap, cutBy }: Diagnosis) =>
    new Set(kind === 'drop' || doubt ? (loss ?? doubt)?.to : cutBy === undefined ? gap?.nodes : [])
  return !listVictims(now).isSubsetOf(listVictims(then))
}
