/** So much goes into the spool at a time, in characters: 60 ms of what a server takes from an address. */
const PORTION = 128 * 1024
/** The next portion is due while fewer batches than these wait for the store. */
const FEW_BATCHES = 3
/** So much may wait, in characters: 100,000 routes are 18 million. */
const MOST = 48 * 2 ** 20
/** For how long no portion may be due until all goes into the spool, in milliseconds. */
const PATIENCE_MS = 10_000
/** The same for how long anything waits, however steadily the store takes it. */
const OLDEST_MS = 60_000

interface Waiting {
  readonly table: string
  readonly payload: string
  /** When it was seen, by performance.now(). */
  readonly at: number
}

/**
 * Lets much of one table into the spool as fast as the store takes it, so that other tables can go between.
 * The spool has one order: behind 100,000 routes the loss of a link waited for 7 s, and for 124 s on a busy
 * machine. What is of one table keeps its order. What waits here is in memory only, and so for a minute at
 * most. Of an agent that is killed meanwhile, the next full reading has how things are; what came and went
 * is not told, as of the time in which no agent ran.
 */
export class Backlog {
  private readonly spool: (payload: string, ageMs: number) => void
  private readonly waiting: Waiting[] = []
  private readonly ofTable = new Map<string, number>()
  private timer: NodeJS.Timeout | undefined
  /** Of all that waits, in characters. */
  size = 0

  /** @param spool takes a payload, and how many milliseconds ago it was seen */
  constructor(spool: (payload: string, ageMs: number) => void) {
    this.spool = spool
  }

  /** How many payloads wait. */
  get count(): number {
    return this.waiting.length
  }

  /** The tables of which something waits. */
  get tables(): string[] {
    return [...this.ofTable.keys()]
  }

  /** Takes what changed in a table. Little goes into the spool at once, unless some of that table waits. */
  add(table: string, payloads: readonly string[]): void {
    const size = payloads.reduce((sum, { length }) => sum + length, 0)
    const before = this.ofTable.get(table) ?? 0
    if (before === 0 && size <= 2 * PORTION) {
      for (const payload of payloads) this.spool(payload, 0)
      return
    }
    const [isFirst, at] = [this.count === 0, performance.now()]
    for (const payload of payloads) this.waiting.push({ table, payload, at })
    this.ofTable.set(table, before + payloads.length)
    this.size += size
    if (this.size > MOST) this.release(this.size - MOST)
    else if (isFirst) this.release(PORTION)
  }

  /** The store has taken something, and so many batches of the spool it has not. */
  onAcknowledged(left: number): void {
    if (left < FEW_BATCHES) this.release(PORTION)
  }

  /** All that waits goes into the spool. */
  flush(): void {
    this.release(this.size)
  }

  private release(size: number): void {
    for (const rest = Math.max(0, this.size - size); this.size > rest; ) {
      const { table, payload, at } = this.waiting.shift()!
      const left = this.ofTable.get(table)! - 1
      if (left > 0) this.ofTable.set(table, left)
      else this.ofTable.delete(table)
      this.size -= payload.length
      this.spool(payload, Math.round(performance.now() - at))
    }
    clearTimeout(this.timer)
    const [oldest] = this.waiting
    if (!oldest) return
    const left = Math.max(0, oldest.at + OLDEST_MS - performance.now())
    this.timer = setTimeout(() => this.flush(), Math.min(PATIENCE_MS, left))
  }
}
