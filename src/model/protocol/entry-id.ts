/** The id of an entry of one of the store's streams, "<milliseconds>-<n>". */

/** When the entry was written, ms since the epoch by the master's clock. */
export function parseEntryTime(id: string): number {
  return Number(id.split('-')[0])
}

/** Whether an entry was written before another: ids are in the order of writing within one master's time. */
export function isEntryBefore(a: string, b: string): boolean {
  const [timeA = 0, sequenceA = 0] = a.split('-').map(Number)
  const [timeB = 0, sequenceB = 0] = b.split('-').map(Number)
  return timeA < timeB || (timeA === timeB && sequenceA < sequenceB)
}
