import type { Alert, StoredCondition } from '../../model/alerts/alert.ts'
import { checkNames } from '../../model/queries/check-specs.ts'
import { formatAge } from '../../text/format/duration.ts'
import { pluralize } from '../../text/format/plurals-and-periods.ts'
import { formatTable, toPrintable } from '../../text/format/table.ts'
import { formatLabels } from '../../text/net/labels.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { toHeaders } from '../core/result-columns.ts'
import { ALERTS_SCHEMA } from './json.ts'

const LABEL_CHARS = 15
const MAX_SUGGESTED_CHECKS = 3
/** The change behind an alert precedes it by up to a poll of the agent and a round of checks. */
const CHANGES_LEAD_MS = 60_000
const CHANGES_TRAIL_MS = 10_000

const formatAgo = (time: number | undefined, at: number) =>
  time === undefined ? '-' : `${formatAge(at - time)} ago`

/** The summary names the host, and comes last so that it may wrap. */
export function formatAlertList(alerts: readonly Alert[], at: number): string {
  const hasResolved = alerts.some(({ resolvedAt }) => resolvedAt !== undefined)
  const rows = alerts.map(({ id, severity, state, since, resolvedAt, summary }) => [
    ...[id, severity, state, formatAgo(since, at)],
    ...(hasResolved ? [resolvedAt === undefined ? '-' : formatAge(resolvedAt - since)] : []),
    summary,
  ])
  const headers = toHeaders(
    ALERTS_SCHEMA.columns.filter(({ field }) => hasResolved || field !== 'resolvedAt'),
  )
  return `Matching alerts records:\n${formatTable(headers, rows)}`
}

/** @param isLive false for an earlier time, at which the alert cannot be acknowledged */
export function formatSingleAlert(alert: Alert, at: number, isLive: boolean): string {
  const { cause, acknowledgment, omitted } = alert
  const formatTime = (time: number | undefined) =>
    time === undefined ? undefined : `${formatIsoSeconds(time)} (${formatAgo(time, at)})`
  const fields = {
    State: alert.notification?.silenced ? `${alert.state} (silenced)` : alert.state,
    Severity: alert.severity,
    Hostname: alert.hostname,
    Labels: alert.labels && formatLabels(alert.labels),
    Started: formatTime(alert.since),
    Fired: formatTime(alert.firedAt),
    Resolved: formatTime(alert.resolvedAt),
    'Probable cause': cause && `${cause.hostname}: ${cause.text} (${formatAgo(cause.time, at)})`,
    Acknowledged: acknowledgment && `${formatTime(acknowledgment.time)} by ${acknowledgment.user}`,
    Comment: acknowledgment?.comment,
  }
  const lines = Object.entries(fields).flatMap(([label, value]) =>
    value === undefined ? [] : `${`${label}:`.padEnd(LABEL_CHARS)} ${value}`,
  )
  const toRow = ({ clearedAt, severity, source, name, since, message }: StoredCondition) => [
    // A resolved alert has no active condition, whether or not each has a time.
    clearedAt === undefined && alert.state !== 'resolved' ? 'active' : 'cleared',
    ...[severity, `${source} ${name}`, formatAgo(since, at), message],
  ]
  return [
    toLines([`Alert ${alert.id}: ${alert.summary}`, ...lines, '']),
    formatTable(['Status', 'Severity', 'Source', 'Started', 'Condition'], alert.conditions.map(toRow)),
    toLines(omitted ? [`and ${pluralize(omitted, 'more condition')}`] : []),
    toLines(['', 'Next steps:', ...listNextCommands(alert, isLive).map((command) => `  ${command}`)]),
  ].join('')
}

const toLines = (lines: readonly string[]) => lines.map((line) => `${toPrintable(line)}\n`).join('')

function listNextCommands(alert: Alert, isLive: boolean): string[] {
  const { id, state, conditions, since, firedAt = since, cause } = alert
  const isCurrent = isLive && state !== 'resolved'
  // Times are printed in whole seconds, so round up to one at which the alert had begun.
  const around = isCurrent ? '' : ` around ${formatIsoSeconds(firedAt + 999)}`
  const checks = conditions
    .filter(({ source, name }) => source === 'check' && checkNames.includes(name))
    .map(({ name }) => name)
    // The check of the cluster cannot read the history.
    .filter((name) => isCurrent || name !== 'cluster')
  const from = Math.min(since, cause?.time ?? since) - CHANGES_LEAD_MS
  return [
    ...(conditions.some(({ scope }) => scope === 'node') ? [`netq show agents${around}`] : []),
    ...[...new Set(checks)].slice(0, MAX_SUGGESTED_CHECKS).map((check) => `netq check ${check}${around}`),
    ...(checks.length > 0 ? [`netq check all explain${around}`] : []),
    `netq show changes between ${formatIsoSeconds(from)} and ${formatIsoSeconds(since + CHANGES_TRAIL_MS)}`,
    ...(isLive && state === 'firing' ? [`netq ack alert ${id} comment <text>`] : []),
    ...(isLive && state === 'acknowledged' ? [`netq unack alert ${id}`] : []),
  ]
}
