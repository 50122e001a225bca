import type { Redis } from 'ioredis'

/** Calls a function of the library. Rejects with a sentence where Redis refuses because it has no replica. */
export async function callStoreFunction(redis: Redis, name: string, ...args: string[]): Promise<unknown> {
  try {
    return await redis.call('FCALL', name, 0, ...args)
  } catch (error) {
    if (/^NOREPLICAS/.test((error as Error).message)) {
      throw new Error(
        'no replica is connected: the master takes no writes, so that there are never two masters',
      )
    }
    throw error
  }
}

/** The fields of a reply that has names and values in turns. */
export function parseFieldPairs(flat: readonly string[]): Map<string, string> {
  const map = new Map<string, string>()
  for (let i = 0; i + 1 < flat.length; i += 2) map.set(flat[i]!, flat[i + 1]!)
  return map
}
