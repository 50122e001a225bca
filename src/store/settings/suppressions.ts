import type { Suppression } from '../../model/settings/suppression.ts'
import type { StoreHandle } from '../client/local-connection.ts'

/** All, the oldest first. Rejects if Redis does not answer. */
export async function readSuppressions({ redis, keys }: StoreHandle): Promise<Suppression[]> {
  const all = (await redis.hvals(keys.suppressions)).map((text) => JSON.parse(text) as Suppression)
  return all.sort((a, b) => a.created - b.created)
}
