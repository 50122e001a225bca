import type { ProbableCause } from '../protocol/alerts/alert.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import { AFTERMATH_MS, ONSET_MS, OUTAGE_WAIT_MS, RETENTION_MS, SKEW_MS } from '../protocol/alerts/timing.ts'
import type { FoundCause } from '../protocol/checks/continuous-checks.ts'
import { getDetectionTime, type Outage } from '../protocol/outages/outage.ts'
import type { SuspectedChange } from './remote-symptoms.ts'
import { getDiagnosis, getKind, isOpen, type TrackedCondition } from './tracked-condition.ts'
import type { TrackerState } from './tracker.ts'

/** Keeps the outages of a flapping network from using more than about 5% of a core. */
const PAUSE_PER_WORK = 20

/** Neither rejects. */
interface CauseFinder {
  findCause(conditions: readonly AlertCondition[]): Promise<FoundCause | undefined>
  findOutageCause?(outage: Outage): Promise<FoundCause | undefined>
}

interface Attempt {
  readonly cause?: ProbableCause | undefined
  /** Unlike the cause, it may be shared with an alert on that node. Null if the search found no edit. */
  readonly suspect?: SuspectedChange | null | undefined
  /** True if a later search could find nothing better. */
  readonly isFinal?: boolean | undefined
  /** The age of the alert or outage at its last search. */
  readonly ageMs: number
}

/** The first search ends before the page. The second sees what the history delayed, the last every poll. */
function isDue({ cause, isFinal, ageMs: lastMs }: Attempt, ageMs: number): boolean {
  const delays = cause ? [ONSET_MS] : [SKEW_MS, 2 * OUTAGE_WAIT_MS, ONSET_MS]
  return !isFinal && ageMs <= RETENTION_MS && delays.some((delayMs) => lastMs < delayMs && delayMs <= ageMs)
}

/** Schedules netqd's search for causes: for one alert, and for one outage, at a time. */
export class CauseSearch {
  private readonly finder: CauseFinder | undefined
  private readonly attempts = { alert: new Map<string, Attempt>(), outage: new Map<string, Attempt>() }
  private runningId: string | undefined
  private nextOutageAt = 0

  constructor(finder?: CauseFinder) {
    this.finder = finder
  }

  getCause(kind: 'alert' | 'outage', id: string): ProbableCause | undefined {
    return this.attempts[kind].get(id)?.cause
  }

  /** Returns undefined until a search has found a change, and null if that change is no edit. */
  getSuspect(alertId: string): SuspectedChange | null | undefined {
    return this.attempts.alert.get(alertId)?.suspect
  }

  /** Returns true while the first search for an alert waits for that of another. */
  isQueued(alertId: string): boolean {
    return this.runningId !== undefined && !this.attempts.alert.has(alertId)
  }

  isRunning(alertId: string): boolean {
    return this.runningId === alertId
  }

  stepAlerts({ alerts, conditions }: TrackerState, now: number): void {
    const attempts = this.attempts.alert
    for (const id of attempts.keys()) if (!alerts.has(id)) attempts.delete(id)
    for (const { id, state, since, cause } of alerts.values()) {
      if (this.runningId !== undefined) return
      const ageMs = now - since
      // The last master's search has seen everything.
      const last = attempts.get(id) ?? { cause, ageMs: cause && ageMs > 2 * ONSET_MS ? ageMs : 0 }
      if (state !== 'resolved' && isDue(last, ageMs))
        void this.searchAlert(
          { id, isPending: state === 'pending' },
          [...conditions.values()],
          { ...last, ageMs },
          now,
        )
    }
  }

  /** An outage has the cause of the alert that began with it. A later or a brief one needs its own search. */
  stepOutages(outages: ReadonlyMap<string, Outage>, alerts: TrackerState['alerts'], now: number): void {
    const attempts = this.attempts.outage
    for (const id of attempts.keys()) if (!outages.has(id)) attempts.delete(id)
    const newestFirst = [...outages.values()].sort((a, b) => b.start.time - a.start.time)
    const firstByAlert = new Map(newestFirst.map(({ alertId, id }) => [alertId, id]))
    for (const outage of outages.values()) {
      const { id, alertId = '', start } = outage
      const detectedAt = getDetectionTime(outage)
      const { cause, since = 0 } = alerts.get(alertId) ?? {}
      const isSameOnset = Math.abs(since - start.time) <= ONSET_MS + (detectedAt - start.time)
      // The search for its alert goes first.
      const ageMs = now - detectedAt - OUTAGE_WAIT_MS
      if (cause && firstByAlert.get(alertId) === id && isSameOnset)
        attempts.set(id, { cause, isFinal: true, ageMs })
      else if (
        now >= this.nextOutageAt &&
        isDue(attempts.get(id) ?? { isFinal: !!outage.cause, ageMs: 0 }, ageMs)
      )
        void this.searchOutage(outage, ageMs, now)
    }
  }

