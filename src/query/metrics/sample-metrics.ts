import { INTERFACE_COUNTERS, type InterfaceCounter } from '../../protocol/stats/counter-increases.ts'
import { createLaneLister, isBlankModule } from '../../protocol/stats/optics-lanes.ts'
import {
  type DiskSample,
  HARDWARE_COUNTERS,
  type HardwareCounter,
  type HardwareSample,
  type InterfaceSample,
  OPTICS_UNITS,
  type OpticsQuantity,
  type OpticsSample,
  type ResourceSample,
  type SampleData,
  type SampleKind,
  type SensorSample,
  type ServiceSample,
} from '../../protocol/stats/samples.ts'
import type { Exposition } from './exposition.ts'
import { type Collector, defineCounter, defineGauge, divide, type MetricSet } from './metric-set.ts'

/** A measurement of one object of a host. */
interface Measured<T> {
  readonly hostname: string
  readonly name: string
  readonly value: T
}

const hostname = (item: { readonly hostname: string }) => item.hostname
const name = (item: Measured<unknown>) => item.name

export interface SampleStatus {
  readonly hostname: string
  readonly kind: SampleKind
  readonly time: number
  readonly isStale: boolean
}

export const sampleStatusMetrics: MetricSet<SampleStatus> = {
  labels: { hostname, kind: ({ kind }) => kind },
  metrics: [
    defineGauge(
      'sample_stale',
      'Whether two samples of this kind in a row are overdue. Their metrics are then omitted.',
      ({ isStale }) => isStale,
    ),
    defineGauge(
      'sample_timestamp_seconds',
      'Time at which the latest sample was taken.',
      ({ time }) => time / 1000,
    ),
  ],
}

/** The name of each counter's metric, and what it counts. */
const COUNTER_METRICS: Readonly<Record<InterfaceCounter | HardwareCounter, readonly [string, string]>> = {
  rx_bytes: ['receive_bytes', 'bytes received'],
  rx_packets: ['receive_packets', 'packets received'],
  rx_errs: ['receive_errors', 'receive errors'],
  rx_drop: ['receive_drops', 'received packets that were dropped'],
  rx_frame: ['receive_frame_errors', 'framing errors'],
  rx_multicast: ['receive_multicast_packets', 'multicast packets received'],
  tx_bytes: ['transmit_bytes', 'bytes sent'],
  tx_packets: ['transmit_packets', 'packets sent'],
  tx_errs: ['transmit_errors', 'transmit errors'],
  tx_drop: ['transmit_drops', 'outgoing packets that were dropped'],
  tx_colls: ['transmit_collisions', 'collisions'],
  tx_carrier: ['transmit_carrier_errors', 'carrier errors while sending'],
  rx_broadcast: ['receive_broadcast_packets', 'broadcast packets received'],
  tx_broadcast: ['transmit_broadcast_packets', 'broadcast packets sent'],
  tx_multicast: ['transmit_multicast_packets', 'multicast packets sent'],
  rx_crc_errors: ['receive_crc_errors', 'frames received with a wrong CRC'],
  rx_oversize_errors: ['receive_oversize_errors', 'oversized frames received'],
  rx_undersize_errors: ['receive_undersize_errors', 'undersized frames received'],
  rx_alignment_errors: ['receive_alignment_errors', 'misaligned frames received'],
  rx_jabber_errors: ['receive_jabber_errors', 'jabber frames received'],
  rx_symbol_errors: ['receive_symbol_errors', 'symbol errors'],
}

function defineInterfaceCounter<Counter extends keyof typeof COUNTER_METRICS>(counter: Counter) {
  const [metric, noun] = COUNTER_METRICS[counter]
  return defineCounter(
    `interface_${metric}_total`,
    `Total number of ${noun}.`,
    ({ value }: Measured<Partial<Record<Counter, number>>>) => value[counter],
  )
}

/** Collisions need half duplex, and the others break down the totals of errors and packets. */
const DETAIL_COUNTERS: readonly InterfaceCounter[] = ['rx_frame', 'rx_multicast', 'tx_colls', 'tx_carrier']

const counterMetrics: MetricSet<Measured<InterfaceSample>> = {
  labels: { hostname, interface: name },
  metrics: [
    ...INTERFACE_COUNTERS.filter((counter) => !DETAIL_COUNTERS.includes(counter)).map(defineInterfaceCounter),
    defineCounter(
      'interface_carrier_changes_total',
      'Total number of times that the carrier went up or down.',
      ({ value }) => value.carrier_changes,
    ),
    defineGauge(
      'interface_speed_bytes_per_second',
      'Speed of the link.',
      ({ value }) => value.speed_mbps && value.speed_mbps * 125_000,
    ),
  ],
}

