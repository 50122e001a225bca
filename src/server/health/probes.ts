import { type HealthReason, healthReasons } from '../../model/messages/health-reasons.ts'
import { serverStatuses } from '../../model/messages/server-status.ts'
import { filterResponsiveReplicas, MASTER_HEARTBEAT_STALE_MS } from '../../store/client/replication.ts'
import type { ClusterObservation, HealthSnapshot, RedisObservation } from './types.ts'

/** What can be asked: each is an endpoint of that name. */
export const HEALTH_PROBES = ['primary', 'replica', 'health', 'liveness', 'readiness'] as const
export type HealthProbe = (typeof HEALTH_PROBES)[number]

/** Whether it is so, and reason. */
export interface ProbeResult {
  readonly ok: boolean
  readonly reason: HealthReason
}

/** The body of every answer: what is true of this server, whatever was asked. */
export interface HealthResponse {
  /**
   * As `netq config ts show server` has it: `ok`, `syncing 42%`, `link down` ... `unknown`: not looked at
   * just now.
   */
  readonly state: string
  readonly role: string
  readonly master: string | null
  /**
   * How old this server's copy of the store may be, in seconds; 0 on the master, null if nothing is known.
   */
  readonly lag: number | null
  /** Grows with every change of master, like a timeline. */
  readonly epoch: number | null
  /** When this server took its role, seconds since the epoch. */
  readonly since: number | null
  /** Why the answer is as it is, for people, and its code (model/messages/health-reasons.ts). */
  readonly reason: string
  readonly code: HealthReason['code']
}

/** The control loop makes progress if its last round is not older than this, in milliseconds. */
const MAX_ROUND_AGE_MS = 10_000
/** What was seen longer ago than this is not taken for the state of now, in milliseconds. */
const MAX_OBSERVATION_AGE_MS = 5000

/** @param maxLagMs how old a replica's copy may be for `replica`, in milliseconds */
export function evaluateProbe(
  probe: HealthProbe,
  snapshot: HealthSnapshot,
  maxLagMs = MASTER_HEARTBEAT_STALE_MS,
): ProbeResult {
  if (probe === 'liveness') return probeLiveness(snapshot)
  const current = getCurrentRedis(snapshot)
  if ('reason' in current) return fail(current.reason)
  const { observation, redis } = current
  switch (probe) {
    case 'health':
      return pass(healthReasons.create('redis-answers', { role: redis.role }))
    case 'primary':
      return probePrimary(observation, redis, snapshot.now)
    case 'replica':
      return probeReplica(redis, snapshot.now, maxLagMs)
    case 'readiness': {
      if (redis.role === 'replica') return probeLink(redis)
      const reason = findSplitBrain(observation, observation.self, {})
      return reason ? fail(reason) : pass(healthReasons.create('is-master'))
    }
  }
}

/** @param since when this server took its role, ms since the epoch */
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

/** The last look, if it is young enough to be believed. */
export function getFreshObservation({ observation }: HealthSnapshot): ClusterObservation | undefined {
  return observation && observation.ageMs <= MAX_OBSERVATION_AGE_MS ? observation : undefined
}

/** How old the copy may be, in milliseconds; undefined if no mark has ever arrived in it. */
export function getReplicationLagMs(redis: RedisObservation, now: number): number | undefined {
  if (redis.role === 'master') return 0
  return getHeartbeatAgeMs(redis, now)
}

/** The age of the newest mark in the copy, in milliseconds; undefined if there is none. */
export function getHeartbeatAgeMs({ markerTime }: RedisObservation, now: number): number | undefined {
  return markerTime === 0 ? undefined : Math.max(0, now - markerTime)
}

function probeLiveness({ roundAgeMs, rounds }: HealthSnapshot): ProbeResult {
  const code = rounds === 0 ? 'first-round-open' : 'last-round'
  return {
    ok: roundAgeMs <= MAX_ROUND_AGE_MS,
    reason: healthReasons.create(code, { seconds: roundAgeMs / 1000 }),
  }
}

