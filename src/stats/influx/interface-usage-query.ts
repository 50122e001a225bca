import {
  type CounterSample,
  INTERFACE_COUNTERS,
  mapCounters,
  sumCounterIncreases,
} from '../../protocol/stats/counter-increases.ts'
import { dropMisreadSamples } from '../../protocol/stats/misread-counters.ts'
import type { InterfaceFilter, InterfaceKey, SampleTimeRange } from '../sample-archive.ts'
import type { InterfaceCounterDeltas, InterfaceSampleSeries } from '../store.ts'
import type { InfluxClient, InfluxSeries } from './client.ts'
import { decodeTagValue } from './line-protocol.ts'
import { selectSeries } from './series-selection.ts'

/** Up to this many samples are read individually: 5 minutes of 2,700 interfaces, or 4 hours of 54. */
const MAX_EXACT_SAMPLES = 60_000
/** Larger queries are rejected as too slow: 650,000 samples took 5 s on two busy cores. */
const MAX_SAMPLES = 1_000_000
/** The limit on samples that are returned one by one: 30 days of one interface, or 13 hours of 64. */
const MAX_LISTED_SAMPLES = 200_000

/**
 * Returns the counter increases of each interface. A long range is downsampled to the last sample of each
 * bucket. A restart is still detected, but the traffic before it in its bucket is lost.
 * @param exact the number of samples above which to downsample
 */
export async function queryInterfaceUsage(
  client: InfluxClient,
  range: SampleTimeRange,
  filter: InterfaceFilter,
  exact = MAX_EXACT_SAMPLES,
): Promise<InterfaceCounterDeltas[]> {
  const selection = await selectSeries(client, range, filter, MAX_SAMPLES)
  if (!selection) return []
  const { source: where, interfaces, samples } = selection
  if (samples <= exact) return readExact(client, where)
  const steps = Math.max(10, Math.floor(MAX_EXACT_SAMPLES / interfaces))
  return readDownsampled(client, where, Math.ceil((range.to - range.from) / steps))
}

/** Returns every sample of each interface. */
export async function queryInterfaceSamples(
  client: InfluxClient,
  range: SampleTimeRange,
  filter: InterfaceFilter,
): Promise<InterfaceSampleSeries[]> {
  const selection = await selectSeries(client, range, filter, MAX_LISTED_SAMPLES)
  const found = selection ? await readSeries(client, selection.source) : []
  return found.map((series) => ({ ...toKey(series), samples: dropMisreadSamples(toSamples(series)) }))
}

async function readSeries(client: InfluxClient, where: string): Promise<InfluxSeries[]> {
  const [found = []] = await client.query(`SELECT ${INTERFACE_COUNTERS.join(', ')} ${where} ${BY_INTERFACE}`)
  return found
}

async function readExact(client: InfluxClient, where: string): Promise<InterfaceCounterDeltas[]> {
  const found = await readSeries(client, where)
  return found.map((series) => toUsage(series, toSamples(series), series.values.length))
}

/** @param step the bucket width in milliseconds */
async function readDownsampled(
  client: InfluxClient,
  where: string,
  step: number,
): Promise<InterfaceCounterDeltas[]> {
  // With a selector on rx_bytes, InfluxDB takes the other counters from the same sample.
  const [, ...others] = INTERFACE_COUNTERS
  const select = (selector: string) =>
    `SELECT ${selector}(rx_bytes) AS rx_bytes, ${others.join(', ')} ${where}`
  const [firsts = [], steps = [], lasts = [], counts = []] = await client.query(
    [
      `${select('first')} ${BY_INTERFACE}`,
      `${select('last')} ${BY_INTERFACE}, time(${step}ms) fill(none)`,
      `${select('last')} ${BY_INTERFACE}`,
      `SELECT count(rx_bytes) ${where} ${BY_INTERFACE}`,
    ].join('; '),
  )
  const indexByName = (seriesList: typeof steps) =>
    new Map(seriesList.map((series) => [seriesName(series), series]))
  const between = indexByName(steps)
  const end = indexByName(lasts)
  const count = indexByName(counts)
  return firsts.flatMap((first) => {
    const name = seriesName(first)
    const inSteps = between.get(name)
    const last = end.get(name)
    const counted = count.get(name)
    // Samples may have been added or expired between the statements.
    if (!inSteps || !last || !counted) return []
    const examined = [...toSamples(first), ...toSamples(inSteps), ...toSamples(last)]
    return [toUsage(first, examined, Number(counted.values[0]![1]))]
  })
}

const BY_INTERFACE = 'GROUP BY hostname, interface'

function toUsage(
  series: InfluxSeries,
  examined: readonly CounterSample[],
  samples: number,
): InterfaceCounterDeltas {
  const from = examined[0]!.time
  const to = examined.at(-1)!.time
  return { ...toKey(series), from, to, samples, totals: sumCounterIncreases(dropMisreadSamples(examined)) }
}

const toKey = ({ tags }: InfluxSeries): InterfaceKey => ({
  hostname: tags?.hostname ?? '',
  interface: decodeTagValue(tags?.interface),
})

const seriesName = ({ tags }: InfluxSeries) => `${tags?.hostname} ${tags?.interface}`

function toSamples({ columns, values }: InfluxSeries): CounterSample[] {
  return values.map((row) => ({
    time: Number(row[0]),
    counters: mapCounters((counter) => Number(row[columns.indexOf(counter)] ?? 0)),
  }))
}
