import { formatAge } from '../../base/text/format/duration.ts'
import { formatPortSpeed } from '../../base/text/format/units.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import type { CounterValues } from '../../protocol/stats/counter-increases.ts'
import { findInterfaceIncrease } from '../../protocol/stats/misread-counters.ts'
import { computeUtilizationPercent } from '../../protocol/stats/samples.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { nullableNumberSchema, stringSchema } from '../core/json-schema.ts'
import { withFormat } from '../core/result-columns.ts'
import {
  createColumnView,
  defineSampleQuery,
  formatKnown,
  formatPercent,
  type SampleColumn,
} from './sample-query.ts'

const DIRECTIONS = ['rx', 'tx'] as const
type Direction = (typeof DIRECTIONS)[number]
type TrafficFields = Partial<Record<`${Direction}${'Bytes' | 'Drop' | 'Errors' | 'Util'}`, number | null>>

interface UtilizationRecord extends TrafficFields {
  readonly interface: string
  readonly speedMbps: number | null
  /** The time between the two samples. Null, like the traffic, if there is only one or after a reset. */
  readonly seconds: number | null
}

const selectDirections = (args: QueryArguments): readonly Direction[] =>
  args.rx ? ['rx'] : args.tx ? ['tx'] : DIRECTIONS

const utilSchema = {
  ...withFormat(nullableNumberSchema, 'percent'),
  description: "Percent of the port's speed; null if unknown",
}

/** Handles `show interface-utilization`: the traffic between the last two samples. */
export const interfaceUtilizationHandler = defineSampleQuery({
  spec: builtinQueries['interface-utilization'],
  kind: 'interfaces',
  schema: {
    name: 'port_stats',
    fields: {
      interface: stringSchema,
      rxBytes: nullableNumberSchema,
      rxDrop: nullableNumberSchema,
      rxErrors: nullableNumberSchema,
      txBytes: nullableNumberSchema,
      txDrop: nullableNumberSchema,
      txErrors: nullableNumberSchema,
      rxUtil: utilSchema,
      txUtil: utilSchema,
      speedMbps: withFormat(nullableNumberSchema, 'megabits-per-second'),
      seconds: {
        ...withFormat(nullableNumberSchema, 'seconds'),
        description: 'The period that the amounts cover',
      },
    },
  },
  selector: { argument: 'interface', label: 'physical interface' },
  toRecords: ({ time, data, previous }, select, args) =>
    select(data).map(([name, counters]): UtilizationRecord => {
      const increase = findInterfaceIncrease({ time, data }, previous, name)
      const period = previous && increase && { increase, seconds: (time - previous.time) / 1000 }
      const traffic = selectDirections(args).map((direction) =>
        toTrafficFields(direction, period, counters.speed_mbps),
      )
      return Object.assign({ interface: name }, traffic[0], traffic[1], {
        speedMbps: counters.speed_mbps ?? null,
        seconds: period?.seconds ?? null,
      })
    }),
  createView: (args) =>
    createColumnView<UtilizationRecord>([
      ['Interface', 'interface', (record) => record.interface],
      ...selectDirections(args).flatMap(listTrafficColumns),
      [
        'Port Speed',
        'speedMbps',
        ({ speedMbps }) => (speedMbps === null ? 'unknown' : formatPortSpeed(speedMbps)),
      ],
      [
        'Over',
        'seconds',
        ({ seconds }) => formatKnown(seconds, (known) => formatAge(Math.round(known) * 1000)),
      ],
    ]),
  async readPast({ samples }, at, hostnames) {
    const start = await samples.readStreamStart()
    if (start !== undefined && start <= at) return samples.readInterfacesAt(at, hostnames)
    const facts = start === undefined ? {} : { since: new Date(start).toISOString().replace(/\.\d+/, '') }
    throw new ApiError(apiErrors.create('before-the-samples', facts))
  },
})

function toTrafficFields(
  direction: Direction,
  period: { readonly increase: CounterValues; readonly seconds: number } | undefined,
  speedMbps: number | undefined,
): TrafficFields {
  const percent =
    period && computeUtilizationPercent(period.increase[`${direction}_bytes`] / period.seconds, speedMbps)
  return {
    [`${direction}Bytes`]: period?.increase[`${direction}_bytes`] ?? null,
    [`${direction}Drop`]: period?.increase[`${direction}_drop`] ?? null,
    [`${direction}Errors`]: period?.increase[`${direction}_errs`] ?? null,
    [`${direction}Util`]: percent === undefined ? null : Math.round(percent * 1000) / 1000,
  }
}

function listTrafficColumns(direction: Direction): SampleColumn<UtilizationRecord>[] {
  const prefix = direction.toUpperCase()
  return (['Bytes', 'Drop', 'Errors', 'Util'] as const).map((field) => [
    `${prefix} ${field}`,
    `${direction}${field}`,
    (record) => formatKnown(record[`${direction}${field}`], field === 'Util' ? formatPercent : String),
  ])
}
