import type { NamedSnapshot } from '../../model/settings/named-snapshot.ts'
import type { StoreHandle } from '../client/local-connection.ts'

/** The moment of this name in this copy; undefined: there is none. Rejects if Redis does not answer. */
export async function readNamedSnapshot(
  { redis, keys }: StoreHandle,
  name: string,
): Promise<NamedSnapshot | undefined> {
  const text = await redis.hget(keys.moments, name)
  return text === null ? undefined : (JSON.parse(text) as NamedSnapshot)
}

/** All, the earliest first. Rejects like `momentIn`. */
export async function readNamedSnapshots({ redis, keys }: StoreHandle): Promise<NamedSnapshot[]> {
  const all = (await redis.hvals(keys.moments)).map((text) => JSON.parse(text) as NamedSnapshot)
  return all.sort((a, b) => a.time - b.time)
}
