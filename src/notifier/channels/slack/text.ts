import {
  formatEventTime,
  formatSeverityCounts,
  formatTypeCounts,
  toSingleLine,
  truncateMessage,
} from '../format.ts'
import type { Notification } from '../types.ts'

const MAX_LINES_WITHOUT_SUMMARY = 20
/** Slack cuts a text off after 40,000 characters. */
const MAX_MESSAGE_CHARS = 39_000

/**
 * The text of one message: a line an event with its id, which is the same if it is ever sent again. More than
 * 20 events begin with their counts, and end with how many did not fit.
 */
export function formatSlackMessage(notifications: readonly Notification[], tag: string | undefined): string {
  const lines = notifications.map(formatEventLine)
  const footer = tag === undefined ? [] : [tag]
  if (lines.length <= MAX_LINES_WITHOUT_SUMMARY) return [...lines, ...footer].join('\n')
  const summary = `*${lines.length} events*: ${formatSeverityCounts(notifications)} (${escapeSlackText(truncateMessage(formatTypeCounts(notifications), 1000))})`
  let remainingChars = MAX_MESSAGE_CHARS - summary.length - 200 - (tag?.length ?? 0)
  const included: string[] = []
  for (const line of lines) {
    remainingChars -= line.length + 1
    if (remainingChars < 0) break
    included.push(line)
  }
  const omitted = notifications.slice(included.length)
  if (omitted.length === 0) return [summary, ...included, ...footer].join('\n')
  const last = omitted.at(-1)?.event.id ?? ''
  const omittedNote = `... and ${omitted.length} more, up to [${escapeSlackText(last)}]; see the notifier log for the full list`
  return [summary, ...included, omittedNote, ...footer].join('\n')
}

function formatEventLine({ event }: Notification): string {
  const message = escapeSlackText(toSingleLine(truncateMessage(event.message, 1000)))
  return `${formatEventTime(event)} *${event.severity}* ${message} [${escapeSlackText(event.id)}]`
}

/** The three characters that Slack asks to be written so; a message can then neither link nor call anyone. */
const escapeSlackText = (text: string) =>
  text.replace(/&/g, '&amp;').replace(/</g, '&lt;').replace(/>/g, '&gt;')
