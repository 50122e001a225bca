/** A seeded random number generator that gives the same sequence on every machine. */
export class Random {
  private state: number

  /** @param seeds integers */
  constructor(...seeds: readonly number[]) {
    this.state = 0x9e3779b9
    for (const seed of seeds) {
      this.state = (this.state ^ Math.imul(seed + 1, 0x85ebca6b)) | 0
      this.next()
    }
  }

  /** Returns a number in [0, 1), using mulberry32. */
  next(): number {
    this.state = (this.state + 0x6d2b79f5) | 0
    let mixed = Math.imul(this.state ^ (this.state >>> 15), 1 | this.state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }

  /** Returns an integer; both bounds are inclusive. */
  between(min: number, max: number): number {
    return min + Math.floor(this.next() * (max - min + 1))
  }

  pick<T>(items: readonly T[]): T {
    return items[this.between(0, items.length - 1)]!
  }

  pickWeighted<T>(items: readonly T[], weight: (item: T) => number): T {
    let remaining = this.next() * items.reduce((sum, item) => sum + weight(item), 0)
    for (const item of items) {
      remaining -= weight(item)
      if (remaining < 0) return item
    }
    return items.at(-1)!
  }

  shuffle<T>(items: readonly T[]): T[] {
    const remaining = [...items]
    return items.map(() => remaining.splice(this.between(0, remaining.length - 1), 1)[0]!)
  }
}
