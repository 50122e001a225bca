import { formatMeasurement } from '../../base/text/format/units.ts'
import { queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { createLaneLister, type LaneValue } from '../../protocol/stats/optics-lanes.ts'
import { OPTICS_UNITS, type OpticsQuantity, type OpticsReading } from '../../protocol/stats/samples.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { createEnumSchema, nullableNumberSchema, numberSchema, stringSchema } from '../core/json-schema.ts'
import { withFormat } from '../core/result-columns.ts'
import { createColumnView, defineSampleQuery, formatKnown, type SampleColumn } from './sample-query.ts'

export const QUANTITY_BY_TYPE = {
  laser_rx_power: 'rxPower',
  laser_output_power: 'txPower',
  laser_bias_current: 'biasCurrent',
  module_temp: 'temperature',
  module_temperature: 'temperature',
  module_voltage: 'voltage',
} as const satisfies Record<string, OpticsQuantity>
type DomType = keyof typeof QUANTITY_BY_TYPE
export const DOM_TYPES = Object.keys(QUANTITY_BY_TYPE) as DomType[]

const STATES = ['ok', 'high warning', 'low warning', 'high alarm', 'low alarm', 'unknown', 'unused'] as const
const THRESHOLDS = [
  'high_alarm_threshold',
  'low_alarm_threshold',
  'high_warning_threshold',
  'low_warning_threshold',
] as const

interface DomRecord extends Record<(typeof THRESHOLDS)[number], number | null> {
  readonly interface: string
  readonly type: DomType
  /** Null for a measurement of the whole module. */
  readonly channel: number | null
  readonly value: number
  readonly unit: string
  readonly state: (typeof STATES)[number]
}

/** The grammar requires a type, but a request on the socket may lack one. */
const findType = (args: QueryArguments): DomType => DOM_TYPES.find((type) => args[type]) ?? 'laser_rx_power'
const hasChannels = (type: DomType): boolean => type.startsWith('laser_')

/** Handles `show dom`: one record per module, or per lane of a module. */
export const domHandler = defineSampleQuery({
  spec: builtinQueries.dom,
  kind: 'optics',
  schema: {
    name: 'dom',
    fields: {
      interface: stringSchema,
      type: createEnumSchema(...DOM_TYPES),
      channel: nullableNumberSchema,
      ...Object.fromEntries(THRESHOLDS.map((name) => [name, nullableNumberSchema])),
      value: withFormat(numberSchema, 'measurement'),
      unit: stringSchema,
      state: createEnumSchema(...STATES),
    },
  },
  selector: { argument: 'interface', label: 'port with optical diagnostics' },
  emptyWarning: queryWarnings.create('no-optics'),
  toRecords({ data }, select, args) {
    const type = findType(args)
    const wanted = getStringArgument(args, '1-32')
    const quantity = QUANTITY_BY_TYPE[type]
    const listLanes = createLaneLister(data)
    return select(data)
      .flatMap(([name, module]) => toRecords(name, type, module[quantity], listLanes(name, quantity)))
      .filter(({ channel }) => wanted === undefined || channel === null || channel === Number(wanted))
  },
  createView(args) {
    const channel: SampleColumn<DomRecord> = ['Channel', 'channel', (record) => formatKnown(record.channel)]
    return createColumnView<DomRecord>([
      ['Interface', 'interface', (record) => record.interface],
      ['Type', 'type', ({ type }) => type],
      ...(hasChannels(findType(args)) ? [channel] : []),
      ['High Alarm', 'high_alarm_threshold', (record) => formatKnown(record.high_alarm_threshold)],
      ['Low Alarm', 'low_alarm_threshold', (record) => formatKnown(record.low_alarm_threshold)],
      ['High Warning', 'high_warning_threshold', (record) => formatKnown(record.high_warning_threshold)],
      ['Low Warning', 'low_warning_threshold', (record) => formatKnown(record.low_warning_threshold)],
      ['Value', 'value', ({ value, unit }) => formatMeasurement(value, unit)],
      ['State', 'state', ({ state }) => state],
    ])
  },
})

function toRecords(
  port: string,
  type: DomType,
  reading: OpticsReading | undefined,
  lanes: readonly LaneValue[],
): DomRecord[] {
  return lanes.map(({ lane, value, isUnused }) => ({
    interface: port,
    type,
    channel: hasChannels(type) ? lane + 1 : null,
    high_alarm_threshold: reading?.highAlarm ?? null,
    low_alarm_threshold: reading?.lowAlarm ?? null,
    high_warning_threshold: reading?.highWarning ?? null,
    low_warning_threshold: reading?.lowWarning ?? null,
    value,
    unit: OPTICS_UNITS[QUANTITY_BY_TYPE[type]],
    state: isUnused ? 'unused' : compareWithLimits(value, reading!),
  }))
}

function compareWithLimits(
  value: number,
  { highAlarm, lowAlarm, highWarning, lowWarning }: OpticsReading,
): DomRecord['state'] {
  if (value > (highAlarm ?? value)) return 'high alarm'
  if (value < (lowAlarm ?? value)) return 'low alarm'
  if (value > (highWarning ?? value)) return 'high warning'
  if (value < (lowWarning ?? value)) return 'low warning'
  return highAlarm === undefined || lowAlarm === undefined ? 'unknown' : 'ok'
}
