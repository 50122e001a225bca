/** Fewer drops are a burst that retransmissions repair. */
const MIN_DROPS = 10
/** A limit that is reached on and off is one overflow. */
const HOLD_MS = 120_000

/** Tells from a counter of drops whether a limit is being exceeded. */
export class OverflowMeter {
  private total: number | undefined
  private drops = 0
  private lastDropAt = Number.NEGATIVE_INFINITY

  /** @param isAtLimit false if the drops since the last call have another reason */
  update(total: number, at: number, isAtLimit = true): boolean {
    const added = total - (this.total ?? total)
    this.total = total
    if (Math.abs(at - this.lastDropAt) > HOLD_MS) this.drops = 0
    if (added > 0 && isAtLimit) {
      this.drops += added
      this.lastDropAt = at
    }
    return this.drops >= MIN_DROPS
  }
}
