/** Returns true if the number is in one of the ranges, each written as `13` or `20-30`. */
export function isInRanges(ranges: readonly string[], number: number): boolean {
  return ranges.some((text) => {
    if (!text.includes('-')) return Number(text) === number
    const [first = 0, last = first] = text.split('-').map(Number)
    return first <= number && number <= last
  })
}

/** Returns true if `ranges`, which may overlap or adjoin, contain every number of `range` up to 4096. */
export function isRangeCovered(range: string, ranges: readonly string[]): boolean {
  const [first = 0, last = first] = range.split('-').map(Number)
  for (let number = first; number <= Math.min(last, 4096); number++)
    if (!isInRanges(ranges, number)) return false
  return true
}

/** Lists the numbers up to 4096 that are in any of the ranges. */
export function expandVlanRanges(ranges: readonly string[]): number[] {
  const bounds = ranges.map((text) => text.split('-').map(Number)).filter(([first]) => first! >= 0)
  const numbers: number[] = []
  for (const [first = 0, last = first] of bounds.sort(([a = 0], [b = 0]) => a - b))
    for (let number = Math.max(first, (numbers.at(-1) ?? -1) + 1); number <= Math.min(last, 4096); number++)
      numbers.push(number)
  return numbers
}

/** Sorts VLAN ranges and merges those that overlap or are adjacent. */
export function mergeVlanRanges(vlans: readonly string[]): string[] {
  const ranges = vlans
    .map((text) => text.split('-').map(Number))
    .map(([first = 0, last = first]) => ({ first, last }))
    .sort((a, b) => a.first - b.first)
  const merged: { first: number; last: number }[] = []
  for (const { first, last } of ranges) {
    const previous = merged.at(-1)
    if (previous && first <= previous.last + 1) previous.last = Math.max(previous.last, last)
    else merged.push({ first, last })
  }
  return merged.map(({ first, last }) => (first === last ? `${first}` : `${first}-${last}`))
}
