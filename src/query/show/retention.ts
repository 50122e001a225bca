import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatBytes } from '../../base/text/format/units.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { readHostSizes } from '../../history/maintenance/size-retention.ts'
import { readLosses } from '../../history/storage/lost-changes.ts'
import { queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { BYTES_PER_GB, resolveHistoryBytes, resolveHistoryDays } from '../../protocol/values/limits.ts'
import { buildLossWarnings, buildStalenessWarnings } from '../../store/read/replica-staleness.ts'
import { getTableTitle, queryableTableTitles } from '../../tables/index.ts'
import {
  buildUnknownHostWarnings,
  createHostFilter,
  defineQuery,
  renderResultTable,
} from '../core/handler.ts'
import { nullableNumberSchema, numberSchema, stringSchema, timestampSchema } from '../core/json-schema.ts'
import { defineColumns, toHeaders, withFormat } from '../core/result-columns.ts'

const DAY_MS = 86_400_000

/** A shorter history is too little to extrapolate daily growth from. */
const MIN_GROWTH_SAMPLE_MS = 3_600_000

const sinceSchema = withFormat(timestampSchema, 'time')
const sizeSchema = withFormat(numberSchema, 'bytes')

const RETENTION_SCHEMA = {
  name: 'retention',
  columns: defineColumns({
    table: 'Table',
    days: { title: 'Kept For', parts: ['days', 'gigabytes'] },
    since: 'Kept Since',
    bytes: 'Size',
    bytesPerDay: 'More A Day',
  }),
  fields: {
    table: stringSchema,
    days: withFormat(numberSchema, 'days'),
    gigabytes: withFormat(nullableNumberSchema, 'gigabytes'),
    since: sinceSchema,
    bytes: sizeSchema,
    bytesPerDay: withFormat(nullableNumberSchema, 'bytes'),
  },
}

/** Handles `show retention`: the history kept for each table on this server, and its limits. */
export const retentionHandler = defineQuery(
  builtinQueries.retention,
  RETENTION_SCHEMA,
  async (params, { history }, now) => {
    const { begin, file } = history.readUsage(now)
    const limits = file.metadata.readLimits()
    const sinceByTable = new Map(file.metadata.readTableCutoffs().map(({ table, since }) => [table, since]))
    const sizes = Map.groupBy(file.readTableSizes(), ({ table }) => getTableTitle(table))
    const tables = queryableTableTitles.map((table) => {
      const tableSizes = sizes.get(table) ?? []
      const since = Math.max(begin, ...tableSizes.map((size) => sinceByTable.get(size.table) ?? 0))
      const bytes = tableSizes.reduce((sum, size) => sum + size.bytes, 0)
      return {
        table,
        days: resolveHistoryDays(limits, table),
        since: since / 1000,
        bytes,
        gigabytes: (resolveHistoryBytes(limits, table) ?? 0) / BYTES_PER_GB || null,
        bytesPerDay: now - since < MIN_GROWTH_SAMPLE_MS ? null : Math.round((bytes * DAY_MS) / (now - since)),
      }
    })
    const resultTable = {
      name: 'retention',
      count: tables.length,
      headers: toHeaders(RETENTION_SCHEMA.columns),
      cells: () =>
        tables.map(({ table, days, gigabytes, since, bytes, bytesPerDay }) => [
          table,
          `${days}d${gigabytes === null ? '' : `, ${gigabytes} GB`}`,
          ...[formatIsoSeconds(since * 1000), formatBytes(bytes)],
          bytesPerDay === null ? '-' : formatBytes(bytesPerDay),
        ]),
      records: () => tables,
    }
    const health = await history.openAt(now, now).health()
    return renderResultTable(resultTable, params, buildStalenessWarnings(health, now))
  },
)

const STORAGE_SCHEMA = {
  name: 'past',
  columns: defineColumns({ hostname: 'Hostname', since: 'Kept Since', bytes: 'Size' }),
  fields: { hostname: stringSchema, since: sinceSchema, bytes: sizeSchema },
}

/** Handles `show storage`: the extent of this server's history, and its disk usage by host. */
export const historyStorageHandler = defineQuery(
  builtinQueries.past,
  STORAGE_SCHEMA,
  async (params, { history }, now) => {
    const { begin, retentionDays, bytes, maxBytes, file } = history.readUsage(now)
    const since = new Map(file.metadata.readHostCutoffs().map((entry) => [entry.host, entry.since]))
    const matchesHost = createHostFilter(params)
    const hosts = [...readHostSizes(file)]
      .filter(([host]) => host !== '' && matchesHost(host))
      .map(([hostname, size]) => ({
        hostname,
        since: Math.max(begin, since.get(hostname) ?? 0),
        bytes: size,
      }))
      .sort((a, b) => b.bytes - a.bytes || naturalCompare(a.hostname, b.hostname))
    const warnings = [
      queryWarnings.create('past-kept', {
        time: formatIsoSeconds(begin),
        days: retentionDays,
        size: formatBytes(bytes),
        growth: now - begin < MIN_GROWTH_SAMPLE_MS ? '' : formatBytes((bytes * DAY_MS) / (now - begin)),
        most: formatBytes(maxBytes),
      }),
      ...file.metadata.readUnknownRanges().map(({ from, until, why }) =>
        queryWarnings.create('changes-unknown', {
          from: formatIsoSeconds(from),
          until: formatIsoSeconds(until),
          why,
        }),
      ),
      ...buildLossWarnings(readLosses(file, begin, now), createHostFilter(params)),
      ...buildStalenessWarnings(await history.openAt(now, now).health(), now),
      ...(hosts.length > 0 ? [] : buildUnknownHostWarnings([], params.hostname)),
    ]
    const resultTable = {
      name: 'past',
      count: hosts.length,
      headers: toHeaders(STORAGE_SCHEMA.columns),
      cells: () =>
        hosts.map((entry) => [entry.hostname, formatIsoSeconds(entry.since), formatBytes(entry.bytes)]),
      records: () => hosts.map((entry) => ({ ...entry, since: entry.since / 1000 })),
    }
    return renderResultTable(resultTable, params, warnings)
  },
)
