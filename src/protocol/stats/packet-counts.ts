/** The sample `packets`: what each port has sent and received, between instants that all nodes share. */

import { isJsonObject } from '../../base/text/parse/json.ts'

/** Tick n is n times this long after the epoch, by the master's clock. */
export const TICK_MS = 5000
/** A sample repeats the latest readings, because the store keeps only the latest sample. */
export const READINGS_PER_SAMPLE = 4

/** The increase of a port's counters since the previous tick. */
export type PortCounts = readonly [
  txPackets: number,
  txBytes: number,
  txDrops: number,
  rxPackets: number,
  rxBytes: number,
  rxDrops: number,
  /** How old the counters may be, if the driver updates them only periodically. */
  lagMs: number,
]

export const IDLE_PORT: PortCounts = [0, 0, 0, 0, 0, 0, 0]

export interface PacketReading {
  readonly tick: number
  /** How far from the tick the counters may have been read. */
  readonly errorMs: number
  /** Lacks idle ports. Null if the port is new, its counters were reset, or its carrier changed. */
  readonly ports: Readonly<Record<string, PortCounts | null>>
}

export interface PacketSample {
  /** Oldest first. */
  readonly readings: readonly PacketReading[]
}

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) >= 0

/** Parses an untrusted list. Malformed counts become null, because a missing port would count as idle. */
export function parsePacketReadings(readings: unknown): PacketReading[] {
  return (Array.isArray(readings) ? readings.slice(-READINGS_PER_SAMPLE) : []).flatMap((reading) => {
    if (!isJsonObject(reading)) return []
    const { tick, errorMs, ports } = reading
    if (!isCount(tick) || !isCount(errorMs) || !isJsonObject(ports)) return []
    const parsed: Record<string, PortCounts | null> = Object.create(null)
    for (const [name, counts] of Object.entries(ports)) parsed[name] = isPortCounts(counts) ? counts : null
    return { tick, errorMs, ports: parsed }
  })
}

/** A later release may append further counts. */
const isPortCounts = (counts: unknown): counts is PortCounts =>
  Array.isArray(counts) && counts.length >= IDLE_PORT.length && counts.every(isCount)
