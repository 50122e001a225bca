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

  /** Equal sets have equal keys. */
  get key(): string {
    return this.words.join()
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

/** Converts between the sets of one solver and sets of names. Equal sets share one object. */
export class SourceNames<T = string> {
  private readonly names: readonly (T | undefined)[]
  private readonly byKey = new Map<string, ReadonlySet<T>>()
  private readonly byNames = new WeakMap<object, SourceSet>()

  /** @param names undefined for a source that has no lasting name */
  constructor(names: readonly (T | undefined)[]) {
    this.names = names
  }

  get size(): number {
    return this.byKey.size
  }

  toNames(sources: SourceSet): ReadonlySet<T> {
    const { key } = sources
    if (!this.byKey.has(key))
      this.byKey.set(key, new Set(this.names.filter((name, i): name is T => !!name && sources.has(i))))
    return this.byKey.get(key)!
  }

  /** The caller must not change the result. */
  toSources(names: ReadonlySet<unknown>): SourceSet {
    if (!this.byNames.has(names))
      this.byNames.set(
        names,
        SourceSet.of(this.names, (name) => name !== undefined && names.has(name)),
      )
    return this.byNames.get(names)!
  }
}
