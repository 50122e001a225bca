import { sizesOf } from '../../history/maintenance/size-retention.ts'
import { notes } from '../../model/messages/warnings.ts'
import { ownLines } from '../../model/queries/specs.ts'
import { GB, pastBytes, pastDays } from '../../model/settings/limits.ts'
import { buildStalenessWarnings } from '../../store/read/staleness.ts'
import { shownAs, shownNames } from '../../tables/index.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { formatBytes } from '../../text/format/units.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { answerOf, fitting, type Question, unknownHost } from '../core/handler.ts'
import { number, numberOrNull, seconds, text } from '../core/json-schema.ts'

const DAY_MS = 86_400_000
const NOTHING = { markerTime: 0, writableSince: 0 }
/** What came in less is no measure of a day, in milliseconds. */
const SHORT_MS = 3_600_000

/** How far back this server can be asked of each table, and what sets an end to that. */
export const retentionQuestion: Question = {
  name: ownLines.retention.name,
  command: {
    line: ownLines.retention,
    records: {
      name: 'retention',
      fields: {
        ...{ table: text, days: number, gigabytes: numberOrNull, since: seconds, bytes: number },
        bytesPerDay: numberOrNull,
      },
    },
  },
  async answer(asked, { past }, now) {
    const { begin, file } = past.kept(now)
    const limits = file.limits()
    const known = new Map(file.tablesSince().map(({ table, since }) => [table, since]))
    const sizes = Map.groupBy(file.sizesOfTables(), ({ table }) => shownAs(table))
    const tables = shownNames.map((table) => {
      const parts = sizes.get(table) ?? []
      const since = Math.max(begin, ...parts.map((part) => known.get(part.table) ?? 0))
      const bytes = parts.reduce((sum, part) => sum + part.bytes, 0)
      return {
        ...{ table, days: pastDays(limits, table), since: since / 1000, bytes },
        gigabytes: (pastBytes(limits, table) ?? 0) / GB || null,
        bytesPerDay: now - since < SHORT_MS ? null : Math.round((bytes * DAY_MS) / (now - since)),
      }
    })
    const listing = {
      name: 'retention',
      count: tables.length,
      heads: ['Table', 'Kept For', 'Kept Since', 'Size', 'More A Day'],
      cells: () =>
        tables.map(({ table, days, gigabytes, since, bytes, bytesPerDay }) => [
          table,
          `${days}d${gigabytes === null ? '' : `, ${gigabytes} GB`}`,
          ...[formatIsoSeconds(since * 1000), formatBytes(bytes)],
          bytesPerDay === null ? '-' : formatBytes(bytesPerDay),
        ]),
      records: () => tables,
    }
    return answerOf(
      listing,
      asked,
      buildStalenessWarnings(await past.at(now, now).health(), now),
      { ...NOTHING, markerTime: now },
      now,
    )
  },
}

/** How far back this server can be asked, and which hosts take the room of it. */
export const pastQuestion: Question = {
  name: ownLines.past.name,
  command: {
    line: ownLines.past,
    records: { name: 'past', fields: { hostname: text, since: seconds, bytes: number } },
  },
  async answer(asked, { past }, now) {
    const { begin, days, bytes, most, file } = past.kept(now)
    const since = new Map(file.shortened().map((one) => [one.host, one.since]))
    const fits = fitting(asked.hostname)
    const hosts = [...sizesOf(file)]
      .filter(([host]) => host !== '' && fits(host))
      .map(([hostname, size]) => ({
        hostname,
        since: Math.max(begin, since.get(hostname) ?? 0),
        bytes: size,
      }))
      .sort((a, b) => b.bytes - a.bytes || naturalCompare(a.hostname, b.hostname))
    const known = [
      notes.of('past-kept', {
        time: formatIsoSeconds(begin),
        days,
        size: formatBytes(bytes),
        growth: now - begin < SHORT_MS ? '' : formatBytes((bytes * DAY_MS) / (now - begin)),
        most: formatBytes(most),
      }),
      ...file
        .unknown()
        .map(({ from, until, why }) =>
          notes.of('changes-unknown', { from: formatIsoSeconds(from), until: formatIsoSeconds(until), why }),
        ),
      ...buildStalenessWarnings(await past.at(now, now).health(), now),
      ...(hosts.length > 0 ? [] : unknownHost([], asked.hostname)),
    ]
    const listing = {
      name: 'past',
      count: hosts.length,
      heads: ['Hostname', 'Kept Since', 'Size'],
      cells: () => hosts.map((one) => [one.hostname, formatIsoSeconds(one.since), formatBytes(one.bytes)]),
      records: () => hosts.map((one) => ({ ...one, since: one.since / 1000 })),
    }
    return answerOf(listing, asked, known, { ...NOTHING, markerTime: now }, now)
  },
}
