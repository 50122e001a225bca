import type { MetricFamily, MetricSample } from '../../base/text/format/prometheus.ts'
import { ALERTS_DUTY, isUnreachable } from '../../protocol/alerts/duties.ts'
import type { ConnectionStats } from '../../protocol/cluster/connection-stats.ts'
import type { MemoryBreakdown } from '../../protocol/cluster/server-report.ts'
import type { HistoryStats } from '../../protocol/history/history-stats.ts'
import type { QueryLatencies } from '../../protocol/query/query-latency.ts'
import {
  evaluateProbe,
  getFreshObservation,
  getHeartbeatAgeMs,
  getReplicationLagMs,
  HEALTH_PROBES,
} from './probes.ts'
import type { HealthSnapshot, StoreStats } from './types.ts'

/**
 * Help text of every metric. Names get the prefix `netq_`; counters end in `_total`, and histograms in
 * `_duration_seconds`.
 */
const HELP = {
  build_info: 'Always 1; the version label holds the version of this server.',
  health_ok: 'Whether the health endpoint in the check label returns HTTP 200.',
  server_role: 'Role of each server as seen from this server: 1 for its current role, 0 for the others.',
  server_ok: 'Whether the server status is ok, as shown by netq config ts show server on this server.',
  redis_up: 'Whether the local Redis is running and responding.',
  sentinel_up: 'Whether the local Sentinel is running and responding.',
  replication_lag_seconds:
    'Upper bound on replication lag: age of the last replicated master heartbeat; 0 on the master.',
  replication_offset_bytes: 'Replication offset of this server.',
  replication_link_up: 'Whether the replication link to the master is up.',
  replication_syncing: 'Whether a full sync from the master is in progress.',
  replica_lag_seconds: 'Time since the last acknowledgment from the replica (master only).',
  replica_offset_bytes: 'Replication offset acknowledged by the replica (master only).',
  replicas_required: 'Number of replicas that the master requires to accept writes.',
  quorum_ok: 'Whether the Sentinels have the quorum needed for a failover.',
  sentinel_replicas: 'Number of usable replicas known to the local Sentinel.',
  sentinel_others: 'Number of other Sentinels known to the local Sentinel.',
  sentinel_tilt: 'Whether the local Sentinel is in TILT mode (passive after a clock jump).',
  epoch: 'Cluster epoch; increases with every master change.',
  mark_age_seconds: 'Age of the last master heartbeat in the local store.',
  last_write_gap_seconds:
    'Write outage during the last master change observed by this server: from the last heartbeat of the old master to the first observed heartbeat of the new one.',
  batches_applied_total: 'Total number of agent batches applied to the store.',
  store_readable: 'Whether the log, memory and agent metrics could be read from the local store.',
  log_entries: 'Number of entries in the change log.',
  memory_used_bytes: 'Memory used by Redis.',
  memory_max_bytes: 'Memory limit of Redis; 0 means unlimited.',
  agents: 'Number of agents by status, as shown by netq show agents.',
  agents_unreadable:
    'Number of agents that failed to collect the table, as of their last heartbeat; that data is stale.',
  agents_asking: 'Number of agents pending operator approval, as shown by netq show enrollment.',
  agents_spooled_batches:
    'Number of batches spooled on all agents, as of their last heartbeats. Includes acknowledged batches that are not confirmed on disk yet, so it is above 0 on a healthy cluster.',
  agents_spooled_batches_max: 'Largest number of batches spooled on a single agent.',
  agents_unacknowledged_batches:
    'Number of batches that the store has not acknowledged, on all agents that report it, as of their last heartbeats.',
  agents_unacknowledged_batches_max: 'Largest number of unacknowledged batches on a single agent.',
  agents_backlog_unknown: 'Number of agents that do not report their unacknowledged batches.',
  agents_limited: 'Number of agents that are rejected or have given up a table, by the limit reached.',
  channels_unreachable: 'Number of channels with an overdue notification that no server can deliver.',
  channels_handed_over: 'Number of channels to which a replica delivers in place of the master.',
  hellos_refused_total: 'Total number of handshakes from new hosts that were deferred by a limit.',
  store_bytes: 'Memory used by stored data, by kind (master only).',
  store_room_bytes: 'Memory available for stored data (master only).',
  control_rounds_total: 'Total number of control loop iterations since cts-auth started.',
  control_round_age_seconds: 'Time since the last control loop iteration completed.',
  past_up: 'Whether netq-history is running on this server and recording history.',
  past_behind_seconds: 'History recording lag; increases while netq-history is not consuming the change log.',
  past_kept_seconds: 'Age of the oldest history that this server can query.',
  past_unknown_seconds: 'Total duration of gaps in the retained history.',
  past_bytes: 'Disk space used by the history.',
  past_max_bytes: 'History size above which the oldest data is pruned.',
  query_duration_seconds:
    'Time from the arrival of a query at netqd to the start of its response, including queuing.',
  connections: 'Number of open client connections.',
  connections_max: 'Maximum number of client connections.',
  connections_memory_bytes: 'Memory used by client connections.',
  connections_memory_max_bytes: 'Memory limit for client connections.',
  connections_refused_total: 'Total number of connections refused at the connection limit.',
  connections_evicted_total: 'Total number of connections evicted at the client memory limit.',
  connections_ended_total:
    'Total number of connections closed because their source address exceeded its fair share.',
  certificate_expiry_timestamp_seconds:
    'Unix time at which the installed HTTPS certificate or its chain expires; absent if none is installed.',
  policing: 'Whether per-address rate limiting (nftables) is active for Redis and Sentinel.',
  addresses_held_back: 'Number of addresses recently throttled for exceeding a rate or connection limit.',
} as const

