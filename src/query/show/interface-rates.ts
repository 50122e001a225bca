import { formatTable } from '../../base/text/format/table.ts'
import { formatSiUnits } from '../../base/text/format/units.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { warningsToJson } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import type { InterfaceCounter } from '../../protocol/stats/counter-increases.ts'
import {
  computeStepRates,
  MAX_SAMPLE_SPACING_MS,
  requirePointLimit,
  type StepRates,
} from '../../stats/rate-series.ts'
import { defineQuery, type QueryDataSources, type QueryParams } from '../core/handler.ts'
import { nullableNumberSchema, numberSchema, stringSchema, timestampSchema } from '../core/json-schema.ts'
import { defineColumns, toHeaders, withFormat } from '../core/result-columns.ts'
import { planSteps, STEPS_SCHEMA_FIELDS, toStepsJson } from '../core/steps.ts'
import { readSelectedInterfaces } from './interface-selection.ts'

const isBytes = (counter: InterfaceCounter) => counter.endsWith('_bytes')
const formatBits = (rate: number) => formatSiUnits(rate, 'bit/s')
const formatCount = (rate: number) => String(rate >= 100 ? Math.round(rate) : Number(rate.toPrecision(3)))

const RATES: readonly (readonly [key: string, header: string, counter: InterfaceCounter])[] = [
  ['rxBitsPerSecond', 'RX Rate', 'rx_bytes'],
  ['txBitsPerSecond', 'TX Rate', 'tx_bytes'],
  ['rxPacketsPerSecond', 'RX Packets/s', 'rx_packets'],
  ['txPacketsPerSecond', 'TX Packets/s', 'tx_packets'],
  ['rxErrorsPerSecond', 'RX Errors/s', 'rx_errs'],
  ['txErrorsPerSecond', 'TX Errors/s', 'tx_errs'],
  ['rxDropsPerSecond', 'RX Drops/s', 'rx_drop'],
  ['txDropsPerSecond', 'TX Drops/s', 'tx_drop'],
]

const INTERFACE_RATES_SCHEMA = {
  name: 'interface-rates',
  columns: [
    ...defineColumns({ hostname: 'Hostname', interface: 'Interface', time: 'Time' }),
    ...RATES.map(([field, title]) => ({ title, field })),
  ],
  fields: {
    hostname: stringSchema,
    interface: stringSchema,
    time: withFormat(timestampSchema, 'time'),
    ...Object.fromEntries(
      RATES.map(([key, , counter]) => [
        key,
        isBytes(counter) ? withFormat(nullableNumberSchema, 'bits-per-second') : nullableNumberSchema,
      ]),
    ),
    coveredSeconds: { ...numberSchema, description: 'the time that the rates are measured over; 0 in a gap' },
  },
  extraFields: STEPS_SCHEMA_FIELDS,
}

interface RatePoint extends StepRates {
  readonly hostname: string
  readonly interface: string
  /** The start of the step, in epoch milliseconds. */
  readonly time: number
}

/** Handles `show interface-rates`: a time series of rates for each interface, for charts. */
export const interfaceRatesHandler = defineQuery(
  builtinQueries['interface-rates'],
  INTERFACE_RATES_SCHEMA,
  showInterfaceRates,
)

async function showInterfaceRates(params: QueryParams, sources: QueryDataSources, now: number) {
  const { args } = params
  const steps = planSteps(args, now, 'interfaces')
  // The first increase of the range begins at a sample before it.
  const widened = { from: Math.max(0, steps.from - MAX_SAMPLE_SPACING_MS), to: steps.to }
  const { items, warnings } = await readSelectedInterfaces(params, sources, steps, now, (filter) =>
    sources.statistics.readSamples(widened, filter),
  )
  requirePointLimit(items.length * steps.count)
  const points = items.flatMap(({ samples, ...port }) =>
    computeStepRates(samples, steps).map((step, i) => ({
      ...port,
      ...step,
      time: steps.from + i * steps.stepMs,
    })),
  )
  if (args.json === true) {
    const content = { 'interface-rates': points.map(toRecord), ...toStepsJson(steps), truncatedResult: false }
    return { json: { ...warningsToJson(warnings), ...content }, warnings }
  }
  if (points.length === 0) return { text: 'No matching interface-rates records found\n', warnings }
  const headers = toHeaders(INTERFACE_RATES_SCHEMA.columns)
  return { text: `Matching interface-rates records:\n${formatTable(headers, points.map(toCells))}`, warnings }
}

const getRate = ({ rates }: RatePoint, counter: InterfaceCounter) =>
  rates ? rates[counter] * (isBytes(counter) ? 8 : 1) : null

function toRecord(point: RatePoint): object {
  return {
    hostname: point.hostname,
    interface: point.interface,
    time: point.time / 1000,
    ...Object.fromEntries(RATES.map(([key, , counter]) => [key, getRate(point, counter)])),
    coveredSeconds: point.coveredMs / 1000,
  }
}

function toCells(point: RatePoint): string[] {
  const cells = RATES.map(([, , counter]) => {
    const rate = getRate(point, counter)
    return rate === null ? '-' : (isBytes(counter) ? formatBits : formatCount)(rate)
  })
  return [point.hostname, point.interface, formatIsoSeconds(point.time), ...cells]
}
