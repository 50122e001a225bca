/**
 * Those of a list that are not in another, in their order. To look through the other for each of them would
 * take minutes where a host has sent a row with a hundred thousand: anybody on the network can.
 */
export function subtractList<T>(items: readonly T[], excluded: readonly T[]): T[] {
  const excludedSet = new Set(excluded)
  return items.filter((item) => !excludedSet.has(item))
}
