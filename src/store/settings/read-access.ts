import { parseReadAccess, type ReadAccessMode } from '../../model/settings/read-access.ts'
import type { StoreHandle } from '../client/local-connection.ts'

/**
 * Reads the setting from the local replica. Resolves to undefined if no master has initialized the store, as
 * on a replica before its first sync: the absence of the setting does not mean `open` there.
 */
export async function readReadAccess({ redis, keys }: StoreHandle): Promise<ReadAccessMode | undefined> {
  const [clusterId, mode] = await Promise.all([
    redis.hget(keys.cluster, 'id'),
    redis.hget(keys.cluster, 'read-access'),
  ])
  return clusterId === null ? undefined : parseReadAccess(mode)
}
