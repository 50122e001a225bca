import { toPrintable } from '../../base/text/format/table.ts'
import { type Event, type Notification, SEVERITIES } from '../channel.ts'

/** Formats the event time in UTC, e.g. `2017-08-28T22:43:32Z`. */
export function formatEventTime({ time }: Pick<Event, 'time'>): string {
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
  const present = SEVERITIES.filter((severity) => counts.has(severity)).reverse()
  return present.map((severity) => `${counts.get(severity)!.length} ${severity}`).join(', ')
}

/** Returns e.g. `30 Link, 7 BgpSession`, most frequent first. */
export function formatEventTypeCounts(notifications: readonly Notification[]): string {
  const counts = Map.groupBy(notifications, ({ event }) => event.type)
  return [...counts]
    .sort(([a, group], [b, otherGroup]) => otherGroup.length - group.length || (a < b ? -1 : 1))
    .map(([type, group]) => `${group.length} ${toSingleLine(type)}`)
    .join(', ')
}

/** Returns e.g. `37 events: 2 CRITICAL, 35 INFO (30 Link, 7 BgpSession)`. */
export function summarizeBatch(batch: readonly Notification[]): string {
  return `${batch.length} events: ${formatSeverityCounts(batch)} (${formatEventTypeCounts(batch)})`
}

/** Inserts a space where Slack would see the start of `<!channel>` or `<url|text>`. */
export const defuseBrackets = (text: string): string => text.replace(/<(?=[^\s=\d])/g, '< ')

/** Inserts a space where a chat service would see a mention, as in `@channel`, or a channel, as in `#ops`. */
export function defuseMentions(text: string): string {
  return text.replace(/(?<![a-z\d])([@#])(?=[\p{L}_]|(?<=@)\d)/giu, '$1 ')
}
