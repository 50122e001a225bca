import { createBatchingChannel } from './adaptive-batcher.ts'
import { isCaUnused, UNUSED_CA_ISSUE } from './ca.ts'
import {
  defuseMentions,
  formatAlertDetails,
  formatEventTime,
  formatEventTypeCounts,
  formatSeverityCounts,
  toSingleLine,
  truncateMessage,
} from './format.ts'
import { HttpPoster } from './http-post.ts'
import {
  defineIntegration,
  httpUrlSchema,
  integrationEntrySchema,
  singleLineTextSchema,
} from './integration-type.ts'
import { proxySchema } from './proxy.ts'
import type { Event, Notification } from './types.ts'

const MAX_EVENTS_WITHOUT_SUMMARY = 20
const MAX_CONDITIONS = 10
/** Slack truncates messages at 40,000 characters. */
const MAX_MESSAGE_CHARS = 39_000

/**
 * Formats one line per event, with its ID so that resends can be recognized, and the conditions of an alert
 * below it. More than 20 events get a summary line instead of conditions. A final line counts any that did
 * not fit.
 */
export function formatSlackMessage(notifications: readonly Notification[], tag: string | undefined): string {
  const isSummarized = notifications.length > MAX_EVENTS_WITHOUT_SUMMARY
  const lines = isSummarized ? [formatSummaryLine(notifications)] : []
  let remainingChars = MAX_MESSAGE_CHARS - (lines[0]?.length ?? 0) - 200 - (tag?.length ?? 0)
  for (const [index, { event }] of notifications.entries()) {
    const details = isSummarized ? [] : formatAlertDetails(event, MAX_CONDITIONS).map(toSlackText)
    const text = [formatEventLine(event), ...details].join('\n')
    remainingChars -= text.length + 1
    if (remainingChars < 0) {
      const last = toSlackText(notifications.at(-1)!.event.id)
      lines.push(
        `... and ${notifications.length - index} more, up to [${last}]; see the notifier log for the full list`,
      )
      break
    }
    lines.push(text)
  }
  return [...lines, ...(tag === undefined ? [] : [tag])].join('\n')
}

function formatSummaryLine(notifications: readonly Notification[]): string {
  const types = toSlackText(truncateMessage(formatEventTypeCounts(notifications), 1000))
  return `*${notifications.length} events*: ${formatSeverityCounts(notifications)} (${types})`
}

function formatEventLine(event: Event): string {
  const message = toSlackText(truncateMessage(event.message, 1000))
  const link = event.alert?.url ? ` <${event.alert.url}|Open in netq>` : ''
  return `${formatEventTime(event)} *${event.severity}* ${message}${link} [${toSlackText(event.id)}]`
}

/** Matches what Slack could render as a style, or as an emoji, such as `:100:` in an IPv6 address. */
const MARKUP_PATTERN = /[*~`]|(?<![a-z\d])_|:[\w+-]+:/i

/**
 * Keeps untrusted text from becoming a mention, a link or markup. Slack has escapes only for `&`, `<` and
 * `>`, so mentions and URLs are broken up, and text with markup becomes inline code.
 */
function toSlackText(text: string): string {
  const escaped = defuseMentions(toSingleLine(text))
    .replace(/:(?=\/\/)|(?<=\bwww)\.|(?<=\bmailto):/gi, '[$&]')
    .replace(/&/g, '&amp;')
    .replace(/</g, '&lt;')
    .replace(/>/g, '&gt;')
  return MARKUP_PATTERN.test(escaped) ? `\`${escaped.replaceAll('`', "'")}\`` : escaped
}

/** Sends all pending events as one message, because a Slack webhook accepts about one per second. */
export const slackIntegration = defineIntegration({
  type: 'slack',
  secrets: ['webhook', 'url'],
  schema: (zod) =>
    integrationEntrySchema(zod, 'slack', {
      webhook: httpUrlSchema(zod, 'webhook').describe("the URL of Slack's incoming webhook"),
      tag: singleLineTextSchema(zod, 'tag').describe('appended to every message, such as @netops').optional(),
      url: httpUrlSchema(zod, 'url').describe('a relay to post to instead').optional(),
      proxy: proxySchema(zod).optional(),
    }).refine(({ ca, url, webhook }) => !isCaUnused(ca, url ?? webhook), UNUSED_CA_ISSUE),
  createChannel(settings, context) {
    const { webhook, url, tag } = settings
    const poster = new HttpPoster(url ?? webhook, settings, context)
    // `link_names` turns `@name` in the tag into a mention.
    const options = { unfurl_links: false, ...(tag === undefined ? {} : { link_names: true }) }
    return createBatchingChannel(
      (batch, signal) =>
        poster.post(JSON.stringify({ text: formatSlackMessage(batch, tag), ...options }), signal),
      () => poster.close(),
    )
  },
})
