import type { StoreHandle } from '../client/local-connection.ts'

/** True if the store holds a backup that was restored as a drill, so that nothing may be contacted. */
export async function holdsDrill({ redis, keys }: StoreHandle): Promise<boolean> {
  return (await redis.hexists(keys.cluster, 'drill')) === 1
}
