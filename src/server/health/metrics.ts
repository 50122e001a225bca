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
 * All metrics of this server. What is not known just now is left out rather than guessed, so that an alert on
 * its absence is possible; the loop's own figures and the verdicts are always there.
 * @param storeStats undefined if the store could not be read
 * @param history undefined if netq-history does not answer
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
    gauge('build_info', 'Always 1; the version of this server is its label.', [
      { labels: { version }, value: 1 },
    ]),
    gauge(
      'health_ok',
      'Whether the endpoint of this name answers 200.',
      HEALTH_PROBES.map((check) => sample({ check }, evaluateProbe(check, snapshot).ok)),
    ),
    gauge(
      'server_role',
      'Roles of the servers as this one knows them: 1 for the role that a server has.',
      servers.flatMap(({ server, role }) => ROLES.map((one) => sample({ server, role: one }, role === one))),
    ),
    gauge(
      'server_ok',
      'Whether netq config ts show server on this server has this one as ok.',
      servers.map(({ server, status }) => sample({ server }, status.code === 'ok')),
    ),
    one('redis_up', 'Whether the Redis of this server runs and answers.', observation && redis !== undefined),
    one(
      'sentinel_up',
      'Whether the Sentinel of this server runs and answers.',
      observation && sentinel !== undefined,
    ),
    one(
      'replication_lag_seconds',
      'How old the copy of this server may be: the age of the last mark that arrived in it; 0 on the master.',
      redis && toSeconds(getReplicationLagMs(redis, now)),
    ),
    one('replication_offset_bytes', 'How far this server is in the stream of replication.', redis?.offset),
    one('replication_link_up', 'Whether this replica is linked to its master.', replica?.linkUp),
    one('replication_syncing', 'Whether this replica is copying all data.', replica && isSyncing(replica)),
    gauge(
      'replica_lag_seconds',
      'Since when the master has not heard of this replica; on the master only.',
      (master?.replicas ?? []).map(({ ip, lag }) => sample({ replica: ip }, lag)),
    ),
    gauge(
      'replica_offset_bytes',
      'How far this replica is in the stream of replication; on the master only.',
      (master?.replicas ?? []).map(({ ip, offset }) => sample({ replica: ip }, offset)),
    ),
    one('replicas_required', 'Replicas without which the master takes no writes.', master?.minReplicas),
    one('quorum_ok', 'Whether the Sentinels can change the master.', sentinel?.quorum),
    one('sentinel_replicas', 'Usable replicas that the Sentinel here knows.', sentinel?.replicas),
    one('sentinel_others', 'Other Sentinels that the Sentinel here knows.', sentinel?.others),
    one('sentinel_tilt', 'Whether the Sentinel here is passive after its clock jumped.', sentinel?.tilt),
    one('epoch', 'Grows with every change of master.', epoch),
    one(
      'mark_age_seconds',
      'Age of the last mark of the master in this copy.',
      redis && toSeconds(getHeartbeatAgeMs(redis, now)),
    ),
    one(
      'last_write_gap_seconds',
      'At the last change of master, if it was seen here: from the last mark of the former to the first seen of the present one.',
      toSeconds(gapMs),
    ),
    counter('batches_applied_total', 'Batches that were ever applied to the store.', redis?.applied),
    one(
      'store_readable',
      'Whether the figures below could be read of the local store.',
      storeStats !== undefined,
    ),
    one('log_entries', 'Entries of the log of changes.', storeStats?.logEntries),
    one('memory_used_bytes', 'Memory that Redis uses.', storeStats?.memoryUsedBytes),
    one('memory_max_bytes', 'Memory that Redis may use; 0 is no limit.', storeStats?.memoryMaxBytes),
    gauge(
      'agents',
      'Agents by status, as netq show agents has it.',
      Object.entries(storeStats?.agents ?? {}).map(([status, count]) => sample({ status }, count)),
    ),
    gauge(
      'agents_unreadable',
      'Agents that cannot read this table, as they last said: what the store has of it there is from before.',
      Object.entries(storeStats?.unreadable ?? {}).map(([table, count]) => sample({ table }, count)),
    ),
    one(
      'agents_asking',
      'Agents that ask for a host name and wait for an operator, as netq config ts show enrolment has them.',
      storeStats?.pendingApproval,
    ),
    one(
      'agents_spooled_batches',
      'Batches in the spools of all agents, as they last said.',
      storeStats?.spooledSum,
    ),
    one('agents_spooled_batches_max', 'Batches in the fullest spool of an agent.', storeStats?.spooledMax),
    gauge(
      'agents_limited',
      'Agents of which nothing more is taken, by the limit that they have reached.',
      Object.entries(storeStats?.limited ?? {}).map(([limit, count]) => sample({ limit }, count)),
    ),
    counter('hellos_refused_total', 'Hellos of new hosts that had to come later.', storeStats?.hellosRefused),
    gauge(
      'store_bytes',
      'What fills the room for the data; on the master only.',
      collectMemorySamples(master?.filled),
    ),
    one('store_room_bytes', 'What the data may take; on the master only.', master?.filled?.most),
    ...collectHistoryMetrics(history, now),
    ...collectConnectionMetrics(snapshot),
    counter('control_rounds_total', 'Rounds of the control loop since it started.', rounds),
    one('control_round_age_seconds', 'Time since the last round of the control loop.', toSeconds(roundAgeMs)),
  ]
}