const detailMetrics: MetricSet<Measured<InterfaceSample>> = {
  labels: { hostname, interface: name },
  metrics: DETAIL_COUNTERS.map(defineInterfaceCounter),
}

const hardwareMetrics: MetricSet<Measured<HardwareSample>> = {
  labels: { hostname, interface: name },
  metrics: HARDWARE_COUNTERS.map(defineInterfaceCounter),
}

const resourceMetrics: MetricSet<{ readonly hostname: string; readonly value: ResourceSample }> = {
  labels: { hostname },
  metrics: [
    defineGauge('host_cpu_usage_ratio', 'Busy share of all cores since the previous sample.', ({ value }) =>
      divide(value.cpuPercent, 100),
    ),
    defineGauge('host_memory_size_bytes', 'Memory of the host.', ({ value }) => value.memoryTotalBytes),
    defineGauge(
      'host_memory_used_bytes',
      'Memory in use, without huge pages and caches that shrink on demand.',
      ({ value }) => value.memoryUsedBytes,
    ),
    defineGauge(
      'host_memory_usage_ratio',
      'Used share of the memory outside the pool of huge pages.',
      ({ value }) => divide(value.memoryPercent, 100),
    ),
  ],
}

const diskMetrics: MetricSet<Measured<DiskSample>> = {
  labels: { hostname, device: name, mountpoint: ({ value }) => value.mountPoint },
  metrics: [
    defineGauge('disk_size_bytes', 'Size of the file system.', ({ value }) => value.totalBytes),
    defineGauge('disk_used_bytes', 'Used space of the file system.', ({ value }) => value.usedBytes),
    defineGauge(
      'disk_usage_ratio',
      'Used share of the space that unprivileged users can fill, as in df.',
      ({ value }) => value.percent / 100,
    ),
    defineGauge(
      'disk_inode_usage_ratio',
      'Used share of the inodes, if their number is fixed.',
      ({ value }) => divide(value.inodePercent, 100),
    ),
    defineGauge(
      'disk_read_only',
      'Whether the file system is read-only, for any reason.',
      ({ value }) => value.isReadOnly === true,
    ),
    defineGauge(
      'disk_failed',
      'Whether the file system is read-only but should be writable.',
      ({ value }) => value.hasFailed,
    ),
  ],
}

const serviceMetrics: MetricSet<Measured<ServiceSample>> = {
  labels: { hostname, service: name },
  metrics: [
    defineGauge('service_cpu_usage_ratio', 'CPU usage of the service, where 1 is one core.', ({ value }) =>
      divide(value.cpuPercent, 100),
    ),
    defineGauge('service_memory_bytes', 'Memory used by the service.', ({ value }) => value.memoryBytes),
  ],
}

const defineSensorGauge = (quantity: SensorSample['quantity'], unit: string, help: string) =>
  defineGauge(`sensor_${quantity}_${unit}`, help, ({ value }: Measured<readonly SensorSample[]>) => {
    return value.find((sample) => sample.quantity === quantity)?.value
  })

const sensorMetrics: MetricSet<Measured<readonly SensorSample[]>> = {
  labels: { hostname, sensor: name },
  metrics: [
    defineSensorGauge('temperature', 'celsius', 'Reading of a temperature sensor.'),
    defineSensorGauge('fan', 'rpm', 'Speed of a fan in revolutions per minute.'),
    defineSensorGauge('power', 'watts', 'Reading of a power sensor.'),
    defineSensorGauge('voltage', 'volts', 'Reading of a voltage sensor.'),
  ],
}

/** The metric of each quantity: its name, its base unit, the divisor to that unit, and its subject. */
const OPTICS_METRICS: Readonly<Record<OpticsQuantity, readonly [string, string, number, string]>> = {
  rxPower: ['receive_power', 'watts', 1000, 'received optical power'],
  txPower: ['transmit_power', 'watts', 1000, 'laser output power'],
  biasCurrent: ['bias_current', 'amperes', 1000, 'laser bias current'],
  temperature: ['temperature', 'celsius', 1, 'module temperature'],
  voltage: ['voltage', 'volts', 1, 'module supply voltage'],
}
const OPTICS_QUANTITIES = Object.keys(OPTICS_UNITS) as OpticsQuantity[]
const OPTICS_LIMITS = {
  high_alarm: 'highAlarm',
  high_warning: 'highWarning',
  low_warning: 'lowWarning',
  low_alarm: 'lowAlarm',
} as const

type OpticsPort = Measured<OpticsSample>

const opticsMetrics: MetricSet<
  Measured<Partial<Record<OpticsQuantity, number>>> & { readonly lane: number }
