import type { ProbableCause, StoredAlert } from '../../contracts/alerts/alert.ts'
import { getDetectionTime, type Outage } from '../../contracts/outages/outage.ts'

/** An alert's own search has usually ended by the first of these. The second sees what agents poll. */
const SEARCH_DELAYS_MS = [7000, 25_000]
/** The cause of an alert is also that of an outage that may have begun about when the alert did. */
const SAME_ONSET_MS = 20_000
/** Keeps a flapping network from using more than about 5% of a core. */
const PAUSE_PER_WORK = 20

/** Never rejects. */
export type OutageCauseFinder = (outage: Outage) => Promise<ProbableCause | undefined>

/** Finds the cause of each outage: that of its alert, or else by a search of its own, one at a time. */
export class OutageCauseSearch {
  private readonly findCause: OutageCauseFinder
  private readonly results = new Map<string, { readonly cause?: ProbableCause; readonly ageMs: number }>()
  private readyAt = 0

  constructor(findCause: OutageCauseFinder) {
    this.findCause = findCause
  }

  step(outages: ReadonlyMap<string, Outage>, alerts: ReadonlyMap<string, StoredAlert>, now: number): void {
    for (const id of this.results.keys()) if (!outages.has(id)) this.results.delete(id)
    const firstByAlert = new Map(
      [...outages.values()]
        .sort((a, b) => b.start.time - a.start.time)
        .map(({ alertId, id }) => [alertId, id]),
    )
    for (const outage of outages.values()) {
      const { id, alertId = '', start } = outage
      const detectedAt = getDetectionTime(outage)
      const { cause, since = 0 } = alerts.get(alertId) ?? {}
      const [ageMs, searchedAtMs] = [now - detectedAt, this.results.get(id)?.ageMs ?? 0]
      const isDue = SEARCH_DELAYS_MS.some((delayMs) => searchedAtMs < delayMs && delayMs <= ageMs)
      const isSameOnset = Math.abs(since - start.time) <= SAME_ONSET_MS + (detectedAt - start.time)
      if (cause && firstByAlert.get(alertId) === id && isSameOnset)
        this.results.set(id, { cause, ageMs: Infinity })
      else if (isDue && !outage.cause && now >= this.readyAt) void this.search(outage, ageMs, now)
    }
  }

  getCause(id: string): ProbableCause | undefined {
    return this.results.get(id)?.cause
  }

  private async search(outage: Outage, ageMs: number, now: number): Promise<void> {
    const startedAt = performance.now()
    this.readyAt = Infinity
    const cause = await this.findCause(outage)
    if (!this.getCause(outage.id)) this.results.set(outage.id, { ...(cause && { cause }), ageMs })
    this.readyAt = now + PAUSE_PER_WORK * (performance.now() - startedAt)
  }
}
