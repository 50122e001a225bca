/** What one direction of a cable carried between two ticks. A sum of intervals has the same form. */
export interface Interval {
  readonly sent: number
  readonly sentBytes: number
  /** Sent minus received. Negative for a surplus. */
  readonly missing: number
  readonly missingBytes: number
  /** The missing packets that neither end has counted as dropped. */
  readonly lost: number
  /** The packets that the uncertain times of the readings at its two ends can explain. */
  readonly slack: number
}

export const MAX_INTERVALS = 36
const FIELD_COUNT = 6

/** The latest intervals of one direction, in a ring of under 1 KiB: a large network has 40,000 of them. */
export class IntervalHistory {
  private readonly values = new Float32Array(MAX_INTERVALS * FIELD_COUNT)
  private count = 0

  get length(): number {
    return Math.min(this.count, MAX_INTERVALS)
  }

  add({ sent, sentBytes, missing, missingBytes, lost, slack }: Interval): void {
    this.count++
    this.values.set([sent, sentBytes, missing, missingBytes, lost, slack], this.locate(0))
  }

  clear(): void {
    this.count = 0
  }

  /**
   * Sums the latest intervals. The errors of the inner readings cancel, so only the outer ones add slack.
   * @param skipped how many of the very latest to leave out
   */
  sum(length: number, skipped = 0): Interval {
    const { values } = this
    const total = { sent: 0, sentBytes: 0, missing: 0, missingBytes: 0, lost: 0, slack: 0 }
    for (let age = skipped; age < skipped + length; age++) {
      const at = this.locate(age)
      total.sent += values[at]!
      total.sentBytes += values[at + 1]!
      total.missing += values[at + 2]!
      total.missingBytes += values[at + 3]!
      total.lost += values[at + 4]!
    }
    total.slack = Math.max(values[this.locate(skipped) + 5]!, values[this.locate(skipped + length - 1) + 5]!)
    return total
  }

  private locate(age: number): number {
    return ((this.count - 1 - age) % MAX_INTERVALS) * FIELD_COUNT
  }
}