> = {
  labels: { hostname, interface: name, lane: ({ lane }) => lane + 1 },
  metrics: OPTICS_QUANTITIES.map((quantity) => {
    const [metric, unit, divisor, subject] = OPTICS_METRICS[quantity]
    return defineGauge(`optics_${metric}_${unit}`, `The ${subject}.`, ({ value }) =>
      divide(value[quantity], divisor),
    )
  }),
}

const opticsLimitMetrics: MetricSet<OpticsPort & { readonly limit: keyof typeof OPTICS_LIMITS }> = {
  labels: { hostname, interface: name, threshold: ({ limit }) => limit },
  metrics: OPTICS_QUANTITIES.map((quantity) => {
    const [metric, unit, divisor, subject] = OPTICS_METRICS[quantity]
    const help = `The threshold that the vendor has set for the ${subject}.`
    return defineGauge(`optics_${metric}_threshold_${unit}`, help, ({ value, limit }) =>
      divide(value[quantity]?.[OPTICS_LIMITS[limit]], divisor),
    )
  }),
}

/** One host's sample, on its way into a scrape. */
interface SampleTarget {
  readonly exposition: Exposition
  readonly hostname: string
  /** False for an interface that was deleted after the sample. */
  hasInterface(name: string): boolean
}

export interface SampleSource<Kind extends SampleKind> {
  readonly kind: Kind
  readonly collector: Collector
  readonly sets: readonly MetricSet<never>[]
  readonly isPerInterface?: true
  add(data: SampleData[Kind], target: SampleTarget): void
}

function listPorts<T>(ports: ReadonlyMap<string, T>, target: SampleTarget): Measured<T>[] {
  const measured: Measured<T>[] = []
  for (const [name, value] of ports)
    if (target.hasInterface(name)) measured.push({ hostname: target.hostname, name, value })
  return measured
}

const listNamed = <T extends { name: string }>(items: readonly T[], { hostname }: SampleTarget) =>
  items.map((value) => ({ hostname, name: value.name, value }))

/** Driver counters are not exported: their names differ between drivers, and a port has hundreds. */
export const sampleSources: readonly { [Kind in SampleKind]: SampleSource<Kind> }[SampleKind][] = [
  {
    kind: 'interfaces',
    collector: 'counters',
    sets: [counterMetrics],
    isPerInterface: true,
    add: (ports, target) => target.exposition.add(counterMetrics, listPorts(ports, target)),
  },
  {
    kind: 'interfaces',
    collector: 'details',
    sets: [detailMetrics],
    isPerInterface: true,
    add: (ports, target) => target.exposition.add(detailMetrics, listPorts(ports, target)),
  },
  {
    kind: 'hardware',
    collector: 'hardware',
    sets: [hardwareMetrics],
    isPerInterface: true,
    add: (ports, target) => target.exposition.add(hardwareMetrics, listPorts(ports, target)),
  },
  {
    kind: 'resources',
    collector: 'resources',
    sets: [resourceMetrics, diskMetrics, serviceMetrics],
    add(value, target) {
      const { exposition, hostname } = target
      exposition.add(resourceMetrics, [{ hostname, value }])
      exposition.add(diskMetrics, listNamed(value.disks, target))
      exposition.add(serviceMetrics, listNamed(value.services, target))
    },
  },
  {
    kind: 'sensors',
    collector: 'health',
    sets: [sensorMetrics],
    add(sensors, { exposition, hostname }) {
      const items = [...Map.groupBy(sensors, ({ name }) => name)].map(([name, value]) => ({
        hostname,
        name,
        value,
      }))
      exposition.add(sensorMetrics, items)
    },
  },
  {
    kind: 'optics',
    collector: 'optics',
    sets: [opticsMetrics, opticsLimitMetrics],
    isPerInterface: true,
    add(ports, target) {
      const listLanes = createLaneLister(ports)
      for (const port of listPorts(ports, target).filter(({ value }) => !isBlankModule(value))) {
        const byLane = new Map<number, Partial<Record<OpticsQuantity, number>>>()
        for (const quantity of OPTICS_QUANTITIES)
          for (const { lane, value, isUnused } of listLanes(port.name, quantity))
            if (!isUnused) byLane.set(lane, { ...byLane.get(lane), [quantity]: value })
        const limits = Object.keys(OPTICS_LIMITS) as (keyof typeof OPTICS_LIMITS)[]
        target.exposition.add(
          opticsMetrics,
          Array.from(byLane, ([lane, value]) => ({ ...port, lane, value })),
        )
        target.exposition.add(
          opticsLimitMetrics,
          limits.map((limit) => ({ ...port, limit })),
        )
      }
    },
  },
]
