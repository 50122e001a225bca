import { formatAge } from '../../../base/text/format/duration.ts'
import { formatTable } from '../../../base/text/format/table.ts'
import type { PeerPollResult, RedisReport, ServerReport } from '../../../protocol/cluster/server-report.ts'
import { MASTER_HEARTBEAT_STALE_MS } from '../../../protocol/core/heartbeat-timing.ts'
import {
  encodeServerStatus,
  type ServerStatus,
  serverStatuses,
  toStatusSeverity,
} from '../../../protocol/messages/server-status.ts'
import type { BlockedPath } from '../../../protocol/values/blocked-paths.ts'
import { formatEngine, isSyncCompatible, type StoreEngine } from '../../../protocol/values/engine.ts'
import type { StoredServerRole } from '../../../store/client/keys.ts'
import { filterResponsiveReplicas, MAX_REPLICA_LAG_S } from '../../../store/client/replication.ts'
import { listPathsTo } from '../decide/blocked-paths.ts'
import {
  collectReports,
  findSentinelMaster,
  getMasterClockTime,
  getUnreachableReason,
  lacksQuorum,
  type ReportsByAddress,
} from '../decide/cluster-facts.ts'

/** One row of `netq config ts show server`. The fields are JSON keys. */
export interface ServerStatusRow {
  readonly server: string
  readonly role: string
  readonly master: string
  /** For a master: its responsive replicas, in server list order. */
  readonly replicas: readonly string[]
  /** For a master: replicas that are still connected but have stopped acknowledging. */
  readonly silentReplicas: readonly { readonly server: string; readonly silentSeconds: number }[]
  readonly status: ServerStatus
  /** The servers that cannot use one of its ports. Absent if there are none, or it is unreachable. */
  readonly blockedPaths?: readonly BlockedPath[]
  /** Absent if the server does not report it. */
  readonly engine?: StoreEngine
  /** Time of the row's last change in Unix milliseconds, if known. See status-age-tracker.ts. */
  readonly since?: number
}

/** Each server's stored role and the time of the last master or membership change, by address. */
export type StoredRoles = ReadonlyMap<string, StoredServerRole>

export interface ServerStatusRowsInput {
  readonly mine: ServerReport
  readonly peers: ReadonlyMap<string, PeerPollResult>
  readonly roles: StoredRoles
}

export function buildServerStatusRows({ mine, peers, roles }: ServerStatusRowsInput): ServerStatusRow[] {
  const order = mine.desired?.order ?? [mine.ip]
  const reports = collectReports({ mine, peers })
  const formed = mine.desired?.formed === true
  const master = formed ? findDisplayedMaster(reports) : undefined
  // Sort by address, as NetQ does, so that rows keep their position when the master changes.
  return [...order].sort(compareAddresses).map((ip) => {
    const report = reports.get(ip)
    const redis = report?.redis
    const role = formed ? determineRole(ip, report, master) : (redis?.role ?? 'unknown')
    const stored = roles.get(ip)
    const blockedPaths = report ? listPathsTo(ip, reports) : []
    return {
      server: ip,
      role,
      master: (role === 'master' ? ip : (redis?.follows ?? master)) ?? '-',
      ...splitReplicas(role === 'master' ? redis : undefined, order, reports),
      status: report
        ? escalateUnsaved(
            report,
            determineStatus(report, { servers: order.length, master, reports }, blockedPaths),
          )
        : serverStatuses.create('unreachable', { why: getUnreachableReason(peers.get(ip)) }),
      ...(blockedPaths.length > 0 ? { blockedPaths } : {}),
      ...(redis?.engine ? { engine: redis.engine } : {}),
      ...(stored?.role === role ? { since: stored.since } : {}),
    }
  })
}

function splitReplicas(
  redis: RedisReport | undefined,
  order: readonly string[],
  reports: ReportsByAddress,
): Pick<ServerStatusRow, 'replicas' | 'silentReplicas'> {
  const connected = redis?.replicas.filter(({ ip }) => !reports.get(ip)?.redis?.syncFailed) ?? []
  const responsive = filterResponsiveReplicas(connected)
  const members = order.flatMap((ip) => connected.find((replica) => replica.ip === ip) ?? [])
  return {
    replicas: members.filter((replica) => responsive.includes(replica)).map(({ ip }) => ip),
    silentReplicas: members
      .filter((replica) => !responsive.includes(replica))
      .map(({ ip, lag }) => ({ server: ip, silentSeconds: lag })),
  }
}

