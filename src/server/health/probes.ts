import { type HealthReason, healthReasons } from '../../model/messages/health-reasons.ts'
import { serverStatuses } from '../../model/messages/server-status.ts'
import { filterResponsiveReplicas, MASTER_HEARTBEAT_STALE_MS } from '../../store/client/replica-lag.ts'
import type { Look, RedisSeen, Situation } from './types.ts'

/** What can be asked: each is an endpoint of that name. */
export const CHECKS = ['primary', 'replica', 'health', 'liveness', 'readiness'] as const
export type Check = (typeof CHECKS)[number]

/** Whether it is so, and why. */
export interface Verdict {
  readonly ok: boolean
  readonly why: HealthReason
}

/** The body of every answer: what is true of this server, whatever was asked. */
export interface Health {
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
const ROUND_MS = 10_000
/** What was seen longer ago than this is not taken for the state of now, in milliseconds. */
const LOOK_MS = 5000

/** @param maxLagMs how old a replica's copy may be for `replica`, in milliseconds */
export function verdictOn(check: Check, situation: Situation, maxLagMs = MASTER_HEARTBEAT_STALE_MS): Verdict {
  if (check === 'liveness') return liveness(situation)
  const current = currentRedis(situation)
  if ('why' in current) return no(current.why)
  const { look, redis } = current
  switch (check) {
    case 'health':
      return yes(healthReasons.create('redis-answers', { role: redis.role }))
    case 'primary':
      return primary(look, redis, situation.now)
    case 'replica':
      return replica(redis, situation.now, maxLagMs)
    case 'readiness': {
      if (redis.role === 'replica') return linked(redis)
      const why = rivalOf(look, look.self, {})
      return why ? no(why) : yes(healthReasons.create('is-master'))
    }
  }
}

/** @param since when this server took its role, ms since the epoch */
export function healthOf(situation: Situation, since: number | undefined, why: HealthReason): Health {
  const look = lookOfNow(situation)
  const line = look?.servers.find(({ server }) => server === look.self)
  const { redis, sentinel } = look?.mine ?? {}
  const lagMs = redis && lagOf(redis, situation.now)
  return {
    state: serverStatuses.format(line?.status ?? serverStatuses.create('unknown')),
    role: line?.role ?? 'unknown',
    master: line === undefined || line.master === '-' ? null : line.master,
    lag: lagMs === undefined ? null : Math.round(lagMs / 100) / 10,
    epoch: redis || sentinel ? Math.max(redis?.epoch ?? 0, sentinel?.epoch ?? 0) : null,
    since: since === undefined ? null : since / 1000,
    reason: healthReasons.format(why),
    code: why.code,
  }
}

/** The last look, if it is young enough to be believed. */
export function lookOfNow({ look }: Situation): Look | undefined {
  return look && look.ageMs <= LOOK_MS ? look : undefined
}

/** How old the copy may be, in milliseconds; undefined if no mark has ever arrived in it. */
export function lagOf(redis: RedisSeen, now: number): number | undefined {
  if (redis.role === 'master') return 0
  return markAge(redis, now)
}

/** The age of the newest mark in the copy, in milliseconds; undefined if there is none. */
export function markAge({ markerTime }: RedisSeen, now: number): number | undefined {
  return markerTime === 0 ? undefined : Math.max(0, now - markerTime)
}

function liveness({ roundAgeMs, rounds }: Situation): Verdict {
  const code = rounds === 0 ? 'first-round-open' : 'last-round'
  return { ok: roundAgeMs <= ROUND_MS, why: healthReasons.create(code, { seconds: roundAgeMs / 1000 }) }
}

/** This server's Redis as it is now, if it runs and answers. */
function currentRedis(situation: Situation): { look: Look; redis: RedisSeen } | { why: HealthReason } {
  const look = lookOfNow(situation)
  if (!look) {
    const last = situation.look && { seconds: situation.look.ageMs / 1000 }
    return { why: healthReasons.create('not-looked', last ?? {}) }
  }
  const { redis, redisProblem: problem } = look.mine
  if (!redis)
    return {
      why: problem
        ? healthReasons.create('redis-silent', { problem })
        : healthReasons.create('redis-stopped'),
    }
  return redis.loading ? { why: healthReasons.create('redis-loading') } : { look, redis }
}

function primary(look: Look, redis: RedisSeen, now: number): Verdict {
  if (redis.role === 'replica')
    return no(healthReasons.create('is-replica', redis.follows ? { master: redis.follows } : {}))
  return writesAt(look, look.self, redis, now, {})
}

/**
 * Whether the server at `ip`, whose Redis says that it is a master, takes writes.
 * @param who its address for the reason; empty: it is this server that says so
 */
export function writesAt(
  look: Look,
  ip: string,
  redis: RedisSeen,
  now: number,
  who: { readonly server?: string },
): Verdict {
  const rival = rivalOf(look, ip, who)
  if (rival) return no(rival)
  if (!redis.diskOk) return no(healthReasons.create('disk-full', who))
  if (redis.memoryFull) return no(healthReasons.create('memory-full', who))
  if (filterResponsiveReplicas(redis.replicas).length < redis.minReplicas)
    return no(healthReasons.create('replicas-gone', who))
  // The loop writes a mark every second through the same function library and the same rules as every other
  // write.
  const age = markAge(redis, now)
  if (age === undefined) return no(healthReasons.create('first-mark-due', who))
  return age > MASTER_HEARTBEAT_STALE_MS
    ? no(healthReasons.create('writes-stopped', { ...who, seconds: age / 1000 }))
    : yes(healthReasons.create('takes-writes', who))
}

/** Why another server's claim to be the master goes before that of `ip`; undefined if no other has one. */
function rivalOf(
  { servers, named, formed }: Look,
  ip: string,
  who: { readonly server?: string },
): HealthReason | undefined {
  // Servers that wait for each other to form a cluster are each a master of its own.
  if (!formed || named === ip) return undefined
  const rival = servers.find(({ server, role }) => server !== ip && role === 'master')?.server
  if (rival === undefined) return undefined
  return rival === named
    ? healthReasons.create('replaced', { ...who, by: rival })
    : healthReasons.create('rival', { rival })
}

function replica(redis: RedisSeen, now: number, maxLagMs: number): Verdict {
  if (redis.role === 'master') return no(healthReasons.create('is-master'))
  const link = linked(redis)
  if (!link.ok) return link
  const master = redis.follows!
  const age = markAge(redis, now)
  if (age === undefined) return no(healthReasons.create('copy-unmarked', { master }))
  const seconds = age / 1000
  return age > maxLagMs
    ? no(healthReasons.create('copy-old', { seconds, allowedSeconds: maxLagMs / 1000 }))
    : yes(healthReasons.create('copy-in-time', { master, seconds }))
}

function linked({ follows: master, syncing: percent, linkUp }: RedisSeen): Verdict {
  if (master === undefined) return no(healthReasons.create('follows-nobody'))
  if (percent !== undefined) return no(healthReasons.create('copying', { master, percent }))
  return linkUp
    ? yes(healthReasons.create('is-replica', { master }))
    : no(healthReasons.create('link-down', { master }))
}

const yes = (why: HealthReason): Verdict => ({ ok: true, why })
const no = (why: HealthReason): Verdict => ({ ok: false, why })