/** This server's Redis as it is now, if it runs and answers. */
function getCurrentRedis(
  snapshot: HealthSnapshot,
): { observation: ClusterObservation; redis: RedisObservation } | { reason: HealthReason } {
  const observation = getFreshObservation(snapshot)
  if (!observation) {
    const last = snapshot.observation && { seconds: snapshot.observation.ageMs / 1000 }
    return { reason: healthReasons.create('not-looked', last ?? {}) }
  }
  const { redis, redisProblem: problem } = observation.mine
  if (!redis)
    return {
      reason: problem
        ? healthReasons.create('redis-silent', { problem })
        : healthReasons.create('redis-stopped'),
    }
  return redis.loading ? { reason: healthReasons.create('redis-loading') } : { observation, redis }
}

function probePrimary(observation: ClusterObservation, redis: RedisObservation, now: number): ProbeResult {
  if (redis.role === 'replica')
    return fail(healthReasons.create('is-replica', redis.follows ? { master: redis.follows } : {}))
  return probeWrites(observation, observation.self, redis, now, {})
}

/**
 * Whether the server at `ip`, whose Redis says that it is a master, takes writes.
 * @param subject its address for the reason; empty: it is this server that says so
 */
export function probeWrites(
  observation: ClusterObservation,
  ip: string,
  redis: RedisObservation,
  now: number,
  subject: { readonly server?: string },
): ProbeResult {
  const rival = findSplitBrain(observation, ip, subject)
  if (rival) return fail(rival)
  if (!redis.diskOk) return fail(healthReasons.create('disk-full', subject))
  if (redis.memoryFull) return fail(healthReasons.create('memory-full', subject))
  if (filterResponsiveReplicas(redis.replicas).length < redis.minReplicas)
    return fail(healthReasons.create('replicas-gone', subject))
  // The loop writes a mark every second through the same function library and the same rules as every other
  // write.
  const ageMs = getHeartbeatAgeMs(redis, now)
  if (ageMs === undefined) return fail(healthReasons.create('first-mark-due', subject))
  return ageMs > MASTER_HEARTBEAT_STALE_MS
    ? fail(healthReasons.create('writes-stopped', { ...subject, seconds: ageMs / 1000 }))
    : pass(healthReasons.create('takes-writes', subject))
}

/** Why another server's claim to be the master goes before that of `ip`; undefined if no other has one. */
function findSplitBrain(
  { servers, sentinelMaster, formed }: ClusterObservation,
  ip: string,
  subject: { readonly server?: string },
): HealthReason | undefined {
  // Servers that wait for each other to form a cluster are each a master of its own.
  if (!formed || sentinelMaster === ip) return undefined
  const rival = servers.find(({ server, role }) => server !== ip && role === 'master')?.server
  if (rival === undefined) return undefined
  return rival === sentinelMaster
    ? healthReasons.create('replaced', { ...subject, by: rival })
    : healthReasons.create('rival', { rival })
}

function probeReplica(redis: RedisObservation, now: number, maxLagMs: number): ProbeResult {
  if (redis.role === 'master') return fail(healthReasons.create('is-master'))
  const link = probeLink(redis)
  if (!link.ok) return link
  const master = redis.follows!
  const ageMs = getHeartbeatAgeMs(redis, now)
  if (ageMs === undefined) return fail(healthReasons.create('copy-unmarked', { master }))
  const seconds = ageMs / 1000
  return ageMs > maxLagMs
    ? fail(healthReasons.create('copy-old', { seconds, allowedSeconds: maxLagMs / 1000 }))
    : pass(healthReasons.create('copy-in-time', { master, seconds }))
}

function probeLink({ follows: master, syncing: percent, linkUp }: RedisObservation): ProbeResult {
  if (master === undefined) return fail(healthReasons.create('follows-nobody'))
  if (percent !== undefined) return fail(healthReasons.create('copying', { master, percent }))
  return linkUp
    ? pass(healthReasons.create('is-replica', { master }))
    : fail(healthReasons.create('link-down', { master }))
}

const pass = (reason: HealthReason): ProbeResult => ({ ok: true, reason })
const fail = (reason: HealthReason): ProbeResult => ({ ok: false, reason })
