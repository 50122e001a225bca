/** Derives what a receiver has yet to be told from its ledger and the alerts' rows, without I/O. */

import type { StoredAlert } from '../../protocol/alerts/alert.ts'
import type { Severity } from '../../protocol/alerts/notifications.ts'
import { toFiringEvent, toResolutionEvent } from '../../protocol/events/alert-event.ts'
import type { Event, Notification } from '../channel.ts'
import { type AlertLedger, digestWording, isHigher, type LedgerEntry, type Told } from './alert-ledger.ts'
import type { ReceiverQueueDeps } from './receiver-sender.ts'

export interface AlertMessage {
  /** The alert and the recipient, or the incident. Each has at most one message at a time. */
  readonly key: string
  /** `missed` is the resolution of an alert that the receiver never got. */
  readonly kind: 'page' | 'correction' | 'resolution' | 'missed' | 'incident-end'
  readonly entry: LedgerEntry
  readonly notification: Notification
  /** The latest page, if the alert has resolved before it was sent. */
  readonly unsentPage?: Notification
  /** Set if it is only for a mail recipient that trails the others. */
  readonly recipient?: string
  /** What the receiver knows once it has accepted the message. */
  readonly told: Told
}

type MessageDeps = Pick<ReceiverQueueDeps, 'integration' | 'route' | 'missedAlerts'>
type Content = Pick<AlertMessage, 'kind' | 'notification' | 'unsentPage' | 'told'>

export function listAlertMessages(
  ledger: AlertLedger,
  rows: readonly StoredAlert[],
  deps: MessageDeps,
): AlertMessage[] {
  const rowsById = new Map(rows.map((row) => [row.id, row]))
  const entries = [...ledger.entries.values()].sort((a, b) => Number(a.alert.id) - Number(b.alert.id))
  return entries.flatMap((entry) => {
    const { id } = entry.alert
    const events = new AlertEvents(entry, rowsById.get(id) ?? entry.alert, deps.integration)
    const own = findContent(events, entry.told, deps)
    const deferred = Object.entries(entry.deferred ?? {}).flatMap(([recipient, told]) => {
      const content = findContent(events, told, deps)
      return content ? { ...content, key: `${id} ${recipient}`, entry, recipient } : []
    })
    return own ? [{ ...own, key: id, entry }, ...deferred] : deferred
  })
}

function findContent(events: AlertEvents, told: Told, deps: MessageDeps): Content | undefined {
  const { alert, page } = events.entry
  const { missedAlerts = 'in-order' } = deps
  if (page.silenced || told.isResolved) return undefined
  const hasPage = told.count === page.count
  const paged = { count: page.count, severity: page.severity, wording: digestWording(alert) }
  if (!hasPage && (alert.state !== 'resolved' || missedAlerts === 'in-order'))
    return { kind: 'page', notification: events.toPage(told), told: paged }
  if (alert.state === 'resolved')
    return {
      kind: told.count === undefined ? 'missed' : 'resolution',
      notification: events.toResolution(told),
      ...(!hasPage && { unsentPage: events.toPage(told) }),
      told: { ...paged, isResolved: true },
    }
  if (told.wording === paged.wording) return undefined
  const corrections = (told.corrections ?? 0) + 1
  const notification = events.toCorrection(`${corrections}${paged.wording}`)
  if (!deps.route(notification.event)) return undefined
  return { kind: 'correction', notification, told: { ...paged, corrections } }
}

/** Builds the events of one alert for one receiver. */
export class AlertEvents {
  readonly entry: LedgerEntry
  private readonly row: StoredAlert
  private readonly receiver: string

  constructor(entry: LedgerEntry, row: StoredAlert, receiver: string) {
    this.entry = entry
    this.row = row
    this.receiver = receiver
  }

  /** An escalation names the severity that this receiver has, which may not be the one before it. */
  toPage(told: Told): Notification {
    const { id, time, severity, escalatedFrom } = this.entry.page
    const previous = isHigher(severity, told.severity) ? told.severity : escalatedFrom
    const { resolvedAt: _, isAccepted: __, ...firing } = this.address(severity, previous)
    return this.toNotification(id, toFiringEvent(firing, time, 'informed'))
  }

  /** It has the severity that the receiver knows, by which that finds its incident. */
  toResolution(told: Told): Notification {
    const { page, alert } = this.entry
    const severity = told.severity ?? page.severity
    const row = this.address(severity, severity === page.severity ? page.escalatedFrom : undefined)
    return this.toNotification(`${page.id}-end`, toResolutionEvent(row, alert.resolvedAt!))
  }

  /** @param version tells it from the other corrections of this page */
  toCorrection(version: string): Notification {
    const { id, severity } = this.entry.page
    const event = toFiringEvent(this.address(severity), Date.now(), 'informed', { isCorrection: true })
    return this.toNotification(`${id}-c${version}`, event)
  }

  private address(severity: Severity, escalatedFrom?: Severity): StoredAlert {
    const { id: _, escalatedFrom: __, filter, ...page } = this.entry.page
    const routes = { [this.receiver]: filter }
    const escalation = escalatedFrom && { escalatedFrom }
    return {
      ...this.row,
      notification: { ...page, severity, ...escalation, recipients: routes, informed: routes },
    }
  }

  private toNotification(id: string, event: Omit<Event, 'id'>): Notification {
    return { event: { id, ...event }, filter: this.entry.page.filter }
  }
}

/** Records that the receiver has accepted a message. @param deferredTo the recipients that have not */
export function markTold({ entry, recipient, told }: AlertMessage, deferredTo: readonly string[] = []): void {
  const deferred = { ...entry.deferred, ...Object.fromEntries(deferredTo.map((name) => [name, entry.told])) }
  if (recipient === undefined) entry.told = told
  else deferred[recipient] = told
  const hasCaughtUp = ({ count, isResolved, wording }: Told) =>
    isResolved
      ? entry.told.isResolved
      : !entry.told.isResolved && count === entry.told.count && wording === entry.told.wording
  const trailing = Object.entries(deferred).filter(([, known]) => !hasCaughtUp(known))
  if (trailing.length > 0) entry.deferred = Object.fromEntries(trailing)
  else delete entry.deferred
}
