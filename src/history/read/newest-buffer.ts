/** Letters of all rows that are kept. One may have a million: anybody can send it. */
const LETTERS = 16 * 2 ** 20

interface Dated {
  readonly at: number
  readonly before?: string | undefined
  readonly after?: string | undefined
}

interface Kept<T> {
  readonly at: number
  readonly order: number
  readonly letters: number
  readonly value: T
}

/** Keeps the newest of what is put on it, as many as there is room for. */
export class Shelf<T> {
  private readonly most: number
  private kept: Kept<T>[] = []
  private letters = 0
  /** How many were put on it. */
  count = 0
  /** Whether it has let go of one. */
  private isCut = false

  constructor(most: number) {
    this.most = most
  }

  get isFull(): boolean {
    return this.isCut || this.kept.length >= this.most
  }

  put({ at, before = '', after = '' }: Dated, value: T): void {
    const letters = before.length + after.length
    this.kept.push({ at, order: this.count++, letters, value })
    this.letters += letters
    if (this.kept.length > 2 * this.most || this.letters > 2 * LETTERS) this.trim()
  }

  /** What is later than this, the newest first; `oldest`: when the last of it was, if others were let go. */
  after(since: number): { found: T[]; oldest: number | undefined } {
    this.trim()
    const later = this.kept.filter(({ at }) => at > since)
    return { found: later.map(({ value }) => value), oldest: this.isCut ? later.at(-1)?.at : undefined }
  }

  private trim(): void {
    this.kept.sort((a, b) => b.at - a.at || b.order - a.order)
    let letters = 0
    const end = this.kept.findIndex((one, i) => {
      const isOver = i > 0 && (i >= this.most || letters + one.letters > LETTERS)
      if (!isOver) letters += one.letters
      return isOver
    })
    if (end > 0) this.kept.length = end
    this.letters = letters
    this.isCut ||= end > 0
  }
}
