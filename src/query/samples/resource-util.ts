import { formatBytes } from '../../base/text/format/units.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import type { DiskSample, ResourceSample } from '../../protocol/stats/samples.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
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
  type SampleRemark,
} from './sample-query.ts'

/** A record has the fields of the resources that the command selects. Null is unknown. */
interface ResourceRecord {
  readonly service?: string
  readonly cpuUtilization?: number | null
  readonly memoryUtilization?: number | null
  readonly memoryTotalBytes?: number | null
  readonly memoryUsedBytes?: number | null
  readonly hugePagesBytes?: number
  readonly diskName?: string | null
  readonly mountPoint?: string | null
  readonly totalBytes?: number | null
  readonly usedBytes?: number | null
  readonly diskUtilization?: number | null
  readonly inodeUtilization?: number | null
  readonly diskState?: string | null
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
      ['Huge Pages', 'hugePagesBytes', (r) => formatKnown(r.hugePagesBytes, formatBytes)],
    ]
  if (args.services)
    return [['Service', 'service', (r) => r.service!], CPU_COLUMN, MEMORY_COLUMN, MEMORY_USED_COLUMN]
  if (args.disk)
    return [
      ...DISK_COLUMNS,
      ['Mounted On', 'mountPoint', (r) => r.mountPoint!],
      ['Inode Utilization', 'inodeUtilization', (r) => formatKnown(r.inodeUtilization, formatPercent)],
      ['State', 'diskState', (r) => r.diskState ?? '-'],
    ]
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
      hugePagesBytes: {
        ...bytesSchema,
        description: 'The pool that the utilization leaves out, if there is one',
      },
      diskName: nullableStringSchema,
      mountPoint: nullableStringSchema,
      totalBytes: bytesSchema,
      usedBytes: bytesSchema,
      diskUtilization: percentSchema,
      inodeUtilization: percentSchema,
      diskState: {
        ...nullableStringSchema,
        description: 'writable, read-only, or failed if it should be writable; null if unknown',
      },
    },
  },
  viewKeywords: ['cpu', 'memory', 'services', 'disk'],
  selector: { argument: 'name', label: 'disk' },
  toRecords: ({ data }, select, args) => toRecords(data, select, args),
  listRemarks: ({ data }, args) => (args.cpu || args.memory || args.services ? [] : listDiskRemarks(data)),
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
    ...(sample.hugePagesBytes !== undefined && { hugePagesBytes: sample.hugePagesBytes }),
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
  const listed = args.disk ? sample.disks : sample.disks.filter(isInOverview)
  const disks = select(listed.map((disk) => [toName(disk), disk] as const)).map(([, disk]) =>
    toDiskFields(disk),
  )
  if (args.disk) return disks
  return (disks.length > 0 ? disks : [toDiskFields()]).map((disk) => ({ ...cpu, ...memory, ...disk }))
}

const FILLING_PERCENT = 75

/** Every host has several nearly empty tmpfs mounts, and each row repeats its CPU and memory. */
function isInOverview({ name, percent, inodePercent = 0, hasFailed = false }: DiskSample): boolean {
  return !name.startsWith('tmpfs:') || hasFailed || Math.max(percent, inodePercent) >= FILLING_PERCENT
}

function toDiskFields(disk?: DiskSample): ResourceRecord {
  return {
    diskName: disk?.name ?? null,
    mountPoint: disk?.mountPoint ?? null,
    totalBytes: disk?.totalBytes ?? null,
    usedBytes: disk?.usedBytes ?? null,
    diskUtilization: disk?.percent ?? null,
    inodeUtilization: disk?.inodePercent ?? null,
    diskState: disk ? getDiskState(disk) : null,
  }
}

function getDiskState({ isReadOnly, hasFailed }: DiskSample): string | null {
  if (hasFailed) return 'failed'
  if (isReadOnly) return 'read-only'
  return hasFailed === undefined ? null : 'writable'
}

const FEW_INODES_PERCENT = 90

function listDiskRemarks({ disks, unwatched = [] }: ResourceSample): SampleRemark[] {
  const unwritable = disks.flatMap(({ mountPoint, inodePercent = 0, isReadOnly, hasFailed }) => {
    if (hasFailed) return `${mountPoint} (turned read-only)`
    return !isReadOnly && inodePercent > FEW_INODES_PERCENT
      ? `${mountPoint} (${formatPercent(inodePercent)} of inodes used)`
      : []
  })
  return [
    ...unwritable.map((text): SampleRemark => ({ code: 'disks-unwritable', text })),
    ...unwatched.map(
      ({ name, reason }): SampleRemark => ({ code: 'disks-unwatched', text: `${name} (${reason})` }),
    ),
  ]
}
