import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { SAMPLE_INTERVALS_MS } from '../../protocol/stats/samples.ts'
import type { InterfaceFilter, SampleTimeRange } from '../sample-archive.ts'
import type { InfluxClient } from './client.ts'
import { decodeTagValue } from './line-protocol.ts'
import { INFLUX_DATABASE, qualifyMeasurement, SAMPLES_MEASUREMENT } from './names-and-ports.ts'

export interface SeriesSelection {
  /** The FROM and WHERE clauses. */
  readonly source: string
  readonly interfaces: number
  /** An estimate, which assumes that every interface was sampled throughout the range. */
  readonly samples: number
}

/** Selects interface counters. Throws ApiError if they have more than `maxSamples` in the range. */
export async function selectSeries(
  client: InfluxClient,
  range: SampleTimeRange,
  filter: InterfaceFilter,
  maxSamples: number,
): Promise<SeriesSelection | undefined> {
  const found = await findSeries(client, SAMPLES_MEASUREMENT, range, filter)
  if (!found) return undefined
  const { source, count: interfaces } = found
  const samples = Math.round((interfaces * (range.to - range.from)) / SAMPLE_INTERVALS_MS.interfaces)
  if (samples > maxSamples) throw new ApiError(apiErrors.create('many-samples', { samples, interfaces }))
  return { source, interfaces, samples }
}

/**
 * Translates a filter to FROM and WHERE clauses, so that InfluxDB reads no other series, and counts those
 * that match. Returns undefined if none does.
 */
export async function findSeries(
  client: InfluxClient,
  measurement: string,
  range: SampleTimeRange,
  { hostnames, matchesInterface }: InterfaceFilter,
): Promise<{ source: string; count: number } | undefined> {
  const metadataSource = `ON "${INFLUX_DATABASE}" FROM "${measurement}"`
  if (hostnames?.length === 0) return undefined
  const tags = hostnames ? [formatTagCondition('hostname', hostnames)] : []
  if (matchesInterface) {
    // The names are matched here, so that a pattern means the same as in every other query.
    const rows = await client.queryRows(`SHOW TAG VALUES ${metadataSource} WITH KEY = "interface"`)
    const names = rows
      .map(([, name]) => String(name))
      .filter((name) => matchesInterface(decodeTagValue(name)))
    if (names.length === 0) return undefined
    if (names.length < rows.length) tags.push(formatTagCondition('interface', names))
  }
  // SHOW SERIES CARDINALITY, exact or not, is no use here: InfluxDB 1.x counts a series once per shard, which
  // is thirty times by default.
  const { length: count } = await client.queryRows(
    `SHOW SERIES ${metadataSource}${tags.length > 0 ? ` WHERE ${tags.join(' AND ')}` : ''}`,
  )
  if (count === 0) return undefined
  const conditions = [formatTimeCondition(range), ...tags].join(' AND ')
  return { source: `FROM ${qualifyMeasurement(measurement)} WHERE ${conditions}`, count }
}

/** Uses a regular expression, because a chain of ORs would nest as deep as it is long. */
function formatTagCondition(tag: string, values: readonly string[]): string {
  const escapeChar = (char: string) => `\\x{${char.codePointAt(0)!.toString(16)}}`
  return `"${tag}" =~ /^(${values.map((value) => value.replace(/[^\w-]/gu, escapeChar)).join('|')})$/`
}

export const formatTimeCondition = ({ from, to }: SampleTimeRange) => `time >= ${from}ms AND time < ${to}ms`
