/** Returns the longest interval between `from` and `to` that contains none of the unsorted `times`. */
export function findLongestGap(times: readonly number[], from: number, to: number): number {
  const within = times.filter((time) => time >= from && time <= to).sort((a, b) => a - b)
  let longest = 0
  let previous = from
  for (const time of [...within, to]) {
    longest = Math.max(longest, time - previous)
    previous = time
  }
  return longest
}
