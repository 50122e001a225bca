import { shortenAtClause } from '../../base/text/format/clauses.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import type { AlertHeadline } from '../../protocol/alerts/headline.ts'
import type { AlertDetails, Event, Severity } from '../../protocol/alerts/notifications.ts'
import { formatEventTime, toSingleLine } from './format.ts'
import { listRelated } from './related-conditions.ts'
import { composeAlertTitle, composeEventTitle } from './title.ts'

const MAX_FIELD_CHARS = 1000
/** A summary of 100 missed alerts must fit in one Slack message. */
const MAX_LISTED_CHARS = 250

/**
 * What a person reads about an event, in that order. Every channel for people renders this. Its strings are
 * single printable lines that include text from the network, so each channel must escape them.
 */
export interface Page {
  /** An accepted alert is closed, but nothing was repaired. */
  readonly status: Severity | 'RESOLVED' | 'ACCEPTED'
  /** Who lost what, and where if that fits. */
  readonly title: string
  /** The failed object, if the title has no room for it. */
  readonly where?: string | undefined
  /** The rest of a statement that begins in the title. */
  readonly detail?: string | undefined
  /** Set for every firing alert, if only to say that it is not known. */
  readonly cause?: string | undefined
  readonly command?: string
  readonly url?: string | undefined
  /** Why an alert is sent again. */
  readonly update?: string | undefined
  /** The other conditions of a firing alert, or the alerts of a summary. */
  readonly related: readonly string[]
  /** The alert's number and times, or the time of any other event. */
  readonly footer: string
}

/** A line below the title. */
export interface PageField {
  readonly label: string
  readonly text: string
  readonly kind: 'text' | 'command' | 'link'
}

const toLine = (text: string): string => shortenAtClause(toSingleLine(text).trim(), MAX_FIELD_CHARS)

export function buildPage(event: Event): Page {
  const { alert, recovers, severity } = event
  const hostname = toLine(event.hostname)
  if (!alert) {
    const heading = composeEventTitle(toLine(event.message), toLine(event.type), hostname)
    const related = (event.missedAlerts ?? []).map((line) => shortenAtClause(toLine(line), MAX_LISTED_CHARS))
    return { status: severity, ...heading, related, footer: formatEventTime(event) }
  }
  // The rows of releases before 0.5.0 have only the summary.
  const headline: AlertHeadline = alert.headline ?? { fault: alert.summary }
  const fault = toLine(headline.fault)
  const place = headline.place && toLine(headline.place)
  const loss = headline.loss && {
    ...headline.loss,
    victims: headline.loss.victims.map(toLine),
    peers: (headline.loss.peers ?? []).map(toLine),
  }
  const cause = alert.cause === undefined ? undefined : toLine(alert.cause)
  const heading = composeAlertTitle(
    { ...headline, fault, ...(place && { place }), ...(loss && { loss }) },
    hostname,
  )
  const { id, url, isAccepted } = alert
  if (recovers) {
    const duration = formatAge(Math.max(0, (alert.resolvedAt ?? event.time) - alert.since))
    const footer = `Alert ${id}, ${isAccepted ? 'closed as accepted after' : 'lasted'} ${duration}`
    return { status: isAccepted ? 'ACCEPTED' : 'RESOLVED', ...heading, cause, url, related: [], footer }
  }
  const { conditions, conditionCount } = alert.folded ?? alert
  return {
    status: severity,
    ...heading,
    cause: cause ?? 'not known',
    command: `netq show alerts ${id}`,
    url,
    update: describeUpdate(alert),
    related: listRelated(conditions.map(toLine), conditionCount, fault),
    footer: `Alert ${id}, since ${formatEventTime({ time: alert.since })}`,
  }
}

function describeUpdate({ isCorrection, escalatedFrom, update, headline }: AlertDetails): string | undefined {
  if (isCorrection) return 'this corrects an earlier page'
  // The title names the nodes that it has spread to.
  const change = headline?.hasSpread ? 'the loss has spread' : update
  const parts = [escalatedFrom && `escalated from ${escalatedFrom}`, change].filter(Boolean)
  return parts.length > 0 ? toLine(parts.join('; ')) : undefined
}

export function listFields({ where, detail, cause, command, url, update }: Page): PageField[] {
  const fields = [
    { label: 'Where', text: where, kind: 'text' },
    { label: 'Detail', text: detail, kind: 'text' },
    { label: 'Probable cause', text: cause, kind: 'text' },
    { label: 'Next', text: command, kind: 'command' },
    { label: 'Open in netq', text: url, kind: 'link' },
    { label: 'Update', text: update, kind: 'text' },
  ] as const
  return fields.flatMap(({ text, ...field }) => (text ? { ...field, text } : []))
}

export const RELATED_LABEL = 'Also'

/**
 * Formats the lines between the title and the footer.
 * @param formatField adds a channel's markup
 * @param escapeText keeps a related condition from becoming markup
 */
export function formatPageBody(
  page: Page,
  formatField = ({ label, text }: PageField): string => `${label}: ${text}`,
  escapeText = (text: string): string => text,
): string[] {
  const related = page.related.map((line) => `- ${escapeText(line)}`)
  return [
    ...listFields(page).map(formatField),
    ...(related.length > 0 ? [`${RELATED_LABEL}:`] : []),
    ...related,
  ]
}
