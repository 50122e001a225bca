import { requireServiceSecrets } from '../config/secrets.ts'
import { parseStatsEntry, type StatsStreamEntry } from '../contracts/protocol/samples.ts'
import { toSettledTime } from '../platform/clock.ts'
import type { InstallPaths } from '../platform/paths.ts'
import { createReaderConnection, type LocalRedisConnection } from '../store/client/local-connection.ts'
import { AdaptivePageSize } from '../store/client/paging.ts'
import { type RedisStreamPage, readStreamPage } from '../store/client/stream.ts'
import { readSettledTime } from '../store/read/store-clock.ts'

/** For switches with 54 ports, this is 2,700 points. */
const MAX_ENTRIES_PER_READ = 50

/** A page of the statistics stream. */
interface StatsPage extends Omit<RedisStreamPage, 'entries'> {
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
    let part: RedisStreamPage | undefined
    const read = await this.pageSize.read(
      async (count) => {
        part = await readStreamPage(handle, handle.keys.stats, `(${id}`, count)
        return part.entries.map(parseStatsEntry)
      },
      ({ lines }) => lines.length,
    )
    return { ...part!, ...read }
  }

  /** Returns the time by which samples expire, in ms since the epoch. Rejects if Redis is unavailable. */
  async readSettledTime(): Promise<number> {
    return readSettledTime(await this.connection.get(), toSettledTime(Date.now()))
  }

  close(): void {
    this.connection.close()
  }
}
