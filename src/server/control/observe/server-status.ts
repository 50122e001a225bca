import type { PeerObservation, RedisReport, ServerReport } from '../../../model/cluster/report.ts'
import { encodeStatus, type ServerStatus, serverStatuses } from '../../../model/messages/server-status.ts'
import { type UnreachableReason, unreachableReasons } from '../../../model/messages/unreachable.ts'
import {
  filterResponsiveReplicas,
  MASTER_HEARTBEAT_STALE_MS,
  MAX_REPLICA_LAG_S,
} from '../../../store/client/replica-lag.ts'
import type { StoredRole } from '../../../store/client/role.ts'
import { formatAge } from '../../../text/format/duration.ts'
import { formatTable } from '../../../text/format/table.ts'
import { clockOfMarks, lacksQuorum, namedBySentinels } from '../decide/cluster-facts.ts'

/** One line of `netq config ts show server`. */
export interface ServerLine {
  readonly server: string
  readonly role: string
  readonly master: string
  /** Of a master: the replicas that it hears, in the order of the list. */
  readonly replicas: readonly string[]
  /** The others that it still has a connection to, and for how long it has not heard them, in seconds. */
  readonly silentReplicas: readonly { readonly server: string; readonly silentSeconds: number }[]
  readonly status: ServerStatus
  /** Since when the line is as it is, ms since the epoch; undefined if not known here. See status-age.ts. */
  readonly since?: number
}

/**
 * By address, what the store says: the role of a server, and when the master or the list changed last, ms
 * since the epoch.
 */
export type StoredRoles = ReadonlyMap<string, StoredRole>

/**
 * What the lines are made from: this server's report, its peers', and the roles with their times from the
 * local store.
 */
export interface ServersSeen {
  readonly mine: ServerReport
  readonly peers: ReadonlyMap<string, PeerObservation>
  readonly roles: StoredRoles
  readonly now: number
}

export function serverLines({ mine, peers, roles, now }: ServersSeen): ServerLine[] {
  const order = mine.desired?.order ?? [mine.ip]
  const reports = new Map<string, ServerReport>([[mine.ip, mine]])
  for (const [ip, seen] of peers) if ('report' in seen) reports.set(ip, seen.report)
  const formed = mine.desired?.formed === true
  const master = formed ? masterOf(reports) : undefined
  // By address, as on the page: a line stays where it is when the master changes.
  return [...order].sort(byAddress).map((ip) => {
    const report = reports.get(ip)
    const redis = report?.redis
    const role = formed ? roleOf(ip, report, master) : (redis?.role ?? 'unknown')
    const known = roles.get(ip)
    return {
      server: ip,
      role,
      master: (role === 'master' ? ip : (redis?.follows ?? master)) ?? '-',
      ...replicasOf(role === 'master' ? redis : undefined, order),
      status: report
        ? statusOf(report, { servers: order.length, master, reports, now })
        : serverStatuses.create('unreachable', { why: whyUnreachable(peers.get(ip)) }),
      ...(known?.role === role ? { since: known.since } : {}),
    }
  })
}

const whyUnreachable = (seen: PeerObservation | undefined): UnreachableReason =>
  seen && 'unreachable' in seen ? seen.unreachable : unreachableReasons.create('not-asked')

function replicasOf(
  redis: RedisReport | undefined,
  order: readonly string[],
): Pick<ServerLine, 'replicas' | 'silentReplicas'> {
  const all = redis?.replicas ?? []
  const heard = filterResponsiveReplicas(all)
  const members = order.flatMap((ip) => all.find((replica) => replica.ip === ip) ?? [])
  return {
    replicas: members.filter((one) => heard.includes(one)).map(({ ip }) => ip),
    silentReplicas: members
      .filter((one) => !heard.includes(one))
      .map(({ ip, lag }) => ({ server: ip, silentSeconds: lag })),
  }
}

/** The cell `Replicas`; a replica that is not heard says so, with the age of its last word. */
export function replicasText({ replicas, silentReplicas }: ServerLine): string {
  const silent = silentReplicas.map(
    ({ server, silentSeconds }) => `${server} (not heard for ${formatAge(silentSeconds * 1000)})`,
  )
  return [...replicas, ...silent].join(', ') || '-'
}