function collectHistoryMetrics(history: HistoryStats | undefined, now: number): MetricFamily[] {
  return [
    one('past_up', 'Whether netq-history runs here and keeps the past.', history !== undefined),
    one(
      'past_behind_seconds',
      'How far what it has kept is behind now; it grows while it does not follow this copy.',
      history && toSeconds(Math.max(0, now - history.until)),
    ),
    one(
      'past_kept_seconds',
      'How far back this server can be asked.',
      history && toSeconds(now - history.begin),
    ),
    one(
      'past_unknown_seconds',
      'How long of that it does not know.',
      history && toSeconds(history.unknownMs),
    ),
    one('past_bytes', 'What the past takes of the disk.', history?.bytes),
    one('past_max_bytes', 'What it may take; then it forgets the oldest.', history?.most),
  ]
}

function collectMemorySamples(filled: MemoryBreakdown | undefined): MetricSample[] {
  if (!filled) return []
  const { log, stats, taken } = filled
  const byKind = { log, statistics: stats, rows: Math.max(0, taken - log - stats) }
  return Object.entries(byKind).map(([what, bytes]) => sample({ what }, bytes))
}

/** Of the connections of Redis and the Sentinel here: each by its program. */
function collectConnectionMetrics({ connections = {}, policed }: HealthSnapshot): MetricFamily[] {
  const known = Object.entries(connections)
  const perProgram = (of: (one: (typeof known)[number][1]) => number | undefined) =>
    known.flatMap(([program, one]) => {
      const value = of(one)
      return value === undefined ? [] : [sample({ program }, value)]
    })
  const programCounter = (name: string, help: string, of: Parameters<typeof perProgram>[0]): MetricFamily => {
    return { ...gauge(name, help, perProgram(of)), type: 'counter' }
  }
  return [
    gauge(
      'connections',
      'Connections that are open.',
      perProgram((one) => one.connections),
    ),
    gauge(
      'connections_max',
      'Connections that may be open.',
      perProgram((one) => one.connectionsMax),
    ),
    gauge(
      'connections_memory_bytes',
      'Memory that the connections take.',
      perProgram((one) => one.bytes),
    ),
    gauge(
      'connections_memory_max_bytes',
      'Memory that they may take.',
      perProgram((one) => one.bytesMax),
    ),
    programCounter('connections_refused_total', 'Refused because all were taken.', (one) => one.refused),
    programCounter(
      'connections_evicted_total',
      'Ended because all together took too much memory.',
      (one) => one.evicted,
    ),
    programCounter(
      'connections_ended_total',
      'Ended because their address held more than others.',
      (one) => one.ended,
    ),
    one(
      'policing',
      'Whether the kernel limits what an address may send to Redis and the Sentinel.',
      policed && policed.off === undefined,
    ),
    one(
      'addresses_held_back',
      'Addresses that lately sent more than their share to a port.',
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

function one(name: string, help: string, value: MetricValue): MetricFamily {
  return gauge(name, help, value === undefined ? [] : [sample({}, value)])
}

function counter(name: string, help: string, value: MetricValue): MetricFamily {
  return { ...one(name, help, value), type: 'counter' }
}
