import type { LostTraffic } from './alert-losses.ts'
import type { AlertCondition, BgpSessionName, ExamplePath } from './condition.ts'
import type { AlertLoss } from './headline.ts'
import type { InEffectCounts } from './in-effect.ts'
import type { Severity } from './notifications.ts'
import type { UnsentCode } from './unsent-reasons.ts'
import type { toWaitsJson } from './waits.ts'

export interface ApiNote {
  readonly code: string
  readonly facts?: Readonly<Record<string, unknown>>
  readonly sentence: string
}

export interface NotedResponse extends Readonly<Record<string, unknown>> {
  readonly notes?: readonly ApiNote[]
}

/* The response of /api/v1/alerts. Times are in epoch seconds. */

export interface ApiCondition
  extends Pick<AlertCondition, 'source' | 'name' | 'scope' | 'severity' | 'hostname' | 'message' | 'since'> {
  readonly interface: string | null
  readonly peer: string | null
  /** Absent in the response of a site that runs release 0.5.0. */
  readonly session?: BgpSessionName | null
  readonly examplePath: ExamplePath | null
  readonly clearedAt: number | null
  readonly title: string
  /** True if another condition stands for the same object. */
  readonly detail: boolean
}

export interface ApiLoss extends Pick<LostTraffic, 'from' | 'to'> {
  readonly prefix: string | null
  readonly protocol: string | null
  readonly measured: boolean
  readonly partial: boolean
}

/** What became of a page that was routed to a channel. */
export const DELIVERY_STATUSES = ['sent', 'refused', 'queued', 'unknown', 'missed'] as const

export interface ApiDelivery {
  /** Null for a reason that applies to all channels. */
  readonly channel: string | null
  readonly status: (typeof DELIVERY_STATUSES)[number] | UnsentCode
  /** The filter that selected the channel, or what the reason refers to. */
  readonly name: string | null
  /** When the receiver answered, or else when the page was queued. */
  readonly time: number | null
  readonly text: string
}

export interface ApiAlert {
  readonly id: string
  readonly state: 'pending' | 'firing' | 'acknowledged' | 'resolved'
  readonly severity: Severity
  readonly hostname: string
  readonly summary: string
  /** What failed, and who had lost what at the latest notification. Absent before 0.5.0, like `affected`. */
  readonly fault?: string
  readonly loss?: AlertLoss | null
  /** The node to repair, if it is known. */
  readonly culprit?: string | null
  /** The first of the nodes and addresses that it cuts off now. */
  readonly affected?: readonly string[]
  readonly affectedCount?: number
  /** Who cannot reach whom now, and the lost flows. Absent before 0.5.0. */
  readonly losses?: readonly ApiLoss[]
  readonly flows?: readonly string[]
  readonly since: number
  readonly firedAt: number | null
  readonly waits: ReturnType<typeof toWaitsJson>
  readonly resolvedAt: number | null
  readonly cause: { readonly hostname: string; readonly text: string; readonly time: number } | null
  readonly acknowledgment: {
    readonly user: string
    readonly time: number
    readonly comment: string | null
  } | null
  readonly silenced: boolean
  readonly accepted: boolean
  readonly flapping: boolean
  readonly returns: number
  /** When its own fault ended. */
  readonly clearedAt: number | null
  /** When it resolves, unless the fault returns. */
  readonly resolvesAt: number | null
  readonly update: string | null
  /** Null unless the query names the alert. Absent up to release 0.5.0. */
  readonly deliveries?: readonly ApiDelivery[] | null
  /** The most significant first. */
  readonly conditions: readonly ApiCondition[]
  readonly omittedConditions: number
}

export interface ApiCheckResult {
  readonly check: string
  readonly verdict: 'passed' | 'failed' | 'unknown'
  readonly judged: number
  readonly failed: number
  /** This and the time of the run are only in the continuous results. */
  readonly accepted?: number
  readonly time?: number
  readonly unknown: number
}

