import type { ChangeLogEntry } from '../../protocol/core/batch.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { LogFollower } from '../../store/read/log-follower.ts'

/** Beyond this backlog, as in a mass resync, reading the tables again is cheaper. */
const MAX_BACKLOG_CHARS = 100_000_000

/** Passes on the entries since the last call. Resolves to false if some may have been missed. */
export type ChangeFeed = (onEntry: (entry: ChangeLogEntry) => void) => Promise<boolean>

/** Follows the change log of the local Redis. The first call only finds its end. */
export function createChangeFeed(getHandle: () => Promise<StoreHandle>): ChangeFeed {
  let follower: LogFollower | undefined
  return async (onEntry) => {
    const handle = await getHandle()
    const current = follower
    // Unset while reading, because an entry that cannot be applied has moved the position.
    follower = undefined
    for (let chars = 0; current && chars < MAX_BACKLOG_CHARS; ) {
      const page = await current.read(handle).catch((error: unknown) => {
        // A promotion closes the connection, and must not cost the model.
        follower = current
        throw error
      })
      if (!page) break
      for (const entry of page.entries) {
        chars += entry.text.length
        onEntry(entry)
      }
      if (!page.isLastPage) continue
      follower = current
      return true
    }
    follower = await LogFollower.start(handle)
    return false
  }
}
