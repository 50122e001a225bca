/**
 * Samples: measurements that change all the time, and so are neither table rows nor history. The store keeps
 * each host's latest sample of each kind (store/lua/samples.lua, store/read/latest-samples.ts).
 *
 * Interface counters travel in batches and are also appended to the statistics stream. The other kinds are
 * JSON documents that an agent sends outside its spool, and only to a master that supports them.
 * Each server records the resources and optics in its InfluxDB (stats/gauge-recorder.ts).
 *
 * A value that a host cannot measure is undefined, never 0.
 */

import { isJsonObject, parseJsonObject } from '../../base/text/parse/json.ts'
import type { RawStreamEntry } from '../core/batch.ts'
import type { CounterValues } from './counter-increases.ts'
import { type PacketSample, parsePacketReadings, READINGS_PER_SAMPLE, TICK_MS } from './packet-counts.ts'

/** The kernel's cumulative counters of an interface. Old stored samples lack the optional fields. */
export interface InterfaceSample extends CounterValues {
  /** How often the carrier went up or down. A flap counts twice. */
  readonly carrier_changes?: number | undefined
  /** In Mbit/s. Undefined without a link, or if the driver does not report it. */
  readonly speed_mbps?: number | undefined
}

/**
 * True if the store accepts counters under this name (store/lua/batch-parse.lua): up to 128 printable ASCII
 * characters, without a space at either end. One invalid name has its whole batch refused.
 */
export const isSampleInterfaceName = (name: string): boolean => /^(?! )[ -~]{1,128}(?<! )$/.test(name)

/** Cumulative frame counters that only the driver has, under names that are the same for all drivers. */
export const HARDWARE_COUNTERS = [
  'rx_broadcast',
  'tx_broadcast',
  'tx_multicast',
  'rx_crc_errors',
  'rx_oversize_errors',
  'rx_undersize_errors',
  'rx_alignment_errors',
  'rx_jabber_errors',
  'rx_symbol_errors',
] as const

export type HardwareCounter = (typeof HARDWARE_COUNTERS)[number]

/** Lacks the counters that the driver does not have. */
export type HardwareSample = Readonly<Partial<Record<HardwareCounter, number>>>

export interface DiskSample {
  /** The device, such as `/dev/sda1`, or a name such as `tmpfs:/var/log`. */
  readonly name: string
  readonly mountPoint: string
  readonly totalBytes: number
  readonly usedBytes: number
  /** As in df: of the space that unprivileged users can fill, so it reaches 100 before `totalBytes`. */
  readonly percent: number
  /** True if the filesystem itself is read-only, so that it cannot fill up. */
  readonly isReadOnly?: boolean
  /** Undefined if the filesystem has no fixed number of inodes. */
  readonly inodePercent?: number | undefined
  /** True if it is read-only but should be writable. Samples stored by older releases lack it. */
  readonly hasFailed?: boolean
}

export const MAX_UNWATCHED_MOUNTS = 10

/** A filesystem that can fill up, but that the agent does not measure. */
export interface UnwatchedMount {
  /** The mount point. */
  readonly name: string
  readonly reason: string
}

export interface ServiceSample {
  /** The systemd unit without `.service`. */
  readonly name: string
  /** Of one core, as in top, so it can exceed 100. */
  readonly cpuPercent?: number | undefined
  /** Without the page cache that the kernel can reclaim. */
  readonly memoryBytes?: number | undefined
  /** Of the host's memory. */
  readonly memoryPercent?: number | undefined
}

export interface ResourceSample {
  /** Of all cores, since the previous sample. */
  readonly cpuPercent?: number | undefined
  /** The memory that is not available to new programs, of that outside the pool of huge pages. */
  readonly memoryPercent?: number | undefined
  readonly memoryTotalBytes?: number | undefined
  readonly memoryUsedBytes?: number | undefined
  readonly hugePagesBytes?: number | undefined
  readonly disks: readonly DiskSample[]
  readonly unwatched?: readonly UnwatchedMount[]
  readonly services: readonly ServiceSample[]
}

export const SENSOR_UNITS = { temperature: '°C', fan: 'RPM', power: 'W', voltage: 'V' } as const

