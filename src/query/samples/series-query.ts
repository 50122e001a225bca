import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatTable } from '../../base/text/format/table.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { GaugeKind, GaugeSeries, GaugeStore } from '../../stats/gauge-store.ts'
import { requirePointLimit, type Steps } from '../../stats/rate-series.ts'
import type { SampleAccess } from '../../store/read/sample-access.ts'
import type { FieldFormat, QueryArguments, QuerySpec } from '../../tables/core/table.ts'
import { buildResultJson, defineQuery, type QueryHandler, readSelectedHosts } from '../core/handler.ts'
import { buildLagWarnings, explainStatisticsFailure } from '../core/interface-usage.ts'
import { type JsonSchema, nullableNumberSchema, stringSchema, timestampSchema } from '../core/json-schema.ts'
import { defineColumns, toHeaders, withFormat } from '../core/result-columns.ts'
import { planSteps, STEPS_SCHEMA_FIELDS, toStepsJson } from '../core/steps.ts'
import { formatKnown, type SampleColumn } from './sample-query.ts'

interface SeriesQuery<Series extends GaugeSeries> {
  readonly spec: QuerySpec
  readonly kind: GaugeKind
  /** The JSON fields that identify a series of a host. */
  readonly fields: Readonly<Record<string, JsonSchema>>
  readonly columns: readonly SampleColumn<Series>[]
  /** Returns the series in the order in which those of one host are shown. */
  read(store: GaugeStore, steps: Steps, hostnames: readonly string[], args: QueryArguments): Promise<Series[]>
  toFields(series: Series): object
  /** Tells clients how `formatValue` presents a value. */
  readonly format: FieldFormat
  formatValue(value: number, series: Series): string
}

const STATISTICS = ['average', 'minimum', 'maximum'] as const
const statisticSchema = { ...nullableNumberSchema, description: 'null if the step has no sample' }

/** The latest samples of this many hosts tell whether the database is behind. */
const LAG_PROBE_HOSTS = 20

/** Defines a query that returns a record for each series and step. */
export function defineSeriesQuery<Series extends GaugeSeries>(query: SeriesQuery<Series>): QueryHandler {
  const { spec, columns } = query
  const { name } = spec
  const fields = {
    hostname: stringSchema,
    ...query.fields,
    time: withFormat(timestampSchema, 'time'),
    ...Object.fromEntries(
      STATISTICS.map((statistic) => [statistic, withFormat(statisticSchema, query.format)]),
    ),
  }
  const allColumns = defineColumns({
    hostname: 'Hostname',
    ...Object.fromEntries(columns.map(([title, field]) => [field, title])),
    time: 'Time',
    average: 'Average',
    minimum: 'Minimum',
    maximum: 'Maximum',
  })
  return defineQuery(
    spec,
    { name, fields, columns: allColumns, extraFields: STEPS_SCHEMA_FIELDS },
    async (params, sources, now) => {
      const { args } = params
      const { gauges } = sources.statistics
      const steps = planSteps(args, now, query.kind)
      const { agents, hostWarnings } = await readSelectedHosts(sources.store, params, now)
      const hostnames = agents.map(({ hostname }) => hostname)
      const [newest, found] = await explainStatisticsFailure(
        'recorded samples',
        async () => [await gauges.readProgress(), await query.read(gauges, steps, hostnames, args)] as const,
      )
      requirePointLimit(found.length * steps.count)
      const warnings = [
        ...hostWarnings,
        ...(await warnIfBehind(sources.samples, hostnames, newest ?? steps.from, steps)),
        ...(found.length === 0 && agents.length > 0 ? [queryWarnings.create('no-recorded-samples')] : []),
      ]
      const points = found
        .toSorted((a, b) => naturalCompare(a.hostname, b.hostname))
        .flatMap((series) =>
          series.steps.map((step, i) => ({ series, step, time: steps.from + i * steps.stepMs })),
        )
      if (args.json === true) {
        const records = points.map(({ series, step, time }) => ({
          hostname: series.hostname,
          ...query.toFields(series),
          time: time / 1000,
          ...Object.fromEntries(STATISTICS.map((key) => [key, step ? roundValue(step[key]) : null])),
        }))
        return { json: buildResultJson({ [name]: records, ...toStepsJson(steps) }, {}, warnings), warnings }
      }
      if (points.length === 0) return { text: `No matching ${name} records found\n`, warnings }
      const rows = points.map(({ series, step, time }) => [
        ...[series.hostname, ...columns.map(([, , cell]) => cell(series)), formatIsoSeconds(time)],
        ...STATISTICS.map((key) =>
          formatKnown(step?.[key], (value) => query.formatValue(roundValue(value), series)),
        ),
      ])
      return { text: `Matching ${name} records:\n${formatTable(toHeaders(allColumns), rows)}`, warnings }
    },
  )
}

/** A mean has more digits than any sensor. */
const roundValue = (value: number): number => Number(value.toPrecision(5))

async function warnIfBehind(
  samples: SampleAccess,
  hostnames: readonly string[],
  recordedUntil: number,
  { to }: Steps,
): Promise<QueryWarning[]> {
  if (recordedUntil >= to) return []
  const latest = await samples.readLatest('resources', hostnames.slice(0, LAG_PROBE_HOSTS))
  return buildLagWarnings(Math.max(0, ...Array.from(latest.values(), ({ time }) => time)), recordedUntil)
}
