/**
 * Reads control hashes in the newest format. A cluster keeps its format until its servers are upgraded, and a
 * new server must query and page meanwhile. So it applies the pending migrations to what it reads.
 */

import { isUnmigrated } from '../client/keys.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { scanHash } from '../client/paging.ts'
import { applyMigrations, listMigrations } from './index.ts'
import type { ControlHashes, HashFields, Migration } from './migration.ts'

/** Resolves to the store's format if it is an older one. */
export async function readOldFormat({ redis, keys }: StoreHandle): Promise<number | undefined> {
  const format = await redis.hget(keys.cluster, 'format')
  return isUnmigrated(format) ? Number(format) : undefined
}

/** Reads hashes as they are stored. */
export async function readStoredHashes(store: StoreHandle, names: readonly string[]): Promise<ControlHashes> {
  const read = async (name: string) => [name, await store.redis.hgetall(store.keys.control(name))]
  return Object.fromEntries(await Promise.all(names.map(read)))
}

/** Resolves to what the migration will make of these hashes, or to undefined if none is pending. */
export async function previewMigration(
  store: StoreHandle,
  names: readonly string[],
): Promise<ControlHashes | undefined> {
  const format = await readOldFormat(store)
  if (format === undefined) return undefined
  // Only the steps that lead to these hashes, because an outage has thousands of alert conditions.
  const inputs = new Set(names)
  const steps: Migration[] = []
  for (const step of listMigrations(format).toReversed()) {
    if (!step.hashes.some((name) => inputs.has(name))) continue
    steps.unshift(step)
    for (const name of step.hashes) inputs.add(name)
  }
  const stored = await readStoredHashes(store, [...inputs])
  // The store may have been migrated between these reads.
  return (await readOldFormat(store)) === format ? applyMigrations(steps, stored) : undefined
}

/** Sends `read` with the check of the format, so that a migrated store costs no further round trip. */
async function readMigrated<T>(
  store: StoreHandle,
  name: string,
  read: (key: string) => Promise<T>,
  select: (fields: HashFields) => T,
): Promise<T> {
  const key = store.keys.control(name)
  const [oldFormat, value] = await Promise.all([readOldFormat(store), read(key)])
  if (oldFormat === undefined) return value
  const preview = await previewMigration(store, [name])
  return preview ? select(preview[name]!) : read(key)
}

export function readControlHash(store: StoreHandle, name: string): Promise<HashFields> {
  const read = (key: string): Promise<HashFields> => store.redis.hgetall(key)
  return readMigrated(store, name, read, (fields) => fields)
}

/** Resolves to undefined if the hash lacks the field. */
export function readControlField(
  store: StoreHandle,
  name: string,
  field: string,
): Promise<string | undefined> {
  const read = async (key: string) => (await store.redis.hget(key, field)) ?? undefined
  return readMigrated(store, name, read, (fields) =>
    Object.hasOwn(fields, field) ? fields[field] : undefined,
  )
}

/** Like `readControlHash`, for a hash that is too large for one reply. */
export async function* scanControlHash(
  store: StoreHandle,
  name: string,
): AsyncGenerator<readonly [field: string, value: string]> {
  const preview = await previewMigration(store, [name])
  yield* preview ? Object.entries(preview[name]!) : scanHash(store.redis, store.keys.control(name))
}
