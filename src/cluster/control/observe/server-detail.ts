import { formatAge } from '../../../base/text/format/duration.ts'
import { convertTimesToSeconds } from '../../../base/text/format/json.ts'
import { pluralize } from '../../../base/text/format/plurals-and-periods.ts'
import { formatBytes } from '../../../base/text/format/units.ts'
import {
  type ClientThrottlingStatus,
  REDIS_PROCESS_NAMES,
} from '../../../protocol/cluster/connection-stats.ts'
import { formatDeniedFile } from '../../../protocol/cluster/data-version.ts'
import { encodeServerReport } from '../../../protocol/cluster/peer-report.ts'
import type {
  PeerPollResult,
  RedisReport,
  SentinelReport,
  ServerReport,
  UnsavedData,
} from '../../../protocol/cluster/server-report.ts'
import { serverStatuses } from '../../../protocol/messages/server-status.ts'
import { unreachableReasons } from '../../../protocol/messages/unreachable-reasons.ts'
import { formatEngine } from '../../../protocol/values/engine.ts'
import { parseCertificateValidity } from '../../pki/x509.ts'
import { getMasterClockTime } from '../decide/cluster-facts.ts'
import { formatReplicasCell, type ServerStatusRow, toServersJson } from './server-status-table.ts'

/** Returns the server's row with its report, or with the reason why it is unreachable. */
export function toServerDetailJson(row: ServerStatusRow, observation: PeerPollResult): object {
  const [summary] = (toServersJson([row]) as { servers: object[] }).servers
  const common = { ...summary, ...(observation.newer ? { newer: observation.newer } : {}) }
  if (!('report' in observation))
    return { ...common, unreachable: unreachableReasons.format(observation.unreachable) }
  const { certificate: _, redis, sentinel, ...report } = observation.report
  const replicas = redis?.replicas.map(({ lag, ...replica }) => ({ ...replica, lagSeconds: lag }))
  const wireReport = { ...encodeServerReport(report), ...(redis ? { redis: { ...redis, replicas } } : {}) }
  return {
    ...common,
    report: {
      ...(convertTimesToSeconds(wireReport, [
        'at',
        'time',
        'markerTime',
        'clock',
        'validFrom',
        'validUntil',
      ]) as object),
      ...(sentinel ? { sentinel: toSentinelJson(sentinel) } : {}),
    },
  }
}

const toSentinelJson = ({ noQuorumMs, ...sentinel }: SentinelReport): object => ({
  ...sentinel,
  noQuorumSeconds: noQuorumMs / 1000,
})

/**
 * Returns the output of `netq config ts show server <ip>` as label and value pairs, most important first.
 * @param agents summary of the agents and their spools, if the store responds
 * @param master the master's report, if it responds
 */
