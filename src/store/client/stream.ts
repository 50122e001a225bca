import type { RawStreamEntry } from '../../model/protocol/batch.ts'
import { RedisInfo } from './info.ts'
import type { StoreHandle } from './local-connection.ts'

/** A part of one of the store's streams, as this server's copy has it. */
export interface RedisStreamPage {
  /**
   * Changes with every promotion of a master; the numbers of entries are one line only within one of them.
   */
  readonly replid: string
  readonly entries: readonly RawStreamEntry[]
  /**
   * The oldest entry that is left, or the newest of those that are gone if none is; undefined while nothing
   * was ever taken out of it.
   */
  readonly oldestRetainedId?: string
}

/**
 * At most `count` entries from `start` on, in order: an id, or `(` and an id for what follows it. Rejects if
 * Redis does not answer.
 */
export async function readStreamPage(
  { redis }: StoreHandle,
  key: string,
  start: string,
  count: number,
): Promise<RedisStreamPage> {
  const pipeline = redis.pipeline()
  // In this order: what is read belongs to this replication id or a later one, and what was taken out before
  // the entries were read is seen to be gone.
  pipeline.info('replication')
  pipeline.xrange(key, start, '+', 'COUNT', count)
  pipeline.xinfo('STREAM', key)
  const [info, entries, stream] = ((await pipeline.exec()) ?? []).map(([error, value]) => {
    if (error && !/no such key/.test(error.message)) throw error
    return value
  })
  const oldestRetainedId = Array.isArray(stream) ? parseOldestRetainedId(stream) : undefined
  return {
    replid: new RedisInfo(info).text('master_replid') ?? '',
    entries: entries as RawStreamEntry[],
    ...(oldestRetainedId === undefined ? {} : { oldestRetainedId: oldestRetainedId }),
  }
}

/** From the answer to XINFO STREAM. */
function parseOldestRetainedId(reply: unknown[]): string | undefined {
  const field = (name: string) => reply[reply.indexOf(name) + 1]
  if (Number(field('entries-added')) === Number(field('length'))) return undefined
  const first = field('first-entry') as [string, unknown] | null
  return first ? first[0] : String(field('last-generated-id'))
}
