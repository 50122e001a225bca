import type { StoreHandle } from './local-connection.ts'
import { RedisInfo } from './redis-info.ts'

/** The replication ID changes with every promotion. A stream's entry IDs are only continuous within one. */
export async function readReplicationId({ redis }: StoreHandle): Promise<string> {
  return new RedisInfo(await redis.info('replication')).text('master_replid') ?? ''
}

/**
 * Returns the ID of a stream's oldest remaining entry, or of its newest trimmed entry if it is empty. Returns
 * undefined if the stream has never been trimmed.
 */
export async function readOldestRetainedId({ redis }: StoreHandle, key: string): Promise<string | undefined> {
  const reply = (await redis.xinfo('STREAM', key).catch((error: Error) => {
    if (!/no such key/.test(error.message)) throw error
  })) as unknown[] | undefined
  if (!reply) return undefined
  const field = (name: string) => reply[reply.indexOf(name) + 1]
  if (Number(field('entries-added')) === Number(field('length'))) return undefined
  const first = field('first-entry') as [string, unknown] | null
  return first ? first[0] : String(field('last-generated-id'))
}
