import { changeToEvent } from '../../model/events/events.ts'
import { canWriteTable } from '../../model/events/system-events.ts'
import { type ChangeLogEntry, parseBatchLine, splitPayloadLines } from '../../model/protocol/batch.ts'
import { parseEntryTime } from '../../model/protocol/entry-id.ts'
import type { Event } from '../channels/types.ts'

/** An event with its line number in the log entry, for use in a cursor. */
export interface EventWithLineNumber {
  readonly event: Event
  readonly line: number
}

/** Derives the events of a log entry, in order. Pure; malformed lines are skipped. */
export function extractEvents(entry: ChangeLogEntry): EventWithLineNumber[] {
  return splitPayloadLines(entry.text).flatMap((text, line) => {
    const change = parseBatchLine(text)
    if ((change?.op !== 'P' && change?.op !== 'D') || !canWriteTable(change.table, entry.seq)) return []
    const { table, key } = change
    const rows = { before: entry.before[line], after: change.op === 'P' ? change.row : undefined }
    const event = changeToEvent({ hostname: entry.host, table, key, ...rows }, parseEntryTime(entry.id))
    return event ? [{ event: { id: `${entry.id}.${line}`, ...event }, line }] : []
  })
}
