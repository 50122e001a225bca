import { ApiError } from '../../model/messages/errors.ts'
import { queryWarnings, type Warning, warningsToJson } from '../../model/messages/warnings.ts'
import { parseEntryTime } from '../../model/protocol/entry-id.ts'
import { builtinQueries } from '../../model/queries/specs.ts'
import type { AgentRecord } from '../../model/queries/store-reader.ts'
import { errorMessage } from '../../platform/log.ts'
import { INTERFACE_COUNTERS, type InterfaceCounter } from '../../stats/influx/constants.ts'
import type { InfluxStore } from '../../stats/influx/store.ts'
import { type InterfaceUsage, usageIn } from '../../stats/rates.ts'
import { buildReplicaWarnings, isReplicaStale } from '../../store/read/staleness.ts'
import { createNameFilter } from '../../tables/core/filters.ts'
import { linkTable } from '../../tables/link/link.ts'
import { formatAge } from '../../text/format/duration.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { formatTable } from '../../text/format/table.ts'
import { formatSiUnits } from '../../text/format/units.ts'
import { createHostMatcher } from '../../text/net/hostname.ts'
import { isGlobPattern } from '../../text/parse/glob.ts'
import {
  buildUnknownHostWarnings,
  type QueryHandler,
  type QueryParams,
  type QueryResult,
  type QuerySources,
} from '../core/handler.ts'
import { nullableNumberSchema, numberSchema, stringSchema, timestampSchema } from '../core/json-schema.ts'
import { buildNotFoundWarnings } from '../core/not-found-warnings.ts'
import { parseTimeRange } from '../core/time-range.ts'

/** The range where none is given, in milliseconds: 20 samples. */
const RANGE_MS = 5 * 60 * 1000
/** What InfluxDB may lack of the stream before that is said, in milliseconds. */
const BEHIND_MS = 30_000

type Column = readonly [head: string, cell: (usage: InterfaceUsage) => string]

const total = (counter: InterfaceCounter) => (usage: InterfaceUsage) => String(usage.totals[counter])
const rate = (counter: InterfaceCounter) => (usage: InterfaceUsage) => {
  const bits = perSecond(usage, usage.totals[counter] * 8)
  return bits === null ? '-' : formatSiUnits(bits, 'bit/s')
}
const name: readonly Column[] = [
  ['Hostname', ({ hostname }) => hostname],
  ['Interface', (usage) => usage.interface],
]
const over: Column = ['Over', ({ from, to }) => formatAge(to - from)]
const traffic: readonly Column[] = [
  ...name,
  ['RX Rate', rate('rx_bytes')],
  ['TX Rate', rate('tx_bytes')],
  ['RX Bytes', total('rx_bytes')],
  ['TX Bytes', total('tx_bytes')],
  ['RX Packets', total('rx_packets')],
  ['TX Packets', total('tx_packets')],
  ['RX Multicast', total('rx_multicast')],
  over,
]
const troubles: readonly Column[] = [
  ...name,
  ['RX Errors', total('rx_errs')],
  ['RX Drops', total('rx_drop')],
  ['RX Frame', total('rx_frame')],
  ['TX Errors', total('tx_errs')],
  ['TX Drops', total('tx_drop')],
  ['TX Carrier', total('tx_carrier')],
  ['TX Colls', total('tx_colls')],
  over,
]

/**
 * From the InfluxDB of this server: what each interface counted in a range, and the mean rate. Rejects with a
 * sentence if Redis or InfluxDB does not answer.
 */
export const interfaceStatsHandler: QueryHandler = {
  name: builtinQueries['interface-stats'].name,
  command: {
    line: builtinQueries['interface-stats'],
    records: {
      name: 'interface-stats',
      fields: {
        hostname: stringSchema,
        interface: stringSchema,
        rxBitsPerSecond: nullableNumberSchema,
        txBitsPerSecond: nullableNumberSchema,
        ...Object.fromEntries(INTERFACE_COUNTERS.map((counter) => [counter, numberSchema])),
        samples: numberSchema,
        firstSample: timestampSchema,
        lastSample: timestampSchema,
      },
      extraFields: { from: timestampSchema, to: timestampSchema },
    },
  },
  execute: showInterfaceStats,
}

