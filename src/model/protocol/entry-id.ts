/** The id of an entry of one of the store's streams, "<milliseconds>-<n>". */

/** When the entry was written, ms since the epoch by the master's clock. */
export function timeOfEntry(id: string): number {
  return Number(id.split('-')[0])
}

/** Whether an entry was written before another: ids are in the order of writing within one master's time. */
export function isBefore(a: string, b: string): boolean {
  const [atime = 0, an = 0] = a.split('-').map(Number)
  const [btime = 0, bn = 0] = b.split('-').map(Number)
  return atime < btime || (atime === btime && an < bn)
}
