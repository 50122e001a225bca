/** Returns true if the number is in one of the ranges, each written as `13` or `20-30`. */
export function isInRanges(ranges: readonly string[], number: number): boolean {
  return ranges.some((text) => {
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