export interface SensorSample {
  /** Temperature sensors and fans have the same name as in the sensors table, which holds their state. */
  readonly name: string
  readonly quantity: keyof typeof SENSOR_UNITS
  readonly value: number
}

export const OPTICS_UNITS = {
  rxPower: 'mW',
  txPower: 'mW',
  biasCurrent: 'mA',
  temperature: '°C',
  voltage: 'V',
} as const

export type OpticsQuantity = keyof typeof OPTICS_UNITS

/** One quantity of a transceiver, with the limits that its vendor has set. */
export interface OpticsReading {
  /** One value per lane, starting with channel 1. Temperature and voltage have one value. */
  readonly values: readonly number[]
  readonly highAlarm?: number | undefined
  readonly lowAlarm?: number | undefined
  readonly highWarning?: number | undefined
  readonly lowWarning?: number | undefined
}

export type OpticsSample = Readonly<Partial<Record<OpticsQuantity, OpticsReading>>>

/** The output of `ethtool -S`: `values[i]` is the counter `names[i]`. */
export interface DriverSample {
  readonly names: readonly string[]
  readonly values: readonly number[]
}

/** Drops the counters of single queues, priorities and frame sizes. Their names contain a number. */
export function withoutQueueCounters({ names, values }: DriverSample): DriverSample {
  const isKept = names.map((name) => !/\d/.test(name.replace(/l[234]|dot3|ipv?[46]/gi, '')))
  return { names: names.filter((_, i) => isKept[i]), values: values.filter((_, i) => isKept[i]) }
}

/** The content of each kind of sample. Maps are keyed by interface name. */
export interface SampleData {
  readonly interfaces: ReadonlyMap<string, InterfaceSample>
  readonly hardware: ReadonlyMap<string, HardwareSample>
  readonly driver: ReadonlyMap<string, DriverSample>
  readonly resources: ResourceSample
  readonly sensors: readonly SensorSample[]
  readonly optics: ReadonlyMap<string, OpticsSample>
  readonly packets: PacketSample
}

export type SampleKind = keyof SampleData
/** The kinds that are sent as one JSON document. */
export type DocumentKind = Exclude<SampleKind, 'interfaces'>

/** The kinds that are collected only after `netq config add stats`. */
export const OPTIONAL_SAMPLE_KINDS: readonly SampleKind[] = ['interfaces', 'hardware', 'driver']

/** A sample on its way to the store. An empty text deletes the stored sample. */
export interface SampleDocument {
  readonly kind: SampleKind
  /** In epoch milliseconds by the agent's clock. */
  readonly time: number
  readonly text: string
}

export const SAMPLE_INTERVALS_MS: Readonly<Record<SampleKind, number>> = {
  interfaces: 15_000,
  hardware: 60_000,
  driver: 60_000,
  resources: 15_000,
  sensors: 30_000,
  optics: 60_000,
  packets: (READINGS_PER_SAMPLE - 1) * TICK_MS,
}

/** The largest document that the store accepts. */
export const MAX_DOCUMENT_BYTES: Readonly<Record<DocumentKind, number>> = {
  hardware: 128 * 1024,
  driver: 256 * 1024,
  resources: 32 * 1024,
  sensors: 64 * 1024,
  optics: 256 * 1024,
  packets: 128 * 1024,
}

export interface Sample<Kind extends SampleKind> {
  /** The time of the measurement, in epoch milliseconds by the master's clock. */
  readonly time: number
  readonly data: SampleData[Kind]
}

/** Allows for a failover and for the clock skew that the store does not correct. */
const STALE_MARGIN_MS = 30_000

/** True if two samples in a row are overdue. A stale sample says nothing about the present. */
export function isSampleStale(kind: SampleKind, time: number, now: number): boolean {
  return Math.abs(now - time) > 2 * SAMPLE_INTERVALS_MS[kind] + STALE_MARGIN_MS
}

/** Returns undefined if the speed is unknown. */
export function computeUtilizationPercent(
  bytesPerSecond: number,
  speedMbps: number | undefined,
): number | undefined {
  return speedMbps ? (100 * 8 * bytesPerSecond) / (speedMbps * 1e6) : undefined
}

