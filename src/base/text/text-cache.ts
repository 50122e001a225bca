/** These limits bound a cache to about 20 MB. */
const MAX_ENTRIES = 20_000
const MAX_TOTAL_CHARS = 4_000_000
/** A cache that fills up with fewer hits per entry costs more than it saves. */
const MIN_HITS_PER_ENTRY = 0.2

/** A substring keeps its whole source alive, which can be a reply or a log entry of a megabyte. */
export const copyText = (text: string): string => Buffer.from(text).toString()

/** Caches a pure function of a text. A full cache starts over, or turns itself off if it had few hits. */
export function memoizeText<T>(compute: (text: string) => T): (text: string) => T {
  const results = new Map<string, T>()
  let chars = 0
  let hits = 0
  let isOn = true
  return (text) => {
    if (!isOn) return compute(text)
    const cached = results.get(text)
    if (cached !== undefined) {
      hits++
      return cached
    }
    if (results.size >= MAX_ENTRIES || chars > MAX_TOTAL_CHARS) {
      isOn = hits >= MIN_HITS_PER_ENTRY * results.size
      results.clear()
      chars = hits = 0
    }
    const result = compute(text)
    results.set(copyText(text), result)
    chars += text.length
    return result
  }
}

interface OrderedEntry<T> {
  readonly text: string
  readonly result: T
  next?: OrderedEntry<T>
}

/**
 * Like `memoizeText`, for texts that mostly recur in one order, as Redis lists the same keys of each node.
 * Comparing a text with the expected one is cheaper than hashing it.
 */
export function memoizeOrderedText<T>(compute: (text: string) => T): (text: string) => T {
  const find = memoizeText((text): OrderedEntry<T> => ({ text: copyText(text), result: compute(text) }))
  let last: OrderedEntry<T> | undefined
  return (text) => {
    const entry = text === last?.next?.text ? last.next : find(text)
    if (last) last.next = entry
    last = entry
    return entry.result
  }
}
