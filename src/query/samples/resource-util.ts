import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import type { DiskSample, ResourceSample } from '../../model/protocol/samples.ts'
import { builtinQueries } from '../../model/queries/specs.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { formatBytes } from '../../text/format/units.ts'
import { explainStatisticsFailure } from '../core/interface-usage.ts'
import { nullableNumberSchema, nullableStringSchema, stringSchema } from '../core/json-schema.ts'
import { withFormat } from '../core/result-columns.ts'
import {
  createColumnView,
  defineSampleQuery,
  formatKnown,
  formatPercent,
  type ItemSelector,
  type SampleColumn,
} from './sample-query.ts'

/** A record has the fields of the resources that the command selects. Null is unknown. */
interface ResourceRecord {
  readonly service?: string
  readonly cpuUtilization?: number | null
  readonly memoryUtilization?: number | null
  readonly memoryTotalBytes?: number | null
  readonly memoryUsedBytes?: number | null
  readonly diskName?: string | null
  readonly mountPoint?: string | null
  readonly totalBytes?: number | null
  readonly usedBytes?: number | null
  readonly diskUtilization?: number | null
}

type Column = SampleColumn<ResourceRecord>
const CPU_COLUMN: Column = [
  'CPU Utilization',
  'cpuUtilization',
  (r) => formatKnown(r.cpuUtilization, formatPercent),
]
const MEMORY_COLUMN: Column = [
  'Memory Utilization',
  'memoryUtilization',
  (r) => formatKnown(r.memoryUtilization, formatPercent),
]
const MEMORY_USED_COLUMN: Column = [
  'Used',
  'memoryUsedBytes',
  (r) => formatKnown(r.memoryUsedBytes, formatBytes),
]
const DISK_COLUMNS: readonly Column[] = [
  ['Disk Name', 'diskName', (r) => r.diskName ?? '-'],
  ['Total', 'totalBytes', (r) => formatKnown(r.totalBytes, formatBytes)],
  ['Used', 'usedBytes', (r) => formatKnown(r.usedBytes, formatBytes)],
  ['Disk Utilization', 'diskUtilization', (r) => formatKnown(r.diskUtilization, formatPercent)],
]

function selectColumns(args: QueryArguments): readonly Column[] {
  if (args.cpu) return [CPU_COLUMN]
  if (args.memory)
    return [
      MEMORY_COLUMN,
      ['Total', 'memoryTotalBytes', (r) => formatKnown(r.memoryTotalBytes, formatBytes)],
      MEMORY_USED_COLUMN,
    ]
  if (args.services)
    return [['Service', 'service', (r) => r.service!], CPU_COLUMN, MEMORY_COLUMN, MEMORY_USED_COLUMN]
  if (args.disk) return [...DISK_COLUMNS, ['Mounted On', 'mountPoint', (r) => r.mountPoint!]]
  return [CPU_COLUMN, MEMORY_COLUMN, ...DISK_COLUMNS]
}

const bytesSchema = withFormat(nullableNumberSchema, 'bytes')
const percentSchema = {
  ...withFormat(nullableNumberSchema, 'percent'),
  description: 'Percent; null if unknown',
}

/** Handles `show resource-util`: one record per disk, unless the command selects another resource. */
export const resourceUtilHandler = defineSampleQuery({
  spec: builtinQueries['resource-util'],
  kind: 'resources',
  schema: {
    name: 'resource_util',
    fields: {
      service: { ...stringSchema, description: 'Only with `services`' },
      cpuUtilization: percentSchema,
      memoryUtilization: percentSchema,
      memoryTotalBytes: bytesSchema,
      memoryUsedBytes: bytesSchema,
      diskName: nullableStringSchema,
      mountPoint: nullableStringSchema,
      totalBytes: bytesSchema,
      usedBytes: bytesSchema,
      diskUtilization: percentSchema,
    },
  },
  viewKeywords: ['cpu', 'memory', 'services', 'disk'],
  selector: { argument: 'name', label: 'disk' },
  toRecords: ({ data }, select, args) => toRecords(data, select, args),
  createView: (args) => createColumnView(selectColumns(args)),
  readPast({ statistics: { gauges } }, at, hostnames, args) {
    if (args.services)
      throw new ApiError(apiErrors.create('latest-sample-only', { command: 'resource-util services' }))
    return explainStatisticsFailure('recorded samples', () =>
      gauges.readResourcesAt(Math.floor(at), hostnames),
    )
  },
})

function toRecords(sample: ResourceSample, select: ItemSelector, args: QueryArguments): ResourceRecord[] {
  const cpu = { cpuUtilization: sample.cpuPercent ?? null }
  const memory = {
    memoryUtilization: sample.memoryPercent ?? null,
    memoryTotalBytes: sample.memoryTotalBytes ?? null,
    memoryUsedBytes: sample.memoryUsedBytes ?? null,
  }
  if (args.cpu) return [cpu]
  if (args.memory) return [memory]
  if (args.services)
    return select(sample.services.map((service) => [service.name, service] as const)).map(
      ([name, service]) => ({
        service: name,
        cpuUtilization: service.cpuPercent ?? null,
        memoryUtilization: service.memoryPercent ?? null,
        memoryUsedBytes: service.memoryBytes ?? null,
      }),
    )
  // An absolute path can be a device or a mount point.
  const toName = ({ name, mountPoint }: DiskSample) => (args.name === mountPoint ? mountPoint : name)
  const disks = select(sample.disks.map((disk) => [toName(disk), disk] as const)).map(([, disk]) =>
    toDiskFields(disk),
  )
  if (args.disk) return disks
  return (disks.length > 0 ? disks : [toDiskFields()]).map((disk) => ({ ...cpu, ...memory, ...disk }))
}

function toDiskFields(disk?: DiskSample): ResourceRecord {
  return {
    diskName: disk?.name ?? null,
    mountPoint: disk?.mountPoint ?? null,
    totalBytes: disk?.totalBytes ?? null,
    usedBytes: disk?.usedBytes ?? null,
    diskUtilization: disk?.percent ?? null,
  }
}
