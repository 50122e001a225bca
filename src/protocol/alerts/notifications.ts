/** Events, and the delivery records that the notifier stores for `netq show notifications`. */

import type { EventKind } from '../../tables/core/table.ts'
import type { AlertHeadline } from './headline.ts'

export const SEVERITIES = ['INFO', 'WARNING', 'ERROR', 'CRITICAL'] as const
export type Severity = (typeof SEVERITIES)[number]
export const getSeverityRank = (severity: Severity): number => SEVERITIES.indexOf(severity)

/** The event fields that a rule can match. `ifname` is the affected object on the host, such as swp1. */
export const FILTER_RULE_KEYS = ['hostname', 'type', 'severity', 'ifname', 'message'] as const
export type FilterRuleKey = (typeof FILTER_RULE_KEYS)[number]

/** Regular expressions by event field, all of which must match. An empty rule matches every event. */
export type FilterRule = { readonly [Key in FilterRuleKey]?: string }

export function formatRule(rule: FilterRule): string {
  const conditions = Object.entries(rule).map(([key, value]) => `${key}: ${value}`)
  return conditions.join(', ') || '(everything)'
}

/** An event as it is delivered to operators. */
export interface Event {
  /** The same on every server and across failovers. */
  readonly id: string
  /** The time when the master received the change, in epoch milliseconds. */
  readonly time: number
  readonly hostname: string
  /** The event type, such as Link, BgpSession, Agent or Cluster. */
  readonly type: string
  /** Internal: neither receivers nor queries get it. */
  readonly kind?: EventKind
  readonly severity: Severity
  /** One line without a timestamp: `BGP: leaf01 swp51: session state changed from established to failed`. */
  readonly message: string
  /** The incident key, shared by a failure and its recovery: `Link leaf01 swp5`. */
  readonly subject: string
  /** True if the event resolves the incident with the same subject. */
  readonly recovers: boolean
  /** Set in events of the type `Alert`. */
  readonly alert?: AlertDetails
  /** Set in the summary of the alerts that resolved before a channel got them: one line for each. */
  readonly missedAlerts?: readonly string[]
  /** Set for a problem that has no recovery, such as a flood or a gap in the notifications. */
  readonly isOneTime?: true
  /** Set for a step of a planned change of the servers, which goes to syslog only. */
  readonly isPlanned?: true
}

/** Returns true for an event that no recovery follows. */
export const isNotice = ({ alert, severity, isOneTime }: Event): boolean =>
  !alert && (severity === 'INFO' || isOneTime === true)

/** The alert that an event reports as firing or resolved. */
export interface AlertDetails {
  readonly id: string
  /** The highest severity at which the alert was notified, also in its resolution. */
  readonly severity: Severity
  /** When the alert began, in epoch milliseconds. */
  readonly since: number
  readonly summary: string
  /** Absent if a release before 0.5.0 raised the alert. */
  readonly headline?: AlertHeadline
  /** The failed interface of the alert's node, or else the check, rule or event type that shows the fault. */
  readonly component?: string
  readonly cause?: string
  /** The alert's page in the console. It is set on delivery. */
  readonly url?: string
  /** The labels of the alert's node. */
  readonly labels?: Readonly<Record<string, string>>
  /** The messages of the most significant conditions. */
  readonly conditions: readonly string[]
  /** The number of all conditions. */
  readonly conditionCount: number
  /** The same for people, with one line per failed object. */
  readonly folded?: Pick<AlertDetails, 'conditions' | 'conditionCount'>
  /** Set if the event only corrects the cause or the summary of an earlier one. */
  readonly isCorrection?: true
  /** The receivers of this event. */
  readonly routes?: AlertRoutes
  /** Set in a resolution. */
  readonly resolvedAt?: number
  readonly isAccepted?: true
  /** See `AlertNotification` for these. */
  readonly update?: string
  readonly escalatedFrom?: Severity
  readonly silenced?: true
}

/** The name of the filter that selected each receiver, by receiver name. */
export type AlertRoutes = Readonly<Record<string, string>>

/** Queries read this many of the latest delivery records. */
export const MAX_LISTED_DELIVERIES = 1000

/** The outcome of delivering one event to one receiver. */
export interface DeliveryRecord {
  /** In epoch milliseconds, by the clock of the sending server. */
  readonly time: number
  readonly integration: string
  /** The name of the filter that routed the event. */
  readonly filter: string
  /**
   * `refused`: netq has given up on it. `silenced`: a silence matched it. `missed`: it was outdated before
   * the receiver could take it, like the page of an alert that has resolved.
   */
  readonly outcome: 'sent' | 'refused' | 'silenced' | 'missed'
  /** The number of delivery attempts. */
  readonly tries: number
  readonly problem?: string
  readonly event: Omit<Event, 'kind' | 'alert' | 'missedAlerts' | 'isOneTime' | 'isPlanned'>
}
