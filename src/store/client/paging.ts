import type { Redis } from 'ioredis'

/** Bounds how much Redis and the client hold in memory for one page. */
const TARGET_PAGE_CHARS = 4 * 2 ** 20

/**
 * Adapts the number of stream or hash entries read per request. Any host on the network can send entries of a
 * million characters, and 500 of those exceed Redis' output limit, which would block readers forever. So each
 * page size is derived from the previous page, and a failed read is retried with a smaller page.
 */
export class AdaptivePageSize {
  private readonly maxCount: number
  private nextCount: number

  constructor(maxCount: number, initialCount = maxCount) {
    this.maxCount = maxCount
    this.nextCount = initialCount
  }

  /** Reads the next page. Rejects if `read` does. */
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
 * Redis blocks all other clients, including Sentinels and replicas, while it serves a page. 1,000 rows of 200
 * bytes take about 1 ms; any host on the network can push 250,000.
 */
const MAX_SCAN_COUNT = 1000
/** Start small, because each row may be a megabyte. */
const INITIAL_SCAN_COUNT = 4

/**
 * Iterates over a hash in pages, so that Redis can serve other clients in between. A field that exists
 * throughout the scan is yielded exactly once.
 */
export async function* scanHash(redis: Redis, key: string): AsyncGenerator<HashEntry> {
  for await (const page of scanHashPages(redis, key)) yield* page
}

type HashEntry = readonly [field: string, value: string]

/**
 * Like `scanHash`, but yields whole pages.
 * @param mayRepeat saves hashing every field, for a caller to which a repeated one does no harm
 */
export async function* scanHashPages(
  redis: Redis,
  key: string,
  mayRepeat = false,
): AsyncGenerator<readonly HashEntry[]> {
  const pageSize = new AdaptivePageSize(MAX_SCAN_COUNT, INITIAL_SCAN_COUNT)
  // HSCAN may return a field twice if the hash is resized during the scan.
  const seen = new Set<string>()
  let cursor = '0'
  const read = async (count: number) => {
    const [next, flat] = await redis.hscan(key, cursor, 'COUNT', count)
    cursor = next
    return Array.from({ length: flat.length / 2 }, (_, i) => [flat[2 * i]!, flat[2 * i + 1]!] as const)
  }
  const readPage = () => pageSize.read(read, ([, value]) => value.length)
  for (let pending: ReturnType<typeof readPage> | undefined = readPage(); pending; ) {
    const { entries }: Awaited<ReturnType<typeof readPage>> = await pending
    // Redis serves the next page while the caller works on this one. The caller may never ask for it.
    pending = cursor === '0' ? undefined : readPage()
    pending?.catch(() => {})
    yield mayRepeat ? entries : entries.filter(([field]) => seen.size < seen.add(field).size)
  }
}
