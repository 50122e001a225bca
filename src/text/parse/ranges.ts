/** Whether numbers and ranges, as `13` or `20-30`, have this one among them. */
export function isInRanges(ranges: readonly string[], number: number): boolean {
  return ranges.some((text) => {
    const [first = 0, last = first] = text.split('-').map(Number)
    return first <= number && number <= last
  })
}

/** Whether all numbers of a range, or the one, are among these; they overlap and touch as they like. */
export function isRangeCovered(range: string, ranges: readonly string[]): boolean {
  const [first = 0, last = first] = range.split('-').map(Number)
  for (let number = first; number <= Math.min(last, 4096); number++)
    if (!isInRanges(ranges, number)) return false
  return true
}