export function buildServerDetail(
  row: ServerStatusRow,
  observation: PeerPollResult,
  now: number,
  agents: string | undefined,
  master: ServerReport | undefined,
): [string, string][] {
  const rows: [string, string][] = [
    ['Server', row.server],
    ['Role', row.role],
    ['Master', row.master],
    ['Replicas', formatReplicasCell(row)],
    ['Status', serverStatuses.format(row.status)],
    ['Last Changed', row.since === undefined ? '-' : formatAge(now - row.since)],
    ...(agents === undefined ? [] : [['Agents', agents] as [string, string]]),
  ]
  if (!('report' in observation)) return rows
  const { report } = observation
  const { redis, sentinel, desired, refuses, policed, certificate, doorFingerprint } = report
  const heartbeatClock = getMasterClockTime(report, master)
  const { version, protocol, fingerprint } = report
  if (report.denied) rows.push(['Data', formatDeniedFile(report.denied)])
  if (report.unsaved) rows.push(['Not on disk', formatUnsaved(report.unsaved, redis)])
  if (report.diskProblem) rows.push(['Disk test', `failed: ${report.diskProblem}`])
  rows.push(['Version', version], ['Protocol', String(protocol)], ['Fingerprint', fingerprint])
  if (redis?.engine)
    rows.push(['Engine', `${formatEngine(redis.engine)}, RDB format ${redis.engine.rdbVersion}`])
  if (doorFingerprint) rows.push(['HTTPS fingerprint', doorFingerprint])
  if (certificate) rows.push(['Certificate', formatValidity(certificate, now)])
  rows.push(['Configured servers', desired?.order.join(' ') ?? 'none (HA is off)'])
  if (redis) {
    const replicaRole = redis.follows ? `replica of ${redis.follows}` : 'fenced (replica without a master)'
    const online = redis.replicas.map((r) => `${r.ip} (lag ${r.lag} s, offset ${r.offset})`)
    const heartbeatAge =
      redis.markerTime === 0 ? '-' : formatAge(Math.max(0, heartbeatClock - redis.markerTime))
    rows.push(
      ['Redis', redis.role === 'master' ? 'master' : replicaRole],
      ['Link to the master', redis.role === 'master' ? '-' : redis.linkUp ? 'up' : 'down'],
      ['Replication offset', String(redis.offset)],
      ['Replicas online', online.join(', ') || '-'],
      ['Replicas required for writes', String(redis.minReplicas)],
      ['Epoch, heartbeat', `${redis.epoch}, ${redis.marker}`],
      ['Last heartbeat age', heartbeatAge],
      ['Batches applied', String(redis.applied)],
    )
    if (redis.load) {
      const { memoryUsed, memoryMax, aofBytes, diskFree, diskTotal, connections } = redis.load
      const disk = !redis.diskOk ? 'the last write failed' : report.unsaved ? 'incomplete' : 'ok'
      rows.push(
        ['Memory', `${formatBytes(memoryUsed)} of ${formatBytes(memoryMax)}`],
        ['Persistence', `append-only file of ${formatBytes(aofBytes)}, ${disk}`],
        ['Disk', `${formatBytes(diskFree)} of ${formatBytes(diskTotal)} free`],
        ['Connections', String(connections)],
      )
    }
  } else rows.push(['Redis', report.redisProblem ?? 'not running'])
  if (sentinel) {
    const known = [pluralize(sentinel.replicas, 'replica'), pluralize(sentinel.others, 'other Sentinel')]
    rows.push(
      ['Sentinel', `monitors ${sentinel.master}, epoch ${sentinel.epoch}`],
      ['Sentinel knows', known.join(', ')],
      ['Quorum', sentinel.quorum ? 'ok' : 'not reached'],
    )
  } else rows.push(['Sentinel', report.sentinelProblem ?? 'not running'])
  if (refuses)
    rows.push(['Refused', `${REDIS_PROCESS_NAMES[refuses]} is refusing connections: limit reached`])
  if (policed) rows.push(['Held back', formatThrottled(policed)])
  return rows
}

function formatUnsaved({ problem, needsRewrite }: UnsavedData, redis: RedisReport | undefined): string {
  if (redis?.isDirectoryGone)
    return 'the data directory is gone. A replica copies the master by itself; on a master, run netq config ts step-down'
  if (!needsRewrite) return problem
  return `${problem}; ${redis?.rewriteFailed ? 'the rewrite from memory fails: see cts-redis.log' : 'rewriting from memory'}`
}

function formatValidity(pem: string, now: number): string {
  const day = (ms: number) => new Date(ms).toISOString().slice(0, 10)
  const dates = parseCertificateValidity(pem)
  if (!dates) return 'unreadable'
  const { from, until } = dates
  if (from > now) return `not valid before ${day(from)}: check the system clocks`
  return until < now ? `expired on ${day(until)}` : `valid until ${day(until)}`
}

const formatThrottled = ({ held, off }: ClientThrottlingStatus) =>
  [...held, ...(off ? [`rate limiting for Redis and Sentinel is disabled: ${off}`] : [])].join(', ') || '-'