  private async searchAlert(
    { id, isPending }: { readonly id: string; readonly isPending: boolean },
    all: readonly TrackedCondition[],
    attempt: Attempt,
    now: number,
  ): Promise<void> {
    const open = all.filter(isOpen)
    const members = open.filter(({ alertId }) => alertId === id)
    const own = selectOwnFaults(all.filter(({ alertId }) => alertId === id))
    // Effects would lead to other nodes. But no row shows a dead node itself.
    const isDead = own.some((one) => getKind(one) === 'node-down')
    const failures = (isDead ? members : own).filter(isExplainable)
    // It has rarely reported a cause, so its page does not wait for the search.
    if (isDead && isPending) return
    this.attempts.alert.set(id, attempt)
    if (failures.length === 0) return
    this.runningId = id
    const found = await this.finder?.findCause(failures.map(({ condition }) => condition))
    this.runningId = undefined
    if (!found) return
    const isBehind = own.every(({ condition }) => getDiagnosis(condition).isBehind)
    if (isBehind && !listHosts(own).has(found.hostname)) return
    const { isTentative, isProven, ...cause } = found
    // A dead node reports no change, so the one that was found is not its cause.
    const suspect = isDead ? null : toSuspect(found, attempt.suspect)
    this.attempts.alert.set(id, { ...attempt, suspect })
    const isOnOwnNode = listHosts(own).has(cause.hostname)
    // A change that only may have led to this fault is more likely the cause of one on its own node.
    const rivals = listHosts(
      open.filter((one) => one.isOriginal && now - one.detectedAt <= attempt.ageMs + AFTERMATH_MS),
    )
    if (!isOnOwnNode && (isDead || (!isProven && rivals.has(cause.hostname)))) return
    const isFinal =
      !isTentative && isOnOwnNode && own.some((one) => ['link-down', 'drop'].includes(getKind(one)))
    this.attempts.alert.set(id, { ...attempt, cause, suspect, isFinal })
  }

  private async searchOutage(outage: Outage, ageMs: number, now: number): Promise<void> {
    const startedAt = performance.now()
    this.nextOutageAt = Infinity
    const found = await this.finder?.findOutageCause?.(outage)
    const last = this.attempts.outage.get(outage.id)
    const cause = found ? { hostname: found.hostname, text: found.text, time: found.time } : last?.cause
    if (!last?.isFinal)
      this.attempts.outage.set(outage.id, { cause, isFinal: found && !found.isTentative, ageMs })
    this.nextOutageAt = now + PAUSE_PER_WORK * (performance.now() - startedAt)
  }
}

/** A later search that names the same node takes nothing back. */
function toSuspect(
  { hostname, isTentative, isProven }: FoundCause,
  previous: Attempt['suspect'],
): SuspectedChange | null {
  if (previous?.hostname === hostname && !isProven) return previous
  return isTentative ? null : { hostname, ...(isProven && { isProven }) }
}

/** A port that moves to another VRF is up again at once. The effects at its ends then stand for it. */
function selectOwnFaults(members: readonly TrackedCondition[]): TrackedCondition[] {
  const originals = members.filter(({ isOriginal }) => isOriginal)
  if (originals.some(isOpen)) return originals.filter(isOpen)
  const ends = listHosts(originals.filter(({ condition }) => condition.diagnosis?.isBounce))
  return members.filter((member) => isOpen(member) && ends.has(member.condition.hostname))
}

const isExplainable = (member: TrackedCondition): boolean =>
  member.condition.source === 'check'
    ? getKind(member) !== 'node-down'
    : ['link', 'session'].includes(member.condition.scope)

const listHosts = (members: readonly TrackedCondition[]) =>
  new Set(members.flatMap(({ condition: { hostname, peer = hostname } }) => [hostname, peer]))
