import type { ScalarSetting } from '../../settings/framework/scalar-setting.ts'
import type { ReadAccessMode } from '../../settings/read-access/modes.ts'
import { readAccessSetting } from '../../settings/read-access/schema.ts'
import type { StoreHandle } from '../client/local-connection.ts'

/** Reads a scalar setting from the local replica. */
export async function readScalarSetting<V extends string>(
  { redis, keys }: StoreHandle,
  setting: ScalarSetting<V>,
): Promise<V> {
  const stored = (await redis.hget(keys[setting.wire.hash], setting.wire.field)) ?? setting.default
  return setting.values.find((value) => value === stored) ?? setting.fallback ?? setting.default
}

/**
 * Resolves to undefined if no master has initialized the store, as on a replica before its first sync: the
 * absence of the setting does not mean `open` there.
 */
export async function readInitializedSetting<V extends string>(
  store: StoreHandle,
  setting: ScalarSetting<V>,
): Promise<V | undefined> {
  const [clusterId, mode] = await Promise.all([
    store.redis.hget(store.keys.cluster, 'id'),
    readScalarSetting(store, setting),
  ])
  return clusterId === null ? undefined : mode
}

export const readReadAccess = (store: StoreHandle): Promise<ReadAccessMode | undefined> =>
  readInitializedSetting(store, readAccessSetting)
