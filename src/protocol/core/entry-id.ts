/** Helpers for Redis stream entry IDs, "<milliseconds>-<sequence>". */

/** Returns the time in an ID, in epoch milliseconds. It leads a clock that was set back. */
export function parseEntryTime(id: string): number {
  return Number(id.split('-')[0])
}

/** Compares two IDs. They reflect the write order only among entries from the same master. */
export function isEntryBefore(a: string, b: string): boolean {
  const [timeA = 0, sequenceA = 0] = a.split('-').map(Number)
  const [timeB = 0, sequenceB = 0] = b.split('-').map(Number)
  return timeA < timeB || (timeA === timeB && sequenceA < sequenceB)
}
