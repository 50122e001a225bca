import { formatAge } from '../base/text/format/duration.ts'
import { convertTimesToSeconds } from '../base/text/format/json.ts'
import { formatTable } from '../base/text/format/table.ts'
import {
  ALERTS_DUTY,
  type DutyStatus,
  describeFailures,
  describeHandover,
  isUnreachable,
} from '../protocol/alerts/duties.ts'
import { formatRule } from '../protocol/alerts/notifications.ts'
import { adviseOnChannel } from '../protocol/messages/health-reasons.ts'
import { findWindow } from '../protocol/notifier/silence.ts'
import { hasLostSecret } from '../settings/framework/lost-secret.ts'
import { formatSyslogUrl } from '../settings/notifier/syslog-server.ts'
import { listReceivers, type Receiver, redactIntegration } from './channels/index.ts'
import { LOST_SECRET_PROBLEM } from './channels/lost-secret.ts'
import type { NotifierSettings } from './config/parse.ts'
import type { ReceiverStatus } from './dispatch/receiver-queue.ts'
import type { NotifierStatus } from './status-file.ts'

/** The notifier updates its status every 2 s. An older status is shown with a warning. */
const MAX_STATUS_AGE_MS = 10_000

/** A healthy receiver occasionally lags by this much. */
const MAX_NORMAL_LAG_MS = 30_000

export interface NotifierOverview {
  readonly running: boolean
  /** True if this server is the master, whose notifier does the sending. */
  readonly master: boolean
  /** The time since the notifier on another master last updated its status. Absent if it is responsive. */
  readonly masterSilentSeconds?: number | undefined
  /** Only for the text. */
  readonly masterAddress?: string | undefined
  /** Which server evaluates the alerts, and which delivers to each receiver. */
  readonly duties?: readonly DutyStatus[]
  /** Set during a restore drill. */
  readonly drill?: true | undefined
  readonly status: NotifierStatus | undefined
  readonly settings: NotifierSettings
  /** Each receiver's lag behind the change log, keyed by name. */
  readonly behind: Readonly<Record<string, { readonly behindMs?: number | undefined }>>
  /** The errors in the local netq.yml, one line each. */
  readonly mistakes: readonly string[]
  /** The doubtful settings, and the proxy variables that this server ignores, one line each. */
  readonly warnings?: readonly string[]
}

/** Builds the output of `netq show channels json`, which every user may read. */
export function toRedactedOverview({ settings, masterAddress: _, ...rest }: NotifierOverview): object {
  const lostSecrets = settings.integrations.filter(hasLostSecret).map(({ name }) => name)
  const overview = {
    ...rest,
    ...(lostSecrets.length > 0 && { lostSecrets }),
    settings: { ...settings, integrations: settings.integrations.map(redactIntegration) },
  }
  const timeKeys = ['updated', 'lastSent', 'since', 'time', 'from', 'until', 'failingSince']
  return convertTimesToSeconds(overview, timeKeys) as object
}

/** Builds the output of `netq show channels`. */
export function formatNotifierOverview(overview: NotifierOverview, logFile: string, now: number): string {
  const { running, master, masterSilentSeconds, status, settings, behind, mistakes: errors } = overview
  const isMasterSending = !master && masterSilentSeconds === undefined
  const { filters, silences, logLevel } = settings
  const receivers = listReceivers(settings).map((receiver) => {
    const { name, type, severity, ...rest } = describeReceiver(receiver, logFile)
    const details = Object.entries(rest).map(([key, value]) => `${key}: ${value}`)
    const localStatus = status?.sends
      ? formatReceiverStatus(status.lanes[receiver.name], now)
      : formatLag(behind[receiver.name]?.behindMs, isMasterSending)
    const duty = overview.duties?.find((one) => one.name === receiver.name)
    const receiverStatus = duty ? formatDuty(duty, localStatus, overview.masterAddress, now) : localStatus
    const liveState = hasLostSecret(receiver) ? `broken: ${LOST_SECRET_PROBLEM}` : receiverStatus
    const state = overview.drill && receiver.type !== 'syslog' ? 'off during the drill' : liveState
    return [name ?? receiver.name, type ?? receiver.type, severity ?? '-', details.join(', '), state]
  })
  const filterRows = filters.map(({ name, rule, output, terminateOnMatch }) => {
    const outputs = typeof output === 'string' ? output : output.join(', ') || 'syslog only'
    return [name, formatRule(rule), terminateOnMatch ? outputs : `${outputs} (continue)`]
  })
  const sections = [
    `${formatState(overview)}\nLog level: ${logLevel}\n`,
    settings.consoleUrl ? `Console URL: ${settings.consoleUrl}\n` : '',
    ...(running && status && now - status.updated > MAX_STATUS_AGE_MS
      ? [`Its status was last updated ${formatAge(now - status.updated)} ago; it may be hung.\n`]
      : []),
    ...errors.map((error) => `${error}\n`),
    ...(overview.warnings ?? []).map((warning) => `Warning: ${warning}\n`),
    `\n${formatTable(['Integration', 'Type', 'Severity', 'Details', 'Status'], receivers)}`,
    ...(overview.duties ?? [])
      .filter((duty) => isUnreachable(duty, now))
      .map(({ name }) => `\nNotifications to ${name} are overdue; ${adviseOnChannel(name)}\n`),
    `\n${formatTable(['Filter', 'Rule', 'Output'], filterRows)}`,
  ]
  const active = silences.map((silence) => findWindow(silence, now)).filter(({ until }) => until > now)
  if (active.length > 0) {
    const rows = active.map(({ name, rule, from = now, until }) => [
      name,
      formatRule(rule),
      formatAge(until - now),
      from > now ? formatAge(from - now) : '-',
    ])
    sections.push(`\n${formatTable(['Silence', 'Rule', 'Ends In', 'Starts In'], rows)}`)
  }
  return sections.join('')
}

