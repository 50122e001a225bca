import type { Redis } from 'ioredis'
import { type LimitEdit, toLimitField } from '../../model/settings/limits.ts'
import { waitForReplicaAck } from '../client/replication.ts'

/** Sets a limit on the master and, with HA on, waits for a replica. Rejects if none acknowledges it. */
export async function writeLimit(redis: Redis, clusterSize: number, edit: LimitEdit): Promise<void> {
  await redis.call('FCALL', 'netq_limit', 0, toLimitField(edit), String(edit.amount ?? ''))
  if (!(await waitForReplicaAck(redis, clusterSize)))
    throw new Error(
      'no replica acknowledged the change within 1 s, so it may not have been saved. To check, run: netq config ts show limits',
    )
}
