/** How many letters a portion should have: what is more, Redis and who reads have to hold at once. */
const LETTERS = 4 * 2 ** 20

/**
 * How many entries of a stream, or of a hash, are read at once. Any host on the network can send entries of a
 * million letters: 500 of those are more than Redis gives out, and nobody would get past them. So the next
 * portion follows from the last, and what could not be read is tried in smaller parts.
 */
export class AdaptivePageSize {
  private readonly most: number
  private next: number

  constructor(most: number, first = most) {
    this.most = most
    this.next = first
  }

  /** @returns what was read, and whether that is all there was; rejects as `read` does */
  async read<T>(
    read: (count: number) => Promise<readonly T[]>,
    lettersOf: (entry: T) => number,
  ): Promise<{ readonly entries: readonly T[]; readonly isLastPage: boolean }> {
    const count = this.next
    this.next = Math.ceil(count / 8)
    const entries = await read(count)
    const letters = entries.reduce((sum, entry) => sum + lettersOf(entry), 1)
    const fitting = Math.ceil(((entries.length + 1) * LETTERS) / letters)
    this.next = Math.min(this.most, 2 * count, fitting)
    return { entries, isLastPage: entries.length < count }
  }
}
