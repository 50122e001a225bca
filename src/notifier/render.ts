import { formatAge } from '../text/format/duration.ts'
import { convertTimesToSeconds } from '../text/format/json-times.ts'
import { formatTable } from '../text/format/table.ts'
import { listReceivers, redactIntegration } from './channels/index.ts'
import { formatSyslogUrl } from './channels/syslog/target.ts'
import type { FilterRule, NotifierSettings } from './config/parse.ts'
import type { ReceiverStatus } from './dispatch/receiver-queue.ts'
import type { NotifierStatus } from './status.ts'

/** It says how it is every 2 s; what is older than this, in milliseconds, is told with its age. */
const BELIEVED_MS = 10_000

/** A receiver is behind by so much now and then although all is well, in milliseconds. */
const BEHIND_MS = 30_000

export interface NotifierOverview {
  readonly running: boolean
  /** Whether this server is the master, whose notifier is the one that sends. */
  readonly master: boolean
  /** For how long the notifier of another server that is the master has said nothing; absent: it speaks. */
  readonly masterSilentSeconds?: number | undefined
  readonly status: NotifierStatus | undefined
  readonly settings: NotifierSettings
  /** By the name of the receiver: how much of the log it has still to be told of. */
  readonly behind: Readonly<Record<string, { readonly behindMs?: number | undefined }>>
  /** What is wrong with netq.yml here, a line each. */
  readonly mistakes: readonly string[]
}

/** `netq config ts show notifier json`: what may be shown to everybody. */
export function toRedactedOverview({ settings, ...rest }: NotifierOverview): object {
  const shown = {
    ...rest,
    // Build f0105f5 has `mistakes` inside `status`.
    status: rest.status && { ...rest.status, mistakes: rest.mistakes },
    settings: { ...settings, integrations: settings.integrations.map(redactIntegration) },
  }
  return convertTimesToSeconds(shown, ['updated', 'lastSent', 'since', 'time', 'until']) as object
}

/** `netq config ts show notifier`. */
export function formatNotifierOverview(shown: NotifierOverview, logFile: string, now: number): string {
  const { running, master, masterSilentSeconds, status, settings, behind, mistakes } = shown
  const sends = !master && masterSilentSeconds === undefined
  const { filters, silences, logLevel } = settings
  const receivers = listReceivers(settings).map((receiver) => {
    const shown: Record<string, string> =
      receiver.type === 'syslog'
        ? { file: logFile }
        : receiver.type === 'syslog-server'
          ? { server: formatSyslogUrl(receiver.server) }
          : redactIntegration(receiver)
    const { name, type, severity, ...rest } = shown
    const details = Object.entries(rest).map(([key, value]) => `${key}: ${value}`)
    const lane = status?.sends
      ? laneText(status.lanes[receiver.name], now)
      : toldText(behind[receiver.name]?.behindMs, sends)
    return [name ?? receiver.name, type ?? receiver.type, severity ?? '-', details.join(', '), lane]
  })
  const parts = [
    `${doing(shown)}\nLog level: ${logLevel}\n`,
    ...(running && status && now - status.updated > BELIEVED_MS
      ? [`Its status was last updated ${formatAge(now - status.updated)} ago; it may be hung.\n`]
      : []),
    ...mistakes.map((mistake) => `${mistake}\n`),
    `\n${formatTable(['Integration', 'Type', 'Severity', 'Details', 'Status'], receivers)}`,
    `\n${formatTable(
      ['Filter', 'Rule', 'Output'],
      filters.map(({ name, rule, output, terminateOnMatch }) => [
        name,
        ruleText(rule),
        `${typeof output === 'string' ? output : output.join(', ') || 'syslog only'}${terminateOnMatch ? '' : ' (continue)'}`,
      ]),
    )}`,
  ]
  const active = silences.filter(({ until }) => until > now)
  if (active.length > 0) {
    const rows = active.map(({ name, rule, until }) => [name, ruleText(rule), formatAge(until - now)])
    parts.push(`\n${formatTable(['Silence', 'Rule', 'Ends In'], rows)}`)
  }
  return parts.join('')
}

function doing({ running, master, masterSilentSeconds: silent, status }: NotifierOverview): string {
  if (!running) {
    const matters = master ? ', which is the master: no notifications are being sent' : ''
    return `netq-notifier is not running on this server${matters}. To start it: netq config ts start notifier`
  }
  if (silent !== undefined)
    return `netq-notifier is running; the notifier on the master has been unresponsive for ${formatAge(silent * 1000)}: no notifications are being sent.`
  if (status?.sends)
    return 'netq-notifier is running; this server is the master and is sending notifications.'
  return master
    ? 'netq-notifier is running; this server is the master but is not sending notifications yet.'
    : 'netq-notifier is running on standby; the master sends the notifications.'
}

function laneText(lane: ReceiverStatus | undefined, now: number): string {
  if (!lane) return '-'
  if (lane.trouble) return `failing for ${formatAge(now - lane.trouble.since)}: ${lane.trouble.problem}`
  const { refused } = lane
  if (refused && (lane.lastSent ?? 0) <= refused.time)
    return `last notification rejected ${formatAge(now - refused.time)} ago: ${refused.problem}`
  return lane.lastSent === undefined
    ? 'nothing sent yet'
    : `ok, last sent ${formatAge(now - lane.lastSent)} ago`
}

/** What a server that does not send knows by the store: nobody else would say that the master's hangs. */
function toldText(behindMs: number | undefined, sends: boolean): string {
  if (behindMs === undefined) return '-'
  if (behindMs < BEHIND_MS) return sends ? 'sent by the master' : 'not sending'
  return `${formatAge(behindMs)} behind${sends ? '; check the notifier on the master' : ''}`
}

function ruleText(rule: FilterRule): string {
  const parts = Object.entries(rule).map(([key, value]) => `${key}: ${value}`)
  return parts.join(', ') || '(everything)'
}
