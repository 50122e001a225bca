/** Partitions items so that two that have a key in common are in one set. The order of the items is kept. */
export function connect<T>(items: readonly T[], listKeys: (item: T) => readonly unknown[]): T[][] {
  const parents = items.map((_, index) => index)
  const findRoot = (index: number): number => {
    let root = index
    while (parents[root] !== root) {
      parents[root] = parents[parents[root]!]!
      root = parents[root]!
    }
    return root
  }
  const firstByKey = new Map<unknown, number>()
  items.forEach((item, index) => {
    for (const key of listKeys(item)) {
      const first = firstByKey.get(key)
      if (first === undefined) firstByKey.set(key, index)
      else parents[findRoot(index)] = findRoot(first)
    }
  })
  return [...Map.groupBy(items, (_, index) => findRoot(index)).values()]
}
