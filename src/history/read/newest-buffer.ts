/** Letters of all rows that are kept. One may have a million: anybody can send it. */
const MAX_CHARS = 16 * 2 ** 20

interface TimedChange {
  readonly at: number
  readonly before?: string | undefined
  readonly listAfter?: string | undefined
}

interface Entry<T> {
  readonly at: number
  readonly sequence: number
  readonly chars: number
  readonly value: T
}

/** Keeps the newest of what is put on it, as many as there is room for. */
export class Shelf<T> {
  private readonly capacity: number
  private entries: Entry<T>[] = []
  private chars = 0
  /** How many were put on it. */
  count = 0
  /** Whether it has let go of one. */
  private isTruncated = false

  constructor(capacity: number) {
    this.capacity = capacity
  }

  get isFull(): boolean {
    return this.isTruncated || this.entries.length >= this.capacity
  }

  add({ at, before = '', listAfter = '' }: TimedChange, value: T): void {
    const chars = before.length + listAfter.length
    this.entries.push({ at, sequence: this.count++, chars, value })
    this.chars += chars
    if (this.entries.length > 2 * this.capacity || this.chars > 2 * MAX_CHARS) this.trim()
  }

  /** What is later than this, the newest first; `oldest`: when the last of it was, if others were let go. */
  listAfter(since: number): { found: T[]; oldest: number | undefined } {
    this.trim()
    const later = this.entries.filter(({ at }) => at > since)
    return { found: later.map(({ value }) => value), oldest: this.isTruncated ? later.at(-1)?.at : undefined }
  }

  private trim(): void {
    this.entries.sort((a, b) => b.at - a.at || b.sequence - a.sequence)
    let chars = 0
    const end = this.entries.findIndex((entry, i) => {
      const isOver = i > 0 && (i >= this.capacity || chars + entry.chars > MAX_CHARS)
      if (!isOver) chars += entry.chars
      return isOver
    })
    if (end > 0) this.entries.length = end
    this.chars = chars
    this.isTruncated ||= end > 0
  }
}
