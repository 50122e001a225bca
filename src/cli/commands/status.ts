import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { resolvePaths } from '../../base/platform/paths.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import { toSafeJson } from '../../base/text/format/json.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { formatTable, toPrintable } from '../../base/text/format/table.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import { type AlertsResponse, isOpen, type Polled } from '../../protocol/alerts/api-alerts.ts'
import { describeInEffect } from '../../protocol/alerts/in-effect.ts'
import { type AgentsResponse, evaluateNetwork } from '../../protocol/alerts/network-verdict.ts'
import { type ClusterHealth, listChannelProblems } from '../../protocol/cluster/health.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import type { CommandContext, CommandHandler } from '../core/command.ts'
import { captureCommand } from './subcommand.ts'

const MAX_LISTED_ALERTS = 8
const MAX_LISTED_HOSTS = 8
const EXIT_BY_LEVEL = {
  good: EXIT_STATUS.success,
  warning: EXIT_STATUS.negative,
  bad: EXIT_STATUS.negative,
  unknown: EXIT_STATUS.indeterminate,
}

/** What netq watches only with a setting, by the key that `show alerts json` has for that setting. */
const OPTIONAL_COVERAGE = [
  { key: 'flowLearningOn', subject: 'undeclared TCP ports', command: 'netq set flow-learning on' },
  { key: 'probesOn', subject: 'paths by ping', command: 'netq set probes on' },
] as const

/** Returns null if the server did not respond. */
function listUnwatched(alerts: AlertsResponse | undefined): { subject: string; command: string }[] | null {
  if (!alerts) return null
  return OPTIONAL_COVERAGE.flatMap(({ key, ...gap }) => (alerts[key] === false ? gap : []))
}

function formatUnaccepted(hostnames: readonly string[]): string {
  const more = hostnames.length > MAX_LISTED_HOSTS ? ` and ${hostnames.length - MAX_LISTED_HOSTS} more` : ''
  const names = toPrintable(hostnames.slice(0, MAX_LISTED_HOSTS).join(', '))
  const command = `netq accept agent ${hostnames.length === 1 ? names : '<hostname>'}`
  return `Unaccepted: ${names}${more}. Such a host is watched, but can neither query nor probe. To accept it: ${command}\n`
}

/** @param key one that a valid response has */
async function fetchJson<T>(
  line: string,
  key: keyof T & string,
  context: CommandContext,
): Promise<Polled<T>> {
  const { out, err } = await captureCommand([...line.split(' '), 'json'], context)
  const data = parseJsonObject(out)
  if (data && key in data) return { data: data as T, ageMs: 0 }
  return { error: { message: String(data?.sentence ?? err).trim() }, ageMs: 0 }
}

interface SecurityReport {
  readonly findings: readonly { readonly status: string }[]
}

/** Prints the verdict of the console's overview, the worst alerts, and the health of the servers. */
export const printStatus: CommandHandler = async (args, context) => {
  const isServer = context.targets.servers.some(({ root }) =>
    existsSync(dirname(resolvePaths(root).ctsAuthSocket)),
  )
  const [alerts, agents, cluster, security] = await Promise.all([
    fetchJson<AlertsResponse>('show alerts', 'alerts', context),
    fetchJson<AgentsResponse>('show agents', 'agents', context),
    isServer ? fetchJson<ClusterHealth>('config ts check', 'state', context) : undefined,
    isServer ? fetchJson<SecurityReport>('config ts show security', 'findings', context) : undefined,
  ])
  const channelProblems = cluster?.data ? listChannelProblems(cluster.data) : []
  const health = cluster?.data && { ageMs: 0, data: { state: cluster.data.state, channelProblems } }
  const verdict = evaluateNetwork({ alerts, agents, cluster: health })
  const error = alerts.error ?? agents.error
  const network = { ...verdict, doubts: error ? error.message.split('\n') : verdict.doubts }
  const open = alerts.data?.alerts.filter(isOpen) ?? []
  const exit = Math.max(
    EXIT_BY_LEVEL[network.level],
    cluster ? (cluster.data?.exit ?? EXIT_STATUS.indeterminate) : 0,
    channelProblems.length > 0 ? EXIT_STATUS.negative : 0,
  )
  const weakSettings = security?.data?.findings.filter(({ status }) => status === 'weak').length ?? null
  const notWatched = listUnwatched(alerts.data)
  const unaccepted = agents.data?.agents.flatMap((one) => (one.unaccepted ? one.hostname : [])) ?? null
  const inEffect = alerts.data?.inEffect ?? null
  if (args.json) {
    const servers = cluster?.data ?? null
    const status = { network, alerts: open, inEffect, servers, notWatched, unaccepted, weakSettings, exit }
    await context.io.out(`${toSafeJson(status, 4)}\n`)
    return exit
  }
  const formatBlock = (headline: string, lines: readonly string[]) =>
    `${headline}\n${lines.map((line) => `  ${toPrintable(line)}\n`).join('')}`
  const rows = open
    .slice(0, MAX_LISTED_ALERTS)
    .map((one) => [one.id, one.severity, one.state, formatAge(Date.now() - 1000 * one.since), one.summary])
  const more = open.length > rows.length ? `For all ${open.length}, run: netq show alerts\n` : ''
  const reasons = cluster?.data?.reasons.map(({ sentence }) => sentence)
  const inEffectLines = describeInEffect(inEffect).map(({ text, command }) => `${text}: ${command}`)
  const blocks = [
    formatBlock(network.headline, [...network.findings, ...network.doubts]),
    ...(rows.length > 0 ? [formatTable(['ID', 'Severity', 'State', 'Age', 'Summary'], rows) + more] : []),
    ...(inEffectLines.length > 0 ? [formatBlock('In effect', inEffectLines)] : []),
    formatBlock(
      `Telemetry servers: ${cluster?.data?.state ?? 'not known'}`,
      reasons ?? [cluster?.error?.message ?? 'On a node, run: netq check cluster'],
    ),
  ]
  if (notWatched?.length)
    blocks.push(
      `Not watched: ${notWatched.map(({ subject, command }) => `${subject} (${command})`).join(', ')}\n`,
    )
  if (unaccepted?.length) blocks.push(formatUnaccepted(unaccepted))
  if (weakSettings)
    blocks.push(
      `Security: ${pluralize(weakSettings, 'weak setting')}. For the fixes, run: netq config ts show security\n`,
    )
  await context.io.out(blocks.join('\n'))
  return exit
}
