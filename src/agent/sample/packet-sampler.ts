import { type PacketReading, READINGS_PER_SAMPLE, TICK_MS } from '../../protocol/stats/packet-counts.ts'
import type { PassiveLossSource, SampleSink } from '../pipeline-interfaces.ts'
import type { MasterClock } from './master-clock.ts'
import { PortMeter } from './port-meter.ts'

/** Below this many packets per port and tick, a small loss takes minutes to show, and so is in no hurry. */
const BUSY_PACKETS = 100
const TICKS_PER_QUIET_SAMPLE = READINGS_PER_SAMPLE - 1
const LAG_TEST_GAP_MS = 100
const TICKS_PER_LAG_TEST = 6

/** Reads the ports' counters at the instants at which all other nodes do (alerts/cables/README.md). */
export class PacketSampler implements PassiveLossSource {
  private readonly clock: MasterClock
  private readonly sink: SampleSink
  private readonly meter: PortMeter
  private readings: readonly PacketReading[] = []
  private lastTick = 0
  private unsentCount = 0
  private timer: NodeJS.Timeout | undefined

  constructor(sink: SampleSink, clock: MasterClock, meter = new PortMeter()) {
    this.clock = clock
    this.sink = sink
    this.meter = meter
  }

  turnOn(): void {
    if (!this.timer) this.schedule()
  }

  /** The servers withdraw their verdicts once the readings cease. */
  turnOff(): void {
    clearTimeout(this.timer)
    this.timer = undefined
    this.readings = []
  }

  /** Nothing needs repeating, because the next sample replaces the last. */
  readAll(): void {}

  stop(): void {
    this.turnOff()
  }

  private schedule(): void {
    const now = this.readClock()
    const next = Math.floor(now / TICK_MS) + 1
    // A timer can fire a little early.
    const tick = next === this.lastTick ? next + 1 : next
    this.timer = setTimeout(() => this.sample(tick), tick * TICK_MS - now)
  }

  private readClock(): number {
    return Date.now() + this.clock.offsetMs
  }

  private sample(tick: number): void {
    const earlyMs = tick * TICK_MS - this.readClock()
    const lines = this.meter.readLines()
    const lateMs = this.readClock() - tick * TICK_MS
    const ports = this.meter.measure(lines)
    const errorMs = Math.min(TICK_MS, Math.ceil(Math.max(earlyMs, lateMs) + this.clock.errorMs))
    // After a missed tick, the increases cover another time than those of the other nodes.
    const isContinuous = tick === this.lastTick + 1 && errorMs < TICK_MS / 2
    const unknown = () => Object.fromEntries(this.meter.listPorts().map((name) => [name, null]))
    const reading = { tick, errorMs, ports: isContinuous ? ports : unknown() }
    this.readings = [...this.readings, reading].slice(-READINGS_PER_SAMPLE)
    this.lastTick = tick
    this.unsentCount++
    if (this.unsentCount >= TICKS_PER_QUIET_SAMPLE || this.readings.some(isBusy)) {
      this.unsentCount = 0
      this.sink.put('packets', { readings: this.readings })
    }
    if (tick % TICKS_PER_LAG_TEST === 0 && this.meter.needsLagTest(ports)) this.testLag([lines])
    else this.schedule()
  }

  private testLag(reads: readonly ReadonlyMap<string, string>[]): void {
    if (reads.length < 3) {
      this.timer = setTimeout(() => this.testLag([...reads, this.meter.readLines()]), LAG_TEST_GAP_MS)
      return
    }
    // A process that was held up may have seen two periodic updates.
    if (this.readClock() - this.lastTick * TICK_MS < 3 * LAG_TEST_GAP_MS) this.meter.testLag(reads)
    this.schedule()
  }
}

const isBusy = ({ ports }: PacketReading): boolean =>
  Object.values(ports).some((counts) => counts && counts[0] + counts[3] >= BUSY_PACKETS)
