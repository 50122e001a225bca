import { builtinQueries } from '../../model/queries/specs.ts'
import type { ResourceSeries } from '../../stats/gauge-store.ts'
import { createEnumSchema, nullableStringSchema } from '../core/json-schema.ts'
import { formatPercent } from './sample-query.ts'
import { defineSeriesQuery } from './series-query.ts'

const RESOURCES = ['cpu', 'memory', 'disk'] as const

/** Handles `show resource-series`: the use of CPU, memory and each disk over time, in percent. */
export const resourceSeriesHandler = defineSeriesQuery<ResourceSeries>({
  spec: builtinQueries['resource-series'],
  kind: 'resources',
  fields: {
    resource: createEnumSchema(...RESOURCES),
    diskName: nullableStringSchema,
    mountPoint: nullableStringSchema,
  },
  columns: [
    ['Resource', 'resource', ({ resource }) => resource],
    ['Mounted On', 'mountPoint', ({ disk }) => disk?.mountPoint ?? '-'],
  ],
  async read(store, steps, hostnames, args) {
    const wanted = RESOURCES.find((resource) => args[resource] === true)
    const found = await store.readResourceSeries(steps, hostnames)
    return found.filter(({ resource }) => resource === (wanted ?? resource))
  },
  toFields: ({ resource, disk }) => ({
    resource,
    diskName: disk?.name ?? null,
    mountPoint: disk?.mountPoint ?? null,
  }),
  format: 'percent',
  formatValue: formatPercent,
})
