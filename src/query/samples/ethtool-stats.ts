import { builtinQueries } from '../../protocol/query/specs.ts'
import { type DriverSample, withoutQueueCounters } from '../../protocol/stats/samples.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import { numberSchema, stringSchema } from '../core/json-schema.ts'
import { defineColumns } from '../core/result-columns.ts'
import { defineSampleQuery } from './sample-query.ts'

/** The other keys are the driver's counters, in lowercase. */
type CountersRecord = { readonly interface: string } & Readonly<Record<string, string | number>>

/** Keeps the driver's spelling for the text form. JSON omits symbols. */
const COUNTERS = Symbol('counters')
type Counter = readonly [name: string, value: number]

/**
 * Handles `show ethtool-stats`. The text has a row per counter, because drivers have hundreds of them and no
 * two have the same.
 */
export const ethtoolStatsHandler = defineSampleQuery({
  spec: builtinQueries['ethtool-stats'],
  kind: 'driver',
  schema: { name: 'ethtool_stats', fields: { interface: stringSchema }, otherFields: numberSchema },
  selector: { argument: 'physical-port', label: 'port with driver counters' },
  toRecords: ({ data }, select, args) =>
    select(data).flatMap(([name, port]) => {
      const counters = selectCounters(port, args)
      const fields = counters
        .map(([counter, value]) => [counter.toLowerCase(), value] as const)
        .filter(([key]) => !['hostname', 'interface', 'current'].includes(key))
      const record: CountersRecord = { interface: name, ...Object.fromEntries(fields) }
      return counters.length > 0 ? [{ ...record, [COUNTERS]: counters }] : []
    }),
  createView: () => ({
    // `counter` and `value` stand for the name and the value of each further field of a record.
    columns: defineColumns({ interface: 'Interface', counter: 'Counter', value: 'Value' }),
    toRows: (record) => record[COUNTERS].map(([name, value]) => [record.interface, name, String(value)]),
  }),
})

/** A counter without a direction belongs to both. Virtual drivers count only by queue, so those stay. */
function selectCounters(port: DriverSample, args: QueryArguments): Counter[] {
  const wanted = args.rx ? 'rx' : 'tx'
  const other = args.rx ? 'tx' : 'rx'
  const totals = withoutQueueCounters(port)
  const hasTotals = totals.names.some((name) => findDirection(name) === wanted)
  const { names, values } = args.extended || !hasTotals ? port : totals
  return names.flatMap((name, i) => (findDirection(name) === other ? [] : [[name, values[i]!] as const]))
}

const DIRECTION_WORDS =
  /(?<![a-z])(?:(?<rx>rx|(?:hwif|soft)in)|tx|(?:hwif|soft)out)|(?<received>received|^rmon-etherstats|alignment|symbol_?err|frame_?check|too_?long|range_?length)|transmitted|xmitted/

/** The first word with a direction decides: `rx_queue_0_xdp_tx` counts received packets. */
function findDirection(name: string): 'rx' | 'tx' | undefined {
  const groups = DIRECTION_WORDS.exec(name.toLowerCase())?.groups
  return groups && (groups.rx || groups.received ? 'rx' : 'tx')
}
