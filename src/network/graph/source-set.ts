import { IdentityCache } from '../memo/identity-cache.ts'

/** A set of source numbers, as a bit mask. All sets of one list have the same size. */
export class SourceSet {
  /** Not a typed array, which takes ten times as long to allocate. */
  private readonly words: number[]

  constructor(capacity: number, words: number[] = new Array(Math.ceil(capacity / 32)).fill(0)) {
    this.words = words
  }

  static of<T>(sources: readonly T[], isMember: (source: T, index: number) => boolean): SourceSet {
    const set = new SourceSet(sources.length)
    for (let i = 0; i < sources.length; i++) if (isMember(sources[i]!, i)) set.add(i)
    return set
  }

  add(index: number): this {
    this.words[index >> 5]! |= 1 << index
    return this
  }

  has(index: number): boolean {
    return (this.words[index >> 5]! & (1 << index)) !== 0
  }

  addAll({ words: other }: SourceSet): this {
    const { words } = this
    for (let i = 0; i < words.length; i++) words[i]! |= other[i]!
    return this
  }

  removeAll({ words: other }: SourceSet): this {
    const { words } = this
    for (let i = 0; i < words.length; i++) words[i]! &= ~other[i]!
    return this
  }

  get isEmpty(): boolean {
    return this.findFirst() === undefined
  }

  isSubsetOf({ words: other }: SourceSet): boolean {
    const { words } = this
    for (let i = 0; i < words.length; i++) if (words[i]! & ~other[i]!) return false
    return true
  }

  equals({ words: other }: SourceSet): boolean {
    const { words } = this
    for (let i = 0; i < words.length; i++) if (words[i] !== other[i]) return false
    return true
  }

  /** Lists the members in ascending order. */
  list(): number[] {
    const { words } = this
    const members: number[] = []
    for (let i = 0; i < words.length; i++)
      for (let word = words[i]!; word !== 0; word &= word - 1) members.push(32 * i + findLowestBit(word))
    return members
  }

  intersect(other: SourceSet): SourceSet {
    return this.combine(other, 0)
  }

  subtract(other: SourceSet): SourceSet {
    return this.combine(other, -1)
  }

  /** Returns a set without these members, or this set itself if it has none of them. */
  without(indexes: readonly number[]): SourceSet {
    if (!indexes.some((index) => this.has(index))) return this
    const rest = this.clone()
    for (const index of indexes) rest.words[index >> 5]! &= ~(1 << index)
    return rest
  }

  /** Like `intersect`, but may return this set itself. */
  restrictTo(other: SourceSet): SourceSet {
    return this.isSubsetOf(other) ? this : this.intersect(other)
  }

  clone(): SourceSet {
    return new SourceSet(0, this.words.slice())
  }

  get size(): number {
    const { words } = this
    let size = 0
    for (let i = 0; i < words.length; i++) size += countBits(words[i]!)
    return size
  }

  /** Equal sets have equal keys. */
  get key(): string {
    const { words } = this
    let key = ''
    // Most sets have nearly all sources or nearly none.
    for (let i = 0; i < words.length; i++)
      if (i === 0 || words[i] !== words[i - 1]) key += `${i}:${words[i]} `
    return key
  }

  /** Returns the lowest member, of those that another set also has; undefined if there is none. */
  findFirst({ words: other }: SourceSet = this): number | undefined {
    const { words } = this
    for (let i = 0; i < words.length; i++) {
      const word = words[i]! & other[i]!
      if (word !== 0) return 32 * i + findLowestBit(word)
    }
    return undefined
  }

  private combine({ words: other }: SourceSet, inversion: number): SourceSet {
    const words = this.words.slice()
    for (let i = 0; i < words.length; i++) words[i]! &= other[i]! ^ inversion
    return new SourceSet(0, words)
  }
}

const findLowestBit = (word: number) => 31 - Math.clz32(word & -word)

function countBits(word: number): number {
  const pairs = word - ((word >>> 1) & 0x55555555)
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333)
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24
}

/** Divides the members of any of these sets into groups that are in the same ones. */
export function partition(sets: readonly SourceSet[]): SourceSet[] {
  let groups: SourceSet[] = []
  for (const set of sets) {
    const rest = groups.reduce((others, group) => others.subtract(group), set)
    groups = [...groups.flatMap((group) => [group.intersect(set), group.subtract(set)]), rest].filter(
      ({ isEmpty }) => !isEmpty,
    )
  }
  return groups
}

/** Converts between the sets of one list and sets of names. Equal sets share one object. */
export class SourceNames<T = string> {
  private readonly names: readonly (T | undefined)[]
  private readonly byKey = new Map<string, ReadonlySet<T>>()
  private readonly byNames = new IdentityCache<object, SourceSet>()

  /** @param names undefined for a source that has no lasting name */
  constructor(names: readonly (T | undefined)[]) {
    this.names = names
  }

  get size(): number {
    return this.byKey.size
  }

  listNames(indexes: readonly number[]): T[] {
    return indexes.flatMap((i) => this.names[i] ?? [])
  }

  toNames(sources: SourceSet): ReadonlySet<T> {
    const { key } = sources
    if (!this.byKey.has(key))
      this.byKey.set(key, new Set(this.names.filter((name, i): name is T => !!name && sources.has(i))))
    return this.byKey.get(key)!
  }

  /** The caller must not change the result. */
  toSources(names: ReadonlySet<unknown>): SourceSet {
    return this.byNames.get(names, () =>
      SourceSet.of(this.names, (name) => name !== undefined && names.has(name)),
    )
  }
}
