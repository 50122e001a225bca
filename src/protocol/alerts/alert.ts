import type { Labels } from '../../base/text/net/labels.ts'
import type { LostTraffic } from './alert-losses.ts'
import type { AlertCondition } from './condition.ts'
import type { AlertHeadline } from './headline.ts'
import type { AlertRoutes, Severity } from './notifications.ts'
import type { UnsentReason } from './unsent-reasons.ts'
import type { ValidationResult } from './validation-result.ts'
import type { StoredWait } from './waits.ts'

/*
 * Alerts and acknowledgments are rows of the `cluster` table, so they reach the replicas, the change log, the
 * history and the receivers like any other observation. They are separate rows because they have separate
 * writers. Times are in epoch milliseconds.
 */
export const ALERT_KEY_PREFIX = 'alert '
export const ACKNOWLEDGMENT_KEY_PREFIX = 'alert-ack '

export const ALERT_STATES = ['pending', 'firing', 'acknowledged', 'resolved'] as const
export type AlertState = (typeof ALERT_STATES)[number]

export interface StoredCondition extends AlertCondition {
  readonly clearedAt?: number
  /** Names the failed object, if the message is one end's view of it or an example of its effect. */
  readonly title?: string
  /** Set if another condition stands for it: the other end of a link, or a session over a dead one. */
  readonly isDetail?: true
}

/** What other processes read of the notifier's record of a condition. */
export interface AlertMember {
  readonly condition: AlertCondition
  readonly alertId: string
  readonly clearedAt?: number
  readonly isAccepted?: true
  readonly acceptedBy?: string
}

/** How often the fault of an alert has come back. */
export interface Recurrence {
  /** Identifies the fault. */
  readonly objects: readonly string[]
  readonly returns: number
}

/** The change that most likely caused an alert, as `check all explain` ranks it. */
export interface ProbableCause {
  readonly hostname: string
  /** One printable line, without the hostname. */
  readonly text: string
  readonly time: number
}

/** The latest notification of an alert. A change of `count` is an event. */
export interface AlertNotification {
  readonly count: number
  readonly time: number
  readonly severity: Severity
  /** The severity before an escalation. */
  readonly escalatedFrom?: Severity
  /** What has become worse since the last one. */
  readonly update?: string
  /** Set if a silence matched it. The alert is sent again when the silence ends. */
  readonly silenced?: true
  readonly recipients: AlertRoutes
  /** Everyone who has been told so far, and gets the resolution. */
  readonly informed: AlertRoutes
}

/** The row `alert <id>`. A resolved alert is deleted after a while, and remains in the history. */
export interface StoredAlert {
  /** A decimal number that the cluster never reuses. */
  readonly id: string
  readonly state: Exclude<AlertState, 'acknowledged'>
  readonly severity: Severity
  /** The node of the failed object. It is fixed once the alert fires. */
  readonly hostname: string
  /** The labels of that node, which are fixed with it. */
  readonly labels?: Labels
  /** One line, as it was paged: `leaf01 swp1 is shut down; affects server01`. */
  readonly summary: string
  /** Absent in the rows of releases before 0.5.0. */
  readonly headline?: AlertHeadline
  /** The first of the nodes that it cuts off, for the map. */
  readonly affected?: readonly string[]
  /** The number of further ones. */
  readonly omittedNodes?: number
  /** Who cannot reach whom at present. Absent in the rows of releases before 0.5.0. */
  readonly losses?: readonly LostTraffic[]
  /** Likewise, the lost flows. See `limitFlowNames`. */
  readonly flows?: readonly string[]
  readonly cause?: ProbableCause
  /** The silenced node whose change has caused it, and whose silence therefore applies to it. */
  readonly plannedOn?: string
  readonly since: number
  readonly firedAt?: number
  /** Why it was pending. Each wait lasts until the next one, or until it fires. */
  readonly waits?: readonly StoredWait[]
  /** When its own fault ended. It stays open while effects remain, or the fault is flapping. */
  readonly clearedAt?: number
  readonly resolvedAt?: number
  /** Set if it was resolved because an operator accepted the state. */
  readonly isAccepted?: true
  /** Who did. The alert of a decommissioned node closes without one. */
  readonly acceptance?: AlertAcknowledgment
  readonly recurrence?: Recurrence
  /** Its severity when an operator acknowledged it. */
  readonly acknowledgedSeverity?: Severity
  /** The number of nodes with lost paths that its notifications stand for. */
  readonly lostNodeCount?: number
  /** Likewise, the flows that a packet filter drops. */
  readonly filteredFlows?: readonly string[]
  /** Likewise, the pairs that it cuts off. */
  readonly filteredLosses?: readonly LostTraffic[]
  /** Since when it has dropped more than those. */
  readonly furtherDropsAt?: number
  /** The most significant first. */
  readonly conditions: readonly StoredCondition[]
  /** The number of further conditions that did not fit. */
  readonly omitted?: number
  readonly notification?: AlertNotification
  /** Why its next page is held back, and why a channel has had none. Absent up to release 0.5.0. */
  readonly unsent?: readonly UnsentReason[]
}

