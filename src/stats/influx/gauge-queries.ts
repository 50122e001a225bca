import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import {
  type DiskSample,
  type OpticsQuantity,
  SAMPLE_INTERVALS_MS,
  type Sample,
} from '../../protocol/stats/samples.ts'
import type { GaugeKind, GaugeSeries, OpticsSeries, ResourceName, ResourceSeries } from '../gauge-store.ts'
import { MAX_SAMPLE_SPACING_MS, requirePointLimit, type Steps } from '../rate-series.ts'
import type { InterfaceFilter } from '../sample-archive.ts'
import type { InfluxClient, InfluxSeries } from './client.ts'
import { type GaugeMeasurement, OPTICS_FIELDS } from './gauge-points.ts'
import { decodeTagValue } from './line-protocol.ts'
import { findSeries } from './series-selection.ts'

/** 30 days of a host with 16 disks, or of 4 modules, whose samples have a dozen values each. */
const MAX_SAMPLES: Readonly<Record<GaugeKind, number>> = { resources: 3_000_000, optics: 200_000 }

interface FieldSeries extends GaugeSeries {
  readonly field: string
  readonly tags: Readonly<Record<string, string>>
}

export async function queryResourceSeries(
  client: InfluxClient,
  steps: Steps,
  hostnames: readonly string[],
  wanted: ResourceName | undefined,
): Promise<ResourceSeries[]> {
  const summarize = (measurement: GaugeMeasurement, fields: string) =>
    summarizeFields(client, measurement, fields, steps, { hostnames })
  const hosts =
    wanted === 'disk' ? [] : await summarize('resource_util', `^(${wanted ?? 'cpu|memory'})_percent$`)
  const disks = (wanted ?? 'disk') === 'disk' ? await summarize('disk_util', '^percent$') : []
  return [
    ...hosts.map(
      ({ field, tags, ...series }): ResourceSeries => ({
        ...series,
        resource: field === 'cpu_percent' ? 'cpu' : 'memory',
      }),
    ),
    ...disks.map(
      ({ field, tags, ...series }): ResourceSeries => ({
        ...series,
        resource: 'disk',
        disk: toDiskName(tags),
      }),
    ),
  ]
}

export async function queryOpticsSeries(
  client: InfluxClient,
  steps: Steps,
  filter: InterfaceFilter,
  wanted: OpticsQuantity | undefined,
): Promise<OpticsSeries[]> {
  const quantities = wanted ? [wanted] : (Object.keys(OPTICS_FIELDS) as OpticsQuantity[])
  const names = quantities.map((quantity) => OPTICS_FIELDS[quantity].name)
  const found = await summarizeFields(client, 'optics', `^(${names.join('|')})(_[0-9]+)?$`, steps, filter)
  return found.map(({ field, tags, ...series }) => {
    const [, name, lane] = /^(.*?)(?:_(\d+))?$/.exec(field)!
    return {
      ...series,
      interface: decodeTagValue(tags.interface),
      quantity: quantities[names.indexOf(name!)]!,
      channel: lane === undefined ? undefined : Number(lane),
    }
  })
}

/**
 * Has InfluxDB reduce each step to its mean, minimum and maximum. Omits fields without a value in the range.
 * @param fields a regular expression
 */
async function summarizeFields(
  client: InfluxClient,
  measurement: GaugeMeasurement,
  fields: string,
  { from, to, stepMs, count }: Steps,
  filter: InterfaceFilter,
): Promise<FieldSeries[]> {
  const selection = await findSeries(client, measurement, { from, to }, filter)
  if (!selection) return []
  const kind = measurement === 'optics' ? 'optics' : 'resources'
  const samples = Math.round((selection.count * (to - from)) / SAMPLE_INTERVALS_MS[kind])
  if (samples > MAX_SAMPLES[kind])
    throw new ApiError(apiErrors.create('many-gauge-samples', { samples, max: MAX_SAMPLES[kind] }))
  requirePointLimit(selection.count * count)
  const columns = ['mean', 'min', 'max'].map((aggregate) => `${aggregate}(${new RegExp(fields)})`).join(', ')
  const [found = []] = await client.query(
    `SELECT ${columns} ${selection.source} GROUP BY *, time(${stepMs}ms, ${from % stepMs}ms) fill(none)`,
  )
  return found.flatMap((series) => {
    const { tags = {} } = series
    const rows = new Map(toRecords(series).map((row) => [row.time, row]))
    return series.columns.flatMap((column) => {
      const field = /^mean_(.*)/.exec(column)?.[1]
      if (field === undefined) return []
      const steps = Array.from({ length: count }, (_, i) => {
        const row = rows.get(from + i * stepMs)
        const average = row?.[column]
        return average === undefined
          ? undefined
          : { average, minimum: row![`min_${field}`]!, maximum: row![`max_${field}`]! }
      })
      return steps.some(Boolean) ? [{ hostname: decodeTagValue(tags.hostname), tags, field, steps }] : []
    })
  })
}

export async function queryResourcesAt(
  client: InfluxClient,
  at: number,
  hostnames: readonly string[],
): Promise<Map<string, Sample<'resources'>>> {
  const range = { from: Math.max(0, at - MAX_SAMPLE_SPACING_MS), to: at + 1 }
  const readLastPoints = async (measurement: GaugeMeasurement) => {
    const selection = await findSeries(client, measurement, range, { hostnames })
    const [found = []] = selection ? await client.query(`SELECT * ${selection.source} GROUP BY *`) : []
    return found.map((series) => ({ tags: series.tags ?? {}, row: toRecords(series).at(-1)! }))
  }
  const hosts = await readLastPoints('resource_util')
  const disks = Map.groupBy(
    await readLastPoints('disk_util'),
    ({ tags, row }) => `${tags.hostname} ${row.time}`,
  )
  return new Map(
    hosts.map(({ tags, row }) => {
      const data = {
        cpuPercent: row.cpu_percent,
        memoryPercent: row.memory_percent,
        memoryTotalBytes: row.memory_total_bytes,
        memoryUsedBytes: row.memory_used_bytes,
        hugePagesBytes: row.huge_pages_bytes,
        disks: (disks.get(`${tags.hostname} ${row.time}`) ?? []).map(
          (disk): DiskSample => ({
            ...toDiskName(disk.tags),
            percent: disk.row.percent!,
            totalBytes: disk.row.total_bytes!,
            usedBytes: disk.row.used_bytes!,
            inodePercent: disk.row.inode_percent,
            ...(disk.row.read_only === 1 && { isReadOnly: true }),
            ...(disk.row.failed !== undefined && { hasFailed: disk.row.failed === 1 }),
          }),
        ),
        services: [],
      }
      return [decodeTagValue(tags.hostname), { time: row.time!, data }]
    }),
  )
}

const toDiskName = (tags: FieldSeries['tags']) => ({
  name: decodeTagValue(tags.disk),
  mountPoint: decodeTagValue(tags.mount_point),
})

/** Returns the rows of a series by column name, without null values. */
export function toRecords({ columns, values }: InfluxSeries): Partial<Record<string, number>>[] {
  return values.map((row) =>
    Object.fromEntries(
      columns.flatMap((column, i) => (typeof row[i] === 'number' ? [[column, row[i]]] : [])),
    ),
  )
}
