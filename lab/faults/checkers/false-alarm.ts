import { isAboutWrites, type ReceivedEvent } from '../testbed/receiver.ts'
import { PROMISE_MS } from './tally.ts'

/** netq reports an outage of 8 s. The agents may see less of it, as their last batches were on the way. */
const MIN_OUTAGE_MS = 5000

/**
 * Requires that no page says that writes have stopped, unless they have.
 * @param since monotonic time; pages that were raised before it belong to another fault
 * @param measureWriteGap returns the longest time without an acknowledgment in a period
 * @param epochOffsetMs the time since the epoch, minus the monotonic time
 */
export function findFalseAlarm(
  events: readonly ReceivedEvent[],
  since: number,
  measureWriteGap: (from: number, to: number) => number,
  epochOffsetMs: number,
): string | undefined {
  for (const event of events.filter((one) => isAboutWrites(one) && !one.recovers)) {
    const raisedTime = Date.parse(event.time) - epochOffsetMs
    // A page from the future was raised under a wrong clock.
    if (raisedTime < since || raisedTime > event.requestTime + 1000) continue
    const gapMs = measureWriteGap(raisedTime - PROMISE_MS, raisedTime)
    if (gapMs < MIN_OUTAGE_MS)
      return `"${event.message}" was raised at ${event.time}, but the longest write gap was ${gapMs} ms`
  }
  return undefined
}