export interface AlertsResponse extends NotedResponse {
  /** Open alerts first, worst first. */
  readonly alerts: readonly ApiAlert[]
  /** Null if alerts were never evaluated, and for an earlier time. */
  readonly evaluation: {
    readonly time: number
    readonly current: boolean
    readonly problems: readonly string[]
    readonly checks: readonly ApiCheckResult[]
    readonly pendingChecks?: readonly string[]
  } | null
  /** Null for an earlier time. Absent in the response of a site that runs release 0.5.0. */
  readonly inEffect?: InEffectCounts | null
  /** Null for an earlier time. */
  readonly probesOn: boolean | null
  /** Null for an earlier time. */
  readonly flowLearningOn: boolean | null
}

/** The latest outcome of a poll. */
export interface Polled<T> {
  readonly data?: T
  readonly error?: { readonly message: string }
  /** Time since the last successful response. */
  readonly ageMs: number
}

/** Several polls have been missed by then. */
const MAX_POLL_AGE_MS = 25_000

export const isOutdated = ({ error, ageMs }: Polled<unknown>): boolean =>
  error !== undefined || ageMs > MAX_POLL_AGE_MS

export const isOpen = ({ state }: ApiAlert): boolean => state !== 'resolved'

/** An acknowledged alert is still firing. */
export const isFiring = ({ state }: ApiAlert): boolean => state === 'firing' || state === 'acknowledged'

export const involvesHost = ({ hostname, cause, conditions }: ApiAlert, name: string) =>
  [
    hostname,
    cause?.hostname,
    ...conditions.flatMap((condition) => [condition.hostname, condition.peer]),
  ].includes(name)

/** True if traffic is or may be lost. */
export const isSevere = ({ severity }: Pick<ApiAlert, 'severity'>): boolean =>
  severity === 'ERROR' || severity === 'CRITICAL'

/** These warnings cast no doubt on a result. Any other does, including one that a later release adds. */
const HARMLESS_WARNING_CODES: ReadonlySet<string> = new Set([
  ...['as-of', 'changes', 'changes-lately', 'past-begins', 'alerts-unverified'],
  ...['clocks-wrong', 'probes-off', 'no-blueprint', 'no-own-checks', 'config-ignored', 'unverified'],
  ...['accepted', 'suppressed', 'suppression-over', 'baseline-empty', 'unseen'],
])

/** Returns the warnings that a response may be stale or incomplete. */
export const listDoubts = (response: NotedResponse | undefined) =>
  (response?.notes ?? []).filter(({ code }) => !HARMLESS_WARNING_CODES.has(code))

/** Returns true if a live response would list any fault that the checks can find. */
export function isFullyEvaluated(response: AlertsResponse): boolean {
  const { current = false, checks = [], pendingChecks = [] } = response.evaluation ?? {}
  return current && checks.length > 0 && pendingChecks.length === 0 && listDoubts(response).length === 0
}

export interface AlertCount {
  readonly level: 'bad' | 'warning' | 'unknown' | 'unused'
  /** `3`, `3?` if the list may be wrong, or `?` if it proves nothing. */
  readonly text: string
  readonly label: string
}

/** Counts the firing alerts. Zero is neutral: it takes more to call the network healthy. */
export function countAlerts(poll: Polled<AlertsResponse>): AlertCount {
  const unknown: AlertCount = { level: 'unknown', text: '?', label: 'Alerts unknown' }
  if (!poll.data || isOutdated(poll)) return unknown
  const firing = poll.data.alerts.filter(isFiring)
  const isCertain = isFullyEvaluated(poll.data)
  if (firing.length === 0) return isCertain ? { level: 'unused', text: '0', label: '0 alerts' } : unknown
  const label = `${firing.length} ${firing.length === 1 ? 'alert' : 'alerts'}`
  return {
    level: firing.some(isSevere) ? 'bad' : 'warning',
    text: `${firing.length}${isCertain ? '' : '?'}`,
    label: isCertain ? label : `${label}, unconfirmed`,
  }
}

/** A telemetry server is named by its address, and has no node page. */
export const isAboutNode = ({ source, name }: ApiCondition): boolean =>
  source !== 'event' || name !== 'Cluster'
