import { builtinQueries } from '../../protocol/query/specs.ts'
import { RESOURCE_NAMES, type ResourceSeries } from '../../stats/gauge-store.ts'
import { createEnumSchema, nullableStringSchema } from '../core/json-schema.ts'
import { formatPercent } from './sample-query.ts'
import { defineSeriesQuery } from './series-query.ts'

/** Handles `show resource-series`: the use of CPU, memory and each disk over time, in percent. */
export const resourceSeriesHandler = defineSeriesQuery<ResourceSeries>({
  spec: builtinQueries['resource-series'],
  kind: 'resources',
  fields: {
    resource: createEnumSchema(...RESOURCE_NAMES),
    diskName: nullableStringSchema,
    mountPoint: nullableStringSchema,
  },
  columns: [
    ['Resource', 'resource', ({ resource }) => resource],
    ['Mounted On', 'mountPoint', ({ disk }) => disk?.mountPoint ?? '-'],
  ],
  read(store, steps, hostnames, args) {
    const wanted = RESOURCE_NAMES.find((resource) => args[resource] === true)
    return store.readResourceSeries(steps, hostnames, wanted)
  },
  toFields: ({ resource, disk }) => ({
    resource,
    diskName: disk?.name ?? null,
    mountPoint: disk?.mountPoint ?? null,
  }),
  format: 'percent',
  formatValue: formatPercent,
})
