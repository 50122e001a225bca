import type { ChangeLogEntry } from '../../protocol/core/batch.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import type { LogPage } from './log-reader.ts'
import { ChangeLog, LogReader } from './log-reader.ts'

/** A typical entry of a full sync has 200 kB, and Redis copies a whole page at once. */
const MAX_PAGE_ENTRIES = 32
const INITIAL_PAGE_ENTRIES = 4

/**
 * Reads the change log onward from its end, and notices when the entries no longer explain the state: after
 * a restore, a trim of unread entries, a resync that discards entries, or a move to another cluster. An
 * ordinary failover keeps the position.
 */
export class LogFollower {
  private readonly reader = new LogReader(MAX_PAGE_ENTRIES, INITIAL_PAGE_ENTRIES)
  /** The last entry read. Without one, the log was empty at the start. */
  private last: Pick<ChangeLogEntry, 'id' | 'host' | 'seq'> | undefined
  private readonly origin: string

  private constructor(last: ChangeLogEntry | undefined, origin: string) {
    this.last = last
    this.origin = origin
  }

  static async start(handle: StoreHandle): Promise<LogFollower> {
    const origin = await readOrigin(handle, true)
    return new LogFollower(await new ChangeLog(handle).readLastEntry(), origin)
  }

  /** Returns the next entries, or undefined if the position is lost. Calls must not overlap. */
  async read(handle: StoreHandle): Promise<LogPage | undefined> {
    const { last } = this
    const [{ atCursor, ...page }, origin] = await Promise.all([
      this.reader.readChecked(new ChangeLog(handle), last?.id ?? '0-0'),
      readOrigin(handle, !last),
    ])
    const isContinuous =
      this.origin.startsWith(origin) && atCursor?.host === last?.host && atCursor?.seq === last?.seq
    this.last = page.entries.at(-1) ?? last
    return isContinuous ? page : undefined
  }
}

/** Identifies the store and its last restore, followed on request by the number of trimmed entries. */
async function readOrigin({ redis, keys }: StoreHandle, withTrimmed: boolean): Promise<string> {
  const origin = `${keys.log}\n${await redis.hget(keys.cluster, 'restored')}\n`
  if (!withTrimmed) return origin
  const info = (await redis.exists(keys.log)) ? ((await redis.xinfo('STREAM', keys.log)) as unknown[]) : []
  const readField = (name: string) => Number(info[info.indexOf(name) + 1] ?? 0)
  return `${origin}${readField('entries-added') - readField('length')}\n`
}
