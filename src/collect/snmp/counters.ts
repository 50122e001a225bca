/** The speed and the counters of ports, from IF-MIB and EtherLike-MIB. */

import type { HardwareSample } from '../../protocol/stats/samples.ts'
import { isKnownSpeed } from '../../tables/link/port.ts'
import type { PortCounters } from '../driver.ts'
import { IF_ENTRY, IF_X_ENTRY, type InterfaceDirectory } from './interfaces.ts'
import { type Columns, createEmptyColumns, defineColumns, MIB_2, type MibReader } from './mib-reader.ts'
import type { SnmpColumn } from './reader.ts'
import { type MaybeValue, toInteger, toUnsigned } from './values.ts'

const HIGH_SPEED_COLUMNS = defineColumns(IF_X_ENTRY, { megabits: 15 })
const SPEED_COLUMNS = defineColumns(IF_ENTRY, { bits: 5 })

const COUNTER_COLUMNS = {
  ...defineColumns(IF_X_ENTRY, { inOctets: 6, inUnicast: 7, inMulticast: 8, inBroadcast: 9 }),
  ...defineColumns(IF_X_ENTRY, { outOctets: 10, outUnicast: 11, outMulticast: 12, outBroadcast: 13 }),
  ...defineColumns(IF_ENTRY, { inDiscards: 13, inErrors: 14, outDiscards: 19, outErrors: 20 }),
}
const NARROW_COUNTER_COLUMNS = defineColumns(IF_ENTRY, {
  ...{ inOctets: 10, inUnicast: 11, inOther: 12 },
  ...{ outOctets: 16, outUnicast: 17, outOther: 18 },
})
const HARDWARE_COLUMNS = {
  ...defineColumns(IF_X_ENTRY, { rx_broadcast: 9, tx_multicast: 12, tx_broadcast: 13 }),
  ...defineColumns(`${MIB_2}.10.7.2.1`, { rx_alignment_errors: 2, rx_crc_errors: 3 }),
}

/** ifSpeed stops here. */
const MAX_IF_SPEED = 2 ** 32 - 1
/** Above this, a 32-bit octet counter can pass half its range between two polls, so its rate is a guess. */
const MAX_NARROW_MBPS = 1000
/** An ifHighSpeed this large is in bit/s by mistake. */
const MIN_MISTAKEN_MBPS = 10_000_000

/** In Mbit/s, by ifIndex. Unknown speeds are absent, and one above the limit of ifSpeed is infinite. */
export type PortSpeeds = ReadonlyMap<string, number>

export async function readSpeeds(mib: MibReader): Promise<PortSpeeds> {
  const { megabits } = await mib.walk(HIGH_SPEED_COLUMNS)
  const isHigh = megabits.size > 0
  const speeds = new Map<string, number>()
  for (const [index, value] of isHigh ? megabits : (await mib.walk(SPEED_COLUMNS)).bits) {
    const number = toUnsigned(value) ?? 0
    const speed = isHigh && number < MIN_MISTAKEN_MBPS ? number : number / 1e6
    if (number === MAX_IF_SPEED) speeds.set(index, Number.POSITIVE_INFINITY)
    else if (isKnownSpeed(speed)) speeds.set(index, speed)
  }
  return speeds
}

/** @param isUp returns by ifIndex whether the port has a link, without which it has no speed */
export async function readCounters(
  mib: MibReader,
  directory: InterfaceDirectory,
  speeds: PortSpeeds,
  isUp: (index: string) => boolean,
): Promise<Map<string, PortCounters>> {
  const ports = [...directory.byIndex.values()].filter(({ hasCounters }) => hasCounters)
  const wide = await mib.walk(COUNTER_COLUMNS)
  const isWide = ports.every(({ index }) => wide.inOctets.has(index) && wide.inUnicast.has(index))
  const narrow = isWide ? createEmptyColumns(NARROW_COUNTER_COLUMNS) : await mib.walk(NARROW_COUNTER_COLUMNS)
  const counters = new Map<string, PortCounters>()
  for (const { index, name } of ports) {
    const speed = speeds.get(index) ?? Number.NaN
    if (!wide.inOctets.has(index) && speed > MAX_NARROW_MBPS) continue
    const values = parseCounters(index, wide, narrow)
    if (values)
      counters.set(name, Number.isFinite(speed) && isUp(index) ? { ...values, speed_mbps: speed } : values)
  }
  return counters
}

/** Returns undefined if a value is malformed, because 0 in its place would look like a reset. */
function parseCounters(
  index: string,
  wide: Columns<typeof COUNTER_COLUMNS>,
  narrow: Columns<typeof NARROW_COUNTER_COLUMNS>,
): PortCounters | undefined {
  const read = (column: SnmpColumn) => toCount(column.get(index) ?? 0)
  const octets = wide.inOctets.has(index) ? wide : narrow
  if (!octets.inOctets.has(index) || !octets.outOctets.has(index)) return undefined
  const hasWidePackets = wide.inUnicast.has(index)
  const counters = {
    rx_bytes: read(octets.inOctets),
    // The sum of two 32-bit counters must wrap like one.
    rx_packets: hasWidePackets
      ? read(wide.inUnicast) + read(wide.inMulticast) + read(wide.inBroadcast)
      : (read(narrow.inUnicast) + read(narrow.inOther)) % 2 ** 32,
    rx_errs: read(wide.inErrors),
    rx_drop: read(wide.inDiscards),
    rx_multicast: read(wide.inMulticast),
    tx_bytes: read(octets.outOctets),
    tx_packets: hasWidePackets
      ? read(wide.outUnicast) + read(wide.outMulticast) + read(wide.outBroadcast)
      : (read(narrow.outUnicast) + read(narrow.outOther)) % 2 ** 32,
    tx_errs: read(wide.outErrors),
    tx_drop: read(wide.outDiscards),
  }
  return Object.values(counters).some(Number.isNaN) ? undefined : counters
}

/** Returns NaN for a value of the wrong type. The store rounds counts above 2^53 too. */
function toCount(value: MaybeValue): number {
  if (typeof value === 'bigint') return Number(value)
  return toUnsigned(value) ?? Number.NaN
}

export async function readHardwareCounters(
  mib: MibReader,
  directory: InterfaceDirectory,
): Promise<Map<string, HardwareSample>> {
  const columns = Object.entries(await mib.walkOptional(HARDWARE_COLUMNS))
  const samples = new Map<string, HardwareSample>()
  for (const { index, name, hasCounters } of directory.byIndex.values()) {
    const counts = columns.map(([counter, column]) => [counter, toInteger(column.get(index)) ?? -1] as const)
    const known = counts.filter(([, count]) => count >= 0)
    if (hasCounters && known.length > 0) samples.set(name, Object.fromEntries(known))
  }
  return samples
}
