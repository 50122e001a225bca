import { NewerFormatError, requireSupportedVersion } from '../../base/platform/storage-format.ts'
import { INTERFACE_COUNTERS } from '../../protocol/stats/counter-increases.ts'
import type { StatsStreamEntry } from '../../protocol/stats/samples.ts'
import type { GaugeStore } from '../gauge-store.ts'
import type { InterfaceFilter, SampleTimeRange } from '../sample-archive.ts'
import type { InterfaceCounterDeltas, InterfaceSampleSeries, StatsCheckpoint, StatsStore } from '../store.ts'
import { InfluxBadRequestError, InfluxClient } from './client.ts'
import type { InfluxEndpoint } from './credentials.ts'
import { InfluxGaugeStore } from './gauge-store.ts'
import { queryInterfaceSamples, queryInterfaceUsage } from './interface-usage-query.ts'
import { csvToLineProtocol, entryToLineProtocol } from './line-protocol.ts'
import {
  INFLUX_ADMIN_USER,
  INFLUX_DATABASE,
  INFLUX_READER_USER,
  QUALIFIED_SAMPLES_MEASUREMENT,
  qualifyMeasurement,
  SAMPLES_RETENTION_POLICY,
  STATE_RETENTION_POLICY,
} from './names-and-ports.ts'
import { formatTimeCondition } from './series-selection.ts'

/** InfluxDB rejects requests over 25 MB, and a point with long names and numbers takes 700 bytes. */
const MAX_POINTS_PER_WRITE = 5000

const PROGRESS_SOURCE = qualifyMeasurement('progress', STATE_RETENTION_POLICY)
const GAP_SOURCE = qualifyMeasurement('gap', STATE_RETENTION_POLICY)

/**
 * Stores the samples in the local InfluxDB, together with the writer's state, so that the two stay consistent
 * if the database is lost or restored.
 * In the retention policy `state`, `progress` is a single point at time 0. `gap` has a point at each time
 * before which the stream was already trimmed; it stays open until the gap has been backfilled.
 */
export class InfluxStore implements StatsStore {
  readonly gauges: GaugeStore
  private readonly influx: InfluxClient

  constructor(endpoint: InfluxEndpoint) {
    this.influx = new InfluxClient(endpoint)
    this.gauges = new InfluxGaugeStore(this.influx, this)
  }

  /** Any client may create the first administrator, so others must not reach InfluxDB (see read-proxy.ts). */
  async ensureUsers(admin: string, reader: string): Promise<void> {
    await this.influx.query(`CREATE USER "${INFLUX_ADMIN_USER}" WITH PASSWORD '${admin}' WITH ALL PRIVILEGES`)
    // If the user exists with another password, an operator has set that password.
    await this.influx.query(`CREATE USER "${INFLUX_READER_USER}" WITH PASSWORD '${reader}'`).catch(() => {})
  }

  async ensureDatabase(days: number): Promise<void> {
    // A database of a newer format must stay unchanged. The database may not exist yet.
    await this.readCheckpoint().catch((error: unknown) => {
      if (error instanceof NewerFormatError) throw error
    })
    // Samples expire in whole shards. These are InfluxDB's default shard durations for each retention.
    const shard = days < 2 ? '1h' : days <= 180 ? '1d' : '7d'
    // InfluxDB would apply a duration by its own clock, and delete everything if that is briefly far ahead.
    const retention = `DURATION INF REPLICATION 1 SHARD DURATION ${shard}`
    await this.influx
      .query(`CREATE DATABASE "${INFLUX_DATABASE}" WITH ${retention} NAME "${SAMPLES_RETENTION_POLICY}"`)
      // The database exists with a different retention.
      .catch(() =>
        this.influx.query(
          `ALTER RETENTION POLICY "${SAMPLES_RETENTION_POLICY}" ON "${INFLUX_DATABASE}" ${retention} DEFAULT`,
        ),
      )
    await this.influx.query(`GRANT READ ON "${INFLUX_DATABASE}" TO "${INFLUX_READER_USER}"`)
    await this.influx.query(
      `CREATE RETENTION POLICY "${STATE_RETENTION_POLICY}" ON "${INFLUX_DATABASE}" DURATION INF REPLICATION 1`,
    )
  }

