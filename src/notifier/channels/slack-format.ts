import { shortenAtClause } from '../../base/text/format/clauses.ts'
import type { Notification } from '../channel.ts'
import {
  defuseBrackets,
  defuseMentions,
  formatEventTypeCounts,
  formatSeverityCounts,
  toSingleLine,
} from '../page/format.ts'
import {
  buildPage,
  formatPageBody,
  listFields,
  type Page,
  type PageField,
  RELATED_LABEL,
} from '../page/page.ts'

const MAX_EVENTS_WITHOUT_SUMMARY = 20
/** Slack truncates messages at 40,000 characters. */
const MAX_MESSAGE_CHARS = 39_000
/** A page has up to three blocks, and a message up to 50. More headers than this are hard to scan. */
const MAX_PAGES_AS_BLOCKS = 10

/**
 * Formats the whole message as `mrkdwn`. Each page has its event's ID, so that resends can be recognized.
 * More than 20 get a summary line instead of their related conditions. A final line counts any that did not
 * fit.
 */
export function formatSlackText(notifications: readonly Notification[], tag: string | undefined): string {
  const isSummarized = notifications.length > MAX_EVENTS_WITHOUT_SUMMARY
  const lines = isSummarized ? [formatSummaryLine(notifications)] : []
  let remainingChars = MAX_MESSAGE_CHARS - (lines[0]?.length ?? 0) - 200 - (tag?.length ?? 0)
  for (const [index, { event }] of notifications.entries()) {
    const page = buildPage(event)
    const heading = `*${page.status}* ${escapeMrkdwn(page.title)}`
    const body = formatPageBody(isSummarized ? { ...page, related: [] } : page, formatField, escapeMrkdwn)
    const footer = `${page.footer} [${escapeMrkdwn(event.id)}]`
    const text = [heading, ...body, footer].join(isSummarized ? ' | ' : '\n')
    remainingChars -= text.length + 2
    if (remainingChars < 0) {
      const last = escapeMrkdwn(notifications.at(-1)!.event.id)
      lines.push(
        `... and ${notifications.length - index} more, up to [${last}]; see the notifier log for the full list`,
      )
      break
    }
    lines.push(text)
  }
  return [lines.join(isSummarized ? '\n' : '\n\n'), ...(tag === undefined ? [] : [tag])].join('\n')
}

function formatSummaryLine(notifications: readonly Notification[]): string {
  const types = escapeMrkdwn(shortenAtClause(formatEventTypeCounts(notifications), 1000))
  return `*${notifications.length} events*: ${formatSeverityCounts(notifications)} (${types})`
}

function formatField({ label, text, kind }: PageField): string {
  if (kind === 'link') return `<${text}|${label}>`
  return `${label}: ${kind === 'command' ? `\`${text}\`` : escapeMrkdwn(text)}`
}

/** Breaks up what Slack would turn into a mention or a link by itself. */
const defuseLinks = (text: string): string =>
  defuseMentions(toSingleLine(text)).replace(/:(?=\/\/)|(?<=\bwww)\.|(?<=\bmailto):/gi, '[$&]')

/** Matches what Slack could render as a style, or as an emoji, such as `:100:` in an IPv6 address. */
const MARKUP_PATTERN = /[*~`]|(?<![a-z\d])_|:[\w+-]+:/i

/** Slack has escapes only for `&`, `<` and `>`, so a word with other markup becomes inline code. */
function escapeMrkdwn(text: string): string {
  return defuseLinks(text)
    .replace(/&/g, '&amp;')
    .replace(/</g, '&lt;')
    .replace(/>/g, '&gt;')
    .replace(/\S+/g, (word) => (MARKUP_PATTERN.test(word) ? `\`${word.replaceAll('`', "'")}\`` : word))
}

/**
 * Builds the Block Kit form of the message, unless it has too many pages. Text from the network goes only
 * into `plain_text` objects and `text` elements, in which Slack interprets no markup.
 */
export function buildSlackBlocks(
  notifications: readonly Notification[],
  tag: string | undefined,
): object[] | undefined {
  if (notifications.length > MAX_PAGES_AS_BLOCKS) return undefined
  const pages = notifications.flatMap(({ event }) => toPageBlocks(buildPage(event), event.id))
  // Slack shows the blocks in place of the text, so the mention must be among them.
  const mention = { type: 'section', text: { type: 'mrkdwn', text: tag, verbatim: false } }
  return tag === undefined ? pages : [...pages, mention]
}

/** Defusing adds characters, and Slack rejects a longer header. */
const MAX_HEADER_CHARS = 150

function toPageBlocks(page: Page, eventId: string): object[] {
  const heading = shortenAtClause(toLiteral(`${page.status}: ${page.title}`), MAX_HEADER_CHARS)
  const related = page.related.map((line) => toSection(toTextElement(line)))
  const elements = [
    ...listFields(page).map(toFieldSection),
    ...(related.length > 0
      ? [
          toSection(toLabel(`${RELATED_LABEL}:`)),
          { type: 'rich_text_list', style: 'bullet', elements: related },
        ]
      : []),
  ]
  return [
    { type: 'header', text: toPlainText(heading) },
    ...(elements.length > 0 ? [{ type: 'rich_text', elements }] : []),
    { type: 'context', elements: [toPlainText(toLiteral(`${page.footer} [${eventId}]`))] },
  ]
}

/** The link is no button, because a click on one calls the Slack app, which a webhook does not serve. */
function toFieldSection({ label, text, kind }: PageField): object {
  if (kind === 'link') return toSection({ type: 'link', url: text, text: label })
  const value = { ...toTextElement(text), ...(kind === 'command' && { style: { code: true } }) }
  return toSection(toLabel(`${label}: `), value)
}

const toLiteral = (text: string): string => defuseBrackets(defuseLinks(text))
const toPlainText = (text: string): object => ({ type: 'plain_text', text, emoji: false })
const toTextElement = (text: string): object => ({ type: 'text', text: toLiteral(text) })
const toLabel = (text: string): object => ({ type: 'text', text, style: { bold: true } })
const toSection = (...elements: object[]): object => ({ type: 'rich_text_section', elements })
