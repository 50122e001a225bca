import { readHostSizes } from '../../history/maintenance/size-retention.ts'
import { queryWarnings } from '../../model/messages/warnings.ts'
import { builtinQueries } from '../../model/queries/specs.ts'
import { BYTES_PER_GB, resolveHistoryBytes, resolveHistoryDays } from '../../model/settings/limits.ts'
import { buildStalenessWarnings } from '../../store/read/staleness.ts'
import { getTableTitle, visibleTableTitles } from '../../tables/index.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { formatBytes } from '../../text/format/units.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import {
  buildUnknownHostWarnings,
  createHostFilter,
  type QueryHandler,
  renderResultTable,
} from '../core/handler.ts'
import { nullableNumberSchema, numberSchema, stringSchema, timestampSchema } from '../core/json-schema.ts'

const DAY_MS = 86_400_000
const NOTHING = { markerTime: 0, writableSince: 0 }
/** What came in less is no measure of a day, in milliseconds. */
const SHORT_MS = 3_600_000

/** How far back this server can be asked of each table, and what sets an end to that. */
export const retentionHandler: QueryHandler = {
  name: builtinQueries.retention.name,
  command: {
    line: builtinQueries.retention,
    records: {
      name: 'retention',
      fields: {
        ...{
          table: stringSchema,
          days: numberSchema,
          gigabytes: nullableNumberSchema,
          since: timestampSchema,
          bytes: numberSchema,
        },
        bytesPerDay: nullableNumberSchema,
      },
    },
  },
  async execute(asked, { history }, now) {
    const { begin, file } = history.readUsage(now)
    const limits = file.readLimits()
    const known = new Map(file.readTableCutoffs().map(({ table, since }) => [table, since]))
    const sizes = Map.groupBy(file.readTableSizes(), ({ table }) => getTableTitle(table))
    const tables = visibleTableTitles.map((table) => {
      const parts = sizes.get(table) ?? []
      const since = Math.max(begin, ...parts.map((part) => known.get(part.table) ?? 0))
      const bytes = parts.reduce((sum, part) => sum + part.bytes, 0)
      return {
        ...{ table, days: resolveHistoryDays(limits, table), since: since / 1000, bytes },
        gigabytes: (resolveHistoryBytes(limits, table) ?? 0) / BYTES_PER_GB || null,
        bytesPerDay: now - since < SHORT_MS ? null : Math.round((bytes * DAY_MS) / (now - since)),
      }
    })
    const listing = {
      name: 'retention',
      count: tables.length,
      headers: ['Table', 'Kept For', 'Kept Since', 'Size', 'More A Day'],
      cells: () =>
        tables.map(({ table, days, gigabytes, since, bytes, bytesPerDay }) => [
          table,
          `${days}d${gigabytes === null ? '' : `, ${gigabytes} GB`}`,
          ...[formatIsoSeconds(since * 1000), formatBytes(bytes)],
          bytesPerDay === null ? '-' : formatBytes(bytesPerDay),
        ]),
      records: () => tables,
    }
    return renderResultTable(
      listing,
      asked,
      buildStalenessWarnings(await history.openAt(now, now).health(), now),
      { ...NOTHING, markerTime: now },
      now,
    )
  },
}

/** How far back this server can be asked, and which hosts take the room of it. */
export const storageHandler: QueryHandler = {
  name: builtinQueries.past.name,
  command: {
    line: builtinQueries.past,
    records: {
      name: 'past',
      fields: { hostname: stringSchema, since: timestampSchema, bytes: numberSchema },
    },
  },
  async execute(asked, { history }, now) {
    const { begin, retentionDays, bytes, maxBytes, file } = history.readUsage(now)
    const since = new Map(file.readHostCutoffs().map((one) => [one.host, one.since]))
    const fits = createHostFilter(asked.hostname)
    const hosts = [...readHostSizes(file)]
      .filter(([host]) => host !== '' && fits(host))
      .map(([hostname, size]) => ({
        hostname,
        since: Math.max(begin, since.get(hostname) ?? 0),
        bytes: size,
      }))
      .sort((a, b) => b.bytes - a.bytes || naturalCompare(a.hostname, b.hostname))
    const known = [
      queryWarnings.create('past-kept', {
        time: formatIsoSeconds(begin),
        days: retentionDays,
        size: formatBytes(bytes),
        growth: now - begin < SHORT_MS ? '' : formatBytes((bytes * DAY_MS) / (now - begin)),
        most: formatBytes(maxBytes),
      }),
      ...file.readUnknownRanges().map(({ from, until, why }) =>
        queryWarnings.create('changes-unknown', {
          from: formatIsoSeconds(from),
          until: formatIsoSeconds(until),
          why,
        }),
      ),
      ...buildStalenessWarnings(await history.openAt(now, now).health(), now),
      ...(hosts.length > 0 ? [] : buildUnknownHostWarnings([], asked.hostname)),
    ]
    const listing = {
      name: 'past',
      count: hosts.length,
      headers: ['Hostname', 'Kept Since', 'Size'],
      cells: () => hosts.map((one) => [one.hostname, formatIsoSeconds(one.since), formatBytes(one.bytes)]),
      records: () => hosts.map((one) => ({ ...one, since: one.since / 1000 })),
    }
    return renderResultTable(listing, asked, known, { ...NOTHING, markerTime: now }, now)
  },
}
