import { createHash } from 'node:crypto'
import type { AlertDetails } from '../../protocol/alerts/notifications.ts'
import { type Event, type Notification, SEVERITIES } from '../channel.ts'
import {
  formatIsoTimeOrEpoch,
  formatSeverityCounts,
  summarizeBatch,
  toSingleLine,
  truncateMessage,
} from '../page/format.ts'
import { buildPage, type Page } from '../page/page.ts'
import { MAX_TITLE_CHARS } from '../page/title.ts'

/** PagerDuty accepts 512 KB per event. The rest is reserved for the fields around the event list. */
const MAX_BURST_BYTES = 500 * 1024

/** An alert has an incident for each severity, because a trigger for an open incident pages nobody. */
export const getIncidentName = ({ subject, alert }: Event): string =>
  alert ? `${subject} ${alert.severity}` : subject

/** A burst is named after its first event, so that a retry does not open a second incident. */
export const getBurstName = ({ id }: Event): string => `netq burst ${id}`

/** Builds the Events API payload for one notification, without the routing key. */
export function toPagerDutyEvent({ event, filter }: Notification) {
  const key = toDedupKey(getIncidentName(event))
  if (event.recovers) return toPagerDutyResolve(key)
  const { alert } = event
  const page = buildPage(event)
  return {
    event_action: 'trigger',
    dedup_key: key,
    client: 'netq',
    ...(page.url && { client_url: page.url, links: [{ href: page.url, text: 'Open in netq' }] }),
    payload: {
      summary: page.title,
      source: toSingleLine(event.hostname) || 'netq',
      severity: event.severity.toLowerCase(),
      timestamp: formatIsoTimeOrEpoch(event.time),
      class: event.type,
      component: toSingleLine(alert?.component ?? event.subject),
      custom_details: {
        ...(alert && toAlertFields(alert, page)),
        id: event.id,
        filter: toSingleLine(filter),
        // Event rules match on the line that syslog gets.
        message: formatDetail(event.message),
      },
    },
  }
}

export const toPagerDutyResolve = (key: string) => ({ event_action: 'resolve', dedup_key: key })

function toAlertFields({ id, since, cause, labels }: AlertDetails, page: Page) {
  return {
    where: page.where,
    detail: page.detail,
    probable_cause: cause && page.cause,
    next: page.command,
    update: page.update,
    conditions: page.related,
    alert: id,
    since: formatIsoTimeOrEpoch(since),
    labels,
  }
}

/**
 * Builds one Events API payload that lists as many notifications as fit.
 * @returns the payload, and in `count` the number of leading notifications that it includes
 */
export function toPagerDutyBurst(notifications: readonly Notification[], server: string, name: string) {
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
    dedup_key: toDedupKey(name),
    client: 'netq',
    payload: {
      summary: formatBurstSummary(included),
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

function formatBurstSummary(burst: readonly Notification[]): string {
  const summary = summarizeBatch(burst)
  return summary.length <= MAX_TITLE_CHARS
    ? summary
    : `${burst.length} events: ${formatSeverityCounts(burst)}`
}

const formatDetail = (message: string) => truncateMessage(toSingleLine(message), 10_000)
