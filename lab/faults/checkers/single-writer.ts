import type { Acknowledgement } from '../../verify/agent-journal.ts'
import { findLongestGap as longestGapOf } from '../../verify/write-gap.ts'

/**
 * Lower bound for the master role to move away and back: a switchover takes about 100 ms each way, plus the
 * operator's commands.
 */
const MIN_ROUND_TRIP_SWITCHOVER_MS = 400

/**
 * Detects split brain: returns a message each time two servers accepted writes concurrently.
 *
 * Each acknowledgment is an interval, from the creation of the batch to its receipt by the agent. The
 * sequence A, B, A in disjoint intervals, faster than two switchovers, is possible only if both servers acted
 * as master. With agents on both sides, acknowledgments then alternate every few milliseconds. An overlap
 * shorter than that is not detected here, but the log shows what it lost or duplicated.
 */
export function findConcurrentWriters(acknowledgements: readonly Acknowledgement[]): string[] {
  const sorted = [...acknowledgements].sort((a, b) => a.to - b.to)
  const violations: string[] = []
  for (let i = 0; i < sorted.length; i++) {
    const first = sorted[i]!
    let between: Acknowledgement | undefined
    for (let j = i + 1; j < sorted.length && sorted[j]!.to - first.to < MIN_ROUND_TRIP_SWITCHOVER_MS; j++) {
      const next = sorted[j]!
      if (!between && next.ip !== first.ip && next.from > first.to) between = next
      if (between && next.ip === first.ip && next.from > between.to) {
        violations.push(
          `${first.ip} and ${between.ip} both acknowledged within ${Math.round(next.to - first.to)} ms, at ${Math.round(first.to)}`,
        )
        i = j
        break
      }
    }
  }
  return violations
}

/** Returns the longest time without an acknowledgment between two monotonic timestamps, in milliseconds. */
export function findLongestAckGap(
  acknowledgements: readonly Acknowledgement[],
  from: number,
  to: number,
): number {
  const times = acknowledgements.map((one) => one.to)
  return Math.round(longestGapOf(times, from, to))
}
