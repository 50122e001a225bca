import { toCheckKeyword } from '../../base/text/format/check-keyword.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { formatLabels } from '../../base/text/net/labels.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { type Alert, foldConditions, type StoredCondition } from '../../protocol/alerts/alert.ts'
import { isFlapping, predictResolution } from '../../protocol/alerts/resolution-wait.ts'
import { formatWaits, toWaitsJson } from '../../protocol/alerts/waits.ts'
import { checkNames } from '../../protocol/query/check-specs.ts'
import type { Block } from '../core/blocks.ts'
import { toRecordsBlock } from '../core/handler.ts'
import { toHeaders } from '../core/result-columns.ts'
import type { Delivery } from './deliveries.ts'
import { ALERTS_SCHEMA } from './json.ts'

const LABEL_CHARS = 15
const MAX_SUGGESTED_CHECKS = 3
/** The change behind an alert precedes it by up to a poll of the agent and a round of checks. */
const CHANGES_LEAD_MS = 60_000
const CHANGES_TRAIL_MS = 10_000

const formatAgo = (time: number | undefined, at: number) =>
  time === undefined ? '-' : `${formatAge(at - time)} ago`

function formatState(alert: Alert): string {
  const marks = [
    alert.isAccepted && 'accepted',
    alert.notification?.silenced && 'silenced',
    alert.state !== 'resolved' && isFlapping(alert.recurrence) && 'flapping',
    predictResolution(alert) !== undefined && 'absent now',
  ].filter(Boolean)
  return marks.length > 0 ? `${alert.state} (${marks.join(', ')})` : alert.state
}

/** Says why an alert is open although its fault is over. */
function describeAbsence(alert: Alert, at: number): string | undefined {
  if (alert.state === 'resolved' || alert.clearedAt === undefined) return undefined
  const absence = `absent for ${formatAge(at - alert.clearedAt)}`
  const end = predictResolution(alert)
  if (end === undefined) return `${absence}, but some of its effects remain`
  return `${absence}; unless it returns, the alert resolves in ${formatAge(Math.max(0, end - at))}`
}

/** The summary names the host, and comes last so that it may wrap. */
export function renderAlertList(alerts: readonly Alert[], at: number): Block[] {
  const hasResolved = alerts.some(({ resolvedAt }) => resolvedAt !== undefined)
  const rows = alerts.map((alert) => {
    const { id, severity, since, resolvedAt, summary, notification } = alert
    return [
      ...[id, severity, formatState(alert), formatAgo(since, at)],
      ...(hasResolved ? [resolvedAt === undefined ? '-' : formatAge(resolvedAt - since)] : []),
      notification?.update && resolvedAt === undefined ? `${summary}; ${notification.update}` : summary,
    ]
  })
  const headers = toHeaders(
    ALERTS_SCHEMA.columns.filter(({ field }) => hasResolved || field !== 'resolvedAt'),
  )
  return [toRecordsBlock('alerts', headers, rows)]
}

/** @param isLive false for an earlier time, at which the alert cannot be acknowledged */
export function renderSingleAlert(
  alert: Alert,
  deliveries: readonly Delivery[],
  at: number,
  isLive: boolean,
): Block[] {
  const { cause, acknowledgment, recurrence } = alert
  const { rows, omitted } = foldConditions(alert)
  const details = alert.conditions.length - rows.length
  const formatTime = (time: number | undefined) =>
    time === undefined ? undefined : `${formatIsoSeconds(time)} (${formatAgo(time, at)})`
  const fields = {
    State: formatState(alert),
    Update: alert.notification?.update,
    Fault: describeAbsence(alert, at),
    Returned: recurrence?.returns ? pluralize(recurrence.returns, 'time') : undefined,
    Severity: alert.severity,
    Hostname: alert.hostname,
    Labels: alert.labels && formatLabels(alert.labels),
    Started: formatTime(alert.since),
    Fired: formatTime(alert.firedAt),
    Waited: alert.waits && formatWaits(toWaitsJson(alert)),
    Resolved: formatTime(alert.resolvedAt),
    'Probable cause': cause ? `${cause.hostname}: ${cause.text} (${formatAgo(cause.time, at)})` : 'not known',
    [acknowledgment?.isAcceptance ? 'Accepted' : 'Acknowledged']:
      acknowledgment && `${formatTime(acknowledgment.time)} by ${acknowledgment.user}`,
    Comment: acknowledgment?.comment,
  }
  const lines = Object.entries(fields).flatMap(([label, value]) =>
    value === undefined ? [] : `${`${label}:`.padEnd(LABEL_CHARS)} ${value}`,
  )
  for (const [index, { channel, text, time }] of deliveries.entries()) {
    const label = index === 0 ? 'Delivery:' : ''
    const outcome = time === null ? text : `${text} at ${formatTime(time)}`
    lines.push(`${label.padEnd(LABEL_CHARS)} ${channel === null ? outcome : `${channel}: ${outcome}`}`)
  }
  // A resolved alert has no active condition, whether or not each has a time.
  const openStatus = alert.isAccepted ? 'accepted' : alert.state === 'resolved' ? 'cleared' : 'active'
  const toRow = ({ clearedAt, severity, source, name, since, message }: StoredCondition) => [
    clearedAt === undefined ? openStatus : 'cleared',
    ...[severity, `${source} ${name}`, formatAgo(since, at), message],
  ]
  return [
    toLines([`Alert ${alert.id}: ${alert.summary}`, ...lines, '']),
    { headers: ['Status', 'Severity', 'Source', 'Started', 'Condition'], rows: rows.map(toRow) },
    toLines(omitted ? [`and ${pluralize(omitted, 'more condition')}`] : []),
    toLines(
      details > 0
        ? [`For ${pluralize(details, 'related condition')}, run: netq show alerts ${alert.id} json`]
        : [],
    ),
    toLines(['', 'Next steps:', ...listNextCommands(alert, isLive).map((command) => `  ${command}`)]),
  ]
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
    ...[...new Set(checks)]
      .slice(0, MAX_SUGGESTED_CHECKS)
      .map((check) => `netq check ${toCheckKeyword(check)}${around}`),
    ...(checks.length > 0 ? [`netq check all explain${around}`] : []),
    `netq show changes between ${formatIsoSeconds(from)} and ${formatIsoSeconds(since + CHANGES_TRAIL_MS)}`,
    ...(isLive && state === 'firing' ? [`netq ack alert ${id} comment <text>`] : []),
    ...(isLive && state === 'acknowledged' ? [`netq unack alert ${id}`] : []),
    ...(isCurrent && maySilence(alert) ? [`netq silence ${alert.hostname} for 2h`] : []),
    ...(isCurrent && state !== 'pending' ? [`netq accept alert ${id} comment <text>`] : []),
  ]
}

/** A telemetry server is no node, and the name of a neighbor without an agent may be unsafe in a shell. */
const maySilence = ({ hostname, notification, conditions }: Alert): boolean =>
  !notification?.silenced && /^\w[\w.-]*$/.test(hostname) && conditions.some(({ name }) => name !== 'Cluster')
