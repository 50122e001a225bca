import type { RedisReport, Seen, ServerReport } from '../../model/cluster.ts'
import { type Policed, PROGRAMS } from '../../model/connections.ts'
import { reportOnWire } from '../../model/report-wire.ts'
import { type Status, statuses, statusSent } from '../../model/status.ts'
import { type Unreachable, unreachable } from '../../model/unreachable.ts'
import { heardReplicas, MARK_STALE_MS, MAX_LAG_S } from '../../store/heard.ts'
import type { StoredRole } from '../../store/role.ts'
import { binaryAmount } from '../../text/amount.ts'
import { count } from '../../text/count.ts'
import { ago } from '../../text/duration.ts'
import { inSeconds } from '../../text/in-seconds.ts'
import { textTable } from '../../text/table.ts'
import { datesOf } from '../members/certificate-dates.ts'
import { clockOfMarks, lacksQuorum, namedBySentinels } from './picture.ts'

/** One line of `netq config ts show server`. */
export interface ServerLine {
  readonly server: string
  readonly role: string
  readonly master: string
  /** Of a master: the replicas that it hears, in the order of the list. */
  readonly replicas: readonly string[]
  /** The others that it still has a connection to, and for how long it has not heard them, in seconds. */
  readonly silentReplicas: readonly { readonly server: string; readonly silentSeconds: number }[]
  readonly status: Status
  /** Since when the line is as it is, ms since the epoch; undefined if not known here. See row-times.ts. */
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
  readonly peers: ReadonlyMap<string, Seen>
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
        : statuses.of('unreachable', { why: whyUnreachable(peers.get(ip)) }),
      ...(known?.role === role ? { since: known.since } : {}),
    }
  })
}

const whyUnreachable = (seen: Seen | undefined): Unreachable =>
  seen && 'unreachable' in seen ? seen.unreachable : unreachable.of('not-asked')

function replicasOf(
  redis: RedisReport | undefined,
  order: readonly string[],
): Pick<ServerLine, 'replicas' | 'silentReplicas'> {
  const all = redis?.replicas ?? []
  const heard = heardReplicas(all)
  const members = order.flatMap((ip) => all.find((replica) => replica.ip === ip) ?? [])
  return {
    replicas: members.filter((one) => heard.includes(one)).map(({ ip }) => ip),
    silentReplicas: members
      .filter((one) => !heard.includes(one))
      .map(({ ip, lag }) => ({ server: ip, silentSeconds: lag })),
  }
}

/** The cell `Replicas`; a replica that is not heard says so, with the age of its last word. */
function replicasText({ replicas, silentReplicas }: ServerLine): string {
  const silent = silentReplicas.map(
    ({ server, silentSeconds }) => `${server} (not heard for ${ago(silentSeconds * 1000)})`,
  )
  return [...replicas, ...silent].join(', ') || '-'
}

function byAddress(a: string, b: string): number {
  const number = (ip: string) => ip.split('.').reduce((sum, part) => sum * 256 + Number(part), 0)
  return number(a) - number(b)
}

/** The page's table. */
export function serversText(lines: readonly ServerLine[], now: number): string {
  return textTable(
    ['Server', 'Role', 'Master', 'Replicas', 'Status', 'Last Changed'],
    lines.map((line) => [
      line.server,
      line.role,
      line.master,
      replicasText(line),
      statuses.words(line.status),
      line.since === undefined ? '-' : ago(now - line.since),
    ]),
  )
}

/** The JSON of the same: times are seconds since the epoch, and `state` is the value of the status. */
export function serversJson(lines: readonly ServerLine[]): object {
  return {
    servers: lines.map(({ since, status, ...rest }) => ({
      ...rest,
      ...statusSent(status),
      lastChanged: since === undefined ? null : since / 1000,
    })),
  }
}

/** The detail of one server in JSON: its line, and what it says of itself, or why it does not. */
export function detailJson(line: ServerLine, seen: Seen): object {
  const [shown] = (serversJson([line]) as { servers: object[] }).servers
  const common = { ...shown, ...(seen.newer ? { newer: seen.newer } : {}) }
  if (!('report' in seen)) return { ...common, unreachable: unreachable.words(seen.unreachable) }
  const { certificate: _, redis, sentinel, ...report } = seen.report
  const replicas = redis?.replicas.map((replica) => ({ ...replica, lagSeconds: replica.lag }))
  const said = { ...reportOnWire(report), ...(redis ? { redis: { ...redis, replicas } } : {}) }
  return {
    ...common,
    report: {
      ...(inSeconds(said, ['at', 'time', 'markerTime', 'clock']) as object),
      // `noQuorumMs`, like `lag` above, is the key of build f0105f5.
      ...(sentinel ? { sentinel: { ...sentinel, noQuorumSeconds: sentinel.noQuorumMs / 1000 } } : {}),
    },
  }
}

/**
 * The detail of one server, a line each, in the order in which an operator asks.
 * @param agents what the store says of the agents and their spools, if it answers
 * @param master what the master says, if it answers
 */