/** Formats the Replicas cell, including how long a replica has been unresponsive. */
export function formatReplicasCell({ replicas, silentReplicas }: ServerStatusRow): string {
  const silent = silentReplicas.map(
    ({ server, silentSeconds }) => `${server} (unresponsive for ${formatAge(silentSeconds * 1000)})`,
  )
  return [...replicas, ...silent].join(', ') || '-'
}

function compareAddresses(a: string, b: string): number {
  const toNumber = (ip: string) => ip.split('.').reduce((sum, octet) => sum * 256 + Number(octet), 0)
  return toNumber(a) - toNumber(b)
}

/** Formats the table of `netq config ts show server`. */
export function formatServerTable(rows: readonly ServerStatusRow[], now: number): string {
  return formatTable(
    ['Server', 'Role', 'Master', 'Replicas', 'Status', 'Last Changed'],
    rows.map((row) => [
      row.server,
      row.role,
      row.master,
      formatReplicasCell(row),
      serverStatuses.format(row.status),
      row.since === undefined ? '-' : formatAge(now - row.since),
    ]),
  )
}

/** Returns a line for below the table with each server's engine, or '' if they all run the same. */
export function formatEngineFooter(rows: readonly ServerStatusRow[]): string {
  const known = rows.flatMap(({ server, engine }) => (engine ? [{ server, name: formatEngine(engine) }] : []))
  if (new Set(known.map(({ name }) => name)).size < 2) return ''
  return `\nEngines: ${known.map(({ server, name }) => `${name} on ${server}`).join(', ')}.\n`
}

/** Times are Unix seconds, and `state` is the structured form of the status. */
export function toServersJson(rows: readonly ServerStatusRow[]): object {
  return {
    servers: rows.map(({ since, status, ...rest }) => ({
      ...rest,
      ...encodeServerStatus(status),
      lastChanged: since === undefined ? null : since / 1000,
    })),
  }
}

/**
 * Returns the master chosen by a majority of Sentinels, or else the only server that claims the role. During
 * a failover the Sentinels report the lost master for up to a second longer; a claimant with a replica wins.
 */
function findDisplayedMaster(reports: ReadonlyMap<string, ServerReport>): string | undefined {
  const members = new Map([...reports].filter(([, r]) => r.desired?.formed))
  const masters = [...members.values()].filter((r) => r.redis?.role === 'master')
  const sentinelMaster = findSentinelMaster(members)?.ip
  if (masters.some((r) => r.ip === sentinelMaster)) return sentinelMaster
  const only = masters.length === 1 ? masters[0] : undefined
  const isNamedLost = sentinelMaster !== undefined && !members.has(sentinelMaster)
  if (only && (!isNamedLost || only.redis!.replicas.length > 0)) return only.ip
  return sentinelMaster
}

function determineRole(ip: string, report: ServerReport | undefined, master: string | undefined): string {
  if (report?.redis?.role === 'master') return 'master'
  if (report?.redis) return 'replica'
  return master === undefined ? 'unknown' : ip === master ? 'master' : 'replica'
}