async function showInterfaceStats(
  { hostname, args }: QueryParams,
  { store: reader, statistics }: QuerySources,
  now: number,
): Promise<QueryResult> {
  const range = rangeOf(args, now)
  const fits = createHostMatcher(hostname ?? '*')
  const [agents, health, end] = await Promise.all([reader.agents(fits), reader.health(), reader.statsEnd()])
  const port = args.interface
  const asked = {
    ...(agents.length === 1 ? { hostname: agents[0]!.hostname } : {}),
    ...(typeof port === 'string' && !isGlobPattern(port) ? { interface: port } : {}),
  }
  const { found, upTo } = await read(statistics, range, asked)
  const portFits = createNameFilter(args, 'interface')
  const hostnames = new Set(agents.map(({ hostname }) => hostname))
  const usages = found
    .filter((usage) => hostnames.has(usage.hostname) && portFits(usage.interface))
    .sort((a, b) => naturalCompare(a.hostname, b.hostname) || naturalCompare(a.interface, b.interface))
  // An interface is there without samples too, if the table of links has it.
  const links = async () => (await reader.rows([linkTable.name], [...hostnames])).flat()
  const unknown =
    usages.length > 0
      ? []
      : await buildNotFoundWarnings({ table: linkTable, show: linkTable.shows[0]! }, args, [], links)
  const known = [
    ...buildReplicaWarnings(health, now),
    ...(isReplicaStale(health, now) ? [] : behind(end, upTo)),
    ...unknown,
    ...aboutAgents(agents, hostname),
  ]
  if (args.json === true) return { json: statisticsJson(usages, range, known), warnings: known }
  if (usages.length === 0) return { text: 'No matching interface-stats records found\n', warnings: known }
  const columns = args.errors === true ? troubles : traffic
  const heads = columns.map(([head]) => head)
  const cells = usages.map((usage) => columns.map(([, cell]) => cell(usage)))
  return { text: `Matching interface-stats records:\n${formatTable(heads, cells)}`, warnings: known }
}

function rangeOf(args: QueryParams['args'], now: number): { from: number; to: number } {
  const { from, to } = parseTimeRange({ args }, now) ?? { from: now - RANGE_MS, to: now }
  // InfluxDB has no times before 1677.
  return { from: Math.max(0, from), to: Math.max(0, to) + 1 }
}

/** What all interfaces did in the range that is asked for. Rejects as the question does. */
export async function readInterfaceUsage(
  { args }: QueryParams,
  { statistics }: QuerySources,
  now: number,
): Promise<readonly InterfaceUsage[]> {
  return (await read(statistics, rangeOf(args, now), {})).found
}

async function read(database: InfluxStore, range: { from: number; to: number }, asked: object) {
  try {
    // First what has one statement only: of several, a missing database leaves but "not executed".
    const progress = await database.readCheckpoint()
    const found = await usageIn(database, range, asked)
    return { found, upTo: parseEntryTime(progress?.id ?? '0-0') }
  } catch (error) {
    if (error instanceof ApiError) throw error
    throw new Error(
      `cannot read interface statistics on this server: ${errorMessage(error)} (check the netq-influxdb and netq-stats-pushd services)`,
    )
  }
}

/** @param end when the newest entry of the stream was written; undefined if there is none */
function behind(end: number | undefined, upTo: number): Warning[] {
  if (end === undefined || end - upTo < BEHIND_MS) return []
  return [queryWarnings.create('samples-late', { seconds: (end - upTo) / 1000 })]
}

function aboutAgents(agents: readonly AgentRecord[], pattern: string | undefined): Warning[] {
  const unknown = buildUnknownHostWarnings(agents, pattern)
  if (unknown.length > 0 || agents.some(({ info }) => info.stats === true)) return unknown
  return [queryWarnings.create('statistics-off', pattern === undefined ? {} : { hostname: pattern })]
}

function perSecond({ from, to }: InterfaceUsage, value: number): number | null {
  return to > from ? (value * 1000) / (to - from) : null
}

function statisticsJson(
  usages: readonly InterfaceUsage[],
  range: { from: number; to: number },
  known: readonly Warning[],
): object {
  const records = usages.map((usage) => ({
    hostname: usage.hostname,
    interface: usage.interface,
    rxBitsPerSecond: perSecond(usage, usage.totals.rx_bytes * 8),
    txBitsPerSecond: perSecond(usage, usage.totals.tx_bytes * 8),
    ...usage.totals,
    samples: usage.samples,
    firstSample: usage.from / 1000,
    lastSample: usage.to / 1000,
  }))
  return {
    ...warningsToJson(known),
    'interface-stats': records,
    from: range.from / 1000,
    to: (range.to - 1) / 1000,
    truncatedResult: false,
  }
}
