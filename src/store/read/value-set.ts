import { randomInt } from 'node:crypto'

/** Group numbers are below this. */
const MAX_GROUPS = 0xffff
const MAX_LOAD = 0.8
const GROWTH = 1.25
/** Random, so that an agent cannot choose values that collide. */
const HOME_SEED = randomInt(2 ** 32)
const TAG_SEED = randomInt(2 ** 32)

/** A 48-bit hash of a value: `home` selects the slot, and the upper half of `tag` holds the other bits. */
export interface ValueHash {
  readonly home: number
  readonly tag: number
}

export function hashValue(value: string): ValueHash {
  let home = HOME_SEED
  let tag = TAG_SEED
  for (let i = 0; i < value.length; i++) {
    home = Math.imul(home ^ value.charCodeAt(i), 0x9e3779b1)
    home ^= home >>> 15
    tag = Math.imul(tag ^ value.charCodeAt(i), 0x85ebca6b)
    tag ^= tag >>> 13
  }
  return { home: home >>> 1, tag: Math.imul(tag, 0xc2b2ae35) & ~MAX_GROUPS }
}

/**
 * A set of (value hash, group number) pairs in about 12 bytes each, where a Set of strings takes 100. It uses
 * linear probing, so all groups of a value are found together.
 */
export class ValueSet {
  private homes: Int32Array
  /** The tag plus the group number plus one; 0 marks a free slot. */
  private tags: Int32Array
  private count = 0

  constructor(expectedSize: number) {
    const capacity = Math.ceil((expectedSize * GROWTH) / MAX_LOAD) + 2
    this.homes = new Int32Array(capacity)
    this.tags = new Int32Array(capacity)
  }

  get size(): number {
    return this.count
  }

  /** Returns false if the pair was already present. */
  add({ home, tag }: ValueHash, group: number): boolean {
    if (this.count + 1 > this.tags.length * MAX_LOAD) this.grow()
    return this.insert(home, tag | (group + 1))
  }

  /** Returns false if the pair was absent. */
  delete({ home, tag }: ValueHash, group: number): boolean {
    const { homes, tags } = this
    let gap = this.findSlot(home, tag | (group + 1))
    if (tags[gap] === 0) return false
    const distance = (from: number, to: number) => (to - from + tags.length) % tags.length
    // Move later pairs into the gap, or probing would stop before it reaches them.
    for (let slot = this.next(gap); tags[slot] !== 0; slot = this.next(slot)) {
      if (distance(homes[slot]! % tags.length, slot) < distance(gap, slot)) continue
      homes[gap] = homes[slot]!
      tags[gap] = tags[slot]!
      gap = slot
    }
    tags[gap] = 0
    this.count--
    return true
  }

  listGroups({ home, tag }: ValueHash): number[] {
    const { homes, tags } = this
    const groups: number[] = []
    for (let slot = home % tags.length; tags[slot] !== 0; slot = this.next(slot))
      if (homes[slot] === home && (tags[slot]! & ~MAX_GROUPS) === tag)
        groups.push((tags[slot]! & MAX_GROUPS) - 1)
    return groups
  }

  private insert(home: number, taggedGroup: number): boolean {
    const slot = this.findSlot(home, taggedGroup)
    if (this.tags[slot] !== 0) return false
    this.homes[slot] = home
    this.tags[slot] = taggedGroup
    this.count++
    return true
  }

  /** Returns the slot of the pair, or the free slot where it belongs. */
  private findSlot(home: number, taggedGroup: number): number {
    const { homes, tags } = this
    let slot = home % tags.length
    while (tags[slot] !== 0 && (tags[slot] !== taggedGroup || homes[slot] !== home)) slot = this.next(slot)
    return slot
  }

  private next(slot: number): number {
    return slot + 1 === this.tags.length ? 0 : slot + 1
  }

  private grow(): void {
    const { homes, tags } = this
    this.homes = new Int32Array(Math.ceil(tags.length * GROWTH) + 2)
    this.tags = new Int32Array(this.homes.length)
    this.count = 0
    for (const [slot, taggedGroup] of tags.entries())
      if (taggedGroup !== 0) this.insert(homes[slot]!, taggedGroup)
  }
}
