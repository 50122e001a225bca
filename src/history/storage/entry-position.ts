import { isEntryBefore, parseEntryTime } from '../../protocol/core/entry-id.ts'
import type { StoredLogEntry } from './history-db.ts'

/**
 * The ID of a stored entry is its position in the history: its time, and a counter. If its ID in the log
 * differs, a last line holds that. Every release skips the line, as it does any that it does not know.
 */
export const LOG_ID_PREFIX = '\nI\t'

/** Returns the first position at `ms` that follows `previous`. */
export function getNextPosition(previous: string, ms: number): string {
  const [previousMs = 0, n = 0] = previous.split('-').map(Number)
  return ms > previousMs ? `${ms}-0` : `${previousMs}-${n + 1}`
}

/** Returns a log entry as it is stored at the time `ms`, after the position `previous`. */
export function placeEntry(entry: StoredLogEntry, ms: number, previous = '0-0'): StoredLogEntry {
  const { id, host, seq, changed, text } = entry
  if (parseEntryTime(id) === ms && isEntryBefore(previous, id)) return entry
  return { id: getNextPosition(previous, ms), host, seq, changed, text: text + LOG_ID_PREFIX + id }
}

/** Returns a stored entry with the ID and the text that it has in the log. */
export function toLoggedEntry(stored: StoredLogEntry): StoredLogEntry {
  const [text = '', id = stored.id] = stored.text.split(LOG_ID_PREFIX)
  return { ...stored, id, text }
}
