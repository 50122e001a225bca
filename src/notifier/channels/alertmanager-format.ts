import { shortenAtClause } from '../../base/text/format/clauses.ts'
import { isNotice } from '../../protocol/alerts/notifications.ts'
import type { Event, Severity } from '../channel.ts'
import {
  defuseBrackets,
  defuseMentions,
  formatIsoTimeOrEpoch,
  toSingleLine,
  truncateMessage,
} from '../page/format.ts'
import { buildPage, formatPageBody } from '../page/page.ts'

/** An alert of the Alertmanager API v2. Its labels are its identity. */
export interface PostableAlert {
  readonly labels: Readonly<Record<string, string>>
  readonly annotations: Readonly<Record<string, string>>
  readonly startsAt: string
  readonly endsAt: string
  readonly generatorURL?: string
}

/*
 * Alertmanager resolves an alert at `endsAt`, unless it is posted again. An alert is refreshed every minute,
 * so its lifetime is how long netq can be down before that looks like a recovery. An event has no state from
 * which to refresh it.
 */
const ALERT_LIFETIME_MS = 3_600_000
const FAILURE_LIFETIME_MS = 24 * 3_600_000
const NOTICE_LIFETIME_MS = 15 * 60_000

/** Alertmanager ignores a resolution whose end is in the future by its own clock. */
const MAX_CLOCK_SKEW_MS = 5000

const MAX_LABEL_CHARS = 1000
const MAX_MESSAGE_CHARS = 1000

export function toFiringAlert(event: Event, now: number): PostableAlert {
  const lifetimeMs = event.alert
    ? ALERT_LIFETIME_MS
    : isNotice(event)
      ? NOTICE_LIFETIME_MS
      : FAILURE_LIFETIME_MS
  const startsAt = Math.min(event.alert?.since ?? event.time, now)
  return toPostableAlert(event, event.alert?.severity ?? event.severity, startsAt, now + lifetimeMs)
}

/** Ends the alert that was posted for the event's subject with this severity. */
export function toEndedAlert(event: Event, severity: Severity, now: number): PostableAlert {
  const endsAt = Math.min(event.time, now - MAX_CLOCK_SKEW_MS)
  return toPostableAlert(event, severity, Math.min(event.alert?.since ?? endsAt, endsAt), endsAt)
}

/** Ends the alert of the severity before an escalation, with a summary that does not read as a recovery. */
export function toSupersededAlert(event: Event, severity: Severity, now: number): PostableAlert {
  const ended = toEndedAlert(event, severity, now)
  const summary = `Not recovered, but escalated to ${event.severity}`
  const description = `${ended.annotations.summary}\n${ended.annotations.description}`
  return { ...ended, annotations: { ...ended.annotations, summary, description } }
}

function toPostableAlert(event: Event, severity: Severity, startsAt: number, endsAt: number): PostableAlert {
  const { alert } = event
  return {
    labels: {
      alertname: alert ? 'NetqAlert' : 'NetqEvent',
      ...(alert ? { alert_id: alert.id } : { type: toLabel(event.type), subject: toLabel(event.subject) }),
      hostname: toLabel(event.hostname),
      severity: severity.toLowerCase(),
      // The prefix keeps a node from replacing one of the above.
      ...Object.fromEntries(
        Object.entries(alert?.labels ?? {}).map(([key, value]) => [`label_${key}`, toLabel(value)]),
      ),
    },
    annotations: toAnnotations(event),
    startsAt: formatIsoTimeOrEpoch(startsAt),
    endsAt: formatIsoTimeOrEpoch(endsAt),
    ...(alert?.url && { generatorURL: alert.url }),
  }
}

/** Templates commonly show `summary` above `description`, and take the link from `generatorURL`. */
function toAnnotations(event: Event): PostableAlert['annotations'] {
  const page = buildPage(event)
  const lines = event.alert
    ? [...formatPageBody({ ...page, url: undefined }), page.footer]
    : [shortenAtClause(toSingleLine(event.message), MAX_MESSAGE_CHARS)]
  return {
    summary: toText(page.title),
    description: lines.map(toText).join('\n'),
    ...(event.alert?.cause !== undefined && { cause: toText(page.cause!) }),
  }
}

/**
 * Alertmanager's templates pass text to Slack unescaped, where `<!channel>` or `<url|text>` would be live.
 */
const toText = (text: string): string => defuseBrackets(defuseMentions(text))

const toLabel = (text: string): string => toText(truncateMessage(toSingleLine(text), MAX_LABEL_CHARS))
