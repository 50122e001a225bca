import type { OpticsQuantity, Sample } from '../../protocol/stats/samples.ts'
import type {
  GaugeStore,
  HostGaugeSample,
  OpticsSeries,
  ResourceName,
  ResourceSeries,
} from '../gauge-store.ts'
import type { Steps } from '../rate-series.ts'
import type { InterfaceFilter, SampleTimeRange } from '../sample-archive.ts'
import type { StatsStore } from '../store.ts'
import type { InfluxClient } from './client.ts'
import { COUNTED_FIELDS, formatGaugePoint, gaugeSampleToLineProtocol } from './gauge-points.ts'
import { queryOpticsSeries, queryResourceSeries, queryResourcesAt, toRecords } from './gauge-queries.ts'
import { INFLUX_DATABASE, qualifyMeasurement, STATE_RETENTION_POLICY } from './names-and-ports.ts'
import { formatTimeCondition } from './series-selection.ts'

const PROGRESS_SOURCE = qualifyMeasurement('gauge_progress', STATE_RETENTION_POLICY)
const GAP_SOURCE = qualifyMeasurement('gauge_gap', STATE_RETENTION_POLICY)

/** The other servers need a few seconds to record the sample that ends a gap. */
const GAP_SETTLE_MS = 15_000

type Database = Pick<StatsStore, 'write' | 'readCheckpoint'>

/**
 * Stores gauges in the database of the interface counters, whose retention and format version apply.
 * In the retention policy `state`, `gauge_progress` is a single point at time 0, and `gauge_gap` has a point
 * at the end of each interruption.
 */
export class InfluxGaugeStore implements GaugeStore {
  private readonly influx: InfluxClient
  private readonly database: Database

  constructor(influx: InfluxClient, database: Database) {
    this.influx = influx
    this.database = database
  }

  writeSamples(samples: readonly HostGaugeSample[]): Promise<string | undefined> {
    return this.write(samples.flatMap(gaugeSampleToLineProtocol))
  }

  write(points: readonly string[]): Promise<string | undefined> {
    return this.database.write(points)
  }

  async readProgress(): Promise<number | undefined> {
    const [row] = await this.influx.queryRows(`SELECT newest FROM ${PROGRESS_SOURCE}`)
    return row && Number(row[1])
  }

  async saveProgress(newest: number, gapStart?: number): Promise<void> {
    const gap = gapStart === undefined ? [] : [`gauge_gap open=true,since=${gapStart}i ${newest}`]
    await this.writeState([...gap, `gauge_progress newest=${newest}i 0`])
  }

  async listGaps(): Promise<number[]> {
    // Rejects for a newer format, whose gaps must not be filled.
    await this.database.readCheckpoint()
    const gaps = await this.readOpenGaps(Date.now() - GAP_SETTLE_MS)
    return gaps.map(({ to }) => to)
  }

  async readGapStart(gap: number): Promise<number> {
    return (await this.readOpenGaps(gap)).reduce((start, { from }) => Math.min(start, from), gap)
  }

  async closeGap(gap: number): Promise<void> {
    const gaps = await this.readOpenGaps(gap)
    if (gaps.length > 0) await this.writeState(gaps.map(({ to }) => `gauge_gap open=false ${to}`))
  }

  async countByMinute(range: SampleTimeRange): Promise<[minute: number, count: number][]> {
    const counts = new Map<number, number>()
    for (const [measurement, field] of Object.entries(COUNTED_FIELDS)) {
      const rows = await this.influx.queryRows(
        `SELECT count("${field}") ${formatSource(measurement, range)} GROUP BY time(1m) fill(none)`,
      )
      for (const [time, count] of rows)
        counts.set(Number(time), (counts.get(Number(time)) ?? 0) + Number(count))
    }
    return [...counts].sort(([a], [b]) => a - b)
  }

  async readPoints(range: SampleTimeRange): Promise<string[]> {
    const points: string[] = []
    for (const measurement of Object.keys(COUNTED_FIELDS)) {
      const [found = []] = await this.influx.query(`SELECT * ${formatSource(measurement, range)} GROUP BY *`)
      for (const series of found)
        for (const { time, ...fields } of toRecords(series))
          points.push(formatGaugePoint(measurement, series.tags ?? {}, fields, time!))
    }
    return points
  }

  readResourceSeries(
    steps: Steps,
    hostnames: readonly string[],
    resource?: ResourceName,
  ): Promise<ResourceSeries[]> {
    return queryResourceSeries(this.influx, steps, hostnames, resource)
  }

  readOpticsSeries(
    steps: Steps,
    filter: InterfaceFilter,
    quantity?: OpticsQuantity,
  ): Promise<OpticsSeries[]> {
    return queryOpticsSeries(this.influx, steps, filter, quantity)
  }

  readResourcesAt(at: number, hostnames: readonly string[]): Promise<Map<string, Sample<'resources'>>> {
    return queryResourcesAt(this.influx, at, hostnames)
  }

  private async readOpenGaps(until: number): Promise<SampleTimeRange[]> {
    const rows = await this.influx.queryRows(
      `SELECT since FROM ${GAP_SOURCE} WHERE "open" = true AND time <= ${until}ms`,
    )
    return rows.map(([to, from]) => ({ from: Number(from), to: Number(to) }))
  }

  private writeState(lines: readonly string[]): Promise<void> {
    return this.influx.write(INFLUX_DATABASE, STATE_RETENTION_POLICY, lines)
  }
}

const formatSource = (measurement: string, range: SampleTimeRange) =>
  `FROM ${qualifyMeasurement(measurement)} WHERE ${formatTimeCondition(range)}`
