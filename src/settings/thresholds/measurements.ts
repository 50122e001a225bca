/** Converts samples and table rows to the values that threshold rules compare. */

import { INTERFACE_COUNTERS, type InterfaceCounter } from '../../protocol/stats/counter-increases.ts'
import { findInterfaceIncrease, type MisreadDetector } from '../../protocol/stats/misread-counters.ts'
import { createLaneLister, LASER_QUANTITIES, MAX_DARK_LANE_VALUE } from '../../protocol/stats/optics-lanes.ts'
import {
  computeUtilizationPercent,
  type DiskSample,
  HARDWARE_COUNTERS,
  isSampleStale,
  type OpticsQuantity,
  type OpticsReading,
  type OpticsSample,
  SAMPLE_INTERVALS_MS,
  type Sample,
  type SampleData,
} from '../../protocol/stats/samples.ts'
import { formatVrfSuffix } from '../../tables/core/event-builder.ts'
import type { Row } from '../../tables/core/table.ts'
import { BGP_STATE_SHUT_DOWN } from '../../tables/routing/bgp.ts'
import type { ThresholdEvent } from './events.ts'

/** The values of one object, such as an interface, at one time. */
export interface Measurement {
  /** The name that a scope matches. It is empty for the host itself. */
  readonly name: string
  /** Another name that a scope can give in full: a disk's mount point. */
  readonly alias?: string
  /** Unique among the host's objects that have the same metrics. Messages show it. */
  readonly label: string
  /** By metric. A missing key means that the object has no such value, and undefined that it is unknown. */
  readonly values: Readonly<Record<string, number | undefined>>
  /** By metric: what the value measures, if not the quantity of its event. */
  readonly quantities?: Readonly<Record<string, string>>
  /** The state that the value of an event without a threshold stands for. */
  readonly state?: string
  readonly optics?: OpticsSample
}

/** All objects of one host in one feed. */
export interface HostMeasurements {
  readonly hostname: string
  /** In epoch milliseconds by the master's clock. */
  readonly time: number
  /** True if the values say nothing about the given time. */
  isStale(now: number): boolean
  readonly objects: readonly Measurement[]
}

export function measureResources(sample: SampleData['resources']): Measurement[] {
  return [
    { name: '', label: '', values: { cpu: sample.cpuPercent, memory: sample.memoryPercent } },
    ...sample.disks.map(measureDisk),
    ...sample.services.map(({ name, cpuPercent, memoryPercent }) => ({
      name,
      label: name,
      values: { serviceCpu: cpuPercent, serviceMemory: memoryPercent },
    })),
  ]
}

/** A filesystem is full when either its blocks or its inodes run out. */
function measureDisk(disk: DiskSample): Measurement {
  const { name, mountPoint, percent, inodePercent = 0, isReadOnly, hasFailed } = disk
  return {
    name,
    alias: mountPoint,
    label: name.endsWith(`:${mountPoint}`) ? name : `${name} (${mountPoint})`,
    values: {
      // An image is full by design. A full disk that turned read-only after errors has not recovered.
      disk: isReadOnly ? undefined : Math.max(percent, inodePercent),
      readOnly: hasFailed === undefined ? undefined : Number(hasFailed),
    },
    ...(inodePercent > percent && { quantities: { disk: 'inode utilization' } }),
    ...(hasFailed && { state: 'read-only' }),
  }
}

export const measureSensors = (sensors: SampleData['sensors']): Measurement[] =>
  sensors.map(({ name, quantity, value }) => ({ name, label: name, values: { [quantity]: value } }))

/**
 * Returns the seconds between two samples of counters, or undefined if they give no current rate: an average
 * over a gap hides a burst, and the short interval after an agent's restart exaggerates one.
 */
function getRateSeconds(kind: 'interfaces' | 'hardware', time: number, before: number | undefined) {
  if (before === undefined || isSampleStale(kind, before, time)) return undefined
  return time - before < SAMPLE_INTERVALS_MS[kind] / 3 ? undefined : (time - before) / 1000
}

/** Rounds, so that the jitter of the sample times does not lift a whole count over an equal threshold. */
const toPerMinute = (perSecond: number | undefined) => perSecond && Math.round(perSecond * 600) / 10

export function measureInterfaces(
  { time, data }: Sample<'interfaces'>,
  previous: Sample<'interfaces'> | undefined,
  misreads: MisreadDetector,
): Measurement[] {
  const seconds = getRateSeconds('interfaces', time, previous?.time)
  return Array.from(data, ([name, sample]) => {
    const found = seconds === undefined ? undefined : findInterfaceIncrease({ time, data }, previous, name)
    const isMisread = misreads.isMisread(name, INTERFACE_COUNTERS, previous?.data.get(name) ?? {}, sample)
    const increase = misreads.isSpike(name, found, seconds ?? 0, sample) || isMisread ? undefined : found
    const rate = (counter: InterfaceCounter) => increase && increase[counter] / seconds!
    // A link that went down has no speed, but its utilization is known.
    const toPercent = (bytes: number | undefined) =>
      bytes && computeUtilizationPercent(bytes, sample.speed_mbps)
    const values = {
      rx_bytes: rate('rx_bytes'),
      tx_bytes: rate('tx_bytes'),
      rx_utilization: toPercent(rate('rx_bytes')),
      tx_utilization: toPercent(rate('tx_bytes')),
      rx_multicast: rate('rx_multicast'),
      rx_errs: toPerMinute(rate('rx_errs')),
      tx_errs: toPerMinute(rate('tx_errs')),
      rx_drop: toPerMinute(rate('rx_drop')),
      tx_drop: toPerMinute(rate('tx_drop')),
      carrier_changes: sample.carrier_changes,
    }
    return { name, label: name, values }
  })
}

