import type { MemoryBreakdown } from '../../model/cluster/report.ts'
import type { HistoryStats } from '../../model/protocol/history-stats.ts'
import type { Family, Sample } from './exposition.ts'
import { CHECKS, lagOf, lookOfNow, markAge, verdictOn } from './probes.ts'
import type { Figures, Situation } from './types.ts'

type Value = number | boolean | undefined
const ROLES = ['master', 'replica', 'unknown']

/**
 * All metrics of this server. What is not known just now is left out rather than guessed, so that an alert on
 * its absence is possible; the loop's own figures and the verdicts are always there.
 * @param figures undefined if the store could not be read
 * @param past undefined if netq-history does not answer
 */
export function metricsOf(
  situation: Situation,
  figures: Figures | undefined,
  version: string,
  past?: HistoryStats,
): Family[] {
  const { now, rounds, roundAgeMs, gapMs } = situation
  const look = lookOfNow(situation)
  const { redis, sentinel } = look?.mine ?? {}
  const replica = redis?.role === 'replica' ? redis : undefined
  const master = redis?.role === 'master' ? redis : undefined
  const servers = look?.servers ?? []
  const epoch = redis || sentinel ? Math.max(redis?.epoch ?? 0, sentinel?.epoch ?? 0) : undefined
  return [
    gauge('build_info', 'Always 1; the version of this server is its label.', [
      { labels: { version }, value: 1 },
    ]),
    gauge(
      'health_ok',
      'Whether the endpoint of this name answers 200.',
      CHECKS.map((check) => sample({ check }, verdictOn(check, situation).ok)),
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
    one('redis_up', 'Whether the Redis of this server runs and answers.', look && redis !== undefined),
    one(
      'sentinel_up',
      'Whether the Sentinel of this server runs and answers.',
      look && sentinel !== undefined,
    ),
    one(
      'replication_lag_seconds',
      'How old the copy of this server may be: the age of the last mark that arrived in it; 0 on the master.',
      redis && seconds(lagOf(redis, now)),
    ),
    one('replication_offset_bytes', 'How far this server is in the stream of replication.', redis?.offset),
    one('replication_link_up', 'Whether this replica is linked to its master.', replica?.linkUp),
    one('replication_syncing', 'Whether this replica is copying all data.', replica && syncing(replica)),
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
      redis && seconds(markAge(redis, now)),
    ),
    one(
      'last_write_gap_seconds',
      'At the last change of master, if it was seen here: from the last mark of the former to the first seen of the present one.',
      seconds(gapMs),
    ),
    counter('batches_applied_total', 'Batches that were ever applied to the store.', redis?.applied),
    one(
      'store_readable',
      'Whether the figures below could be read of the local store.',
      figures !== undefined,
    ),
    one('log_entries', 'Entries of the log of changes.', figures?.logEntries),
    one('memory_used_bytes', 'Memory that Redis uses.', figures?.memoryUsedBytes),
    one('memory_max_bytes', 'Memory that Redis may use; 0 is no limit.', figures?.memoryMaxBytes),
    gauge(
      'agents',
      'Agents by status, as netq show agents has it.',
      Object.entries(figures?.agents ?? {}).map(([status, count]) => sample({ status }, count)),
    ),
    gauge(
      'agents_unreadable',
      'Agents that cannot read this table, as they last said: what the store has of it there is from before.',
      Object.entries(figures?.unreadable ?? {}).map(([table, count]) => sample({ table }, count)),
    ),
    one(
      'agents_asking',
      'Agents that ask for a host name and wait for an operator, as netq config ts show enrolment has them.',
      figures?.asking,
    ),
    one(
      'agents_spooled_batches',
      'Batches in the spools of all agents, as they last said.',
      figures?.spooledSum,
    ),
    one('agents_spooled_batches_max', 'Batches in the fullest spool of an agent.', figures?.spooledMax),
    gauge(
      'agents_limited',
      'Agents of which nothing more is taken, by the limit that they have reached.',
      Object.entries(figures?.limited ?? {}).map(([limit, count]) => sample({ limit }, count)),
    ),
    counter('hellos_refused_total', 'Hellos of new hosts that had to come later.', figures?.hellosRefused),
    gauge('store_bytes', 'What fills the room for the data; on the master only.', filledOf(master?.filled)),
    one('store_room_bytes', 'What the data may take; on the master only.', master?.filled?.most),
    ...pastOf(past, now),
    ...connectionsOf(situation),
    counter('control_rounds_total', 'Rounds of the control loop since it started.', rounds),
    one('control_round_age_seconds', 'Time since the last round of the control loop.', seconds(roundAgeMs)),
  ]
}

function pastOf(past: HistoryStats | undefined, now: number): Family[] {
  return [
    one('past_up', 'Whether netq-history runs here and keeps the past.', past !== undefined),
    one(
      'past_behind_seconds',
      'How far what it has kept is behind now; it grows while it does not follow this copy.',
      past && seconds(Math.max(0, now - past.until)),
    ),
    one('past_kept_seconds', 'How far back this server can be asked.', past && seconds(now - past.begin)),
    one('past_unknown_seconds', 'How long of that it does not know.', past && seconds(past.unknownMs)),
    one('past_bytes', 'What the past takes of the disk.', past?.bytes),
    one('past_max_bytes', 'What it may take; then it forgets the oldest.', past?.most),
  ]
}

function filledOf(filled: MemoryBreakdown | undefined): Sample[] {
  if (!filled) return []
  const { log, stats, taken } = filled
  const of = { log, statistics: stats, rows: Math.max(0, taken - log - stats) }
  return Object.entries(of).map(([what, bytes]) => sample({ what }, bytes))
}

/** Of the connections of Redis and the Sentinel here: each by its program. */
function connectionsOf({ connections = {}, policed }: Situation): Family[] {
  const known = Object.entries(connections)
  const each = (of: (one: (typeof known)[number][1]) => number | undefined) =>
    known.flatMap(([program, one]) => {
      const value = of(one)
      return value === undefined ? [] : [sample({ program }, value)]
    })
  const total = (name: string, help: string, of: Parameters<typeof each>[0]): Family => {
    return { ...gauge(name, help, each(of)), type: 'counter' }
  }
  return [
    gauge(
      'connections',
      'Connections that are open.',
      each((one) => one.connections),
    ),
    gauge(
      'connections_max',
      'Connections that may be open.',
      each((one) => one.connectionsMax),
    ),
    gauge(
      'connections_memory_bytes',
      'Memory that the connections take.',
      each((one) => one.bytes),
    ),
    gauge(
      'connections_memory_max_bytes',
      'Memory that they may take.',
      each((one) => one.bytesMax),
    ),
    total('connections_refused_total', 'Refused because all were taken.', (one) => one.refused),
    total(
      'connections_evicted_total',
      'Ended because all together took too much memory.',
      (one) => one.evicted,
    ),
    total(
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

function syncing(replica: { readonly syncing?: number }): boolean {
  return replica.syncing !== undefined
}

function seconds(ms: number | undefined): number | undefined {
  return ms === undefined ? undefined : ms / 1000
}

function sample(labels: Sample['labels'], value: number | boolean): Sample {
  return { labels, value: Number(value) }
}

function gauge(name: string, help: string, samples: readonly Sample[]): Family {
  return { name: `netq_${name}`, type: 'gauge', help, samples }
}

function one(name: string, help: string, value: Value): Family {
  return gauge(name, help, value === undefined ? [] : [sample({}, value)])
}

function counter(name: string, help: string, value: Value): Family {
  return { ...one(name, help, value), type: 'counter' }
}