/** An entry of the statistics stream (store/lua/batch.lua): one host's interface counters at one time. */
export interface StatsStreamEntry {
  /** The stream entry ID, `<ms>-<n>` by the master's clock. */
  readonly id: string
  readonly host: string
  /** The time when the counters were read, in epoch milliseconds by the servers' clock. */
  readonly time: string
  /** One line per interface: its name, a tab, and its nonzero counters as JSON. */
  readonly lines: string
}

export function parseStatsEntry([id, fields]: RawStreamEntry): StatsStreamEntry {
  const entry = { id, host: '', time: '', lines: '' }
  for (let i = 0; i + 1 < fields.length; i += 2) {
    if (fields[i] === 'h') entry.host = fields[i + 1]!
    else if (fields[i] === 't') entry.time = fields[i + 1]!
    else if (fields[i] === 'd') entry.lines = fields[i + 1]!
  }
  return entry
}

/** Parses the lines of a statistics entry, skipping malformed ones. */
export function parseInterfaceSamples(lines: string): SampleData['interfaces'] {
  const samples = new Map<string, InterfaceSample>()
  for (const line of lines.split('\n')) {
    const tab = line.indexOf('\t')
    const fields = tab > 0 ? parseJsonObject(line.slice(tab + 1)) : undefined
    if (!fields) continue
    // A literal is faster and smaller than an object that is built in a loop.
    samples.set(line.slice(0, tab), {
      rx_bytes: toAmount(fields.rx_bytes) ?? 0,
      rx_packets: toAmount(fields.rx_packets) ?? 0,
      rx_errs: toAmount(fields.rx_errs) ?? 0,
      rx_drop: toAmount(fields.rx_drop) ?? 0,
      rx_frame: toAmount(fields.rx_frame) ?? 0,
      rx_multicast: toAmount(fields.rx_multicast) ?? 0,
      tx_bytes: toAmount(fields.tx_bytes) ?? 0,
      tx_packets: toAmount(fields.tx_packets) ?? 0,
      tx_errs: toAmount(fields.tx_errs) ?? 0,
      tx_drop: toAmount(fields.tx_drop) ?? 0,
      tx_colls: toAmount(fields.tx_colls) ?? 0,
      tx_carrier: toAmount(fields.tx_carrier) ?? 0,
      carrier_changes: toAmount(fields.carrier_changes),
      speed_mbps: toAmount(fields.speed_mbps) || undefined,
    })
  }
  return samples
}

/** Encodes a document. Ports with the same driver share one list of counter names. */
export function encodeSampleDocument<Kind extends DocumentKind>(kind: Kind, data: SampleData[Kind]): string {
  if (kind === 'resources' || kind === 'packets') return JSON.stringify(data)
  if (kind === 'sensors') return JSON.stringify({ sensors: data })
  if (kind !== 'driver')
    return JSON.stringify({ ports: Object.fromEntries(data as ReadonlyMap<string, object>) })
  const lists: string[] = []
  const ports = [...(data as SampleData['driver'])].map(([port, { names, values }]) => {
    const list = names.join('\n')
    if (!lists.includes(list)) lists.push(list)
    return [port, { names: lists.indexOf(list), values }]
  })
  return JSON.stringify({ names: lists.map((list) => list.split('\n')), ports: Object.fromEntries(ports) })
}

/** Parses an untrusted document, dropping malformed items. Returns undefined if it is not a JSON object. */
export function parseSampleDocument<Kind extends DocumentKind>(
  kind: Kind,
  text: string,
): SampleData[Kind] | undefined {
  const document = parseJsonObject(text)
  return document && DOCUMENT_PARSERS[kind](document)
}

type Fields = Readonly<Record<string, unknown>>

