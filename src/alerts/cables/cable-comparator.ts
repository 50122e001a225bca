import { type PortCounts, TICK_MS } from '../../protocol/stats/packet-counts.ts'
import { DirectionEstimator } from './direction-estimator.ts'
import type { Interval } from './interval-history.ts'

/** One end of a cable at a tick. See `PacketReading`. */
export interface EndReading {
  readonly counts: PortCounts | null
  readonly errorMs: number
}

/** The rate at the instant of a reading can exceed that of its interval. */
const BURST_FACTOR = 2

/** Compares the counters of the two ends of one cable, `a` and `b`. */
export class CableComparator {
  readonly fromA = new DirectionEstimator()
  readonly fromB = new DirectionEstimator()
  lastTick = 0
  private lastErrorMs = 0

  compare(tick: number, a: EndReading, b: EndReading): void {
    const { fromA, fromB } = this
    const errorMs = a.errorMs + b.errorMs
    const bothErrorsMs = errorMs + this.lastErrorMs
    if (tick !== this.lastTick + 1 || !a.counts || !b.counts) {
      fromA.interrupt()
      fromB.interrupt()
    }
    this.lastTick = tick
    this.lastErrorMs = errorMs
    if (!a.counts || !b.counts || (isIdle(a.counts) && isIdle(b.counts))) return
    fromA.record(toInterval(a.counts, b.counts, bothErrorsMs))
    fromB.record(toInterval(b.counts, a.counts, bothErrorsMs))
    fromA.evaluate(fromB)
    fromB.evaluate(fromA)
  }
}

const isIdle = ([txPackets, , , rxPackets]: PortCounts): boolean => txPackets + rxPackets === 0

function toInterval(sender: PortCounts, receiver: PortCounts, errorMs: number): Interval {
  const [sent, sentBytes, txDrops, , , , senderLagMs] = sender
  const [, , , received, receivedBytes, rxDrops, receiverLagMs] = receiver
  const missing = sent - received
  const uncertainMs = BURST_FACTOR * errorMs + senderLagMs + receiverLagMs
  return {
    sent,
    sentBytes,
    missing,
    missingBytes: sentBytes - receivedBytes,
    // Drivers differ in whether a dropped packet also counts as sent or received.
    lost: missing - Math.min(Math.max(0, missing), txDrops + rxDrops),
    slack: (Math.max(sent, received) * uncertainMs) / TICK_MS,
  }
}
