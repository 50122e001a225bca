import { createHash } from 'node:crypto'
import type { AlertDetails } from '../../contracts/events/notifications.ts'
import { formatIsoTimeOrEpoch, summarizeBatch, toSingleLine, truncateMessage } from './format.ts'
import { type Event, type Notification, SEVERITIES } from './types.ts'

/** PagerDuty accepts 512 KB per event. The rest is reserved for the fields around the event list. */
const MAX_BURST_BYTES = 500 * 1024
const MAX_LISTED_CONDITIONS = 50

/** An alert has an incident for each severity, because a trigger for an open incident pages nobody. */
export const getIncidentName = ({ subject, alert }: Event): string =>
  alert ? `${subject} ${alert.severity}` : subject

/** Builds the Events API payload for one notification, without the routing key. */
export function toPagerDutyEvent({ event, filter }: Notification) {
  const key = toDedupKey(getIncidentName(event))
  if (event.recovers) return toPagerDutyResolve(key)
  return {
    event_action: 'trigger',
    dedup_key: key,
    ...(event.alert?.url && { links: [{ href: event.alert.url, text: 'Open in netq' }] }),
    payload: {
      summary: formatSummary(event.message),
      source: toSingleLine(event.hostname) || 'netq',
      severity: event.severity.toLowerCase(),
      timestamp: formatIsoTimeOrEpoch(event.time),
      class: event.type,
      component: toSingleLine(event.subject),
      custom_details: {
        id: event.id,
        filter: toSingleLine(filter),
        message: formatDetail(event.message),
        ...(event.alert && toAlertFields(event.alert)),
      },
    },
  }
}

export const toPagerDutyResolve = (key: string) => ({ event_action: 'resolve', dedup_key: key })

function toAlertFields(alert: AlertDetails) {
  const { id, since, cause, labels, conditions, conditionCount } = { ...alert, ...alert.folded }
  const listed = conditions.slice(0, MAX_LISTED_CONDITIONS).map(formatSummary)
  const omitted = conditionCount - listed.length
  return {
    alert: id,
    since: formatIsoTimeOrEpoch(since),
    ...(cause === undefined ? {} : { probable_cause: formatSummary(cause) }),
    ...(labels && { labels }),
    conditions: omitted > 0 ? [...listed, `and ${omitted} more`] : listed,
  }
}

/**
 * Builds one Events API payload that lists as many notifications as fit.
 * @returns the payload, and in `count` the number of leading notifications that it includes
 */
export function toPagerDutyBurst(notifications: readonly Notification[], server: string) {
  const events: string[] = []
  let bytes = 0
  for (const { event } of notifications) {
    const line = `${event.id} ${formatIsoTimeOrEpoch(event.time)} ${event.severity} ${formatDetail(event.message)}`
    bytes += Buffer.byteLength(JSON.stringify(line)) + 1
    if (bytes > MAX_BURST_BYTES) break
    events.push(line)
  }
  const included = notifications.slice(0, events.length)
  const highest = SEVERITIES.findLast((severity) => included.some(({ event }) => event.severity === severity))
  const incident = {
    event_action: 'trigger',
    dedup_key: toDedupKey(`netq burst ${included[0]?.event.id}`),
    payload: {
      summary: formatSummary(summarizeBatch(included)),
      source: server,
      severity: (highest ?? 'INFO').toLowerCase(),
      timestamp: formatIsoTimeOrEpoch(included[0]?.event.time ?? 0),
      class: 'burst',
      custom_details: { events },
    },
  }
  return { incident, count: included.length }
}

/** PagerDuty accepts keys of up to 255 characters, so longer subjects are hashed. */
function toDedupKey(subject: string): string {
  return subject.length <= 255 ? subject : `sha256 ${createHash('sha256').update(subject).digest('hex')}`
}

/** PagerDuty accepts summaries of up to 1,024 characters. */
const formatSummary = (message: string) => truncateMessage(toSingleLine(message), 1024) || '(no message)'

const formatDetail = (message: string) => truncateMessage(toSingleLine(message), 10_000)