/** The row `alert-ack <id>`. */
export interface AlertAcknowledgment {
  readonly user: string
  readonly time: number
  readonly comment?: string
  /** Set in an alert's `acceptance`. Releases up to 0.5.0 stored that in this row. */
  readonly isAcceptance?: true
}

export interface Alert extends Omit<StoredAlert, 'state'> {
  readonly state: AlertState
  readonly acknowledgment?: AlertAcknowledgment
}

export function withAcknowledgment(alert: StoredAlert, row?: AlertAcknowledgment): Alert {
  const acknowledgment = alert.acceptance ?? row
  if (!acknowledgment) return alert
  return { ...alert, state: alert.state === 'firing' ? 'acknowledged' : alert.state, acknowledgment }
}

/** Returns one condition per failed object, and the number of further ones that did not fit. */
export function foldConditions({ conditions, omitted = 0 }: Pick<StoredAlert, 'conditions' | 'omitted'>): {
  readonly rows: readonly StoredCondition[]
  readonly omitted: number
} {
  const rows = conditions.flatMap((one) =>
    one.isDetail ? [] : { ...one, message: one.title ?? one.message },
  )
  // The details come last, so no row was omitted if one of them is listed.
  return { rows, omitted: rows.length < conditions.length ? 0 : omitted }
}

export const MAX_COMMENT_CHARS = 500

export const toAcknowledgmentJson = ({ user, time, comment }: AlertAcknowledgment) => ({
  user,
  time: time / 1000,
  comment: comment ?? null,
})

/** Returns true if the alert, its cause or either end of one of its conditions is on a matching host. */
export function involvesHost(alert: Alert, matches: (hostname: string) => boolean): boolean {
  const ends = alert.conditions.flatMap(({ hostname, peer }) => [hostname, peer])
  return [alert.hostname, alert.cause?.hostname, ...ends].some((host) => host !== undefined && matches(host))
}

/** A failed path alone does not show which of its nodes is at fault. An ended fault has no culprit. */
export function findCulprit({
  cause,
  hostname,
  headline,
  clearedAt,
  conditions: [lead],
}: Alert): string | null {
  if (clearedAt !== undefined) return null
  if (cause) return cause.hostname
  return lead?.scope !== 'path' || headline?.kind === 'drop' ? hostname : null
}

/** The latest result of a continuously evaluated check. */
export interface ContinuousCheckResult
  extends Pick<ValidationResult, 'check' | 'verdict' | 'judged' | 'failed' | 'unknown'> {
  /** The failures that operators have accepted, which `failed` does not count. */
  readonly accepted?: number
  /** When the check last ran. It runs again when its tables change. */
  readonly time: number
}

/** The master's notifier rewrites this every few seconds. It is not logged. */
export interface AlertingStatus {
  readonly time: number
  readonly checks: readonly ContinuousCheckResult[]
  /** The checks that have yet to run, as after a failover, or that are behind the changes. None passes. */
  readonly pendingChecks?: readonly string[]
  /** The reasons that a source of conditions cannot evaluate. */
  readonly problems: readonly string[]
  /** See `OutageState`. */
  readonly outagesRecordedUntil?: number
  /** See `VerdictState`. */
  readonly verdictsRecordedUntil?: number
  readonly clockSteps?: ClockSteps
}

/** Moves the times after `afterMs` by `byMs`. */
export interface TimeShift {
  readonly afterMs: number
  readonly byMs: number
}

/** The steps of the master's clock that may yet be undone. Times are in epoch milliseconds. */
export interface ClockSteps {
  /** A step forward, or an outage. */
  readonly jump?: { readonly from: number; readonly to: number }
  /** Reverts the latest step back. `takenAt` is the time of that step, if it undid a part of a jump. */
  readonly undo?: TimeShift & { readonly takenAt?: number }
}
