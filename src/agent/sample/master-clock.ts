/** The drift of two clocks that nothing disciplines. */
const MAX_DRIFT = 100e-6

/** Bounds the offset of the master's clock from this node's, so that sampling does not depend on NTP. */
export class MasterClock {
  private lowMs = -Infinity
  private highMs = Infinity
  private measuredAt = 0

  /** Records that the master read its clock between two local times. All are in ms since the epoch. */
  record(sentAt: number, masterTime: number, receivedAt: number): void {
    // Both clocks are read in whole milliseconds.
    const newLowMs = masterTime - receivedAt - 1
    const newHighMs = masterTime - sentAt + 1
    const driftMs = MAX_DRIFT * Math.abs(receivedAt - this.measuredAt)
    const lowMs = Math.max(newLowMs, this.lowMs - driftMs)
    const highMs = Math.min(newHighMs, this.highMs + driftMs)
    // Bounds that contradict each other mean a step of a clock, or another master.
    this.lowMs = lowMs <= highMs ? lowMs : newLowMs
    this.highMs = lowMs <= highMs ? highMs : newHighMs
    this.measuredAt = receivedAt
  }

  /** The smallest correction within the bounds. Over a slow path, NTP knows better than they do. */
  get offsetMs(): number {
    return Math.min(Math.max(0, this.lowMs), this.highMs)
  }

  /** Infinite before the first measurement. */
  get errorMs(): number {
    return Math.max(this.highMs - this.offsetMs, this.offsetMs - this.lowMs)
  }
}
