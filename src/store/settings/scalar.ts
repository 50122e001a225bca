import type { ReadAccessMode } from '../../protocol/values/read-access-modes.ts'
import type { ScalarSetting } from '../../settings/framework/scalar-setting.ts'
import { readAccessSetting } from '../../settings/read-access/schema.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { readControlField } from '../migrations/read.ts'

/** Reads a scalar setting from the local replica. */
export async function readScalarSetting<V extends string>(
  store: StoreHandle,
  setting: ScalarSetting<V>,
): Promise<V> {
  const stored = (await readControlField(store, 'cluster', setting.name)) ?? setting.default
  return setting.values.find((value) => value === stored) ?? setting.fallback ?? setting.default
}

/** True if an operator has set the value, here or in the cluster whose backup it came from. */
export async function isScalarChosen(store: StoreHandle, { name }: ScalarSetting): Promise<boolean> {
  return (await readControlField(store, 'cluster', `${name}-chosen`)) !== undefined
}

/**
 * Resolves to undefined if no master has initialized the store, as on a replica before its first sync: the
 * absence of the setting does not mean the default there.
 */
export async function readReadAccess(store: StoreHandle): Promise<ReadAccessMode | undefined> {
  const [clusterId, mode] = await Promise.all([
    store.redis.hget(store.keys.cluster, 'id'),
    readScalarSetting(store, readAccessSetting),
  ])
  return clusterId === null ? undefined : mode
}
