import { formatAge } from '../../base/text/format/duration.ts'
import { formatIsoMillis } from '../../base/text/parse/time.ts'
import type { RowTransition } from '../../history/read/change-scan.ts'
import { SEVERITIES } from '../../protocol/alerts/notifications.ts'
import { changeToEvent, type EventWithoutId } from '../../protocol/events/events.ts'
import { OBSERVED_TABLES } from '../../protocol/events/system-events.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { EVENT_TYPES } from '../../tables/core/table.ts'
import { tables } from '../../tables/index.ts'
import { defineQuery, type QueryParams, renderResultTable } from '../core/handler.ts'
import { booleanSchema, createEnumSchema, stringSchema, timestampSchema } from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'
import { scanHistory } from './history-range-scan.ts'

const EVENT_SOURCE_TABLES = tables.filter(({ toEvent }) => toEvent)

const EVENTS_SCHEMA = {
  name: 'events',
  columns: defineColumns({ time: 'When', severity: 'Severity', type: 'Type', message: 'Message' }),
  fields: {
    time: timestampSchema,
    hostname: stringSchema,
    type: createEnumSchema(...EVENT_TYPES),
    severity: createEnumSchema(...SEVERITIES),
    message: stringSchema,
    subject: stringSchema,
    recovers: booleanSchema,
  },
}

/** Handles `show events`: derives events from the history by the same rules as the notifier. */
export const showEventsHandler = defineQuery(
  builtinQueries.events,
  EVENTS_SCHEMA,
  async (params, sources, now) => {
    const select = createEventSelector(params)
    const scan = await scanHistory(EVENT_SOURCE_TABLES, params, sources, now, select, {
      serverTables: OBSERVED_TABLES,
    })
    const { items, count, isTruncated, warnings } = scan
    const formatWhen = (time: number) =>
      params.args.absolute === true ? formatIsoMillis(time) : formatAge(now - time)
    const resultTable = {
      name: 'events',
      count,
      isTruncated,
      headers: toHeaders(EVENTS_SCHEMA.columns),
      cells: () =>
        items.map(({ time, severity, type, message }) => [formatWhen(time), severity, type, message]),
      records: () =>
        items.map(({ isPlanned: _, kind: __, ...event }) => ({ ...event, time: event.time / 1000 })),
    }
    return renderResultTable(resultTable, params, warnings)
  },
)

/** Creates a function that returns the event for a change, if it matches the query's filters. */
function createEventSelector({ args }: QueryParams): (change: RowTransition) => EventWithoutId | undefined {
  const hasOption = (keyword: string) => args[keyword.toLowerCase()] === true
  const minSeverity = SEVERITIES.findIndex(hasOption)
  const type = EVENT_TYPES.find(hasOption)
  return (change) => {
    // Rows that were removed by decommissioning a host are expected, and raise no events.
    const event = change.isDecommission ? undefined : changeToEvent(change, change.at)
    if (!event || SEVERITIES.indexOf(event.severity) < minSeverity) return undefined
    return type === undefined || event.type === type ? event : undefined
  }
}
