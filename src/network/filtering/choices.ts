/**
 * Picks one of `count` alternatives, and the same one again for the same key. Returns undefined if there are
 * too many to follow.
 */
export type Chooser = (key: unknown, count: number) => number | undefined

/** Enough for a service with this many endpoints, or for a percentage. */
const MAX_BRANCHES = 256

/** Runs a function once for each combination of its choices, and returns the distinct results. */
export function listBranches<T>(run: (choose: Chooser) => T): T[] {
  const presets: (number | undefined)[][] = [[]]
  const results: T[] = []
  for (const preset of presets) {
    const made = new Map<unknown, number | undefined>()
    const chooseAnew = (count: number) => {
      if (presets.length + count - 1 > MAX_BRANCHES) return undefined
      for (let other = 1; other < count; other++) presets.push([...made.values(), other])
      return 0
    }
    results.push(
      run((key, count) => {
        if (!made.has(key)) made.set(key, made.size < preset.length ? preset[made.size] : chooseAnew(count))
        return made.get(key)
      }),
    )
  }
  return results.length === 1
    ? results
    : [...new Map(results.map((one) => [JSON.stringify(one), one])).values()]
}
