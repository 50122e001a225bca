/** A set of source numbers, as a bit mask. All sets of one solver have the same size. */
export class SourceSet {
  private readonly words: Int32Array

  constructor(capacity: number) {
    this.words = new Int32Array(Math.ceil(capacity / 32))
  }

  static of<T>(sources: readonly T[], isMember: (source: T, index: number) => boolean): SourceSet {
    const set = new SourceSet(sources.length)
    for (let i = 0; i < sources.length; i++) if (isMember(sources[i]!, i)) set.add(i)
    return set
  }

  add(index: number): void {
    this.words[index >> 5]! |= 1 << index
  }

  has(index: number): boolean {
    return (this.words[index >> 5]! & (1 << index)) !== 0
  }

  addAll({ words: other }: SourceSet): this {
    const { words } = this
    for (let i = 0; i < words.length; i++) words[i]! |= other[i]!
    return this
  }

  clear(): void {
    this.words.fill(0)
  }

  intersect(other: SourceSet): SourceSet {
    return this.combine(other, 0)
  }

  subtract(other: SourceSet): SourceSet {
    return this.combine(other, -1)
  }

  clone(): SourceSet {
    return this.intersect(this)
  }

  get size(): number {
    let size = 0
    for (let word of this.words) for (; word !== 0; word &= word - 1) size++
    return size
  }

  /** Returns the lowest member, or undefined if the set is empty. */
  findFirst(): number | undefined {
    const at = this.words.findIndex((word) => word !== 0)
    const word = this.words[at]
    return word === undefined ? undefined : 32 * at + 31 - Math.clz32(word & -word)
  }

  private combine({ words: other }: SourceSet, inversion: number): SourceSet {
    const result = new SourceSet(32 * other.length)
    for (let i = 0; i < other.length; i++) result.words[i] = this.words[i]! & (other[i]! ^ inversion)
    return result
  }
}
