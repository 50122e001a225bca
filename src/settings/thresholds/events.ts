/** The event IDs of threshold rules: what each one measures, and in which unit. */

export const OBJECT_KINDS = {
  host: { noun: 'host', example: 'leaf*' },
  disk: { noun: 'disk', example: 'leaf*,/dev/sda1' },
  service: { noun: 'service', example: 'leaf*,frr' },
  interface: { noun: 'interface', example: 'leaf*,swp1' },
  sensor: { noun: 'sensor', example: 'leaf*,temp1' },
  neighbor: { noun: 'neighbor', example: 'leaf*,swp51' },
} as const

export type ObjectKind = keyof typeof OBJECT_KINDS

/** Where values come from: a kind of sample (protocol/stats/samples.ts), or a table. */
export type MeasurementFeed = SampleFeed | TableFeed
export type SampleFeed = 'resources' | 'interfaces' | 'hardware' | 'sensors' | 'optics'
export type TableFeed = 'sensor-states' | 'bgp-prefixes' | 'bgp-drops'

type VendorLimit = 'highAlarm' | 'lowAlarm' | 'highWarning' | 'lowWarning'

export interface ThresholdEvent {
  readonly id: string
  readonly feed: MeasurementFeed
  readonly object: ObjectKind
  /** The key in `Measurement.values`. */
  readonly metric: string
  /** The subject of a message: `CPU utilization`. */
  readonly quantity: string
  readonly unit: string
  /** Whether the rule is true above or below its threshold. */
  readonly bound: 'upper' | 'lower'
  /** The range of the value. The defaults are 0 and no limit. */
  readonly min?: number
  readonly max?: number
  /** Set if the metric is a running total, and the value is the number of events within COUNT_WINDOW_MS. */
  readonly countsPerEvent?: number
  /** The transceiver's limit that `vendor_set` takes. */
  readonly vendorLimit?: VendorLimit
  /** Set if the metric is a state, for which an operator gives no threshold. */
  readonly fixedThreshold?: number
}

export const COUNT_WINDOW_MS = 300_000
const PER_WINDOW = 'in 5 minutes'
const PER_MINUTE = 'per minute'
const PERCENT = { unit: '%', max: 100 }
const CELSIUS = { unit: '°C', min: -273 }

type EventOptions = Pick<ThresholdEvent, 'unit'> & Partial<ThresholdEvent>

const defineEvents =
  (feed: MeasurementFeed, object: ObjectKind) =>
  (name: string, metric: string, quantity: string, options: EventOptions): ThresholdEvent => ({
    id: `TCA_${name}`,
    feed,
    object,
    metric,
    quantity,
    bound: name.endsWith('_LOWER') ? 'lower' : 'upper',
    ...options,
  })

const host = defineEvents('resources', 'host')
const disk = defineEvents('resources', 'disk')
const service = defineEvents('resources', 'service')
const port = defineEvents('interfaces', 'interface')
const hardware = defineEvents('hardware', 'interface')
const optics = defineEvents('optics', 'interface')
const sensor = defineEvents('sensors', 'sensor')
const prefixes = defineEvents('bgp-prefixes', 'neighbor')

const directionEvents = (['rx', 'tx'] as const).flatMap((way) => {
  const name = way.toUpperCase()
  // The kernel counts received multicast; only drivers count the rest. Both count packets, not bytes.
  const multicast = way === 'rx' ? port : hardware
  return [
    port(`${name}BYTES_UPPER`, `${way}_bytes`, `${name} traffic`, { unit: 'bytes/s' }),
    hardware(`${name}BROADCAST_UPPER`, `${way}_broadcast`, `${name} broadcast`, { unit: 'packets/s' }),
    multicast(`${name}MULTICAST_UPPER`, `${way}_multicast`, `${name} multicast`, { unit: 'packets/s' }),
    port(`${name}_UTILIZATION_UPPER`, `${way}_utilization`, `${name} utilization`, PERCENT),
    port(`${name}_ERRORS_UPPER`, `${way}_errs`, `${name} errors`, { unit: PER_MINUTE }),
    port(`${name}_DROPS_UPPER`, `${way}_drop`, `${name} drops`, { unit: PER_MINUTE }),
  ]
})

const frameErrorEvents = ['oversize', 'undersize', 'alignment', 'jabber', 'symbol', 'CRC'].map((kind) =>
  hardware(`HW_IF_${kind.toUpperCase()}_ERRORS_UPPER`, `rx_${kind.toLowerCase()}_errors`, `${kind} errors`, {
    unit: PER_MINUTE,
  }),
)

const OPTICS_QUANTITIES = [
  ['RX_POWER', 'rxPower', 'receive power', { unit: 'mW' }],
  ['OUTPUT_POWER', 'txPower', 'output power', { unit: 'mW' }],
  ['BIAS_CURRENT', 'biasCurrent', 'bias current', { unit: 'mA' }],
  ['MODULE_TEMPERATURE', 'temperature', 'module temperature', CELSIUS],
  ['MODULE_VOLTAGE', 'voltage', 'module voltage', { unit: 'V' }],
] as const

