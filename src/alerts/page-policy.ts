/** The rules that decide whether a firing alert pages, in their order. `alert-router.ts` decides where. */

import type { AlertNotification, StoredAlert } from '../protocol/alerts/alert.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import { type AlertRoutes, getSeverityRank, type Severity } from '../protocol/alerts/notifications.ts'
import { isFlapping } from '../protocol/alerts/resolution-wait.ts'
import type { UnsentReason } from '../protocol/alerts/unsent-reasons.ts'

export interface PageFacts {
  /** The conditions that have not cleared. */
  readonly open: readonly AlertCondition[]
  /** The receivers that the filters select now. */
  readonly routes: AlertRoutes
  readonly silence: UnsentReason | undefined
  /** The severity at which an operator acknowledged the alert, if one has. */
  readonly acknowledgedSeverity: Severity | undefined
  /** Describes how the alert has become worse, other than in severity. */
  readonly worsening: string | undefined
  readonly now: number
}

/** With neither field, every receiver has had its page. */
export interface PageDecision {
  /** The notification to store. One that is `silenced` is only recorded. */
  readonly notification?: AlertNotification
  /** Why no page is sent. */
  readonly hold?: UnsentReason
}

const isHigher = (a: Severity, b: Severity): boolean => getSeverityRank(a) > getSeverityRank(b)

/** Returns the last notification, unless a silence held it back. */
export const getLastPage = ({ notification }: StoredAlert): AlertNotification | undefined =>
  notification?.silenced ? undefined : notification

/** Returns the severity of the next page. It never falls, so that it reaches those who got the last one. */
export function getPageSeverity(alert: StoredAlert): Severity {
  const lastPage = getLastPage(alert)
  return lastPage && !isHigher(alert.severity, lastPage.severity) ? lastPage.severity : alert.severity
}

export function decidePage(alert: StoredAlert, facts: PageFacts): PageDecision {
  const { open, routes, silence, acknowledgedSeverity, worsening } = facts
  const lastPage = getLastPage(alert)
  // Compare with the last page. If none was sent, compare with what the operator acknowledged.
  const knownSeverity = lastPage?.severity ?? acknowledgedSeverity
  const isWorse =
    knownSeverity !== undefined && (worsening !== undefined || isHigher(alert.severity, knownSeverity))

  // A telemetry server is down. The channels get that event, even while nothing evaluates alerts.
  if (open.every(({ isSentAsEvent }) => isSentAsEvent)) return { hold: { code: 'sent-as-event' } }

  // An operator has taken a failed uplink. Neither a new channel nor the end of a silence pages for it.
  if (acknowledgedSeverity && !isWorse) return { hold: { code: 'acknowledged' } }

  // leaf01 has paged, and is then silenced. A higher severity waits for the end of the silence.
  if (silence && alert.notification) return { hold: silence }

  // leaf01 is silenced, and then fails. `show notifications` records who would have been paged.
  if (silence) return { hold: silence, ...pageUninformed(alert, facts, { silenced: true }) }

  // A failed uplink has paged as an ERROR, and now traffic is lost.
  if (lastPage && isWorse) return pageAgain(alert, lastPage, facts, worsening)

  // The first page. Or the far end of a cable reports too, and a filter sends that to another team.
  if (Object.keys(routes).some((name) => !Object.hasOwn(lastPage?.informed ?? {}, name)))
    return pageUninformed(alert, facts)

  // A link has paged as flapping, and fails once more.
  if (lastPage && isFlapping(alert.recurrence)) return { hold: { code: 'flapping' } }
  return {}
}

/** Pages the receivers that do not know the alert yet. */
function pageUninformed(
  alert: StoredAlert,
  { routes, now }: PageFacts,
  marks: Pick<AlertNotification, 'silenced'> = {},
): PageDecision {
  const { informed = {} } = getLastPage(alert) ?? {}
  const uninformed = Object.entries(routes).filter(([name]) => !Object.hasOwn(informed, name))
  if (uninformed.length === 0) return {}
  return {
    notification: {
      count: (alert.notification?.count ?? 0) + 1,
      time: now,
      severity: getPageSeverity(alert),
      informed: { ...routes, ...informed },
      recipients: Object.fromEntries(uninformed),
      ...marks,
    },
  }
}

/** Pages all receivers, also those that the filters no longer select. */
function pageAgain(
  alert: StoredAlert,
  lastPage: AlertNotification,
  { routes, now }: PageFacts,
  update: string | undefined,
): PageDecision {
  const informed = { ...routes, ...lastPage.informed }
  return {
    notification: {
      count: lastPage.count + 1,
      time: now,
      severity: getPageSeverity(alert),
      informed,
      recipients: informed,
      ...(isHigher(alert.severity, lastPage.severity) && { escalatedFrom: lastPage.severity }),
      ...(update !== undefined && { update }),
    },
  }
}
