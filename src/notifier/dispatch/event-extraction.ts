import {
  type ChangeLogEntry,
  getEntryTime,
  parseBatchLine,
  splitPayloadLines,
} from '../../protocol/core/batch.ts'
import { changeToCorrection, changeToEvent, type LoggedChange } from '../../protocol/events/events.ts'
import { canWriteTable } from '../../protocol/events/system-events.ts'
import type { Event } from '../channel.ts'

/** An event with its line number in the log entry, for use in a cursor. */
export interface EventWithLineNumber {
  readonly event: Event
  readonly line: number
}

/** Lists the row changes of a log entry, in order. Malformed and forged lines are skipped. */
export function extractChanges(entry: ChangeLogEntry): { change: LoggedChange; line: number }[] {
  return splitPayloadLines(entry.text).flatMap((text, line) => {
    const parsed = parseBatchLine(text)
    if ((parsed?.op !== 'P' && parsed?.op !== 'D') || !canWriteTable(parsed.table, entry.seq)) return []
    const { table, key } = parsed
    const rows = { before: entry.before[line], after: parsed.op === 'P' ? parsed.row : undefined }
    return [{ change: { hostname: entry.host, table, key, ...rows }, line }]
  })
}

/** Derives the events of a log entry, in order. */
export function extractEvents(entry: ChangeLogEntry): EventWithLineNumber[] {
  return extractChanges(entry).flatMap(({ change, line }) => {
    const event =
      changeToEvent(change, getEntryTime(entry)) ?? changeToCorrection(change, getEntryTime(entry))
    return event ? [{ event: { id: `${entry.id}.${line}`, ...event }, line }] : []
  })
}