const opticsEvents = OPTICS_QUANTITIES.flatMap(([name, metric, quantity, unit]) =>
  (['Alarm', 'Warning'] as const).flatMap((level) => {
    const prefix = `DOM_${name}_${level.toUpperCase()}`
    return [
      optics(`${prefix}_UPPER`, `${metric}:upper`, quantity, { ...unit, vendorLimit: `high${level}` }),
      optics(`${prefix}_LOWER`, `${metric}:lower`, quantity, { ...unit, vendorLimit: `low${level}` }),
    ]
  }),
)

const THRESHOLD_EVENTS: readonly ThresholdEvent[] = [
  host('CPU_UTILIZATION_UPPER', 'cpu', 'CPU utilization', PERCENT),
  host('MEMORY_UTILIZATION_UPPER', 'memory', 'memory utilization', PERCENT),
  disk('DISK_UTILIZATION_UPPER', 'disk', 'disk utilization', PERCENT),
  disk('DISK_READ_ONLY', 'readOnly', 'filesystem', { unit: 'state', fixedThreshold: 0 }),
  // Of one core, so it can exceed 100.
  service('SERVICE_CPU_UTILIZATION_UPPER', 'serviceCpu', 'CPU utilization', { unit: '%' }),
  service('SERVICE_MEMORY_UTILIZATION_UPPER', 'serviceMemory', 'memory utilization', PERCENT),
  ...directionEvents,
  ...frameErrorEvents,
  port('LINK_FLAP_UPPER', 'carrier_changes', 'link flaps', { unit: PER_WINDOW, countsPerEvent: 2 }),
  sensor('SENSOR_FAN_UPPER', 'fan', 'fan speed', { unit: 'RPM' }),
  sensor('SENSOR_POWER_UPPER', 'power', 'power', { unit: 'W' }),
  sensor('SENSOR_VOLTAGE_UPPER', 'voltage', 'voltage', { unit: 'V' }),
  sensor('SENSOR_TEMPERATURE_UPPER', 'temperature', 'temperature', CELSIUS),
  sensor('SENSOR_STATE', 'fault', 'sensor state', {
    feed: 'sensor-states',
    unit: 'state',
    fixedThreshold: 0,
  }),
  ...opticsEvents,
  prefixes('BGP_PREFIXES_UPPER', 'prefixes', 'BGP prefix count', { unit: 'prefixes' }),
  prefixes('BGP_PREFIXES_LOWER', 'prefixes', 'BGP prefix count', { unit: 'prefixes' }),
  defineEvents('bgp-drops', 'neighbor')('BGP_CONN_DROP', 'drops', 'BGP session drops', {
    unit: PER_WINDOW,
    countsPerEvent: 1,
  }),
]

export const THRESHOLD_EVENT_IDS: readonly string[] = THRESHOLD_EVENTS.map(({ id }) => id)

/** Accepts any case, and NetQ's older spellings `TCA_LINK` and `TCA_HW_IF_..._ERRORS`. */
export function findThresholdEvent(eventId: string): ThresholdEvent | undefined {
  const id = eventId
    .toUpperCase()
    .replace(/^TCA_LINK$/, 'TCA_LINK_FLAP_UPPER')
    .replace(/^TCA_HW_IF_\w+_ERRORS$/, '$&_UPPER')
  return THRESHOLD_EVENTS.find((event) => event.id === id)
}

/** Returns the IDs that contain the most words of a mistyped one, or all IDs if none stands out. */
export function listSimilarEventIds(eventId: string): string[] {
  const words = eventId.toUpperCase().split('_')
  const scores = THRESHOLD_EVENT_IDS.map((id) => words.filter((word) => id.includes(word)).length)
  const best = Math.max(...scores)
  return THRESHOLD_EVENT_IDS.filter((_, i) => scores[i] === best)
}

const UNSUPPORTED_EVENTS: readonly (readonly [pattern: RegExp, reason: string])[] = [
  [/^TCA_(TCAM|ECMP)_|_ACL_/, "it needs the counters of NVIDIA's switch ASIC, which Linux does not expose"],
  [
    /^TCA_WJH_/,
    "it needs NVIDIA's What Just Happened. For drops, use TCA_RX_DROPS_UPPER or TCA_TX_DROPS_UPPER",
  ],
  [/^TCA_HOSTD_/, "it needs the telemetry service of NVIDIA's NICs"],
  [/_(ROCE|CNP|ECN|PFC|PAUSE|BUFFER|PG|TC)_/, "it needs the RoCE counters of NVIDIA's switch ASIC"],
  [/^TCA_BGP_PACKET_QUEUE_LENGTH$/, 'agents do not collect the length of BGP queues'],
]

/** Returns the reason, without a final period, if the ID is one of NetQ's that netq cannot evaluate. */
export function explainUnsupportedEvent(eventId: string): string | undefined {
  return UNSUPPORTED_EVENTS.find(([pattern]) => pattern.test(eventId.toUpperCase()))?.[1]
}

export const formatQuantity = (value: number, { unit }: ThresholdEvent): string =>
  unit === '%' ? `${value}%` : `${value} ${unit}`
