import type { Redis } from 'ioredis'
import type { BaselineEdit } from '../../protocol/checks/baseline.ts'
import { explainMissingFunction } from './write.ts'

/**
 * Applies an edit on the master, without waiting for a replica.
 * @returns false if the baseline has changed since the edit was computed; nothing is changed then
 */
export async function applyBaselineEdit(redis: Redis, { basedOn, rows }: BaselineEdit): Promise<boolean> {
  const args = ['netq_baseline', 0, basedOn, ...rows.flat()]
  return (await redis.call('FCALL', args).catch(explainMissingFunction)) === 'OK'
}
