/**
 * Returns the items that are not in `excluded`, in order. Runs in linear time, because any host can push a
 * row with a 100,000-item list, which would take minutes with a nested scan.
 */
export function subtractList<T>(items: readonly T[], excluded: readonly T[]): T[] {
  const excludedSet = new Set(excluded)
  return items.filter((item) => !excludedSet.has(item))
}