export function measureHardware(
  { time, data }: Sample<'hardware'>,
  previous: Sample<'hardware'> | undefined,
  misreads: MisreadDetector,
): Measurement[] {
  const seconds = getRateSeconds('hardware', time, previous?.time)
  return Array.from(data, ([name, sample]) => {
    const before = previous?.data.get(name) ?? {}
    const hasNoRate =
      misreads.isMisread(name, HARDWARE_COUNTERS, before, sample) ||
      HARDWARE_COUNTERS.some((counter) => (sample[counter] ?? Infinity) < (before[counter] ?? 0))
    const values: Record<string, number | undefined> = {}
    for (const counter of HARDWARE_COUNTERS) {
      const from = before[counter]
      const to = sample[counter]
      if (to === undefined) continue
      const rate =
        hasNoRate || from === undefined || seconds === undefined ? undefined : (to - from) / seconds
      values[counter] = counter.endsWith('_errors') ? toPerMinute(rate) : rate
    }
    return { name, label: name, values }
  })
}

/**
 * Takes the port's highest and lowest lane. Low light counts only while the link is up, because a spare port
 * is dark by design, and a link that fails has its own alert. A dark lane of a working link is unused.
 * @param links the rows of the link table, or none if they are unknown
 */
export function measureOptics(ports: SampleData['optics'], links: readonly Row[]): Measurement[] {
  const linksByName = new Map(links.map((row) => [row.interface, row]))
  const listLanes = createLaneLister(ports)
  return Array.from(ports, ([name, optics]) => {
    const link = linksByName.get(name)
    const values: Record<string, number | undefined> = {}
    for (const quantity of Object.keys(optics) as OpticsQuantity[]) {
      const lanes = listLanes(name, quantity).map(({ value }) => value)
      if (lanes.length === 0) continue
      values[`${quantity}:upper`] = Math.max(...lanes)
      if (!LASER_QUANTITIES.includes(quantity)) values[`${quantity}:lower`] = Math.min(...lanes)
      else if (link?.adminState !== 'down') {
        const lit = link?.state === 'up' ? lanes.filter((value) => value > MAX_DARK_LANE_VALUE) : []
        values[`${quantity}:lower`] = lit.length > 0 ? Math.min(...lit) : undefined
      }
    }
    return { name, label: name, values, optics }
  })
}

/** Returns undefined if the module has no such limit, or if its limits were never programmed. */
export function findVendorLimit({ optics }: Measurement, event: ThresholdEvent): number | undefined {
  const reading: OpticsReading | undefined = optics?.[event.metric.split(':')[0] as OpticsQuantity]
  if (!reading || !event.vendorLimit) return undefined
  const {
    highAlarm = Infinity,
    lowAlarm = -Infinity,
    highWarning = Infinity,
    lowWarning = -Infinity,
  } = reading
  const isProgrammed = event.vendorLimit.endsWith('Alarm') ? highAlarm > lowAlarm : highWarning > lowWarning
  return isProgrammed ? reading[event.vendorLimit] : undefined
}

export const measureSensorStates = (rows: readonly Row[]): Measurement[] =>
  rows.map(({ type, name, state }) => ({
    name: String(name),
    label: `${type} ${name}`,
    values: { fault: state === 'ok' ? 0 : 1 },
    state: String(state),
  }))

const formatSessionLabel = ({ peerName, vrf }: Row) => `${peerName}${formatVrfSuffix(String(vrf))}`

/** Sums all address families. A failed session has its own alert, and no count. */
export function measureBgpPrefixes(sessions: readonly Row[], counts: readonly Row[]): Measurement[] {
  const countsByLabel = new Map(counts.map((row) => [formatSessionLabel(row), row.prefixes]))
  return sessions
    .filter(({ state }) => state !== BGP_STATE_SHUT_DOWN)
    .map((session) => {
      const label = formatSessionLabel(session)
      const families = session.state === 'established' ? countsByLabel.get(label) : undefined
      const total = Array.isArray(families)
        ? families.reduce((sum: number, family: string) => sum + Number(family.split(': ')[1]), 0)
        : undefined
      const prefixes = Number.isFinite(total) ? total : undefined
      return { name: String(session.peerName), label, values: { prefixes } }
    })
}

export const measureBgpDrops = (details: readonly Row[]): Measurement[] =>
  details.map((row) => ({
    name: String(row.peerName),
    label: formatSessionLabel(row),
    values: { drops: typeof row.timesDropped === 'number' ? row.timesDropped : undefined },
  }))
