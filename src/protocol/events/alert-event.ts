import { formatAge } from '../../base/text/format/duration.ts'
import { foldConditions, type StoredAlert, type StoredCondition } from '../alerts/alert.ts'
import { isSessionPort } from '../alerts/earlier-rows.ts'
import type { AlertDetails, Event } from '../alerts/notifications.ts'

type EventWithoutId = Omit<Event, 'id'>

const MAX_NOTIFIED_CONDITIONS = 20

/** These events are not about a lasting fault of the network, so receivers always get them as they are. */
const UNREPLACED_EVENT_TYPES: readonly string[] = ['Alert', 'Cluster', 'Validation', 'STP']

/** Returns true if an alert notification takes the place of the event. */
export const isReplacedByAlerts = ({ type, kind }: Pick<Event, 'type' | 'kind'>): boolean =>
  !UNREPLACED_EVENT_TYPES.includes(type) && kind !== 'lost-changes'

/** Returns the event for a change of an alert's row, if the change is a notification or its resolution. */
export function toAlertEvent(
  before: StoredAlert | undefined,
  after: StoredAlert | undefined,
  time: number,
): EventWithoutId | undefined {
  if (!after?.notification || before?.state === 'resolved') return undefined
  if (after.state !== 'resolved')
    return after.notification.count === before?.notification?.count
      ? undefined
      : toFiringEvent(after, time, 'recipients')
  return toResolutionEvent(after, time)
}

export function toResolutionEvent(alert: StoredAlert, time: number): EventWithoutId {
  const duration = formatAge(Math.max(0, (alert.resolvedAt ?? time) - alert.since))
  const message = `ALERT ${alert.id}: resolved after ${duration}${alert.isAccepted ? ', as accepted' : ''}: ${alert.summary}`
  return { ...toFiringEvent(alert, time, 'informed'), severity: 'INFO', message, recovers: true }
}

/** Returns the part of an alert whose change is a correction. */
export const formatWording = ({ summary, cause }: StoredAlert): string =>
  [summary, cause?.hostname, cause?.text].join('\n')

/** Returns the event for a new cause or summary of an alert that has paged. It must not page again. */
export function toCorrectionEvent(
  before: StoredAlert | undefined,
  after: StoredAlert | undefined,
  time: number,
): EventWithoutId | undefined {
  const sent = before?.notification
  if (!sent || sent.silenced || after?.state !== 'firing' || after.notification?.count !== sent.count)
    return undefined
  if (formatWording(before) === formatWording(after)) return undefined
  const { escalatedFrom: _, ...notification } = sent
  return toFiringEvent({ ...after, notification }, time, 'informed', { isCorrection: true })
}

export function toFiringEvent(
  alert: StoredAlert,
  time: number,
  audience: 'recipients' | 'informed',
  correction: Pick<AlertDetails, 'isCorrection'> = {},
): EventWithoutId {
  const { id, hostname, summary, notification } = alert
  const details = { ...toAlertDetails(alert), routes: notification?.[audience] ?? {}, ...correction }
  const prefix = details.isCorrection ? 'correction: ' : ''
  const message = [
    `ALERT ${id}: ${prefix}${notification?.escalatedFrom ? `now ${details.severity}: ` : ''}${summary}`,
    ...(notification?.update === undefined ? [] : [notification.update]),
    ...(details.cause === undefined ? [] : [`probable cause: ${details.cause}`]),
    `for details: netq show alerts ${id}`,
  ].join('; ')
  return {
    time,
    hostname,
    type: 'Alert',
    severity: details.severity,
    message,
    subject: `Alert ${hostname} ${id}`,
    recovers: false,
    alert: details,
  }
}

/** The summary of a session's fault says that it is down, and the cause has the reason. */
const addsNothing = (condition: StoredCondition, alert: StoredAlert): boolean =>
  condition.scope === 'session' && alert.cause !== undefined && isSessionPort(alert, condition)

function toAlertDetails(alert: StoredAlert): AlertDetails {
  const { id, since, summary, headline, cause, labels, conditions, notification, resolvedAt } = alert
  const { rows: folded, omitted } = foldConditions(alert)
  const rows = folded
    .filter((row, index) => row.clearedAt === undefined && !(index === 0 && addsNothing(row, alert)))
    .map(({ message }) => message)
  const own = conditions.find(({ hostname }) => hostname === alert.hostname)
  return {
    id,
    severity: notification?.severity ?? alert.severity,
    since,
    summary,
    ...(headline && { headline }),
    ...(own && { component: own.interface ?? own.name }),
    ...(cause && { cause: `${cause.hostname} ${cause.text}` }),
    ...(labels && { labels }),
    conditions: conditions.slice(0, MAX_NOTIFIED_CONDITIONS).map(({ message }) => message),
    conditionCount: conditions.length + (alert.omitted ?? 0),
    folded: { conditions: rows.slice(0, MAX_NOTIFIED_CONDITIONS), conditionCount: rows.length + omitted },
    ...(resolvedAt !== undefined && { resolvedAt }),
    ...(alert.isAccepted && { isAccepted: true }),
    ...(notification?.update !== undefined && { update: notification.update }),
    ...(notification?.escalatedFrom && { escalatedFrom: notification.escalatedFrom }),
    ...(notification?.silenced && { silenced: true }),
  }
}
