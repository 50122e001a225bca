import { formatAge, formatDuration } from '../../../src/base/text/format/duration.ts'
import {
  formatBytes,
  formatMeasurement,
  formatPortSpeed,
  formatSiUnits,
} from '../../../src/base/text/format/units.ts'
import type { FieldFormat } from '../../../src/tables/core/table.ts'
import { type ApiRow, type FieldSchema, isEmptyValue, isTimestampField } from './columns.ts'
import { humanizeField } from './labels.ts'
import { isSilentAgent } from './status.ts'

export const EMPTY_TEXT = '-'

export interface TimeContext {
  /** The time that ages are relative to, in epoch milliseconds. */
  readonly now: number
  formatTime(epochMs: number): string
}

export const getFormat = (schema: FieldSchema): FieldFormat | undefined =>
  schema['x-format'] ?? (isTimestampField(schema) ? 'age' : undefined)

/** An agent can report any number as a time, and formatting one that no date can hold would throw. */
export const isDate = (epochSeconds: number) => !Number.isNaN(new Date(epochSeconds * 1000).getTime())

/** Formats a value of a row as the CLI does, by the schema of its field. */
export function formatValue(value: unknown, schema: FieldSchema, row: ApiRow, times: TimeContext): string {
  if (isEmptyValue(value)) return schema.placeholder ?? EMPTY_TEXT
  if (typeof value === 'boolean') return value ? 'yes' : 'no'
  if (typeof value === 'number') return formatNumber(value, schema, row, times)
  if (Array.isArray(value)) return formatList(value, schema, row, times)
  return typeof value === 'object' ? formatObject(value as ApiRow, schema, times) : String(value)
}

function formatNumber(value: number, schema: FieldSchema, row: ApiRow, times: TimeContext): string {
  switch (getFormat(schema)) {
    case 'age':
      return `${formatAge(times.now - value * 1000)} ago`
    case 'uptime':
      // The node of a silent agent may be down.
      return formatAge((isSilentAgent(row) ? Number(row.lastChanged) * 1000 : times.now) - value * 1000)
    case 'time':
      return times.formatTime(value * 1000)
    case 'days':
      return `${value}d`
    case 'seconds':
      return value >= 1 ? formatDuration(Math.round(value) * 1000) : `${Number(value.toFixed(3))}s`
    case 'milliseconds':
      return `${value} ms`
    case 'milliseconds-at-most':
      return `<${value} ms`
    case 'bytes':
      return formatBytes(value)
    case 'gigabytes':
      return `${value} GB`
    case 'bits-per-second':
      return formatSiUnits(value, 'bit/s')
    case 'megabits-per-second':
      return formatPortSpeed(value)
    case 'percent':
      // An availability with outages must not round to 100%.
      if (value > 99.9 && value < 100) return `${Math.min(value, 99.999).toFixed(3)}%`
      return `${value.toFixed(schema.type?.includes('integer') ? 0 : 1)}%`
    case 'at-least':
      return value > 0 ? `${value}+` : '0'
    case 'measurement':
      return formatMeasurement(value, String(row.unit))
    default:
      // Division leaves more digits than any rate has. Values in SQL have no type, and stay as they are.
      return schema.type && !Number.isInteger(value) ? String(Number(value.toPrecision(6))) : String(value)
  }
}

function formatList(list: readonly unknown[], schema: FieldSchema, row: ApiRow, times: TimeContext): string {
  const format = getFormat(schema)
  const hasObjects = typeof list[0] === 'object'
  if (format === 'hops') return list.map((hop) => (hop as ApiRow).hostname).join(' → ')
  if (format === 'count' && hasObjects) return String(list.length)
  const text = list
    .map((item) => formatValue(item, schema.items ?? {}, row, times))
    .join(hasObjects ? '; ' : ', ')
  return format === 'count' ? `${list.length} (${text})` : text
}

/** A message reads as its sentence, and any other object as its labeled values. */
function formatObject(object: ApiRow, { properties = {} }: FieldSchema, times: TimeContext): string {
  const message = object.sentence ?? object.message
  if (typeof message === 'string') return message
  if (typeof object.text === 'string') return [object.hostname, object.text].filter(Boolean).join(': ')
  return Object.entries(object)
    .filter(([, value]) => !isEmptyValue(value))
    .map(
      ([key, value]) => `${humanizeField(key)}: ${formatValue(value, properties[key] ?? {}, object, times)}`,
    )
    .join(', ')
}
