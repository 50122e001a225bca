import { toPrintable } from '../base/text/format/table.ts'
import type { StoredAlert } from '../protocol/alerts/alert.ts'
import type { AlertDetails } from '../protocol/alerts/notifications.ts'
import { toAlertEvent, toCorrectionEvent } from '../protocol/events/alert-event.ts'

/** Words the pages and resolutions that a notification channel would get, for the terminal. */
export class AlertReporter {
  private known: ReadonlyMap<string, StoredAlert> | undefined

  /** Returns a line for each change since the previous call. */
  update(alerts: readonly StoredAlert[], now: number): string[] {
    const { known } = this
    this.known = new Map(alerts.map((alert) => [alert.id, alert]))
    return alerts.flatMap((alert) => {
      // A history that was kept has those of the previous run.
      if (!known && alert.state === 'resolved') return []
      const before = known?.get(alert.id)
      const event = toAlertEvent(before, alert, now) ?? toCorrectionEvent(before, alert, now)
      if (!event || event.alert?.silenced) return []
      return toPrintable(event.recovers ? `RESOLVED ${event.message}` : describePage(event.alert!))
    })
  }
}

/** A page's own message ends with a command that lacks `--lab`. */
function describePage({ id, severity, summary, update, cause, isCorrection }: AlertDetails): string {
  const title = `${severity} ALERT ${id}: ${isCorrection ? 'correction: ' : ''}${summary}`
  return [title, update, cause && `probable cause: ${cause}`].filter(Boolean).join('; ')
}
