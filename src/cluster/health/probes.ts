import { MASTER_HEARTBEAT_STALE_MS } from '../../protocol/core/heartbeat-timing.ts'
import { type HealthReason, healthReasons } from '../../protocol/messages/health-reasons.ts'
import { serverStatuses } from '../../protocol/messages/server-status.ts'
import { filterResponsiveReplicas } from '../../store/client/replication.ts'
import type { ClusterObservation, HealthSnapshot, RedisObservation } from './types.ts'

/** Each probe is served by the endpoint of the same name. */
export const HEALTH_PROBES = ['primary', 'replica', 'health', 'liveness', 'readiness'] as const
export type HealthProbe = (typeof HEALTH_PROBES)[number]

export interface ProbeResult {
  readonly ok: boolean
  readonly reason: HealthReason
}

/** Response body of every probe, which describes this server. The fields are JSON keys. */
export interface HealthResponse {
  /** The status as in `netq config ts show server`; `unknown` without a recent observation. */
  readonly state: string
  readonly role: string
  readonly master: string | null
  /** Upper bound on replication lag in seconds; 0 on the master, null if unknown. */
  readonly lag: number | null
  /** Increases with every master change, like a PostgreSQL timeline. */
  readonly epoch: number | null
  /** Time at which this server assumed its role, in Unix seconds. */
  readonly since: number | null
  /** Explanation of the probe's result; `code` is its machine-readable form. */
  readonly reason: string
  readonly code: HealthReason['code']
}

/** The liveness probe fails if the control loop's last round is older than this. */
const MAX_ROUND_AGE_MS = 10_000
const MAX_OBSERVATION_AGE_MS = 5000

const toReason = healthReasons.create

/** @param maxLagMs the replication lag that the `replica` probe tolerates */
export function evaluateProbe(
  probe: HealthProbe,
  snapshot: HealthSnapshot,
  maxLagMs = MASTER_HEARTBEAT_STALE_MS,
): ProbeResult {
  if (probe === 'liveness') return probeLiveness(snapshot)
  const observation = getFreshObservation(snapshot)
  if (!observation) {
    const last = snapshot.observation && { seconds: snapshot.observation.ageMs / 1000 }
    return fail(toReason('not-looked', last ?? {}))
  }
  const { redis, redisProblem: problem } = observation.mine
  if (!redis) return fail(problem ? toReason('redis-silent', { problem }) : toReason('redis-stopped'))
  if (redis.loading) return fail(toReason('redis-loading'))
  switch (probe) {
    case 'health':
      return pass(toReason('redis-answers', { role: redis.role }))
    case 'primary':
      return probePrimary(observation, redis, snapshot.now)
    case 'replica':
      return probeReplica(redis, snapshot.now, maxLagMs)
    case 'readiness': {
      if (redis.role === 'replica') return probeLink(redis)
      const reason = findSplitBrain(observation, observation.self, {})
      return reason ? fail(reason) : pass(toReason('is-master'))
    }
  }
}

/** @param since the time at which this server assumed its role, in Unix milliseconds */
export function buildHealthResponse(
  snapshot: HealthSnapshot,
  since: number | undefined,
  reason: HealthReason,
): HealthResponse {
  const observation = getFreshObservation(snapshot)
  const row = observation?.servers.find(({ server }) => server === observation.self)
  const { redis, sentinel } = observation?.mine ?? {}
  const lagMs = redis && getReplicationLagMs(redis, snapshot.now)
  return {
    state: serverStatuses.format(row?.status ?? serverStatuses.create('unknown')),
    role: row?.role ?? 'unknown',
    master: row === undefined || row.master === '-' ? null : row.master,
    lag: lagMs === undefined ? null : Math.round(lagMs / 100) / 10,
    epoch: redis || sentinel ? Math.max(redis?.epoch ?? 0, sentinel?.epoch ?? 0) : null,
    since: since === undefined ? null : since / 1000,
    reason: healthReasons.format(reason),
    code: reason.code,
  }
}

/** Returns the last observation, unless it is too old to be trusted. */
export function getFreshObservation({ observation }: HealthSnapshot): ClusterObservation | undefined {
  return observation && observation.ageMs <= MAX_OBSERVATION_AGE_MS ? observation : undefined
}

