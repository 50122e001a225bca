import { toPrintable } from '../../text/format/table.ts'
import type { Event, Notification, Severity } from './types.ts'
import { SEVERITIES } from './types.ts'

/** Formats the event time in UTC, e.g. `2017-08-28T22:43:32Z`. */
export function formatEventTime({ time }: Event): string {
  return formatIsoTimeOrEpoch(time).replace(/\.\d+Z$/, 'Z')
}

/** Formats a time as ISO 8601. An invalid time becomes the epoch, so that the event is still sent. */
export function formatIsoTimeOrEpoch(time: number): string {
  const date = new Date(time)
  return Number.isNaN(date.getTime()) ? new Date(0).toISOString() : date.toISOString()
}

/** Replaces line breaks and control characters, which names from a switch can contain. */
export function toSingleLine(text: string): string {
  return toPrintable(text.replace(/[\0-\x1f\x7f\u2028\u2029]+/g, ' '))
}

/** Truncates to `maxLength` UTF-16 units, ending in `...`, without splitting a surrogate pair. */
export function truncateMessage(text: string, maxLength: number): string {
  if (text.length <= maxLength) return text
  return `${text.slice(0, maxLength - 3).replace(/[\ud800-\udbff]$/, '')}...`
}

/** Returns e.g. `2 CRITICAL, 35 INFO`, most severe first. */
export function formatSeverityCounts(notifications: readonly Notification[]): string {
  const counts = Map.groupBy(notifications, ({ event }) => event.severity)
  return [...SEVERITIES]
    .reverse()
    .flatMap((severity) => {
      const group = counts.get(severity)
      return group ? [`${group.length} ${severity}`] : []
    })
    .join(', ')
}

/** Returns e.g. `30 Link, 7 BgpSession`, most frequent first. */
export function formatTypeCounts(notifications: readonly Notification[]): string {
  const counts = Map.groupBy(notifications, ({ event }) => event.type)
  return [...counts]
    .sort(([a, group], [b, otherGroup]) => otherGroup.length - group.length || (a < b ? -1 : 1))
    .map(([type, group]) => `${group.length} ${toSingleLine(type)}`)
    .join(', ')
}

export function getHighestSeverity(notifications: readonly Notification[]): Severity {
  const ranks = notifications.map(({ event }) => SEVERITIES.indexOf(event.severity))
  return SEVERITIES[ranks.reduce((a, b) => Math.max(a, b), 0)] ?? 'INFO'
}