export function serverDetail(
  line: ServerLine,
  seen: Seen,
  now: number,
  agents: string | undefined,
  master: ServerReport | undefined,
): [string, string][] {
  const rows: [string, string][] = [
    ['Server', line.server],
    ['Role', line.role],
    ['Master', line.master],
    ['Replicas', replicasText(line)],
    ['Status', statuses.words(line.status)],
    ['Last Changed', line.since === undefined ? '-' : ago(now - line.since)],
    ...(agents === undefined ? [] : [['Agents', agents] as [string, string]]),
  ]
  if (!('report' in seen)) return rows
  const {
    redis,
    sentinel,
    redisProblem,
    sentinelProblem,
    fingerprint,
    version,
    protocol,
    desired,
    refuses,
    policed,
    certificate,
    doorFingerprint,
  } = seen.report
  const markNow = clockOfMarks(seen.report, master, now)
  rows.push(['Version', version], ['Protocol', String(protocol)], ['Fingerprint', fingerprint])
  if (doorFingerprint) rows.push(['Fingerprint in a browser', doorFingerprint])
  if (certificate) rows.push(['Certificate', validity(certificate, now)])
  rows.push(['Configured servers', desired?.order.join(' ') ?? 'none (HA is off)'])
  if (redis) {
    rows.push(
      [
        'Redis',
        redis.role === 'master'
          ? 'master'
          : redis.follows
            ? `replica of ${redis.follows}`
            : 'fenced (a replica of nobody)',
      ],
      ['Link to the master', redis.role === 'master' ? '-' : redis.linkUp ? 'up' : 'down'],
      ['Replication offset', String(redis.offset)],
      [
        'Replicas online',
        redis.replicas.map((r) => `${r.ip} (lag ${r.lag} s, offset ${r.offset})`).join(', ') || '-',
      ],
      ['Replicas required for writes', String(redis.minReplicas)],
      ['Epoch, mark', `${redis.epoch}, ${redis.marker}`],
      ['Age of the last mark', redis.markerTime === 0 ? '-' : ago(Math.max(0, markNow - redis.markerTime))],
      ['Batches applied', String(redis.applied)],
    )
    if (redis.onlyTls)
      rows.push(['Clear text', 'refused: agents of protocol 1 (build f0105f5) cannot report'])
    if (redis.load) {
      const { memoryUsed, memoryMax, aofBytes, diskFree, diskTotal, connections } = redis.load
      const disk = redis.diskOk ? 'ok' : 'the last write failed'
      rows.push(
        ['Memory', `${binaryAmount(memoryUsed)} of ${binaryAmount(memoryMax)}`],
        ['Persistence', `append-only file of ${binaryAmount(aofBytes)}, ${disk}`],
        ['Disk', `${binaryAmount(diskFree)} of ${binaryAmount(diskTotal)} free`],
        ['Connections', String(connections)],
      )
    }
  } else rows.push(['Redis', redisProblem ?? 'not running'])
  if (sentinel) {
    rows.push(
      ['Sentinel', `watches ${sentinel.master}, epoch ${sentinel.epoch}`],
      [
        'Sentinel knows',
        `${count(sentinel.replicas, 'replica')}, ${count(sentinel.others, 'other Sentinel')}`,
      ],
      ['Quorum', sentinel.quorum ? 'ok' : 'not reached'],
    )
  } else rows.push(['Sentinel', sentinelProblem ?? 'not running'])
  if (refuses) rows.push(['Refused', `${PROGRAMS[refuses]} refuses connections: all are taken`])
  if (policed) rows.push(['Held back', heldText(policed)])
  return rows
}

/** Until when a certificate is valid, or why it is not. */
function validity(pem: string, now: number): string {
  const day = (ms: number) => new Date(ms).toISOString().slice(0, 10)
  const dates = datesOf(pem)
  if (!dates) return 'cannot be read'
  const { from, until } = dates
  if (from > now) return `not valid before ${day(from)}: is a clock wrong?`
  return until < now ? `has expired on ${day(until)}` : `valid until ${day(until)}`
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
): Status {
  const { ip, redis, sentinel, redisProblem, sentinelProblem, desired } = report
  const master = cluster.reports.get(cluster.master ?? '')
  const { of } = statuses
  if (!desired && cluster.servers > 1) return of('not-configured')
  if (!redis) return of(redisProblem ? 'redis-silent' : 'redis-down')
  if (redis.loading) return of('loading')
  if (!redis.diskOk) return of(redis.role === 'master' ? 'no-writes-disk' : 'disk-failing')
  if (cluster.servers === 1 && redis.role !== 'master') return of('starting')
  if (cluster.servers === 1 && redis.memoryFull) return of('no-writes-memory')
  if (cluster.servers === 1) return of(report.refuses ? 'refuses-connections' : 'ok')
  if (!desired?.formed) return of('waiting')
  const markAgeMs = clockOfMarks(report, master, cluster.now) - redis.markerTime
  if (redis.role === 'replica') {
    if (redis.syncing !== undefined) return of('syncing', { percent: redis.syncing })
    if (redis.follows === undefined) return of('fenced')
    if (!redis.linkUp) return of('link-down')
    if (cluster.master !== undefined && redis.follows !== cluster.master)
      return of('follows-another', { server: redis.follows })
    if (markAgeMs > MARK_STALE_MS) return of('stale')
    const heard = master?.redis?.replicas.find((replica) => replica.ip === ip)
    if (heard && heard.lag > MAX_LAG_S) return of('not-heard', { by: cluster.master!, seconds: heard.lag })
  } else if (heardReplicas(redis.replicas).length < redis.minReplicas) return of('no-writes-replica')
  else if (redis.memoryFull) return of('no-writes-memory')
  else if (markAgeMs > MARK_STALE_MS) return of('no-writes')
  if (!sentinel) return of(sentinelProblem ? 'sentinel-silent' : 'sentinel-down')
  if (sentinel.tilt) return of('tilt')
  if (sentinel.others > cluster.servers - 1) return of('stale-sentinel')
  if (lacksQuorum(sentinel)) return of('no-quorum')
  return of(report.refuses ? 'refuses-connections' : 'ok')
}

const heldText = ({ held, off }: Policed) =>
  [...held, ...(off ? [`at the store nobody: ${off}`] : [])].join(', ') || '-'