/** Returns an upper bound on the lag, or undefined if no heartbeat has ever been replicated. */
export function getReplicationLagMs(redis: RedisObservation, now: number): number | undefined {
  return redis.role === 'master' ? 0 : getHeartbeatAgeMs(redis, now)
}

/** Returns the age of the newest master heartbeat in this store, or undefined if there is none. */
export function getHeartbeatAgeMs({ markerTime }: RedisObservation, now: number): number | undefined {
  return markerTime === 0 ? undefined : Math.max(0, now - markerTime)
}

function probeLiveness({ roundAgeMs, rounds }: HealthSnapshot): ProbeResult {
  const code = rounds === 0 ? 'first-round-open' : 'last-round'
  return { ok: roundAgeMs <= MAX_ROUND_AGE_MS, reason: toReason(code, { seconds: roundAgeMs / 1000 }) }
}

function probePrimary(observation: ClusterObservation, redis: RedisObservation, now: number): ProbeResult {
  if (redis.role === 'replica')
    return fail(toReason('is-replica', redis.follows ? { master: redis.follows } : {}))
  return probeMasterWritable(observation, observation.self, redis, now, {})
}

/**
 * Checks whether the master at `ip` accepts writes.
 * @param subject the server to name in the reason; empty when a server reports on itself
 */
export function probeMasterWritable(
  observation: ClusterObservation,
  ip: string,
  redis: RedisObservation,
  now: number,
  subject: { readonly server?: string },
): ProbeResult {
  const rival = findSplitBrain(observation, ip, subject)
  if (rival) return fail(rival)
  if (!redis.diskOk) return fail(toReason('disk-full', subject))
  if (redis.memoryFull) return fail(toReason('memory-full', subject))
  // The master counts a replica as online between each transfer and its failure.
  const usable = redis.replicas.filter((replica) => !observation.reports.get(replica.ip)?.redis?.syncFailed)
  if (filterResponsiveReplicas(usable).length < redis.minReplicas)
    return fail(toReason('replicas-gone', subject))
  // The heartbeat goes through the same Lua library and rules as every write, so it proves that writes work.
  const ageMs = getHeartbeatAgeMs(redis, now)
  if (ageMs === undefined) return fail(toReason('first-mark-due', subject))
  return ageMs > MASTER_HEARTBEAT_STALE_MS
    ? fail(toReason('writes-stopped', { ...subject, seconds: ageMs / 1000 }))
    : pass(toReason('takes-writes', subject))
}

/** Returns the reason why another master overrides or contests `ip`, if there is one. */
function findSplitBrain(
  { servers, sentinelMaster, formed }: ClusterObservation,
  ip: string,
  subject: { readonly server?: string },
): HealthReason | undefined {
  // Until a cluster is formed, every server is its own master.
  if (!formed || sentinelMaster === ip) return undefined
  const rival = servers.find(({ server, role }) => server !== ip && role === 'master')?.server
  if (rival === undefined) return undefined
  return rival === sentinelMaster
    ? toReason('replaced', { ...subject, by: rival })
    : toReason('rival', { rival })
}

function probeReplica(redis: RedisObservation, now: number, maxLagMs: number): ProbeResult {
  if (redis.role === 'master') return fail(toReason('is-master'))
  const link = probeLink(redis)
  if (!link.ok) return link
  const master = redis.follows!
  const ageMs = getHeartbeatAgeMs(redis, now)
  if (ageMs === undefined) return fail(toReason('copy-unmarked', { master }))
  const seconds = ageMs / 1000
  return ageMs > maxLagMs
    ? fail(toReason('copy-old', { seconds, allowedSeconds: maxLagMs / 1000 }))
    : pass(toReason('copy-in-time', { master, seconds }))
}

function probeLink(redis: RedisObservation): ProbeResult {
  const { follows: master, syncing: percent, syncedBytes: bytes, syncFailed, linkUp } = redis
  if (master === undefined) return fail(toReason('follows-nobody'))
  if (syncFailed) return fail(toReason('sync-failed', {}))
  if (percent !== undefined)
    return fail(toReason('copying', { master, percent, ...(bytes ? { bytes } : {}) }))
  return linkUp ? pass(toReason('is-replica', { master })) : fail(toReason('link-down', { master }))
}

const pass = (reason: HealthReason): ProbeResult => ({ ok: true, reason })
const fail = (reason: HealthReason): ProbeResult => ({ ok: false, reason })