/** A single value or labeled samples; undefined if unknown. */
type MetricValue = number | boolean | undefined | readonly MetricSample[]
const ROLES = ['master', 'replica', 'unknown']

/**
 * Returns all metrics of this server. Unknown values are omitted instead of guessed, so that alerts can
 * detect their absence. Control loop and probe metrics are always present.
 * @param storeStats undefined if the store could not be read
 * @param history undefined if netq-history does not respond
 * @param latencies undefined if netqd does not respond
 */
export function collectMetrics(
  snapshot: HealthSnapshot,
  storeStats: StoreStats | undefined,
  version: string,
  history?: HistoryStats,
  latencies?: QueryLatencies,
): MetricFamily[] {
  const { now, connections = {}, policed } = snapshot
  const observation = getFreshObservation(snapshot)
  const { redis, sentinel } = observation?.mine ?? {}
  const replica = redis?.role === 'replica' ? redis : undefined
  const master = redis?.role === 'master' ? redis : undefined
  const servers = observation?.servers ?? []
  const epoch = redis || sentinel ? Math.max(redis?.epoch ?? 0, sentinel?.epoch ?? 0) : undefined
  const channels = observation?.mine.duties?.filter(({ name }) => name !== ALERTS_DUTY)
  const perProgram = (key: keyof ConnectionStats) =>
    Object.entries(connections).flatMap(([program, stats]) =>
      stats[key] === undefined ? [] : [sample({ program }, stats[key])],
    )
  const values: Record<keyof typeof HELP, MetricValue> = {
    build_info: [sample({ version }, 1)],
    health_ok: HEALTH_PROBES.map((check) => sample({ check }, evaluateProbe(check, snapshot).ok)),
    server_role: servers.flatMap(({ server, role }) =>
      ROLES.map((label) => sample({ server, role: label }, role === label)),
    ),
    server_ok: servers.map(({ server, status }) => sample({ server }, status.code === 'ok')),
    redis_up: observation && redis !== undefined,
    sentinel_up: observation && sentinel !== undefined,
    replication_lag_seconds: redis && toSeconds(getReplicationLagMs(redis, now)),
    replication_offset_bytes: redis?.offset,
    replication_link_up: replica?.linkUp,
    replication_syncing: replica && replica.syncing !== undefined,
    replica_lag_seconds: master?.replicas.map(({ ip, lag }) => sample({ replica: ip }, lag)),
    replica_offset_bytes: master?.replicas.map(({ ip, offset }) => sample({ replica: ip }, offset)),
    replicas_required: master?.minReplicas,
    quorum_ok: sentinel?.quorum,
    sentinel_replicas: sentinel?.replicas,
    sentinel_others: sentinel?.others,
    sentinel_tilt: sentinel?.tilt,
    epoch,
    mark_age_seconds: redis && toSeconds(getHeartbeatAgeMs(redis, now)),
    last_write_gap_seconds: toSeconds(snapshot.gapMs),
    batches_applied_total: redis?.applied,
    store_readable: storeStats !== undefined,
    log_entries: storeStats?.logEntries,
    memory_used_bytes: storeStats?.memoryUsedBytes,
    memory_max_bytes: storeStats?.memoryMaxBytes,
    agents: toSamples('status', storeStats?.agents),
    agents_unreadable: toSamples('table', storeStats?.unreadable),
    agents_asking: storeStats?.pendingApproval,
    agents_spooled_batches: storeStats?.spooledSum,
    agents_spooled_batches_max: storeStats?.spooledMax,
    agents_unacknowledged_batches: storeStats?.unacknowledged?.sum,
    agents_unacknowledged_batches_max: storeStats?.unacknowledged?.max,
    agents_backlog_unknown: storeStats?.backlogUnknown,
    agents_limited: toSamples('limit', storeStats?.limited),
    channels_unreachable: channels?.filter((duty) => isUnreachable(duty, now)).length,
    channels_handed_over: channels?.filter(({ cause }) => cause).length,
    hellos_refused_total: storeStats?.hellosRefused,
    store_bytes: toSamples('what', master?.filled && splitMemory(master.filled)),
    store_room_bytes: master?.filled?.most,
    past_up: history !== undefined,
    past_behind_seconds: history && toSeconds(Math.max(0, now - history.until)),
    past_kept_seconds: history && toSeconds(now - history.begin),
    past_unknown_seconds: toSeconds(history?.unknownMs),
    past_bytes: history?.bytes,
    past_max_bytes: history?.most,
    query_duration_seconds: latencies && toHistogramSamples(latencies),
    connections: perProgram('connections'),
    connections_max: perProgram('connectionsMax'),
    connections_memory_bytes: perProgram('bytes'),
    connections_memory_max_bytes: perProgram('bytesMax'),
    connections_refused_total: perProgram('refused'),
    connections_evicted_total: perProgram('evicted'),
    connections_ended_total: perProgram('ended'),
    certificate_expiry_timestamp_seconds: toSeconds(observation?.mine.installedCertificate?.validUntil),
    policing: policed && policed.off === undefined,
    addresses_held_back: policed?.held.length,
    control_rounds_total: snapshot.rounds,
    control_round_age_seconds: toSeconds(snapshot.roundAgeMs),
  }
  return Object.entries(values).map(([name, value = []]) => ({
    name: `netq_${name}`,
    type: name.endsWith('_total') ? 'counter' : name.endsWith('_duration_seconds') ? 'histogram' : 'gauge',
    help: HELP[name as keyof typeof HELP],
    samples: typeof value === 'object' ? value : [sample({}, value)],
  }))
}

function toHistogramSamples({ boundsSeconds, queries }: QueryLatencies): MetricSample[] {
  return queries.flatMap(({ query, queryClass, buckets, count, sumSeconds }): MetricSample[] => {
    const labels = { query, class: queryClass }
    const toBucket = (le: string, value: number) =>
      ({ suffix: '_bucket', labels: { ...labels, le }, value }) as const
    return [
      ...buckets.map((value, i) => toBucket(String(boundsSeconds[i]), value)),
      toBucket('+Inf', count),
      { suffix: '_sum', labels, value: sumSeconds },
      { suffix: '_count', labels, value: count },
    ]
  })
}

function splitMemory({ log, stats, taken }: MemoryBreakdown): Record<string, number> {
  return { log, statistics: stats, rows: Math.max(0, taken - log - stats) }
}

const toSeconds = (ms: number | undefined): number | undefined => (ms === undefined ? undefined : ms / 1000)

const sample = (labels: MetricSample['labels'], value: number | boolean): MetricSample => ({
  labels,
  value: Number(value),
})

const toSamples = (label: string, values: Readonly<Record<string, number>> = {}): MetricSample[] =>
  Object.entries(values).map(([key, value]) => sample({ [label]: key }, value))
