/**
 * Picks the item to drop from a full collection, so that a client that fills it displaces only its own items.
 * @param items oldest first; not empty
 */
export function findOldestOfLargestGroup<T>(items: readonly T[], getOwner: (item: T) => unknown): T {
  const counts = new Map<unknown, number>()
  for (const item of items) counts.set(getOwner(item), (counts.get(getOwner(item)) ?? 0) + 1)
  const largest = Math.max(...counts.values())
  return items.find((item) => counts.get(getOwner(item)) === largest)!
}
