import { isEntryBefore } from '../../protocol/core/entry-id.ts'

/** A receiver's position in the change log: the last line of the last entry that was processed. */
export interface ReceiverCursor {
  readonly entry: string
  readonly line: number
}

const END_OF_ENTRY = Number.MAX_SAFE_INTEGER

export function toEntryEndCursor(entry: string): ReceiverCursor {
  return { entry, line: END_OF_ENTRY }
}

export function isAtEntryEnd({ line }: ReceiverCursor): boolean {
  return line === END_OF_ENTRY
}

export function isCursorBefore(a: ReceiverCursor, b: ReceiverCursor): boolean {
  return a.entry === b.entry ? a.line < b.line : isEntryBefore(a.entry, b.entry)
}

/** Formats a cursor as `<entry>.<line>`, or `<entry>` at the end of the entry. */
export function formatCursor(cursor: ReceiverCursor): string {
  return isAtEntryEnd(cursor) ? cursor.entry : `${cursor.entry}.${cursor.line}`
}

/** Returns undefined if the text is not a valid cursor. */
export function parseCursor(text: string | undefined): ReceiverCursor | undefined {
  const [, entry, line] = /^(\d+-\d+)(?:\.(\d+))?$/.exec(text ?? '') ?? []
  return entry === undefined ? undefined : { entry, line: line === undefined ? END_OF_ENTRY : Number(line) }
}
