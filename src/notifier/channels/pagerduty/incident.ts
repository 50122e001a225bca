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
const mostBytes = 500 * 1024

/** The event of the API for one notification, without its routing key. */
export function toPagerDutyEvent({ event, filter }: Notification) {
  const about = { dedup_key: keyFor(event.subject) }
  if (event.recovers) return { event_action: 'resolve', ...about }
  return {
    event_action: 'trigger',
    ...about,
    payload: {
      summary: summaryOf(event.message),
      source: event.hostname || 'netq',
      severity: event.severity.toLowerCase(),
      timestamp: formatIsoMillis(event.time),
      class: event.type,
      component: toSingleLine(event.subject),
      custom_details: { id: event.id, filter: toSingleLine(filter), message: messageOf(event.message) },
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
    const line = `${event.id} ${formatIsoMillis(event.time)} ${event.severity} ${messageOf(event.message)}`
    bytes += Buffer.byteLength(JSON.stringify(line)) + 1
    if (bytes > mostBytes) break
    events.push(line)
  }
  const some = notifications.slice(0, events.length)
  const incident = {
    event_action: 'trigger',
    dedup_key: keyFor(`netq burst ${some[0]?.event.id}`),
    payload: {
      summary: summaryOf(`${some.length} events: ${formatSeverityCounts(some)} (${formatTypeCounts(some)})`),
      source: server,
      severity: getHighestSeverity(some).toLowerCase(),
      timestamp: formatIsoMillis(some[0]?.event.time ?? 0),
      class: 'burst',
      custom_details: { events },
    },
  }
  return { incident, count: some.length }
}

/** PagerDuty takes keys of up to 255 characters; a longer one is told by its hash. */
function keyFor(subject: string): string {
  return subject.length <= 255 ? subject : `sha256 ${createHash('sha256').update(subject).digest('hex')}`
}

/** PagerDuty takes up to 1,024 characters. */
const summaryOf = (message: string) => truncateMessage(toSingleLine(message), 1024) || '(no message)'

const messageOf = (message: string) => truncateMessage(toSingleLine(message), 10_000)
