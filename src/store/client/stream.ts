import type { RawStreamEntry } from '../../contracts/protocol/batch.ts'
import type { StoreHandle } from './local-connection.ts'
import { RedisInfo } from './redis-info.ts'

/** A page of one of the store's streams, read from the local Redis. */
export interface RedisStreamPage {
  /** The replication ID. It changes with every promotion; entry IDs are only continuous within one value. */
  readonly replid: string
  readonly entries: readonly RawStreamEntry[]
  /**
   * The ID of the oldest remaining entry, or of the newest trimmed entry if the stream is empty. Undefined if
   * the stream has never been trimmed.
   */
  readonly oldestRetainedId?: string
}

/**
 * Reads up to `count` entries in order.
 * @param start an entry ID (inclusive), or `(` followed by an ID (exclusive)
 */
export async function readStreamPage(
  { redis }: StoreHandle,
  key: string,
  start: string,
  count: number,
): Promise<RedisStreamPage> {
  const pipeline = redis.pipeline()
  // The order matters: the entries belong to this replication ID or a later one, and any trimming that
  // happened before they were read shows up in XINFO.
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
    ...(oldestRetainedId === undefined ? {} : { oldestRetainedId }),
  }
}

/** Parses the reply to XINFO STREAM. */
function parseOldestRetainedId(reply: unknown[]): string | undefined {
  const field = (name: string) => reply[reply.indexOf(name) + 1]
  if (Number(field('entries-added')) === Number(field('length'))) return undefined
  const first = field('first-entry') as [string, unknown] | null
  return first ? first[0] : String(field('last-generated-id'))
}
