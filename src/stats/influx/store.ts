import { NewerFormatError, requireSupportedVersion } from '../../platform/storage-format.ts'
import { InfluxBadRequestError, InfluxClient, type InfluxSeries } from './client.ts'
import {
  INFLUX_ADMIN_USER,
  INFLUX_DATABASE,
  INFLUX_READER_USER,
  INTERFACE_COUNTERS,
  SAMPLES_POLICY,
  SAMPLES_SOURCE,
  STATE_POLICY,
} from './constants.ts'
import type { InfluxEndpoint } from './credentials.ts'
import { csvToPoints } from './line-protocol.ts'

/**
 * Points in one request: InfluxDB refuses one of more than 25 MB, and a point of long names and numbers has
 * 700 bytes.
 */
const MAX_POINTS_PER_WRITE = 5000

/** How far netq-stats-pushd has written the stream. */
export interface StatsCheckpoint {
  /** The last entry that was written. */
  readonly id: string
  /** The replication id of the Redis in which it had that number. */
  readonly replid: string
}

/** A time in the samples, from..to (ms since the epoch), to not included. */
export interface SampleRange {
  readonly from: number
  readonly to: number
}

/**
 * The database of the statistics in this server's InfluxDB: the samples and, beside them, what
 * netq-stats-pushd has to remember of them, so that it is as old as they are, whatever happens to this
 * InfluxDB.
 *
 * In the retention policy `state`: `progress` is one point, at time 0; `gap` has a point for each time before
 * which the stream did not reach back (its time is that time), open until the gap was filled from the other
 * servers.
 */
export class InfluxStore {
  private readonly influx: InfluxClient

  constructor(endpoint: InfluxEndpoint) {
    this.influx = new InfluxClient(endpoint)
  }

  /**
   * Makes its users unless they are there: the administrator with the password of the one who asks, and one
   * who may read the statistics. An InfluxDB without an administrator lets whoever comes first make one, so
   * nobody else may reach it before (read-proxy.ts).
   */
  async ensureUsers(admin: string, reader: string): Promise<void> {
    await this.influx.query(`CREATE USER "${INFLUX_ADMIN_USER}" WITH PASSWORD '${admin}' WITH ALL PRIVILEGES`)
    // There, with another password, it is an operator's.
    await this.influx.query(`CREATE USER "${INFLUX_READER_USER}" WITH PASSWORD '${reader}'`).catch(() => {})
  }

  /**
   * Makes the database unless it is there, lets its reader read it, and sets for how many days it keeps
   * samples.
   */
  async ensureDatabase(days: number): Promise<void> {
    // Changing the retention deletes samples, so the format is checked first. The database may not exist yet.
    await this.readCheckpoint().catch((error: unknown) => {
      if (error instanceof NewerFormatError) throw error
    })
    // InfluxDB deletes by the shard. Its own choice of their length, which it does not make again when it is
    // altered.
    const shard = days < 2 ? '1h' : days <= 180 ? '1d' : '7d'
    const retention = `DURATION ${days}d REPLICATION 1 SHARD DURATION ${shard}`
    await this.influx
      .query(`CREATE DATABASE "${INFLUX_DATABASE}" WITH ${retention} NAME "${SAMPLES_POLICY}"`)
      // It is there, with another duration.
      .catch(() =>
        this.influx.query(
          `ALTER RETENTION POLICY "${SAMPLES_POLICY}" ON "${INFLUX_DATABASE}" ${retention} DEFAULT`,
        ),
      )
    await this.influx.query(`GRANT READ ON "${INFLUX_DATABASE}" TO "${INFLUX_READER_USER}"`)
    await this.influx.query(
      `CREATE RETENTION POLICY "${STATE_POLICY}" ON "${INFLUX_DATABASE}" DURATION INF REPLICATION 1`,
    )
  }

  /**
   * Writes samples. @returns why InfluxDB did not take some of them and never will, e.g. because they are
   * older than what it keeps; it has taken the others
   */
  async write(points: readonly string[]): Promise<string | undefined> {
    let rejection: string | undefined
    for (let i = 0; i < points.length; i += MAX_POINTS_PER_WRITE) {
      try {
        await this.influx.write(INFLUX_DATABASE, SAMPLES_POLICY, points.slice(i, i + MAX_POINTS_PER_WRITE))
      } catch (error) {
        if (!(error instanceof InfluxBadRequestError)) throw error
        rejection = error.message
      }
    }
    return rejection
  }

  /** Undefined if nothing was ever written. Rejects if there is no database, or it has a newer format. */
  async readCheckpoint(): Promise<StatsCheckpoint | undefined> {
    const [[series] = []] = await this.influx.query(
      `SELECT id, replid, formatVersion FROM ${stateSource('progress')}`,
    )
    const [, id, replid, version] = series?.values[0] ?? []
    requireSupportedVersion('statistics', `the InfluxDB database ${INFLUX_DATABASE}`, Number(version ?? 1))
    return typeof id === 'string' && typeof replid === 'string' ? { id, replid } : undefined
  }

  /** Notes how far the stream is written and, in the same write, a gap before that time (ms). */
  async saveCheckpoint({ id, replid }: StatsCheckpoint, gapBefore?: number): Promise<void> {
    const lines = [`progress id="${id}",replid="${replid}" 0`]
    if (gapBefore !== undefined) lines.push(`gap open=true ${gapBefore}`)
    await this.influx.write(INFLUX_DATABASE, STATE_POLICY, lines)
  }

  /** The times before which samples may be missing, ms since the epoch. */
  async listGaps(): Promise<number[]> {
    // Rejects for a newer format, whose gaps must not be filled.
    await this.readCheckpoint()
    const [[series] = []] = await this.influx.query(
      `SELECT "open" FROM ${stateSource('gap')} WHERE "open" = true`,
    )
    return (series?.values ?? []).map(([time]) => Number(time))
  }

  async closeGap(gap: number): Promise<void> {
    await this.influx.write(INFLUX_DATABASE, STATE_POLICY, [`gap open=false ${gap}`])
  }

  /** How many samples there are in each minute of the range that has any, by the minute's begin (ms). */
  async countByMinute(range: SampleRange): Promise<[minute: number, count: number][]> {
    const [[series] = []] = await this.influx.query(
      `SELECT count(rx_bytes) FROM ${SAMPLES_SOURCE} WHERE ${formatTimeCondition(range)} GROUP BY time(1m) fill(none)`,
    )
    return (series?.values ?? []).map(([time, count]) => [Number(time), Number(count)])
  }

  /** The samples of the range as line protocol. */
  async readPoints(range: SampleRange): Promise<string[]> {
    const columns = ['hostname::tag', 'interface::tag', ...INTERFACE_COUNTERS]
    return csvToPoints(
      await this.influx.queryCsv(
        `SELECT ${columns.join(', ')} FROM ${SAMPLES_SOURCE} WHERE ${formatTimeCondition(range)}`,
      ),
    )
  }

  /** The answers to statements of InfluxQL about the samples. */
  query(statements: string): Promise<InfluxSeries[][]> {
    return this.influx.query(statements)
  }
}

const stateSource = (measurement: string) => `"${INFLUX_DATABASE}"."${STATE_POLICY}"."${measurement}"`

export const formatTimeCondition = ({ from, to }: SampleRange) => `time >= ${from}ms AND time < ${to}ms`
