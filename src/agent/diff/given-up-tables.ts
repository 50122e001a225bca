import { type GivenUpNotice, ROW_MEMORY_FACTOR, ROW_OVERHEAD_BYTES } from '../../protocol/given-up-tables.ts'

/** A table whose size hovers around the limit is sent in full at most this often. */
const MIN_RESEND_INTERVAL_MS = 45_000
/** Measuring reads every row, and a busy agent gets many replies per second. */
const MIN_MEASUREMENT_INTERVAL_MS = 1000

/** `bytes` counts the keys and the text of the rows. */
export interface TableSize {
  readonly rows: number
  readonly bytes: number
}

/** The tables whose changes are not sent because the store would drop them, and when to send one again. */
export class GivenUpTables {
  private readonly names = new Set<string>()
  /** In performance.now() time. */
  private readonly resentAt = new Map<string, number>()
  private measuredAt = Number.NEGATIVE_INFINITY

  has(name: string): boolean {
    return this.names.has(name)
  }

  add(name: string): void {
    this.names.add(name)
  }

  /** Removes and returns the tables that the store does not list, as after a restore. */
  takeUnlisted(listed: readonly string[]): string[] {
    const unlisted = [...this.names].filter((name) => !listed.includes(name))
    for (const name of unlisted) this.names.delete(name)
    return unlisted
  }

  /**
   * Removes and returns the tables that fit into the room together, smallest first.
   * @param measure returns undefined for a table that cannot be sent now
   */
  takeFitting(
    { freeRows, freeBytes, scales }: GivenUpNotice,
    measure: (name: string) => TableSize | undefined,
    now = performance.now(),
  ): string[] {
    if (now - this.measuredAt < MIN_MEASUREMENT_INTERVAL_MS) return []
    this.measuredAt = now
    const candidates = [...this.names].flatMap((name) => {
      const isDue = now - (this.resentAt.get(name) ?? Number.NEGATIVE_INFINITY) >= MIN_RESEND_INTERVAL_MS
      const size = isDue ? measure(name) : undefined
      if (!size) return []
      const estimate = ROW_MEMORY_FACTOR * size.bytes + ROW_OVERHEAD_BYTES * size.rows
      return { name, rows: size.rows, memory: estimate * (scales?.get(name) ?? 1) }
    })
    const fitting: string[] = []
    let rowsLeft = freeRows
    let bytesLeft = freeBytes
    for (const { name, rows, memory } of candidates.sort((a, b) => a.memory - b.memory)) {
      if (rows > rowsLeft || memory > bytesLeft) continue
      rowsLeft -= rows
      bytesLeft -= memory
      this.names.delete(name)
      this.resentAt.set(name, now)
      fitting.push(name)
    }
    return fitting
  }
}