function describeReceiver(receiver: Receiver, logFile: string): Record<string, string> {
  if (receiver.type === 'syslog') return { file: logFile }
  if (receiver.type === 'syslog-server') return { server: formatSyslogUrl(receiver.server) }
  return redactIntegration(receiver)
}

function formatState(overview: NotifierOverview): string {
  const { running, master, masterSilentSeconds: silentSeconds, status } = overview
  const evaluation = overview.duties?.find(({ name, cause }) => name === ALERTS_DUTY && cause)
  const handover =
    evaluation &&
    `${evaluation.server} evaluates the alerts, because ${describeHandover(evaluation, overview.masterAddress)}`
  if (!running) {
    const consequence = master
      ? `, which is the master: ${handover ?? 'no notifications are being sent'}`
      : ''
    return `netq-notifier is not running on this server${consequence}. To start it: netq config ts start notifier`
  }
  if (overview.drill)
    return 'netq-notifier is running; this server holds a restore drill, and writes only to the log file.'
  if (handover) return `netq-notifier is running; ${handover}.`
  if (silentSeconds !== undefined)
    return `netq-notifier is running; the notifier on the master has been unresponsive for ${formatAge(silentSeconds * 1000)}: no notifications are being sent.`
  if (status?.sends)
    return 'netq-notifier is running; this server is the master and is sending notifications.'
  return master
    ? 'netq-notifier is running; this server is the master but is not sending notifications yet.'
    : 'netq-notifier is running on standby; the master sends the notifications.'
}

/** @param localStatus the status as far as this server knows it, which assumes that the master delivers */
function formatDuty(duty: DutyStatus, localStatus: string, master: string | undefined, now: number): string {
  const { server, cause, failures, failingSince } = duty
  if (failingSince !== undefined)
    return `failing for ${formatAge(now - failingSince)}: ${describeFailures(duty)}`
  if (cause) return `sent by ${server}, because ${describeHandover(duty, master)}`
  const lastFailure = failures.at(-1)
  if (!lastFailure) return localStatus
  return `${localStatus}; ${formatAge(now - lastFailure.time)} ago: ${describeFailures(duty)}`
}

function formatReceiverStatus(receiverStatus: ReceiverStatus | undefined, now: number): string {
  if (!receiverStatus) return '-'
  const { trouble, refused, lastSent } = receiverStatus
  if (trouble) return `failing for ${formatAge(now - trouble.since)}: ${trouble.problem}`
  if (refused && (lastSent ?? 0) <= refused.time)
    return `last notification rejected ${formatAge(now - refused.time)} ago: ${refused.problem}`
  return lastSent === undefined ? 'nothing sent yet' : `ok, last sent ${formatAge(now - lastSent)} ago`
}

/** Describes a receiver by its cursor lag. On a standby server, this reveals a hung master notifier. */
function formatLag(behindMs: number | undefined, isMasterSending: boolean): string {
  if (behindMs === undefined) return '-'
  if (behindMs < MAX_NORMAL_LAG_MS) return isMasterSending ? 'sent by the master' : 'not sending'
  return `${formatAge(behindMs)} behind${isMasterSending ? '; check the notifier on the master' : ''}`
}
