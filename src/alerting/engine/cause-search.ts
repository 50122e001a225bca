import type { ProbableCause } from '../../contracts/alerts/alert.ts'
import type { AlertCondition } from '../../contracts/alerts/condition.ts'
import type { FoundCause } from '../../contracts/alerts/continuous-checks.ts'
import { errorMessage, type Logger } from '../../platform/log.ts'
import { getKind, isOpen, type TrackedCondition } from './tracked-condition.ts'
import type { TrackerState } from './tracker.ts'

/** The first search usually ends before the alert fires. Later ones see what history or a poll delayed. */
const SEARCH_DELAYS_MS = [2000, 6000, 20_000]
/** The longest that an alert waits for its cause. A later answer is still stored. */
const MAX_WAIT_MS = 2000
/** An older alert is not explained, because the search would cover too many changes. */
const MAX_ALERT_AGE_MS = 5 * 60_000

export type CauseFinder = (
  conditions: readonly AlertCondition[],
  signal: AbortSignal,
) => Promise<FoundCause | undefined>

/** Looks for the probable cause of each new alert that has failed checks, one at a time. */
export class CauseSearch {
  private readonly findCause: CauseFinder
  private readonly log: Logger
  private readonly abortController = new AbortController()
  private readonly results = new Map<
    string,
    { readonly cause?: ProbableCause; readonly isTentative?: boolean; readonly ageMs: number }
  >()
  private running: { readonly id: string; readonly since: number } | undefined

  constructor(findCause: CauseFinder, log: Logger) {
    this.findCause = findCause
    this.log = log
  }

  startNext({ alerts, conditions }: TrackerState, now: number): void {
    for (const id of this.results.keys()) if (!alerts.has(id)) this.results.delete(id)
    if (this.running) return
    for (const { id, state, since } of alerts.values()) {
      const [ageMs, searchedAtMs] = [now - since, this.results.get(id)?.ageMs ?? 0]
      const isDue = SEARCH_DELAYS_MS.some((delayMs) => searchedAtMs < delayMs && delayMs <= ageMs)
      if (state === 'resolved' || !isDue || ageMs > MAX_ALERT_AGE_MS) continue
      // The effects would lead to changes on other nodes.
      const faults = [...conditions.values()].filter((member) => member.isOriginal && isOpen(member))
      const own = faults.filter(({ alertId }) => alertId === id)
      const direct = listFailures(own)
      // No test fails for a stopped daemon or a dead node itself. Only a change on that node explains it.
      const isIndirect =
        direct.length === 0 && own.some((one) => ['daemon', 'node-down'].includes(getKind(one)))
      const failures = isIndirect
        ? listFailures([...conditions.values()].filter((one) => one.alertId === id && isOpen(one)))
        : direct
      const { cause: known, isTentative } = this.results.get(id) ?? {}
      // An edit on the node of a failed link or a drop is the answer, and searches have a small budget.
      const isFinal =
        known &&
        !isTentative &&
        listHosts(own).has(known.hostname) &&
        own.some((one) => ['link-down', 'drop'].includes(getKind(one)))
      if (failures.length === 0 || isFinal || (known && ageMs < SEARCH_DELAYS_MS.at(-1)!)) continue
      const recent = faults.filter(({ detectedAt }) => now - detectedAt <= MAX_ALERT_AGE_MS)
      this.running = { id, since: now }
      const [ownHosts, otherHosts] = [listHosts(own), listHosts(recent)]
      void this.search(
        id,
        failures,
        ageMs,
        (host) => ownHosts.has(host) || !(isIndirect || otherHosts.has(host)),
      )
      return
    }
  }

  getCause(id: string): ProbableCause | undefined {
    return this.results.get(id)?.cause
  }

  isImminent(id: string, now: number): boolean {
    return this.running?.id === id && now - this.running.since < MAX_WAIT_MS
  }

  stop(): void {
    this.abortController.abort()
  }

  /** @param mayBeCause false for the hosts of other faults, whose changes `explain` may rank first as well */
  private async search(
    id: string,
    failures: readonly AlertCondition[],
    ageMs: number,
    mayBeCause: (hostname: string) => boolean,
  ): Promise<void> {
    const found = await this.findCause(failures, this.abortController.signal).catch((error: unknown) => {
      this.log.debug(`found no cause for alert ${id}: ${errorMessage(error)}`)
      return undefined
    })
    if (found && mayBeCause(found.hostname)) {
      const { isTentative = false, ...cause } = found
      this.results.set(id, { cause, isTentative, ageMs })
    } else this.results.set(id, { ...this.results.get(id), ageMs })
    this.running = undefined
  }
}

const listFailures = (members: readonly TrackedCondition[]) =>
  members.flatMap((one) =>
    one.condition.source === 'check' && getKind(one) !== 'node-down' ? one.condition : [],
  )

const listHosts = (members: readonly TrackedCondition[]) =>
  new Set(members.flatMap(({ condition: { hostname, peer = hostname } }) => [hostname, peer]))
