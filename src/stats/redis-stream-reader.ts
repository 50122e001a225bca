import { requireServiceSecrets } from '../base/config/secrets.ts'
import { toSettledTime } from '../base/platform/clock.ts'
import type { InstallPaths } from '../base/platform/paths.ts'
import { parseStatsEntry, type StatsStreamEntry } from '../protocol/stats/samples.ts'
import { createReaderConnection, type LocalRedisConnection } from '../store/client/local-connection.ts'
import { AdaptivePageSize } from '../store/client/paging.ts'
import { readOldestRetainedId, readReplicationId } from '../store/client/stream.ts'
import { readSettledTime } from '../store/read/store-clock.ts'

/** For switches with 54 ports, this is 2,700 points. */
const MAX_ENTRIES_PER_READ = 50

/** A page of the statistics stream. */
interface StatsPage {
  readonly replid: string
  /** Undefined if the stream has never been trimmed. */
  readonly oldestRetainedId?: string
  /** The entries after the requested ID, in order. */
  readonly entries: readonly StatsStreamEntry[]
  readonly isLastPage: boolean
}

/** Reads the statistics stream from the local Redis, as the read-only user. */
export class StatsStreamReader {
  private readonly connection: LocalRedisConnection
  private readonly pageSize = new AdaptivePageSize(MAX_ENTRIES_PER_READ)

  constructor(paths: InstallPaths) {
    const secrets = () => requireServiceSecrets(paths)
    this.connection = createReaderConnection({ paths, secrets, commandMs: 5000 })
  }

  /** Reads the next page after `id`. Rejects if Redis is unavailable. */
  async readAfter(id: string): Promise<StatsPage> {
    const handle = await this.connection.get()
    const { redis, keys } = handle
    const readEntries = async (count: number) =>
      (await redis.xrange(keys.stats, `(${id}`, '+', 'COUNT', count)).map(parseStatsEntry)
    // The order matters: the entries belong to this replication ID or a later one, and any trimming that
    // happened before they were read shows afterwards.
    const [replid, page, oldestRetainedId] = await Promise.all([
      readReplicationId(handle),
      this.pageSize.read(readEntries, ({ lines }) => lines.length),
      readOldestRetainedId(handle, keys.stats),
    ])
    return { replid, ...page, ...(oldestRetainedId !== undefined && { oldestRetainedId }) }
  }

  /** Returns the time by which samples expire, in ms since the epoch. Rejects if Redis is unavailable. */
  async readSettledTime(): Promise<number> {
    return readSettledTime(await this.connection.get(), toSettledTime(Date.now()))
  }

  close(): void {
    this.connection.close()
  }
}