  async deleteBefore(cutoff: number): Promise<void> {
    const [series = []] = await this.influx.query('SHOW SHARDS')
    for (const { columns, values = [] } of series)
      for (const row of values) {
        const shard = Object.fromEntries(columns.map((column, i) => [column, String(row[i])]))
        const hasSamples =
          shard.database === INFLUX_DATABASE && shard.retention_policy === SAMPLES_RETENTION_POLICY
        if (hasSamples && Date.parse(shard.end_time!) <= cutoff)
          await this.influx.query(`DROP SHARD ${shard.id}`)
      }
  }

  writeEntries(entries: readonly StatsStreamEntry[]): Promise<string | undefined> {
    return this.write(entries.flatMap(entryToLineProtocol))
  }

  async write(points: readonly string[]): Promise<string | undefined> {
    let rejection: string | undefined
    for (let i = 0; i < points.length; i += MAX_POINTS_PER_WRITE) {
      try {
        await this.influx.write(
          INFLUX_DATABASE,
          SAMPLES_RETENTION_POLICY,
          points.slice(i, i + MAX_POINTS_PER_WRITE),
        )
      } catch (error) {
        if (!(error instanceof InfluxBadRequestError)) throw error
        rejection = error.message
      }
    }
    return rejection
  }

  async readCheckpoint(): Promise<StatsCheckpoint | undefined> {
    const rows = await this.influx.queryRows(`SELECT id, replid, formatVersion FROM ${PROGRESS_SOURCE}`)
    const [, id, replid, version] = rows[0] ?? []
    requireSupportedVersion('statistics', `the InfluxDB database ${INFLUX_DATABASE}`, Number(version ?? 1))
    return typeof id === 'string' && typeof replid === 'string' ? { id, replid } : undefined
  }

  async saveCheckpoint({ id, replid }: StatsCheckpoint, gapBefore?: number): Promise<void> {
    const lines = [`progress id="${id}",replid="${replid}" 0`]
    if (gapBefore !== undefined) lines.push(`gap open=true ${gapBefore}`)
    await this.influx.write(INFLUX_DATABASE, STATE_RETENTION_POLICY, lines)
  }

  async listGaps(): Promise<number[]> {
    // Rejects for a newer format, whose gaps must not be filled.
    await this.readCheckpoint()
    const rows = await this.influx.queryRows(`SELECT "open" FROM ${GAP_SOURCE} WHERE "open" = true`)
    return rows.map(([time]) => Number(time))
  }

  async closeGap(gap: number): Promise<void> {
    await this.influx.write(INFLUX_DATABASE, STATE_RETENTION_POLICY, [`gap open=false ${gap}`])
  }

  async countByMinute(range: SampleTimeRange): Promise<[minute: number, count: number][]> {
    const rows = await this.influx.queryRows(
      `SELECT count(rx_bytes) FROM ${QUALIFIED_SAMPLES_MEASUREMENT} WHERE ${formatTimeCondition(range)} GROUP BY time(1m) fill(none)`,
    )
    return rows.map(([time, count]) => [Number(time), Number(count)])
  }

  async readPoints(range: SampleTimeRange): Promise<string[]> {
    const columns = ['hostname::tag', 'interface::tag', ...INTERFACE_COUNTERS].join(', ')
    const statement = `SELECT ${columns} FROM ${QUALIFIED_SAMPLES_MEASUREMENT} WHERE ${formatTimeCondition(range)}`
    return csvToLineProtocol(await this.influx.queryCsv(statement))
  }

  readUsage(range: SampleTimeRange, filter: InterfaceFilter): Promise<InterfaceCounterDeltas[]> {
    return queryInterfaceUsage(this.influx, range, filter)
  }

  readSamples(range: SampleTimeRange, filter: InterfaceFilter): Promise<InterfaceSampleSeries[]> {
    return queryInterfaceSamples(this.influx, range, filter)
  }
}
