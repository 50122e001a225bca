import { IdentityCache } from '../memo/identity-cache.ts'

/**
 * A set of source numbers, as a bit mask that spans only its members.
 *
 * Example: among 4,800 hosts, the set of all has 150 words, and that of the hosts 70 and 71 has one.
 */
export class SourceSet {
  /** Not a typed array, which takes ten times as long to allocate. The words at either end may be zero. */
  private words: number[]
  /** The number of the first word. Word n has the sources from 32 n. */
  private start: number

  constructor(words: number[] = [], start = 0) {
    this.words = words
    this.start = start
  }

  static of<T>(sources: readonly T[], isMember: (source: T, index: number) => boolean): SourceSet {
    const set = new SourceSet()
    for (let i = 0; i < sources.length; i++) if (isMember(sources[i]!, i)) set.add(i)
    return set
  }

  static from(indexes: readonly number[]): SourceSet {
    const set = new SourceSet()
    for (const index of indexes) set.add(index)
    return set
  }

  /** The number after that of the last word. */
  private get end(): number {
    return this.start + this.words.length
  }

  private getWord(number: number): number {
    const i = number - this.start
    return i >= 0 && i < this.words.length ? this.words[i]! : 0
  }

  private extend(start: number, end: number): void {
    if (this.words.length === 0) this.start = start
    if (start < this.start) {
      this.words = listZeros(this.start - start).concat(this.words)
      this.start = start
    }
    while (this.end < end) this.words.push(0)
  }

  add(index: number): this {
    const number = index >> 5
    if (number < this.start || number >= this.end) this.extend(number, number + 1)
    this.words[number - this.start]! |= 1 << index
    return this
  }

  has(index: number): boolean {
    return (this.getWord(index >> 5) & (1 << index)) !== 0
  }

  addAll(other: SourceSet): this {
    const added = other.words
    if (added.length === 0) return this
    if (this.words.length === 0) {
      this.words = added.slice()
      this.start = other.start
      return this
    }
    this.extend(other.start, other.end)
    const { words } = this
    const offset = other.start - this.start
    for (let i = 0; i < added.length; i++) words[offset + i]! |= added[i]!
    return this
  }

  removeAll(other: SourceSet): this {
    const { words, start } = this
    const end = Math.min(this.end, other.end)
    for (let n = Math.max(start, other.start); n < end; n++)
      words[n - start]! &= ~other.words[n - other.start]!
    return this
  }

  get isEmpty(): boolean {
    return this.findFirst() === undefined
  }

  isSubsetOf(other: SourceSet): boolean {
    const { words, start } = this
    for (let i = 0; i < words.length; i++) if (words[i]! & ~other.getWord(start + i)) return false
    return true
  }

  equals(other: SourceSet): boolean {
    return this.isSubsetOf(other) && other.isSubsetOf(this)
  }

  /** Lists the members in ascending order. */
  list(): number[] {
    const { words, start } = this
    const members: number[] = []
    for (let i = 0; i < words.length; i++)
      for (let word = words[i]!; word !== 0; word &= word - 1)
        members.push(32 * (start + i) + findLowestBit(word))
    return members
  }

  intersect(other: SourceSet): SourceSet {
    const start = Math.max(this.start, other.start)
    const end = Math.min(this.end, other.end)
    if (start >= end) return new SourceSet()
    const words = this.words.slice(start - this.start, end - this.start)
    const offset = start - other.start
    for (let i = 0; i < words.length; i++) words[i]! &= other.words[offset + i]!
    return new SourceSet(words, start)
  }

  subtract(other: SourceSet): SourceSet {
    return this.clone().removeAll(other)
  }

  /** Returns a set without these members, or this set itself if it has none of them. */
  without(indexes: readonly number[]): SourceSet {
    const members = indexes.filter((index) => this.has(index))
    if (members.length === 0) return this
    const rest = this.clone()
    for (const index of members) rest.words[(index >> 5) - rest.start]! &= ~(1 << index)
    return rest
  }

  /** Like `intersect`, but may return this set itself. */
  restrictTo(other: SourceSet): SourceSet {
    return this.isSubsetOf(other) ? this : this.intersect(other)
  }

  clone(): SourceSet {
    return new SourceSet(this.words.slice(), this.start)
  }

  get size(): number {
    const { words } = this
    let size = 0
    for (let i = 0; i < words.length; i++) size += countBits(words[i]!)
    return size
  }

  /** Equal sets have equal keys. */
  get key(): string {
    const { words, start } = this
    let key = ''
    let previous = 0
    // Most sets have nearly all sources or nearly none.
    for (let i = 0; i <= words.length; i++) {
      const word = i < words.length ? words[i]! : 0
      if (word !== previous) key += `${start + i}:${word} `
      previous = word
    }
    return key
  }

  /** Returns the lowest member, of those that another set also has; undefined if there is none. */
  findFirst(other: SourceSet = this): number | undefined {
    const { words, start } = this
    const end = Math.min(this.end, other.end)
    for (let n = Math.max(start, other.start); n < end; n++) {
      const word = words[n - start]! & other.words[n - other.start]!
      if (word !== 0) return 32 * n + findLowestBit(word)
    }
    return undefined
  }
}

const listZeros = (count: number): number[] => Array.from({ length: count }, () => 0)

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
  private readonly named: SourceSet
  private readonly byKey = new Map<string, ReadonlySet<T>>()
  private readonly byNames = new IdentityCache<object, SourceSet>()

  /** @param names undefined for a source that has no lasting name */
  constructor(names: readonly (T | undefined)[]) {
    this.names = names
    this.named = SourceSet.of(names, (name) => name !== undefined)
  }

  get size(): number {
    return this.byKey.size
  }

  listNames(indexes: readonly number[]): T[] {
    return indexes.flatMap((i) => this.names[i] ?? [])
  }

  toNames(sources: SourceSet): ReadonlySet<T> {
    // The sources of each subnet differ only in its gateways, which have no name.
    const { key } = sources.restrictTo(this.named)
    if (!this.byKey.has(key)) this.byKey.set(key, new Set(this.listNames(sources.list())))
    return this.byKey.get(key)!
  }

  /** The caller must not change the result. */
  toSources(names: ReadonlySet<unknown>): SourceSet {
    return this.byNames.get(names, () =>
      SourceSet.of(this.names, (name) => name !== undefined && names.has(name)),
    )
  }
}
