import { formatAge } from '../../base/text/format/duration.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import { type QueryWarning, warningsToJson } from '../../protocol/messages/query-warnings.ts'
import type { ResultColumn } from '../../protocol/query/column-annotations.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { INTERFACE_COUNTERS, type InterfaceCounter } from '../../protocol/stats/counter-increases.ts'
import type { InterfaceCounterDeltas } from '../../stats/store.ts'
import { defineQuery, type QueryDataSources, type QueryParams, toRecordsBlock } from '../core/handler.ts'
import { parseStatsRange } from '../core/interface-usage.ts'
import { nullableNumberSchema, numberSchema, stringSchema, timestampSchema } from '../core/json-schema.ts'
import { toHeaders, withFormat } from '../core/result-columns.ts'
import { readSelectedInterfaces } from './interface-selection.ts'

interface UsageColumn extends ResultColumn {
  cell(usage: InterfaceCounterDeltas): string
}

const totalColumn = (title: string, field: InterfaceCounter): UsageColumn => ({
  title,
  field,
  cell: (usage) => String(usage.totals[field]),
})
const rateColumn = (title: string, direction: 'rx' | 'tx'): UsageColumn => ({
  title,
  field: `${direction}BitsPerSecond`,
  cell(usage) {
    const bits = toPerSecond(usage, usage.totals[`${direction}_bytes`] * 8)
    return bits === null ? '-' : formatSiUnits(bits, 'bit/s')
  },
})
const KEY_COLUMNS: readonly UsageColumn[] = [
  { title: 'Hostname', field: 'hostname', cell: ({ hostname }) => hostname },
  { title: 'Interface', field: 'interface', cell: (usage) => usage.interface },
]
const DURATION_COLUMN: UsageColumn = {
  title: 'Over',
  field: 'firstSample',
  span: ['firstSample', 'lastSample'],
  cell: ({ from, to }) => formatAge(to - from),
}
const TRAFFIC_COLUMNS: readonly UsageColumn[] = [
  ...KEY_COLUMNS,
  rateColumn('RX Rate', 'rx'),
  rateColumn('TX Rate', 'tx'),
  totalColumn('RX Bytes', 'rx_bytes'),
  totalColumn('TX Bytes', 'tx_bytes'),
  totalColumn('RX Packets', 'rx_packets'),
  totalColumn('TX Packets', 'tx_packets'),
  totalColumn('RX Multicast', 'rx_multicast'),
  DURATION_COLUMN,
]
const ERROR_COLUMNS: readonly UsageColumn[] = [
  ...KEY_COLUMNS,
  totalColumn('RX Errors', 'rx_errs'),
  totalColumn('RX Drops', 'rx_drop'),
  totalColumn('RX Frame', 'rx_frame'),
  totalColumn('TX Errors', 'tx_errs'),
  totalColumn('TX Drops', 'tx_drop'),
  totalColumn('TX Carrier', 'tx_carrier'),
  totalColumn('TX Colls', 'tx_colls'),
  DURATION_COLUMN,
]

const rateSchema = withFormat(nullableNumberSchema, 'bits-per-second')

const INTERFACE_STATS_SCHEMA = {
  name: 'interface-stats',
  columns: TRAFFIC_COLUMNS.map(({ cell, ...column }) => column),
  views: { errors: ERROR_COLUMNS.map(({ cell, ...column }) => column) },
  fields: {
    hostname: stringSchema,
    interface: stringSchema,
    rxBitsPerSecond: rateSchema,
    txBitsPerSecond: rateSchema,
    ...Object.fromEntries(INTERFACE_COUNTERS.map((counter) => [counter, numberSchema])),
    samples: numberSchema,
    firstSample: timestampSchema,
    lastSample: timestampSchema,
  },
  extraFields: { from: timestampSchema, to: timestampSchema },
}

/** Handles `show interface-stats`: counter totals and mean rates over a time range. */
export const interfaceStatsHandler = defineQuery(
  builtinQueries['interface-stats'],
  INTERFACE_STATS_SCHEMA,
  showInterfaceStats,
)

async function showInterfaceStats(params: QueryParams, sources: QueryDataSources, now: number) {
  const { args } = params
  const range = parseStatsRange(args, now)
  const { items: usages, warnings } = await readSelectedInterfaces(params, sources, range, now, (filter) =>
    sources.statistics.readUsage(range, filter),
  )
  if (args.json === true) return { json: toStatsJson(usages, range, warnings), warnings }
  if (usages.length === 0) return { text: 'No matching interface-stats records found\n', warnings }
  const columns = args.errors === true ? ERROR_COLUMNS : TRAFFIC_COLUMNS
  const headers = toHeaders(columns)
  const cells = usages.map((usage) => columns.map(({ cell }) => cell(usage)))
  return { blocks: [toRecordsBlock('interface-stats', headers, cells)], warnings }
}

function toPerSecond({ from, to }: InterfaceCounterDeltas, value: number): number | null {
  return to > from ? (value * 1000) / (to - from) : null
}

function toStatsJson(
  usages: readonly InterfaceCounterDeltas[],
  range: { from: number; to: number },
  warnings: readonly QueryWarning[],
): object {
  const records = usages.map((usage) => ({
    hostname: usage.hostname,
    interface: usage.interface,
    rxBitsPerSecond: toPerSecond(usage, usage.totals.rx_bytes * 8),
    txBitsPerSecond: toPerSecond(usage, usage.totals.tx_bytes * 8),
    ...usage.totals,
    samples: usage.samples,
    firstSample: usage.from / 1000,
    lastSample: usage.to / 1000,
  }))
  return {
    ...warningsToJson(warnings),
    'interface-stats': records,
    from: range.from / 1000,
    to: (range.to - 1) / 1000,
    truncatedResult: false,
  }
}
