import { ApiError, apiErrors } from '../model/messages/errors.ts'
import type { InfluxSeries } from './influx/client.ts'
import {
  INFLUX_DATABASE,
  INTERFACE_COUNTERS,
  type InterfaceCounter,
  SAMPLES_MEASUREMENT,
  SAMPLES_SOURCE,
} from './influx/constants.ts'
import type { InfluxStore, SampleRange } from './influx/store.ts'
import { formatTimeCondition } from './influx/store.ts'

/** The counters of an interface. Values above 2^53 are rounded, by at most 2 KB. */
export type CounterValues = Readonly<Record<InterfaceCounter, number>>

export interface CounterSample {
  /** In epoch milliseconds. */
  readonly time: number
  readonly counters: CounterValues
}

/** The counter increases of an interface between its first and last samples in a range. */
export interface InterfaceUsage {
  readonly hostname: string
  readonly interface: string
  readonly from: number
  readonly to: number
  readonly samples: number
  readonly totals: CounterValues
}

const WRAP_32 = 2 ** 32

/**
 * Returns the increase of each counter between two samples. If every counter that decreased was below 2^32
 * and advanced by less than half that range, they are 32-bit counters that wrapped. Otherwise the node or
 * driver restarted, and all counters began again at 0. 64-bit counters never wrap in practice.
 */
export function computeCounterIncrease(before: CounterValues, after: CounterValues): CounterValues {
  const decreased = INTERFACE_COUNTERS.filter((counter) => after[counter] < before[counter])
  const hasWrapped = (counter: InterfaceCounter) =>
    before[counter] < WRAP_32 && after[counter] + WRAP_32 - before[counter] < WRAP_32 / 2
  const restarted = decreased.length > 0 && !decreased.every(hasWrapped)
  const growth = (counter: InterfaceCounter) => {
    if (restarted) return after[counter]
    return after[counter] - before[counter] + (decreased.includes(counter) ? WRAP_32 : 0)
  }
  return mapCounters(growth)
}

/** Sums the increases between consecutive samples. */
export function sumCounterIncreases(samples: readonly CounterSample[]): CounterValues {
  return samples
    .slice(1)
    .map(({ counters }, i) => computeCounterIncrease(samples[i]!.counters, counters))
    .reduce(
      (sum, step) => mapCounters((counter) => sum[counter] + step[counter]),
      mapCounters(() => 0),
    )
}

/** The agents' sampling interval, used to estimate the number of samples in a range. */
const SAMPLE_INTERVAL_MS = 15_000
/** Up to this many samples are read individually: 5 minutes of 2,700 interfaces, or 4 hours of 54. */
const MAX_EXACT_SAMPLES = 60_000
/** Larger queries are rejected as too slow: 650,000 samples took 5 s on two busy cores. */
const MAX_SAMPLES = 1_000_000

interface InterfaceFilter {
  readonly hostname?: string
  readonly interface?: string
}

/**
 * What the interfaces did in a range. Of a long one only the last sample of each step is looked at: a restart
 * is seen all the same, as a counter is smaller then than a step before, but what was counted in its step
 * before it is lost.
 * @param filter only this host, only this interface
 * @throws Declined
 */
export async function queryInterfaceUsage(
  database: InfluxStore,
  range: SampleRange,
  filter: InterfaceFilter,
  exact = MAX_EXACT_SAMPLES,
): Promise<InterfaceUsage[]> {
  const tags = Object.entries(filter).map(([tag, value]) => `"${tag}" = ${quoteString(value)}`)
  // SHOW SERIES CARDINALITY, exact or not, is no use here: InfluxDB 1.x counts a series once per shard, which
  // is thirty times by default.
  const [[series] = []] = await database.query(
    `SHOW SERIES ON "${INFLUX_DATABASE}" FROM "${SAMPLES_MEASUREMENT}"${tags.length > 0 ? ` WHERE ${tags.join(' AND ')}` : ''}`,
  )
  const interfaces = series?.values.length ?? 0
  const samples = Math.round((interfaces * (range.to - range.from)) / SAMPLE_INTERVAL_MS)
  if (samples > MAX_SAMPLES) throw new ApiError(apiErrors.create('many-samples', { samples, interfaces }))
  const where = `FROM ${SAMPLES_SOURCE} WHERE ${[formatTimeCondition(range), ...tags].join(' AND ')}`
  if (samples <= exact) return readExact(database, where)
  const steps = Math.max(10, Math.floor(MAX_EXACT_SAMPLES / interfaces))
  return readDownsampled(database, where, Math.ceil((range.to - range.from) / steps))
}

async function readExact(database: InfluxStore, where: string): Promise<InterfaceUsage[]> {
  const [found = []] = await database.query(
    `SELECT ${INTERFACE_COUNTERS.join(', ')} ${where} ${BY_INTERFACE}`,
  )
  return found.map((series) => toUsage(series, toSamples(series), series.values.length))
}

/** @param step the bucket width in milliseconds */
async function readDownsampled(
  database: InfluxStore,
  where: string,
  step: number,
): Promise<InterfaceUsage[]> {
  // With a selector on rx_bytes, InfluxDB takes the other counters from the same sample.
  const [, ...others] = INTERFACE_COUNTERS
  const select = (selector: string) =>
    `SELECT ${selector}(rx_bytes) AS rx_bytes, ${others.join(', ')} ${where}`
  const [firsts = [], steps = [], lasts = [], counts = []] = await database.query(
    [
      `${select('first')} ${BY_INTERFACE}`,
      `${select('last')} ${BY_INTERFACE}, time(${step}ms) fill(none)`,
      `${select('last')} ${BY_INTERFACE}`,
      `SELECT count(rx_bytes) ${where} ${BY_INTERFACE}`,
    ].join('; '),
  )
  const [between, end, count] = [steps, lasts, counts].map(
    (seriesList) => new Map(seriesList.map((series) => [seriesName(series), series])),
  )
  return firsts.flatMap((first) => {
    const name = seriesName(first)
    const [inSteps, last, counted] = [between!.get(name), end!.get(name), count!.get(name)]
    // Samples may have been added or expired between the statements.
    if (!inSteps || !last || !counted) return []
    const examined = [...toSamples(first), ...toSamples(inSteps), ...toSamples(last)]
    return [toUsage(first, examined, Number(counted.values[0]![1]))]
  })
}

const BY_INTERFACE = 'GROUP BY hostname, interface'

function toUsage(
  { tags = {} }: InfluxSeries,
  examined: readonly CounterSample[],
  samples: number,
): InterfaceUsage {
  const { hostname = '', interface: name = '' } = tags
  const [from, to] = [examined[0]!.time, examined.at(-1)!.time]
  return { hostname, interface: name, from, to, samples, totals: sumCounterIncreases(examined) }
}

const seriesName = ({ tags }: InfluxSeries) => `${tags?.hostname} ${tags?.interface}`

function toSamples({ columns, values }: InfluxSeries): CounterSample[] {
  return values.map((row) => ({
    time: Number(row[0]),
    counters: mapCounters((counter) => Number(row[columns.indexOf(counter)] ?? 0)),
  }))
}

function mapCounters(value: (counter: InterfaceCounter) => number): CounterValues {
  return Object.fromEntries(INTERFACE_COUNTERS.map((counter) => [counter, value(counter)])) as Record<
    InterfaceCounter,
    number
  >
}

/** Quotes a string for InfluxQL. */
function quoteString(text: string): string {
  return `'${text.replace(/[\\']/g, '\\$&').replace(/\n/g, '\\n')}'`
}
