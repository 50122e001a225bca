import { requireServiceSecrets } from '../config/secrets.ts'
import type { RawEntry } from '../model/protocol/batch.ts'
import type { Paths } from '../platform/paths.ts'
import { createReaderConnection, type LocalRedisConnection } from '../store/client/local-connection.ts'
import { AdaptivePageSize } from '../store/client/page-size.ts'
import { type RedisStreamPage, readStreamPage } from '../store/client/stream.ts'
import type { Entry } from './influx/line-protocol.ts'

/** Entries read and written at once: of a switch with 54 ports 2,700 points. */
const ENTRIES_AT_ONCE = 50

/** What the local copy of the stream of statistics says. */
export interface Look extends Omit<RedisStreamPage, 'entries'> {
  /** The entries that follow the one that was asked for, in order. */
  readonly entries: readonly Entry[]
  /** Whether none follows them. */
  readonly isAll: boolean
}

/** The stream of statistics in this server's own Redis, read as the reader. */
export class StatsStream {
  private readonly own: LocalRedisConnection
  private readonly portion = new AdaptivePageSize(ENTRIES_AT_ONCE)

  constructor(paths: Paths) {
    this.own = createReaderConnection({ paths, secrets: () => requireServiceSecrets(paths), commandMs: 5000 })
  }

  /** Some of the entries after `id`. Rejects with a sentence if Redis does not answer. */
  async after(id: string): Promise<Look> {
    const opened = await this.own.get()
    let part: RedisStreamPage | undefined
    const read = await this.portion.read(
      async (count) => {
        part = await readStreamPage(opened, opened.keys.stats, `(${id}`, count)
        return part.entries.map(entryOf)
      },
      ({ lines }) => lines.length,
    )
    return { ...part!, ...read }
  }

  close(): void {
    this.own.close()
  }
}

function entryOf([id, fields]: RawEntry): Entry {
  const names = fields.filter((_, i) => i % 2 === 0)
  const value = (name: string) => fields[2 * names.indexOf(name) + 1] ?? ''
  return { id, host: value('h'), time: value('t'), lines: value('d') }
}