function byAddress(a: string, b: string): number {
  const number = (ip: string) => ip.split('.').reduce((sum, part) => sum * 256 + Number(part), 0)
  return number(a) - number(b)
}

/** The page's table. */
export function serversText(lines: readonly ServerLine[], now: number): string {
  return formatTable(
    ['Server', 'Role', 'Master', 'Replicas', 'Status', 'Last Changed'],
    lines.map((line) => [
      line.server,
      line.role,
      line.master,
      replicasText(line),
      serverStatuses.format(line.status),
      line.since === undefined ? '-' : formatAge(now - line.since),
    ]),
  )
}

/** The JSON of the same: times are seconds since the epoch, and `state` is the value of the status. */
export function serversJson(lines: readonly ServerLine[]): object {
  return {
    servers: lines.map(({ since, status, ...rest }) => ({
      ...rest,
      ...encodeStatus(status),
      lastChanged: since === undefined ? null : since / 1000,
    })),
  }
}

/**
 * The master: what a majority of Sentinels names, else the only one that says it is. In a failover the
 * Sentinels name the lost one for up to a second more; who has a replica is the master by then.
 */
function masterOf(reports: ReadonlyMap<string, ServerReport>): string | undefined {
  const members = new Map([...reports].filter(([, r]) => r.desired?.formed))
  const masters = [...members.values()].filter((r) => r.redis?.role === 'master')
  const named = namedBySentinels(members)?.ip
  if (masters.some((r) => r.ip === named)) return named
  const only = masters.length === 1 ? masters[0] : undefined
  const lostOne = named !== undefined && !members.has(named)
  if (only && (!lostOne || only.redis!.replicas.length > 0)) return only.ip
  return named
}

function roleOf(ip: string, report: ServerReport | undefined, master: string | undefined): string {
  if (report?.redis?.role === 'master') return 'master'
  if (report?.redis) return 'replica'
  return master === undefined ? 'unknown' : ip === master ? 'master' : 'replica'
}

function statusOf(
  report: ServerReport,
  cluster: {
    servers: number
    master: string | undefined
    reports: ReadonlyMap<string, ServerReport>
    now: number
  },
): ServerStatus {
  const { ip, redis, sentinel, redisProblem, sentinelProblem, desired } = report
  const master = cluster.reports.get(cluster.master ?? '')
  const { create } = serverStatuses
  if (!desired && cluster.servers > 1) return create('not-configured')
  if (!redis) return create(redisProblem ? 'redis-silent' : 'redis-down')
  if (redis.loading) return create('loading')
  if (!redis.diskOk) return create(redis.role === 'master' ? 'no-writes-disk' : 'disk-failing')
  if (cluster.servers === 1 && redis.role !== 'master') return create('starting')
  if (cluster.servers === 1 && redis.memoryFull) return create('no-writes-memory')
  if (cluster.servers === 1) return create(report.refuses ? 'refuses-connections' : 'ok')
  if (!desired?.formed) return create('waiting')
  const markAgeMs = clockOfMarks(report, master, cluster.now) - redis.markerTime
  if (redis.role === 'replica') {
    if (redis.syncing !== undefined) return create('syncing', { percent: redis.syncing })
    if (redis.follows === undefined) return create('fenced')
    if (!redis.linkUp) return create('link-down')
    if (cluster.master !== undefined && redis.follows !== cluster.master)
      return create('follows-another', { server: redis.follows })
    if (markAgeMs > MASTER_HEARTBEAT_STALE_MS) return create('stale')
    const heard = master?.redis?.replicas.find((replica) => replica.ip === ip)
    if (heard && heard.lag > MAX_REPLICA_LAG_S)
      return create('not-heard', { by: cluster.master!, seconds: heard.lag })
  } else if (filterResponsiveReplicas(redis.replicas).length < redis.minReplicas)
    return create('no-writes-replica')
  else if (redis.memoryFull) return create('no-writes-memory')
  else if (markAgeMs > MASTER_HEARTBEAT_STALE_MS) return create('no-writes')
  if (!sentinel) return create(sentinelProblem ? 'sentinel-silent' : 'sentinel-down')
  if (sentinel.tilt) return create('tilt')
  if (sentinel.others > cluster.servers - 1) return create('stale-sentinel')
  if (lacksQuorum(sentinel)) return create('no-quorum')
  return create(report.refuses ? 'refuses-connections' : 'ok')
}
