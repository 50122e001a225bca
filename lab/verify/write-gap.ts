/**
 * The longest time without any of these moments, between two others; all in the same milliseconds, in any
 * order.
 */
export function findLongestGap(times: readonly number[], from: number, to: number): number {
  const within = times.filter((time) => time >= from && time <= to).sort((a, b) => a - b)
  let [longest, previous] = [0, from]
  for (const time of [...within, to]) {
    longest = Math.max(longest, time - previous)
    previous = time
  }
  return longest
}
