import type { Redis } from 'ioredis'

/** How many letters a portion should have: what is more, Redis and who reads have to hold at once. */
const TARGET_PAGE_CHARS = 4 * 2 ** 20

/**
 * How many entries of a stream, or of a hash, are read at once. Any host on the network can send entries of a
 * million letters: 500 of those are more than Redis gives out, and nobody would get past them. So the next
 * portion follows from the last, and what could not be read is tried in smaller parts.
 */
export class AdaptivePageSize {
  private readonly maxCount: number
  private nextCount: number

  constructor(maxCount: number, initialCount = maxCount) {
    this.maxCount = maxCount
    this.nextCount = initialCount
  }

  /** @returns what was read, and whether that is all there was; rejects as `read` does */
  async read<T>(
    read: (count: number) => Promise<readonly T[]>,
    countChars: (entry: T) => number,
  ): Promise<{ readonly entries: readonly T[]; readonly isLastPage: boolean }> {
    const count = this.nextCount
    this.nextCount = Math.ceil(count / 8)
    const entries = await read(count)
    const chars = entries.reduce((sum, entry) => sum + countChars(entry), 1)
    const fittingCount = Math.ceil(((entries.length + 1) * TARGET_PAGE_CHARS) / chars)
    this.nextCount = Math.min(this.maxCount, 2 * count, fittingCount)
    return { entries, isLastPage: entries.length < count }
  }
}

/**
 * Rows asked for at a time: Redis answers nobody else meanwhile, its Sentinels and its replicas neither.
 * 5,000 rows of 200 bytes take it some 3 ms. Any host on the network can push 250,000.
 */
const MAX_SCAN_COUNT = 5000
/** Asked for first, as each may have a megabyte. */
const INITIAL_SCAN_COUNT = 4

/**
 * The fields of a hash with their values, in portions, so that Redis answers others in between. What is there
 * from beginning to end comes once.
 */
export async function* scanHash(redis: Redis, key: string): AsyncGenerator<readonly [string, string]> {
  const pageSize = new AdaptivePageSize(MAX_SCAN_COUNT, INITIAL_SCAN_COUNT)
  // One that grows or shrinks meanwhile is told of twice.
  const seen = new Set<string>()
  let cursor = '0'
  const read = async (count: number) => {
    const [next, fieldsAndValues] = await redis.hscan(key, cursor, 'COUNT', count)
    cursor = next
    return Array.from(
      { length: fieldsAndValues.length / 2 },
      (_, i) => [fieldsAndValues[2 * i]!, fieldsAndValues[2 * i + 1]!] as const,
    )
  }
  do {
    const { entries } = await pageSize.read(read, ([, value]) => value.length)
    for (const entry of entries) {
      if (seen.has(entry[0])) continue
      seen.add(entry[0])
      yield entry
    }
  } while (cursor !== '0')
}
