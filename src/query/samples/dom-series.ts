import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatMeasurement } from '../../base/text/format/units.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { OPTICS_UNITS } from '../../protocol/stats/samples.ts'
import type { OpticsSeries } from '../../stats/gauge-store.ts'
import { createNameFilter } from '../../tables/core/filters.ts'
import { createEnumSchema, nullableNumberSchema, stringSchema } from '../core/json-schema.ts'
import { DOM_TYPES, QUANTITY_BY_TYPE } from './dom.ts'
import { formatKnown } from './sample-query.ts'
import { defineSeriesQuery } from './series-query.ts'

/** `module_temperature` is only another spelling of `module_temp`. */
const TYPES = DOM_TYPES.filter((type) => type !== 'module_temperature')

const findTypeIndex = ({ quantity }: OpticsSeries) =>
  TYPES.findIndex((type) => QUANTITY_BY_TYPE[type] === quantity)

/** Handles `show dom-series`: the measurements of each module and lane over time. */
export const domSeriesHandler = defineSeriesQuery<OpticsSeries>({
  spec: builtinQueries['dom-series'],
  kind: 'optics',
  fields: {
    interface: stringSchema,
    type: createEnumSchema(...TYPES),
    channel: nullableNumberSchema,
    unit: stringSchema,
  },
  columns: [
    ['Interface', 'interface', (series) => series.interface],
    ['Type', 'type', (series) => TYPES[findTypeIndex(series)]!],
    ['Channel', 'channel', ({ channel }) => formatKnown(channel)],
  ],
  async read(store, steps, hostnames, args) {
    const type = TYPES.find((name) => args[name] === true)
    const ports =
      args.interface === undefined ? {} : { matchesInterface: createNameFilter(args, 'interface') }
    const found = await store.readOpticsSeries(steps, { hostnames, ...ports }, type && QUANTITY_BY_TYPE[type])
    return found.sort(
      (a, b) =>
        naturalCompare(a.interface, b.interface) ||
        findTypeIndex(a) - findTypeIndex(b) ||
        (a.channel ?? 0) - (b.channel ?? 0),
    )
  },
  toFields: (series) => ({
    interface: series.interface,
    type: TYPES[findTypeIndex(series)],
    channel: series.channel ?? null,
    unit: OPTICS_UNITS[series.quantity],
  }),
  format: 'measurement',
  formatValue: (value, { quantity }) => formatMeasurement(value, OPTICS_UNITS[quantity]),
})
