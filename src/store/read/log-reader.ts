import { type ChangeLogEntry, parseLogEntry, type RawStreamEntry } from '../../protocol/core/batch.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { AdaptivePageSize } from '../client/paging.ts'

const MAX_PAGE_ENTRIES = 500

export interface LogPage {
  readonly entries: readonly ChangeLogEntry[]
  readonly isLastPage: boolean
}

export interface CheckedLogPage extends LogPage {
  readonly atCursor: ChangeLogEntry | undefined
}

/** The change log in one Redis. */
export class ChangeLog {
  private readonly store: StoreHandle

  constructor(store: StoreHandle) {
    this.store = store
  }

  /** Returns the entries after `id`, oldest first. */
  async readAfter(id: string, count: number): Promise<ChangeLogEntry[]> {
    const { redis, keys } = this.store
    return ((await redis.xrange(keys.log, `(${id}`, '+', 'COUNT', count)) as RawStreamEntry[]).map(
      parseLogEntry,
    )
  }

  /** Returns undefined if the entry does not exist or was trimmed. */
  async readEntry(id: string): Promise<ChangeLogEntry | undefined> {
    const { redis, keys } = this.store
    const [entry] = (await redis.xrange(keys.log, id, id)) as RawStreamEntry[]
    return entry && parseLogEntry(entry)
  }

  async readLastEntry(): Promise<ChangeLogEntry | undefined> {
    const { redis, keys } = this.store
    const [entry] = (await redis.xrevrange(keys.log, '+', '-', 'COUNT', 1)) as RawStreamEntry[]
    return entry && parseLogEntry(entry)
  }
}

/**
 * Reads the change log in pages of bounded size, for the history, the alert engine, the receivers and the
 * models. It never waits: a StoreWatcher says when there is more. Each caller keeps its own cursor, because
 * it must store that together with what it has made of the entries. Calls must not overlap.
 */
export class LogReader {
  private readonly pageSize: AdaptivePageSize

  constructor(maxEntries = MAX_PAGE_ENTRIES, initialEntries = maxEntries) {
    this.pageSize = new AdaptivePageSize(maxEntries, initialEntries)
  }

  /** Reads the next page after the entry with the ID `cursor`. */
  read(log: Pick<ChangeLog, 'readAfter'>, cursor: string): Promise<LogPage> {
    return this.pageSize.read(
      (count) => log.readAfter(cursor, count),
      ({ text, before }) => text.length + before.join('').length,
    )
  }

  /**
   * Also reads the entry at the cursor again, after the page. If it is still the same, no entry between it
   * and the page was trimmed, and no failover has discarded it.
   */
  async readChecked(log: ChangeLog, cursor: string): Promise<CheckedLogPage> {
    const [page, atCursor] = await Promise.all([this.read(log, cursor), log.readEntry(cursor)])
    return { ...page, atCursor }
  }
}
