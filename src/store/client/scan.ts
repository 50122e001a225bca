import type { Redis } from 'ioredis'
import { AdaptivePageSize } from './page-size.ts'

/**
 * Rows asked for at a time: Redis answers nobody else meanwhile, its Sentinels and its replicas neither.
 * 5,000 rows of 200 bytes take it some 3 ms. Any host on the network can push 250,000.
 */
const ROWS_AT_ONCE = 5000
/** Asked for first, as each may have a megabyte. */
const FIRST = 4

/**
 * The fields of a hash with their values, in portions, so that Redis answers others in between. What is there
 * from beginning to end comes once.
 */
export async function* scanHash(redis: Redis, key: string): AsyncGenerator<readonly [string, string]> {
  const portion = new AdaptivePageSize(ROWS_AT_ONCE, FIRST)
  // One that grows or shrinks meanwhile is told of twice.
  const seen = new Set<string>()
  let cursor = '0'
  const read = async (count: number) => {
    const [next, found] = await redis.hscan(key, cursor, 'COUNT', count)
    cursor = next
    return Array.from({ length: found.length / 2 }, (_, i) => [found[2 * i]!, found[2 * i + 1]!] as const)
  }
  do {
    const { entries } = await portion.read(read, ([, value]) => value.length)
    for (const entry of entries) {
      if (seen.has(entry[0])) continue
      seen.add(entry[0])
      yield entry
    }
  } while (cursor !== '0')
}
