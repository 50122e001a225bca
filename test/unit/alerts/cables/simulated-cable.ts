import { CableComparator } from '../../../../src/alerts/cables/cable-comparator.ts'
import { type PortCounts, TICK_MS } from '../../../../src/protocol/stats/packet-counts.ts'

const SLOT_MS = 10
const SLOTS_PER_TICK = TICK_MS / SLOT_MS
const HEADER_BYTES = 66

export interface Traffic {
  /** Packets per second from a to b. Half as many acknowledgments return. */
  readonly rate: number
  readonly bytes?: number
  readonly loss?: number
  readonly reverseLoss?: number
  /** The share of the time in which all packets are sent. */
  readonly duty?: number
  /** The packets that b counts for each that arrives: below 1 with coalescing, above with segmentation. */
  readonly offload?: number
  /** The share that a counts both as sent and as dropped. */
  readonly queueDrops?: number
  /** The share that a exchanges with a third device. */
  readonly diverted?: number
}

interface Sampling {
  readonly seed?: number
  /** How much earlier than a the end b may read, of which it reports `errorMs`. */
  readonly jitterMs?: number
  readonly offsetMs?: number
  readonly errorMs?: number
  /** The period in which b's driver updates its counters. */
  readonly updateMs?: number
  /** What a counts of each packet, and b does not. */
  readonly overheadBytes?: number
}

/** Moves packets over a cable in slots of 10 ms, and samples the counters of both ends. */
export class SimulatedCable {
  readonly comparator = new CableComparator()
  /** The states that the direction from a to b has had. */
  readonly states = new Set<string>()
  private readonly sampling: Sampling
  private seed: number
  private tick = 0
  private readonly a = [0, 0, 0, 0, 0, 0]
  private readonly b = [0, 0, 0, 0, 0, 0]
  private lastA = [...this.a]
  private lastB = [...this.b]

  constructor(sampling: Sampling = {}) {
    this.sampling = sampling
    this.seed = sampling.seed ?? 1
  }

  get verdict() {
    return this.comparator.fromA.verdict
  }

  run(seconds: number, traffic: Traffic): this {
    for (let ms = 0; ms < 1000 * seconds; ms += TICK_MS) this.step(traffic)
    return this
  }

  /** Returns the seconds until the state is reached, or Infinity after 10 minutes. */
  runUntil(state: string, traffic: Traffic): number {
    for (let ms = TICK_MS; ms <= 600_000; ms += TICK_MS) {
      this.step(traffic)
      if (this.verdict.state === state) return ms / 1000
    }
    return Infinity
  }

  /** @param isFlap true if the ends report a change of the carrier */
  step(traffic: Traffic, isFlap = false): void {
    const { jitterMs = 0, offsetMs = 0, errorMs = 2, updateMs } = this.sampling
    this.tick++
    const ageMs = updateMs ? (this.tick * TICK_MS) % updateMs : offsetMs + jitterMs * this.random()
    const slotsBeforeRead = SLOTS_PER_TICK - Math.round(ageMs / SLOT_MS)
    for (let slot = 0; slot < slotsBeforeRead; slot++) this.send(traffic)
    const b = [...this.b]
    for (let slot = slotsBeforeRead; slot < SLOTS_PER_TICK; slot++) this.send(traffic)
    const toCounts = (now: number[], last: number[], lagMs: number) =>
      isFlap ? null : ([...now.map((count, i) => count - last[i]!), lagMs] as unknown as PortCounts)
    this.comparator.compare(
      this.tick,
      { counts: toCounts(this.a, this.lastA, 0), errorMs: 2 },
      { counts: toCounts(b, this.lastB, updateMs ? 2000 : 0), errorMs },
    )
    this.lastA = [...this.a]
    this.lastB = b
    this.states.add(this.verdict.state)
  }

  private send({ rate, bytes = 1500, duty = 1, offload = 1, ...shares }: Traffic): void {
    if (this.random() >= duty) return
    const { overheadBytes = 0 } = this.sampling
    const sent = this.round((rate * SLOT_MS) / 1000 / duty)
    const dropped = this.round(sent * (shares.queueDrops ?? 0))
    const diverted = this.round(sent * (shares.diverted ?? 0))
    const arrived = sent - dropped - diverted - this.round(sent * (shares.loss ?? 0))
    const counted = this.round(arrived * offload)
    const acks = this.round((sent - diverted) / 2)
    const acksAtA = acks - this.round(acks * (shares.reverseLoss ?? 0)) + this.round(diverted / 2)
    const add = (counters: number[], increases: number[]) => {
      for (const [i, increase] of increases.entries()) counters[i]! += increase
    }
    add(this.a, [sent, sent * (bytes + overheadBytes), dropped, acksAtA, acksAtA * HEADER_BYTES, 0])
    add(this.b, [
      acks,
      acks * HEADER_BYTES,
      0,
      counted,
      arrived * bytes + (counted - arrived) * HEADER_BYTES,
      0,
    ])
  }

  private round(value: number): number {
    return Math.floor(value + this.random())
  }

  private random(): number {
    this.seed = (Math.imul(this.seed, 1664525) + 1013904223) >>> 0
    return this.seed / 2 ** 32
  }
}
