import { isDeepStrictEqual } from 'node:util'
import type { StoredAlert } from '../protocol/alerts/alert.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import { RETENTION_MS } from '../protocol/alerts/timing.ts'
import type { TrackedCondition } from './tracked-condition.ts'

/** Beyond this number, all new conditions form one alert, which collects them for longer. */
export const MAX_OPEN_ALERTS = 500
const MAX_RESOLVED_ALERTS = 100

/** The rows of the open and the recently resolved alerts. */
export class AlertTable {
  /** By ID. */
  readonly rows: Map<string, StoredAlert>
  nextId: number

  constructor(rows: ReadonlyMap<string, StoredAlert>, nextId: number) {
    this.rows = new Map(rows)
    this.nextId = nextId
  }

  /** A row that has not changed keeps its identity. */
  put(alert: StoredAlert): void {
    if (!isDeepStrictEqual(alert, this.rows.get(alert.id))) this.rows.set(alert.id, alert)
  }

  /**
   * Makes sure that a pending alert has a row, and returns its ID.
   * @param known its ID, if it has one already
   */
  openPending(known: string | undefined, { severity, hostname }: AlertCondition, since: number): string {
    const id = known ?? String(this.nextId++)
    if (!this.rows.has(id))
      this.rows.set(id, { id, state: 'pending', severity, hostname, summary: '', since, conditions: [] })
    return id
  }

  isFiring(id: string): boolean {
    return this.rows.get(id)?.state === 'firing'
  }

  /** Returns true for a member of a firing alert, and for an accepted one. The others are grouped anew. */
  isPlaced({ alertId, isAccepted }: TrackedCondition): boolean {
    return isAccepted === true || this.isFiring(alertId)
  }

  /** Returns true unless the alert is firing, and no silence has held its first page back. */
  isPageWithheld(id: string): boolean {
    return !this.isFiring(id) || this.rows.get(id)!.notification?.silenced === true
  }

  expireResolved(now: number): void {
    const newestFirst = [...this.rows.values()]
      .filter(({ state }) => state === 'resolved')
      .sort((a, b) => b.resolvedAt! - a.resolvedAt!)
    for (const [index, { id, resolvedAt }] of newestFirst.entries()) {
      // A resolution must be stored once, because its row change is the notification.
      if (resolvedAt === now) continue
      if (index >= MAX_RESOLVED_ALERTS || now - resolvedAt! > RETENTION_MS) this.rows.delete(id)
    }
  }
}
