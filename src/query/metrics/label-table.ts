import { formatLabelPair } from '../../base/text/format/prometheus.ts'
import type { MetricSet } from './metric-set.ts'

/** Longer than any real name. Every series repeats its labels, so an agent must not choose their size. */
const MAX_LABEL_CHARS = 256
const INITIAL_ITEMS = 64

interface LabelColumn<T> {
  readonly name: string
  readonly getLabel: (item: T) => unknown
  readonly idsByValue: Map<unknown, number>
}

/**
 * The distinct labels of a metric set's items. Each label is escaped once and then known by its ID, because a
 * string per item would keep the garbage collector busy.
 */
export class LabelTable<T> {
  /** By ID, with punctuation, such as `{hostname="leaf01"` and `,interface="swp1"}`. */
  readonly texts: string[] = []
  /** `width` IDs per item. */
  ids: Int32Array
  size = 0
  readonly width: number
  private readonly columns: readonly LabelColumn<T>[]
  private readonly idsByText = new Map<string, number>()
  /** A hash table, at most half full, of each item's index plus 1. A collision takes the next free slot. */
  private slots = new Int32Array(2 * INITIAL_ITEMS)

  constructor(labels: MetricSet<T>['labels']) {
    this.columns = Object.entries(labels).map(([name, getLabel]) => ({
      name,
      getLabel,
      idsByValue: new Map(),
    }))
    this.width = this.columns.length
    this.ids = new Int32Array(INITIAL_ITEMS * this.width)
  }

  /** Returns false, and adds nothing, if an earlier item has the same labels. */
  add(item: T): boolean {
    if (2 * this.size === this.slots.length) this.grow()
    const { ids, width, size } = this
    for (let i = 0; i < width; i++) ids[size * width + i] = this.getId(i, this.columns[i]!.getLabel(item))
    if (!this.insert(size)) return false
    this.size++
    return true
  }

  private insert(index: number): boolean {
    const { ids, width, slots } = this
    let hash = 0
    for (let i = 0; i < width; i++) {
      hash = Math.imul(hash ^ ids[index * width + i]!, 0x9e3779b1)
      hash ^= hash >>> 15
    }
    const mask = slots.length - 1
    let slot = hash & mask
    for (; slots[slot] !== 0; slot = (slot + 1) & mask)
      if (this.areEqual(slots[slot]! - 1, index)) return false
    slots[slot] = index + 1
    return true
  }

  private areEqual(index: number, other: number): boolean {
    const { ids, width } = this
    for (let i = 0; i < width; i++) if (ids[index * width + i] !== ids[other * width + i]) return false
    return true
  }

  private grow(): void {
    const ids = new Int32Array(2 * this.ids.length)
    ids.set(this.ids)
    this.ids = ids
    this.slots = new Int32Array(2 * this.slots.length)
    for (let index = 0; index < this.size; index++) this.insert(index)
  }

  private getId(column: number, value: unknown): number {
    const { name, idsByValue } = this.columns[column]!
    let id = idsByValue.get(value)
    if (id !== undefined) return id
    const pair = formatLabelPair(name, String(value ?? '').slice(0, MAX_LABEL_CHARS))
    const text = `${column === 0 ? '{' : ','}${pair}${column === this.width - 1 ? '}' : ''}`
    // Different values can have the same text, such as 1 and "1".
    id = this.idsByText.get(text) ?? this.texts.push(text) - 1
    this.idsByText.set(text, id)
    idsByValue.set(value, id)
    return id
  }
}
