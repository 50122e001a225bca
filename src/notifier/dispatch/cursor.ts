import { parseEntryTime } from '../../model/protocol/entry-id.ts'

/** How far in the log a receiver was told: up to and with this line of this entry. */
export interface ReceiverCursor {
  readonly entry: string
  readonly line: number
}

const END_OF_ENTRY = Number.MAX_SAFE_INTEGER

/** Up to and with the last line of an entry. */
export function toEntryEndCursor(entry: string): ReceiverCursor {
  return { entry, line: END_OF_ENTRY }
}

export function isAtEntryEnd({ line }: ReceiverCursor): boolean {
  return line === END_OF_ENTRY
}

/** "<entry>.<line>", or "<entry>" for the whole of it. */
export function formatCursor(cursor: ReceiverCursor): string {
  return isAtEntryEnd(cursor) ? cursor.entry : `${cursor.entry}.${cursor.line}`
}

/** Undefined if the text is no cursor. */
export function parseCursor(text: string | undefined): ReceiverCursor | undefined {
  const [, entry, line] = /^(\d+-\d+)(?:\.(\d+))?$/.exec(text ?? '') ?? []
  return entry === undefined ? undefined : { entry, line: line === undefined ? END_OF_ENTRY : Number(line) }
}

/** How often the cursor of a lane with nothing to tell is written, in milliseconds of log. */
const IDLE_SAVE_INTERVAL_MS = 10_000

/** Whether `end` is so far past the cursor that it is worth writing down. */
export function isCursorSaveDue(end: ReceiverCursor, cursor: ReceiverCursor): boolean {
  return parseEntryTime(end.entry) - parseEntryTime(cursor.entry) > IDLE_SAVE_INTERVAL_MS
}