function determineStatus(
  report: ServerReport,
  cluster: { servers: number; master: string | undefined; reports: ReportsByAddress },
  blockedPaths: readonly BlockedPath[],
): ServerStatus {
  const { ip, redis, sentinel, redisProblem, sentinelProblem, desired, denied } = report
  const isDiskFailing = report.isDiskFull || report.diskProblem !== undefined
  const master = cluster.reports.get(cluster.master ?? '')
  const { create } = serverStatuses
  if (!desired && cluster.servers > 1) return create('not-configured')
  if (report.damage) return create('data-damaged')
  if (!redis && denied) return create('data-denied', { owner: denied.owner })
  if (!redis && isDiskFailing && ip === cluster.master) return create('no-writes-disk')
  // A failing disk makes a replica exit, load and sync in turn, so it comes before those states.
  if (redis?.role !== 'master' && (isDiskFailing || redis?.syncFailure === 'disk'))
    return create('disk-failing')
  if (!redis) return create(redisProblem ? 'redis-silent' : 'redis-down')
  if (redis.loading) return create('loading')
  if (!redis.diskOk) return create(redis.role === 'master' ? 'no-writes-disk' : 'disk-failing')
  if (cluster.servers === 1 && redis.role !== 'master') return create('starting')
  if (cluster.servers === 1 && redis.memoryFull) return create('no-writes-memory')
  if (cluster.servers === 1) return determineCapacityStatus(report)
  if (!desired?.formed) return create('waiting')
  const heartbeatAgeMs = getMasterClockTime(report, master) - redis.markerTime
  if (redis.role === 'replica') {
    // After a failed sync, a new transfer is progress only if this server can read the master's format.
    if (redis.syncFailed && (redis.syncing === undefined || !isSyncCompatible(report, master)))
      return create('cannot-load-sync')
    if (redis.syncFailure) return create('sync-failing')
    if (redis.syncing !== undefined)
      return create('syncing', {
        percent: redis.syncing,
        ...(redis.syncedBytes ? { bytes: redis.syncedBytes } : {}),
      })
    if (redis.follows === undefined) return create('fenced')
    if (!redis.linkUp) return create('link-down')
    if (cluster.master !== undefined && redis.follows !== cluster.master)
      return create('follows-another', { server: redis.follows })
    if (heartbeatAgeMs > MASTER_HEARTBEAT_STALE_MS) return create('stale')
    const lag = master?.redis?.replicas.find((replica) => replica.ip === ip)?.lag ?? 0
    if (lag > MAX_REPLICA_LAG_S) return create('not-heard', { by: cluster.master!, seconds: lag })
  } else if (countFollowers(ip, redis, cluster.reports) < redis.minReplicas)
    return create('no-writes-replica')
  else if (redis.memoryFull) return create('no-writes-memory')
  else if (heartbeatAgeMs > MASTER_HEARTBEAT_STALE_MS) return create('no-writes')
  if (blockedPaths.length > 0) return create('blocked', { paths: blockedPaths })
  if (!sentinel) return create(sentinelProblem ? 'sentinel-silent' : 'sentinel-down')
  if (sentinel.tilt) return create('tilt')
  if (sentinel.others > cluster.servers - 1) return create('stale-sentinel')
  if (lacksQuorum(sentinel)) return create('no-quorum')
  return lacksMemoryFor(redis, master?.redis) ? create('too-little-memory') : determineCapacityStatus(report)
}

/** A status that resolves by itself must not hide data that stays off the disk. */
function escalateUnsaved({ unsaved }: ServerReport, status: ServerStatus): ServerStatus {
  return unsaved?.isLasting && toStatusSeverity(status.code) === 1
    ? serverStatuses.create('not-on-disk')
    : status
}

/** Returns the status of a server that works, but may be about to stop. */
function determineCapacityStatus(report: ServerReport): ServerStatus {
  const { redis, isDiskFull, diskProblem, unsaved, refuses } = report
  const { create } = serverStatuses
  if (isDiskFull || diskProblem !== undefined) return create('disk-failing')
  if (unsaved) return create(unsaved.isLasting ? 'not-on-disk' : 'saving')
  if (redis?.rewriteFailed) return create('rewrite-failing')
  return create(refuses ? 'refuses-connections' : 'ok')
}

/** A replica ignores its memory limit. As the master it could prune the log and statistics, but no rows. */
function lacksMemoryFor(replica: RedisReport, master: RedisReport | undefined): boolean {
  if (!replica.memoryFull || !replica.load || !master?.filled || master.memoryFull) return false
  const { taken, log, stats } = master.filled
  return taken - log - stats > replica.load.memoryMax
}

/** A master that returns after a failover still lists its former replicas, so their own reports decide. */
function countFollowers(ip: string, master: RedisReport, reports: ReportsByAddress): number {
  return filterResponsiveReplicas(master.replicas).filter((replica) => {
    const redis = reports.get(replica.ip)?.redis
    return redis === undefined || (redis.follows === ip && !redis.syncFailed)
  }).length
}
