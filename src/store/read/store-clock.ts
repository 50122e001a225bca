import { CLOCK_SETTLE_MS, CLOCK_TOLERANCE_MS } from '../../base/platform/clock.ts'
import type { StoreHandle } from '../client/local-connection.ts'

const DRIFT_STEP_MS = 60_000

/**
 * Returns the time by which to delete what has become too old, in ms since the epoch. It is the earlier of
 * the local clock and the master's, without the latter's recent jumps (lua/clock.lua). So a clock that is
 * briefly ahead, on one server or on all, deletes nothing.
 */
export async function readSettledTime({ redis, keys }: StoreHandle, now = Date.now()): Promise<number> {
  const [markerTime, jump] = await redis.hmget(keys.cluster, 'marker-time', 'clock-jump')
  const masterTime = Number(markerTime ?? now)
  const [jumpedAt = 0, sizeMs = 0] = jump?.split(' ').map(Number) ?? []
  return Math.min(
    now,
    masterTime,
    masterTime - (Math.abs(masterTime - jumpedAt) < CLOCK_SETTLE_MS ? sizeMs : 0),
  )
}

/** Returns the time in the cluster hash's field `restored` (lua/restore.lua) in epoch milliseconds, or 0. */
export function parseRestoreTime(restored: string | null | undefined): number {
  return Number(restored?.split(' ')[1] ?? 0)
}

/** Returns how far the IDs of a stream lead the master's clock. It is 0 unless that clock was set back. */
export async function readStreamLeadMs({ redis, keys }: StoreHandle, name: 'log' | 'stats'): Promise<number> {
  return Number((await redis.hget(keys.cluster, `${name}-position`))?.split(' ')[1] ?? 0)
}

/**
 * Corrects, in the agents' hashes, a last contact that a wrong clock has put in the future. A dead agent
 * would stay Fresh until then. The master's heartbeats since that contact, one per second, give its age.
 */
export async function correctFutureContacts(
  { redis, keys }: StoreHandle,
  agents: Record<string, string>[],
): Promise<void> {
  const isAfter =
    (time: number) =>
    ({ seen }: Record<string, string>) =>
      Number(seen) > time + CLOCK_TOLERANCE_MS
  const suspects = agents.filter(isAfter(Date.now()))
  if (suspects.length === 0) return
  const [time = 0, count = 0] = (await redis.hmget(keys.cluster, 'marker-time', 'marker-n')).map(Number)
  for (const agent of time > 0 ? suspects.filter(isAfter(time)) : []) {
    const silentMs = 1000 * Math.max(0, count - Number(agent.heard || 0))
    // The estimate drifts, and the history records each change of it.
    const stepMs = silentMs > 10 * DRIFT_STEP_MS ? DRIFT_STEP_MS : 1
    agent.seen = String(Math.floor((time - silentMs) / stepMs) * stepMs)
  }
}
