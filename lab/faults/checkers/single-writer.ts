import type { Acknowledgement } from '../../verify/agent-journal.ts'
import { findLongestGap as longestGapOf } from '../../verify/write-gap.ts'

/**
 * The shortest time in which the role of master can go to another server and come back, in milliseconds: a
 * hand-over takes about 100 each way, and nobody can type two commands as fast.
 */
const MIN_ROUND_TRIP_SWITCHOVER_MS = 400

/**
 * Whether two servers took writes at the same time, a sentence each time.
 *
 * What is known of an acknowledgement is a span: the server gave it after the batch was made and before the
 * agent had it. A server A, then B, then A again, each span wholly before the next one, within less time than
 * the role needs to go and come back, is only possible if both thought they were the master. While two do,
 * and the agents are divided between them, acknowledgements alternate every few milliseconds: such a time
 * does not go unseen. One that is shorter than the distance of two acknowledgements cannot be seen in this
 * way; what it loses or doubles, the log shows.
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

/** The longest time, in ms, without any acknowledgement between two moments (monotonic milliseconds). */
export function findLongestAckGap(
  acknowledgements: readonly Acknowledgement[],
  from: number,
  to: number,
): number {
  const times = acknowledgements.map((one) => one.to)
  return Math.round(longestGapOf(times, from, to))
}
