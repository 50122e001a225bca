/** Bounds memory: an agent can send rows of a million characters. */
const MAX_CHARS = 16 * 2 ** 20

interface TimedChange {
  readonly at: number
  readonly before?: string | undefined
  readonly after?: string | undefined
}

interface Entry<T> {
  readonly at: number
  readonly sequence: number
  readonly chars: number
  readonly value: T
}

/** Bounded buffer that retains the newest N changes, up to MAX_CHARS of row data. */
export class NewestChangesBuffer<T> {
  private readonly capacity: number
  private entries: Entry<T>[] = []
  private chars = 0
  /** Includes evicted entries. */
  count = 0
  private isTruncated = false
  /** The time of the oldest entry that survived an eviction. */
  private oldestRetained = Number.NEGATIVE_INFINITY

  constructor(capacity: number) {
    this.capacity = capacity
  }

  get isFull(): boolean {
    return this.isTruncated || this.entries.length >= this.capacity
  }

  /** True if a change at this time is too old to be retained, so that the caller need not parse it. */
  wouldEvict(at: number): boolean {
    return at < this.oldestRetained
  }

  add({ at, before = '', after = '' }: TimedChange, value: T): void {
    const chars = before.length + after.length
    this.entries.push({ at, sequence: this.count++, chars, value })
    this.chars += chars
    if (this.entries.length > 2 * this.capacity || this.chars > 2 * MAX_CHARS) this.trim()
  }

  /** Returns the entries after `since`, newest first; after an eviction, `oldest` is the last one's time. */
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
    if (end > 0) {
      this.entries.length = end
      this.oldestRetained = this.entries[end - 1]!.at
    }
    this.chars = chars
    this.isTruncated ||= end > 0
  }
}