const DOCUMENT_PARSERS: { readonly [Kind in DocumentKind]: (document: Fields) => SampleData[Kind] } = {
  hardware: ({ ports }) => parsePorts(ports, (port) => pickFields(port, HARDWARE_COUNTERS, toAmount)),
  driver: ({ names, ports }) => {
    const lists = toList(names).map((list) => (Array.isArray(list) && list.every(isName) ? list : undefined))
    return parsePorts(ports, (port) => {
      const list = lists[toAmount(port.names) ?? -1]
      const values = toNumbers(port.values)
      return list && values?.length === list.length ? { names: list, values } : undefined
    })
  },
  resources: (document) => ({
    ...pickFields(
      document,
      ['cpuPercent', 'memoryPercent', 'memoryTotalBytes', 'memoryUsedBytes', 'hugePagesBytes'],
      toAmount,
    ),
    ...(Array.isArray(document.unwatched) && {
      unwatched: parseNamedItems(document.unwatched.slice(0, MAX_UNWATCHED_MOUNTS), (name, { reason }) =>
        isName(reason) ? { name, reason } : undefined,
      ),
    }),
    disks: parseNamedItems(document.disks, (name, disk) => {
      const totalBytes = toAmount(disk.totalBytes)
      const usedBytes = toAmount(disk.usedBytes)
      const percent = toAmount(disk.percent)
      if (totalBytes === undefined || usedBytes === undefined || percent === undefined) return undefined
      return isName(disk.mountPoint)
        ? {
            name,
            mountPoint: disk.mountPoint,
            totalBytes,
            usedBytes,
            percent,
            ...(disk.isReadOnly === true && { isReadOnly: true }),
            ...pickFields(disk, ['inodePercent'], toAmount),
            ...(typeof disk.hasFailed === 'boolean' && { hasFailed: disk.hasFailed }),
          }
        : undefined
    }),
    services: parseNamedItems(document.services, (name, service) => ({
      name,
      ...pickFields(service, ['cpuPercent', 'memoryBytes', 'memoryPercent'], toAmount),
    })),
  }),
  sensors: ({ sensors }) =>
    parseNamedItems(sensors, (name, { quantity, value }) =>
      typeof quantity === 'string' && Object.hasOwn(SENSOR_UNITS, quantity) && isNumber(value)
        ? { name, quantity: quantity as SensorSample['quantity'], value }
        : undefined,
    ),
  packets: ({ readings }) => ({ readings: parsePacketReadings(readings) }),
  optics: ({ ports }) =>
    parsePorts(ports, (port) =>
      pickFields(port, Object.keys(OPTICS_UNITS) as OpticsQuantity[], parseOpticsReading),
    ),
}

/** An OSFP or QSFP-DD module has 8 lanes, and CMIS allows 4 banks of them. */
const MAX_LANES = 32

function parseOpticsReading(reading: unknown): OpticsReading | undefined {
  if (!isJsonObject(reading)) return undefined
  const values = toNumbers(reading.values)
  if (!values?.length || values.length > MAX_LANES) return undefined
  const limits = ['highAlarm', 'lowAlarm', 'highWarning', 'lowWarning'] as const
  return { values, ...pickFields(reading, limits, (limit) => (isNumber(limit) ? limit : undefined)) }
}

function parsePorts<T>(ports: unknown, parse: (port: Fields) => T | undefined): Map<string, T> {
  const parsed = new Map<string, T>()
  for (const [name, port] of Object.entries(isJsonObject(ports) ? ports : {})) {
    const sample = isName(name) && isJsonObject(port) ? parse(port) : undefined
    if (sample) parsed.set(name, sample)
  }
  return parsed
}

function parseNamedItems<T>(items: unknown, parse: (name: string, item: Fields) => T | undefined): T[] {
  return toList(items).flatMap(
    (item) => (isJsonObject(item) && isName(item.name) && parse(item.name, item)) || [],
  )
}

function pickFields<Name extends string, T>(
  fields: Fields,
  names: readonly Name[],
  parse: (value: unknown) => T | undefined,
): Partial<Record<Name, T>> {
  const picked: Partial<Record<Name, T>> = {}
  for (const name of names) {
    const value = parse(fields[name])
    if (value !== undefined) picked[name] = value
  }
  return picked
}

const isName = (value: unknown): value is string => typeof value === 'string' && /^\P{C}{1,255}$/u.test(value)
const isNumber = (value: unknown): value is number => Number.isFinite(value)
const toAmount = (value: unknown): number | undefined => (isNumber(value) && value >= 0 ? value : undefined)
const toList = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : [])
const toNumbers = (value: unknown): number[] | undefined =>
  Array.isArray(value) && value.every(isNumber) ? value : undefined
