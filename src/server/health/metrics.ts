import type { MemoryBreakdown } from '../../model/cluster/report.ts'
import type { HistoryStats } from '../../model/protocol/history-stats.ts'
import type { MetricFamily, MetricSample } from './exposition.ts'
import {
  evaluateProbe,
  getFreshObservation,
  getHeartbeatAgeMs,
  getReplicationLagMs,
  HEALTH_PROBES,
} from './probes.ts'
import type { HealthSnapshot, StoreStats } from './types.ts'

type MetricValue = number | boolean | undefined
const ROLES = ['master', 'replica', 'unknown']

/**
 * Returns all metrics of this server. Unknown values are omitted instead of guessed, so that alerts can
 * detect their absence. Control loop and probe metrics are always present.
 * @param storeStats undefined if the store could not be read
 * @param history undefined if netq-history does not respond
 */
export function collectMetrics(
  snapshot: HealthSnapshot,
  storeStats: StoreStats | undefined,
  version: string,
  history?: HistoryStats,
): MetricFamily[] {
  const { now, rounds, roundAgeMs, gapMs } = snapshot
  const observation = getFreshObservation(snapshot)
  const { redis, sentinel } = observation?.mine ?? {}
  const replica = redis?.role === 'replica' ? redis : undefined
  const master = redis?.role === 'master' ? redis : undefined
  const servers = observation?.servers ?? []
  const epoch = redis || sentinel ? Math.max(redis?.epoch ?? 0, sentinel?.epoch ?? 0) : undefined
  return [
    gauge('build_info', 'Always 1; the version label holds the version of this server.', [
      { labels: { version }, value: 1 },
    ]),
    gauge(
      'health_ok',
      'Whether the health endpoint named by the check label returns 200.',
      HEALTH_PROBES.map((check) => sample({ check }, evaluateProbe(check, snapshot).ok)),
    ),
    gauge(
      'server_role',
      'Role of each server as seen from this server: 1 for its current role, 0 for the others.',
      servers.flatMap(({ server, role }) =>
        ROLES.map((label) => sample({ server, role: label }, role === label)),
      ),
    ),
    gauge(
      'server_ok',
      'Whether the server has status ok in netq config ts show server, as seen from this server.',
      servers.map(({ server, status }) => sample({ server }, status.code === 'ok')),
    ),
    scalar(
      'redis_up',
      'Whether the local Redis is running and responding.',
      observation && redis !== undefined,
    ),
    scalar(
      'sentinel_up',
      'Whether the local Sentinel is running and responding.',
      observation && sentinel !== undefined,
    ),
    scalar(
      'replication_lag_seconds',
      'Upper bound on replication lag: age of the last replicated master heartbeat; 0 on the master.',
      redis && toSeconds(getReplicationLagMs(redis, now)),
    ),
    scalar('replication_offset_bytes', 'Replication offset of this server.', redis?.offset),
    scalar('replication_link_up', 'Whether the replication link to the master is up.', replica?.linkUp),
    scalar(
      'replication_syncing',
      'Whether a full sync from the master is in progress.',
      replica && isSyncing(replica),
    ),
    gauge(
      'replica_lag_seconds',
      'Time since the last acknowledgment from the replica (master only).',
      (master?.replicas ?? []).map(({ ip, lag }) => sample({ replica: ip }, lag)),
    ),
    gauge(
      'replica_offset_bytes',
      'Replication offset acknowledged by the replica (master only).',
      (master?.replicas ?? []).map(({ ip, offset }) => sample({ replica: ip }, offset)),
    ),
    scalar(
      'replicas_required',
      'Number of replicas that the master requires to accept writes.',
      master?.minReplicas,
    ),
    scalar('quorum_ok', 'Whether the Sentinels have the quorum needed for a failover.', sentinel?.quorum),
    scalar('sentinel_replicas', 'Number of usable replicas known to the local Sentinel.', sentinel?.replicas),
    scalar('sentinel_others', 'Number of other Sentinels known to the local Sentinel.', sentinel?.others),
    scalar(
      'sentinel_tilt',
      'Whether the local Sentinel is in TILT mode (passive after a clock jump).',
      sentinel?.tilt,
    ),
    scalar('epoch', 'Cluster epoch; increases with every master change.', epoch),
    scalar(
      'mark_age_seconds',
      'Age of the last master heartbeat in the local store.',
      redis && toSeconds(getHeartbeatAgeMs(redis, now)),
    ),
    scalar(
      'last_write_gap_seconds',
      'Write gap at the last master change that this server observed: from the last heartbeat of the old master to the first observed heartbeat of the new one.',
      toSeconds(gapMs),
    ),
    counter('batches_applied_total', 'Total number of agent batches applied to the store.', redis?.applied),
    scalar(
      'store_readable',
      'Whether the log, memory and agent metrics could be read from the local store.',
      storeStats !== undefined,
    ),
    scalar('log_entries', 'Number of entries in the change log.', storeStats?.logEntries),
    scalar('memory_used_bytes', 'Memory used by Redis.', storeStats?.memoryUsedBytes),
    scalar('memory_max_bytes', 'Memory limit of Redis; 0 means unlimited.', storeStats?.memoryMaxBytes),
    gauge(
      'agents',
      'Number of agents by status, as shown by netq show agents.',
      Object.entries(storeStats?.agents ?? {}).map(([status, count]) => sample({ status }, count)),
    ),
    gauge(
      'agents_unreadable',
      'Number of agents whose last heartbeat reported that they cannot collect the table; their data for it is stale.',
      Object.entries(storeStats?.unreadable ?? {}).map(([table, count]) => sample({ table }, count)),
    ),
    scalar(
      'agents_asking',
      'Number of agents pending operator approval, as shown by netq config ts show enrollment.',
      storeStats?.pendingApproval,
    ),
    scalar(
      'agents_spooled_batches',
      'Number of batches spooled on all agents, as of their last heartbeats.',
      storeStats?.spooledSum,
    ),
    scalar(
      'agents_spooled_batches_max',
      'Largest number of batches spooled on a single agent.',
      storeStats?.spooledMax,
    ),
    gauge(
      'agents_limited',
      'Number of agents whose updates are being rejected, by the limit reached.',
      Object.entries(storeStats?.limited ?? {}).map(([limit, count]) => sample({ limit }, count)),
    ),
    counter(
      'hellos_refused_total',
      'Total number of handshakes from new hosts that were deferred by a limit.',
      storeStats?.hellosRefused,
    ),
    gauge(
      'store_bytes',
      'Memory used by stored data, by kind (master only).',
      collectMemorySamples(master?.filled),
    ),
    scalar('store_room_bytes', 'Memory available for stored data (master only).', master?.filled?.most),
    ...collectHistoryMetrics(history, now),
    ...collectConnectionMetrics(snapshot),
    counter('control_rounds_total', 'Total number of control loop rounds since cts-auth started.', rounds),
    scalar(
      'control_round_age_seconds',
      'Time since the last control loop round ended.',
      toSeconds(roundAgeMs),
    ),
  ]
}

