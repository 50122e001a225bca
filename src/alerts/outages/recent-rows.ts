import { RETENTION_MS } from '../../protocol/alerts/timing.ts'

const MAX_ENDED_ROWS = 100

/** The second, in base 36, or the next free one. A counter would repeat in a rebuilt cluster's history. */
export function createRowId(rows: ReadonlyMap<string, unknown>, now: number): string {
  const taken = [...rows.keys()].map((id) => Number.parseInt(id, 36) + 1)
  return Math.max(Math.floor(now / 1000), ...taken).toString(36)
}

/** Call at the start of a step, so that each row has been stored with its end. */
export function expireRows<T>(
  rows: Map<string, T>,
  getEnd: (row: T) => number | undefined,
  now: number,
): void {
  const ended = [...rows].filter(([, row]) => getEnd(row) !== undefined).sort(([a], [b]) => (a < b ? 1 : -1))
  for (const [index, [id, row]] of ended.entries())
    if (index >= MAX_ENDED_ROWS || now - getEnd(row)! > RETENTION_MS) rows.delete(id)
}
