import { createHash } from 'node:crypto'
import {
  formatIsoMillis,
  formatSeverityCounts,
  formatTypeCounts,
  getHighestSeverity,
  toSingleLine,
  truncateMessage,
} from '../format.ts'
import type { Notification } from '../types.ts'

/**
 * PagerDuty takes 512 KB an event; what is around the list of a burst's events is less than the difference.
 */
const MAX_BURST_BYTES = 500 * 1024

/** The event of the API for one notification, without its routing key. */
export function toPagerDutyEvent({ event, filter }: Notification) {
  const dedup = { dedup_key: toDedupKey(event.subject) }
  if (event.recovers) return { event_action: 'resolve', ...dedup }
  return {
    event_action: 'trigger',
    ...dedup,
    payload: {
      summary: formatSummary(event.message),
      source: event.hostname || 'netq',
      severity: event.severity.toLowerCase(),
      timestamp: formatIsoMillis(event.time),
      class: event.type,
      component: toSingleLine(event.subject),
      custom_details: { id: event.id, filter: toSingleLine(filter), message: formatDetail(event.message) },
    },
  }
}

/**
 * One event of the API for many notifications, with the ids and messages of all that fit into it.
 * @returns `count`: how many are in it, from the first
 */
export function toPagerDutyBurst(notifications: readonly Notification[], server: string) {
  const events: string[] = []
  let bytes = 0
  for (const { event } of notifications) {
    const line = `${event.id} ${formatIsoMillis(event.time)} ${event.severity} ${formatDetail(event.message)}`
    bytes += Buffer.byteLength(JSON.stringify(line)) + 1
    if (bytes > MAX_BURST_BYTES) break
    events.push(line)
  }
  const included = notifications.slice(0, events.length)
  const incident = {
    event_action: 'trigger',
    dedup_key: toDedupKey(`netq burst ${included[0]?.event.id}`),
    payload: {
      summary: formatSummary(
        `${included.length} events: ${formatSeverityCounts(included)} (${formatTypeCounts(included)})`,
      ),
      source: server,
      severity: getHighestSeverity(included).toLowerCase(),
      timestamp: formatIsoMillis(included[0]?.event.time ?? 0),
      class: 'burst',
      custom_details: { events },
    },
  }
  return { incident, count: included.length }
}

/** PagerDuty takes keys of up to 255 characters; a longer one is told by its hash. */
function toDedupKey(subject: string): string {
  return subject.length <= 255 ? subject : `sha256 ${createHash('sha256').update(subject).digest('hex')}`
}

/** PagerDuty takes up to 1,024 characters. */
const formatSummary = (message: string) => truncateMessage(toSingleLine(message), 1024) || '(no message)'

const formatDetail = (message: string) => truncateMessage(toSingleLine(message), 10_000)