function collectHistoryMetrics(history: HistoryStats | undefined, now: number): MetricFamily[] {
  return [
    scalar(
      'past_up',
      'Whether netq-history is running on this server and recording history.',
      history !== undefined,
    ),
    scalar(
      'past_behind_seconds',
      'Time by which the history lags behind; grows while netq-history is not consuming the change log.',
      history && toSeconds(Math.max(0, now - history.until)),
    ),
    scalar(
      'past_kept_seconds',
      'Age of the oldest history that this server can query.',
      history && toSeconds(now - history.begin),
    ),
    scalar(
      'past_unknown_seconds',
      'Total duration of gaps in the retained history.',
      history && toSeconds(history.unknownMs),
    ),
    scalar('past_bytes', 'Disk space used by the history.', history?.bytes),
    scalar('past_max_bytes', 'History size above which the oldest data is pruned.', history?.most),
  ]
}

function collectMemorySamples(filled: MemoryBreakdown | undefined): MetricSample[] {
  if (!filled) return []
  const { log, stats, taken } = filled
  const byKind = { log, statistics: stats, rows: Math.max(0, taken - log - stats) }
  return Object.entries(byKind).map(([kind, bytes]) => sample({ what: kind }, bytes))
}

/** Returns the connection metrics of the local Redis and Sentinel, labeled by program. */
function collectConnectionMetrics({ connections = {}, policed }: HealthSnapshot): MetricFamily[] {
  const known = Object.entries(connections)
  const perProgram = (pick: (stats: (typeof known)[number][1]) => number | undefined) =>
    known.flatMap(([program, stats]) => {
      const value = pick(stats)
      return value === undefined ? [] : [sample({ program }, value)]
    })
  const programCounter = (
    name: string,
    help: string,
    pick: Parameters<typeof perProgram>[0],
  ): MetricFamily => {
    return { ...gauge(name, help, perProgram(pick)), type: 'counter' }
  }
  return [
    gauge(
      'connections',
      'Number of open client connections.',
      perProgram((stats) => stats.connections),
    ),
    gauge(
      'connections_max',
      'Maximum number of client connections.',
      perProgram((stats) => stats.connectionsMax),
    ),
    gauge(
      'connections_memory_bytes',
      'Memory used by client connections.',
      perProgram((stats) => stats.bytes),
    ),
    gauge(
      'connections_memory_max_bytes',
      'Memory limit for client connections.',
      perProgram((stats) => stats.bytesMax),
    ),
    programCounter(
      'connections_refused_total',
      'Total number of connections refused at the connection limit.',
      (stats) => stats.refused,
    ),
    programCounter(
      'connections_evicted_total',
      'Total number of connections evicted at the client memory limit.',
      (stats) => stats.evicted,
    ),
    programCounter(
      'connections_ended_total',
      'Total number of connections closed because their source address exceeded its fair share.',
      (stats) => stats.ended,
    ),
    scalar(
      'policing',
      'Whether per-address rate limiting (nftables) is active for Redis and Sentinel.',
      policed && policed.off === undefined,
    ),
    scalar(
      'addresses_held_back',
      'Number of addresses recently throttled for exceeding a rate or connection limit.',
      policed?.held.length,
    ),
  ]
}

function isSyncing(replica: { readonly syncing?: number }): boolean {
  return replica.syncing !== undefined
}

function toSeconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : ms / 1000
}

function sample(labels: MetricSample['labels'], value: number | boolean): MetricSample {
  return { labels, value: Number(value) }
}

function gauge(name: string, help: string, samples: readonly MetricSample[]): MetricFamily {
  return { name: `netq_${name}`, type: 'gauge', help, samples }
}

function scalar(name: string, help: string, value: MetricValue): MetricFamily {
  return gauge(name, help, value === undefined ? [] : [sample({}, value)])
}

function counter(name: string, help: string, value: MetricValue): MetricFamily {
  return { ...scalar(name, help, value), type: 'counter' }
}
